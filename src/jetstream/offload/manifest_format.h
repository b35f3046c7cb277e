// The bytes of a folder's manifest, and who owns the folder. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "jetstream/offload/offload_state.h"
#include "store/sequence_ranges.h"

namespace martlet::jetstream {

/// The file `manifest`, as JSON. It has the latest changes, and names the head before those.
struct ManifestHead {
  using IsObject = void;
  static constexpr uint64_t kLayout = 1;

  uint64_t layout = kLayout;
  std::string account = {};
  std::string stream = {};
  int64_t created_ns = 0;
  std::string server = {};
  int64_t written_ns = 0;
  uint64_t token = 0;
  bool is_granted = false;  // an operator or a conversion has set the token
  bool is_removed = false;  // for good: anybody may delete all files of the folder
  uint64_t owner = 0;
  uint64_t number = 0;
  uint64_t objects = 0;
  uint64_t bytes = 0;
  uint64_t first_sequence = 0;
  uint64_t last_sequence = 0;
  uint64_t base = 0;          // the number of the last head that was written with all objects
  uint64_t changed_rows = 0;  // since then
  std::string previous = {};  // the name of a part
  std::string content = {};   // a ManifestContent, under the folder's key
  std::string keys = {};      // of the folder and of those objects, under the operator's key

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("layout", self.layout);
    field("account", self.account);
    field("stream", self.stream);
    field("created", self.created_ns);
    field("server", self.server);
    field("written", self.written_ns);
    field("token", self.token);
    field.Optional("granted", self.is_granted);
    field.Optional("removed", self.is_removed);
    field("owner", self.owner);
    field("number", self.number);
    field("objects", self.objects);
    field("bytes", self.bytes);
    field("first_seq", self.first_sequence);
    field("last_seq", self.last_sequence);
    field("base", self.base);
    field("changed_rows", self.changed_rows);
    field.Optional("previous", self.previous);
    field("content", self.content);
    field.Optional("keys", self.keys);
  }
};

/// The changes since the previous part. The dropped objects go first.
struct ManifestContent {
  using IsObject = void;
  std::string config;  // of the stream, as JSON
  std::vector<uint64_t> dropped = {};
  std::vector<OffloadObject> added = {};

  /// Makes it the result of both.
  void Append(const ManifestContent& later);
  size_t rows() const { return dropped.size() + added.size(); }

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("config", self.config);
    field("dropped", self.dropped);
    field("added", self.added);
  }
};

struct FolderSecrets {
  std::string folder;
  std::string key;           // see OffloadFolder; empty: it is to be unwrapped
  std::string wrapping_key;  // empty: the operator has no key
};

/// From `jetstream.key`. That may be a password, so this takes about 0.1 s.
std::string DeriveWrappingKey(std::string_view operator_key, std::string_view folder);

std::string WriteHead(const ManifestHead& head);
/// Nothing: it is damaged, or of a later release.
std::optional<ManifestHead> ParseHead(std::string_view text);

/// Call it when the head has its other members. False: a key is invalid.
bool SealContent(ManifestContent content, const FolderSecrets& secrets, ManifestHead& head);
/// Whether the operator's key opens it. It sets `secrets.key`.
bool UnwrapFolderKey(const ManifestHead& head, FolderSecrets& secrets);
/// Nothing: the head was changed, or a key is missing that one of its objects needs.
std::optional<ManifestContent> OpenContent(const ManifestHead& head, const FolderSecrets& secrets);
/// The objects in order. Nothing: they overlap, or are otherwise invalid.
std::optional<std::vector<OffloadObject>> ObjectsOf(ManifestContent all);

/// The file that RemovalsName() names has the ranges that are left.
std::optional<std::string> SealRemovals(const std::string& key, const OffloadObject& object,
                                        std::span<const store::SequenceRange> left);
std::optional<std::vector<store::SequenceRange>> OpenRemovals(const std::string& key,
                                                              const OffloadObject& object,
                                                              std::string_view sealed);

/// Whether the store that has recorded `own` may change the folder. `head` is null if there is
/// none. A generation that it has not recorded means that another copy of it has written.
bool OwnsFolder(const ManifestRecord& own, const ManifestHead* head);
/// Whether the head's objects descend from those that the store has published, so that equal
/// sequences are equal messages.
bool IsSuccessor(const ManifestRecord& own, const ManifestHead& head);

}  // namespace martlet::jetstream
