#include "transport/proxy_header.h"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <charconv>
#include <netinet/in.h>
#include <vector>

#include <absl/strings/str_format.h>

#include "base/go_text.h"

namespace martlet::transport {
namespace {

using Result = std::variant<ProxyNeedsMore, ProxyHeader, std::string>;

constexpr std::string_view kTextPrefix = "PROXY ";
constexpr std::string_view kSignature("\r\n\r\n\0\r\nQUIT\n", 12);
constexpr std::string_view kInvalid = "invalid PROXY protocol header: ";

Result InvalidHeader(std::string_view why) { return std::string(kInvalid).append(why); }

std::string AddressText(int family, const void* bytes) {
  std::array<char, INET6_ADDRSTRLEN> text;
  ::inet_ntop(family, bytes, text.data(), text.size());
  return text.data();
}

// Those of IPv4 in IPv6 are shown as the former. Nothing: this is no address.
std::optional<std::string> ParseAddress(const std::string& text) {
  in_addr four{};
  if (::inet_pton(AF_INET, text.c_str(), &four) == 1) return AddressText(AF_INET, &four);
  in6_addr six{};
  if (::inet_pton(AF_INET6, text.c_str(), &six) != 1) return std::nullopt;
  if (IN6_IS_ADDR_V4MAPPED(&six)) return AddressText(AF_INET, &six.s6_addr[12]);
  return AddressText(AF_INET6, &six);
}

// The error is that of Go's strconv. Empty: there is none.
std::string ParsePort(const std::string& text, uint16_t& port) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), port);
  const std::string about = "strconv.ParseUint: parsing " + base::GoQuote(text) + ": ";
  if (end != text.data() + text.size() || text.empty()) return about + "invalid syntax";
  if (error == std::errc::result_out_of_range) return about + "value out of range";
  return error == std::errc() ? "" : about + "invalid syntax";
}

std::vector<std::string> Fields(std::string_view line) {
  std::vector<std::string> fields;
  bool in_field = false;
  for (const char c : line) {
    const bool blank = c == ' ' || (c >= '\t' && c <= '\r');
    if (!blank && !in_field) fields.emplace_back();
    if (!blank) fields.back() += c;
    in_field = !blank;
  }
  return fields;
}

Result ReadText(std::string_view in) {
  const size_t end = in.substr(0, kProxyHeaderBytesMax).find("\r\n", kTextPrefix.size());
  if (end == in.npos) {
    if (in.size() < kProxyHeaderBytesMax) return ProxyNeedsMore{};
    return InvalidHeader("v1 line too long");
  }
  const std::vector<std::string> fields =
      Fields(in.substr(kTextPrefix.size(), end - kTextPrefix.size()));
  if (fields.empty()) return InvalidHeader("invalid v1 format");
  if (fields[0] == "UNKNOWN") return ProxyHeader{.bytes = end + 2, .source = std::nullopt};
  if (fields.size() != 5) return InvalidHeader("invalid v1 format");
  const auto source = ParseAddress(fields[1]);
  if (!source || !ParseAddress(fields[2])) return InvalidHeader("invalid address");
  uint16_t port = 0;
  uint16_t unused = 0;
  if (std::string why = ParsePort(fields[3], port); !why.empty()) {
    return "invalid source port: " + why;
  }
  if (std::string why = ParsePort(fields[4], unused); !why.empty()) {
    return "invalid dest port: " + why;
  }
  const bool from_six = fields[1].find(':') != std::string::npos;
  const bool to_six = fields[2].find(':') != std::string::npos;
  if (fields[0] == "TCP4") {
    if (from_six || to_six) return InvalidHeader("TCP4 with IPv6 address");
  } else if (fields[0] == "TCP6") {
    if (!from_six || !to_six) return InvalidHeader("TCP6 with IPv4 address");
  } else {
    return InvalidHeader("invalid protocol " + fields[0]);
  }
  return ProxyHeader{.bytes = end + 2, .source = ProxiedAddress{*source, port}};
}

Result ReadBinary(std::string_view in) {
  constexpr size_t kFixedBytes = 16;
  const size_t known = std::min(in.size(), kSignature.size());
  if (known == kSignature.size() && in.substr(0, known) != kSignature) {
    return InvalidHeader("invalid signature");
  }
  if (in.size() < kFixedBytes) return ProxyNeedsMore{};
  const auto byte = [&](size_t at) { return static_cast<unsigned char>(in[at]); };
  const auto number = [&](size_t at) {
    return static_cast<uint16_t>(byte(at) << 8U | byte(at + 1));
  };
  const unsigned char version = byte(12) & 0xf0;
  const unsigned char command = byte(12) & 0x0f;
  const unsigned char family = byte(13) & 0xf0;
  const size_t address_bytes = number(14);
  ProxyHeader header = {.bytes = kFixedBytes + address_bytes, .source = std::nullopt};
  if (version != 0x20) return InvalidHeader(absl::StrFormat("invalid version 0x%02x", version));
  if (command == 0) return header;  // the balancer itself, to see whether we live
  if (command != 1) return absl::StrFormat("unknown PROXY protocol command: 0x%02x", command);
  const std::string unsupported = "unsupported PROXY protocol feature: ";
  if ((byte(13) & 0x0f) != 1) return unsupported + "only STREAM protocol supported";
  if (family == 0) return header;
  if (family != 0x10 && family != 0x20) {
    return unsupported + absl::StrFormat("unsupported address family 0x%02x", family);
  }
  // Source and destination, then their ports.
  const bool four = family == 0x10;
  const size_t one_bytes = four ? 4 : 16;
  const size_t both_bytes = 2 * one_bytes + 4;
  if (address_bytes < both_bytes) {
    return std::string(four ? "IPv4" : "IPv6") +
           " address data too short: " + std::to_string(address_bytes) + " bytes";
  }
  if (in.size() < kFixedBytes + both_bytes) return ProxyNeedsMore{};
  const char* const source = in.data() + kFixedBytes;
  in6_addr six{};
  std::copy_n(source, one_bytes, reinterpret_cast<char*>(&six));
  const bool mapped = !four && IN6_IS_ADDR_V4MAPPED(&six);
  const std::string text = mapped ? AddressText(AF_INET, &six.s6_addr[12])
                                  : AddressText(four ? AF_INET : AF_INET6, &six);
  header.source = ProxiedAddress{text, number(kFixedBytes + 2 * one_bytes)};
  return header;
}

}  // namespace

Result ReadProxyHeader(std::string_view in) {
  if (in.size() < kProxyDecisionBytes) return ProxyNeedsMore{};
  const std::string_view first = in.substr(0, kProxyDecisionBytes);
  if (first == kTextPrefix) return ReadText(in);
  if (first == kSignature.substr(0, kProxyDecisionBytes)) return ReadBinary(in);
  return ProxyHeader{};
}

}  // namespace martlet::transport
