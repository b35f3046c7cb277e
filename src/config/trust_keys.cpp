// The keys of OCSP and of proxies.
#include "auth/nkey.h"
#include "base/go_parse.h"
#include "base/go_text.h"
#include "base/text.h"
#include "config/config.h"
#include "config/keys.h"
#include "config/reading.h"

namespace martlet::config {
namespace {

using base::GoQuote;

// A number of seconds or a duration in a string. As in the reference, a negative one is ignored.
void ReadOcspSeconds(const Entry& entry, std::string_view about, nanoseconds& out) {
  nanoseconds read{-1};
  if (const int64_t* whole = entry.value.As<int64_t>()) {
    read = DurationOf(static_cast<double>(*whole));
  } else if (const double* seconds = entry.value.As<double>()) {
    read = DurationOf(*seconds);
  } else if (const std::string* text = entry.value.As<std::string>()) {
    const absl::StatusOr<nanoseconds> duration = base::ParseGoDuration(*text);
    if (!duration.ok()) entry.Error(std::string(about) + std::string(duration.status().message()));
    read = std::min(duration.value_or(read), DurationOf(1e18));
  } else {
    entry.Error(std::string(about) + "unexpected type");
  }
  if (read.count() >= 0) out = read;
}

constexpr std::string_view kPeerConversion = "error parsing tls peer config, conversion error: ";

void UnknownPeerField(const Entry& entry) {
  entry.Error("error parsing tls peer config, unknown field [" + GoQuote(entry.key) + "]");
}

void ReadClockSkew(const Entry& entry, StaplingOptions& stapling) {
  const std::string about = "error parsing ocsp allowed_clockskew";
  std::optional<nanoseconds> skew;
  if (const int64_t* seconds = entry.value.As<int64_t>()) {
    skew = DurationOf(static_cast<double>(*seconds));
  } else if (entry.value.As<std::string>() != nullptr) {
    skew = entry.DurationText(about);
  } else {
    entry.Error(about + ": unsupported type " + TypeOf(entry));
  }
  if (!skew) return;
  if (skew->count() < 0 || *skew > std::chrono::minutes(5)) {
    return entry.Error(about + ": " + base::GoDuration(*skew) + " is not between 0 and 5m0s");
  }
  stapling.allowed_clock_skew = *skew;
}

}  // namespace

void ReadOcspPeer(const Entry& entry, Tls& tls) {
  OcspPeerOptions& peer = tls.ocsp_peer;
  if (const bool* on = entry.value.As<bool>()) {
    peer.verify = *on;
    return;
  }
  const Map* map = entry.value.map();
  if (map == nullptr) {
    return entry.Error("error parsing ocsp peer config: unsupported type map[string]interface {}");
  }
  for (const Map::Entry& pair : map->entries()) {
    const Entry one{pair.key, pair.value, entry.reading};
    const std::string key = base::Lower(pair.key);
    bool* const on = key == "verify"                      ? &peer.verify
                     : key == "warn_only"                 ? &peer.warn_only
                     : key == "unknown_is_good"           ? &peer.unknown_is_good
                     : key == "allow_when_ca_unreachable" ? &peer.allow_when_unreachable
                                                          : nullptr;
    if (on != nullptr && pair.value.As<bool>() != nullptr) {
      *on = *pair.value.As<bool>();
    } else if (key == "allowed_clockskew") {
      // The reference hides what is wrong with a text here, and only here.
      const std::string* text = pair.value.As<std::string>();
      if (text != nullptr && !base::ParseGoDuration(*text).ok()) {
        one.Error(std::string(kPeerConversion) + "unexpected type");
      } else {
        ReadOcspSeconds(one, kPeerConversion, peer.allowed_clock_skew);
      }
    } else if (key == "ca_timeout") {
      ReadOcspSeconds(one, kPeerConversion, peer.timeout);
      if (peer.timeout.count() == 0) peer.timeout = OcspPeerOptions().timeout;
    } else if (key == "cache_ttl_when_next_update_unset") {
      ReadOcspSeconds(one, kPeerConversion, peer.default_lifetime);
    } else {
      UnknownPeerField(one);
    }
  }
  if (map->Find("verify") == nullptr && !peer.verify)
    entry.Ignored("has no effect without verify: true");
}

void ReadOcsp(const Entry& entry, Config& config) {
  using enum StaplingOptions::Mode;
  const std::string about = "error parsing ocsp config: unsupported ";
  StaplingOptions& stapling = config.options.stapling;
  if (const bool* on = entry.value.As<bool>()) {
    stapling.mode = *on ? kAuto : kNever;
    return;
  }
  const Map* map = entry.value.map();
  if (map == nullptr) return entry.Error(about + "type " + TypeOf(entry));
  for (const Map::Entry& pair : map->entries()) {
    const Entry one{pair.key, pair.value, entry.reading};
    if (pair.key == "mode") {
      const std::string* mode = one.String();
      if (mode == nullptr) continue;
      const std::string lower = base::Lower(*mode);
      if (lower != "always" && lower != "must" && lower != "never" && lower != "auto") {
        one.Error(about + "ocsp mode string");
      }
      stapling.mode = lower == "always"  ? kAlways
                      : lower == "must"  ? kMust
                      : lower == "never" ? kNever
                                         : kAuto;
    } else if (pair.key == "urls") {
      one.WrongType("[]string");  // the reference never gets that type from a file
    } else if (pair.key == "url") {
      ReadInto(one, stapling.responder);
    } else if (pair.key == "allowed_clockskew") {
      ReadClockSkew(one, stapling);
    } else {
      one.Error(about + "field string");
    }
  }
}

void ReadOcspCache(const Entry& entry, Config& config) {
  const std::string about = "error parsing OCSP peer cache config, ";
  OcspCacheOptions& cache = config.options.ocsp_cache;
  if (const bool* on = entry.value.As<bool>()) {
    cache.enabled = *on;
    return;
  }
  const Map* map = entry.value.map();
  if (map == nullptr) {
    return entry.Error("error parsing tags: unsupported type " + TypeOf(entry));
  }
  for (const Map::Entry& pair : map->entries()) {
    const Entry one{pair.key, pair.value, entry.reading};
    const std::string key = base::Lower(pair.key);
    const std::string* text = pair.value.As<std::string>();
    if (key == "save_interval" || (key == "local_store" && text != nullptr)) {
      nanoseconds unused{0};
      if (key == "save_interval") ReadOcspSeconds(one, about + "conversion error: ", unused);
      config.ocsp_store_needs.push_back({pair.value.where, pair.key, "an OCSP cache on disk"});
    } else if (key == "type" && text != nullptr) {
      const std::string lower = base::Lower(*text);
      if (lower != "none" && lower != "local") one.Error(about + "unknown type [" + *text + "]");
      cache.enabled = lower == "local";
    } else if (key == "preserve_revoked" && pair.value.As<bool>() != nullptr) {
      cache.preserve_revoked = *pair.value.As<bool>();
    } else {
      one.Error(about + "unknown field [" + GoQuote(pair.key) + "]");
    }
  }
}

void ReadProxies(const Entry& entry, Config& config) {
  const Map* map = entry.value.map();
  if (map == nullptr) {
    return entry.Error("expected proxies to be a map/struct, got " + TypeOf(entry));
  }
  using Trusted = std::vector<std::string>;
  static constexpr Key<Trusted> kProxyKeys[] = {
      {{"key", "public_key"},
       "string",
       "",
       kHot,
       [](const Entry& one, Trusted& trusted) {
         const std::string* text = one.String();
         if (text == nullptr) return;
         if (one.NeedsPostQuantum(*text)) return;
         if (!auth::DecodePublicKey(*text)) return one.Error("invalid proxy key " + GoQuote(*text));
         trusted.push_back(*text);
       },
       "Public key of a proxy"},
  };
  static constexpr Key<Trusted> kKeys[] = {
      {{"trusted"},
       "array of maps",
       "",
       kHot,
       [](const Entry& one, Trusted& trusted) {
         const Array* list = one.value.array();
         if (list == nullptr) {
           return one.Error("expected proxies' trusted field to be an array, got " + TypeOf(one));
         }
         for (const Value& element : *list) {
           if (const Map* proxy = element.map()) {
             ReadBlock<Trusted>(kProxyKeys, *proxy, trusted, one.reading);
           } else {
             one.reading.problems.Error(element.where,
                                        "expected proxies' trusted entry to be a map/struct, got " +
                                            std::string(element.type_name()));
           }
         }
       },
       "Keys of those that are trusted"},
  };
  ReadBlock<Trusted>(kKeys, *map, config.trusted_proxies, entry.reading);
}

}  // namespace martlet::config
