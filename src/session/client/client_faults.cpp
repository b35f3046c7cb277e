#include "session/client/client_faults.h"

#include <string>

#include "auth/nkey.h"
#include "base/go_text.h"
#include "base/redaction.h"
#include "json/reader.h"
#include "session/client/client_refusals.h"
#include "session/client/client_session.h"

namespace martlet::session {
namespace {

using base::GoQuote;
using base::LogLevel;
using proto::ParseError;

std::string_view LogText(ParseError error) {
  switch (error) {
    case ParseError::kPubArguments:
      return "processPub Parse Error: ";
    case ParseError::kPubSize:
      return "processPub Bad or Missing Size: ";
    case ParseError::kHpubArguments:
      return "processHeaderPub Parse Error: ";
    case ParseError::kHpubHeaderSize:
      return "processHeaderPub Bad or Missing Header Size: ";
    case ParseError::kHpubTotalSize:
      return "processHeaderPub Bad or Missing Total Size: ";
    case ParseError::kHpubSizeOrder:
      return "processHeaderPub Header Size larger then TotalSize: ";
    case ParseError::kSubArguments:
      return "processSub Parse Error: ";
    case ParseError::kUnsubArguments:
      return "processUnsub Parse Error: ";
    default:
      return {};
  }
}

}  // namespace

// Source: docs/internals/spec/client-protocol.md sections 1, 2: which faults are told to the
// client, and which only to the log.
void CloseForParseError(ClientSession& client, const proto::ErrorDetail& detail) {
  const std::string input = GoQuote(base::QuotablePart(detail.input.substr(0, 512)));
  // The reference reads frames and lines in one go.
  const CloseReason violation = client.identity().websocket() == nullptr
                                    ? CloseReason::kProtocolViolation
                                    : CloseReason::kReadError;
  switch (detail.error) {
    case ParseError::kUnknownOperation: {
      constexpr size_t kSnippetBytes = 32;
      std::string_view snippet = detail.input.substr(0, kSnippetBytes);
      // The reference leaves out the last byte of a snippet that reaches the end of the input.
      if (snippet.size() < kSnippetBytes && !snippet.empty()) snippet.remove_suffix(1);
      client.SendError("Unknown Protocol Operation");
      client.Log(LogLevel::kError, "Client parser ERROR, state=" + std::to_string(detail.state) +
                                       ", i=" + std::to_string(detail.offset) + ": proto='" +
                                       GoQuote(base::QuotablePart(snippet)) + "...'");
      return client.Close(violation);
    }
    case ParseError::kControlLine: {
      std::string text = "maximum control line exceeded";
      // Such a key and its signature exceed the default limit, and a higher one would not help.
      if (detail.input.starts_with('{') && detail.input.find("\"UPQ") != detail.input.npos) {
        text.append(" - ").append(auth::kNoPostQuantumKeys);
      }
      client.SendError(text);
      client.Log(LogLevel::kError, text);
      ReportRefusal(client.context(), base::Refusal::kMaxControlLine);
      return client.Close(CloseReason::kMaximumControlLineExceeded);
    }
    case ParseError::kPayloadSize:
      client.Log(LogLevel::kError,
                 "maximum payload exceeded: " + std::to_string(detail.announced_bytes) + " vs " +
                     std::to_string(client.parser_limits().payload_bytes_max));
      ReportRefusal(client, base::Refusal::kMaxPayload);
      client.SendError("Maximum Payload Violation");
      return client.Close(CloseReason::kMaximumMessagePayloadExceeded);
    case ParseError::kHeadersNotSupported:
      client.Log(LogLevel::kError, "message headers not supported");
      return client.Close(violation);
    default:
      client.Log(LogLevel::kError, std::string(LogText(detail.error)) + input);
      return client.Close(violation);
  }
}

void CheckClientInfo(ClientSession& client, std::string_view text) {
  // A client has no business to send one; a sound one is ignored.
  const auto kind = json::ReadObject(text, [](std::string_view, const json::Value&) {});
  if (kind.ok() && (*kind == json::Kind::kObject || *kind == json::Kind::kNull)) return;
  client.Log(LogLevel::kError, kind.ok()
                                   ? "json: cannot unmarshal " + std::string(KindName(*kind)) +
                                         " into Go value of type server.Info"
                                   : std::string(kind.status().message()));
  client.Close(CloseReason::kProtocolViolation);
}

}  // namespace martlet::session
