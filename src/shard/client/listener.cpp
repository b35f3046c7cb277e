#include "shard/client/listener.h"

#include <string>
#include <utility>

#include "base/go_text.h"
#include "base/unique_fd.h"
#include "session/client/client_refusals.h"
#include "session/listener_table.h"
#include "shard/shard.h"

namespace martlet::shard {

Listener::Listener(Shard& shard, session::ListenerId id)
    : shard_(shard),
      id_(id),
      acceptor_(
          kFirstPauseMs,
          {.accepted =
               [this](base::UniqueFd fd) { shard_.admission().OnAccepted(std::move(fd), id_); },
           .failed = [this](int error, uint64_t pause_ms) { LogError(error, pause_ms); },
           .stopped = [this] { shard_.admission().OnListenerClosed(); }}) {}

void Listener::Open(int fd) { acceptor_.Start(shard_.loop(), shard_.context().timers, fd); }

void Listener::LogError(int error, uint64_t pause_ms) {
  if (!shard_.admission().MayReportAcceptError(pause_ms)) return;
  if (error == EMFILE || error == ENFILE)
    session::ReportRefusal(shard_.context(), base::Refusal::kDescriptors);
  const bool is_unix = session::RowOf(id_).family == session::ListenerRow::Family::kUnix;
  const char* const kind = id_ == session::ListenerId::kLeaves ? "Leafnode"
                           : id_ == session::ListenerId::kMqtt ? "MQTT"
                                                               : "Client";
  LOG_ERROR(shard_.context().log, "Temporary %s Accept Error(accept %s: %s), sleeping %dms", kind,
            is_unix ? "unix" : "tcp", base::GoErrno(error).c_str(), static_cast<int>(pause_ms));
}

}  // namespace martlet::shard
