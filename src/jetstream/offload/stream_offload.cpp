#include "jetstream/offload/stream_offload.h"

#include <algorithm>
#include <string>
#include <utility>

#include <absl/strings/str_cat.h>

#include "jetstream/group_member.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {

StreamOffload& StreamOffload::Of(Context& context) {
  if (context.offload == nullptr) {
    context.offload = std::make_shared<StreamOffload>(context);
    context.offload->WakeAt(0);
  }
  return *context.offload;
}

void StreamOffload::Attach(Context& context, store::MessageLog& log) {
  log.set_offloaded_reader([&context](uint64_t sequence, store::StoredMessage& message) {
    return Of(context).reader_.Read(sequence, message);
  });
}

StreamOffload::StreamOffload(Context& context) : OffloadPart(context) { shard_.watch.AddStream(); }

StreamOffload::~StreamOffload() {
  shard_.watch.RemoveStream();
  context_.engine.directory.totals().offloaded -= counted_bytes_;
  context_.engine.directory.totals().offloading_store -= counted_local_bytes_;
}

bool StreamOffload::needs_format() const {
  return has_log() ? !state().empty() || !state().is_saved() || log().offloaded_bytes() > 0
                   : context_.member != nullptr;
}

bool StreamOffload::offloads() const {
  if (context_.stream != nullptr) return context_.stream->config().offloads();
  return context_.member != nullptr && context_.member->config().offloads();
}

bool StreamOffload::is_used() const { return needs_format() || offloads(); }

bool StreamOffload::is_paused() const {
  if (!has_log() || context_.engine.is_held || context_.engine.closes) return true;
  return context_.member != nullptr ? context_.member->is_busy()
                                    : context_.stream->storage().failed();
}

RoomLevel StreamOffload::Room(int64_t more_bytes) {
  constexpr uint64_t kPeersMs = 100;  // each publish asks
  if (now_ms() >= peers_room_until_ms_) {
    peers_room_until_ms_ = now_ms() + kPeersMs;
    peers_room_ = context_.member != nullptr ? context_.member->PeersRoom() : RoomLevel::kEnough;
  }
  OffloadRoom own =
      OffloadRoom::Of(context_.engine.directory.totals(), context_.settings.options.max_store_bytes,
                      context_.engine.disk_room());
  own.offloading += more_bytes;
  return std::max(own.Level(), peers_room_);
}

void StreamOffload::Continue() {
  reader_.BeginTurn();
  // Other streams may wait for the end of its upload.
  if (context_.stream != nullptr && context_.stream->storage().failed()) leader_.reset();
  if (context_.stream == nullptr || is_paused()) return;
  if (leader_ == nullptr) leader_ = std::make_unique<OffloadLeader>(context_, reader_);
  leader_->Work();
}

bool StreamOffload::EndTurn() {
  constexpr uint64_t kPausedMs = 1000;
  if (is_paused()) {
    WakeAt(now_ms() + kPausedMs);
  } else {
    mover_.Work();
    // It has copied stubs from its leader after it had reported its recall.
    if (context_.member != nullptr && context_.stream == nullptr && state().empty() &&
        log().offloaded_bytes() > 0)
      context_.member->NoteDamage("lacks messages that the others have recalled");
  }
  reader_.EndTurn();
  CountUsage();
  LogErrors();
  return is_used() || reader_.has_parked();
}

void StreamOffload::CountUsage() {
  const auto bytes = static_cast<int64_t>(has_log() ? log().offloaded_bytes() : 0);
  Totals& totals = context_.engine.directory.totals();
  if (bytes != counted_bytes_) totals.offloaded += bytes - std::exchange(counted_bytes_, bytes);
  const int64_t local =
      has_log() && offloads()
          ? std::max<int64_t>(static_cast<int64_t>(log().state().bytes) - bytes, 0)
          : 0;
  if (local != counted_local_bytes_)
    totals.offloading_store += local - std::exchange(counted_local_bytes_, local);
}

void StreamOffload::OnErased(uint64_t sequence) {
  if (!has_log() || !log().Has(sequence)) return;
  if (leader_ != nullptr) leader_->OnErased(sequence);
  if (context_.member != nullptr) return;  // when the entry is applied
  state().OnErased(sequence);
  if (!state().is_saved()) (void)context_.stream->storage().SaveOffload();  // or the leader does
}

void StreamOffload::OnStreamEnded() {
  ++resignations_;
  leader_.reset();
  reader_.EndTurn();
}

std::optional<OffloadStatus> StreamOffload::StatusOf(const Context& context) {
  const StreamOffload* const own = context.offload.get();
  if (own == nullptr || !own->has_log() || !own->is_used()) return std::nullopt;
  const OffloadState& state = own->state();
  const uint64_t bytes = own->log().state().bytes;
  const uint64_t offloaded = std::min(own->log().offloaded_bytes(), bytes);
  OffloadStatus status = {bytes - offloaded, offloaded, state.objects().size(), state.folder().name,
                          state.folder().recall != 0};
  if (own->leader_ != nullptr) {
    if (status.is_recalling) status.awaited_server = own->leader_->awaited_server();
    status.error = own->leader_->Error();
    status.cleanup_error = own->leader_->CleanupError();
    status.is_attachable = own->leader_->is_attachable();
  }
  if (status.error.empty()) status.error = own->mover_.error();
  if (status.error.empty()) status.error = own->reader_.error();
  return status;
}

void StreamOffload::LogErrors() {
  constexpr uint64_t kLookMs = 250;
  constexpr uint64_t kRepeatMs = 60'000;
  if (now_ms() < logs_from_ms_) return;
  const OffloadStatus status = StatusOf(context_).value_or(OffloadStatus());
  const std::string& error = status.error.empty() ? status.cleanup_error : status.error;
  logs_from_ms_ = now_ms() + (error.empty() ? kLookMs : kRepeatMs);
  if (!error.empty())
    context_.host.Report(base::LogLevel::kWarning,
                         absl::StrCat("JetStream offload of '", context_.account_name, " > ",
                                      context_.name, "': ", error));
}

}  // namespace martlet::jetstream
