#include "shard/listener.h"

#include <string>
#include <utility>

#include "base/go_text.h"
#include "base/unique_fd.h"
#include "shard/shard.h"

namespace martlet::shard {

Listener::Listener(Shard& shard, session::ListenerId id)
    : shard_(shard),
      acceptor_(
          kFirstPauseMs,
          {.accepted = [this, id](base::UniqueFd fd) { shard_.OnAccepted(std::move(fd), id); },
           .failed = [this](int error, uint64_t pause_ms) { LogError(error, pause_ms); },
           .stopped = [this] { shard_.OnListenerClosed(); }}) {}

void Listener::Open(int fd) { acceptor_.Start(shard_.loop(), shard_.context().timers, fd); }

void Listener::LogError(int error, uint64_t pause_ms) {
  if (!shard_.MayReportAcceptError(pause_ms)) return;
  LOG_ERROR(shard_.context().log, "Temporary Client Accept Error(accept tcp: %s), sleeping %dms",
            base::GoErrno(error).c_str(), static_cast<int>(pause_ms));
}

}  // namespace martlet::shard
