#include "companion/migrate/transfer.h"

#include <string>

namespace martlet::migrate {
namespace {

Answer AnswerOf(std::string_view side, const absl::StatusOr<std::string>& payload) {
  if (!payload.ok()) return {payload.status()};
  Answer answer = ReadAnswer(*payload);
  answer.status = Within(side, answer.status);
  return answer;
}

absl::Status Relay(Api& source, Api& target, const std::string& subject,
                   absl::FunctionRef<void(uint64_t bytes)> on_bytes) {
  constexpr uint64_t kSilenceNs = 5'000'000'000;  // then the target gives up
  while (true) {
    const absl::StatusOr<Api::Message> part = source.Next(kSilenceNs);
    if (!part.ok()) return part.status();
    if (!part->status.empty() && !part->status.starts_with("204")) {
      return absl::UnavailableError("source: the snapshot ended with " + part->status);
    }
    const absl::StatusOr<std::string> taken = target.AskOnce(subject, part->payload);
    if (!taken.ok() || !taken->empty() || part->payload.empty()) {
      const Answer answer = AnswerOf("target", taken);
      if (!answer.status.ok() || part->payload.empty()) return answer.status;
      return absl::DataLossError("target: the restore ended before the snapshot");
    }
    on_bytes(part->payload.size());
    if (part->reply.empty()) continue;
    if (absl::Status sent = source.Publish(part->reply); !sent.ok()) return sent;
  }
}

absl::Status TransferOnce(Api& source, Api& target, const StreamFacts& stream,
                          const JsonObject& config,
                          absl::FunctionRef<void(uint64_t bytes)> on_bytes) {
  constexpr uint64_t kNameInUse = 10130;  // by the restore of a command that was killed
  JsonObject request;
  request.SetText("deliver_subject", source.Listen(true));
  constexpr uint64_t kUsualChunkBytes = 128 << 10;
  if (target.max_payload() < kUsualChunkBytes) request.SetCount("chunk_size", target.max_payload());
  const Answer snapshot =
      AnswerOf("source", source.AskOnce("$JS.API.STREAM.SNAPSHOT." + stream.name, request.Write()));
  if (!snapshot.status.ok()) return snapshot.status;
  request = {};
  request.SetJson("config", config.Write());
  request.SetJson("state", snapshot.body.Object("state").Write());
  const Answer restore =
      AnswerOf("target", target.AskOnce("$JS.API.STREAM.RESTORE." + stream.name, request.Write()));
  if (restore.error == kNameInUse) return absl::UnavailableError(restore.status.message());
  if (!restore.status.ok()) return restore.status;
  return Relay(source, target, std::string(restore.body.Text("deliver_subject")), on_bytes);
}

}  // namespace

absl::Status Transfer(Api& source, Api& target, const StreamFacts& stream, const JsonObject& config,
                      absl::FunctionRef<void(uint64_t bytes)> on_bytes) {
  absl::Status status = TransferOnce(source, target, stream, config, on_bytes);
  if (absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status)) {
    status = absl::AbortedError(status.message());
  } else if (absl::IsFailedPrecondition(status) && stream.config.Text("storage") == "memory") {
    status =
        absl::FailedPreconditionError(std::string(status.message()) +
                                      "; let its consumers empty it, or leave it out with --skip");
  }
  return Within("the snapshot of " + stream.name + " failed", status);
}

}  // namespace martlet::migrate
