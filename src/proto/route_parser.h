// The grammar of the route protocol: turns the bytes between two servers into operations.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "proto/control_line.h"
#include "proto/pending_input.h"
#include "proto/pub_run.h"

namespace martlet::proto {

/// Limits and forms of the connection at the time when an operation is read.
struct RouteParserLimits {
  size_t control_line_bytes_max = size_t{16} * 4096;  // 16 times that of clients; of the argument
  bool account_omitted = false;    // the route is dedicated to one account, so lines do not name it
  bool leaf_unsub_origin = false;  // LS- names its origin, because the peer has sent `lnocu`
  // A link to a leaf node or a hub: lines name neither account nor origin, LMSG has one size, and
  // RMSG, RS+ and RS- are read as LMSG, LS+ and LS-.
  bool is_leaf_link = false;
  uint32_t payload_bytes_max = UINT32_MAX;  // only on such a link
};

enum class RouteOpKind : uint8_t {
  kRmsg,
  kHmsg,
  kLmsg,  // from a leaf node's cluster
  kRoutedSub,
  kRoutedUnsub,
  kLeafSub,
  kLeafUnsub,
  kConnect,
  kInfo,
  kPing,
  kPong,
  kOk,
  kErr,
  // For gateways, and ignored. Only the argument is set.
  kAccountSub,
  kAccountUnsub,
  // For clients, without effect on a route. Argument and payload are set.
  kPub,
  kHpub,
  kSub,
  kUnsub,
};

/// The verb as in the protocol and in the trace: "RMSG", "RS+".
std::string_view VerbOf(RouteOpKind kind);

/// The kinds of invalid input. Each of them ends the connection.
enum class RouteParseError : uint8_t {
  kNone,
  kUnknownOperation,  // a byte that cannot continue a verb, or a payload without CR LF
  kControlLine,       // argument text above the limit
  kArguments,         // too few or too many
  kReplyIndicator,    // neither `+` nor `|`
  kHeaderSize,
  kSize,
  kSizeOrder,  // header size above total size
  kPayload,    // above the limit
};

/// One operation. Its views point into the pushed bytes or the parser, and are valid until the next
/// call.
struct RouteOp {
  RouteOpKind kind = RouteOpKind::kPing;
  bool has_queue = false;             // `queues` has at least one name
  std::string_view argument;          // everything between verb and line end
  std::string_view origin;            // LS+, LMSG, and LS- if it names one
  std::string_view account;           // empty on a route dedicated to an account
  std::string_view subject;           // interest and messages
  std::string_view reply;             // messages; empty: none
  std::string_view queues;            // interest: one; messages: all, as sent; see TakeQueue()
  uint32_t weight = 0;                // RS+, LS+ with a queue; 0 also if it is not a number
  uint32_t header_bytes = 0;          // HMSG, LMSG
  std::string_view header_size_text;  // HMSG, LMSG, digits as sent
  std::string_view size_text;         // messages, digits as sent
  std::string_view payload;           // messages (header block and body); CR LF follows in memory
};

/// Removes the first name from RouteOp::queues and returns it, or an empty view if there is none
/// left: `for (std::string_view name; !(name = TakeQueue(queues)).empty();)`.
std::string_view TakeQueue(std::string_view& queues);

/// Details of a failed Next() for the log line.
struct RouteErrorDetail {
  RouteParseError error = RouteParseError::kNone;
  RouteOpKind kind = RouteOpKind::kPing;  // of the operation, unless kUnknownOperation
  int state = 0;                          // kUnknownOperation: the reference parser's state number
  size_t offset = 0;       // kUnknownOperation: of that byte in the pushed bytes, if known
  std::string_view input;  // argument text, the wrong indicator, or the input from that byte on
};

/// Returns the log line for an error, in the reference's words. `account` is the one to which the
/// route is dedicated, if any.
std::string RouteErrorText(const RouteErrorDetail& detail, std::string_view account = {});
/// The same for a link to a leaf node or a hub.
std::string LeafErrorText(const RouteErrorDetail& detail);

/// Splits the bytes of a route into operations. Pure: no I/O, no clock.
///
/// Use: Push() a chunk, call Next() until it returns kNeedMore (or the caller wants to stop), then
/// Save(). After that the chunk can be freed. Bytes that were not read stay, and the next Next()
/// returns them. With TakeRest() instead of Save() the caller keeps them. The caller decides
/// whether an operation is allowed at this time; first_byte() helps with that before anything is
/// parsed.
///
/// Memory:     none unless an operation is incomplete; then the bytes received so far, at most
///             twice the control line limit + 999,999,999 bytes of payload (routes have no limit of
///             their own) + one chunk. Endless junk after PING, or endless blanks after a verb,
///             take no memory.
/// Invariants: the operations do not depend on how the input is divided into chunks. After kError
///             every call returns kError.
/// Source:     docs/internals/spec/route-protocol.md sections 4 to 6; reference parser.go,
/// route.go.
class RouteParser {
 public:
  enum class Result : uint8_t { kOp, kNeedMore, kError };

  RouteParser();

  void Push(std::string_view bytes);
  Result Next(const RouteParserLimits& limits, RouteOp& op);
  /// Takes the messages after the one that Next() has just returned, as long as they are complete
  /// and have the same control line. Takes at most `bytes_max`, except for a single message that is
  /// larger. The views of that RouteOp stay valid.
  PubRun TakeRun(size_t bytes_max);
  void Save();
  /// An alternative to Save() for a caller that wants to stop: returns the rest of the chunk, to be
  /// pushed again later.
  std::string_view TakeRest();

  const RouteErrorDetail& error() const { return error_; }
  /// The first unread byte, or -1.
  int first_byte() const { return input_.first_byte(); }
  /// Whether the last operation consists of several chunks, and so lies in the parser's memory.
  bool holds() const { return input_.holds(); }
  /// Hands over that memory if it contains only the operation, whose views stay valid. Returns an
  /// empty string if it contains more, or if it is small.
  std::string TakeHeld() { return input_.TakeHeld(); }
  /// The number of bytes held for an operation that is incomplete or was not yet read.
  size_t held_bytes() const { return input_.held_bytes(); }
  /// Those of an incomplete operation, which a new parser can begin with. REQUIRES: after Save().
  std::string_view unfinished() const { return input_.unfinished(); }

 private:
  using Step = PendingInput::Step;

  bool TakePlainMessage(const RouteParserLimits& limits, RouteOp& op);
  Result NextOther(const RouteParserLimits& limits, RouteOp& op);
  Step ParseOne(std::string_view in, const RouteParserLimits& limits, RouteOp& op, size_t& consumed,
                size_t& need);
  Step ParseMessage(std::string_view in, const RouteParserLimits& limits, ControlLine& line,
                    RouteOp& op, size_t& consumed, size_t& need);
  Step ParseInterest(const RouteParserLimits& limits, RouteOp& op);
  Step Fail(RouteParseError error, RouteOpKind kind, std::string_view input, int state = 0);

  PendingInput input_;
  // For the message before the chunk, if there is one; else 0.
  size_t run_line_bytes_ = 0;
  size_t run_stride_ = 0;
  RouteErrorDetail error_;
};

}  // namespace martlet::proto
