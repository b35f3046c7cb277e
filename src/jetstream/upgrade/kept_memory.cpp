#include "jetstream/upgrade/kept_memory.h"

#include <cerrno>
#include <map>
#include <system_error>
#include <utility>

#include "base/heap_trim.h"
#include "jetstream/backup/stream_draft.h"
#include "jetstream/replication/wire.h"
#include "jetstream/upgrade/kept_stream.h"
#include "raft/bytes.h"
#include "store/record.h"
#include "store/subject_filter.h"

namespace martlet::jetstream {
namespace {

constexpr char kKeptStreamFrame = 's';
constexpr char kKeptMessagesFrame = 'm';
constexpr size_t kKeptLengthBytes = 8;
constexpr size_t kKeptHeadBytes = 1 + kKeptLengthBytes;
constexpr uint32_t kKeptSeed = 0;

// False: its sequence cannot follow.
bool AppendKept(const store::StoredMessage& message, store::MessageLog& log) {
  const uint64_t last = log.state().last_sequence;
  if (message.sequence <= last || message.sequence > StreamDraft::kSequenceMax) return false;
  if (message.sequence > last + 1) log.SkipTo(message.sequence - 1, message.time_ns);
  log.Append(message.subject, message.headers, message.body, message.time_ns);
  return true;
}

bool AppendKeptRecords(std::string_view records, store::MessageLog& log) {
  while (!records.empty()) {
    const size_t bytes = store::CheckRecord(records, kKeptSeed);
    if (bytes == 0) return false;
    const store::StoredMessage message = store::ReadRecord(records);
    if (message.subject.empty() || !AppendKept(message, log)) return false;
    records.remove_prefix(bytes);
  }
  return true;
}

// Leaves `from` empty, and frees its blocks on the way.
bool MoveKeptMessages(store::MessageLog& from, store::MessageLog& to) {
  store::StoredMessage message;
  while (from.Read(from.state().first_sequence, message)) {
    if (!AppendKept(message, to)) return false;
    from.Remove(message.sequence);
  }
  return true;
}

}  // namespace

struct KeptMemory::Streams
    : std::map<std::pair<std::string, std::string>, std::unique_ptr<KeptStream>> {};

KeptMemory::KeptMemory() : streams_(std::make_unique<Streams>()) {}

KeptMemory::~KeptMemory() = default;

void KeptMemory::Add(KeptStream stream) {
  std::unique_ptr<KeptStream>& place = (*streams_)[{stream.account, stream.name}];
  place = std::make_unique<KeptStream>(std::move(stream));
}

std::vector<const KeptStream*> KeptMemory::List() const {
  std::vector<const KeptStream*> all;
  for (const auto& [names, stream] : *streams_) all.push_back(stream.get());
  return all;
}

KeptStream* KeptMemory::Find(const std::string& account, const std::string& name) const {
  const auto found = streams_->find({account, name});
  return found == streams_->end() ? nullptr : found->second.get();
}

std::unique_ptr<KeptStream> KeptMemory::Take(const std::string& account, const std::string& name) {
  auto found = streams_->extract({account, name});
  return found ? std::move(found.mapped()) : nullptr;
}

KeptMemory::Progress KeptMemory::Write() {
  constexpr size_t kTrimBytes = size_t{32} << 20;
  constexpr size_t kFrameCostBytes = size_t{16} << 10;  // so that empty streams end a slice too
  std::string frame;
  for (size_t bytes = 0; error_.empty() && !streams_->empty();
       bytes += frame.size() + kFrameCostBytes) {
    if (bytes >= kSliceBytes) return Progress::kMore;
    if (!WriteNext(frame)) {
      error_ =
          "cannot keep the streams that are in memory: " + std::generic_category().message(errno);
    }
    untrimmed_bytes_ += frame.size();
    if (untrimmed_bytes_ < kTrimBytes) continue;
    untrimmed_bytes_ = 0;
    base::TrimHeap();
  }
  return error_.empty() ? Progress::kDone : Progress::kFailed;
}

// A message leaves its log only when the file has it.
bool KeptMemory::WriteNext(std::string& frame) {
  constexpr size_t kFrameBytes = size_t{1} << 20;
  const KeptStream& stream = *streams_->begin()->second;
  store::MessageLog* const log = stream.log.get();
  frame.assign(1, has_begun_first_ ? kKeptMessagesFrame : kKeptStreamFrame);
  frame.resize(kKeptHeadBytes);
  uint64_t end = 0;
  if (has_begun_first_) {
    const store::SubjectFilter all;
    store::StoredMessage message;
    while (frame.size() < kFrameBytes && log->Read(log->Next(all, end), message)) {
      store::AppendRecord(message, kKeptSeed, frame);
      end = message.sequence + 1;
    }
  } else {
    WireWriter(frame).Write(stream);
  }
  raft::PutFixed(frame.size() - kKeptHeadBytes, kKeptLengthBytes, frame.data() + 1);
  if (!file_.Append(frame)) return false;
  if (has_begun_first_) log->RemoveBelow(end);
  has_begun_first_ = log != nullptr && log->state().messages > 0;
  if (!has_begun_first_) streams_->erase(streams_->begin());
  return true;
}

void KeptMemory::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Descriptor(file_.fd());
  out.Number(file_.unread_bytes());
  out.Number(run);
}

void KeptMemory::Import(handover::Reader& in) {
  handover::Reader group = in.Group();
  const int fd = group.Descriptor();
  const uint64_t bytes = group.Number(INT64_MAX);
  run = group.Number();
  if (fd < 0 && bytes > 0) return group.Fail("the streams in memory have no file");
  file_ = store::MemoryFile(base::UniqueFd(fd), bytes);
}

std::string KeptMemory::Read() {
  std::string lost = ReadFrames();
  if (!lost.empty()) run = 0;
  file_ = {};
  has_begun_first_ = false;
  error_.clear();
  return lost;
}

// A stream that is wrong does not take the others with it, as long as the frames can be told apart.
std::string KeptMemory::ReadFrames() {
  std::string lost;
  const auto lose = [&](const std::string& what) {
    if (lost.empty()) lost = what;
  };
  std::unique_ptr<KeptStream> stream;  // null: its frames are skipped
  const auto finish = [&] {
    if (stream == nullptr) return;
    const std::string label = stream->account + " > " + stream->name;
    if (!FinishReading(std::move(stream))) lose("stream '" + label + "' is incomplete");
  };
  std::string head;
  std::string bytes;
  while (file_.unread_bytes() > 0) {
    if (!file_.Take(kKeptHeadBytes, head) ||
        !file_.Take(raft::FieldReader(std::string_view(head).substr(1)).Fixed(kKeptLengthBytes),
                    bytes)) {
      lose("their file cannot be read: " + std::generic_category().message(errno));
      break;
    }
    if (head.front() == kKeptStreamFrame) {
      finish();
      stream = std::make_unique<KeptStream>();
      if (FromWire(bytes, *stream)) {
        if (stream->record) stream->log = std::make_shared<store::MessageLog>();
        continue;
      }
    } else if (head.front() == kKeptMessagesFrame && stream != nullptr && stream->record &&
               AppendKeptRecords(bytes, *stream->log)) {
      continue;
    }
    stream.reset();
    lose("a part of their file is invalid");
  }
  finish();
  return lost;
}

bool KeptMemory::FinishReading(std::unique_ptr<KeptStream> stream) {
  // If Write() has not come to its end, the rest of one stream is still here.
  const std::unique_ptr<KeptStream> rest = Take(stream->account, stream->name);
  if (store::MessageLog* const log = stream->log.get()) {
    if (rest != nullptr && rest->log != nullptr && !MoveKeptMessages(*rest->log, *log))
      return false;
    const LogTotals& totals = stream->totals;
    if (totals.last_sequence < log->state().last_sequence ||
        totals.last_sequence > StreamDraft::kSequenceMax ||
        totals.messages != log->state().messages)
      return false;
    if (totals.last_sequence > 0) log->SkipTo(totals.last_sequence, totals.last_time_ns);
  }
  Add(std::move(*stream));
  return true;
}

}  // namespace martlet::jetstream
