#include "delivery/request_info.h"

#include <algorithm>

#include "base/ascii.h"
#include "json/reader.h"
#include "json/writer.h"
#include "proto/trace_headers.h"

namespace martlet::delivery {
namespace {

// Libraries differ in what they take for a name, so any spelling that one of them might counts.
bool NamesClient(std::string_view line) {
  const std::string_view name = base::Trim(line.substr(0, line.find(':')));
  const auto is = [&](std::string_view known) {
    return std::ranges::equal(name, known, [](char a, char b) { return (a | 0x20) == (b | 0x20); });
  };
  return is(kRequestInfoHeader) || is(proto::kClientHeader);
}

// Some libraries also end a line at a lone CR or LF.
std::string_view TakeHeaderLine(std::string_view& block) {
  const size_t end = std::min(block.find_first_of("\r\n"), block.size());
  const std::string_view line = block.substr(0, end);
  block.remove_prefix(std::min(end + 1, block.size()));
  return line;
}

}  // namespace

void AppendWithRequestInfo(std::string_view block, std::string_view info, std::string& out) {
  constexpr std::string_view kVersion = "NATS/1.0";
  out.append(block.starts_with(kVersion) ? TakeHeaderLine(block) : kVersion).append("\r\n");
  while (!block.empty()) {
    const std::string_view line = TakeHeaderLine(block);
    if (!line.empty() && !NamesClient(line)) out.append(line).append("\r\n");
  }
  out.append(kRequestInfoHeader).append(": ").append(info).append("\r\n\r\n");
}

std::optional<std::string> BindRequestInfo(std::string_view block, std::string_view account) {
  std::string_view line;
  for (std::string_view rest = block; !NamesClient(line); line = TakeHeaderLine(rest)) {
    if (rest.empty()) return std::nullopt;
  }
  std::string info = R"({"acc":)";
  json::AppendQuoted(account, info);
  const size_t least = info.size();
  const auto keep = [&](std::string_view name, const json::Value& value) {
    if (json::NameMatches(name, "acc") || value.kind == json::Kind::kNull) return;
    json::AppendQuoted(name, info.append(","));
    info += ':';
    if (value.kind == json::Kind::kString) return json::AppendQuoted(value.text, info);
    info += value.kind != json::Kind::kBool ? value.text : value.boolean ? "true" : "false";
  };
  if (!json::ReadObject(line.substr(line.find(':') + 1), keep).ok()) info.resize(least);
  std::string bound;
  AppendWithRequestInfo(block, info.append("}"), bound);
  return bound;
}

}  // namespace martlet::delivery
