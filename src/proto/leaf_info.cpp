#include "proto/leaf_info.h"

#include <optional>

#include "json/reader.h"
#include "json/writer.h"

namespace martlet::proto {
namespace {

/// Binds a name to a member of one object, for reading and for writing.
class LeafField {
 public:
  static constexpr bool kAlways = true;

  LeafField(std::string_view name, bool& flag, bool always = false)
      : name_(name), always_(always), flag_(&flag) {}
  LeafField(std::string_view name, int64_t& number, bool always = false)
      : name_(name), always_(always), number_(&number) {}
  LeafField(std::string_view name, std::string& text, bool always = false)
      : name_(name), always_(always), text_(&text) {}
  LeafField(std::string_view name, std::vector<std::string>& list, bool always = false)
      : name_(name), always_(always), list_(&list) {}
  LeafField(std::string_view name, SubjectRules& rules) : name_(name), rules_(&rules) {}

  std::string_view name() const { return name_; }
  void Write(json::Writer& json) const;
  /// Returns false if the value has the wrong type.
  bool Read(const json::Value& value) const;

 private:
  std::string_view name_;
  bool always_ = false;
  // One of them is set.
  bool* flag_ = nullptr;
  int64_t* number_ = nullptr;
  std::string* text_ = nullptr;
  std::vector<std::string>* list_ = nullptr;
  SubjectRules* rules_ = nullptr;
};
using LeafFields = std::vector<LeafField>;

LeafFields FieldsOf(SubjectRules& rules) { return {{"allow", rules.allow}, {"deny", rules.deny}}; }

LeafFields FieldsOf(LeafInfo& info) {
  constexpr bool kAlways = LeafField::kAlways;
  return {{"server_id", info.server_id, kAlways},
          {"server_name", info.server_name, kAlways},
          {"version", info.version, kAlways},
          {"proto", info.proto, kAlways},
          {"go", info.go, kAlways},
          {"host", info.host, kAlways},
          {"port", info.port, kAlways},
          {"headers", info.headers, kAlways},
          {"auth_required", info.auth_required},
          {"tls_required", info.tls_required},
          {"tls_verify", info.tls_verify},
          {"max_payload", info.max_payload, kAlways},
          {"jetstream", info.jetstream},
          {"ip", info.ip},
          {"client_id", info.client_id},
          {"nonce", info.nonce},
          {"cluster", info.cluster},
          {"domain", info.domain},
          {"ws_connect_urls", info.ws_connect_urls},
          {"compression", info.compression},
          {"connect_info", info.connect_info},
          {"remote_account", info.remote_account},
          {"acc_is_sys", info.acc_is_sys},
          {"api_lvl", info.api_lvl},
          {"import", info.import},
          {"export", info.exports},
          {"info_on_connect", info.info_on_connect},
          {"leafnode_urls", info.leafnode_urls, info.info_on_connect},
          {"martlet_passes_on", info.martlet_passes_on},
          {"martlet_groups", info.martlet_groups}};
}

LeafFields FieldsOf(LeafConnect& connect) {
  return {{"version", connect.version},
          {"nkey", connect.nkey},
          {"jwt", connect.jwt},
          {"sig", connect.sig},
          {"user", connect.user},
          {"pass", connect.pass},
          {"auth_token", connect.auth_token},
          {"server_id", connect.server_id},
          {"domain", connect.domain},
          {"name", connect.name},
          {"is_hub", connect.is_hub},
          {"cluster", connect.cluster},
          {"headers", connect.headers},
          {"jetstream", connect.jetstream},
          {"deny_pub", connect.deny_pub},
          {"isolate", connect.isolate},
          {"compress_mode", connect.compress_mode},
          {"remote_account", connect.remote_account},
          {"protocol", connect.protocol},
          {"proxy_sig", connect.proxy_sig},
          {"lang", connect.lang},
          {"gateway", connect.gateway},
          {"martlet_passes_on", connect.martlet_passes_on},
          {"martlet_groups", connect.martlet_groups}};
}

void WriteLeafFields(const LeafFields& fields, json::Writer& json) {
  json.BeginObject();
  for (const LeafField& field : fields) field.Write(json);
  json.EndObject();
}

absl::Status ReadLeafFields(std::string_view text, const LeafFields& fields) {
  std::string error;
  const absl::StatusOr<json::Kind> root =
      json::ReadObject(text, [&](std::string_view name, const json::Value& value) {
        for (const LeafField& field : fields) {
          if (!json::NameMatches(name, field.name()) || field.Read(value) || !error.empty())
            continue;
          error = "json: the member \"" + std::string(field.name()) + "\" has the wrong type";
        }
      });
  if (!root.ok()) return root.status();
  if (*root != json::Kind::kObject) error = "json: an object is expected";
  return error.empty() ? absl::OkStatus() : absl::InvalidArgumentError(error);
}

void LeafField::Write(json::Writer& json) const {
  if (flag_ != nullptr && (always_ || *flag_)) json.Member(name_, *flag_);
  if (number_ != nullptr && (always_ || *number_ != 0)) json.Member(name_, *number_);
  if (text_ != nullptr && (always_ || !text_->empty())) {
    json.Member(name_, std::string_view(*text_));
  }
  if (list_ != nullptr) json.OptionalList(name_, *list_);
  if (list_ != nullptr && always_ && list_->empty()) {
    json.Key(name_);
    json.Json("[]");
  }
  if (rules_ != nullptr && rules_->given) {
    json.Key(name_);
    WriteLeafFields(FieldsOf(*rules_), json);
  }
}

bool LeafField::Read(const json::Value& value) const {
  if (value.kind == json::Kind::kNull) return true;
  if (flag_ != nullptr) {
    *flag_ = value.boolean;
    return value.kind == json::Kind::kBool;
  }
  if (number_ != nullptr) {
    const std::optional<int64_t> number = value.AsInt();
    *number_ = number.value_or(0);
    return number.has_value();
  }
  if (text_ != nullptr) {
    *text_ = value.text;
    return value.kind == json::Kind::kString;
  }
  if (rules_ != nullptr) {
    rules_->given = true;
    return value.kind == json::Kind::kObject && ReadLeafFields(value.text, FieldsOf(*rules_)).ok();
  }
  if (value.kind != json::Kind::kArray) return false;
  list_->clear();
  bool all_texts = true;
  const absl::StatusOr<json::Kind> read = json::ReadArray(value.text, [&](const json::Value& item) {
    all_texts = all_texts && item.kind == json::Kind::kString;
    list_->emplace_back(item.text);
  });
  return read.ok() && all_texts;
}

}  // namespace

std::string LineOf(const LeafInfo& info) {
  LeafInfo bound = info;
  std::string line = "INFO ";
  json::Writer json(line);
  WriteLeafFields(FieldsOf(bound), json);
  return line + " \r\n";
}

std::string LineOf(const LeafConnect& connect) {
  LeafConnect bound = connect;
  std::string line = "CONNECT ";
  json::Writer json(line);
  WriteLeafFields(FieldsOf(bound), json);
  return line + "\r\n";
}

absl::StatusOr<LeafInfo> ReadLeafInfo(std::string_view text) {
  LeafInfo info;
  if (absl::Status status = ReadLeafFields(text, FieldsOf(info)); !status.ok()) return status;
  return info;
}

absl::StatusOr<LeafConnect> ReadLeafConnect(std::string_view text) {
  LeafConnect connect;
  if (absl::Status status = ReadLeafFields(text, FieldsOf(connect)); !status.ok()) return status;
  return connect;
}

}  // namespace martlet::proto
