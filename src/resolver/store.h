// The JWTs of a full or cache resolver.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include "handover/fields.h"
#include "resolver/account_jwt.h"
#include "resolver/deletion.h"
#include "resolver/retried_files.h"

namespace martlet::resolver {

inline constexpr std::string_view kOlderThanStored =
    "jwt is older than the stored jwt, it must be re-issued";

/// What the running server has to learn from a call of the store.
struct News {
  struct Removal {
    std::string account;
    int64_t issued_until = 0;
  };

  std::vector<AccountJwt> accounts;
  std::vector<Removal> removals;  // to be applied after `accounts`
  std::vector<std::string> errors;
};

/// What has followed a deletion with `hard_delete`. Of two, the greater one is the later.
struct Turn {
  int64_t deleted_at = INT64_MIN;
  int64_t count = 0;  // odd: a push has undone that deletion; even: it was deleted again

  bool Undoes(int64_t deletion) const { return count % 2 == 1 && deletion <= deleted_at; }
  std::string Text() const;
  static std::optional<Turn> Parse(std::string_view text);
  friend auto operator<=>(const Turn&, const Turn&) = default;
};

/// Decides which JWT of an account counts, and keeps it as `{account}.jwt`. The proof of a deletion
/// is `{account}.jwt.deleted`. Only hashes and times are in memory. Times are Unix seconds.
///
/// With `hard_delete`, an operator may push a JWT again that a deletion covers. The times of the
/// JWTs cannot tell which of the two came last, so `{account}.jwt.turn` counts such turns.
///
/// A change that is valid but cannot be written is reported as an error and is still in the news,
/// unless it is a new account: a revocation must not wait for a disk. The store behaves as if it
/// were written, and is_behind() until Retry() has succeeded.
///
/// Thread: one at a time, which may block.
/// Source: reference server/dirstore.go.
class Store {
 public:
  static constexpr int64_t kCacheLimit = 1000;  // by default

  Store(std::unique_ptr<Files> files, const Options& options);

  void Trust(std::vector<TrustedOperator> operators) { operators_ = std::move(operators); }
  Operators operators() const { return operators_; }

  /// Reads the directory, and passes on the JWTs that have changed since the last time, or `all`.
  /// They may be faulty.
  absl::Status Scan(bool all, int64_t now, absl::FunctionRef<void(AccountJwt)> take);
  bool Has(std::string_view account, std::string_view token) const;
  /// Whether it has been deleted at some time. A cache does not remember that.
  bool WasDeleted(std::string_view account) const { return Find(account).deleted_at != kNever; }
  /// Empty: there is none.
  absl::StatusOr<std::string> Load(const std::string& account, int64_t now);

  /// For a JWT that an operator sends. It is refused if it is older than the stored one or,
  /// without `hard_delete`, than a deletion. After success it is on the disk.
  absl::Status Push(AccountJwt jwt, int64_t now, News& news);
  /// For one from another server or the configuration, which is ignored in these cases. All servers
  /// choose the same of two that are equally old. Call Sync() afterwards.
  absl::Status Offer(AccountJwt jwt, int64_t now, News& news);
  /// Returns one error for each account that stays.
  std::vector<std::string> Delete(const Deletion& deletion, std::string_view proof, News& news);
  /// Takes lines of a pack. Call Sync() afterwards.
  void Merge(std::string_view pack, int64_t now, News& news);
  absl::Status Sync();
  /// Whether the disk lacks a change.
  bool is_behind() const { return files_->owes_any() || needs_sync_; }
  absl::Status Retry();

  /// Equal on servers that have the same JWTs. Like the list, it leaves out expired ones.
  std::string Hash(int64_t now) const;
  std::vector<std::string> List(int64_t now) const;
  /// Returns about `bytes_max` of the lines `{account}|{jwt}` and `-{account}|{proof}` after the
  /// account `cursor`, and moves that. None: the end. A server also gets expired JWTs, and
  /// `+{account}|{turn}` before those lines.
  absl::StatusOr<std::vector<std::string>> Pack(std::string& cursor, size_t bytes_max,
                                                bool is_for_server, int64_t now);

  /// Of a cache: removes the files that have not been used for their time to live.
  absl::Status Expire(int64_t now);

  /// What it knows of the directory, and the changes that the disk lacks.
  void Export(handover::Writer& out) const;
  /// In place of the first Scan(). It touches no file.
  void Import(handover::Reader& in);
  /// The deletions that have not been followed by a newer JWT.
  std::vector<News::Removal> Deletions() const;

 private:
  using Digest = std::array<uint8_t, 32>;
  static constexpr int64_t kNever = INT64_MIN;
  struct Entry {
    Digest digest = {};
    int64_t issued_at = 0;
    int64_t expires = 0;
    int64_t used_at = 0;
    int64_t deleted_at = kNever;
    Turn turn = {};
    bool has_jwt = false;
    bool has_proof = false;  // in the directory

    bool IsLiveAt(int64_t now) const { return has_jwt && (expires <= 0 || now <= expires); }
  };

  Entry Find(std::string_view account) const;
  void Track(const std::string& account, std::string_view token, int64_t now);
  absl::Status ScanProof(const std::string& account, int64_t now);
  absl::Status ScanTurn(const std::string& account);
  absl::Status TakeTurn(const std::string& account, Turn turn);
  absl::Status CountTurn(const std::string& account, int64_t deleted_at, bool undoes);
  absl::Status MergeTurn(const std::string& account, std::string_view text);
  absl::Status MergeProof(const std::string& account, std::string_view proof, int64_t now,
                          News& news);
  absl::StatusOr<bool> StoredWins(const AccountJwt& jwt, bool wins_ties);
  absl::Status Write(AccountJwt jwt, bool is_durable, int64_t now, News& news);
  absl::Status MakeRoom(int64_t now);
  absl::Status RemoveJwt(const std::string& account);
  absl::Status DeleteOne(const std::string& account, int64_t issued_at, std::string_view proof,
                         News& news);
  absl::Status MergeLine(std::string_view line, int64_t now, News& news);
  absl::Status CheckProof(const std::string& account, std::string_view proof, int64_t now);

  const std::unique_ptr<RetriedFiles> files_;
  const std::string system_account_;
  const bool is_cache_;
  const bool allows_delete_;
  const bool takes_deleted_jwts_;
  const int64_t limit_;
  const int64_t ttl_seconds_;  // 0: none
  std::vector<TrustedOperator> operators_;
  std::map<std::string, Entry, std::less<>> entries_;
  int64_t jwts_ = 0;
  bool needs_sync_ = false;
};

}  // namespace martlet::resolver
