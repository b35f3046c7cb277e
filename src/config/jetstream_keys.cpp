// The keys of JetStream, of the server and of accounts.
#include "base/ascii.h"
#include "base/go_parse.h"
#include "base/go_text.h"
#include "base/text.h"
#include "config/account_reading.h"
#include "config/config.h"
#include "config/keys.h"
#include "config/reading.h"
#include "config/show.h"
#include "config/tuning_keys.h"

namespace martlet::config {
namespace {

using base::GoQuote;

using JetStream = JetStreamOptions;

// An integer, or a string that ends in K, M, G or T. Empty: it is one.
std::string WrongSize(const Value& value, int64_t& size) {
  if (const int64_t* number = value.As<int64_t>()) {
    size = *number;
    return {};
  }
  const std::string* text = value.As<std::string>();
  if (text == nullptr) return "must be int64 or string";
  size = 0;
  if (text->empty()) return {};
  const std::string digits = text->substr(0, text->size() - 1);
  const std::optional<int64_t> number = base::ParseGoInt(digits);
  if (!number) return "strconv.ParseInt: parsing " + GoQuote(digits) + ": invalid syntax";
  const size_t unit = std::string_view("KMGT").find(text->back());
  if (unit == std::string_view::npos) return "sizes defined as strings must end in K, M, G, T";
  return __builtin_mul_overflow(*number, int64_t{1} << (10 * (unit + 1)), &size) ? "is too big"
                                                                                 : "";
}

template <const std::string_view& kName, int64_t JetStreamOptions::*kMember>
void ReadSize(const Entry& entry, JetStream& block) {
  int64_t size = 0;
  const std::string wrong = WrongSize(entry.value, size);
  if (!wrong.empty()) return entry.Error(std::string(kName) + " " + wrong);
  block.*kMember = size;
}
constexpr std::string_view kMaxMemStore = "max_mem_store";
constexpr std::string_view kMaxFileStore = "max_file_store";

void ReadOffloadCache(const Entry& entry, OffloadOptions& block) {
  if (const std::string wrong = WrongSize(entry.value, block.cache_bytes); !wrong.empty())
    entry.Error("cache " + wrong);
}

void CheckOwnSize(const Entry& entry, JetStream&) {
  int64_t size = 0;
  const std::string wrong = WrongSize(entry.value, size);
  if (!wrong.empty()) entry.Error(base::Lower(entry.key) + " " + wrong);
}

void CheckMetaCompactSize(const Entry& entry, JetStream& block) {
  int64_t size = 0;
  if (!WrongSize(entry.value, size).empty()) return CheckOwnSize(entry, block);
  if (size < 0) {
    entry.Error("Expected an absolute size for " + GoQuote(entry.key) + ", got " +
                entry.value.text());
  }
}

template <class Block>
void CheckParseable(const Entry& entry, Block&) {
  if (entry.value.As<int64_t>() == nullptr) {
    entry.Error("Expected a parseable size for " + GoQuote(entry.key) + ", got " +
                entry.value.text());
  }
}

void ReadCipher(const Entry& entry, JetStream& block) {
  const std::string* name = entry.String();
  if (name == nullptr) return;
  const std::string lower = base::Lower(*name);
  if (lower == "chacha" || lower == "chachapoly") {
    block.cipher = StoreCipher::kChaCha;
  } else if (lower == "aes") {
    block.cipher = StoreCipher::kAes;
  } else {
    entry.Error("Unknown cipher type: " + GoQuote(*name));
  }
}

void ReadScope(const Entry& entry, JetStream& block) {
  const std::string* name = entry.String();
  if (name == nullptr) return;
  const std::string lower = base::Lower(*name);
  if (lower != "cluster" && lower != "supercluster")
    return entry.Error("scope must be cluster or supercluster, not " + GoQuote(*name));
  block.scope = lower == "cluster" ? JetStreamScope::kCluster : JetStreamScope::kSupercluster;
}

void ReadParallelWrites(const Entry& entry, JetStream& block) {
  ReadInto(entry, block.parallel_writes);
  block.serial_writes = !block.parallel_writes;
}

void ReadStreamShards(const Entry& entry, JetStream& block) {
  const int64_t* count = entry.Integer();
  if (count == nullptr) return;
  if (std::string wrong = CheckStreamShards(*count); !wrong.empty()) {
    return entry.Error(std::move(wrong));
  }
  block.shards = static_cast<unsigned>(*count);
}

void ReadExtensionHint(const Entry& entry, JetStream&) {
  const std::string* hint = entry.String();
  if (hint == nullptr || base::Lower(*hint) != "will_extend") return;
  entry.reading.config.extension_needs.push_back(
      {entry.value.where, std::string(entry.key), "a JetStream that extends that of the hub"});
}

// Like server tags, it is compared in lower case.
void ReadUniqueTag(const Entry& entry, JetStream& block) {
  if (const std::string* tag = entry.String())
    block.unique_tag = base::Lower(base::Trim(*tag, " \t\r\n"));
}

void CheckStoreDir(const Entry& entry, JetStream&) {
  if (!entry.reading.config.store_dir.empty())
    return entry.Error("Duplicate 'store_dir' configuration");
  ReadInto(entry, entry.reading.config.store_dir);
}

void ReadSync(const Entry& entry, JetStream& block) {
  const std::string* text = entry.value.As<std::string>();
  if (text != nullptr && base::Lower(*text) == "always") return;
  block.sync_interval = entry.Duration(entry.key).value_or(nanoseconds(0));
}

// A duration whose error names no place, as in the reference.
nanoseconds PlainDuration(const Entry& entry) {
  const std::string* text = entry.String();
  if (text == nullptr) return nanoseconds(0);
  const absl::StatusOr<nanoseconds> duration = base::ParseGoDuration(*text);
  if (duration.ok()) return *duration;
  entry.reading.problems.Error(std::string(duration.status().message()));
  return nanoseconds(0);
}
void ReadBatchTimeout(const Entry& entry, JetStream& block) {
  block.batch_timeout = PlainDuration(entry);
}
void ReadDuplicateWindow(const Entry& entry, JetStream& block) {
  block.max_duplicate_window = PlainDuration(entry);
}

template <class Block, size_t kCount>
void CheckInner(const Entry& entry, Block& block, const Key<Block> (&keys)[kCount],
                std::string_view what) {
  if (const Map* map = entry.value.map()) {
    return ReadBlock<Block>(keys, *map, block, entry.reading);
  }
  entry.Error("Expected a map to define " + std::string(what) + ", got " +
              std::string(entry.value.type_name()));
}

void ReadStrict(const Entry& entry, JetStream& block) {
  if (const bool* strict = entry.value.As<bool>()) {
    block.strict = *strict;
  } else {
    entry.Error("Expected 'true' or 'false' for bool value, got '" + entry.value.text() + "'");
  }
}

void CheckMetaCompact(const Entry& entry, JetStream&) {
  const int64_t* count = entry.value.As<int64_t>();
  if (count != nullptr && *count >= 0) return;
  entry.Error("Expected an absolute size for " + GoQuote(entry.key) + ", got " +
              entry.value.text());
}

void CheckConcurrentIo(const Entry& entry, JetStream&) {
  const int64_t* count = entry.value.As<int64_t>();
  if (count != nullptr && *count >= 4 && *count <= 8192) return;
  entry.Error("Expected an absolute size for " + GoQuote(entry.key) + " between 4 and 8192, got " +
              entry.value.text());
}

// While JetStream is off, its other settings cannot stand in the way of a reload.
template <auto kMember>
std::string ShowJetStream(const Options& options) {
  const JetStream own = options.jetstream.enabled ? options.jetstream : JetStream();
  return show::Text(own.*kMember);
}
std::string ShowParallelWrites(const Options& options) {
  const JetStream& own = options.jetstream;
  return own.enabled && (own.parallel_writes || own.serial_writes) ? show::Text(own.parallel_writes)
                                                                   : "automatic";
}
std::string ShowOffload(const Options& options) {
  const OffloadOptions& own = options.jetstream.offload;
  if (!options.jetstream.enabled || own.url.empty()) return {};
  return own.url + "," + own.endpoint + "," + own.region + "," + own.credentials_file + "," +
         own.ca_file + "," + std::to_string(own.cache_bytes) + "," + show::Text(own.instance_role) +
         "," + show::Text(own.virtual_hosted) + "," + own.server_side_encryption + "," +
         own.kms_key_id;
}
template <std::string JetStream::*kMember>
std::string ShowKey(const Options& options) {
  return show::Secret(ShowJetStream<kMember>(options));
}

// clang-format off
constexpr Key<JetStream> kBatchKeys[] = {
    {{"max_inflight_per_stream"}, "integer", "50", kHot, &Read<&JetStream::max_batches_per_stream>,
     "Open batches per stream; for fast batches the default is 1000"},
    {{"max_inflight_total"}, "integer", "1000", kHot, &Read<&JetStream::max_batches_total>,
     "Open batches of all streams; for fast batches the default is 50000"},
    {{"max_msgs"}, "integer", "1000", kHot, &Read<&JetStream::max_batch_messages>,
     "Messages in an atomic batch"},
    {{"timeout"}, "duration", "10s", kHot, &ReadBatchTimeout,
     "Idle time after which a batch is abandoned"},
};
void ReadBatchLimits(const Entry& entry, JetStream& block) {
  CheckInner(entry, block, kBatchKeys, "batch limits");
}

constexpr Key<JetStream> kServerLimitKeys[] = {
    {{"max_ack_pending"}, "integer", "no limit", kHot, &Read<&JetStream::max_ack_pending>,
     "Highest max_ack_pending of a consumer"},
    {{"max_ha_assets"}, "integer", "no limit", kHot, &Read<&JetStream::max_ha_assets>,
     "Most replicated streams that are placed on this server"},
    {{"max_request_batch"}, "integer", "no limit", kHot, &Read<&JetStream::max_request_batch>,
     "Highest max_batch of a consumer"},
    {{"default_max_consumers"}, "integer", "1000", kHot, &Read<&JetStream::max_consumers>,
     "Consumers per stream, unless the stream or account sets a limit; not for MQTT; -1: no limit"},
    {{"duplicate_window"}, "duration", "no limit", kHot, &ReadDuplicateWindow,
     "Longest duplicate window of a stream"},
    {{"batch"}, "map", "", kHot, &ReadBatchLimits, "Limits of batch publishing"},
};
void ReadServerLimits(const Entry& entry, JetStream& block) {
  CheckInner(entry, block, kServerLimitKeys, "JetStreamLimits");
}

constexpr Key<OffloadOptions> kOffloadKeys[] = {
    {{"url"}, "string", "", kRestart, &Read<&OffloadOptions::url>,
     "s3://BUCKET/PREFIX, or file:///DIRECTORY"},
    {{"endpoint"}, "string", "that of AWS", kRestart, &Read<&OffloadOptions::endpoint>,
     "URL of another service with the API of S3"},
    {{"region"}, "string", "AWS_REGION, or us-east-1", kRestart, &Read<&OffloadOptions::region>,
     "Region of the bucket"},
    {{"credentials_file"}, "string", "AWS's variables, or its usual file", kRestart,
     &Read<&OffloadOptions::credentials_file>, "File with the keys; it is read for each request"},
    {{"instance_role"}, "boolean", "false", kRestart, &Read<&OffloadOptions::instance_role>,
     "Take the keys from the metadata service of an EC2 instance"},
    {{"virtual_hosted"}, "boolean", "false", kRestart, &Read<&OffloadOptions::virtual_hosted>,
     "Put the bucket into the host name of the endpoint, instead of its path"},
    {{"server_side_encryption"}, "string", "the bucket's default", kRestart,
     &Read<&OffloadOptions::server_side_encryption>, "AES256, aws:kms or aws:kms:dsse"},
    {{"kms_key_id"}, "string", "", kRestart, &Read<&OffloadOptions::kms_key_id>,
     "Key for server-side encryption with KMS"},
    {{"ca_file"}, "string", "AWS_CA_BUNDLE, or the system's", kRestart, &Read<&OffloadOptions::ca_file>,
     "Authorities for the endpoint's certificate"},
    {{"cache"}, "size", "128MB", kRestart, &ReadOffloadCache,
     "Memory for fetched messages, up to a sixth of the memory limit"},
};
void ReadOffload(const Entry& entry, JetStream& block) {
  CheckInner(entry, block.offload, kOffloadKeys, "offload");
  if (entry.value.map() != nullptr && block.offload.url.empty()) entry.Error("offload requires a url");
}

constexpr Key<JetStream> kTpmKeys[] = {
    {{"keys_file"}, "string", "", kUnsupported, &ReadOnly<std::string>, ""},
    {{"encryption_password"}, "string", "", kUnsupported, &ReadOnly<std::string>, ""},
    {{"srk_password"}, "string", "", kUnsupported, &ReadOnly<std::string>, ""},
    {{"pcr"}, "integer", "", kUnsupported, &ReadOnly<int64_t>, ""},
    {{"cipher"}, "string", "", kUnsupported, &ReadCipher, ""},
};
void NeedsTpm(const Entry& entry, JetStream& block) {
  CheckInner(entry, block, kTpmKeys, "JetStreamLimits");
  entry.Needs("encryption keys in a TPM");
}

constexpr Key<JetStream> kJetStreamKeys[] = {
    {{"enabled", "enable"}, "boolean", "true", kRestart, &Read<&JetStream::enabled>,
     "Enable JetStream", {680, "JetStream", &ShowJetStream<&JetStream::enabled>}},
    {{"strict"}, "boolean", "true", kRestart, &ReadStrict,
     "Refuse API requests with unknown fields",
     {681, "JetStreamStrict", &ShowJetStream<&JetStream::strict>}},
    {{"store_dir", "store", "storedir"}, "string", "nats in the temporary directory", kRestart,
     &CheckStoreDir, "Storage directory",
     {682, "jetstream storage directory", &ShowJetStream<&JetStream::store_dir>}},
    {{"sync_interval", "sync"}, "duration or always", "always", kRestart, &ReadSync,
     "Time between syncs to disk, in a cluster at most 10 ms; always: before each acknowledgement",
     {683, "SyncInterval", &ShowJetStream<&JetStream::sync_interval>}},
    {{"max_memory_store", "max_mem_store", "max_mem"}, "size", "75 % of the memory", kIncreaseOnly,
     &ReadSize<kMaxMemStore, &JetStream::max_memory_bytes>, "Limit of all memory streams",
     {684, "JetStreamMaxMemory", &ShowJetStream<&JetStream::max_memory_bytes>,
      "JetStream max_mem_store = %"}},
    {{"max_file_store", "max_file"}, "size", "75 % of the available disk space", kIncreaseOnly,
     &ReadSize<kMaxFileStore, &JetStream::max_store_bytes>, "Limit of all file streams",
     {685, "JetStreamMaxStore", &ShowJetStream<&JetStream::max_store_bytes>,
      "JetStream max_file_store = %"}},
    {{"domain"}, "string", "", kRestart, &Read<&JetStream::domain>,
     "Name in $JS.DOMAIN.API; not ACK, FC, SNAPSHOT or EVENT",
     {686, "JetStreamDomain", &ShowJetStream<&JetStream::domain>}},
    {{"limits"}, "map", "", kHot, &ReadServerLimits, "Limits for all accounts",
     {687, "JetStreamLimits", &show::JetStreamLimits, "JetStream limits"}},
    {{"encryption_key", "key", "ek"}, "string", "", kRestart, &Read<&JetStream::key>,
     "Key for encryption at rest",
     {.order = 688, .option = "JetStreamKey", .text = &ShowKey<&JetStream::key>, .secret = true}},
    {{"tpm"}, "map", "", kUnsupported, &NeedsTpm, "Encryption key in a TPM"},
    {{"prev_encryption_key", "prev_key", "prev_ek"}, "string", "", kRestart,
     &Read<&JetStream::previous_key>, "The key that encryption_key replaces; only together with it",
     {.order = 689, .option = "JetStreamOldKey", .text = &ShowKey<&JetStream::previous_key>,
      .secret = true}},
    {{"cipher"}, "chacha, chachapoly or aes", "chacha", kRestart, &ReadCipher,
     "Cipher for encryption at rest", {689, "JetStreamCipher", &ShowJetStream<&JetStream::cipher>}},
    {{"shards"}, "integer, 1 to 16", "1", kRestart, &ReadStreamShards,
     "Threads that run streams; in a cluster the default is 1 for every 4 CPUs, up to 8 (Martlet only)",
     {kLast, "JetStreamShards", &ShowJetStream<&JetStream::shards>}},
    {{"extension_hint"}, "string", "", kNoEffect, &ReadExtensionHint,
     "JetStream is never extended over a link; will_extend with remotes prevents the start"},
    {{"unique_tag"}, "string", "", kRestart, &ReadUniqueTag,
     "The replicas of a stream differ in the server tag that starts with this text",
     {689, "JetStreamUniqueTag", &ShowJetStream<&JetStream::unique_tag>}},
    {{"replica_reads"}, "boolean", "false", kHot, &Read<&JetStream::replica_reads>,
     "Any replica answers direct gets, which may then be stale (Martlet only)",
     {kLast, "JetStreamReplicaReads", &ShowJetStream<&JetStream::replica_reads>,
      "JetStream replica_reads = %"}},
    {{"parallel_writes"}, "boolean", "", kHot, &ReadParallelWrites,
     "Up to four synced writes are in flight on a slow volume; unset: where that is faster (Martlet only)",
     {kLast, "JetStreamParallelWrites", &ShowParallelWrites,
      "JetStream parallel_writes = %"}},
    {{"confirm_stores"}, "boolean", "false", kRestart, &Read<&JetStream::confirm_stores>,
     "In a cluster: an empty, copied, moved or replaced store waits for confirmation (Martlet only)",
     {kLast, "JetStreamConfirmStores", &ShowJetStream<&JetStream::confirm_stores>}},
    {{"offload"}, "map", "", kRestart, &ReadOffload, "Object storage for old messages (Martlet only)",
     {kLast, "JetStreamOffload", &ShowOffload}},
    {{"scope"}, "cluster or supercluster", "cluster", kRestart, &ReadScope,
     "With gateways: whether each cluster has its own streams, or all share their names (Martlet only)",
     {kLast, "JetStreamScope", &ShowJetStream<&JetStream::scope>}},
    {{"max_outstanding_catchup"}, "size", "", kNoEffect, &CheckOwnSize,
     "Bytes in flight to lagging replicas"},
    {{"max_buffered_size"}, "size", "", kNoEffect, &CheckOwnSize, "Bytes queued for a stream"},
    {{"max_buffered_msgs"}, "integer", "", kNoEffect, &CheckParseable<JetStream>,
     "Messages queued for a stream"},
    {{"request_queue_limit"}, "integer", "", kNoEffect, &CheckParseable<JetStream>,
     "Queued API requests"},
    {{"info_queue_limit"}, "integer", "", kNoEffect, &CheckParseable<JetStream>,
     "Queued info requests"},
    {{"meta_compact"}, "integer", "", kNoEffect, &CheckMetaCompact, "Compaction of the Raft log"},
    {{"meta_compact_size"}, "size", "", kNoEffect, &CheckMetaCompactSize,
     "Compaction of the Raft log"},
    {{"meta_compact_sync"}, "boolean", "", kNoEffect, &ReadOnly<bool>,
     "Compaction of the Raft log"},
    {{"max_concurrent_io"}, "integer, 4 to 8192", "", kNoEffect, &CheckConcurrentIo,
     "Concurrent disk operations"},
};
// clang-format on

// true and false, or "enabled" and the like; nothing for maps and after an error.
std::optional<bool> OnOrOff(const Entry& entry) {
  if (const bool* on = entry.value.As<bool>()) return *on;
  if (const std::string* text = entry.value.As<std::string>()) {
    const std::string lower = base::Lower(*text);
    if (lower == "enabled" || lower == "enable") return true;
    if (lower == "disabled" || lower == "disable") return false;
    entry.Error("Expected 'enabled' or 'disabled' for string value, got '" + *text + "'");
  } else if (entry.value.map() == nullptr) {
    entry.Error("Expected map, bool or string to define JetStream, got " +
                std::string(entry.value.type_name()));
  }
  return std::nullopt;
}

template <int64_t AccountJetStreamOptions::*kMember>
void ReadAccountLimit(const Entry& entry, Account& account) {
  CheckParseable(entry, account);
  if (const int64_t* limit = entry.value.As<int64_t>()) (*account.jetstream).*kMember = *limit;
}

constexpr Key<Account> kAccountLimitKeys[] = {
    {{"max_memory", "max_mem", "mem", "memory"},
     "size",
     "no limit",
     kHot,
     &ReadAccountLimit<&AccountJetStreamOptions::max_memory_bytes>,
     "Limit of the account's memory streams"},
    {{"max_store", "max_file", "max_disk", "store", "disk"},
     "size",
     "no limit",
     kHot,
     &ReadAccountLimit<&AccountJetStreamOptions::max_store_bytes>,
     "Limit of the account's file streams"},
    {{"max_streams", "streams"},
     "integer",
     "no limit",
     kHot,
     &ReadAccountLimit<&AccountJetStreamOptions::max_streams>,
     "Number of streams"},
    {{"max_consumers", "consumers"},
     "integer",
     "no limit",
     kHot,
     &ReadAccountLimit<&AccountJetStreamOptions::max_consumers>,
     "Consumers per stream"},
    {{"max_bytes_required", "max_stream_bytes", "max_bytes"},
     "boolean",
     "false",
     kHot,
     [](const Entry& entry, Account& account) {
       if (const bool* required = entry.value.As<bool>()) {
         account.jetstream->max_bytes_required = *required;
       } else {
         entry.Error("Expected a parseable bool for " + GoQuote(entry.key) + ", got " +
                     entry.value.text());
       }
     },
     "Streams must set max_bytes"},
    {{"memory_max_stream_bytes", "mem_max_stream_bytes"},
     "size",
     "no limit",
     kHot,
     &ReadAccountLimit<&AccountJetStreamOptions::max_memory_stream_bytes>,
     "Highest max_bytes of a memory stream"},
    {{"store_max_stream_bytes", "disk_max_stream_bytes"},
     "size",
     "no limit",
     kHot,
     &ReadAccountLimit<&AccountJetStreamOptions::max_store_stream_bytes>,
     "Highest max_bytes of a file stream"},
    {{"max_ack_pending"},
     "integer",
     "no limit",
     kHot,
     &ReadAccountLimit<&AccountJetStreamOptions::max_ack_pending>,
     "Highest max_ack_pending of a consumer"},
    {{"cluster_traffic"},
     "system or owner",
     "",
     kNoEffect,
     [](const Entry& entry, Account&) {
       const std::string* text = entry.value.As<std::string>();
       if (text == nullptr) {
         return entry.Error("Expected either 'system' or 'owner' string value for " +
                            GoQuote(entry.key) + ", got " + entry.value.text());
       }
       if (!text->empty() && *text != "system" && *text != "owner") {
         entry.Error("Expected 'system' or 'owner' string value for " + GoQuote(entry.key) +
                     ", got " + *text);
       }
     },
     "Account that carries replication traffic"},
};

}  // namespace

std::span<const Key<JetStreamOptions>> JetStreamKeys() { return kJetStreamKeys; }
std::span<const Key<Account>> AccountJetStreamKeys() { return kAccountLimitKeys; }

void AppendJetStreamKeys(std::vector<KeyInfo>& out) {
  AppendKeys<JetStream>("jetstream", kJetStreamKeys, out);
  AppendKeys<JetStream>("jetstream.limits", kServerLimitKeys, out);
  AppendKeys<JetStream>("jetstream.limits.batch", kBatchKeys, out);
  AppendKeys<OffloadOptions>("jetstream.offload", kOffloadKeys, out);
}

void ReadJetStream(const Entry& entry, Config& config) {
  const Map* map = entry.value.map();
  JetStream block = {.enabled = true, .shards = 0};
  if (map != nullptr) {
    ReadBlock<JetStream>(kJetStreamKeys, *map, block, entry.reading);
  } else {
    block.enabled = OnOrOff(entry).value_or(false);
  }
  config.has_stream_shards = block.shards != 0;
  if (!config.has_stream_shards) block.shards = JetStream().shards;
  block.ack_fc_v2 = config.options.jetstream.ack_fc_v2;  // set by feature_flags
  config.options.jetstream = block;
}

void CheckAccountJetStream(const Entry& entry, Account& account) {
  if (const Map* map = entry.value.map()) {
    account.jetstream.emplace();
    return ReadBlock<Account>(kAccountLimitKeys, *map, account, entry.reading);
  }
  if (OnOrOff(entry).value_or(false)) account.jetstream.emplace();
}

}  // namespace martlet::config
