#include "proto/connect_info.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include <variant>
#include <vector>

#include <absl/status/statusor.h>

#include "base/redaction.h"
#include "json/reader.h"
#include "json/writer.h"

namespace martlet::proto {
namespace {

using BoolField = bool ConnectInfo::*;
using NumberField = int64_t ConnectInfo::*;
using StringField = std::string ConnectInfo::*;
struct ForeignField {};  // an object for routes and leaf nodes
struct ClusterField {};  // a member of routes alone: of whatever type a client may send it

struct ConnectMember {
  std::string_view name;
  std::variant<BoolField, NumberField, StringField, ForeignField, ClusterField> field;
};

constexpr ConnectMember kMembers[] = {
    {"echo", &ConnectInfo::echo},
    {"verbose", &ConnectInfo::verbose},
    {"pedantic", &ConnectInfo::pedantic},
    {"tls_required", &ConnectInfo::tls_required},
    {"nkey", &ConnectInfo::nkey},
    {"jwt", &ConnectInfo::jwt},
    {"sig", &ConnectInfo::sig},
    {"auth_token", &ConnectInfo::auth_token},
    {"user", &ConnectInfo::user},
    {"pass", &ConnectInfo::pass},
    {"name", &ConnectInfo::name},
    {"lang", &ConnectInfo::lang},
    {"version", &ConnectInfo::version},
    {"protocol", &ConnectInfo::protocol},
    {"account", &ConnectInfo::account},
    {"new_account", &ConnectInfo::new_account},
    {"headers", &ConnectInfo::headers},
    {"no_responders", &ConnectInfo::no_responders},
    {"import", ForeignField()},
    {"export", ForeignField()},
    {"proxy_sig", &ConnectInfo::proxy_sig},
    {"cluster", ClusterField()},
};

/// Puts one JSON value into one field of `info`; false when it is of the wrong type.
struct Assign {
  ConnectInfo& info;
  const json::Value& value;

  bool operator()(BoolField field) const {
    if (value.kind != json::Kind::kBool) return false;
    info.*field = value.boolean;
    return true;
  }
  bool operator()(NumberField field) const {
    const std::optional<int64_t> number = value.AsInt();
    if (number) info.*field = *number;
    return number.has_value();
  }
  bool operator()(StringField field) const {
    if (value.kind != json::Kind::kString) return false;
    info.*field = value.text;
    return true;
  }
  bool operator()(ForeignField) const { return value.kind == json::Kind::kObject; }
  bool operator()(ClusterField) const {
    if (value.kind == json::Kind::kString) info.cluster = value.text;
    return true;
  }
};

struct GoTypeName {
  const char* operator()(BoolField) const { return "bool"; }
  const char* operator()(NumberField) const { return "int"; }
  const char* operator()(StringField) const { return "string"; }
  const char* operator()(ForeignField) const { return "server.SubjectPermission"; }
  const char* operator()(ClusterField) const { return "string"; }
};

std::string TypeError(const ConnectMember& member, const json::Value& value) {
  std::string text = "json: cannot unmarshal ";
  text += json::KindName(value.kind);
  if (value.kind == json::Kind::kNumber && std::holds_alternative<NumberField>(member.field)) {
    text += ' ';
    text += value.text;  // a number of the wrong form is shown
  }
  text += " into Go struct field ClientOpts.";
  text += member.name;
  text += " of type ";
  return text + std::visit(GoTypeName(), member.field);
}

const ConnectMember* FindMember(std::string_view name) {
  for (const ConnectMember& member : kMembers) {
    if (json::NameMatches(name, member.name)) return &member;
  }
  return nullptr;
}

// Those of clients, routes, gateways and leaf links that have texts or numbers, and no secret. An
// unknown member may be a misspelt password.
bool IsShownMember(std::string_view name) {
  constexpr auto kNames = std::to_array<std::string_view>(
      {"account", "cluster", "compress_mode", "deny_pub", "domain", "export", "gateway", "import",
       "lang", "name", "protocol", "remote_account", "server_id", "user", "version"});
  return std::ranges::any_of(kNames,
                             [&](std::string_view one) { return json::NameMatches(name, one); });
}

void AppendShownValue(const json::Value& value, bool is_shown, std::string& out) {
  if (value.kind == json::Kind::kNull) {
    out += "null";
  } else if (value.kind == json::Kind::kBool) {
    out += value.boolean ? "true" : "false";
  } else if (is_shown && value.kind != json::Kind::kString) {
    out += value.text;
  } else {
    json::AppendQuoted(is_shown ? value.text : base::kRedacted, out);
  }
}

}  // namespace

absl::Status ParseConnect(std::string_view text, ConnectInfo& merge_into) {
  ConnectInfo merged = merge_into;
  std::string type_error;  // the first one, as in Go
  const absl::StatusOr<json::Kind> root =
      json::ReadObject(text, [&](std::string_view name, const json::Value& value) {
        const ConnectMember* member = FindMember(name);
        if (member == nullptr || value.kind == json::Kind::kNull) return;
        if (std::visit(Assign{merged, value}, member->field)) return;
        if (type_error.empty()) type_error = TypeError(*member, value);
      });

  if (!root.ok()) return root.status();
  if (*root != json::Kind::kObject && *root != json::Kind::kNull) {
    return absl::InvalidArgumentError("json: cannot unmarshal " +
                                      std::string(json::KindName(*root)) +
                                      " into Go value of type server.ClientOpts");
  }
  if (!type_error.empty()) return absl::InvalidArgumentError(type_error);
  merge_into = std::move(merged);
  return absl::OkStatus();
}

std::string RedactConnect(std::string_view text) {
  // A leaf node sends its token as a user name, too.
  std::vector<std::string> tokens;
  const absl::StatusOr<json::Kind> root =
      json::ReadObject(text, [&](std::string_view name, const json::Value& value) {
        if (json::NameMatches(name, "auth_token")) tokens.emplace_back(value.text);
      });
  if (!root.ok() || *root != json::Kind::kObject) return std::string(base::kRedacted);
  std::ranges::sort(tokens);
  std::string out = "{";
  (void)json::ReadObject(text, [&](std::string_view name, const json::Value& value) {
    if (out.size() > 1) out += ',';
    json::AppendQuoted(name, out);
    out += ':';
    const bool is_token = std::binary_search(tokens.begin(), tokens.end(), value.text);
    AppendShownValue(value, IsShownMember(name) && (value.text.empty() || !is_token), out);
  });
  return out + "}";
}

}  // namespace martlet::proto
