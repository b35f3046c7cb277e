// The subjects in a log.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>

#include <absl/container/btree_set.h>
#include <absl/functional/function_ref.h>

#include "store/subject.h"
#include "store/subject_pool.h"
#include "store/subject_table.h"

namespace martlet::store {

/// Finds subjects by id, by text and by filter, in the order of their texts.
///
/// Thread:     one.
/// Invariants: each subject has a message.
/// Size:       about 17 bytes for each, its text, and a SequenceSet if it has several messages.
class Subjects {
 public:
  /// Returns false to stop. It must not change the subjects.
  using Visit = absl::FunctionRef<bool(const Subject&)>;

  Subjects() = default;
  Subjects(const Subjects&) = delete;
  Subjects& operator=(const Subjects&) = delete;

  size_t size() const { return loading_ != nullptr ? loading_->size() : by_text_.size(); }
  const Subject& operator[](uint32_t id) const { return pool_[id]; }
  const Subject* Find(std::string_view text) const;
  /// 0: there is none.
  uint32_t IdOf(std::string_view text) const { return Find(text) == nullptr ? 0 : latest_; }
  /// For folding and unfolding.
  SequenceSet& SetOf(uint32_t id) { return pool_.SetOf(id); }

  /// Adds the newest message, and its subject if that is new. Returns the subject's id.
  uint32_t AddMessage(std::string_view text, uint64_t sequence);
  /// The same for a subject that has a message.
  void AddMessage(uint32_t id, uint64_t sequence) { pool_.AddMessage(id, sequence); }
  /// The same for any messages and spans, none of them inside a span. 0: the subject has none.
  uint32_t Insert(std::string_view text, std::span<const SequenceSpan> postings);
  /// The subject goes with its last message.
  void RemoveMessage(uint32_t id, uint64_t sequence);
  void Clear();
  void set_discarded(const std::weak_ptr<SubjectPool::Discarded>& list) {
    pool_.set_discarded(list);
  }

  /// Between these two, messages are added much faster, but the searches miss their subjects.
  /// On a fiber, EndLoad() yields. REQUIRES: there is no subject yet.
  /// The load ends early if it would take more than `scratch_bytes`.
  void BeginLoad(size_t scratch_bytes = SIZE_MAX) {
    loading_ = std::make_unique<SubjectTable>(pool_, scratch_bytes);
  }
  void EndLoad();
  /// The id of a subject, which must get messages next if it is new.
  uint32_t FindOrAdd(std::string_view text);
  /// While it loads: a message with this subject will be added soon.
  void Prefetch(std::string_view text) const {
    if (loading_ != nullptr) loading_->Prefetch(text);
  }

  /// Visits the subjects that match a filter; all, if it is empty. On a fiber, a long visit yields.
  void ForEachMatching(std::string_view filter, Visit visit) const {
    uint64_t budget = UINT64_MAX;
    ForEachMatching(filter, budget, visit);
  }
  /// The same, but each subject that it looks at takes one of `budget`. False: that was used up.
  bool ForEachMatching(std::string_view filter, uint64_t& budget, Visit visit) const;
  /// Visits the subjects from this text on.
  void ForEachFrom(std::string_view text, Visit visit) const;

 private:
  struct Less {
    using is_transparent = void;
    const SubjectPool* pool;
    const uint32_t* greatest;

    bool operator()(uint32_t a, uint32_t b) const {
      return a != *greatest && (b == *greatest || Text(a) < Text(b));
    }
    static std::string_view Text(std::string_view text) { return text; }
    std::string_view Text(uint32_t id) const { return (*pool)[id].text(); }
    template <class A, class B>
    bool operator()(const A& a, const B& b) const {
      return Text(a) < Text(b);
    }
  };

  bool IsLatest(std::string_view text) const {
    return latest_ != 0 && pool_[latest_].text() == text;
  }

  SubjectPool pool_;
  uint32_t greatest_ = 0;  // that EndLoad() is appending, so that no text has to be read
  absl::btree_set<uint32_t, Less> by_text_{Less{&pool_, &greatest_}};
  std::unique_ptr<SubjectTable> loading_;  // in the place of `by_text_`
  mutable uint32_t latest_ = 0;            // found or added: most streams have a hot one
};

}  // namespace martlet::store
