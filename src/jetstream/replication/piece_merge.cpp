#include "jetstream/replication/piece_merge.h"

#include <algorithm>
#include <map>
#include <variant>

#include "jetstream/replication/entry.h"
#include "store/subject_filter.h"

namespace martlet::jetstream {
namespace {

// All that the pieces say of each sequence.
class PieceOffers final : public EntryReader {
 public:
  using Standing = note::Piece::Standing;
  struct Offer {
    Standing standing = Standing::kBehind;  // the best among those that list it
    std::optional<store::StoredMessage> message;
  };

  PieceOffers(uint64_t last, bool takes_stubs) : last_(last), takes_stubs_(takes_stubs) {}

  const std::map<uint64_t, Offer>& offers() const { return offers_; }
  bool Add(const note::Piece& piece) {
    standing_ = piece.standing;
    for (const uint64_t sequence : piece.unreadable) List(sequence);
    return Read(piece.messages);
  }

 private:
  Offer* List(uint64_t sequence) {
    if (sequence > last_) return nullptr;
    Offer& offer = offers_[sequence];
    offer.standing = std::max(offer.standing, standing_);
    return &offer;
  }
  void OnOperation(const Operation& operation) override {
    const auto* const append = std::get_if<op::Append>(&operation);
    if (Offer* const offer = append == nullptr ? nullptr : List(append->message.sequence))
      offer->message = append->message;
  }
  void OnStub(const store::StoredMessage& stub) override {
    Offer* const offer = List(stub.sequence);
    if (offer != nullptr && takes_stubs_ && !offer->message) offer->message = stub;
  }

  const uint64_t last_;
  const bool takes_stubs_;
  Standing standing_ = Standing::kBehind;
  std::map<uint64_t, Offer> offers_;
};

bool IsInRanges(std::span<const SequenceRange> ranges, uint64_t sequence) {
  const auto found = std::ranges::lower_bound(ranges, sequence, {}, &SequenceRange::last);
  return found != ranges.end() && found->first <= sequence;
}

}  // namespace

std::optional<MergedPiece> MergePieces(std::span<const note::Piece> pieces,
                                       const MergeRules& rules) {
  using Standing = note::Piece::Standing;
  MergedPiece merged;
  merged.last = rules.last_sequence;
  Standing best = Standing::kCurrent;
  for (const note::Piece& piece : pieces) {
    merged.last = std::min(merged.last, piece.last);
    best = std::max(best, piece.standing);
  }
  PieceOffers all(merged.last, rules.takes_stubs);
  if (!std::ranges::all_of(pieces, [&](const note::Piece& piece) { return all.Add(piece); }))
    return std::nullopt;
  EntryWriter messages;
  for (const auto& [sequence, offer] : all.offers()) {
    if (offer.standing != best) {
      if (best == Standing::kExact || !offer.message) continue;
      if (!IsInRanges(rules.doubtful, sequence)) {
        merged.has_declined = true;
        continue;
      }
    }
    if (!offer.message) {
      merged.unreadable.push_back(sequence);
    } else if (offer.message->stub_bytes) {
      messages.AddStub(*offer.message);
    } else {
      messages.Add(op::Append{*offer.message});
    }
  }
  merged.messages = messages.Take();
  return merged;
}

std::vector<SequenceRange> SuspectedRanges(const store::MessageLog& log,
                                           const LogTotals& expected) {
  const store::LogState& state = log.state();
  std::vector<SequenceRange> ranges = log.load_report().lost_ranges;
  if (const auto loaded = log.load_report().last_sequence;
      loaded && *loaded < expected.last_sequence)
    ranges.push_back({*loaded + 1, expected.last_sequence});
  store::LoadReport gaps;
  AddGaps(ranges, log, gaps);
  if (state.messages + gaps.lost_count >= expected.messages) return ranges;
  // What the gaps cannot hold was before the first message.
  const uint64_t end = expected.last_sequence + 1;
  const uint64_t first = state.messages == 0 ? end : state.first_sequence;
  return {{std::min(first, end - std::min(expected.messages, end - 1)), expected.last_sequence}};
}

void AddGaps(std::span<const SequenceRange> ranges, const store::MessageLog& log,
             store::LoadReport& lost) {
  const store::SubjectFilter all;
  for (const SequenceRange& range : ranges) {
    for (uint64_t at = range.first; at <= range.last;) {
      const uint64_t next = log.Next(all, at);
      const uint64_t end = next == 0 ? range.last + 1 : std::min(next, range.last + 1);
      lost.AddLost(at, end - at);
      at = end + 1;
    }
  }
}

}  // namespace martlet::jetstream
