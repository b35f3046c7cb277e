#include "jetstream/stream/counter.h"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include <openssl/bn.h>
#include <openssl/crypto.h>

#include "base/ascii.h"
#include "base/check.h"
#include "base/go_text.h"
#include "jetstream/fields.h"
#include "jetstream/headers.h"
#include "jetstream/sources/source_positions.h"
#include "json/reader.h"
#include "json/writer.h"

namespace martlet::jetstream {
namespace {

struct CounterValue {
  using IsObject = void;
  std::string value;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("val", self.value);
  }
};

// The last total of each subject, by stream.
using CounterSources = std::map<std::string, std::map<std::string, std::string>>;

bool IsNegative(std::string_view integer) { return integer.starts_with('-'); }
std::string_view Digits(std::string_view integer) {
  return IsNegative(integer) ? integer.substr(1) : integer;
}

std::string Normal(bool negative, std::string_view digits) {
  digits.remove_prefix(std::min(digits.find_first_not_of('0'), digits.size()));
  if (digits.empty()) return "0";
  return (negative ? "-" : "") + std::string(digits);
}

using BigNumber = std::unique_ptr<BIGNUM, decltype(&::BN_free)>;

BigNumber FromDecimal(const std::string& digits) {
  BIGNUM* number = nullptr;
  CHECK(::BN_dec2bn(&number, digits.c_str()) != 0);
  return {number, &::BN_free};
}

std::string ToDecimal(const BIGNUM& number) {
  char* text = ::BN_bn2dec(&number);
  CHECK(text != nullptr);
  std::string digits = text;
  OPENSSL_free(text);
  return digits;
}

// Removes the last `count` digits, or all that there are, and returns them.
std::string TakeLast(std::string_view& digits, size_t count) {
  const size_t rest = digits.size() - std::min(count, digits.size());
  return std::string(std::exchange(digits, digits.substr(0, rest)).substr(rest));
}

// Adds or subtracts `small`, which has no more digits than `large` and is not greater when it is
// subtracted.
//
// Conversions from and to decimal take quadratic time, many seconds for a number that fills a
// message. So long numbers are combined in pieces.
std::string Combine(std::string_view large, std::string_view small, bool subtract) {
  constexpr size_t kPieceDigits = 256;
  std::string result(large.size() + 1, '0');
  bool carry = false;  // when subtracting, a borrow
  while (!large.empty()) {
    const std::string piece = TakeLast(large, kPieceDigits);
    // A leading 2 keeps the piece positive and its width fixed. It changes if there is a carry.
    const BigNumber sum = FromDecimal("2" + piece);
    const BigNumber other = FromDecimal("0" + TakeLast(small, kPieceDigits));
    CHECK(::BN_add_word(other.get(), carry ? 1 : 0) == 1);
    CHECK((subtract ? ::BN_sub : ::BN_add)(sum.get(), sum.get(), other.get()) == 1);
    const std::string digits = ToDecimal(*sum);
    carry = digits.front() != '2';
    digits.copy(result.data() + large.size() + 1, piece.size(), 1);
  }
  if (carry) result.front() = '1';
  return result;
}

bool ReadSources(std::string_view text, CounterSources& sources) {
  bool right = true;
  const auto read = json::ReadObject(text, [&](std::string_view stream, const json::Value& value) {
    auto& subjects = sources[std::string(stream)];
    right = right && value.kind == json::Kind::kObject;
    if (!right) return;
    const auto inner =
        json::ReadObject(value.text, [&](std::string_view subject, const json::Value& total) {
          right = right && total.kind == json::Kind::kString;
          if (right) subjects[std::string(subject)] = total.text;
        });
    right = right && inner.ok();
  });
  return read.ok() && right;
}

std::string WriteSources(const CounterSources& sources) {
  std::string text;
  json::Writer json(text);
  json.BeginObject();
  for (const auto& [stream, subjects] : sources) {
    json.Key(stream);
    json.BeginObject();
    for (const auto& [subject, total] : subjects) json.Member(subject, std::string_view(total));
    json.EndObject();
  }
  json.EndObject();
  return text;
}

ApiError Broken() { return {10172, "message counter is broken"}; }

void SetHeader(std::string& headers, std::string_view name, std::string_view value) {
  headers = WithoutHeader(headers, name);
  AddHeader(headers, name, value);
}

}  // namespace

std::optional<std::string> ReadInteger(std::string_view text) {
  const bool negative = text.starts_with('-');
  if (negative || text.starts_with('+')) text.remove_prefix(1);
  if (text.empty() || !std::all_of(text.begin(), text.end(), base::IsDigit)) return std::nullopt;
  return Normal(negative, text);
}

std::string Negated(std::string_view integer) {
  return Normal(!IsNegative(integer), Digits(integer));
}

std::string AddIntegers(std::string_view a, std::string_view b) {
  std::string_view large = Digits(a);
  std::string_view small = Digits(b);
  bool negative = IsNegative(a);
  if (std::pair(large.size(), large) < std::pair(small.size(), small)) {
    std::swap(large, small);
    negative = IsNegative(b);
  }
  return Normal(negative, Combine(large, small, IsNegative(a) != IsNegative(b)));
}

std::string TotalOf(std::string_view body) {
  CounterValue counter;
  return ReadFields(body, {.strict = false}, counter).empty() ? counter.value : std::string();
}

ApiError Count(const store::StoredMessage* last, std::string_view subject, std::string& headers,
               std::string& body) {
  std::string increment = ReadInteger(HeaderOf(headers, "Nats-Incr")).value_or("0");
  std::string total = "0";
  CounterSources sources;
  if (last != nullptr) {
    CounterValue counter;
    if (!ReadFields(last->body, {.strict = false}, counter).empty()) return Broken();
    total = ReadInteger(counter.value).value_or("0");
    const std::string_view known = HeaderOf(last->headers, "Nats-Counter-Sources");
    if (!known.empty() && !ReadSources(known, sources)) return Broken();
  }
  const std::string_view origin = HeaderOf(headers, "Nats-Stream-Source");
  if (!origin.empty()) {
    CounterValue counter;
    if (!ReadFields(body, {.strict = false}, counter).empty()) return Broken();
    const std::string its_total = ReadInteger(counter.value).value_or("0");
    const SourceHeader header = ReadSourceHeader(origin);
    std::string& before = sources[header.key.substr(0, header.key.find(' '))]
                                 [header.subject.empty() ? std::string(subject) : header.subject];
    increment = AddIntegers(its_total, Negated(ReadInteger(before).value_or("0")));
    before = its_total;
    SetHeader(headers, "Nats-Incr", increment);
  }
  total = AddIntegers(total, increment);
  body = "{\"val\":\"" + total + "\"}";
  if (!sources.empty()) SetHeader(headers, "Nats-Counter-Sources", WriteSources(sources));
  return {};
}

}  // namespace martlet::jetstream
