#include "config/server_values.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "auth/nkey.h"
#include "base/go_text.h"
#include "base/text.h"
#include "config/config.h"
#include "subject/account.h"

namespace martlet::config {

using base::GoQuote;

namespace {

// The reference keeps these in 32 bits.
std::optional<int64_t> Integer32(const Entry& entry) {
  const int64_t* number = entry.Integer();
  if (number == nullptr) return std::nullopt;
  if (!std::in_range<int32_t>(*number)) {
    entry.Error(std::string(entry.key) + " value is too big");
    return std::nullopt;
  }
  return *number;
}

}  // namespace

void ReadMaxControlLine(const Entry& entry, Config& config) {
  const std::optional<int64_t> bytes = Integer32(entry);
  if (bytes && *bytes != 0) config.options.max_control_line_bytes = static_cast<int32_t>(*bytes);
}

void ReadMaxConnectLine(const Entry& entry, Config& config) {
  const std::optional<int64_t> bytes = Integer32(entry);
  if (!bytes) return;
  if (*bytes < 0) return entry.Error(std::string(entry.key) + " value cannot be negative");
  config.options.max_connect_line_bytes = static_cast<int32_t>(*bytes);
}

void ReadAlgorithms(const Entry& entry, Config& config) {
  const Array* list = entry.value.array();
  if (list != nullptr && list->empty()) return entry.Error("allowed_algorithms cannot be empty");
  config.options.allowed_algorithms = entry.Strings("allowed_algorithms");
  for (const std::string& name : config.options.allowed_algorithms) {
    if (name == "ML-DSA-44" || name == "ML-DSA-65" || name == "ML-DSA-87") {
      entry.Ignored("lists " + name + ", but " + std::string(auth::kNoPostQuantumKeys));
    } else if (!auth::IsEd25519Name(name)) {
      entry.Error("unsupported algorithm " + GoQuote(name) + " in allowed_algorithms");
    }
  }
}

void ReadMaxPayload(const Entry& entry, Config& config) {
  const std::optional<int64_t> bytes = Integer32(entry);
  if (bytes && *bytes != 0) config.options.max_payload_bytes = *bytes;
}

void ReadMaxConnections(const Entry& entry, Config& config) {
  const int64_t* count = entry.Integer();
  if (count != nullptr) config.options.max_connections = *count == 0 ? -1 : *count;
}

void ReadMaxClosedClients(const Entry& entry, Config& config) {
  const int64_t* count = entry.Integer();
  if (count == nullptr || *count == 0) return;
  constexpr int64_t kMax = std::numeric_limits<uint32_t>::max();
  const int64_t used = std::clamp<int64_t>(*count, 0, kMax);
  if (used != *count) entry.Ignored("is out of range, using " + std::to_string(used));
  config.options.max_closed_clients = static_cast<uint32_t>(used);
}

void ReadMaxSubTokens(const Entry& entry, Config& config) {
  const int64_t* tokens = entry.Integer();
  if (tokens == nullptr) return;
  if (*tokens > std::numeric_limits<uint8_t>::max()) {
    return entry.Error(std::string(entry.key) + " value is too big");
  }
  if (*tokens <= 0) return entry.Error(std::string(entry.key) + " value can not be negative");
  config.options.max_subscription_tokens = static_cast<uint32_t>(*tokens);
}

void ReadServerName(const Entry& entry, Config& config) {
  const std::string* name = entry.String();
  if (name == nullptr) return;
  if (name->find(' ') != name->npos) return entry.Error("server name cannot contain spaces");
  config.options.server_name = *name;
}

void ReadListenOption(const Entry& entry, Config& config) {
  const std::optional<Listen> listen = entry.HostAndPort();
  if (!listen) return;
  const Options defaults;
  config.options.host = listen->host.empty() ? defaults.host : listen->host;
  config.options.port = listen->port == 0 ? defaults.port : static_cast<int>(listen->port);
}

void ReadHttp(const Entry& entry, Config& config) {
  const std::optional<Listen> listen = entry.HostAndPort();
  if (!listen) return;
  config.options.http_host = listen->host;
  config.options.http_port = static_cast<int>(listen->port);
}

void ReadHttpPort(const Entry& entry, Config& config) { ReadInto(entry, config.options.http_port); }

void ReadHttps(const Entry& entry, Config& config) {
  const std::optional<Listen> listen = entry.HostAndPort();
  if (!listen) return;
  config.options.http_host = listen->host;
  config.options.https_port = static_cast<int>(listen->port);
}

void ReadHttpsPort(const Entry& entry, Config& config) {
  ReadInto(entry, config.options.https_port);
}

void ReadProfPort(const Entry& entry, Config&) {
  const int64_t* port = entry.Integer();
  if (port != nullptr && *port != 0) entry.Needs("a profiling port");
}

void ReadLameDuckDuration(const Entry& entry, Config& config) {
  const std::optional<nanoseconds> duration =
      entry.DurationText("error parsing lame_duck_duration");
  if (!duration) return;
  if (*duration < std::chrono::seconds(30)) {
    return entry.Error("invalid lame_duck_duration of " + base::GoDuration(*duration) +
                       ", minimum is 30 seconds");
  }
  config.options.lame_duck_duration = *duration;
}

void ReadLameDuckGracePeriod(const Entry& entry, Config& config) {
  const std::optional<nanoseconds> duration =
      entry.DurationText("error parsing lame_duck_grace_period");
  if (!duration) return;
  if (duration->count() < 0) {
    return entry.Error("invalid lame_duck_grace_period, needs to be positive");
  }
  if (duration->count() != 0) config.options.lame_duck_grace_period = *duration;
}

void ReadWriteTimeoutOption(const Entry& entry, Config& config) {
  std::string policy;
  ReadWriteTimeout(entry, policy);
  config.options.retry_writes = policy == "retry";
}

void ReadTags(const Entry& entry, Config& config) {
  std::vector<std::string> tags;
  if (const std::string* tag = entry.Text()) {
    tags.push_back(*tag);
  } else if (const Array* list = entry.value.array()) {
    for (const Value& element : *list) {
      const std::string* text = Entry{entry.key, element, entry.reading}.Text();
      if (text == nullptr) {
        return entry.Error(
            "error parsing tags: unsupported type *conf.token where string is expected");
      }
      tags.push_back(*text);
    }
  } else {
    return entry.Error("error parsing tags: unsupported type " +
                       std::string(entry.value.type_name()));
  }
  // A set, in small letters.
  std::vector<std::string>& out = config.options.server_tags;
  for (const std::string& tag : tags) {
    const size_t first = tag.find_first_not_of(" \t\n\r");
    if (first == tag.npos) continue;
    const size_t last = tag.find_last_not_of(" \t\n\r");
    const std::string lower = base::Lower(tag.substr(first, last - first + 1));
    if (std::find(out.begin(), out.end(), lower) == out.end()) out.push_back(lower);
  }
}

void ReadMetadata(const Entry& entry, Config& config) {
  const Map* map = entry.value.map();
  if (map == nullptr) {
    return entry.Error("error parsing metadata: unsupported type " +
                       std::string(entry.value.type_name()));
  }
  for (const Map::Entry& pair : map->entries()) {
    const Entry one{pair.key, pair.value, entry.reading};
    if (const std::string* text = one.String()) config.options.server_metadata[pair.key] = *text;
  }
}

// All flags of the reference are about JetStream.
void ReadFeatureFlags(const Entry& entry, Config& config) {
  const Map* map = entry.value.map();
  if (map == nullptr) {
    return entry.Error("error parsing feature flags: unsupported type " +
                       std::string(entry.value.type_name()));
  }
  for (const Map::Entry& pair : map->entries()) {
    if (const bool* on = pair.value.As<bool>()) {
      if (pair.key == "js_ack_fc_v2") {
        config.options.jetstream.ack_fc_v2 = *on;
      } else {
        Entry{pair.key, pair.value, entry.reading}.Ignored();
      }
      continue;
    }
    entry.reading.problems.Error(pair.value.where, "error parsing feature flag " +
                                                       GoQuote(pair.key) + ": expected bool, got " +
                                                       std::string(pair.value.type_name()));
  }
}

void ReadDefaultJsDomain(const Entry& entry, Config& config) {
  const Map* map = entry.value.map();
  if (map == nullptr) {
    return entry.Error("error default_js_domain config: unsupported type " +
                       std::string(entry.value.type_name()));
  }
  for (const Map::Entry& pair : map->entries()) {
    const Entry one{pair.key, pair.value, entry.reading};
    if (const std::string* text = one.String()) config.options.default_js_domains[pair.key] = *text;
  }
}

void ReadTopTls(const Entry& entry, Config& config) {
  Tls tls;
  const bool sound = ReadTls(entry, true, tls);
  if (sound) config.tls = std::move(tls);
}

void ReadTopMappings(const Entry& entry, Config& config) {
  ReadMappings(entry, subject::kGlobalAccountName, config.mappings);
}

// Its name was read before all others.
void ReadSystemAccount(const Entry&, Config&) {}

void ReadStoreDir(const Entry& entry, Config& config) {
  if (!config.store_dir.empty()) return entry.Error("Duplicate 'store_dir' configuration");
  ReadInto(entry, config.store_dir);
}

// Ours.

void ReadShards(const Entry& entry, Config& config) {
  const int64_t* count = entry.Integer();
  if (count == nullptr) return;
  if (*count < 0 || *count > 1024) return entry.Error("shards must be 0 to 1024");
  config.options.shards = static_cast<int>(*count);
}

void ReadLogFormat(const Entry& entry, Config& config) {
  const std::string* name = entry.String();
  if (name == nullptr) return;
  if (*name == "text") {
    config.options.log_format = LogFormat::kText;
  } else if (*name == "json") {
    config.options.log_format = LogFormat::kJson;
  } else {
    entry.Error("log_format must be text or json");
  }
}

void ReadIoBackend(const Entry& entry, Config& config) {
  const std::string* name = entry.String();
  if (name == nullptr) return;
  if (*name == "auto") {
    config.options.io_backend = IoBackend::kAuto;
  } else if (*name == "io_uring") {
    config.options.io_backend = IoBackend::kUring;
  } else if (*name == "epoll") {
    config.options.io_backend = IoBackend::kEpoll;
  } else {
    entry.Error("io_backend must be auto, io_uring or epoll");
  }
}

void ReadProfile(const Entry& entry, Config& config) {
  const std::string* name = entry.String();
  if (name == nullptr) return;
  if (*name == "balanced") {
    config.options.profile = Profile::kBalanced;
  } else if (*name == "latency") {
    config.options.profile = Profile::kLatency;
  } else if (*name == "throughput") {
    config.options.profile = Profile::kThroughput;
  } else {
    entry.Error("profile must be balanced, latency or throughput");
  }
}

}  // namespace martlet::config
