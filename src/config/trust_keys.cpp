// The keys of OCSP and of proxies.
#include "auth/nkey.h"
#include "base/go_parse.h"
#include "base/go_text.h"
#include "config/config.h"
#include "config/keys.h"
#include "config/reading.h"

namespace martlet::config {
namespace {

using base::GoQuote;

// A number of seconds or a duration in a string.
void CheckOcspSeconds(const Entry& entry, std::string_view about) {
  if (entry.value.As<int64_t>() != nullptr || entry.value.As<double>() != nullptr) return;
  const std::string* text = entry.value.As<std::string>();
  if (text == nullptr) return entry.Error(std::string(about) + "unexpected type");
  const absl::StatusOr<nanoseconds> duration = base::ParseGoDuration(*text);
  if (!duration.ok()) entry.Error(std::string(about) + std::string(duration.status().message()));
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

bool CheckOcspPeer(const Entry& entry) {
  if (entry.value.As<bool>() != nullptr) return true;
  const Map* map = entry.value.map();
  if (map == nullptr) {
    entry.Error("error parsing ocsp peer config: unsupported type map[string]interface {}");
    return false;
  }
  for (const Map::Entry& pair : map->entries()) {
    const Entry one{pair.key, pair.value, entry.reading};
    const std::string key = LowerCase(pair.key);
    if (key == "verify" || key == "warn_only" || key == "unknown_is_good" ||
        key == "allow_when_ca_unreachable") {
      if (pair.value.As<bool>() == nullptr) UnknownPeerField(one);
    } else if (key == "allowed_clockskew") {
      // The reference hides what is wrong with a text here, and only here.
      const std::string* text = pair.value.As<std::string>();
      if (text != nullptr && !base::ParseGoDuration(*text).ok()) {
        one.Error(std::string(kPeerConversion) + "unexpected type");
      } else {
        CheckOcspSeconds(one, kPeerConversion);
      }
    } else if (key == "ca_timeout" || key == "cache_ttl_when_next_update_unset") {
      CheckOcspSeconds(one, kPeerConversion);
    } else {
      UnknownPeerField(one);
    }
  }
  return true;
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
      const std::string lower = LowerCase(*mode);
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

void ReadOcspCache(const Entry& entry, Config&) {
  const std::string about = "error parsing OCSP peer cache config, ";
  if (entry.value.As<bool>() != nullptr) return;
  const Map* map = entry.value.map();
  if (map == nullptr) {
    return entry.Error("error parsing tags: unsupported type " + TypeOf(entry));
  }
  for (const Map::Entry& pair : map->entries()) {
    const Entry one{pair.key, pair.value, entry.reading};
    const std::string key = LowerCase(pair.key);
    const std::string* text = pair.value.As<std::string>();
    const bool is_bool = pair.value.As<bool>() != nullptr;
    if (key == "save_interval") {
      CheckOcspSeconds(one, about + "conversion error: ");
    } else if (key == "type" && text != nullptr) {
      const std::string lower = LowerCase(*text);
      if (lower != "none" && lower != "local") one.Error(about + "unknown type [" + *text + "]");
    } else if (!((key == "local_store" && text != nullptr) ||
                 (key == "preserve_revoked" && is_bool))) {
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
