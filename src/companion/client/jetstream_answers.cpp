#include "companion/client/jetstream_answers.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "base/ascii.h"
#include "base/go_parse.h"

namespace martlet::client {
namespace {

absl::Status NoAnswerOf(std::string_view what) {
  return absl::DataLossError("the server's answer is not " + std::string(what));
}

}  // namespace

absl::StatusOr<Members> Members::Read(std::string_view text) {
  Members members;
  if (absl::Status added = members.Add("", text, 0); !added.ok()) return added;
  return members;
}

absl::Status Members::Add(const std::string& prefix, std::string_view text, size_t depth) {
  std::vector<std::string> objects;
  const auto kind = json::ReadObject(text, [&](std::string_view name, const json::Value& value) {
    std::string path = prefix + std::string(name);
    if (value.kind == json::Kind::kObject && depth + 1 < kDepth) objects.push_back(path);
    members_.insert_or_assign(std::move(path), MemberOf(value));
  });
  if (!kind.ok()) return kind.status();
  if (*kind != json::Kind::kObject) return NoAnswerOf("an object");
  // Of several with one name, the last one counts.
  std::sort(objects.begin(), objects.end());
  objects.erase(std::unique(objects.begin(), objects.end()), objects.end());
  for (const std::string& path : objects) {
    const std::string inner(Json(path));  // a member named "a.b" may replace it
    if (!inner.starts_with('{')) continue;
    if (absl::Status added = Add(path + ".", inner, depth + 1); !added.ok()) return added;
  }
  return absl::OkStatus();
}

Members::Member Members::MemberOf(const json::Value& value) {
  if (value.kind == json::Kind::kNull) return {false, "null"};
  if (value.kind == json::Kind::kBool) return {false, value.boolean ? "true" : "false"};
  return {value.kind == json::Kind::kString, std::string(value.text)};
}

std::string_view Members::Text(std::string_view path) const {
  const auto found = members_.find(path);
  if (found == members_.end() || !found->second.is_string) return {};
  return found->second.text;
}

std::string_view Members::Json(std::string_view path) const {
  const auto found = members_.find(path);
  if (found == members_.end() || found->second.is_string) return {};
  return found->second.text;
}

int64_t Members::Number(std::string_view path, int64_t otherwise) const {
  return base::ParseGoInt(Json(path)).value_or(otherwise);
}

std::vector<std::string> Members::List(std::string_view path) const {
  std::vector<std::string> elements;
  const std::string_view array = Json(path);
  if (array.empty()) return elements;
  // It was checked with the object around it.
  (void)json::ReadArray(array,
                        [&](const json::Value& value) { elements.emplace_back(value.text); });
  return elements;
}

absl::StatusOr<Members> ReadApiAnswer(std::string_view payload) {
  auto answer = Members::Read(payload);
  if (!answer.ok())
    return NoAnswerOf("one of JetStream: " + std::string(answer.status().message()));
  if (!answer->Has("error.code") && !answer->Has("error.description")) return answer;
  std::string text(answer->Text("error.description"));
  if (text.empty()) text = "error " + std::to_string(answer->Number("error.code"));
  const int64_t code = answer->Number("error.err_code");
  if (code != 0) text += " (" + std::to_string(code) + ")";
  return absl::FailedPreconditionError(text);
}

absl::StatusOr<PubAck> ReadPubAck(std::string_view payload) {
  const auto answer = ReadApiAnswer(payload);
  if (!answer.ok()) return answer.status();
  PubAck ack{.stream = std::string(answer->Text("stream")),
             .sequence = static_cast<uint64_t>(std::max<int64_t>(answer->Number("seq"), 0)),
             .domain = std::string(answer->Text("domain")),
             .duplicate = answer->IsTrue("duplicate"),
             .counter = std::string(answer->Text("val"))};
  if (ack.stream.empty() || ack.sequence == 0) return NoAnswerOf("an acknowledgment of a stream");
  return ack;
}

// $JS.ACK.<stream>.<consumer>.<times>.<sequence>.<...>.<time>.<pending>, or, from nats-server 2.11
// on where it has a domain, $JS.ACK.<domain>.<account>.<stream>. and so on.
std::optional<Delivery> ReadDelivery(std::string_view reply) {
  constexpr size_t kPlain = 9;
  constexpr size_t kWithDomain = 11;
  std::array<std::string_view, kWithDomain> tokens;
  size_t count = 0;
  while (!reply.empty() && count < tokens.size()) {
    const size_t dot = reply.find('.');
    tokens[count++] = reply.substr(0, dot);
    reply.remove_prefix(dot == reply.npos ? reply.size() : dot + 1);
  }
  if (count < kPlain || tokens[0] != "$JS" || tokens[1] != "ACK") return std::nullopt;
  const size_t first = count >= kWithDomain ? 6 : 4;
  Delivery delivery;
  for (const auto& [token, number] : {std::pair(tokens[first], &delivery.times),
                                      std::pair(tokens[first + 1], &delivery.sequence)}) {
    const char* const end = token.data() + token.size();
    const auto [rest, error] = std::from_chars(token.data(), end, *number);
    if (error != std::errc() || rest != end || *number == 0) return std::nullopt;
  }
  return delivery;
}

std::string_view FindInHeaders(std::string_view block, std::string_view name) {
  while (!block.empty()) {
    const size_t end = block.find("\r\n");
    const std::string_view line = block.substr(0, end);
    block.remove_prefix(end == block.npos ? block.size() : end + 2);
    if (line.size() <= name.size() || !line.starts_with(name) || line[name.size()] != ':') continue;
    return base::Trim(line.substr(name.size() + 1), " \t");
  }
  return {};
}

}  // namespace martlet::client
