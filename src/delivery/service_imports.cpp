#include "delivery/service_imports.h"

#include <algorithm>
#include <charconv>

#include "accounts/stream_access.h"
#include "base/go_text.h"
#include "delivery/delivery.h"
#include "delivery/import_host.h"
#include "delivery/recipient.h"
#include "delivery/request_info.h"
#include "delivery/stored_reads.h"
#include "json/writer.h"
#include "leaf/domains.h"
#include "proto/dead_letter_marks.h"
#include "subject/domain.h"
#include "subject/reserved.h"

namespace martlet::delivery {
namespace {

constexpr uint64_t kCrossingSteps = 8;

bool IsPull(std::string_view subject, const Message& message) {
  if (subject.starts_with("$JS.ACK."))
    return message.payload.substr(message.header_bytes).starts_with("+NXT");
  return subject.find("CONSUMER.MSG.NEXT.") != subject.npos;
}

// Under another name the JetStream API could be a reply, deliver or republish subject, where no
// permission is checked.
bool MayReach(std::string_view remote, const Message& message, const Source& source) {
  if (!remote.starts_with('$') || !subject::IsReservedDestination(remote)) return true;
  if (source.client == nullptr) {
    return source.origin == Origin::kStreamRequest ||
           subject::IsReservedDestination(message.subject);
  }
  const auth::Permissions* const permissions = source.client->permissions();
  return permissions == nullptr || !permissions->replies() ||
         subject::IsReservedDestination(message.subject) ||
         permissions->MayPublish(message.subject);
}

// Only servers give replies under `$JS.`, for flow control and snapshots.
bool MayReturnTo(std::string_view reply) {
  return reply.starts_with("$JS.") ? !subject::IsStreamApi(reply)
                                   : subject::MaySend(subject::Purpose::kResponse, reply);
}

// A response keeps the headers that its sender has chosen. With a reply subject of the import, a
// stream would take them for what the import says.
bool ClaimsDeadLetter(const Message& response) {
  const std::string_view headers = response.payload.substr(0, response.header_bytes);
  return MayHaveRequestInfo(headers) && headers.find(proto::kDeadLetterReplyPrefix) != headers.npos;
}

// Behind a link there may be a user with limits, whose server did not know the name `before`.
bool IsReadToRestrict(const Message& request, std::string_view before, const Source& source,
                      ShardCore& core) {
  if (source.client == nullptr) return false;
  const bool is_limited = source.client->read_limits() != nullptr ||
                          (source.client->is_leaf_link() && BecomesDirectGet(before, request));
  return is_limited && MayBeStoredRead(request, core.cache.Match(request.account, request.subject));
}

std::string_view SizeText(std::array<char, 20>& text, size_t number) {
  return {text.data(), std::to_chars(text.begin(), text.end(), number).ptr};
}

}  // namespace

// A control line must fit into the rings, and into the limit of other servers.
bool IsUsableSubject(std::string_view subject, std::string_view reply, const Options& options) {
  return !subject.empty() &&
         subject.size() + reply.size() <= static_cast<size_t>(options.max_control_line_bytes);
}

bool ServiceImports::Cross(const Message& message, const Source& source,
                           const subject::MatchResult& match) {
  using subject::MatchResult;
  const uint8_t crossings = match.crossings;
  if ((crossings & MatchResult::kTrackedReply) != 0 && source.client != nullptr && depth_ == 0 &&
      core_.import_host != nullptr) {
    core_.import_host->OnTrackedResponse(message, *source.client);
  }
  if ((crossings & MatchResult::kOwnReply) != 0) return Return(message, source);
  if ((crossings & MatchResult::kImports) == 0 || !source.rules().follows_imports) return false;
  const auto publish = [&](const accounts::Link&, const Message& request) {
    return delivery_.PublishAs(request, source,
                               core_.cache.Match(request.account, request.subject));
  };
  bool delivered = Follow(message.Part(0, 1), source, match, publish);
  for (uint32_t i = 1; i < message.count; ++i) {
    delivered |= Follow(message.Part(i, 1), source,
                        core_.cache.Match(message.account, message.subject), publish);
  }
  return delivered;
}

bool ServiceImports::Follow(const Message& message, const Source& source,
                            const subject::MatchResult& match, Deliver deliver) {
  if (match.imports.empty()) return false;
  const absl::InlinedVector<uint32_t, 8> places(match.imports.begin(), match.imports.end());
  const accounts::Routing& routing = *core_.versions.RoutingOf(message.account);
  if (depth_ == 0) crossings_ = 0;
  bool delivered = false;
  for (const uint32_t place : places) {
    const accounts::Link& link = *routing.services[place];
    if (!MayEnter(&link, message.account)) continue;
    frames_[depth_++].link = &link;
    delivered |= Request(link, message, source, deliver);
    --depth_;
  }
  return delivered;
}

// Cycles of imports are refused, but mappings can still close one.
bool ServiceImports::MayEnter(const accounts::Link* link, subject::AccountId account) {
  constexpr uint64_t kWarningMs = 10'000;
  core_.delivery_steps += kCrossingSteps;
  const bool is_again =
      link != nullptr && std::any_of(frames_.begin(), frames_.begin() + depth_,
                                     [&](const Frame& frame) { return frame.link == link; });
  if (!is_again && depth_ < kDepthMax && (link == nullptr || ++crossings_ <= kCrossingsMax))
    return true;
  if (is_again && link->exporter() == account) return false;  // an import of its own export
  if (core_.timers.now() < next_warning_ms_) return false;
  next_warning_ms_ = core_.timers.now() + kWarningMs;
  core_.log.Write(base::LogLevel::kWarning,
                  "A message was not passed on from account " +
                      base::GoQuote(core_.accounts[account].name) +
                      (is_again ? ": its service imports form a cycle"
                                : ": it has passed too many service imports"));
  return false;
}

bool ServiceImports::Request(const accounts::Link& link, const Message& message,
                             const Source& source, Deliver deliver) {
  Frame& frame = frames_[depth_ - 1];
  Message request = message;
  request.account = link.exporter();
  request.set_leaf_origin({});
  // A cycle over several servers has a link, and passes the first import of a chain again.
  const LeafOptions& links = core_.options->leafnodes;
  if (depth_ == 1 && (links.port != 0 || !links.remotes.empty())) {
    SetTrail(request, message.trail(), core_.TrailStepFor(message), frame.trail);
  } else if (message.trail_bytes != 0) {
    SetTrail(request, message.trail(), frame.trail);
  }
  request.is_private = core_.versions.ExportsStreams(request.account);
  request.subject = RemoteSubject(link, message, frame);
  constexpr std::string_view kLongestReply = "_R_.12345678.123456789012.12345678.T";
  if (!IsUsableSubject(request.subject, kLongestReply, *core_.options) ||
      !MayReach(request.subject, message, source)) {
    return false;
  }

  ImportHost& host = *core_.import_host;
  const std::string_view tracked =
      link.terms().latency_subject.empty() ? std::string_view() : host.Sample(link, message);
  const bool is_pull = !message.reply.empty() && IsPull(request.subject, message);
  // The acknowledgement of a consumer's message is a request of its own, through its own import.
  const bool awaits = !message.reply.empty() && !message.reply.starts_with("$JS.ACK.");
  if (awaits) {
    replies_.Add({link, message.account, message.reply, source.client, link.terms().many_responses,
                  is_pull, tracked},
                 frame.reply);
    request.reply = frame.reply;
  }
  const bool tracks = !tracked.empty() && (awaits || message.reply.empty());
  if (tracks) host.BeginTracking(link, request, source.client);

  const std::string_view payload = message.payload_line(0);
  frame.payload.clear();
  AppendWithRequestInfo(payload.substr(0, message.header_bytes),
                        InfoFor(link, message, source, is_pull, frame), frame.payload);
  request.header_bytes = static_cast<uint32_t>(frame.payload.size());
  frame.payload.append(payload.substr(message.header_bytes));
  request.payload = {frame.payload.data(), frame.payload.size() - 2};
  request.header_size_text = SizeText(frame.header_size, request.header_bytes);
  request.size_text = SizeText(frame.size, request.payload.size());
  request.picks = nullptr;
  request.stride = 0;
  request.memory = nullptr;

  bool delivered =
      awaits && IsReadToRestrict(request, message.subject, source, core_)
          ? deliver(link,
                    RestrictRead(request, source.client->read_limits(), *core_.options).view())
          : deliver(link, request);
  if (request.subject.starts_with("$SYS.") && source.client != nullptr) [[unlikely]]
    delivered |= host.AnswerAsServer(request, message.account, *source.client);
  if (!delivered && awaits) {
    if (tracks) host.EndTracking(request.reply, ImportHost::Outcome::kNoResponders);
    if (AwaitedReplies::Entry* const entry = replies_.Find(link.exporter(), request.reply))
      replies_.Remove(*entry);
  }
  constexpr size_t kKeptBytes = size_t{128} << 10;
  if (frame.payload.capacity() > kKeptBytes) std::string().swap(frame.payload);
  return delivered;
}

// As if a client of the exporter had published it.
std::string_view ServiceImports::RemoteSubject(const accounts::Link& link, const Message& message,
                                               Frame& frame) {
  std::string_view remote = link.ToRemote(message.subject, frame.subject);
  const accounts::Routing* const routing = core_.versions.RoutingOf(link.exporter());
  if (routing != nullptr && !routing->mappings.empty()) {
    const uint32_t mapping = core_.cache.Match(link.exporter(), remote).mapping;
    if (mapping != subject::MatchResult::kNoMapping) {
      remote =
          routing->mappings[mapping].Apply(remote, core_.cluster_name, core_.random, frame.mapped);
    }
  }
  if (!remote.starts_with('$')) return remote;
  auto alias = subject::ParseDomainAlias(remote);
  if (!alias || !leaf::IsOwnDomain(*core_.options, alias->domain)) return remote;
  const accounts::Version* const exporter = core_.versions.Find(link.exporter());
  if (accounts::IsDomainElsewhere(exporter, *core_.options, alias->domain)) return remote;
  return frame.mapped = std::move(alias->subject);
}

// In a chain, the first import decides how much is told, and each later one adds its account.
std::string_view ServiceImports::InfoFor(const accounts::Link& link, const Message& message,
                                         const Source& source, bool is_pull, Frame& frame) {
  constexpr uint64_t kKeptNs = 1'000'000'000;
  const bool is_first = depth_ == 1;
  if (is_first) {
    first_reply_ = message.reply;
    if (Access* const access = source.client == nullptr ? nullptr : source.client->access()) {
      Access::Description& known = access->description(link.import().share);
      if (known.until_ns <= core_.now_ns || known.user.get() != access->user()) [[unlikely]]
        known = {core_.import_host->Describe(*source.client, link.import().share),
                 core_.now_ns + kKeptNs, access->shared_user()};
      first_info_ = known.text;
    } else {
      json::AppendQuoted(core_.accounts[message.account].name, server_info_.assign(R"({"acc":)"));
      first_info_ = server_info_.append("}");
    }
  }
  // JetStream needs the reply that the client has chosen for pulls and fast batches, and knows a
  // dead letter by its reply.
  const bool names_reply = is_pull || first_reply_.ends_with(".$FI") ||
                           first_reply_.starts_with(proto::kDeadLetterReplyPrefix);
  if (is_first && !names_reply) return first_info_;
  frame.info = first_info_.substr(0, first_info_.size() - 1);
  if (!is_first)
    json::AppendQuoted(core_.accounts[message.account].name, frame.info.append(R"(,"svc":)"));
  if (names_reply) json::AppendQuoted(first_reply_, frame.info.append(R"(,"reply":)"));
  return frame.info.append("}");
}

bool ServiceImports::Return(const Message& responses, const Source& source) {
  bool delivered = false;
  for (uint32_t i = 0; i < responses.count; ++i) {
    if (!MayEnter(nullptr, responses.account)) break;
    frames_[depth_++].link = nullptr;
    delivered |= ReturnOne(responses.Part(i, 1), source);
    --depth_;
  }
  return delivered;
}

bool ServiceImports::ReturnOne(const Message& response, const Source& source) {
  AwaitedReplies::Entry* const entry = replies_.Find(response.account, response.subject);
  if (entry == nullptr) return false;
  Frame& frame = frames_[depth_ - 1];
  Message back = response;
  back.account = entry->returns_to();
  back.set_leaf_origin({});
  back.is_private = core_.versions.ExportsStreams(back.account);
  back.subject = frame.subject = entry->reply;
  const bool may_send = MayReturnTo(back.subject);
  const bool for_clients = entry->for_clients_only || IsForClientsOnly(source.origin);
  const Source responder = {source.client, source.id, source.shard, UINT64_MAX,
                            for_clients ? Origin::kStreamResponse : Origin::kImportedResponse};
  const accounts::Link& link = *entry->link;
  const bool was_reversed = entry->is_reversed;
  const subject::AccountId importer = entry->importer;
  const bool is_last = !entry->many_responses || response.payload.empty();
  if (is_last) {
    replies_.Remove(*entry);
  } else {
    entry->deadline_ns = core_.now_ns + static_cast<uint64_t>(link.terms().threshold.count());
  }
  if (!back.reply.empty() && ClaimsDeadLetter(response)) back.reply = {};
  // A response can ask for an answer too, such as a chunk of a snapshot.
  if (may_send && !back.reply.empty() && !back.reply.starts_with("$JS.ACK.")) {
    replies_.Add({.link = link,
                  .importer = importer,
                  .reply = back.reply,
                  .client = source.client,
                  .is_reversed = !was_reversed},
                 frame.reply);
    back.reply = frame.reply;
  }
  const bool delivered =
      may_send &&
      delivery_.PublishAs(back, responder, core_.cache.Match(back.account, back.subject));
  if (subject::IsTrackedReply(response.subject)) {
    using enum ImportHost::Outcome;
    core_.import_host->EndTracking(response.subject, delivered ? kAnswered : kRequesterGone);
  }
  if (!delivered && !is_last) {
    if (AwaitedReplies::Entry* const left = replies_.Find(response.account, response.subject))
      replies_.Remove(*left);
  }
  return delivered;
}

}  // namespace martlet::delivery
