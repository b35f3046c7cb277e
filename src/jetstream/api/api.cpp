#include "jetstream/api/api.h"

#include <algorithm>

#include "base/ascii.h"
#include "jetstream/advisory.h"
#include "jetstream/api/cluster_requests.h"
#include "jetstream/headers.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/strands.h"
#include "jetstream/stream/refusal_report.h"
#include "jetstream/supercluster/requests.h"
#include "subject/subject.h"

namespace martlet::jetstream {
namespace {

constexpr std::string_view kPrefix = "$JS.API.";

constexpr unsigned kRepeats = 1;  // see RequestTarget
constexpr unsigned kNeedsCluster = 2;
constexpr unsigned kCommits = 4;  // its change is made in memory, and stored by the turn's commit
// Its answer is no result that the next leader could repeat, but begins more work of this one.
constexpr unsigned kGoesOn = 8;

struct Endpoint {
  std::string_view pattern;  // behind the prefix
  std::string_view type;     // of the answer, without its common parts
  Perform perform;
  Scope scope;
  unsigned traits = 0;
  // Members that an answer has even if the request was not looked at.
  std::string_view always = {};
};

constexpr std::string_view kPage = R"(,"total":0,"offset":0,"limit":0)";
constexpr std::string_view kNoNames = R"(,"total":0,"offset":0,"limit":0,"streams":null)";
constexpr std::string_view kNoStreams = R"(,"total":0,"offset":0,"limit":0,"streams":[])";
constexpr std::string_view kNoConsumers = R"(,"total":0,"offset":0,"limit":0,"consumers":[])";
constexpr std::string_view kNoSubject = R"(,"deliver_subject":"")";
constexpr std::string_view kNothingPurged = R"(,"purged":0)";

constexpr Endpoint kEndpoints[] = {
    {"INFO", "account_info", &AccountInfo, Scope::kAccount, kRepeats},
    {"STREAM.CREATE.*", "stream_create", &CreateStream, Scope::kChange, kRepeats},
    {"STREAM.UPDATE.*", "stream_update", &UpdateStream, Scope::kChange},
    {"STREAM.NAMES", "stream_names", &ListStreamNames, Scope::kAccount, kRepeats, kNoNames},
    {"STREAM.LIST", "stream_list", &ListStreams, Scope::kAccount, kRepeats, kNoStreams},
    {"STREAM.INFO.*", "stream_info", &StreamInfo, Scope::kStream, kRepeats, kPage},
    {"STREAM.DELETE.*", "stream_delete", &DeleteStream, Scope::kChange},
    {"STREAM.PURGE.*", "stream_purge", &PurgeStream, Scope::kStream, kCommits, kNothingPurged},
    {"STREAM.SNAPSHOT.*", "stream_snapshot", &BackUpStream, Scope::kStream, kGoesOn},
    {"STREAM.RESTORE.*", "stream_restore", &RestoreStream, Scope::kRestore, kGoesOn, kNoSubject},
    {"STREAM.MSG.GET.*", "stream_msg_get", &GetMessage, Scope::kStream, kRepeats},
    {"STREAM.MSG.DELETE.*", "stream_msg_delete", &DeleteMessage, Scope::kStream, kCommits},
    {"STREAM.LEADER.STEPDOWN.*", "stream_leader_stepdown", &StepDown, Scope::kStream,
     kNeedsCluster},
    {"STREAM.PEER.REMOVE.*", "stream_remove_peer", &RemovePeer, Scope::kChange},
    {"STREAM.PEER.EVACUATE.*", "stream_evacuate_peer", &RemovePeer, Scope::kChange},
    {"STREAM.CANCEL_MOVE.*", "stream_cancel_move", &CancelStreamMove, Scope::kChange},
    {"STREAM.RESCUE.*", "stream_rescue", &RescueStream, Scope::kChange, kNeedsCluster | kGoesOn},
    {"ACCOUNT.STREAM.MOVE.*.*", "stream_update", &MoveOwnStream, Scope::kChange,
     kNeedsCluster | kGoesOn},
    {"ACCOUNT.STREAM.CANCEL_MOVE.*.*", "stream_cancel_move", &CancelOwnMove, Scope::kChange,
     kNeedsCluster | kGoesOn},
    {"CONSUMER.CREATE.*", "consumer_create", &CreateConsumer, Scope::kStream, kRepeats | kCommits},
    {"CONSUMER.CREATE.*.>", "consumer_create", &CreateConsumer, Scope::kStream,
     kRepeats | kCommits},
    {"CONSUMER.DURABLE.CREATE.*.*", "consumer_create", &CreateDurable, Scope::kStream,
     kRepeats | kCommits},
    {"CONSUMER.NAMES.*", "consumer_names", &ListConsumerNames, Scope::kStream, kRepeats,
     kNoConsumers},
    {"CONSUMER.LIST.*", "consumer_list", &ListConsumers, Scope::kStream, kRepeats, kNoConsumers},
    {"CONSUMER.INFO.*.*", "consumer_info", &ConsumerInfo, Scope::kStream, kRepeats},
    {"CONSUMER.DELETE.*.*", "consumer_delete", &DeleteConsumer, Scope::kStream, kCommits},
    {"CONSUMER.PAUSE.*.*", "consumer_pause", &PauseConsumer, Scope::kStream, kCommits},
    {"CONSUMER.UNPIN.*.*", "consumer_unpin", &UnpinConsumer, Scope::kStream},
    {"CONSUMER.LEADER.STEPDOWN.*.*", "consumer_leader_stepdown", &StepDown, Scope::kStream,
     kNeedsCluster},
    {"CONSUMER.PEER.REMOVE.*.*", "consumer_remove_peer", &RemoveConsumerPeer, Scope::kChange,
     kNeedsCluster},
    {"CONSUMER.PEER.EVACUATE.*.*", "consumer_evacuate_peer", &RemoveConsumerPeer, Scope::kChange,
     kNeedsCluster},
};

const Endpoint* FindEndpoint(std::string_view subject) {
  const auto* const found =
      std::find_if(std::begin(kEndpoints), std::end(kEndpoints),
                   [&](const Endpoint& one) { return subject::Matches(one.pattern, subject); });
  return found == std::end(kEndpoints) ? nullptr : found;
}

// What stands in the places of the wildcards; `>` is one name.
std::vector<std::string_view> NamesIn(std::string_view pattern, std::string_view subject) {
  std::vector<std::string_view> names;
  for (;;) {
    const size_t pattern_end = pattern.find('.');
    const size_t end = subject.find('.');
    const std::string_view token = pattern.substr(0, pattern_end);
    if (token == ">") names.push_back(subject);
    if (token == "*") names.push_back(subject.substr(0, end));
    if (pattern_end == pattern.npos) return names;
    pattern.remove_prefix(pattern_end + 1);
    subject.remove_prefix(end + 1);
  }
}

// `$JS.<domain>.API.` is the same as `$JS.API.`.
std::string_view OperationIn(std::string_view subject) {
  if (subject.starts_with(kPrefix)) return subject.substr(kPrefix.size());
  const size_t at = subject.find(".API.");
  return subject.substr(std::min(at, subject.size() - 5) + 5);
}

// The first name is always that of a stream. An offline one can only be deleted, and asked for its
// consumers.
ApiError CheckOnline(const Endpoint& endpoint, const ApiRequest& request) {
  if (request.names.empty() || endpoint.perform == &DeleteStream ||
      endpoint.perform == &ListConsumerNames || endpoint.perform == &ListConsumers)
    return {};
  return request.registry().CheckOnline(request.account, request.names[0]);
}

}  // namespace

void SendAnswer(Account& account, Context& context, const Incoming& message, ApiAnswer& answer) {
  const std::string_view body = answer.Finish();
  if (context.engine.cluster != nullptr &&
      !context.engine.cluster->performer().OnAnswer(account, context, message, answer, body))
    return;
  if (answer.is_refusal()) ReportRefusedRequest(account, answer.error_number());
  if (!answer.silent()) {
    account.catalog().Add(&Totals::requests, 1);
    if (answer.failed()) account.catalog().Add(&Totals::errors, 1);
    Advise(context, message.account, "ADVISORY.API", "advisory.v1.api_audit",
           [&](json::Writer& json) {
             json.Member("server", std::string_view(context.settings.server_name));
             WriteClient(account.name(), ClientOf(message), json);
             json.Member("subject", message.subject);
             json.OptionalMember("request", message.body);
             json.Member("response", body);
           });
  }
  if (message.reply.empty()) return;
  context.outbox.Send({.account = message.account,
                       .subject = message.reply,
                       .headers = answer.headers(),
                       .body = body,
                       .barrier = answer.barrier()});
}

bool ApiRequest::HasObject() const {
  const std::string_view text = base::Trim(message.body);
  return text.starts_with('{') || text.starts_with('[');
}

bool ApiRequest::IsEmpty() const {
  if (message.body.empty()) return true;
  bool has_members = false;
  const auto read = json::ReadObject(
      message.body, [&](std::string_view, const json::Value&) { has_members = true; });
  return read.ok() && *read == json::Kind::kObject && !has_members;
}

DeferredAnswer::DeferredAnswer(const ApiRequest& request, ApiAnswer& answer)
    : account_(&request.account),
      context_(&request.context),
      type_(answer.type_),
      subject_(request.message.subject),
      reply_(request.message.reply),
      headers_(request.message.headers),
      body_(request.message.body) {
  answer.deferred_ = true;
}

bool DeferredAnswer::Try(absl::FunctionRef<bool(ApiAnswer&)> fill) const {
  ApiAnswer answer(type_);
  if (!fill(answer)) return false;
  SendAnswer(*account_, *context_, {account_->id(), subject_, reply_, headers_, body_}, answer);
  return true;
}

void DeferredAnswer::Send(absl::FunctionRef<void(json::Writer&)> write) const {
  Try([&](ApiAnswer& answer) {
    write(answer.json());
    return true;
  });
}

void DeferredAnswer::Fail(const ApiError& error) const {
  Try([&](ApiAnswer& answer) {
    answer.Fail(error);
    return true;
  });
}

ApiAnswer::ApiAnswer(std::string_view type) : type_(type) {
  json_.BeginObject();
  json_.Member("type",
               std::string_view("io.nats.jetstream.api.v1." + std::string(type) + "_response"));
}

void ApiAnswer::Fail(const ApiError& error) {
  failed_ = true;
  error_number_ = error.number;
  WriteError(error, json_);
}

void ApiAnswer::Refuse(const ApiError& error, std::string_view always) {
  Fail(error);
  body_ += always;
}

std::string_view ApiAnswer::Finish() {
  json_.EndObject();
  return body_;
}

RequestTarget TargetOf(const Incoming& message) {
  const std::string_view subject = OperationIn(message.subject);
  const Endpoint* const endpoint = FindEndpoint(subject);
  if (endpoint == nullptr) return {};
  const size_t name_at = endpoint->pattern.find('*');  // after literal tokens only
  RequestTarget target = {.name = endpoint->perform == &ListStreams ? kListStrand : kAccountStrand,
                          .type = endpoint->type,
                          .scope = endpoint->scope,
                          .repeats = (endpoint->traits & kRepeats) != 0,
                          .steps_down = endpoint->perform == &StepDown};
  // Balancers move consumer after consumer, and the first one has set the stream in motion.
  target.repeats |=
      endpoint->type == "consumer_leader_stepdown" && !PreferredLeader(message.body).empty();
  target.is_recorded = !target.only_reads() && (endpoint->traits & kGoesOn) == 0;
  if (name_at == std::string_view::npos) return target;
  const std::string_view rest = subject.substr(name_at);
  const bool creates = endpoint->perform == &CreateStream || endpoint->perform == &RestoreStream;
  target.name = rest.substr(0, rest.find('.'));
  const std::string_view behind = rest.substr(std::min(target.name.size() + 1, rest.size()));
  target.consumer = behind.substr(0, behind.find('.'));
  target.is_stream = true;
  target.makes_files = creates && message.body.find("\"memory\"") == std::string_view::npos;
  return target;
}

std::string WithoutDomain(std::string_view subject) {
  return std::string(kPrefix).append(OperationIn(subject));
}

bool IsForServer(std::string_view subject) {
  return std::ranges::any_of(kApiSubjects, [operation = OperationIn(subject)](const char* filter) {
    return subject::Matches(filter, operation);
  });
}

bool PerformRequest(Account& account, Context& context, const Incoming& message,
                    const ApiError& refusal) {
  const std::string_view subject = OperationIn(message.subject);
  const Endpoint* const endpoint = FindEndpoint(subject);
  if (endpoint == nullptr) return false;  // as there, nobody answers
  if (account.IsRefused()) {
    RefuseRequest(context, message);
    return false;
  }
  context.ReadClock();
  if ((endpoint->traits & kCommits) != 0) context.commits->IncludeFailed();
  if (context.stream != nullptr) context.stream->expiry().RemoveDue();
  const auto jobs = [&] { return context.stream != nullptr ? context.stream->jobs().size() : 0; };
  const size_t jobs_before = jobs();
  ApiAnswer answer(endpoint->type);
  const ApiRequest request{account,
                           context,
                           message,
                           NamesIn(endpoint->pattern, subject),
                           {.strict = context.settings.options.strict}};
  if (!HasApiLevel(message.headers)) {
    answer.Refuse({10185, "JetStream minimum api level required", 412}, endpoint->always);
  } else if (SeekInOtherClusters(request, refusal)) {
    answer.Defer();
  } else if (refusal) {
    answer.Refuse(refusal, endpoint->always);
  } else if ((endpoint->traits & kNeedsCluster) != 0 && !request.registry().places_streams()) {
    answer.Refuse({10010, "JetStream clustering support required", 503}, endpoint->always);
  } else if (const ApiError offline = CheckOnline(*endpoint, request)) {
    answer.Refuse(offline, endpoint->always);
  } else {
    endpoint->perform(request, answer);
  }
  if (!answer.deferred()) SendAnswer(account, context, message, answer);
  return answer.deferred() && jobs() > jobs_before;
}

void RefuseRequest(Context& context, const Incoming& message) {
  const Endpoint* const endpoint = FindEndpoint(OperationIn(message.subject));
  if (endpoint == nullptr) return;
  ApiAnswer answer(endpoint->type);
  answer.Refuse(NotEnabledForAccount(), endpoint->always);
  if (!message.reply.empty()) context.Send(message.account, message.reply, {}, answer.Finish());
}

}  // namespace martlet::jetstream
