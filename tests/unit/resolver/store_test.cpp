#include "resolver/store.h"

#include <algorithm>
#include <array>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "signer.h"

namespace martlet::resolver {
namespace {

struct Disk {
  std::map<std::string, std::string> files;
  bool fails_reads = false;
  bool fails_writes = false;
  bool fails_removals = false;
  bool is_synced = true;
};

class DiskFiles final : public Files {
 public:
  explicit DiskFiles(Disk& disk) : disk_(disk) {}

  absl::StatusOr<std::vector<std::string>> List() override {
    std::vector<std::string> names;
    names.reserve(disk_.files.size());
    for (const auto& [name, text] : disk_.files) names.push_back(name);
    return names;
  }
  absl::StatusOr<std::string> Read(const std::string& name) override {
    if (disk_.fails_reads) return absl::UnavailableError("read");
    if (!disk_.files.contains(name)) return absl::NotFoundError(name);
    return disk_.files[name];
  }
  absl::Status Write(const std::string& name, std::string_view text, bool) override {
    if (disk_.fails_writes) return absl::UnavailableError("write");
    disk_.files[name] = text;
    disk_.is_synced = false;
    return absl::OkStatus();
  }
  absl::Status Remove(const std::string& name) override {
    if (disk_.fails_removals) return absl::UnavailableError("remove");
    disk_.files.erase(name);
    return absl::OkStatus();
  }
  absl::Status Sync() override {
    disk_.is_synced = true;
    return absl::OkStatus();
  }

 private:
  Disk& disk_;
};

class StoreTest : public testing::Test {
 protected:
  static constexpr int64_t kNow = 100;

  StoreTest() {
    options.access.operators = {{.key = root.key}};
    options.resolver = {.kind = ResolverOptions::Kind::kFull, .allow_delete = true};
    Restart();
  }
  // Returns the number of usable accounts.
  int Restart() {
    store = std::make_unique<Store>(std::make_unique<DiskFiles>(disk), options);
    int usable = 0;
    EXPECT_TRUE(
        store->Scan(true, kNow, [&](const AccountJwt& jwt) { usable += jwt.ok() ? 1 : 0; }).ok());
    return usable;
  }
  std::string Token(int64_t issued_at, const std::string& top = "") const {
    return root.Issue("account", account, "", issued_at, top);
  }
  absl::Status Push(const std::string& token, int64_t now = kNow) {
    return store->Push(DecodeAccount(token, store->operators(), now), now, news);
  }
  void Merge(const std::string& token) { store->Merge(account + "|" + token, kNow, news); }
  std::string Proof(int64_t issued_at) const {
    return root.Issue("generic", root.key, R"("accounts":[")" + account + R"("],)", issued_at);
  }
  void Delete(int64_t issued_at) {
    store->Merge("-" + account + "|" + Proof(issued_at), kNow, news);
  }
  std::string Stored() { return store->Load(account, kNow).value_or("error"); }
  size_t PackedLines(bool with_expired) {
    std::string cursor;
    return store->Pack(cursor, 1 << 20, with_expired, kNow).value().size();
  }

  Signer root{auth::NkeyKind::kOperator};
  std::string account = Signer(auth::NkeyKind::kAccount).key;
  Options options;
  Disk disk;
  std::unique_ptr<Store> store;
  News news;
};

TEST_F(StoreTest, APushIsSyncedAndAnOlderJwtLoses) {
  ASSERT_TRUE(Push(Token(5)).ok());
  EXPECT_TRUE(disk.is_synced);
  EXPECT_EQ(Push(Token(4)).message(), std::string(kOlderThanStored));
  Merge(Token(4));
  EXPECT_EQ(Stored(), Token(5));
  EXPECT_EQ(news.accounts.size(), 1U);
}

TEST_F(StoreTest, OfEqualAgeASyncTakesTheGreaterTextAndAPushAny) {
  const auto [low, high] = std::minmax({Token(5, R"("name":"a",)"), Token(5, R"("name":"b",)")});
  for (const std::string& token : {low, high, low}) Merge(token);
  EXPECT_EQ(Stored(), high);
  ASSERT_TRUE(Push(low).ok());
  EXPECT_EQ(Stored(), low);
}

TEST_F(StoreTest, AJwtThatHasLostItsTrustGivesWay) {
  disk.files[account + ".jwt"] = Signer(auth::NkeyKind::kOperator).Issue("account", account, "", 9);
  EXPECT_EQ(Restart(), 0);
  EXPECT_TRUE(Push(Token(1)).ok());
}

TEST_F(StoreTest, ASyncTakesNothingForeignOrMisnamed) {
  const Signer stranger(auth::NkeyKind::kOperator);
  Merge(stranger.Issue("account", account, ""));
  Merge(root.Issue("account", Signer(auth::NkeyKind::kAccount).key, ""));
  store->Merge(
      "-" + account + "|" +
          stranger.Issue("generic", stranger.key, R"("accounts":[")" + account + R"("],)") + "\n-" +
          account + "|" + root.Issue("generic", root.key, R"("accounts":[],)") + "\n../x|" +
          Token(1),
      kNow, news);
  EXPECT_TRUE(disk.files.empty());
  EXPECT_EQ(news.errors.size(), 5U);
}

TEST_F(StoreTest, ADeletionCoversWhatWasIssuedUntilThen) {
  Delete(5);
  Restart();
  Merge(Token(5));
  EXPECT_EQ(Stored(), "");
  Merge(Token(6));
  Delete(5);
  EXPECT_EQ(Stored(), Token(6));
}

// Three servers with `hard_delete`, of which each can miss a request.
class HardDeletion : public StoreTest {
 protected:
  HardDeletion() { options.resolver.hard_delete = true; }

  void Use(size_t server) {
    disks[in_use] = disk;
    disk = disks[in_use = server];
    Restart();
  }
  void Request(bool deletes) {
    if (!deletes) {
      EXPECT_TRUE(Push(token).ok());
      return;
    }
    const std::string proof = Proof(20);
    EXPECT_TRUE(
        store->Delete(DecodeDeletion(proof, store->operators(), "", kNow), proof, news).empty());
  }
  void Sync(size_t from, size_t to) {
    Use(from);
    std::string cursor;
    const auto lines = store->Pack(cursor, 1 << 20, true, kNow);
    const std::string hash = store->Hash(kNow);
    Use(to);
    if (hash == store->Hash(kNow)) return;
    for (const std::string& line : lines.value()) store->Merge(line, kNow, news);
  }
  void SyncAllFrom(size_t first) {
    for (size_t at = 0; at < 18; ++at) Sync((first + at / 3) % 3, at % 3);
  }

  const std::string token = Token(10);
  std::array<Disk, 3> disks;
  size_t in_use = 0;
};

TEST_F(HardDeletion, TheLastRequestWinsWhoeverHasMissedIt) {
  for (size_t round = 0; round < 12; ++round) {
    disks = {};
    disk = {};
    const size_t requests = 2 + round / 3;  // push, delete, push...
    for (size_t request = 0; request < requests; ++request) {
      for (size_t server = 0; server < (request + 1 == requests ? 2U : 3U); ++server) {
        Use(server);
        Request(request % 2 == 1);
      }
    }
    SyncAllFrom(round % 3);
    for (size_t server = 0; server < 3; ++server) {
      Use(server);
      EXPECT_EQ(Stored(), requests % 2 == 0 ? "" : token) << round << " " << server;
    }
  }
  EXPECT_TRUE(news.errors.empty());
}

TEST_F(HardDeletion, ADeletionWinsAgainstAnEarlierPushThatItsServerHasMissed) {
  for (const size_t server : {0U, 1U}) {
    Use(server);
    Request(true);
    Request(server == 1);
  }
  SyncAllFrom(0);
  Use(0);
  EXPECT_EQ(Stored(), "");
}

TEST_F(HardDeletion, AFailedPushAndAMalformedTurnUndoNothing) {
  Use(0);
  Request(true);
  disk.fails_writes = true;
  EXPECT_FALSE(Push(token).ok());
  disk.fails_writes = false;
  for (const char* const turn : {"", "20", "20 -1", "20 1 ", "19 1"})
    store->Merge("+" + account + "|" + turn, kNow, news);
  Merge(token);
  EXPECT_EQ(Stored(), "");
}

TEST_F(StoreTest, AStartFinishesAnInterruptedDeletion) {
  Merge(Token(5));
  disk.fails_removals = true;
  Delete(5);
  EXPECT_EQ(news.removals.size(), 1U);
  EXPECT_EQ(Stored(), "");
  disk.fails_removals = false;
  EXPECT_EQ(Restart(), 0);
  EXPECT_FALSE(disk.files.contains(account + ".jwt"));
}

TEST_F(StoreTest, AFailedWriteCountsAndIsRetried) {
  Merge(Token(5));
  const std::string hash = store->Hash(kNow);
  disk.fails_writes = true;
  EXPECT_FALSE(Push(Token(7)).ok());
  EXPECT_EQ(news.accounts.back().claims().issued_at, 7);
  EXPECT_NE(store->Hash(kNow), hash);
  EXPECT_EQ(Stored(), Token(7));
  EXPECT_FALSE(store->Retry().ok());
  EXPECT_TRUE(store->is_behind());
  disk.fails_writes = false;
  Merge(Token(6));
  EXPECT_TRUE(store->Retry().ok());
  EXPECT_TRUE(disk.is_synced && !store->is_behind());
  Restart();
  EXPECT_EQ(Stored(), Token(7));
}

TEST_F(StoreTest, AFailedDeletionIsPassedOnAndRetried) {
  Merge(Token(5));
  disk.fails_writes = disk.fails_removals = true;
  Delete(5);
  EXPECT_TRUE(store->Scan(true, kNow, [](const AccountJwt&) { ADD_FAILURE(); }).ok());
  EXPECT_EQ(PackedLines(true), 1U);
  disk.fails_writes = disk.fails_removals = false;
  EXPECT_TRUE(store->Retry().ok());
  EXPECT_EQ(Restart(), 0);
  Merge(Token(5));
  EXPECT_EQ(Stored(), "");
}

TEST_F(StoreTest, ARetryUndoesNoLaterChange) {
  Merge(Token(5));
  disk.fails_removals = true;
  Delete(5);
  disk.fails_removals = false;
  ASSERT_TRUE(Push(Token(6)).ok());
  EXPECT_TRUE(store->Retry().ok());
  EXPECT_EQ(disk.files[account + ".jwt"], Token(6));

  disk.fails_writes = true;
  EXPECT_FALSE(Push(Token(7)).ok());
  disk.fails_writes = false;
  disk.files[account + ".jwt"] = Token(8);  // by the operator
  EXPECT_TRUE(store->Retry().ok());
  EXPECT_EQ(Stored(), Token(8));
}

TEST_F(StoreTest, AnUnreadableFileIsNotAMissingOne) {
  Merge(Token(5));
  disk.fails_reads = true;
  EXPECT_EQ(Stored(), "error");
  EXPECT_FALSE(Push(Token(4)).ok());
  std::string cursor;
  EXPECT_FALSE(store->Pack(cursor, 1, false, kNow).ok());
}

TEST_F(StoreTest, AnExpiredJwtIsHiddenButKeepsOlderOnesOut) {
  Merge(Token(5, R"("exp":50,)"));
  EXPECT_EQ(store->Hash(kNow), std::string(32, '\0'));
  EXPECT_TRUE(store->List(kNow).empty());
  EXPECT_EQ(PackedLines(false), 0U);
  EXPECT_EQ(PackedLines(true), 1U);
  EXPECT_FALSE(Push(Token(4)).ok());
}

TEST_F(StoreTest, ACacheDropsWhatWasUsedLeastRecently) {
  options.resolver = {.kind = ResolverOptions::Kind::kCache, .limit = 2};
  Restart();
  const std::string second = Signer(auth::NkeyKind::kAccount).key;
  ASSERT_TRUE(Push(Token(1), 1).ok());
  ASSERT_TRUE(Push(root.Issue("account", second, ""), 2).ok());
  EXPECT_EQ(Stored(), Token(1));
  ASSERT_TRUE(Push(root.Issue("account", Signer(auth::NkeyKind::kAccount).key, "")).ok());
  EXPECT_EQ(disk.files.size(), 2U);
  EXPECT_FALSE(disk.files.contains(second + ".jwt"));
}

}  // namespace
}  // namespace martlet::resolver
