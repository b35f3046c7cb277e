#include "companion/migrate/link_probe.h"

#include <string>

namespace martlet::migrate {

absl::Status CheckLinkIsNarrow(Api& source, Api& target) {
  constexpr int kRounds = 4;
  constexpr uint64_t kWaitNs = 40'000'000;
  const std::string on_source = source.Listen(false);
  const std::string on_target = target.Listen(false);
  const auto probe = [](Api& from, Api& to, const std::string& subject) {
    absl::Status status = from.Publish(subject);
    if (status.ok()) {
      status = to.Next(kWaitNs).status();
      if (absl::IsDeadlineExceeded(status)) return absl::OkStatus();
    }
    if (status.ok()) return absl::FailedPreconditionError("the link carries ordinary messages");
    if (absl::IsUnavailable(status)) status = absl::AbortedError(status.message());
    return Within("it is not known what the link carries", status);
  };
  absl::Status status;
  for (int round = 0; round < kRounds && status.ok(); ++round) {
    status = probe(target, source, on_source);
    if (status.ok()) status = probe(source, target, on_target);
  }
  return status;
}

}  // namespace martlet::migrate
