#include "jetstream/backup/backup_reader.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "archive/block_reader.h"
#include "base/go_text.h"
#include "jetstream/rfc3339.h"
#include "jetstream/shared/consumer_entry.h"
#include "json/reader.h"

namespace martlet::jetstream {
namespace {

absl::Status Wrong(const std::string& text) { return absl::InvalidArgumentError(text); }

// nats-server leaves out what is removed while its backup runs. That is no loss if the message was
// consumed or grew too old; it is one if a key was replaced.
bool DropsOldMessages(const StreamConfig& config) {
  return config.retention != Retention::kLimits || config.max_age_ns > 0 ||
         config.allow_message_ttl || config.allow_schedules ||
         (config.discard == Discard::kOld && (config.max_messages > 0 || config.max_bytes > 0));
}

std::string CountMismatch(uint64_t found, uint64_t expected) {
  return "backup has " + std::to_string(found) + " messages, but its stream had " +
         std::to_string(expected);
}

struct BackupPosition {
  using IsObject = void;
  uint64_t consumer = 0;
  uint64_t stream = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("consumer_seq", self.consumer);
    field("stream_seq", self.stream);
  }
};

struct BackupPending {
  using IsObject = void;
  uint64_t delivery = 0;
  int64_t time_ns = 0;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("sequence", self.delivery);
    field("timestamp", self.time_ns);
  }
};

// Sequences are the names of members. False: one is none.
bool ReadSequence(std::string_view name, uint64_t& sequence) {
  const auto read = std::from_chars(name.data(), name.data() + name.size(), sequence);
  return read.ec == std::errc() && read.ptr == name.data() + name.size();
}

std::string ReadPosition(const json::Value& value, archive::ConsumerState::Position& position) {
  BackupPosition read;
  std::string wrong = ReadFields(value.text, {.strict = false}, read);
  position = {read.consumer, read.stream};
  return wrong;
}

// Returns what is wrong.
std::string ReadState(std::string_view text, archive::ConsumerState& state) {
  std::string wrong;
  const auto note = [&](std::string fault) {
    if (wrong.empty()) wrong = std::move(fault);
  };
  const auto read = json::ReadObject(text, [&](std::string_view name, const json::Value& value) {
    if (value.kind != json::Kind::kObject) return;
    if (json::NameMatches(name, "delivered")) note(ReadPosition(value, state.delivered));
    if (json::NameMatches(name, "ack_floor")) note(ReadPosition(value, state.floor));
    const bool pending = json::NameMatches(name, "pending");
    if (!pending && !json::NameMatches(name, "redelivered")) return;
    (void)json::ReadObject(value.text, [&](std::string_view key, const json::Value& element) {
      uint64_t sequence = 0;
      if (!ReadSequence(key, sequence)) return note("a sequence is not a number");
      if (pending) {
        BackupPending one;
        note(ReadFields(element.text, {.strict = false}, one));
        state.pending.push_back({sequence, one.delivery, one.time_ns});
      } else {
        const int64_t times = element.AsInt().value_or(0);
        state.redelivered.push_back({sequence, static_cast<uint64_t>(std::max<int64_t>(times, 0))});
      }
    });
  });
  return read.ok() ? wrong : std::string(read.status().message());
}

}  // namespace

BackupReader::BackupReader(StreamDraft& draft, std::string account, size_t message_bytes_max,
                           BackupState declared)
    : draft_(draft),
      account_(std::move(account)),
      declared_(std::move(declared)),
      archive_(message_bytes_max),
      tar_(archive::kBlockBytesMax) {}

absl::Status BackupReader::ReadSome(std::string_view& bytes) {
  if (!status_.ok()) return status_;
  const absl::Status read = s2_.ReadSome(bytes, [this](std::string_view decoded) {
    if (status_.ok()) status_ = Take(decoded);
  });
  if (status_.ok()) status_ = read;
  return status_;
}

absl::Status BackupReader::Take(std::string_view decoded) {
  std::string joined;
  if (!is_archive_ && !is_tar_) {
    joined = std::exchange(begin_, {}).append(decoded);
    if (joined.size() < archive::kArchiveMagic.size()) {
      begin_ = std::move(joined);
      return absl::OkStatus();
    }
    decoded = joined;
    is_archive_ = decoded.starts_with(archive::kArchiveMagic);
    is_tar_ = !is_archive_;
    // Its later files remove messages of earlier ones, which objects would keep.
    if (is_tar_) draft_.KeepOnlyStubs(nullptr);
  }
  if (is_archive_) {
    return archive_.Read(decoded,
                         [this](const archive::ArchiveEntry& entry) { return TakeEntry(entry); });
  }
  return tar_.Read(decoded, [this](std::string_view path, std::string_view content) {
    return TakeFile(path, content);
  });
}

absl::Status BackupReader::End() {
  if (!status_.ok()) return status_;
  if (!s2_.at_chunk_end() || (!is_archive_ && !is_tar_)) return Wrong("unexpected EOF");
  if (absl::Status status = is_archive_ ? CheckArchive() : CheckTar(); !status.ok()) return status;
  if (const uint64_t unneeded = draft_.CountWithoutInterest(); unneeded > 0) {
    faults_.push_back("its retention policy removes " + std::to_string(unneeded) +
                      " messages that no consumer in the backup needs; to keep them, restore it "
                      "with limits retention");
  }
  return absl::OkStatus();
}

absl::Status BackupReader::CompareCount(uint64_t expected) {
  const uint64_t found = draft_.state().messages;
  if (found == expected) return absl::OkStatus();
  const std::string problem = CountMismatch(found, expected);
  if (found > expected || !DropsOldMessages(draft_.config())) return RefuseUnlessDeclared(problem);
  faults_.push_back(problem);
  return absl::OkStatus();
}

absl::Status BackupReader::RefuseUnlessDeclared(const std::string& problem) {
  const uint64_t found = draft_.state().messages;
  if (found == 0) return Wrong(problem);
  if (declared_.messages != found) {
    return Wrong(problem + "; to restore it anyway, set state.messages to " +
                 std::to_string(found) + " in the request (backup.json)");
  }
  faults_.push_back(problem);
  return absl::OkStatus();
}

// An archive
// ------------------------------------------------------------------------------------------

absl::Status BackupReader::CheckArchive() {
  if (!ended_) return Wrong("backup was truncated");
  // Tools that rewrite a backup may not know the number in advance.
  return messages_ == 0 ? absl::OkStatus() : CompareCount(messages_);
}

absl::Status BackupReader::TakeEntry(const archive::ArchiveEntry& entry) {
  if (ended_) return absl::OkStatus();  // the reference reads no further
  if (!has_state_) return TakeState(entry);
  if (consumers_left_ > 0) return TakeConsumer(entry);
  if (entry.sequence > 0) return TakeMessage(entry);
  if (!entry.is_end()) return Wrong("expected message sequence");
  ended_ = true;
  draft_.Reach(last_sequence_, last_time_ns_);
  return absl::OkStatus();
}

absl::Status BackupReader::TakeState(const archive::ArchiveEntry& entry) {
  if (entry.name != "state.json") return Wrong("expected state.json first");
  BackupState state;
  if (const std::string wrong = ReadFields(entry.body, {.strict = false}, state); !wrong.empty()) {
    return Wrong("error in state.json: " + wrong);
  }
  has_state_ = true;
  messages_ = state.messages;
  consumers_left_ = state.consumers;
  last_sequence_ = state.last_sequence;
  last_time_ns_ = std::max<int64_t>(ParseTime(state.last_time).value_or(0), 0);
  if (state.first_sequence > 1) draft_.Reach(state.first_sequence - 1, last_time_ns_);
  return absl::OkStatus();
}

absl::Status BackupReader::TakeConsumer(const archive::ArchiveEntry& entry) {
  constexpr std::string_view kPrefix = "consumers/";
  if (!entry.name.starts_with(kPrefix)) {
    return Wrong("expected consumer, found " + base::GoQuote(entry.name));
  }
  --consumers_left_;
  const std::string_view name = entry.name.substr(kPrefix.size());
  const std::string label = "consumer " + base::GoQuote(name);
  ConsumerConfig config;
  archive::ConsumerState state;
  std::optional<ConsumerRecord> own;
  bool has_config = false;
  bool has_state = false;
  std::string wrong;
  const auto read =
      json::ReadObject(entry.body, [&](std::string_view member, const json::Value& value) {
        if (value.kind != json::Kind::kObject || !wrong.empty()) return;
        if (json::NameMatches(member, "config")) {
          has_config = true;
          wrong = ReadFields(value.text, {.strict = false}, config);
        } else if (json::NameMatches(member, "state")) {
          has_state = true;
          wrong = ReadState(value.text, state);
        } else if (member == kOwnRecordMember) {
          wrong = ReadFields(value.text, {.strict = false}, own.emplace());
        }
      });
  if (!read.ok()) wrong = std::string(read.status().message());
  if (!wrong.empty()) return Wrong("failed to decode " + label + " state: " + wrong);
  if (!has_config) return Wrong(label + " is missing config");
  if (!has_state) return Wrong(label + " is missing state");
  wrong = draft_.Add(name, std::max<int64_t>(entry.time_ns, 0), std::move(config), state);
  if (wrong.empty() && own) wrong = draft_.SetQueuePosition(*std::move(own));
  return wrong.empty() ? absl::OkStatus()
                       : Wrong("failed to add consumer " + base::GoQuote(name) + ": " + wrong);
}

absl::Status BackupReader::TakeMessage(const archive::ArchiveEntry& entry) {
  const int32_t most = draft_.config().max_message_bytes;
  if (most >= 0 && entry.headers.size() + entry.body.size() > static_cast<size_t>(most)) {
    return Wrong("message sequence " + std::to_string(entry.sequence) +
                 " exceeds maximum message size");
  }
  const std::string wrong = draft_.Add({.sequence = entry.sequence,
                                        .time_ns = entry.time_ns,
                                        .subject = entry.name,
                                        .headers = entry.headers,
                                        .body = entry.body});
  return wrong.empty() ? absl::OkStatus() : Wrong(wrong);
}

// A tar
// ----------------------------------------------------------------------------------------------

absl::Status BackupReader::CheckTar() {
  if (!tar_.complete()) return Wrong("unexpected EOF");
  if (!blocks_) return Wrong("open meta.inf: no such file or directory");
  if (absl::Status status = EndConsumer(nullptr); !status.ok()) return status;
  EndBlockIndex();
  const BlockImport::Result result = blocks_->Finish(declared_.last_sequence);
  faults_.insert(faults_.end(), result.damage.begin(), result.damage.end());
  if (!result.verified) {
    draft_.RemoveBelow(declared_.first_sequence);
    faults_.emplace_back(
        "it has no index that matches its blocks, so removed messages may be back");
  }
  const store::LogState& state = draft_.state();
  if (result.missing > 0) {
    return RefuseUnlessDeclared(CountMismatch(state.messages, state.messages + result.missing));
  }
  if (!result.verified && !result.damage.empty())
    return RefuseUnlessDeclared(result.damage.front());
  // Without an index.db only the request has a total. It holds if nothing was published meanwhile.
  if (blocks_->has_index() || state.last_sequence > declared_.last_sequence)
    return absl::OkStatus();
  // 2.9 can count too few, and the indexes have confirmed each message.
  if (result.verified && state.messages > declared_.messages) {
    faults_.push_back(CountMismatch(state.messages, declared_.messages));
    return absl::OkStatus();
  }
  return CompareCount(declared_.messages);
}

// An index is followed by its block. Otherwise its messages count as missing.
void BackupReader::EndBlockIndex() {
  if (block_index_) blocks_->AddBlock(indexed_block_, {}, std::exchange(block_index_, {}));
}

absl::Status BackupReader::TakeFile(std::string_view path, std::string_view content) {
  constexpr std::string_view kBlocks = "msgs/";
  constexpr std::string_view kConsumers = "obs/";
  // No path is opened, but whoever sends such a one means no good.
  if (path.starts_with('/') || ("/" + std::string(path) + "/").find("/../") != path.npos) {
    return Wrong("unexpected content (account=" + account_ + ")");
  }
  if (path == "meta.inf") return TakeMeta(content);
  if (path == "errors.txt") {
    constexpr size_t kShownBytes = 500;
    return Wrong("nats-server could not complete this backup: " +
                 base::GoQuote(content.substr(0, kShownBytes)));
  }
  if (path.starts_with(kBlocks)) {
    const std::string_view name = path.substr(kBlocks.size());
    const uint64_t block = BlockNumber(name, ".blk");
    if (!blocks_ || (block == 0 && name.ends_with(".blk"))) {
      return Wrong("unexpected file " + base::GoQuote(path));
    }
    if (block != 0) {
      if (block != indexed_block_) EndBlockIndex();
      blocks_->AddBlock(block, content, std::exchange(block_index_, {}));
    }
    if (name == "index.db") blocks_->SetIndex(content);
    if (const uint64_t number = BlockNumber(name, ".idx"); number != 0) {
      EndBlockIndex();
      indexed_block_ = number;
      block_index_ = content;
    }
  }
  if (!path.starts_with(kConsumers)) return absl::OkStatus();
  path.remove_prefix(kConsumers.size());
  const std::string_view name = path.substr(0, path.find('/'));
  const std::string_view file = path.substr(std::min(name.size() + 1, path.size()));
  if (file == "meta.inf") {
    if (absl::Status status = EndConsumer(nullptr); !status.ok()) return status;
    consumer_ = name;
    consumer_meta_ = content;
  } else if (file == "o.dat" && name == consumer_) {
    const std::string position(content);
    return EndConsumer(&position);
  }
  return absl::OkStatus();
}

absl::Status BackupReader::TakeMeta(std::string_view content) {
  ForeignStream stream;
  if (const std::string wrong = ReadFields(content, {.strict = false}, stream); !wrong.empty()) {
    return Wrong(wrong);
  }
  if (stream.name != draft_.config().name) return Wrong("stream names do not match");
  created_ns_ = ParseTime(stream.created).value_or(0);
  if (!blocks_) blocks_.emplace(draft_, stream);
  return absl::OkStatus();
}

// Its files stand one behind the other.
absl::Status BackupReader::EndConsumer(const std::string* position) {
  if (consumer_.empty()) return absl::OkStatus();
  const std::string name = std::exchange(consumer_, {});
  const size_t before = draft_.consumers().size();
  const std::string wrong = draft_.AddConsumer(name, consumer_meta_, position);
  if (draft_.consumers().size() == before) {
    return Wrong("error restoring consumer [" + base::GoQuote(name) + "]: " + wrong);
  }
  if (!wrong.empty()) faults_.push_back("consumer " + base::GoQuote(name) + " " + wrong);
  return absl::OkStatus();
}

}  // namespace martlet::jetstream
