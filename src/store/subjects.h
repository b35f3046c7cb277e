// The subjects in a log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include <absl/container/btree_set.h>

namespace martlet::store {

/// A subject with at least one message. Its text follows the object in memory.
struct Subject {
  static constexpr size_t kListedMax = 64;

  uint64_t first = 0;  // sequence of its oldest message
  uint64_t last = 0;
  uint64_t serial = 0;  // no other subject of the log ever had it
  // All its sequences, if there are two or more and it never had more than kListedMax.
  std::unique_ptr<std::vector<uint64_t>> listed;
  uint32_t messages = 0;
  uint32_t id = 0;  // short; belongs to another subject later
  uint32_t text_bytes = 0;

  std::string_view text() const { return {reinterpret_cast<const char*>(this + 1), text_bytes}; }
};

/// Finds subjects by text and by id, and in the order of their texts.
///
/// Thread: one.
/// Size:   some 90 bytes for each, and its text.
class Subjects {
 public:
  Subjects() = default;
  ~Subjects() { Clear(); }
  Subjects(const Subjects&) = delete;
  Subjects& operator=(const Subjects&) = delete;

  size_t size() const { return by_text_.size(); }
  Subject* Find(std::string_view text) const;
  /// Adds it if it is new.
  Subject& Take(std::string_view text);
  Subject& operator[](uint32_t id) const { return *by_id_[id]; }
  void Erase(Subject& subject);
  void Clear();

  /// Calls `each` for the subjects that match the filter, in order. Stops as soon as `each` returns
  /// false.
  template <class Each>
  void ForEachMatching(std::string_view filter, Each&& each) const {
    const std::string_view prefix = LiteralPrefix(filter);
    if (!filter.empty() && prefix == filter) {
      if (Subject* const subject = Find(filter)) each(*subject);
      return;
    }
    for (auto at = by_text_.lower_bound(prefix); at != by_text_.end(); ++at) {
      Subject& subject = **at;
      if (!subject.text().starts_with(prefix)) return;
      if (Matches(filter, subject.text()) && !each(subject)) return;
    }
  }

 private:
  struct Less {
    using is_transparent = void;
    static std::string_view Text(std::string_view text) { return text; }
    static std::string_view Text(const Subject* subject) { return subject->text(); }
    template <class A, class B>
    bool operator()(const A& a, const B& b) const {
      return Text(a) < Text(b);
    }
  };

  static std::string_view LiteralPrefix(std::string_view filter);
  static bool Matches(std::string_view filter, std::string_view subject);

  absl::btree_set<Subject*, Less> by_text_;
  std::vector<Subject*> by_id_{nullptr};  // id 0 means none
  std::vector<uint32_t> free_ids_;
  uint64_t serials_ = 0;
  mutable Subject* latest_ = nullptr;  // found or taken: most streams have a hot one
};

}  // namespace martlet::store
