// Converts values to settings. The tables of keys consist of these parts.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <martlet/options.h>

#include "base/text.h"
#include "config/blocks.h"
#include "config/environment.h"
#include "config/problems.h"
#include "config/value.h"

namespace martlet::config {

struct Config;

/// The state that all keys of a configuration share while it is read.
struct Reading {
  Problems& problems;
  Environment& environment;
  Config& config;

  /// A key that is being read.
  struct Step {
    std::string_view name;  // the preferred one
    const Map* block;       // in which it stands
  };
  std::vector<Step> path = {};  // from the top level inwards
  std::vector<Location> accounts_without_users = {};
};

/// One `key: value` to be read.
struct Entry {
  std::string_view key;  // as written in the file
  const Value& value;
  Reading& reading;

  void Error(std::string text) const { reading.problems.Error(value.where, std::move(text)); }
  void WarnOfUse(std::string_view reason) const {
    reading.problems.WarnOfUse(value.where, key, reason);
  }
  /// Reports a wrong type in the words of the reference, which come from a Go type assertion.
  void WrongType(std::string_view wanted) const;
  /// Warns in the log that the key is accepted, but not applied as written.
  void Ignored(std::string_view why = "has no effect in Martlet") const;
  /// Reports a feature that this release lacks. A server does not start with such a key.
  void Needs(std::string_view feature) const;
  /// Returns whether `text` is a post-quantum nkey, after reporting that as a missing feature.
  bool NeedsPostQuantum(std::string_view text) const;
  /// Like Needs() for a whole block, after it was read. `needs_before` is the number of the
  /// configuration's needs before the block. If `asks` is false, the block requests nothing (for
  /// example, it has no port), and its keys are not reported either.
  void BlockNeeds(std::string_view feature, bool asks, size_t needs_before) const;

  /// Returns a text, or a number from the environment in its original spelling. Returns null for
  /// all others.
  const std::string* Text() const;
  /// Returns the value, or null after WrongType().
  const std::string* String() const {
    const std::string* text = Text();
    return text != nullptr ? text : Expect<std::string>("string");
  }
  const bool* Bool() const { return Expect<bool>("bool"); }
  const int64_t* Integer() const { return Expect<int64_t>("int64"); }
  const Array* List() const;
  const Map* Block() const;

  /// Reads a string in Go's format, or an integer of seconds with a warning. Returns nothing after
  /// an error.
  std::optional<nanoseconds> Duration(std::string_view field) const;
  /// Reads only a string in Go's format. `what` precedes the error: "error parsing x".
  std::optional<nanoseconds> DurationText(std::string_view what) const;
  /// Reads seconds as a number, or a string with a duration. `context` is, for example,
  /// "authorization config".
  std::optional<double> Seconds(std::string_view context) const;
  /// Reads a string or an array of strings.
  std::vector<std::string> Strings(std::string_view field) const;
  std::optional<Listen> HostAndPort() const;

 private:
  template <class T>
  const T* Expect(std::string_view type) const {
    const T* data = value.As<T>();
    if (data == nullptr) WrongType(type);
    return data;
  }
};

/// The name of its type in the reference's errors.
inline std::string TypeOf(const Entry& entry) { return std::string(entry.value.type_name()); }

/// When a new value takes effect.
enum class Reload : uint8_t {
  kHot,
  kRestart,
  kIncreaseOnly,  // a reload can raise a limit that is set; other changes need a restart
  kNoEffect,      // never: it tunes a part of nats-server that this server lacks. Logs a warning.
  kUnsupported,   // never: a value that requests the feature prevents the start
};
using enum Reload;

/// How a reload finds and reports a change of a key.
struct Setting {
  /// Changes are logged, and refused, in ascending order: that of the members of the reference's
  /// Options.
  int order = 0;
  std::string_view option;  // its name there: "MaxPayload"
  /// The value in effect. Null: the key has no effect, or the text of another key covers it.
  std::string (*text)(const Options&) = nullptr;
  /// The log line after "Reloaded: ", with "%" for the new value. Null: "key = value". Empty: none,
  /// because the control shard writes it.
  const char* line = nullptr;
  std::string_view name = {};  // empty: that of the key
  /// A change shows not even a digest, with which a reader of the log could test guesses.
  bool secret = false;
  /// For a key of which a reload applies only some changes. Takes both texts, and returns what
  /// follows "config reload not supported for ", or an empty text.
  std::string (*refusal)(const std::string& before, const std::string& after) = nullptr;
};
/// The order of the keys that only Martlet has: after all others, as they stand in the table.
inline constexpr int kLast = 10'000;

/// A row in the table of a block: all there is to say about one key. The reader, `-t`, the plan of
/// a reload, `martlet config explain`, the man page and docs/configuration-keys.md come from these
/// tables.
template <class Block>
struct Key {
  std::array<std::string_view, 6> names;  // the first is the preferred one
  std::string_view type;
  std::string_view default_value;
  Reload reload;
  void (*read)(const Entry&, Block&);
  std::string_view help;
  Setting setting = {};
  Setting second_setting = {};  // where the reference has two options for the key
};

template <class Block>
const Key<Block>* FindKey(std::span<const Key<Block>> keys, std::string_view name) {
  const std::string lower = base::Lower(name);
  for (const Key<Block>& key : keys) {
    for (const std::string_view known : key.names) {
      if (!known.empty() && known == lower) return &key;
    }
  }
  return nullptr;
}

template <class Block>
std::vector<std::string_view> NamesOf(std::span<const Key<Block>> keys) {
  std::vector<std::string_view> names;
  for (const Key<Block>& key : keys) {
    for (const std::string_view name : key.names) {
      if (!name.empty()) names.push_back(name);
    }
  }
  return names;
}

/// Reports a key that is in no table.
using UnknownKey = void (*)(const Entry&, const std::vector<std::string_view>& known);
void UnknownField(const Entry& entry, const std::vector<std::string_view>& known);

/// Reports an error if the entry must not be empty and is: see empty_values.h.
/// REQUIRES: the reading's path ends with this entry.
void RefuseIfEmpty(const Entry& entry);

/// Reads every entry of a map according to the table.
template <class Block>
void ReadBlock(std::type_identity_t<std::span<const Key<Block>>> keys, const Map& map, Block& block,
               Reading& reading, UnknownKey unknown = &UnknownField) {
  for (const Map::Entry& pair : map.entries()) {
    const Entry entry{pair.key, pair.value, reading};
    if (const Key<Block>* key = FindKey<Block>(keys, pair.key)) {
      reading.path.push_back({key->names[0], &map});
      RefuseIfEmpty(entry);
      key->read(entry, block);
      reading.path.pop_back();
      if (key->reload == kNoEffect) entry.Ignored();
    } else if (!pair.value.used_as_variable) {
      unknown(entry, NamesOf<Block>(keys));
    }
  }
}

// The usual ways to read a value. A row combines one of them with the member that it sets.

inline void ReadInto(const Entry& entry, std::string& out) {
  if (const std::string* text = entry.String()) out = *text;
}
inline void ReadInto(const Entry& entry, bool& out) {
  if (const bool* truth = entry.Bool()) out = *truth;
}
inline void ReadInto(const Entry& entry, int64_t& out) {
  if (const int64_t* number = entry.Integer()) out = *number;
}
void ReadInto(const Entry& entry, int& out);
/// Converts seconds. Values above a century are reduced to one.
inline nanoseconds DurationOf(double seconds) {
  constexpr double kSecondsMax = 100.0 * 366 * 24 * 3600;
  return std::chrono::duration_cast<nanoseconds>(
      std::chrono::duration<double>(std::clamp(seconds, -kSecondsMax, kSecondsMax)));
}

template <auto kMember, class Block>
void Read(const Entry& entry, Block& block) {
  ReadInto(entry, block.*kMember);
}
/// For values that are checked, but have no effect on this server.
template <class T, class Block>
void ReadOnly(const Entry& entry, Block&) {
  T unused{};
  ReadInto(entry, unused);
}
template <auto kMember, class Block>
void ReadDuration(const Entry& entry, Block& block) {
  if (const auto duration = entry.Duration(base::Lower(entry.key))) block.*kMember = *duration;
}
template <auto kMember, class Block>
void ReadListen(const Entry& entry, Block& block) {
  if (const std::optional<Listen> listen = entry.HostAndPort()) block.*kMember = *listen;
}
template <auto kListen, class Block>
void ReadHost(const Entry& entry, Block& block) {
  ReadInto(entry, (block.*kListen).host);
}
template <auto kListen, class Block>
void ReadPort(const Entry& entry, Block& block) {
  int port = 0;
  ReadInto(entry, port);
  (block.*kListen).port = port;
}
/// "default", "close" or "retry".
void ReadWriteTimeout(const Entry& entry, std::string& out);
template <auto kMember, class Block>
void ReadWriteTimeoutOf(const Entry& entry, Block& block) {
  ReadWriteTimeout(entry, block.*kMember);
}

// Blocks that occur in several others. Each function reads the entry's value, and returns false if
// it is not usable.

bool ReadTls(const Entry& entry, bool of_clients, Tls& tls);
bool ReadAuthorization(const Entry& entry, Authorization& out);
/// For servers, which have one user. `block` begins the errors: "Cluster".
bool ReadSingleUser(const Entry& entry, const std::string& block, Authorization& auth);
/// Reads the name of a cluster. `kind` is that of the block.
void ReadNameOf(const Entry& entry, std::string_view kind, std::string& out);
void ReadSimpleAuthorization(const Entry& entry, Authorization& out);
bool ReadPermissions(const Entry& entry, Permissions& out);
bool ReadUsers(const Entry& entry, std::vector<User>& users, std::vector<User>& nkeys);
bool ReadCompression(const Entry& entry, std::string_view mode_for_on, Compression& out);
void ReadLeafCompression(const Entry& entry, std::string& mode,
                         std::vector<nanoseconds>& rtt_thresholds);
/// The name that servers exchange, for each spelling that the reference accepts. Validate() refuses
/// the others.
std::string CompressionName(const std::string& written, std::string_view mode_for_on);
bool IsCompressionName(std::string_view mode);
std::optional<base::Url> ReadUrl(const Entry& entry, std::string_view text, std::string_view kind);
/// Reads an array of URLs. Returns nothing if one is wrong.
std::optional<std::vector<base::Url>> ReadUrls(const Entry& entry, std::string_view kind);
/// Reads a subject or an array of subjects, each followed by a queue group if that is allowed.
std::optional<std::vector<std::string>> ReadSubjects(const Entry& entry, bool with_queues);
/// As the reference's IsValidSubject: no blank, no empty token, `>` only as the last token.
bool IsValidSubject(std::string_view subject);
/// Returns the fault of the first invalid subject, or an empty text.
std::string CheckSubjects(const std::vector<std::string>& subjects, bool with_queues);
/// The same for the permissions of routes.
std::string CheckClusterPermissions(const Permissions& permissions);
void ReadMappings(const Entry& entry, std::string_view account, std::vector<MappingOptions>& out);
void ReadAccounts(const Entry& entry, Config& config);
void ReadTopAuthorization(const Entry& entry, Config& config);
void ReadCluster(const Entry& entry, Config& config);
void ReadGateway(const Entry& entry, Config& config);
void ReadLeafNodes(const Entry& entry, Config& config);
void ReadRemotes(const Entry& entry, LeafOptions& leaf);
void ReadJetStream(const Entry& entry, Config& config);
void ReadWebsocket(const Entry& entry, Config& config);
void ReadUnixSocket(const Entry& entry, Config& config);
void ReadMqtt(const Entry& entry, Config& config);
void ReadOcsp(const Entry& entry, Config& config);
void ReadOcspCache(const Entry& entry, Config& config);
void ReadOcspPeer(const Entry& entry, Tls& tls);
void ReadOperators(const Entry& entry, Config& config);
void ReadResolver(const Entry& entry, Config& config);
void ReadResolverTls(const Entry& entry, Config& config);
void ReadResolverPreload(const Entry& entry, Config& config);
void ReadPinnedAccounts(const Entry& entry, Config& config);
void ReadTrustedKeys(const Entry& entry, Config& config);
void ReadProxies(const Entry& entry, Config& config);

}  // namespace martlet::config
