#include "session/leaf/leaf_input.h"

#include <algorithm>
#include <utility>

#include "session/client/client_session.h"
#include "session/leaf/leaf_faults.h"
#include "session/leaf/leaf_handshake.h"
#include "session/leaf/leaf_link.h"
#include "session/lower_limit.h"

namespace martlet::session {

ClientSession& LeafInput::client() const { return link_.client(); }

void LeafInput::OnBytes(std::string_view bytes, base::KeptMemory* memory) {
  if (!compressed_.active()) {
    intake_.Take(client(), bytes, memory, [this] { Process(); });
    return SwitchIfDue();
  }
  UnreadInput& waiting = compressed_.unread();
  if (!client().paused() && intake_.unread().empty() && waiting.empty()) {
    bytes = ReadCompressed(bytes);
  }
  if (!bytes.empty()) waiting.Add(bytes, memory);
}

void LeafInput::OnResume() {
  intake_.Resume(client(), [this] { Process(); });
  SwitchIfDue();
  compressed_.unread().Resume(client(), [this](std::string_view bytes, base::KeptMemory*) {
    return ReadCompressed(bytes);
  });
}

// The pause makes the parser give back the rest of its chunk.
void LeafInput::BeginCompression() {
  switch_is_due_ = true;
  client().Pause(Wait::kOthers);
  if (!is_processing_) SwitchIfDue();
}

void LeafInput::SwitchIfDue() {
  if (!std::exchange(switch_is_due_, false)) return;
  compressed_.Begin(intake_.unread());
  client().GoOn(Wait::kOthers);
}

// Returns what a pause has left. Block by block, so that all of that stays compressed.
std::string_view LeafInput::ReadCompressed(std::string_view bytes) {
  constexpr uint64_t kOthersTurnMs = 1;
  constexpr uint64_t kShrinkMs = 1000;
  ClientSession& session = client();
  ShardContext& context = session.context();
  s2::Reader& reader = compressed_.reader();
  while (!bytes.empty() && !session.paused() && !session.closing()) {
    const bool is_stranger = !link_.is_up() && link_.solicitation() == nullptr;
    reader.Limit(is_stranger ? 2 * parser_limits().control_line_bytes_max : SIZE_MAX);
    const absl::Status status =
        compressed_.ReadSome(bytes, context.now_ns, [&](std::string_view decoded) {
          intake_.Take(session, decoded, nullptr, [this] { Process(); });
        });
    if (!status.ok()) [[unlikely]] {
      link_.Refuse({.log = "read error: " + std::string(status.message()),
                    .reason = CloseReason::kReadError});
    }
    if (!compressed_.had_share()) continue;
    context.timers.Arm(others_timer_, kOthersTurnMs);
    session.Pause(Wait::kOthers);
  }
  if (reader.holds_memory() && !shrink_timer_.armed()) context.timers.Arm(shrink_timer_, kShrinkMs);
  return bytes;
}

void LeafInput::OnOthersHadTurn() {
  compressed_.NextShare();
  client().GoOn(Wait::kOthers);
}

proto::RouteParserLimits LeafInput::parser_limits() const {
  constexpr size_t kLineBytes = 65536;  // a subject has to fit into the rings between shards
  const proto::ParserLimits of_client = client().parser_limits();
  int64_t payload = of_client.payload_bytes_max;
  if (const accounts::Version* account = client().context().versions.Find(client().account())) {
    payload = LowerLimit(payload, account->options().max_payload_bytes);
  }
  if (!link_.is_up()) payload = 0;
  return {.control_line_bytes_max = std::max(kLineBytes, of_client.control_line_bytes_max),
          .is_leaf_link = true,
          .payload_bytes_max = static_cast<uint32_t>(
              std::min<uint64_t>(static_cast<uint64_t>(payload), UINT32_MAX))};
}

void LeafInput::Process() {
  using Result = proto::RouteParser::Result;
  ClientSession& session = client();
  proto::RouteParser& parser = intake_.parser();
  proto::RouteParserLimits limits = parser_limits();
  proto::RouteOp op;
  session.context().outbox.ClearDeferred();
  is_processing_ = true;
  while (!session.paused() && !session.closing()) {
    const bool was_up = link_.is_up();
    if (!was_up) [[unlikely]] {
      const int first = parser.first_byte();
      if (first >= 0 && !link_.handshake()->MayBeginWith(static_cast<char>(first))) break;
    }
    const Result result = parser.Next(limits, op);
    if (result == Result::kError) CloseForParseError(link_, parser.error(), limits);
    if (result != Result::kOp) break;
    Execute(op);
    session.CheckShare();
    if (!was_up) [[unlikely]]
      limits = parser_limits();
  }
  is_processing_ = false;
}

void LeafInput::Execute(const proto::RouteOp& op) {
  using Kind = proto::RouteOpKind;
  ClientSession& session = client();
  ShardContext& context = session.context();
  LeafTraffic* const traffic = link_.traffic();
  ++context.operation_steps;
  if (session.Logs(base::LogLevel::kTrace)) [[unlikely]]
    TraceLeafOperation(session, op);
  LeafTraffic::Fault fault = LeafTraffic::Fault::kNone;
  switch (op.kind) {
    case Kind::kLmsg:
    case Kind::kHmsg:
      if (traffic == nullptr) return CloseForOperation(link_, op);
      fault = traffic->OnMessage(op, intake_);
      break;
    case Kind::kLeafSub:
    case Kind::kLeafUnsub:
      if (traffic == nullptr) return CloseForOperation(link_, op);
      fault = traffic->OnInterest(op);
      break;
    case Kind::kPing:
      if (traffic == nullptr) return link_.output().SendLine("PONG\r\n");
      traffic->AnswerPing();
      context.outbox.ClearDeferred();  // of others
      break;
    case Kind::kInfo:
    case Kind::kConnect:
    case Kind::kPong:
    case Kind::kErr:
      return link_.OnControl(op);
    case Kind::kOk:
      if (traffic == nullptr) return;
      traffic->OnOk(op.argument);
      break;
    default:
      return CloseForOperation(link_, op);
  }
  session.last_input_ns_ = context.now_ns;
  if (fault != LeafTraffic::Fault::kNone) [[unlikely]]
    return CloseForFault(link_, fault, op.subject);
  if (context.outbox.deferred() != 0) [[unlikely]]
    session.PauseForRings();
}

}  // namespace martlet::session
