// A folder's manifest, in a directory as its bucket.
#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "bucket/file_bucket.h"
#include "jetstream/offload/listed_folder.h"
#include "jetstream/offload/manifest_access.h"
#include "jetstream/offload/object_format.h"

namespace martlet::jetstream {
namespace {

class FolderManifest : public testing::Test {
 protected:
  FolderManifest() { std::filesystem::create_directories(root_); }
  ~FolderManifest() override { std::filesystem::remove_all(root_); }

  // As a leader does. False: the store does not own the folder.
  bool Write(ManifestRecord& record, const ManifestContent& change) {
    record.next = ++last_token_;
    all_.Append(change);
    Publication publication = {secrets_, record, {.objects = all_.added.size()}, change};
    absl::Status status = Publish(*bucket_, publication, found_);
    if (absl::IsOutOfRange(status)) {
      ++whole_writes_;
      publication.has_all = true;
      publication.content = {all_.config, {}, all_.added};
      status = Publish(*bucket_, publication, found_);
    }
    EXPECT_TRUE(status.ok()) << status;
    if (!found_.IsOwnedBy(record)) return false;
    record = {record.owner, record.next, found_.head.number};
    return true;
  }

  static OffloadObject Object(uint64_t id) {
    return {.first = id, .last = id, .id = id, .bytes = 9, .index_bytes = 1};
  }

  const std::string root_ = testing::TempDir() + "manifest-" + RandomHex(8) + "/";
  const bucket::Cancelled never_ = false;
  const std::unique_ptr<bucket::Bucket> bucket_ = bucket::OpenDirectory(root_, never_);
  FolderSecrets secrets_ = {"a", NewObjectKey(), NewObjectKey()};
  ManifestContent all_;
  StoredHead found_;
  uint64_t last_token_ = 0;
  int whole_writes_ = 0;
};

TEST_F(FolderManifest, StaysSmallAndListsWhatIsLeft) {
  base::Random random(1);
  ManifestRecord record = {.owner = 1};
  for (uint64_t id = 1; id <= 1200; id += 6) {
    ManifestContent change = {"{}"};
    for (uint64_t at = id; at < id + 6; ++at) change.added.push_back(Object(at));
    for (int left = id > 300 ? 6 : 0; left > 0; --left)
      change.dropped.push_back(
          all_.added[random.Below(static_cast<uint32_t>(all_.added.size()))].id);
    ASSERT_TRUE(Write(record, change));
    ASSERT_TRUE(found_.head.base == found_.head.number || WriteHead(found_.head).size() < 3000);
    const absl::StatusOr<Manifest> read = ReadManifest(*bucket_, found_.head, secrets_);
    ASSERT_TRUE(read.ok()) << read.status();
    ASSERT_TRUE(
        std::ranges::equal(read->objects, all_.added, {}, &OffloadObject::id, &OffloadObject::id));
  }
  EXPECT_GT(whole_writes_, 1);
  EXPECT_LT(whole_writes_, 5);
}

TEST_F(FolderManifest, IsWrittenOnlyByTheStoreThatHasRecordedIt) {
  ManifestRecord original = {.owner = 1};
  ASSERT_TRUE(Write(original, {}));
  ManifestRecord snapshot = original;
  ASSERT_TRUE(Write(original, {}));
  for (int attempt = 0; attempt < 2; ++attempt) EXPECT_FALSE(Write(snapshot, {}));
  ASSERT_TRUE(GrantFolder(*bucket_, "a", snapshot.written = 999).ok());
  EXPECT_FALSE(Write(original, {}));
  EXPECT_TRUE(Write(snapshot, {}));
  ASSERT_TRUE(ReadHead(*bucket_, "a", found_).ok() && MarkRemoved(*bucket_, "a", found_).ok());
  EXPECT_TRUE(absl::IsAborted(MarkRemoved(*bucket_, "a", found_)));
  EXPECT_FALSE(Write(snapshot, {}));
  EXPECT_FALSE(GrantFolder(*bucket_, "a", 5).ok());
}

TEST_F(FolderManifest, HasKeysOnlyUnderThatOfTheOperator) {
  ManifestRecord record = {.owner = 1};
  OffloadObject keyed = Object(1);
  keyed.key = std::string(32, 'k');
  ASSERT_TRUE(Write(record, {"{}", {}, {keyed}}));
  FolderSecrets recovered = {"a", "", secrets_.wrapping_key};
  ASSERT_TRUE(UnwrapFolderKey(found_.head, recovered));
  EXPECT_EQ(ReadManifest(*bucket_, found_.head, recovered)->objects.at(0).key, keyed.key);
  EXPECT_FALSE(OpenContent(found_.head, {"a", secrets_.key, ""}));
  secrets_.wrapping_key = NewObjectKey();
  ASSERT_TRUE(Write(record, {}));
  EXPECT_FALSE(UnwrapFolderKey(found_.head, recovered));
  EXPECT_EQ(whole_writes_, 2);
  ++found_.head.last_sequence;
  EXPECT_FALSE(OpenContent(found_.head, secrets_));
}

}  // namespace

}  // namespace martlet::jetstream
