#include "config/explain.h"

#include <algorithm>
#include <cctype>
#include <utility>

#include <absl/strings/str_cat.h>

#include "base/redaction.h"
#include "base/text.h"
#include "config/parser.h"
#include "config/plan.h"
#include "config/reading.h"

namespace martlet::config {
namespace {

constexpr std::string_view kAnyAccount = "accounts.NAME";

std::string FileString(std::string_view text) {
  std::string out = "\"";
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (std::iscntrl(byte) != 0) {
      absl::StrAppend(&out, "\\x", absl::Hex(byte, absl::kZeroPad2));
      continue;
    }
    if (c == '"' || c == '\\') out += '\\';
    out += c;
  }
  return out + '"';
}

std::string FileKey(const std::string& name) {
  const bool plain = !name.empty() && std::all_of(name.begin(), name.end(), [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '_' || c == '-' || c == '$';
  });
  return plain ? name : FileString(name);
}

std::string FileSize(int64_t bytes) {
  const char* unit = "";
  for (const char* larger : {"KB", "MB", "GB", "TB"}) {
    if (bytes <= 0 || bytes % 1024 != 0) break;
    bytes /= 1024;
    unit = larger;
  }
  return std::to_string(bytes) + unit;
}

// `key` is in lower case.
std::string FileValue(const std::string& key, const Value& value) {
  if (IsSecretKey(key)) return "\"[REDACTED]\"";
  std::string items;
  if (const Array* array = value.array()) {
    for (const Value& element : *array) {
      absl::StrAppend(&items, items.empty() ? "" : ", ", FileValue(key, element));
    }
    return "[" + items + "]";
  }
  if (const Map* map = value.map()) {
    for (const Map::Entry& entry : map->entries()) {
      // The name of a variable does not tell whether it holds a secret.
      const std::string name = entry.value.used_as_variable ? "password" : base::Lower(entry.key);
      absl::StrAppend(&items, items.empty() ? "" : ", ", FileKey(entry.key), ": ",
                      FileValue(name, entry.value));
    }
    return "{" + items + "}";
  }
  const std::string* text = value.As<std::string>();
  if (text == nullptr) return value.text();
  if ((key == "nkey" || key == "seed") && text->starts_with('S')) return "\"[REDACTED]\"";
  const bool is_url = key == "routes" || key == "url" || key == "urls" || key == "resolver";
  return FileString(is_url ? base::WithoutUserInfo(*text) : *text);
}

// For a value that is only known as text: a default, or one that follows from other keys.
std::string FileLiteral(const KeyInfo& key, const std::string& text) {
  const bool bare = key.type.starts_with("integer") || key.type.starts_with("seconds") ||
                    key.type == "size" || text == "true" || text == "false";
  return bare ? text : FileString(text);
}

const Value* ValueOf(const KeyInfo& key, const Map& map) {
  const Value* last = nullptr;
  for (const Map::Entry& entry : map.entries()) {
    if (std::find(key.names.begin(), key.names.end(), base::Lower(entry.key)) != key.names.end()) {
      last = &entry.value;
    }
  }
  return last;
}

class Explainer {
 public:
  explicit Explainer(const Options& options) : effective_(Describe(options)) {}

  /// `table` names the key table for `map`, and `prefix` its place in the file.
  void AddBlock(std::string_view table, const std::string& prefix, const Map& map) {
    for (const KeyInfo& key : keys_) {
      if (key.block != table) continue;
      const std::string path = prefix + key.names.front();
      if (const Value* value = ValueOf(key, map)) {
        AddGiven(key, path, *value);
      } else if (key.support == Support::kYes) {
        AddAbsent(key, path);
      }
    }
  }
  std::string Take() { return std::move(text_); }

 private:
  void AddGiven(const KeyInfo& key, const std::string& path, const Value& value) {
    const std::string& name = key.names.front();
    const std::string where = value.where.text();
    if (key.support == Support::kNo) {
      // Its secrets are not known here.
      return absl::StrAppend(&text_, "# ", path, ": not supported (", where, ")\n");
    }
    if (const Map* map = value.map()) {
      if (path == "accounts") return AddAccounts(*map);
      const std::string table = name == "tls" || key.block.empty() ? name : key.block + "." + name;
      if (std::any_of(keys_.begin(), keys_.end(),
                      [&](const KeyInfo& inner) { return inner.block == table; })) {
        return AddBlock(table, path + ".", *map);
      }
    }
    const int64_t* bytes = key.type == "size" ? value.As<int64_t>() : nullptr;
    AddLine(path, bytes != nullptr ? FileSize(*bytes) : FileValue(name, value),
            key.support == Support::kIgnored ? where + ", no effect" : where);
  }

  void AddAccounts(const Map& accounts) {
    for (const Map::Entry& account : accounts.entries()) {
      if (account.value.used_as_variable || account.value.map() == nullptr) continue;
      AddBlock(kAnyAccount, "accounts." + FileKey(account.key) + ".", *account.value.map());
    }
  }

  void AddAbsent(const KeyInfo& key, const std::string& path) {
    // These are short forms of a host and a port, which have lines of their own.
    if (key.type == "host:port or port") return;
    if (path == "cluster.tls.verify") return AddLine(path, "true", "always, for routes");
    if (path == "gateway.tls.verify") return AddLine(path, "true", "always, for gateways");
    const auto effective = effective_.find(path);
    const bool scalar = key.type.find("map") == key.type.npos;
    if (scalar && effective != effective_.end() && effective->second != defaults_.at(path)) {
      return AddLine(path, FileLiteral(key, effective->second), "follows from other keys");
    }
    const std::string& usual = key.default_value;
    const bool is_description =
        usual.find(' ') != usual.npos || usual == "all" || usual == "none" || usual == "random";
    if (usual.empty() || is_description) {
      return absl::StrAppend(&text_, "# ", path, ": not set",
                             usual.empty() ? "" : " (" + usual + ")", "\n");
    }
    AddLine(path, FileLiteral(key, usual), "default");
  }

  void AddLine(const std::string& path, const std::string& value, const std::string& source) {
    absl::StrAppend(&text_, path, " = ", value, "  # ", source, "\n");
  }

  const std::vector<KeyInfo> keys_ = AllKeys();
  const Described defaults_ = Describe(Options());
  const Described effective_;
  std::string text_;
};

}  // namespace

std::string Explain(const ReadResult& read) {
  Explainer explainer(read.config.options);
  explainer.AddBlock("", "", read.values);
  return explainer.Take();
}

}  // namespace martlet::config
