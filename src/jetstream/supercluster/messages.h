// What the clusters of one JetStream send each other, in the system account. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "jetstream/shared/status_note.h"
#include "jetstream/shared/stream_directory.h"

namespace martlet::jetstream {

// No client may publish on these, and they cross no leaf link.
inline constexpr std::string_view kSyncSubject = "$NRG.SUPERCLUSTER.SYNC";
inline constexpr std::string_view kCallSubject = "$NRG.SUPERCLUSTER.CALL";
inline constexpr std::string_view kUsageSubject = "$NRG.SUPERCLUSTER.USAGE";

/// For StreamDirectory::Conflicts().
struct NameQuery {
  using IsObject = void;
  uint64_t id = 0;
  StreamKey key;
  std::vector<std::string> subjects = {};

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("id", self.id);
    field("key", self.key);
    field("subjects", self.subjects);
  }
};

struct NameAnswer {
  using IsObject = void;
  uint64_t id = 0;
  std::vector<DirectoryEntry> conflicts = {};

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("id", self.id);
    field("conflicts", self.conflicts);
  }
};

/// From leader to leader. All that it says is durable at the sender. It may be lost or late.
struct SyncMessage {
  using IsObject = void;
  uint64_t serial = 0;
  ClusterRecord sender = {};
  uint64_t digest = 0;                             // of all its entries
  std::vector<DirectoryEntry> entries = {};        // changed ones, and those of the queries
  std::optional<std::vector<uint64_t>> keys = {};  // HashOfKey() of all, so that the others can go
  bool has_more = false;
  bool wants_reply = false;
  std::vector<NameQuery> queries = {};
  // The sender's copies of the other clusters.
  std::vector<ClusterRecord> others = {};  // without tags
  uint64_t mismatch = 0;                   // the serial of a message whose digest it did not reach
  std::vector<NameAnswer> answers = {};

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("serial", self.serial);
    field("sender", self.sender);
    field("digest", self.digest);
    field("entries", self.entries);
    field("keys", self.keys);
    field("has_more", self.has_more);
    field("wants_reply", self.wants_reply);
    field("queries", self.queries);
    field("others", self.others);
    field("mismatch", self.mismatch);
    field("answers", self.answers);
  }
};

/// A request that may be repeated, or its reply.
struct CallMessage {
  using IsObject = void;
  enum class Kind : uint8_t {
    kReply,
    kPing,   // every member replies
    kNames,  // of the streams with the filter in `texts`
    kInfos,  // of the streams in `texts`
    kPurge,  // deletes all streams of the account
  };
  Kind kind = Kind::kReply;
  uint64_t id = 0;
  std::string sender = {};
  std::string account = {};
  std::vector<std::string> texts = {};

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("kind", self.kind);
    field("id", self.id);
    field("sender", self.sender);
    field("account", self.account);
    field("texts", self.texts);
  }
};

/// From a leader to all servers of the other clusters: what these accounts have in its cluster.
struct UsageMessage {
  using IsObject = void;
  std::string sender = {};
  std::vector<note::AccountUsage> accounts = {};

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("sender", self.sender);
    field("accounts", self.accounts);
  }
};

/// The bytes are not trusted. Nothing: they are malformed.
std::optional<SyncMessage> ReadSyncMessage(std::string_view bytes);
std::optional<CallMessage> ReadCallMessage(std::string_view bytes);
std::optional<UsageMessage> ReadUsageMessage(std::string_view bytes);

}  // namespace martlet::jetstream
