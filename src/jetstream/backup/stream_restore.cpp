#include "jetstream/backup/stream_restore.h"

#include <chrono>
#include <utility>

#include "base/go_text.h"
#include "jetstream/advisory.h"
#include "jetstream/api/api.h"
#include "jetstream/api/cluster_requests.h"
#include "jetstream/api/stream_info.h"
#include "jetstream/backup/foreign_stream.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/strand.h"

namespace martlet::jetstream {
namespace {

ApiError RestoreFailed(const std::string& why) { return {10062, "restore failed: " + why, 500}; }

// An empty `origin` stands for all.
void AdoptPositions(Stream& stream, std::string_view origin) {
  SourcePositions& positions = stream.storage().positions();
  bool changed = false;
  for (const StreamSource& source : stream.config().sources) {
    if (!origin.empty() && source.name != origin) continue;
    const StreamCatalog::Listed listed = stream.account().listing().Find(source.name);
    if (listed.config == nullptr) continue;
    // `martlet jetstream migrate` has verified that the origin has the sequences of the former one.
    const auto stage = stream.config().metadata.find("martlet.migrate.stage");
    if (stage != stream.config().metadata.end() && stage->second == "restored" && !source.external)
      positions.Of(ForeignSourceKey(source)).identity.clear();
    changed |= AdoptSourcePosition(source, listed.created_ns, positions);
  }
  if (changed && stream.context().member != nullptr) {
    for (const SourceRecord& one : positions.Records()) {
      const size_t size = one.places.size();
      if (size < 2) continue;
      stream.Apply(
          op::SourcePosition{one.key, one.identity, {one.places[size - 2], one.places[size - 1]}});
    }
  }
  if (changed && !positions.Save(stream.log(), true)) {
    stream.context().host.Report(base::LogLevel::kError,
                                 "JetStream cannot save the positions of '" + stream.Label() +
                                     "' in its sources: " + stream.context().disk->error());
  }
}

// A stream and the origins of its sources are restored in any order, so each looks for the others.
void AdoptSourcePositions(Account& account, Stream& restored) {
  AdoptPositions(restored, {});
  for (const std::string& name : account.catalog().NamesSourcing(restored.name())) {
    account.engine().PostTo(account.name(), name, [origin = restored.name()](Strand& follower) {
      if (follower.stream != nullptr) AdoptPositions(*follower.stream, origin);
    });
  }
}

}  // namespace

StreamRestore::StreamRestore(Account& account, Context& context, StreamConfig config,
                             BackupState declared, std::string_view client)
    : account_(account),
      context_(context),
      client_(client),
      subject_("$JS.SNAPSHOT.RESTORE." + config.name + "." + context_.NewId()),
      began_ns_(context_.now()),
      draft_(context_.disk, context_.NewId(), std::move(config)),
      reader_(draft_, account.name(), static_cast<size_t>(context_.settings.max_payload_bytes),
              std::move(declared)) {
  inlet_ = std::make_unique<Inlet>(context_, account_.id(), subject_,
                                   Handler::Bind<&StreamRestore::OnChunk>(this));
  Advise(context_, account_.id(), "ADVISORY.STREAM.RESTORE_CREATE." + draft_.config().name,
         "advisory.v1.restore_create", [&](json::Writer& json) {
           json.Member("stream", std::string_view(draft_.config().name));
           WriteClient(account_.name(), client_, json);
         });
  Arm();
}

StreamRestore::~StreamRestore() { CountBytes(0, 0); }

bool StreamRestore::Begin(std::optional<AttachRequest> attach) {
  if (!draft_.Begin()) return false;
  attaches_ = attach.has_value();
  bucket_ = attach ? AttachFolder(context_, draft_, *std::move(attach))
                   : UploadWhileRestoring(context_, draft_);
  return true;
}

void StreamRestore::CountBytes(uint64_t bytes, uint64_t offloaded) {
  const auto add = [](uint64_t now, int64_t& counted) {
    return static_cast<int64_t>(now) - std::exchange(counted, static_cast<int64_t>(now));
  };
  account_.AddUsage(draft_.config().storage, add(bytes, counted_bytes_));
  context_.engine.directory.totals().offloaded += add(offloaded, counted_offloaded_);
}

void StreamRestore::Arm() {
  constexpr int64_t kStalledNs = 5 * kSecondNs;
  timed_out_ = false;
  context_.ArmAt(timer_, context_.now() + kStalledNs);
}

void StreamRestore::OnTimer() {
  timed_out_ = true;
  context_.WantWork();
}

void StreamRestore::OnChunk(const Incoming& message) {
  waiting_bytes_ += sizeof(Chunk) + message.reply.size() + message.body.size();
  overrun_ |= waiting_bytes_ > kWaitingBytesMax;
  if (!overrun_) chunks_.push_back({std::string(message.reply), std::string(message.body)});
  Arm();
}

// What is there already counts for the account, so that nobody else takes the room for the rest.
ApiError StreamRestore::CountUsage() {
  const Storage storage = draft_.config().storage;
  CountBytes(draft_.state().bytes, draft_.log().offloaded_bytes());
  tier_share_.Set(account_.catalog(), draft_.config(), draft_.state().bytes, 0);
  const JetStreamOptions& server = context_.settings.options;
  const bool memory = storage == Storage::kMemory;
  const Usage usage = context_.engine.directory.totals().usage();
  const bool full = memory ? usage.memory > server.max_memory_bytes
                           : usage.store > server.max_store_bytes || !context_.engine.HasDiskRoom();
  if (!full && !account_.IsFull(draft_.config(), 0)) return {};
  return memory ? ApiError{10028, "insufficient memory resources available", 500}
                : ApiError{10047, "insufficient storage resources available", 500};
}

// Reads the next part of a chunk.
ApiError StreamRestore::ReadChunk(Chunk& chunk) {
  std::string_view rest = std::string_view(chunk.bytes).substr(chunk.read);
  if (attaches_) rest = {};
  const absl::Status read = attaches_ ? absl::OkStatus() : reader_.ReadSome(rest);
  chunk.read = chunk.bytes.size() - rest.size();
  if (!read.ok()) return RestoreFailed(std::string(read.message()));
  if (!draft_.Commit()) return RestoreFailed(context_.disk->error());
  return CountUsage();
}

Task::Progress StreamRestore::Continue() {
  constexpr int kPartsInTurn = 4;
  if (confirmation_) return AwaitReplicas();
  const std::string label =
      std::string("restore for stream '").append(account_.name()).append(" > ") +
      draft_.config().name;
  if (overrun_) {
    return Finish(chunks_.empty() ? Chunk() : chunks_.front(),
                  RestoreFailed("too many chunks at once"));
  }
  for (int parts = 0; parts < kPartsInTurn && !chunks_.empty(); ++parts) {
    Chunk& chunk = chunks_.front();
    if (chunk.reply.empty()) {
      return Finish(chunk, RestoreFailed(label + "' requires reply subject for each chunk"));
    }
    if (bucket_ != nullptr) {
      const absl::StatusOr<bool> is_ready = bucket_->IsReady(chunk.bytes.empty());
      if (!is_ready.ok())
        return Finish(chunk, RestoreFailed(std::string(is_ready.status().message())));
      if (!*is_ready) return Progress::kWaits;
    }
    if (chunk.bytes.empty()) {
      return Finish(chunk, {});
    }
    if (ApiError error = ReadChunk(chunk)) {
      return Finish(chunk, std::move(error));
    }
    if (chunk.read < chunk.bytes.size()) continue;
    received_bytes_ += chunk.bytes.size();
    waiting_bytes_ -= sizeof(Chunk) + chunk.reply.size() + chunk.bytes.size();
    context_.Send(account_.id(), chunk.reply, {}, {});
    chunks_.pop_front();
    Arm();
  }
  if (!chunks_.empty()) return Progress::kMore;
  if (!timed_out_) return Progress::kWaits;
  return Finish({}, RestoreFailed(label + "' is stalled"));
}

// The stream is there, or whoever waits hears why not.
Task::Progress StreamRestore::Finish(const Chunk& chunk, ApiError error) {
  const std::string name = draft_.config().name;
  const std::string label = "stream '" + account_.name() + " > " + name + "'";
  last_reply_ = chunk.reply;
  if (!error && !attaches_) {
    const absl::Status whole = reader_.End();
    if (!whole.ok()) error = RestoreFailed(std::string(whole.message()));
  }
  for (const std::string& fault : reader_.faults()) {
    context_.host.Report(base::LogLevel::kWarning,
                         std::string("Restore of ").append(label).append(": ") + fault);
  }
  if (!error && claim_ != nullptr && claim_->is_void)
    error = RestoreFailed("the meta leader has changed, try again");
  if (!error && draft_.offload() && !context_.engine.offload->RaiseFormat())
    error = RestoreFailed(context_.disk->error());
  Stream* stream = nullptr;
  if (!error) {
    CountBytes(0, 0);
    tier_share_.Withdraw();
    draft_.SetQueueEpochs(context_.now());
    const int64_t created = reader_.created_ns();
    error = account_.Adopt(context_, draft_, created == 0 ? context_.now() : created, stream);
    if (!error) AdoptSourcePositions(account_, *stream);
  }
  if (error && bucket_ != nullptr) bucket_->OnFailed();
  if (error || context_.engine.cluster == nullptr) return Conclude(error, stream);
  confirmation_.emplace(*context_.engine.cluster, StreamKey{account_.name(), name},
                        stream->created_ns());
  inlet_.reset();
  return AwaitReplicas();
}

Task::Progress StreamRestore::AwaitReplicas() {
  constexpr int64_t kCheckEveryNs = 10 * kMillisecondNs;
  std::optional<ApiError> outcome = is_interrupted_ ? RestoreUnconfirmed() : confirmation_->Check();
  if (!outcome) {
    context_.ArmAt(timer_, context_.now() + kCheckEveryNs);
    return Progress::kWaits;
  }
  if (*outcome) return Conclude(*outcome, nullptr);
  Cluster& cluster = *context_.engine.cluster;
  const std::string& name = draft_.config().name;
  return Conclude(
      PassToLeader(cluster, *cluster.state().Find({account_.name(), name}),
                   {account_.name(), "$JS.API.STREAM.RESTORE." + name, last_reply_, {}, {}}),
      nullptr);
}

Task::Progress StreamRestore::Conclude(const ApiError& error, const Stream* stream) {
  const std::string& name = draft_.config().name;
  const std::string label = "stream '" + account_.name() + " > " + name + "'";
  const std::string took = base::GoDuration(std::chrono::nanoseconds(context_.now() - began_ns_));
  Advise(context_, account_.id(), "ADVISORY.STREAM.RESTORE_COMPLETE." + name,
         "advisory.v1.restore_complete", [&](json::Writer& json) {
           json.Member("stream", std::string_view(name));
           json.Member("start", std::string_view(base::GoTime(began_ns_)));
           json.Member("end", std::string_view(base::GoTime(context_.now())));
           json.Member("bytes", received_bytes_);
           WriteClient(account_.name(), client_, json);
         });
  ApiAnswer answer("stream_create");
  if (error) {
    context_.host.Report(base::LogLevel::kWarning,
                         "Restore failed for " + label + " in " + took + ": " + error.text);
    answer.Fail(error);
  } else {
    context_.host.Report(base::LogLevel::kInfo, "Completed restore for " + label + " in " + took);
    if (stream == nullptr) return Progress::kDone;
    WriteStreamInfo(*stream, answer.json(), true);
  }
  if (!last_reply_.empty()) context_.Send(account_.id(), last_reply_, {}, answer.Finish());
  return Progress::kDone;
}

}  // namespace martlet::jetstream
