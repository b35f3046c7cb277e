// Which objects a stream has in the bucket. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace martlet::jetstream {

/// The messages that a range of sequences had at its upload.
struct OffloadObject {
  using IsObject = void;
  uint64_t first = 0;
  uint64_t last = 0;
  uint64_t id = 0;  // random, so that no name is used twice
  uint64_t messages = 0;
  uint64_t bytes = 0;
  uint64_t index_bytes = 0;  // at its end
  bool has_erased = false;   // so it must be written anew
  std::string key = {};      // 32 bytes, for AES-256; empty: it has that of its folder
  /// The file that tells which of its messages are `left`. 0: it has none.
  uint64_t removals_id = 0;
  uint64_t left = 0;
  bool has_lost = false;  // the store lacks messages of it that were never removed

  /// At the last record of its removals.
  uint64_t recorded_messages() const { return removals_id == 0 ? messages : left; }

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("first", self.first);
    field("last", self.last);
    field("id", self.id);
    field("messages", self.messages);
    field("bytes", self.bytes);
    field("index_bytes", self.index_bytes);
    field("has_erased", self.has_erased);
    field.Optional("key", self.key);
    field.Optional("removals_id", self.removals_id);
    field.Optional("left", self.left);
    field.Optional("has_lost", self.has_lost);
  }
};

/// What a store knows of the manifest in its folder. A *generation* is one version of that, and is
/// known by a random token.
struct ManifestRecord {
  using IsObject = void;
  uint64_t owner = 0;    // random, 31 bits; the upper half of the id of each upload
  uint64_t written = 0;  // the token that the bucket is known to have had; 0: none yet
  uint64_t number = 0;   // of that generation
  uint64_t next = 0;     // the token that this store writes next; 0: it has no change to write
  uint64_t published_up_to = 0;  // the last sequence of any object in a written generation

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("owner", self.owner);
    field("written", self.written);
    field("number", self.number);
    field("next", self.next);
    field("published_up_to", self.published_up_to);
  }
};

/// A stream's place in the bucket.
struct OffloadFolder {
  using IsObject = void;
  std::string name;  // random; empty: it has none
  std::string key;   // of its objects, in hexadecimal
  /// The files `claim-ID` that this stream may have written before it had a manifest. A new folder
  /// gets one that is never written, because the stored form requires it.
  std::vector<uint64_t> claims = {};
  uint64_t recall = 0;  // the id of the one under way
  /// A leader whose store has changed its key sets this for good: whoever had the old key may know
  /// `key`, so each new object gets its own. It needs store format 10.
  bool has_object_keys = false;
  uint64_t first_sequence = 0;  // all messages before it are removed
  /// Nothing: it has the layout of 0.3.0, and is only read until the ManifestKeeper converts it.
  std::optional<ManifestRecord> manifest = {};

  uint64_t next_token() const { return manifest ? manifest->next : 0; }

  /// The name becomes part of a path.
  bool is_valid() const {
    return name.find_first_not_of("0123456789abcdef") == name.npos &&
           name.empty() == claims.empty();
  }

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("name", self.name);
    field("key", self.key);
    field("claims", self.claims);
    field("recall", self.recall);
    field.Optional("object_keys", self.has_object_keys);
    field.Optional("first_seq", self.first_sequence);
    field.Optional("manifest", self.manifest);
  }
};

/// Part of an entry.
struct OffloadChange {
  using IsObject = void;
  OffloadFolder folder;                // without a name, all objects go
  std::vector<uint64_t> dropped = {};  // ids
  std::vector<OffloadObject> added = {};
  int64_t time_ns = 0;
  // These change OffloadRecord::removals, which also gets the files of the dropped objects.
  std::vector<std::string> abandoned = {};  // own uploads that nothing will ever use
  std::vector<std::string> deleted = {};
  bool forgets_removals = false;

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("folder", self.folder);
    field("dropped", self.dropped);
    field("added", self.added);
    field("time", self.time_ns);
    field("abandoned", self.abandoned);
    field("deleted", self.deleted);
    field("forgets_removals", self.forgets_removals);
  }
};

/// Part of a stream's checkpoint. It needs store format 9.
struct OffloadRecord {
  using IsObject = void;
  OffloadFolder folder;
  std::string objects;  // as in wire.h and in Base64, since each checkpoint has thousands
  uint64_t store = 0;   // the one that may own the folder: see ShardOffload::StoreIdentity()
  std::vector<std::string> removals = {};  // sorted; no other file may be deleted

  template <class F, class Self>
  static void Fields(F& field, Self& self) {
    field("folder", self.folder);
    field("objects", self.objects);
    field("store", self.store);
    field.Optional("removals", self.removals);
  }
};

/// Ownership: that of a ReplicaStore, or else of a StreamStorage.
class OffloadState {
 public:
  OffloadState() = default;
  explicit OffloadState(std::optional<OffloadRecord> record);

  bool empty() const { return folder().name.empty(); }
  /// Its list could not be read, so nothing may be changed or deleted.
  bool is_malformed() const { return is_malformed_; }
  const OffloadFolder& folder() const { return record_.folder; }
  uint64_t store() const { return record_.store; }
  const std::vector<std::string>& removals() const { return record_.removals; }
  /// In order, and without overlaps.
  const std::vector<OffloadObject>& objects() const { return objects_; }
  uint64_t up_to() const { return objects_.empty() ? 0 : objects_.back().last; }
  /// See ManifestRecord. Without a manifest, each recorded object counts as published.
  uint64_t published_up_to() const {
    return folder().manifest ? folder().manifest->published_up_to : up_to();
  }
  /// Null: none covers the sequence.
  const OffloadObject* Find(uint64_t sequence) const;
  /// How often Apply() was called.
  uint64_t changes() const { return changes_; }
  bool has_erased() const { return has_erased_; }

  /// `store` is this one. A change that is not `recent` may come from the log of a copied store.
  void Apply(const OffloadChange& change, uint64_t store, bool is_recent);
  void OnErased(uint64_t sequence);
  /// Makes this store count as a copy, for the sake of stores that the stream has left behind.
  void LeaveClaims() { record_.store = 1; }

  std::optional<OffloadRecord> Record() const;
  bool is_saved() const { return is_saved_; }
  /// Blocks may lose their bodies up to here.
  uint64_t saved_up_to() const { return std::min(saved_up_to_, published_up_to()); }
  void OnSaved();
  /// It has not come from a durable checkpoint.
  void MarkUnsaved();

 private:
  void UpdateRemovals(const OffloadChange& change, const std::vector<std::string>& dropped);
  void OnListChanged();

  OffloadRecord record_;
  std::vector<OffloadObject> objects_;
  uint64_t changes_ = 0;
  uint64_t saved_up_to_ = 0;
  bool is_saved_ = true;
  bool has_erased_ = false;
  bool is_malformed_ = false;
};

}  // namespace martlet::jetstream
