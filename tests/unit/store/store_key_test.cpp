#include "store/store_key.h"

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "simulated_disk.h"
#include "store/checkpoint.h"
#include "store/cipher.h"
#include "store/store_format.h"

namespace martlet::store {
namespace {

absl::StatusOr<KeyChange> StartWith(Disk& disk, std::string_view key,
                                    std::string_view previous = {},
                                    Algorithm algorithm = Algorithm::kChaCha20Poly1305) {
  disk.set_cipher(nullptr);
  return UnlockStore(
      disk, {.key = key, .previous_key = previous, .algorithm = algorithm, .rounds = 2}, false);
}

std::string SealedBy(const Disk& disk) {
  std::string sealed = "text";
  disk.cipher()->Seal("context", sealed);
  return sealed;
}

bool OpensWith(const Disk& disk, std::string_view sealed, std::string_view context = "context") {
  std::string text;
  return disk.cipher()->Open(context, sealed, text) && text == "text";
}

TEST(StoreKey, NoKeyWritesNothing) {
  SimulatedDisk disk(1);
  EXPECT_EQ(*StartWith(disk, ""), KeyChange::kNone);
  EXPECT_EQ(disk.cipher(), nullptr);
  EXPECT_TRUE(disk.Files().empty());
}

TEST(StoreKey, AWrongOrMissingKeyChangesNothing) {
  SimulatedDisk disk(1);
  EXPECT_EQ(*StartWith(disk, "one"), KeyChange::kCreated);
  const uint64_t written = disk.written();
  EXPECT_TRUE(absl::IsFailedPrecondition(StartWith(disk, "").status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(StartWith(disk, "", "one").status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(StartWith(disk, "two", "three").status()));
  EXPECT_EQ(disk.cipher(), nullptr);
  EXPECT_EQ(*StartWith(disk, "one", "zero"), KeyChange::kNone);
  EXPECT_EQ(disk.written(), written);
}

TEST(StoreKey, ADamagedCopyIsRepairedAndALostKeyIsNotReplaced) {
  SimulatedDisk disk(1);
  ASSERT_TRUE(StartWith(disk, "one").ok());
  for (const char* const path : {"keys/store.a", "keys/store.b"}) {
    disk.Flip(path);
    ASSERT_EQ(*StartWith(disk, "one"), KeyChange::kNone);
  }
  for (const char* const path : {"keys/store.a", "keys/store.b"}) disk.Flip(path);
  EXPECT_TRUE(absl::IsFailedPrecondition(StartWith(disk, "one").status()));
  for (const char* const path : {"keys/store.a", "keys/store.b"}) disk.Remove(path);
  EXPECT_TRUE(absl::IsFailedPrecondition(UnlockStore(disk, {.key = "one"}, true).status()));
}

TEST(StoreKey, CreationAndRotationSurviveEveryCrash) {
  for (int64_t round = 0; round < 400; ++round) {
    SimulatedDisk disk(static_cast<uint64_t>(round) + 1);
    const auto crash_during = [&](std::string_view key, std::string_view previous) {
      disk.FailAfter(round / 2 % 40);
      (void)StartWith(disk, key, previous, Algorithm::kAes256Gcm);
      disk.Crash();
      disk.Heal();
    };
    crash_during("one", "");
    ASSERT_TRUE(StartWith(disk, "one").ok()) << round;
    const std::string sealed = SealedBy(disk);
    crash_during("two", "one");
    ASSERT_TRUE(StartWith(disk, "two", "one", Algorithm::kAes256Gcm).ok()) << round;
    const std::string newer = SealedBy(disk);
    disk.Crash();
    // Either file alone has the new key and not the old one.
    disk.Remove(round % 2 == 0 ? "keys/store.a" : "keys/store.b");
    ASSERT_FALSE(StartWith(disk, "one").ok()) << round;
    ASSERT_TRUE(StartWith(disk, "two", "", Algorithm::kAes256Gcm).ok()) << round;
    ASSERT_TRUE(OpensWith(disk, sealed) && OpensWith(disk, newer));
    ASSERT_TRUE(disk.cipher()->has_older_keys());
    ASSERT_EQ(ReadFormat(disk), Format::kDataKeys);
  }
}

TEST(StoreKey, TheOldKeyWithItsFileOpensNothingNew) {
  SimulatedDisk disk(1);
  ASSERT_TRUE(StartWith(disk, "0").ok());
  std::vector<std::string> sealed = {SealedBy(disk)};
  // More keys than the last byte can number.
  for (int key = 1; key < 140; ++key) {
    SimulatedDisk thief(1);
    ShareKey(disk, thief);
    ASSERT_EQ(*StartWith(disk, std::to_string(key), std::to_string(key - 1)), KeyChange::kRotated);
    ASSERT_TRUE(OpensWith(thief, sealed.back()));
    ASSERT_FALSE(OpensWith(thief, sealed.emplace_back(SealedBy(disk))));
  }
  EXPECT_EQ(ReadFormat(disk), Format::kDataKeys);
  ASSERT_EQ(*StartWith(disk, "139", "138", Algorithm::kAes256Gcm), KeyChange::kNone);
  SimulatedDisk other(1);
  ShareKey(disk, other);
  for (const std::string& one : sealed) EXPECT_TRUE(OpensWith(other, one));
}

TEST(StoreKey, AKeyFileFromBeforeARotationIsRefused) {
  SimulatedDisk disk(1);
  ASSERT_TRUE(StartWith(disk, "one").ok());
  std::string old;
  ASSERT_TRUE(Checkpoint(disk, kKeyCheckpoint).Load(old));
  ASSERT_TRUE(StartWith(disk, "two", "one").ok());
  disk.set_cipher(nullptr);
  for (const char* const path : {"keys/store.a", "keys/store.b"}) disk.Remove(path);
  ASSERT_TRUE(Checkpoint(disk, kKeyCheckpoint).SaveTwice(old));
  const uint64_t written = disk.written();
  EXPECT_TRUE(absl::IsFailedPrecondition(StartWith(disk, "one").status()));
  EXPECT_TRUE(absl::IsFailedPrecondition(StartWith(disk, "two", "one").status()));
  EXPECT_EQ(disk.written(), written);
}

TEST(StoreKey, DisksShareTheKeyAndNoNonce) {
  SimulatedDisk one(1);
  SimulatedDisk other(1);
  ASSERT_TRUE(StartWith(one, "key").ok());
  std::set<std::string> all;
  for (int i = 0; i < 1000; ++i) {
    if (i % 300 == 0) ShareKey(one, other);
    ASSERT_TRUE(all.insert(SealedBy(one)).second && all.insert(SealedBy(other)).second);
  }
  for (const std::string& sealed : all) ASSERT_TRUE(OpensWith(other, sealed));
}

TEST(StoreKey, EveryChangedByteIsRefused) {
  for (const Algorithm algorithm : {Algorithm::kChaCha20Poly1305, Algorithm::kAes256Gcm}) {
    SimulatedDisk disk(1);
    ASSERT_TRUE(StartWith(disk, "key", "", algorithm).ok());
    const std::string sealed = SealedBy(disk);
    EXPECT_FALSE(OpensWith(disk, sealed, "elsewhere"));
    for (size_t at = 0; at < sealed.size(); ++at) {
      std::string changed = sealed;
      changed[at] = static_cast<char>(changed[at] ^ 1);
      EXPECT_FALSE(OpensWith(disk, changed)) << at;
      EXPECT_FALSE(OpensWith(disk, sealed.substr(0, at))) << at;
    }
    EXPECT_TRUE(OpensWith(disk, sealed));
  }
}

}  // namespace
}  // namespace martlet::store
