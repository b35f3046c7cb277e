#include "mqtt/headers.h"

#include <algorithm>
#include <charconv>

#include <absl/strings/escaping.h>

#include "base/ascii.h"
#include "mqtt/fields.h"
#include "mqtt/packet.h"
#include "mqtt/properties.h"
#include "mqtt/topic.h"

namespace martlet::mqtt {
namespace {

constexpr std::string_view kLineEnd = "\r\n";
constexpr std::string_view kMessageId = "Nats-Msg-Id";
constexpr std::string_view kStoredMessageId = "Nmqtt-Id";
constexpr std::string_view kEscapedPair = "Nmqtt-Prop";
constexpr std::string_view kEscapedType = "Nmqtt-Type";
constexpr std::string_view kServiceError = "Nats-Service-Error";
constexpr std::string_view kContentType = "Content-Type";

// Most messages have no other header. Returns -1 if there may be one.
int OnlyQos(std::string_view block) {
  constexpr size_t kDigit = kPlainHeaders.find('0', kHeadersBegin.size());
  if (block.size() != kPlainHeaders.size() || !block.starts_with(kPlainHeaders.substr(0, kDigit)) ||
      !block.ends_with(kPlainHeaders.substr(kDigit + 1)) || block[kDigit] < '0' ||
      block[kDigit] > '2') {
    return -1;
  }
  return block[kDigit] - '0';
}

bool BeginsNoCase(std::string_view name, std::string_view lower) {
  return base::EqualNoCase(name.substr(0, lower.size()), lower);
}
bool IsCommand(std::string_view name) {
  return BeginsNoCase(name, "nats-") || BeginsNoCase(name, "martlet-");
}
bool IsServerHeader(std::string_view name) {
  return IsCommand(name) || BeginsNoCase(name, "nmqtt-");
}

// Clients of NATS drop the blanks around a value, and some drop a header without one.
bool FitsAsValue(std::string_view value) { return !value.empty() && base::Trim(value) == value; }

bool FitsAsHeader(std::string_view name, std::string_view value) {
  const auto is_token = [](char c) {
    return c > ' ' && c <= '~' &&
           std::string_view("\"(),/:;<=>?@[\\]{}").find(c) == std::string_view::npos;
  };
  return !name.empty() && std::ranges::all_of(name, is_token) && FitsAsValue(value) &&
         !base::EqualNoCase(name, "content-type") &&
         (!IsServerHeader(name) || (name == kMessageId && !value.starts_with(kQos2IdPrefix)));
}

std::string PercentEncoded(std::string_view text) {
  constexpr std::string_view kDigits = "0123456789ABCDEF";
  std::string encoded;
  for (const char c : text) {
    const auto byte = static_cast<uint8_t>(c);
    if (byte > ' ' && byte <= '~' && c != '%' && c != '=' && c != ':') {
      encoded += c;
    } else {
      encoded += {'%', kDigits[byte >> 4U], kDigits[byte & 15U]};
    }
  }
  return encoded;
}

std::string PercentDecoded(std::string_view text) {
  std::string decoded;
  for (size_t i = 0; i < text.size(); ++i) {
    const bool is_escape = text[i] == '%' && i + 2 < text.size() &&
                           base::HexDigit(text[i + 1]) >= 0 && base::HexDigit(text[i + 2]) >= 0;
    if (!is_escape) {
      decoded += text[i];
      continue;
    }
    decoded += static_cast<char>(base::HexDigit(text[i + 1]) * 16 + base::HexDigit(text[i + 2]));
    i += 2;
  }
  return decoded;
}

void AppendLine(std::string_view name, std::string_view value, std::string& out) {
  out.append(name).append(":").append(value).append(kLineEnd);
}

void AppendEscapedPair(std::string_view name, std::string_view value, std::string& out) {
  AppendLine(kEscapedPair, PercentEncoded(name) + "=" + PercentEncoded(value), out);
}

void AppendPropertyAsHeader(const Property& property, int64_t now_ms, std::string& out) {
  std::string text;
  switch (property.id) {
    case PropertyId::kPayloadFormat:
      return AppendLine("Nmqtt-Format", property.number != 0 ? "1" : "0", out);
    case PropertyId::kMessageExpiry:
      if (property.number == 0) return;
      return AppendLine("Nmqtt-Expires", std::to_string(now_ms + int64_t{property.number} * 1000),
                        out);
    case PropertyId::kContentType:
      if (FitsAsValue(property.text)) return AppendLine(kContentType, property.text, out);
      return AppendLine(kEscapedType, PercentEncoded(property.text), out);
    case PropertyId::kResponseTopic:
      if (TopicToSubject(property.text, text)) AppendLine("Nmqtt-Response", text, out);
      return;
    case PropertyId::kCorrelationData:
      text = absl::Base64Escape({property.text.data(), property.text.size()});
      return AppendLine("Nmqtt-Correlation", text, out);
    case PropertyId::kUser:
      if (FitsAsHeader(property.text, property.value))
        return AppendLine(property.text, property.value, out);
      return AppendEscapedPair(property.text, property.value, out);
    default:
      return;
  }
}

bool FitsAsString(std::string_view text) { return text.size() <= kFieldBytesMax && IsText(text); }

void AppendUserProperty(std::string_view name, std::string_view value, std::string& out) {
  if (FitsAsString(name) && FitsAsString(value))
    AppendProperty({PropertyId::kUser, 0, name, value}, out);
}

// Appends properties that must not be repeated.
class SingleProperties {
 public:
  explicit SingleProperties(std::string& out) : out_(out) {}

  void Add(const Property& property) {
    const uint64_t bit = uint64_t{1} << static_cast<unsigned>(property.id);
    const bool fits = property.id == PropertyId::kCorrelationData
                          ? property.text.size() <= kFieldBytesMax
                          : FitsAsString(property.text);
    if (!fits || (seen_ & bit) != 0) return;
    seen_ |= bit;
    AppendProperty(property, out_);
  }
  void AddResponse(std::string_view subject) {
    const std::string topic = SubjectToTopic(subject);
    if (!topic.empty()) Add({PropertyId::kResponseTopic, 0, topic});
  }

 private:
  std::string& out_;
  uint64_t seen_ = 0;
};

}  // namespace

void ForEachHeader(std::string_view block,
                   absl::FunctionRef<void(std::string_view name, std::string_view value)> visit) {
  for (size_t end = block.find('\n'); end != std::string_view::npos;) {
    block.remove_prefix(end + 1);
    end = block.find('\n');
    const std::string_view line = block.substr(0, end);
    const size_t colon = line.find(':');
    if (colon != std::string_view::npos)
      visit(line.substr(0, colon), base::Trim(line.substr(colon + 1)));
  }
}

std::string_view LastHeader(std::string_view block, std::string_view name) {
  std::string_view found;
  ForEachHeader(block, [&](std::string_view own, std::string_view value) {
    if (own == name) found = value;
  });
  return found;
}

void AddHeader(std::string_view name, std::string_view value, std::string& block) {
  block.resize(block.size() - kLineEnd.size());
  AppendLine(name, value, block);
  block += kLineEnd;
}

std::string ReplaceHeader(std::string_view block, std::string_view name, std::string_view value) {
  std::string replaced(kHeadersBegin);
  ForEachHeader(block, [&](std::string_view own_name, std::string_view own_value) {
    AppendLine(own_name, own_name == name ? value : own_value, replaced);
  });
  return replaced.append(kLineEnd);
}

std::optional<uint32_t> Marks::SecondsLeft(int64_t now_ms) const {
  if (expires_ms == 0) return 0;
  if (expires_ms <= now_ms) return std::nullopt;
  return static_cast<uint32_t>(std::min<int64_t>((expires_ms - now_ms - 1) / 1000 + 1, UINT32_MAX));
}

Marks ReadMarks(std::string_view block) {
  if (const int qos = OnlyQos(block); qos >= 0) return {.qos = static_cast<uint8_t>(qos)};
  Marks marks;
  ForEachHeader(block, [&](std::string_view name, std::string_view value) {
    if (name == "Nmqtt-Pub") {
      marks.qos = value == "1" ? 1 : value == "2" ? 2 : 0;
    } else if (name == "Nmqtt-Retain") {
      marks.retain = value == "1";
    } else if (name == "Nmqtt-From") {
      marks.from = value;
    } else if (name == "Nmqtt-Expires") {
      std::from_chars(value.data(), value.data() + value.size(), marks.expires_ms);
    } else if (name == "Nmqtt-Response") {
      marks.response = value;
    } else if (name == "Nmqtt-Correlation") {
      marks.correlation = value;
    } else if (name == "Nats-Stream") {
      marks.is_from_stream = true;
    }
  });
  return marks;
}

void MakeHeaders(const Marks& marks, std::string_view properties, int64_t now_ms,
                 std::string& block) {
  block.assign(kHeadersBegin).append("Nmqtt-Pub:");
  block += static_cast<char>('0' + marks.qos);
  block += kLineEnd;
  if (marks.retain) AppendLine("Nmqtt-Retain", "1", block);
  if (!marks.from.empty()) AppendLine("Nmqtt-From", marks.from, block);
  ForEachProperty(properties,
                  [&](const Property& one) { AppendPropertyAsHeader(one, now_ms, block); });
  block += kLineEnd;
}

std::string StoredHeaders(std::string_view live) {
  if (OnlyQos(live) >= 0) return std::string(live);
  std::string stored;
  stored.reserve(live.size());
  stored = kHeadersBegin;
  ForEachHeader(live, [&](std::string_view name, std::string_view value) {
    if (name.find('\r') != name.npos || value.find('\r') != value.npos) return;
    if (name == kMessageId) {
      if (!value.starts_with(kQos2IdPrefix)) AppendLine(kStoredMessageId, value, stored);
    } else if (!IsCommand(name)) {
      AppendLine(name, value, stored);
    }
  });
  return stored.append(kLineEnd);
}

std::string ResponseHeaders(std::string_view block, std::optional<std::string_view> correlation) {
  std::string headers(kPlainHeaders);
  ForEachHeader(block, [&](std::string_view name, std::string_view value) {
    if (!IsServerHeader(name) || name.starts_with(kServiceError)) AddHeader(name, value, headers);
  });
  if (correlation) AddHeader("Nmqtt-Correlation", *correlation, headers);
  return headers;
}

std::string HeldHeaders(std::string_view live, std::string_view subject, bool retain) {
  std::string held(kHeadersBegin);
  AppendLine("Nmqtt-Pub", retain ? "25" : "24", held);  // the QoS, and a digit of flags
  AppendLine("Nmqtt-Subject", subject, held);
  ForEachHeader(StoredHeaders(live), [&](std::string_view name, std::string_view value) {
    if (name != "Nmqtt-Pub" && name != "Nmqtt-Retain") AppendLine(name, value, held);
  });
  return held.append(kLineEnd);
}

std::string_view ReleasedHeaders(std::string_view held, std::string& live) {
  const std::string_view mark = LastHeader(held, "Nmqtt-Pub");
  const int flags = mark.size() > 1 ? std::max(base::HexDigit(mark[1]), 0) : 0;
  MakeHeaders({.qos = 2, .retain = flags % 2 == 1}, {}, 0, live);
  ForEachHeader(held, [&](std::string_view name, std::string_view value) {
    if (name == "Nmqtt-Pub" || name == "Nmqtt-Subject" || name == "Nmqtt-Mapped" || IsCommand(name))
      return;
    AddHeader(name == kStoredMessageId ? kMessageId : name, value, live);
  });
  return LastHeader(held, "Nmqtt-Subject");
}

void AppendHeadersAsProperties(std::string_view block, std::string_view reply, bool is_stored,
                               std::string& out) {
  SingleProperties single(out);
  ForEachHeader(block, [&](std::string_view name, std::string_view value) {
    if (base::EqualNoCase(name, "content-type")) {
      single.Add({PropertyId::kContentType, 0, value});
    } else if (!IsServerHeader(name) || name.starts_with(kServiceError)) {
      AppendUserProperty(name, value, out);
    } else if (name == kStoredMessageId ||
               (name == kMessageId && !is_stored && !value.starts_with(kQos2IdPrefix))) {
      AppendUserProperty(kMessageId, value, out);
    } else if (name == kEscapedPair) {
      const size_t sign = std::min(value.find('='), value.size());
      AppendUserProperty(PercentDecoded(value.substr(0, sign)),
                         PercentDecoded(value.substr(std::min(sign + 1, value.size()))), out);
    } else if (name == kEscapedType) {
      single.Add({PropertyId::kContentType, 0, PercentDecoded(value)});
    } else if (name == "Nmqtt-Format") {
      single.Add({PropertyId::kPayloadFormat, value == "1" ? 1U : 0U});
    } else if (name == "Nmqtt-Response") {
      single.AddResponse(value);
    } else if (name == "Nmqtt-Correlation") {
      std::string data;
      if (absl::Base64Unescape({value.data(), value.size()}, &data))
        single.Add({PropertyId::kCorrelationData, 0, data});
    }
  });
  if (!reply.empty() && !reply.starts_with("$JS.")) single.AddResponse(reply);
}

}  // namespace martlet::mqtt
