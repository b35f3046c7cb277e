// One subject of a log.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include <absl/functional/function_ref.h>

#include "store/sequence_set.h"

namespace martlet::store {

/// A subject and the sequences of its messages. Queries return 0 for "none".
///
/// Ownership: a SubjectPool's, which puts its text directly behind it. It is packed, because a
///            bucket has millions.
class [[gnu::packed]] Subject {
 public:
  std::string_view text() const { return {reinterpret_cast<const char*>(this + 1), text_bytes_}; }
  uint64_t messages() const { return many_ ? held_.set->size() : held_.only != 0 ? 1 : 0; }
  uint64_t first() const { return many_ ? held_.set->first() : held_.only; }
  uint64_t last() const { return many_ ? held_.set->last() : held_.only; }

  // See SequenceSet. LogSearch gives exact answers.
  const SequenceSpan* SpanFrom(uint64_t sequence) const {
    return many_ ? held_.set->SpanFrom(sequence) : nullptr;
  }
  uint64_t LastUpTo(uint64_t up_to) const {
    return many_ ? held_.set->LastUpTo(up_to) : held_.only <= up_to ? held_.only : 0;
  }
  uint64_t CountFrom(uint64_t from) const {
    return many_ ? held_.set->CountFrom(from) : held_.only >= from ? 1 : 0;
  }
  uint64_t ForEachFrom(uint64_t from, absl::FunctionRef<bool(uint64_t)> each) const {
    if (many_) return held_.set->ForEachFrom(from, each);
    if (held_.only >= from) each(held_.only);
    return 0;
  }
  bool Has(const SequenceSpan& span) const {
    return many_ ? held_.set->Has(span) : span == SequenceSpan{held_.only, 0, 1};
  }
  /// Replaces `out`.
  void List(uint64_t from, uint64_t end, std::vector<SequenceSpan>& out) const {
    out.clear();
    if (many_) return held_.set->List(from, end, out);
    if (from <= held_.only && held_.only < end) out.push_back({held_.only, 0, 1});
  }

 private:
  friend class SubjectPool;

  union [[gnu::packed]] Held {
    uint64_t only = 0;  // in a free slot: the next free one
    SequenceSet* set;   // if `many_`
  };

  Held held_;
  uint32_t text_bytes_ : 31 = 0;
  uint32_t many_ : 1 = 0;
};
static_assert(sizeof(Subject) == 12);

}  // namespace martlet::store
