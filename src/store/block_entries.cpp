#include "store/block_entries.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include <absl/container/flat_hash_map.h>

#include "base/check.h"
#include "base/fiber.h"
#include "store/block_summary.h"
#include "store/frame.h"
#include "store/record.h"

namespace martlet::store {
namespace {

// Memory decides which messages there are. Of the files it takes only what fits that.
class EntryMatcher {
 public:
  EntryMatcher(const LogBlock& block, const Subjects& subjects)
      : block_(block),
        subjects_(subjects),
        last_(block.first + block.cold->live.Previous(UINT32_MAX).value_or(0)),
        bytes_left_(block.live_bytes - block.messages * RecordBytes({}, {}, {})),
        headers_left_(block.cold->with_headers) {
    result_.entries.reserve(block.messages);
    for (const SequenceBitmap::Run& run : block.cold->live.runs) {
      for (uint64_t at = run.begin * kBits; at < run.end * kBits; ++at) {
        if ((run.bits >> at % kBits & 1U) != 0)
          result_.entries.push_back({static_cast<uint32_t>(at), 0, 0, 0});
      }
    }
  }

  bool is_complete() const { return matched_ == block_.messages; }

  void AddSummary(const BlockSummary& summary) {
    result_.is_from_summary = true;
    std::vector<Source> sources;
    sources.reserve(summary.subjects.size());
    for (const std::string_view text : summary.subjects) sources.push_back(SourceOf(text));
    for (const BlockSummary::Entry& one : summary.entries) {
      Add({one.sequence, one.offset, one.bytes, one.subject & LogEntry::kHasHeaders},
          sources[one.subject >> 1U]);
    }
  }

  void AddMessage(uint64_t offset, const StoredMessage& message) {
    if (message.sequence < block_.first || message.sequence > last_) return;
    const size_t bytes = RecordBytes(message);
    Add(LogEntry::Of(block_.first, offset, bytes, message), SourceOf(message.subject));
  }

  BlockEntries Finish(bool guesses) && {
    result_.has_lost = !is_complete();
    if (result_.has_lost && guesses) FillLost();
    return std::move(result_);
  }

 private:
  static constexpr uint64_t kBits = SequenceBitmap::kWordBits;

  struct Source {
    uint32_t id = 0;       // 0: it has no message any more
    SequenceSpan span;     // without messages: its sequences are in memory
    size_t place = 0;      // in `result_.spans`
    bool is_wide = false;  // its span crosses blocks, and stays
  };

  Source SourceOf(std::string_view text) {
    pace_.Step();
    const uint32_t id = subjects_.IdOf(text);
    if (id == 0) return {};
    if (const auto known = spans_.find(id); known != spans_.end()) return known->second;
    const SequenceSpan* const span = subjects_[id].SpanFrom(block_.first);
    if (span == nullptr || span->first > last_) return {.id = id, .span = {}};
    if (span->first < block_.first || span->last() > last_)
      return {.id = id, .span = {}, .is_wide = true};
    result_.spans.push_back({id, {}});
    result_.spans.back().sequences.reserve(span->messages);
    return spans_[id] = {id, *span, result_.spans.size() - 1};
  }

  void Add(LogEntry entry, const Source& source) {
    std::vector<LogEntry>& entries = result_.entries;
    while (next_ < entries.size() && entries[next_].sequence < entry.sequence) ++next_;
    const uint64_t text_bytes = entry.bytes - RecordBytes({}, {}, {});
    if (next_ == entries.size() || entries[next_].sequence != entry.sequence || source.id == 0 ||
        text_bytes > bytes_left_ || entry.subject > headers_left_) {
      return;
    }
    const uint64_t sequence = block_.first + entry.sequence;
    if (source.span.messages == 0) {
      if (!source.is_wide && subjects_[source.id].LastUpTo(sequence) != sequence) return;
    } else {
      std::vector<uint32_t>& sequences = result_.spans[source.place].sequences;
      if (sequences.size() == source.span.messages) return;
      sequences.push_back(entry.sequence);
    }
    bytes_left_ -= text_bytes;
    headers_left_ -= entry.subject;
    entry.subject |= source.id << 1U;
    entries[next_++] = entry;
    ++matched_;
  }

  // Lost messages need subjects too, so that their removal corrects the counts. It visits all.
  void FillLost() {
    std::vector<LogEntry>& entries = result_.entries;
    subjects_.ForEachMatching({}, [&](const Subject& subject) {
      if (subject.first() > last_ || subject.last() < block_.first) return true;
      const Source source = SourceOf(subject.text());
      if (source.span.messages > 0) return true;
      subject.ForEachFrom(block_.first, [&](uint64_t sequence) {
        if (sequence > last_) return false;
        LogEntry& entry =
            *std::ranges::lower_bound(entries, sequence - block_.first, {}, &LogEntry::sequence);
        entry.subject = source.id << 1U | (entry.subject & LogEntry::kHasHeaders);
        return true;
      });
      return true;
    });
    auto lost = entries.begin();
    for (auto& [id, sequences] : result_.spans) {
      while (sequences.size() < spans_[id].span.messages) {
        lost = std::ranges::find(lost, entries.end(), 0U, &LogEntry::subject);
        CHECK(lost != entries.end());
        lost->subject = id << 1U;
        sequences.push_back(lost->sequence);
      }
      std::ranges::sort(sequences);
    }
    ShareLostBytes();
  }

  // The offsets stay in order, and lead to another message's record.
  void ShareLostBytes() {
    uint32_t offset = 0;
    for (LogEntry& entry : result_.entries) {
      CHECK(entry.subject != 0);
      if (entry.bytes == 0) {
        const uint64_t share = bytes_left_ / (block_.messages - matched_++);
        const uint32_t headers = std::min(headers_left_, LogEntry::kHasHeaders);
        bytes_left_ -= share;
        headers_left_ -= headers;
        entry.offset = offset;
        entry.bytes = static_cast<uint32_t>(share + RecordBytes({}, {}, {}));
        entry.subject |= headers;
      }
      offset = entry.offset;
    }
  }

  const LogBlock& block_;
  const Subjects& subjects_;
  const uint64_t last_;
  uint64_t bytes_left_;  // without the heads of records
  uint32_t headers_left_;
  BlockEntries result_;
  absl::flat_hash_map<uint32_t, Source> spans_;
  size_t next_ = 0;
  size_t matched_ = 0;
  base::YieldEvery pace_{4096};
};

}  // namespace

std::optional<BlockEntries> ReadEntries(BlockFiles& files, const LogBlock& block,
                                        const Subjects& subjects, bool guesses) {
  std::string text;
  if (block.summary_checksum != 0 && files.LoadSummary(block.first, text) &&
      BlockSummary::ChecksumOf(text) == block.summary_checksum) {
    if (const std::optional<BlockSummary> summary = BlockSummary::Read(text, files.seed())) {
      EntryMatcher matcher(block, subjects);
      matcher.AddSummary(*summary);
      if (matcher.is_complete()) return std::move(matcher).Finish(guesses);
    }
  }
  if (!files.LoadIfPresent(block.first, block.written, text)) return std::nullopt;
  EntryMatcher matcher(block, subjects);
  Frame frame;
  for (const std::string_view record : FindRecords(text, files.seed())) {
    const auto offset = static_cast<uint64_t>(record.data() - text.data());
    if (ReadMark(record) == Mark::kNone) matcher.AddMessage(offset, ReadRecord(record));
    if (ReadMark(record) != Mark::kFrame) continue;
    (void)frame.Read(record, files.seed(), files.cipher());
    for (const StoredMessage& message : frame.messages()) matcher.AddMessage(offset, message);
  }
  return std::move(matcher).Finish(guesses);
}

std::optional<LogEntry> ReadEntry(BlockFiles& files, const LogBlock& block, uint64_t sequence,
                                  const Subjects& subjects) {
  const ColdBlock& cold = *block.cold;
  const auto behind = std::ranges::upper_bound(cold.points, sequence - block.first, {},
                                               &ColdBlock::SeekPoint::sequence);
  if (behind == cold.points.begin()) return std::nullopt;
  const uint64_t begin = behind[-1].offset;
  const uint64_t end = behind == cold.points.end() ? block.written : behind->offset;
  std::string text;
  if (!files.Load(block.first, text, begin, end - begin)) return std::nullopt;
  std::string_view found;
  for (const std::string_view record : FindRecords(text, files.seed())) {
    const Mark mark = ReadMark(record);
    if ((mark == Mark::kNone || mark == Mark::kFrame) && ReadRecord(record).sequence <= sequence)
      found = record;
  }
  if (found.empty()) return std::nullopt;
  StoredMessage message = ReadRecord(found);
  Frame frame;
  if (ReadMark(found) == Mark::kFrame) {
    (void)frame.Read(found, files.seed(), files.cipher());
    if (const StoredMessage* const inside = frame.Find(sequence)) message = *inside;
  }
  const uint32_t id = message.sequence == sequence ? subjects.IdOf(message.subject) : 0;
  if (id == 0) return std::nullopt;
  LogEntry entry =
      LogEntry::Of(block.first, begin + static_cast<uint64_t>(found.data() - text.data()),
                   RecordBytes(message), message);
  entry.subject |= id << 1U;
  return entry;
}

}  // namespace martlet::store
