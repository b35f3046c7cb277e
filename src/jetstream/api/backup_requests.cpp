// The requests that move streams out and in.
#include <memory>
#include <optional>

#include "jetstream/advisory.h"
#include "jetstream/api/api.h"
#include "jetstream/api/cluster_requests.h"
#include "jetstream/api/stream_info.h"
#include "jetstream/backup/stream_backup.h"
#include "jetstream/backup/stream_restore.h"
#include "jetstream/stream/withheld_subjects.h"
#include "jetstream/supercluster/requests.h"
#include "subject/reserved.h"
#include "subject/subject.h"

namespace martlet::jetstream {
namespace {

struct RestoreRequest {
  using IsObject = void;
  StreamConfig config;
  BackupState state;
  std::optional<AttachRequest> attach;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("config", self.config);
    field("state", self.state);
    field("martlet_attach", self.attach);
  }
};

ApiError CheckAttach(const Context& context, const StreamConfig& config) {
  const std::string wrong =
      context.settings.options.offload.url.empty() ? "this server has no jetstream.offload block"
      : config.storage != Storage::kFile || context.disk == nullptr ? "it needs file storage"
                                                                    : "";
  return wrong.empty() ? ApiError() : ApiError{10062, "cannot attach a folder: " + wrong, 500};
}

ApiError CheckRestoreHere(const ApiRequest& request, StreamConfig& config) {
  if (ApiError error = CheckOwnCluster(request, config)) return error;
  ApiError error = request.account.CheckRestore(config);
  // The backup of a cluster's stream opens on a single server too.
  if (error.number == kNotClusteredError && request.context.host.WantCluster() == kNotClustered) {
    config.replicas = 1;
    error = request.account.CheckRestore(config);
  }
  return error ? error : request.registry().CheckPlacement(request.account, config);
}

}  // namespace

void BackUpStream(const ApiRequest& request, ApiAnswer& answer) {
  // Only a request with a reply subject says what its sender may not see.
  if (request.IsEmpty() || request.message.reply.empty()) return answer.Fail(BadRequest());
  Stream* const stream = request.account.Find(request.names[0]);
  if (stream == nullptr) return answer.Fail(StreamNotFound());
  BackupRequest wanted;
  if (const std::string wrong = ReadFields(request.message.body, request.rules, wanted);
      !wrong.empty()) {
    return answer.Fail(InvalidJson(wrong));
  }
  if (!subject::IsValidLiteral(wanted.deliver_subject) ||
      subject::IsReservedDestination(wanted.deliver_subject)) {
    return answer.Fail({10015, "deliver subject not valid"});
  }
  // The snapshot has no message that is stored later.
  if (const auto withheld = WithheldSubjects(request.message.headers)) {
    const store::ReadCheck reads(stream->log());
    if (stream->log().Next(*withheld, stream->log().state().first_sequence) != 0)
      return answer.Fail(MessageWithheld());
    if (reads.failed()) return answer.Fail(stream->storage().ReadError());
  }
  Context& context = request.context;
  context.host.Report(
      base::LogLevel::kInfo,
      "Starting snapshot for stream '" + request.account.name() + " > " + stream->name() + "'");
  answer.json().Key("config");
  WriteFields(WithoutHomes(stream->config()), answer.json());
  WriteStreamState(*stream, answer.json());
  context.tasks.push_back(
      std::make_unique<StreamBackup>(*stream, wanted, ClientOf(request.message)));
}

void RestoreStream(const ApiRequest& request, ApiAnswer& answer) {
  std::string subject;
  const auto perform = [&] {
    if (request.IsEmpty()) return answer.Fail(BadRequest());
    RestoreRequest wanted;
    // Not strict, because only a part of the state is read.
    if (const std::string wrong = ReadFields(request.message.body, {.strict = false}, wanted);
        !wrong.empty()) {
      return answer.Fail(InvalidJson(wrong));
    }
    StreamConfig& config = wanted.config;
    if (config.name.empty()) config.name = request.names[0];
    if (config.name != request.names[0]) {
      return answer.Fail({10056, "stream name in subject does not match request"});
    }
    if (config.name.find_first_of("/\\") != config.name.npos) {
      return answer.Fail({10128, "Stream name can not contain path separators"});
    }
    if (request.registry().DeferForServers(request, config.replicas, answer)) return;
    auto claim = ClaimStream(request, config, answer);
    if (answer.deferred() || answer.failed()) return;
    Context& context = request.context;
    if (ApiError error = CheckRestoreHere(request, config))
      return FailOrAwaitCluster(request, error, answer);
    if (ApiError error = wanted.attach ? CheckAttach(context, config) : ApiError())
      return answer.Fail(error);
    context.host.Report(
        base::LogLevel::kInfo,
        "Starting restore for stream '" + request.account.name() + " > " + config.name + "'");
    auto restore =
        std::make_unique<StreamRestore>(request.account, context, std::move(config),
                                        std::move(wanted.state), ClientOf(request.message));
    if (!restore->Begin(std::move(wanted.attach))) {
      return answer.Fail({10062, "restore failed: " + context.disk->error(), 500});
    }
    restore->set_claim(std::move(claim));
    subject = restore->subject();
    context.tasks.push_back(std::move(restore));
  };
  perform();
  answer.json().Member("deliver_subject", std::string_view(subject));
}

}  // namespace martlet::jetstream
