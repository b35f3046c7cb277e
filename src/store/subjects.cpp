#include "store/subjects.h"

#include <string>
#include <utility>

#include "base/fiber.h"
#include "subject/subject.h"

namespace martlet::store {
namespace {

// What all subjects of a filter with wildcards begin with.
std::string_view LiteralPrefix(std::string_view filter) {
  size_t end = 0;
  subject::ForEachToken(filter, [&](std::string_view token) {
    if (token == "*" || token == ">") return false;
    end += token.size() + 1;
    return true;
  });
  return filter.substr(0, end);
}

// The lowest text above all that begin with `prefix`, which ends with a dot.
std::string Behind(std::string_view prefix) {
  std::string text(prefix);
  ++text.back();
  return text;
}

// `text` does not match. Returns the lowest later text that can, or nothing if any can.
std::string NextCandidate(std::string_view filter, std::string_view text) {
  for (size_t at = 0;;) {
    const size_t filter_dot = filter.find('.');
    const size_t dot = text.find('.', at);
    const std::string_view wanted = filter.substr(0, filter_dot);
    const bool is_last = filter_dot == filter.npos;
    if (wanted != "*" && (is_last || wanted != text.substr(at, dot - at))) {
      std::string candidate(text.substr(0, at));
      candidate.append(wanted).append(is_last ? "" : ".");
      if (candidate > text) return candidate;
      return at == 0 ? std::string() : Behind(text.substr(0, at));
    }
    if (dot == text.npos) return {};
    if (is_last) return Behind(text.substr(0, dot + 1));
    filter.remove_prefix(filter_dot + 1);
    at = dot + 1;
  }
}

}  // namespace

const Subject* Subjects::Find(std::string_view text) const {
  if (IsLatest(text)) return &pool_[latest_];
  const auto found = by_text_.find(text);
  return found == by_text_.end() ? nullptr : &pool_[latest_ = *found];
}

uint32_t Subjects::AddMessage(std::string_view text, uint64_t sequence) {
  const uint32_t id = FindOrAdd(text);
  pool_.AddMessage(id, sequence);
  return id;
}

uint32_t Subjects::Insert(std::string_view text, std::span<const SequenceSpan> postings) {
  const uint32_t id = FindOrAdd(text);
  if (postings.empty()) {
    if (pool_[id].messages() > 0) return id;
    RemoveMessage(id, 0);
    return 0;
  }
  if (postings.size() == 1 && postings.front().messages == 1 && pool_[id].messages() == 0) {
    pool_.AddMessage(id, postings.front().first);
    return id;
  }
  SequenceSet& set = pool_.SetOf(id);
  for (const SequenceSpan& one : postings)
    one.messages == 1 ? set.Insert(one.first) : set.Fold(one);
  return id;
}

uint32_t Subjects::FindOrAdd(std::string_view text) {
  if (loading_ != nullptr) [[unlikely]] {
    if (!loading_->is_full()) return loading_->FindOrAdd(text);
    EndLoad();
  }
  if (!IsLatest(text)) {
    const auto place = by_text_.lower_bound(text);
    const bool known = place != by_text_.end() && pool_[*place].text() == text;
    latest_ = known ? *place : *by_text_.insert(place, pool_.New(text));
  }
  return latest_;
}

void Subjects::RemoveMessage(uint32_t id, uint64_t sequence) {
  if (pool_[id].messages() > 1) return pool_.RemoveMessage(id, sequence);
  if (loading_ != nullptr) {
    loading_->Erase(id);
  } else {
    by_text_.erase(by_text_.find(id));
  }
  pool_.Delete(id);
  if (latest_ == id) latest_ = 0;
}

[[gnu::noinline]] void Subjects::EndLoad() {
  if (loading_ == nullptr) return;
  std::move(*loading_).Drain([&](uint32_t id) {
    greatest_ = id;
    by_text_.insert(by_text_.end(), id);
    greatest_ = 0;
  });
  loading_.reset();
}

void Subjects::Clear() {
  loading_.reset();
  by_text_.clear();
  pool_.Clear();
  latest_ = 0;
}

bool Subjects::ForEachMatching(std::string_view filter, uint64_t& budget, Visit visit) const {
  constexpr int kMissesBeforeSeek = 8;  // a seek costs about as much as that many steps
  constexpr size_t kSubjectsAtOnce = 8192;
  if (filter.empty()) filter = ">";
  if (!subject::HasWildcard(filter)) {
    if (budget == 0) return false;
    --budget;
    if (const Subject* const subject = Find(filter)) visit(*subject);
    return true;
  }
  const std::string_view prefix = LiteralPrefix(filter);
  int misses = 0;
  base::YieldEvery pace(kSubjectsAtOnce);
  for (auto at = by_text_.lower_bound(prefix); at != by_text_.end();) {
    if (budget == 0) return false;
    --budget;
    pace.Step();
    const Subject& subject = pool_[*at];
    ++at;
    if (!subject.text().starts_with(prefix)) break;
    if (subject::Matches(filter, subject.text())) {
      if (!visit(subject)) break;
      misses = 0;
    } else if (++misses == kMissesBeforeSeek) {
      misses = 0;
      const std::string next = NextCandidate(filter, subject.text());
      if (!next.empty()) at = by_text_.lower_bound(std::string_view(next));
    }
  }
  return true;
}

void Subjects::ForEachFrom(std::string_view text, Visit visit) const {
  for (auto at = by_text_.lower_bound(text); at != by_text_.end(); ++at) {
    if (!visit(pool_[*at])) return;
  }
}

}  // namespace martlet::store
