// The grammar of the client protocol: turns the bytes of a connection into operations.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "proto/control_line.h"
#include "proto/pending_input.h"
#include "proto/pub_run.h"

namespace martlet::proto {

/// Limits and features of the connection at the time when an operation is read.
struct ParserLimits {
  size_t control_line_bytes_max = 4096;  // measured on the argument text
  int64_t payload_bytes_max = 1 << 20;   // negative: none
  bool headers = false;                  // HPUB is allowed: server and client support headers
  uint32_t connect_line_bytes_max = 0;   // replaces the first limit for CONNECT, unless it is 0

  bool AllowPayload(uint32_t bytes) const {
    return payload_bytes_max < 0 || int64_t{bytes} <= payload_bytes_max;
  }
};

enum class OpKind : uint8_t { kPub, kHpub, kSub, kUnsub, kConnect, kInfo, kPing, kPong, kOk, kErr };

/// The kinds of invalid input. Each of them ends the connection.
enum class ParseError : uint8_t {
  kNone,
  kUnknownOperation,  // a byte that cannot continue a verb, or a payload without CR LF
  kControlLine,       // argument text above the limit
  kPayloadSize,       // announced payload above the limit
  kPubArguments,
  kPubSize,
  kHpubArguments,
  kHpubHeaderSize,
  kHpubTotalSize,
  kHpubSizeOrder,  // header size above total size
  kHeadersNotSupported,
  kSubArguments,
  kUnsubArguments,
};

/// One operation. Its views point into the pushed bytes or the parser, and are valid until the next
/// call.
struct Op {
  OpKind kind = OpKind::kPing;
  std::string_view argument;          // everything between verb and line end
  std::string_view subject;           // PUB, HPUB, SUB
  std::string_view reply;             // PUB, HPUB; empty: none
  std::string_view queue;             // SUB; empty: none
  std::string_view sid;               // SUB, UNSUB
  std::string_view max;               // UNSUB; empty: none
  std::string_view header_size_text;  // HPUB, digits as sent
  std::string_view size_text;         // PUB, HPUB, digits as sent (echoed verbatim)
  uint32_t header_bytes = 0;          // HPUB
  std::string_view payload;           // PUB, HPUB (header block and body); CR LF follows in memory
};

/// A PUB or HPUB that was parsed ahead of its turn. Its views point into the pushed bytes.
struct PlainPub {
  std::string_view subject;
  std::string_view reply;  // empty: none
  std::string_view size_text;
  std::string_view payload;
  std::string_view header_size_text;  // empty: a PUB
  uint32_t header_bytes;
};

/// Details of a failed Next() for the log line.
struct ErrorDetail {
  ParseError error = ParseError::kNone;
  int state = 0;                // the reference parser's state number
  size_t offset = 0;            // of the offending byte in the pushed bytes, if known
  std::string_view input;       // argument text, or the input from the offending byte on
  int64_t announced_bytes = 0;  // kPayloadSize
};

/// Splits a byte stream into operations. Pure: no I/O, no clock.
///
/// Use: Push() a chunk, call Next() until it returns kNeedMore (or the caller wants to stop), then
/// Save(). After that the chunk can be freed. Bytes that were not read stay, and the next Next()
/// returns them. With TakeRest() instead of Save() the caller keeps them.
///
/// Memory:     none unless an operation is incomplete; then the bytes received so far, at most
///             twice the control line limit + payload limit + one chunk. Endless junk after PING,
///             or endless blanks after a verb, take no memory.
/// Invariants: the operations do not depend on how the input is divided into chunks. After kError
///             every call returns kError.
/// Source:     docs/internals/spec/client-protocol.md sections 1, 2; reference parser.go.
class ClientParser {
 public:
  enum class Result : uint8_t { kOp, kNeedMore, kError };

  ClientParser();

  void Push(std::string_view bytes);
  Result Next(const ParserLimits& limits, Op& op);
  /// Takes the messages after the PUB or HPUB that Next() has just returned, as long as they are
  /// complete and have the same control line. Takes at most `bytes_max`, except for a single
  /// message that is larger. The views of that Op stay valid.
  PubRun TakeRun(size_t bytes_max);
  /// Whether TakeRun() would find a message.
  bool IsRunAhead() const;
  /// Finds PUBs after the operation that Next() has just returned, as long as they are complete, in
  /// the usual form, and differ from their neighbours in the control line. Returns their number.
  /// Take() then consumes them one by one.
  size_t LookAhead(const ParserLimits& limits, std::span<PlainPub> pubs) const;
  /// Consumes the next PUB that LookAhead() has found.
  void Take(const PlainPub& pub);
  void Save();
  /// An alternative to Save() for a caller that wants to stop: returns the rest of the chunk, to be
  /// pushed again later.
  std::string_view TakeRest();

  const ErrorDetail& error() const { return error_; }
  /// The first unread byte, or -1. Authentication checks it before anything is parsed.
  int first_byte() const { return input_.first_byte(); }
  /// What is left of the present chunk.
  std::string_view rest() const { return input_.chunk(); }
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

  bool TakePlainPub(const ParserLimits& limits, Op& op);
  Result NextOther(const ParserLimits& limits, Op& op);
  Step ParseOne(std::string_view in, const ParserLimits& limits, Op& op, size_t& consumed,
                size_t& need);
  Step ParsePub(const ParserLimits& limits, Op& op, uint32_t& size_bytes);
  Step ParseHpub(const ParserLimits& limits, Op& op, uint32_t& size_bytes);
  Step TakePayload(std::string_view in, uint32_t size_bytes, ControlLine& line, Op& op,
                   size_t& consumed, size_t& need);
  Step ParseSub(Op& op);
  Step ParseUnsub(Op& op);
  Step Fail(ParseError error, std::string_view input, int state = 0);

  PendingInput input_;
  // For the operation before the chunk, if it is a PUB or HPUB; else 0.
  size_t run_line_bytes_ = 0;
  size_t run_stride_ = 0;
  ErrorDetail error_;
};

}  // namespace martlet::proto
