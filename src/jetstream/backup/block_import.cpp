#include "jetstream/backup/block_import.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "archive/field_reader.h"
#include "jetstream/headers.h"
#include "store/subject_filter.h"

namespace martlet::jetstream {
namespace {

// The limit may have been higher when a message was stored. Repeating today's limit is still safe
// if the messages of a subject can only be removed oldest first, as in a bucket.
uint64_t RepeatableHistory(const StreamConfig& config) {
  const int64_t limit = config.max_messages_per_subject;
  const bool oldest_first = config.deny_delete && config.retention == Retention::kLimits &&
                            (!config.allow_message_ttl || limit == 1);
  return oldest_first && limit > 0 ? static_cast<uint64_t>(limit) : 0;
}

}  // namespace

uint64_t BlockNumber(std::string_view name, std::string_view suffix) {
  uint64_t number = 0;
  const char* const end = name.data() + name.size();
  const auto read = std::from_chars(name.data(), end, number);
  return read.ec == std::errc() && std::string_view(read.ptr, end) == suffix ? number : 0;
}

BlockImport::BlockImport(StreamDraft& draft, const StreamConfig& source)
    : draft_(draft),
      // A copied message can have the header without having had its effect.
      rolls_up_(source.allow_rollup && !source.mirror && source.sources.empty()),
      history_(RepeatableHistory(source)) {}

void BlockImport::NoteDamage(const std::string& file, const std::string& what) {
  constexpr size_t kReportsMax = 100;
  if (result_.damage.size() < kReportsMax) result_.damage.push_back("msgs/" + file + ": " + what);
}

// An erased record has no time; its tombstone has.
void BlockImport::Reach(uint64_t sequence, int64_t time_ns) {
  if (sequence < last_sequence_) return;
  last_sequence_ = sequence;
  if (time_ns > 0) last_time_ns_ = time_ns;
}

void BlockImport::SetIndex(std::string_view text) {
  index_ = archive::ReadStreamState(draft_.config().name, text);
  index_is_later_ = last_block_ != 0;
  if (!index_) NoteDamage("index.db", "it is damaged or has an unknown version");
}

void BlockImport::AddBlock(uint64_t number, std::string_view block,
                           const std::optional<std::string>& index) {
  const std::string file = std::to_string(number) + ".blk";
  // Beside an index.db it is left over from an upgrade.
  std::optional<archive::StreamState> own;
  if (index && !index->empty() && !index_) {
    own = archive::ReadBlockState(*index);
    if (!own) NoteDamage(std::to_string(number) + ".idx", "it is damaged");
  }
  archive::BlockReader reader(draft_.config().name, number);
  std::string plain;
  if (reader.IsCompressed(block)) {
    size_t lost = 0;
    plain = archive::Decompress(block, lost);
    if (lost > 0) NoteDamage(file, std::to_string(lost) + " compressed parts are damaged");
    block = plain;
  }
  last_block_ = number;
  const std::optional<archive::StreamState>& known = own ? own : index_;
  uint64_t listed = 0;  // records of the messages that `own` has
  const auto damage = reader.Read(block, [&](const archive::BlockRecord& record) {
    Reach(record.sequence, record.time_ns);
    const bool covered = known && record.sequence <= known->last_sequence;
    if (covered && known->IsRemoved(record.sequence)) return;
    const bool is_message = record.kind == archive::BlockRecord::Kind::kMessage;
    listed += covered ? 1 : 0;
    blocks_verified_ &= covered && is_message;
    if (!is_message) {
      draft_.Remove(record.sequence);
    } else if (AddMessage(record) && !covered) {
      RepeatRemovals(record);
    }
  });
  for (const archive::Damage& part : damage) {
    NoteDamage(file, std::to_string(part.bytes) + " damaged bytes were left out, behind message " +
                         std::to_string(part.after));
  }
  last_checksum_.reset();
  if (!block.empty() && damage.empty()) {
    last_checksum_ =
        archive::FieldReader(block.substr(block.size() - sizeof(uint64_t))).NextFixed<uint64_t>();
  }
  if (!own) return;
  blocks_verified_ &= own->CountUpTo(own->last_sequence) == own->messages;
  result_.missing += own->messages - std::min(listed, own->messages);
  Reach(own->last_sequence, own->last_time_ns);
}

bool BlockImport::AddMessage(const archive::BlockRecord& record) {
  if (record.sequence <= draft_.state().last_sequence) return false;  // it was written twice
  const std::string wrong = draft_.Add({.sequence = record.sequence,
                                        .time_ns = record.time_ns,
                                        .subject = record.subject,
                                        .headers = record.headers,
                                        .body = record.body});
  if (!wrong.empty()) NoteDamage(std::to_string(last_block_) + ".blk", wrong);
  return wrong.empty();
}

void BlockImport::RepeatRemovals(const archive::BlockRecord& record) {
  const std::string_view rollup = rolls_up_ ? HeaderOf(record.headers, "Nats-Rollup") : "";
  if (rollup == "all") {
    draft_.RemoveBelow(record.sequence);
  } else if (rollup == "sub") {
    KeepNewest(record.subject, 1);
  } else if (history_ > 0) {
    KeepNewest(record.subject, history_);
  }
}

void BlockImport::KeepNewest(std::string_view subject, uint64_t count) {
  for (;;) {
    const store::Subject* const known = draft_.log().subjects().Find(subject);
    if (known == nullptr || known->messages() <= count || !draft_.Remove(known->first())) return;
  }
}

void BlockImport::CompareWithIndex(uint64_t known_last) {
  const archive::StreamState& index = *index_;
  const uint64_t end = index_is_later_ ? std::max(last_sequence_, known_last) : UINT64_MAX;
  const uint64_t expected = index.CountUpTo(end);
  // Publishing went on during a backup. Such an index also lists a value as removed whose
  // replacement is not in the blocks, so applying it would lose the key.
  const bool ahead = expected < index.messages;
  uint64_t found = 0;
  const store::SubjectFilter all;
  for (uint64_t at = draft_.log().Next(all, 1); at != 0 && at <= index.last_sequence;
       at = draft_.log().Next(all, at + 1)) {
    if (!index.IsRemoved(at)) {
      ++found;
    } else if (!ahead) {
      draft_.Remove(at);
    }
  }
  const bool same_block = last_block_ == index.last_block;
  const bool truncated = same_block && index.CountUpTo(last_sequence_) < expected;
  const bool appended =
      same_block && !truncated && last_checksum_ && *last_checksum_ != index.last_checksum;
  const bool outdated = last_sequence_ > index.last_sequence || last_block_ > index.last_block ||
                        (appended && !index_is_later_);
  if (truncated && result_.damage.empty()) {
    NoteDamage(std::to_string(last_block_) + ".blk",
               "it ends after message " + std::to_string(last_sequence_));
  }
  // Whole blocks are removed without a trace, so an outdated index proves no loss.
  result_.missing = outdated ? 0 : expected - found;
  result_.verified = !outdated && !ahead;
  Reach(index.last_sequence, index.last_time_ns);
}

BlockImport::Result BlockImport::Finish(uint64_t known_last) {
  if (index_) {
    CompareWithIndex(known_last);
  } else {
    result_.verified = blocks_verified_ && last_block_ != 0;
  }
  draft_.Reach(last_sequence_, last_time_ns_);
  return std::move(result_);
}

}  // namespace martlet::jetstream
