#include "delivery/message_writer.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <initializer_list>

#include <absl/container/inlined_vector.h>

#include "base/copy.h"

namespace martlet::delivery {
namespace {

// Up to this size header line and payload go out as one contiguous piece.
constexpr size_t kContiguousBytesMax = 8192;

char* Put(char* to, std::string_view text) {
  base::CopyShort(to, text.data(), text.size());
  return to + text.size();
}

char* PutWord(char* to, std::string_view text) {
  to = Put(to, text);
  *to = ' ';
  return to + 1;
}

// How the line begins for its receiver, and what stands between subject and sizes.
struct LineWords {
  std::string_view plain_verb;   // with its blank
  std::string_view header_verb;  // the same with a header block
  std::string_view account;      // empty: none
  std::string_view middle;       // a client's sid; a route's queue groups; empty: none
};

LineWords ToClient(std::string_view sid) { return {"MSG ", "HMSG ", {}, sid}; }

// What of a message a subscriber gets, and how it is written.
class Form {
 public:
  Form(const Message& message, const LineWords& words, bool headers)
      : message_(message),
        words_(words),
        subject_(message.shown_subject.empty() ? message.subject : message.shown_subject),
        with_headers_(headers && message.header_bytes > 0) {
    size_ = message.size_text;
    if (message.header_bytes == 0 || with_headers_) return;
    skipped_ = message.header_bytes;
    const auto end = std::to_chars(digits_, digits_ + sizeof digits_, PayloadLine(0).size() - 2);
    size_ = {digits_, static_cast<size_t>(end.ptr - digits_)};
  }
  Form(const Form&) = delete;
  Form& operator=(const Form&) = delete;

  /// Of one message, rather too much than too little.
  size_t LineBytes() const {
    return sizeof("HMSG ") + words_.account.size() + 1 + subject_.size() + 1 +
           words_.middle.size() + 1 + message_.reply.size() + 1 + message_.header_size_text.size() +
           1 + size_.size() + 2;
  }
  size_t Bytes() const { return LineBytes() + PayloadLine(0).size(); }

  std::string_view PayloadLine(uint32_t number) const {
    std::string_view line = message_.payload_line(number);
    line.remove_prefix(skipped_);
    return line;
  }

  /// Without the line end.
  char* PutLine(char* to) const {
    to = Put(to, with_headers_ ? words_.header_verb : words_.plain_verb);
    if (!words_.account.empty()) to = PutWord(to, words_.account);
    to = PutWord(to, subject_);
    if (!words_.middle.empty()) to = PutWord(to, words_.middle);
    if (!message_.reply.empty()) to = PutWord(to, message_.reply);
    if (with_headers_) to = PutWord(to, message_.header_size_text);
    return Put(to, size_);
  }

  /// The messages [from, end) of a run, which share their line.
  char* PutMessages(uint32_t from, uint32_t end, char* to) const {
    const char* const line = to;
    to = Put(PutLine(to), "\r\n");
    const std::string_view first_line(line, static_cast<size_t>(to - line));
    to = Put(to, PayloadLine(from));
    for (uint32_t i = from + 1; i < end; ++i) to = Put(Put(to, first_line), PayloadLine(i));
    return to;
  }

 private:
  const Message& message_;
  const LineWords words_;
  const std::string_view subject_;
  const bool with_headers_;
  std::string_view size_;
  size_t skipped_ = 0;  // header block that the subscriber does not take
  char digits_[12];     // holds `size_` when it is not the publisher's text
};

// A run goes out in pieces: as many messages as have room in the present chunk, when that is worth
// it, else in a new one of this size.
constexpr size_t kPieceBytes = 60000;
constexpr size_t kWorthFillingBytes = 4096;

// How many of `left` messages of at most `each` bytes go into a piece.
uint32_t CountFor(size_t room, size_t left, size_t each) {
  return static_cast<uint32_t>(std::min(left, std::max<size_t>(room / each, 1)));
}

// Payloads of this size are sent from where they were received. Smaller ones are cheaper to copy
// than to send as two more parts each, as long as the copies stay in the cache.
constexpr size_t ShownBytesMin(Audience audience) {
  return audience == Audience::kMany ? 512 : 4096;
}
// ... unless so much waits already: a subscriber that is slow must not keep what others receive
// into. Large payloads are copied once then, for all who are.
constexpr size_t kShownPendingMax = size_t{4} << 20;
constexpr size_t kCopiedOnceMin = 4096;

// One line for all messages, and their payloads, which stand in `memory` at `payloads` as they do
// in the message.
void AppendShown(const Message& message, const Form& form, base::KeptMemory& memory,
                 const char* payloads, Outbound& out) {
  SharedBlock& block = out.pool().BlockFor(form.LineBytes());
  char* const start = block.data() + block.size;
  const auto bytes = static_cast<uint32_t>(Put(form.PutLine(start), "\r\n") - start);
  block.size += bytes;
  for (uint32_t i = 0; i < message.count; ++i) {
    const std::string_view payload = form.PayloadLine(i);
    out.AppendShown({start, bytes}, block);
    out.AppendShown({payloads + (payload.data() - message.payload.data()), payload.size()}, memory);
  }
}

void Append(const Message& message, const Form& form, Outbound& out,
            Audience audience = Audience::kFew) {
  const size_t each = form.Bytes();
  if (message.memory != nullptr && message.payload.size() >= ShownBytesMin(audience)) {
    if (!message.memory->scarce || out.pending_bytes() < kShownPendingMax) {
      return AppendShown(message, form, *message.memory, message.payload.data(), out);
    }
    if (message.payload.size() >= kCopiedOnceMin && message.picks == nullptr) {
      base::KeptText& copy = out.pool().CopyOf(message.span());
      return AppendShown(message, form, copy, copy.text.data(), out);
    }
  }
  if (each > kContiguousBytesMax) {
    for (uint32_t i = 0; i < message.count; ++i) {
      char* const start = out.Reserve(form.LineBytes());
      out.Commit(static_cast<size_t>(Put(form.PutLine(start), "\r\n") - start));
      out.Append(form.PayloadLine(i));
    }
    return;
  }
  for (uint32_t next = 0; next < message.count;) {
    const size_t left = message.count - next;
    const size_t room =
        out.room() >= std::min(left * each, kWorthFillingBytes) ? out.room() : kPieceBytes;
    const uint32_t end = next + CountFor(room, left, each);
    char* const start = out.Reserve((end - next) * each);
    out.Commit(static_cast<size_t>(form.PutMessages(next, end, start) - start));
    next = end;
  }
}

// Flat, so that the form stays in registers and the verbs are constants.
[[gnu::flatten, gnu::noinline]] void AppendAnyMessage(const Message& message, std::string_view sid,
                                                      bool headers, Outbound& out,
                                                      Audience audience) {
  Append(message, Form(message, ToClient(sid), headers), out, audience);
}

using LineText = absl::InlinedVector<char, 256>;

void AppendWords(std::initializer_list<std::string_view> words, LineText& text) {
  for (const std::string_view word : words) {
    if (word.empty()) continue;
    if (!text.empty()) text.push_back(' ');
    text.insert(text.end(), word.begin(), word.end());
  }
}

// The line has queue groups, a stored subject, or a word in front of the size.
[[gnu::noinline]] void AppendLongLine(const Message& message, LineWords words,
                                      std::string_view queues, std::string_view last_word,
                                      bool headers, Outbound& out) {
  LineText middle;
  // The indicator says whether a reply stands in front of the groups.
  if (!queues.empty()) AppendWords({message.reply.empty() ? "|" : "+"}, middle);
  AppendWords({message.reply}, middle);
  if (!message.shown_subject.empty()) {
    // What receivers read travels behind the reply; see SplitStreamReply.
    middle.push_back('@');
    middle.insert(middle.end(), message.shown_subject.begin(), message.shown_subject.end());
  }
  AppendWords({queues, last_word}, middle);
  words.middle = {middle.data(), middle.size()};
  Message bare = message;
  bare.reply = bare.shown_subject = {};
  Append(bare, Form(bare, words, headers), out);
}

[[gnu::always_inline]] inline void AppendForServer(const Message& message, const LineWords& words,
                                                   std::string_view queues,
                                                   std::string_view last_word, bool headers,
                                                   Outbound& out) {
  if (queues.empty() && last_word.empty() && message.shown_subject.empty())
    return Append(message, Form(message, words, headers), out);
  AppendLongLine(message, words, queues, last_word, headers, out);
}

}  // namespace

// Where subjects vary, nearly every message is a single small one that goes out unchanged. Its line
// repeats Form::PutLine, because a Form would add 5 % to the instructions for such a message.
[[gnu::flatten]] void AppendMessage(const Message& message, std::string_view sid, bool headers,
                                    Outbound& out, Audience audience) {
  const bool has_headers = message.header_bytes > 0;
  if (message.count != 1 || message.picks != nullptr ||
      message.payload.size() >= ShownBytesMin(audience) || !message.shown_subject.empty() ||
      (has_headers && !headers)) {
    return AppendAnyMessage(message, sid, headers, out, audience);
  }
  constexpr size_t kFixedBytes = sizeof("HMSG     \r\n\r\n");
  char* const start = out.Reserve(kFixedBytes + message.subject.size() + sid.size() +
                                  message.reply.size() + message.header_size_text.size() +
                                  message.size_text.size() + message.payload.size());
  char* to = has_headers ? Put(start, "HMSG ") : Put(start, "MSG ");
  to = PutWord(PutWord(to, message.subject), sid);
  if (!message.reply.empty()) to = PutWord(to, message.reply);
  if (has_headers) to = PutWord(to, message.header_size_text);
  to = Put(Put(to, message.size_text), "\r\n");
  to = Put(to, {message.payload.data(), message.payload.size() + 2});
  out.Commit(static_cast<size_t>(to - start));
}

[[gnu::flatten]] void AppendRouteMessage(const Message& message, std::string_view account,
                                         std::string_view queues, bool headers, Outbound& out) {
  AppendForServer(message, {"RMSG ", "HMSG ", account, {}}, queues, {}, headers, out);
}

void AppendRoutedLeafMessage(const Message& message, std::string_view account,
                             std::string_view queues, bool headers, Outbound& out) {
  LineText front;
  AppendWords({message.leaf_origin(), account}, front);
  const std::string_view no_header_size = headers && message.header_bytes > 0 ? "" : "0";
  AppendForServer(message, {"LMSG ", "LMSG ", {front.data(), front.size()}, {}}, queues,
                  no_header_size, headers, out);
}

void AppendLeafMessage(const Message& message, std::string_view queues, bool headers,
                       Outbound& out) {
  AppendForServer(message, {"LMSG ", "HMSG ", {}, {}}, queues, {}, headers, out);
}

SharedBytes WriteShared(const Message& message, std::string_view sid, bool headers, ChunkPool& pool,
                        uint32_t& count) {
  const Form form(message, ToClient(sid), headers);
  const size_t each = form.Bytes();
  const size_t wanted = std::min(message.count * each, std::max(each, kWorthFillingBytes));
  SharedBlock& block = pool.BlockFor(wanted);
  count = CountFor(block.room(), message.count, each);
  char* const start = block.data() + block.size;
  const char* const end = form.PutMessages(0, count, start);
  const SharedBytes written = {&block, block.size, static_cast<uint32_t>(end - start)};
  block.size += written.bytes;
  return written;
}

std::string MessageLine(const Message& message, std::string_view sid, bool headers) {
  const Form form(message, ToClient(sid), headers);
  std::string line(form.LineBytes(), '\0');
  line.resize(static_cast<size_t>(form.PutLine(line.data()) - line.data()));
  return line;
}

void AppendStatus(std::string_view subject, std::string_view sid, std::string_view block,
                  Outbound& out) {
  char digits[24];
  const auto end = std::to_chars(digits, digits + sizeof digits, block.size());
  const std::string_view size(digits, static_cast<size_t>(end.ptr - digits));
  char* const start = out.Reserve(sizeof("HMSG ") + subject.size() + sid.size() + 2 * size.size() +
                                  block.size() + 8);
  char* to = PutWord(PutWord(Put(start, "HMSG "), subject), sid);
  to = Put(PutWord(to, size), size);
  to = Put(Put(Put(to, "\r\n"), block), "\r\n");
  out.Commit(static_cast<size_t>(to - start));
}

}  // namespace martlet::delivery
