// The keys of operator mode.
#include <algorithm>
#include <cctype>

#include "auth/jwt.h"
#include "auth/nkey.h"
#include "base/go_parse.h"
#include "base/go_text.h"
#include "base/text.h"
#include "config/config.h"
#include "config/keys.h"
#include "config/operator_claims.h"
#include "config/reading.h"

namespace martlet::config {
namespace {

using base::GoQuote;
constexpr std::string_view kJwtPrefix = "eyJ";

// The token in a file that nsc wrote, or the whole text.
std::string_view FindJwt(std::string_view text) {
  const size_t start = text.find(kJwtPrefix);
  if (start == text.npos) return text;
  const size_t end = text.find_first_not_of(
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_.", start);
  return text.substr(start, end == text.npos ? text.npos : end - start);
}

// `name` is a file, or the token itself.
void ReadOperator(const Entry& entry, const std::string& name, Config& config) {
  const std::string about = "error parsing operator JWT: ";
  const absl::StatusOr<std::string> file =
      entry.reading.environment.ReadFile(name, auth::kJwtBytesMax);
  if (!file.ok() && !name.starts_with(kJwtPrefix)) {
    return entry.Error(about + std::string(file.status().message()));
  }
  const absl::StatusOr<OperatorClaims> claims = DecodeOperator(FindJwt(file.ok() ? *file : name));
  if (!claims.ok()) return entry.Error(about + std::string(claims.status().message()));
  config.operators.push_back(claims->trusted);
}

std::optional<nanoseconds> ResolverDuration(const Map& map, std::string_view key,
                                            const Entry& entry, bool& good) {
  const Value* value = map.Find(key);
  if (value == nullptr) return std::nullopt;
  const Entry one{key, *value, entry.reading};
  const std::string* text = one.String();
  if (text == nullptr) {
    good = false;
    return std::nullopt;
  }
  const absl::StatusOr<nanoseconds> duration = base::ParseGoDuration(*text);
  if (duration.ok()) return *duration;
  entry.Error(std::string(duration.status().message()));
  good = false;
  return std::nullopt;
}

template <class T>
T ResolverValue(const Map& map, std::string_view key, const Entry& entry, bool* given = nullptr) {
  T out{};
  const Value* value = map.Find(key);
  if (given != nullptr) *given = value != nullptr;
  if (value != nullptr) ReadInto(Entry{key, *value, entry.reading}, out);
  return out;
}

void CheckDirectory(const Entry& entry, const std::string& directory) {
  if (directory.empty()) {
    entry.Error("dir has no value and needs to point to a directory");
  } else if (!entry.reading.environment.IsWritableDirectory(directory)) {
    entry.Error("dir needs to point to an accessible directory");
  }
}

constexpr std::string_view kResolverForm =
    "error parsing account resolver, should be MEM or  URL(\"url\") or a map containing dir and "
    "type state=[FULL|CACHE])";

void ReadResolverMap(const Entry& entry, const Map& map, ResolverOptions& out) {
  bool good = true;
  bool has_hard_delete = false;
  out.directory = ResolverValue<std::string>(map, "dir", entry);
  const std::string type = base::Lower(ResolverValue<std::string>(map, "type", entry));
  out.allow_delete = ResolverValue<bool>(map, "allow_delete", entry);
  out.hard_delete = ResolverValue<bool>(map, "hard_delete", entry, &has_hard_delete);
  out.limit = ResolverValue<int64_t>(map, "limit", entry);
  out.ttl = ResolverDuration(map, "ttl", entry, good).value_or(nanoseconds(0));
  out.interval = ResolverDuration(map, "interval", entry, good).value_or(nanoseconds(0));
  out.timeout = ResolverDuration(map, "timeout", entry, good).value_or(nanoseconds(0));
  if (!good) return;
  if (type == "cache") {
    out.kind = ResolverOptions::Kind::kCache;
    CheckDirectory(entry, out.directory);
    if (out.interval.count() != 0) entry.Error("CACHE does not accept sync");
    if (out.allow_delete) entry.Error("CACHE does not accept allow_delete");
    if (has_hard_delete) entry.Error("CACHE does not accept hard_delete");
  } else if (type == "full") {
    out.kind = ResolverOptions::Kind::kFull;
    CheckDirectory(entry, out.directory);
    if (out.ttl.count() != 0) entry.Error("FULL does not accept ttl");
    if (has_hard_delete && !out.allow_delete)
      entry.Error("hard_delete has no effect without delete");
  } else if (type == "mem" || type == "memory") {
    out.kind = ResolverOptions::Kind::kMemory;
  } else {
    entry.Error(std::string(kResolverForm));
  }
  constexpr std::string_view kKnown[] = {"dir",   "type", "allow_delete", "hard_delete",
                                         "limit", "ttl",  "interval",     "timeout"};
  for (const Map::Entry& pair : map.entries()) {
    if (pair.value.used_as_variable || std::ranges::count(kKnown, pair.key) > 0) continue;
    Entry{pair.key, pair.value, entry.reading}.Ignored("is not a key of the resolver");
  }
}

// "MEM", "MEMORY", or "URL(http://...)" somewhere in the text, in any case.
void ReadResolverText(const Entry& entry, const std::string& text, ResolverOptions& out) {
  const std::string lower = base::Lower(text);
  // The reference also takes a URL with "mem" in it for the memory resolver.
  if (!lower.starts_with("url(") && lower.find("mem") != lower.npos) {
    out.kind = ResolverOptions::Kind::kMemory;
    return;
  }
  const size_t start = lower.find("url");
  if (start == lower.npos) return entry.Error(std::string(kResolverForm));
  std::string url;
  if (text.size() > start + 3 && text[start + 3] == '(') {
    for (const char c : text.substr(start + 4)) {
      if (c == ')' || c == '"' || std::isspace(static_cast<unsigned char>(c)) != 0) {
        if (c == ')' || !url.empty()) break;
        continue;
      }
      url += c;
    }
  }
  if (!ReadUrl(entry, url, "account resolver")) return;
  out.kind = ResolverOptions::Kind::kUrl;
  out.url = std::move(url);
}

}  // namespace

void ReadOperators(const Entry& entry, Config& config) {
  config.operators.clear();
  if (const std::string* name = entry.value.As<std::string>())
    return ReadOperator(entry, *name, config);
  const Array* list = entry.value.array();
  if (list == nullptr) {
    return entry.Error("error parsing operators: unsupported type " + TypeOf(entry));
  }
  for (const Value& element : *list) {
    const std::string* name = element.As<std::string>();
    if (name == nullptr) {
      return entry.Error(
          "error parsing operators: unsupported type *conf.token where string is expected");
    }
    ReadOperator(entry, *name, config);
  }
}

void ReadResolver(const Entry& entry, Config& config) {
  if (const std::string* text = entry.value.As<std::string>()) {
    ReadResolverText(entry, *text, config.options.resolver);
  } else if (const Map* map = entry.value.map()) {
    ReadResolverMap(entry, *map, config.options.resolver);
  } else {
    entry.Error("error parsing operator resolver, wrong type " + TypeOf(entry));
  }
}

void ReadResolverTls(const Entry& entry, Config& config) {
  Tls tls;
  if (ReadTls(entry, true, tls)) config.options.resolver.tls = TlsOf(tls);
}

void ReadResolverPreload(const Entry& entry, Config& config) {
  const Map* map = entry.value.map();
  if (map == nullptr) {
    return entry.Error("preload should be a map of account_public_key:account_jwt");
  }
  for (const Map::Entry& pair : map->entries()) {
    const Entry one{pair.key, pair.value, entry.reading};
    const std::string* text = pair.value.As<std::string>();
    if (text == nullptr) {
      one.Error("preload map value should be a string JWT");
    } else if (const auto jwt = auth::DecodeJwt(*text); !jwt.ok() || jwt->type != "account") {
      one.Error("invalid account JWT");
    } else {
      config.options.resolver.preload[pair.key] = *text;
    }
  }
}

void ReadPinnedAccounts(const Entry& entry, Config& config) {
  config.pinned_accounts = entry.Strings("resolver_pinned_accounts");
}

void ReadTrustedKeys(const Entry& entry, Config& config) {
  config.trusted_keys = entry.Strings("trusted");
  for (const std::string& text : config.trusted_keys) {
    if (entry.NeedsPostQuantum(text)) continue;
    const std::optional<auth::Nkey> key = auth::DecodePublicKey(text);
    if (!key || key->kind != auth::NkeyKind::kOperator) {
      entry.Error("trust key " + GoQuote(text) + " required to be a valid public operator nkey");
    }
  }
}

void FinishOperators(Config& config) {
  std::string system_account;
  bool agree = true;
  for (const TrustedOperator& one : config.operators) {
    const absl::StatusOr<OperatorClaims> claims = DecodeOperator(one.jwt);
    if (!claims.ok()) continue;
    if (!claims->system_account.empty()) {
      agree &= system_account.empty() || system_account == claims->system_account;
      system_account = claims->system_account;
    }
    ResolverOptions& resolver = config.options.resolver;
    if (config.operators.size() == 1 && resolver.kind == ResolverOptions::Kind::kNone &&
        !claims->account_server_url.empty()) {
      resolver.kind = ResolverOptions::Kind::kUrl;
      resolver.url = claims->account_server_url + "/accounts/";
    }
  }
  if (agree && config.system_account.empty()) config.system_account = system_account;
  // The operator must not lock itself out.
  std::vector<std::string>& pinned = config.pinned_accounts;
  if (!pinned.empty() && !config.operators.empty() && !config.system_account.empty() &&
      std::ranges::count(pinned, config.system_account) == 0) {
    pinned.push_back(config.system_account);
  }
}

}  // namespace martlet::config
