#include "companion/load/mix_users.h"

#include <vector>

#include <absl/strings/str_format.h>
#include <absl/strings/str_join.h>

#include "companion/client/runtime.h"
#include "companion/load/figures.h"
#include "companion/load/mix_layout.h"

namespace martlet::load {
namespace {

using Filters = std::vector<std::string>;

constexpr const char* kMixPassword = "only-for-benchmarks";

std::string UserName(MixSide side, uint32_t service, int thread) {
  return MixLayout::ServiceName(service) + (side == MixSide::kProducer ? "-pub" : "-sub") +
         (thread == 0 ? "" : "-" + std::to_string(thread));
}

std::string NameBefore(uint32_t service, uint32_t distance) {
  return MixLayout::ServiceName((service + kMixServices - distance) % kMixServices);
}

std::string Rule(std::string_view verb, const Filters& allow, const Filters& deny) {
  return absl::StrFormat("      %s: {allow: [\"%s\"], deny: [\"%s\"]}\n", verb,
                         absl::StrJoin(allow, "\", \""), absl::StrJoin(deny, "\", \""));
}

std::string ProducerRules(const std::string& root, uint32_t service) {
  const Filters allow = {root + "." + NameBefore(service, 0) + ".>",
                         root + ".rpc." + NameBefore(service, MixLayout::kCallerDistance) + ".*"};
  return Rule("publish", allow, {root + ".*.admin.>", "$SYS.>"}) +
         Rule("subscribe", {"_INBOX.>"}, {"$SYS.>"});
}

std::string ConsumerRules(const std::string& root, uint32_t service) {
  Filters allow = {root + ".rpc." + NameBefore(service, 0) + ".*"};
  for (uint32_t distance = 1; distance <= MixLayout::kReadDistanceMax; ++distance) {
    allow.push_back(root + "." + NameBefore(service, distance) + ".>");
  }
  if (service < MixLayout::kCollected.size()) {
    allow.push_back(
        absl::StrFormat("%s.*.%s.*", root, MixLayout::KindName(MixLayout::kCollected[service])));
  }
  // Both ways to permit replies are common.
  return Rule("subscribe", allow, {root + ".*.debug.*", root + ".*.admin.>"}) +
         (service % 2 == 0 ? Rule("publish", {"_INBOX.>"}, {"$SYS.>"})
                           : "      allow_responses: true\n");
}

std::string UsersOf(const std::string& root, int thread) {
  std::string out;
  for (uint32_t service = 0; service < kMixServices; ++service) {
    for (const MixSide side : {MixSide::kProducer, MixSide::kConsumer}) {
      out += absl::StrFormat(
          "    {user: \"%s\", password: \"%s\", permissions: {\n%s    }}\n",
          UserName(side, service, thread), kMixPassword,
          side == MixSide::kProducer ? ProducerRules(root, service) : ConsumerRules(root, service));
    }
  }
  return out;
}

/// Publishes and subscribes to a subject that is denied, and counts the refusals. Publishes also to
/// one that is allowed, which a configuration for another --subject refuses.
class PermissionProbe final : public client::Connection::Handler {
 public:
  static constexpr int kAttempts = 2;

  explicit PermissionProbe(std::string service) : service_(std::move(service)) {}

  void OnReady(client::Connection& connection) override {
    connection.Publish(service_ + ".admin.probe", {}, {}, "probe");
    connection.Subscribe(service_ + ".admin.probe", {}, 1);
    connection.Publish(service_ + ".probe", {}, {}, "probe");
    connection.Ping();
  }
  void OnInput(client::Connection& connection) override {
    proto::Message message;
    while (connection.Next(message)) {
    }
  }
  void OnError(client::Connection&, std::string_view text) override {
    if (text.find("Permissions Violation") != text.npos) ++refusals;
    if (text.find("Authorization Violation") != text.npos) unknown_user = true;
  }
  void OnPong(client::Connection& connection, uint64_t) override { connection.Close(); }
  void OnClosed(client::Connection&, const absl::Status& status) override { why = status; }

  int refusals = 0;
  bool unknown_user = false;
  absl::Status why;

 private:
  std::string service_;  // the beginning of its subjects
};

}  // namespace

client::Peer AsMixUser(const client::Peer& server, MixSide side, uint32_t service, int thread) {
  client::Peer peer = server;
  peer.target.user = UserName(side, service, thread);
  peer.target.password = kMixPassword;
  peer.target.token.clear();
  peer.credentials = {};
  return peer;
}

std::string MixConfiguration(const Plan& plan) {
  std::string out =
      "# The users of `martlet bench mix`. Their password is public: use them only on a test "
      "server.\nauthorization {\n  users: [\n";
  for (int thread = 0; thread < plan.threads; ++thread) {
    out += UsersOf(MixOfThread(plan, thread).subject, thread);
  }
  return out + "  ]\n}\n";
}

absl::Status CheckMixPermissions(const Plan& plan, const client::Peer& server) {
  if (!server.target.user.empty() || !server.target.token.empty()) {
    return absl::InvalidArgumentError("the mix has users of its own: leave out the credentials");
  }
  auto runtime = client::Runtime::Create(plan.backend);
  if (!runtime.ok()) return runtime.status();
  const int last = plan.threads - 1;  // a configuration with its users has those of all threads
  const client::Peer peer = AsMixUser(server, MixSide::kProducer, 0, last);
  PermissionProbe probe(MixOfThread(plan, last).subject + "." + MixLayout::ServiceName(0));
  client::Connection connection(**runtime, peer, {}, probe);
  connection.Open();
  constexpr auto kTimeoutNs = static_cast<int64_t>(5 * kSecondNs);
  if (!(*runtime)->TurnUntilGone(kTimeoutNs)) {
    connection.Close();
    (*runtime)->TurnUntilGone(kTimeoutNs);
    return absl::DeadlineExceededError(server.target.url() + " does not answer");
  }
  if (!probe.unknown_user && !probe.why.ok()) return probe.why;
  if (probe.refusals == PermissionProbe::kAttempts) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrFormat(
      "%s does not %s of the mix: run `martlet bench mix --print-config > mix.conf` with the same "
      "--subject and --threads, and start the server with `-c mix.conf`",
      server.target.url(), probe.unknown_user ? "know the users" : "enforce the permissions"));
}

}  // namespace martlet::load
