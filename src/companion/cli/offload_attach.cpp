#include "companion/cli/offload_attach.h"

#include <chrono>
#include <memory>
#include <optional>

#include <absl/strings/str_cat.h>

#include "base/clock.h"
#include "base/go_text.h"
#include "companion/cli/log.h"
#include "companion/cli/requests.h"
#include "companion/migrate/json_object.h"
#include "companion/redrive/dead_letter.h"
#include "jetstream/offload/manifest_access.h"
#include "jetstream/offload/object_format.h"

namespace martlet::cli {
namespace {

absl::StatusOr<migrate::JsonObject> ConfigToAttach(const ConfiguredBucket& configured,
                                                   const std::string& folder,
                                                   const jetstream::ManifestHead& head) {
  if (head.keys.empty())
    return absl::FailedPreconditionError(
        "this folder is no backup: its server had no jetstream.key, so only the stream's store has "
        "the key of the objects");
  for (const std::string& key : {configured.options.key, configured.options.previous_key}) {
    jetstream::FolderSecrets secrets = {folder, "", jetstream::DeriveWrappingKey(key, folder)};
    if (!jetstream::UnwrapFolderKey(head, secrets)) continue;
    const auto manifest = jetstream::ReadManifest(*configured.bucket, head, secrets);
    if (!manifest.ok()) return manifest.status();
    if (auto config = migrate::JsonObject::Read(manifest->config)) return *std::move(config);
  }
  return absl::PermissionDeniedError(
      "neither key nor prev_key of this configuration opens the folder; it needs the jetstream.key "
      "of the server " +
      base::GoQuote(head.server));
}

// The server answers each chunk when it has read one more object, and an empty one at the end.
absl::StatusOr<client::Members> ReadObjects(Requests& requests, std::string_view subject,
                                            uint64_t objects) {
  constexpr uint64_t kProgressNs = 5'000'000'000;
  uint64_t shown_ns = base::MonotonicNanoseconds();
  for (uint64_t done = 0;; ++done) {
    // The last answer waits until the other replicas have their stubs.
    requests.set_timeout(std::chrono::minutes(done < objects ? 5 : 60));
    const absl::StatusOr<Received> reply = requests.Ask(subject, {}, done < objects ? "." : "");
    if (!reply.ok()) return reply.status();
    if (!reply->payload.empty() || done == objects) return client::ReadApiAnswer(reply->payload);
    if (base::MonotonicNanoseconds() < shown_ns + kProgressNs) continue;
    shown_ns = base::MonotonicNanoseconds();
    Log(absl::StrCat(done + 1, " of ", objects, " objects are read"));
  }
}

}  // namespace

absl::StatusOr<int> Attach(const ConfiguredBucket& configured, const std::string& folder,
                           const jetstream::ManifestHead& head, const AttachFlags& flags,
                           const ConnectionFlags& connection) {
  const std::string name = flags.name.empty() ? head.stream : flags.name;
  if (!redrive::IsStreamName(name))
    return absl::InvalidArgumentError("invalid stream name " + base::GoQuote(name));
  absl::StatusOr<migrate::JsonObject> config = ConfigToAttach(configured, folder, head);
  if (!config.ok()) return config.status();
  if (config->Has("placement"))
    Log("The stream's placement is left out; an update can set it again");
  config->Erase("placement");
  config->SetText("name", name);
  if (flags.replicas > 0) config->SetCount("num_replicas", flags.replicas);
  const uint64_t token = std::stoull(jetstream::RandomHex(sizeof token), nullptr, 16) >> 1U | 1U;
  const auto session = Session::Open(connection, Session::WhenLost::kFail);
  if (!session.ok()) return session.status();
  Requests requests(**session, flags.domain);
  const absl::StatusOr<std::string> accepted = requests.AskApi(
      "STREAM.RESTORE." + name,
      absl::StrCat(R"({"config":)", config->Write(), R"(,"martlet_attach":{"folder":")", folder,
                   R"(","token":)", token, R"(,"skip_lost":)", flags.skips_lost ? "true" : "false",
                   "}}"));
  if (!accepted.ok()) return accepted.status();
  const absl::StatusOr<client::Members> restore = client::Members::Read(*accepted);
  if (!restore.ok()) return restore.status();
  if (absl::Status granted = jetstream::GrantFolder(*configured.bucket, folder, token);
      !granted.ok())
    return granted;
  const absl::StatusOr<client::Members> info =
      ReadObjects(requests, restore->Text("deliver_subject"), head.objects);
  if (!info.ok()) return info.status();
  Print(absl::StrCat("Stream ", name, " has ", info->Number("state.messages"),
                     " messages, up to sequence ", info->Number("state.last_seq"),
                     ", and no consumers. It owns the folder now, which goes if you delete it.\n"));
  if (flags.skips_lost)
    Print("The server's log names the objects that were left out. They stay in the folder.\n");
  return 0;
}

}  // namespace martlet::cli
