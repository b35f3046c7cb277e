#include "resolver/store.h"

#include <algorithm>
#include <charconv>
#include <chrono>

#include <absl/strings/escaping.h>
#include <openssl/sha.h>

#include "base/ascii.h"
#include "resolver/claim_object.h"

namespace martlet::resolver {
namespace {

constexpr char kJwtSuffix[] = ".jwt";
constexpr char kProofSuffix[] = ".jwt.deleted";
constexpr char kTurnSuffix[] = ".jwt.turn";
constexpr std::string_view kReissued = "jwt was re-issued after the delete";

std::array<uint8_t, 32> DigestOf(std::string_view text) {
  std::array<uint8_t, 32> digest = {};
  ::SHA256(reinterpret_cast<const uint8_t*>(text.data()), text.size(), digest.data());
  return digest;
}

struct Times {
  int64_t issued_at = 0;
  int64_t expires = 0;
};

// Without a look at the signature. Zeros: it is not a JWT.
Times TimesOf(std::string_view token) {
  const size_t first = token.find('.');
  const size_t last = token.rfind('.');
  std::string claims;
  if (first == last ||
      !absl::WebSafeBase64Unescape({token.data() + first + 1, last - first - 1}, &claims)) {
    return {};
  }
  std::string fault;
  const ClaimObject object(claims, fault);
  return {object.Number("iat"), object.Number("exp")};
}

// Empty: the file has another purpose.
std::string AccountOfFile(std::string_view name, std::string_view suffix) {
  if (!name.ends_with(suffix)) return {};
  name.remove_suffix(suffix.size());
  return IsAccountKey(name) ? std::string(name) : std::string();
}

int64_t LimitOf(const ResolverOptions& options) {
  if (options.limit > 0) return options.limit;
  return options.kind == ResolverOptions::Kind::kCache ? Store::kCacheLimit : INT64_MAX;
}

}  // namespace

Store::Store(std::unique_ptr<Files> files, const Options& options)
    : files_(std::make_unique<RetriedFiles>(std::move(files))),
      system_account_(options.system_account),
      is_cache_(options.resolver.kind == ResolverOptions::Kind::kCache),
      allows_delete_(is_cache_ || options.resolver.allow_delete),
      takes_deleted_jwts_(!is_cache_ && options.resolver.hard_delete),
      limit_(LimitOf(options.resolver)),
      ttl_seconds_(std::chrono::ceil<std::chrono::seconds>(options.resolver.ttl).count()),
      operators_(options.access.operators) {}

std::string Turn::Text() const { return std::to_string(deleted_at) + " " + std::to_string(count); }

std::optional<Turn> Turn::Parse(std::string_view text) {
  const auto read = [](std::string_view digits, int64_t& number) {
    const auto end = std::from_chars(digits.data(), digits.data() + digits.size(), number);
    return end.ec == std::errc() && end.ptr == digits.data() + digits.size();
  };
  const size_t blank = text.find(' ');
  Turn turn;
  if (blank == text.npos || !read(text.substr(0, blank), turn.deleted_at) ||
      !read(text.substr(blank + 1), turn.count) || turn.count < 1 || turn.count > INT64_MAX / 2)
    return std::nullopt;
  return turn;
}

Store::Entry Store::Find(std::string_view account) const {
  const auto found = entries_.find(account);
  return found == entries_.end() ? Entry() : found->second;
}

bool Store::Has(std::string_view account, std::string_view token) const {
  const Entry entry = Find(account);
  return entry.has_jwt && entry.digest == DigestOf(token);
}

void Store::Track(const std::string& account, std::string_view token, int64_t now) {
  Entry& entry = entries_[account];
  const Times times = TimesOf(token);
  jwts_ += std::exchange(entry.has_jwt, true) ? 0 : 1;
  entry.digest = DigestOf(token);
  entry.issued_at = times.issued_at;
  entry.expires = times.expires;
  entry.used_at = now;
}

absl::Status Store::Scan(bool all, int64_t now, absl::FunctionRef<void(AccountJwt)> take) {
  absl::StatusOr<std::vector<std::string>> names = files_->List();
  if (!names.ok()) return names.status();
  std::ranges::sort(*names);
  for (auto& [account, entry] : entries_) {
    if (entry.has_proof && !std::ranges::binary_search(*names, account + kProofSuffix)) {
      entry.has_proof = false;
      entry.deleted_at = kNever;
    }
    if (entry.has_jwt && !std::ranges::binary_search(*names, account + kJwtSuffix)) {
      entry.has_jwt = false;
      --jwts_;
    }
  }
  // Backwards, so that a turn comes before its proof, and that before its JWT.
  for (auto name = names->rbegin(); name != names->rend(); ++name) {
    if (absl::Status status = ScanTurn(AccountOfFile(*name, kTurnSuffix)); !status.ok())
      return status;
    if (const std::string deleted = AccountOfFile(*name, kProofSuffix); !deleted.empty()) {
      if (absl::Status status = ScanProof(deleted, now); !status.ok()) return status;
    }
    const std::string account = AccountOfFile(*name, kJwtSuffix);
    if (account.empty()) continue;
    const absl::StatusOr<std::string> token = files_->Read(*name);
    if (absl::IsNotFound(token.status())) continue;
    if (!token.ok()) return token.status();
    if (!Has(account, *token)) {
      Track(account, *token, now);
    } else if (!all) {
      continue;
    }
    AccountJwt jwt = DecodeAccount(base::Trim(*token), operators_, kAnyTime);
    if (jwt.ok() && jwt.account() != account) {
      jwt = {};
      jwt.fault = AccountJwt::Fault::kInvalid;
      jwt.error = "it is the JWT of another account";
    }
    jwt.definition.options.name = account;
    take(std::move(jwt));
  }
  return absl::OkStatus();
}

// `account` is empty for a file with another purpose. A damaged turn leaves the deletion in force.
absl::Status Store::ScanTurn(const std::string& account) {
  if (account.empty() || is_cache_) return absl::OkStatus();
  const absl::StatusOr<std::string> text = files_->Read(account + kTurnSuffix);
  if (!text.ok()) return text.status();
  Turn& known = entries_[account].turn;
  known = std::max(known, Turn::Parse(*text).value_or(Turn()));
  return absl::OkStatus();
}

absl::Status Store::TakeTurn(const std::string& account, Turn turn) {
  Entry& entry = entries_[account];
  entry.turn = turn;
  needs_sync_ = true;
  const bool undoes = turn.Undoes(entry.deleted_at);
  if (undoes) entry.deleted_at = kNever;
  absl::Status status = files_->Write(account + kTurnSuffix, turn.Text(), /*is_durable=*/true);
  if (!undoes || !std::exchange(entry.has_proof, false)) return status;
  // A power cut must not leave neither of the two files.
  if (status.ok()) status = Sync();
  needs_sync_ = true;
  return status.ok() ? files_->Remove(account + kProofSuffix) : status;
}

absl::Status Store::CountTurn(const std::string& account, int64_t deleted_at, bool undoes) {
  Turn turn = std::max(Find(account).turn, Turn{deleted_at, 0});
  turn.count += turn.Undoes(deleted_at) == undoes ? 2 : 1;
  return TakeTurn(account, turn);
}

absl::Status Store::ScanProof(const std::string& account, int64_t now) {
  const absl::StatusOr<std::string> proof = files_->Read(account + kProofSuffix);
  if (!proof.ok()) return proof.status();
  Entry& entry = entries_[account];
  // A crash has come between the two steps of a turn.
  if (entry.turn.Undoes(TimesOf(*proof).issued_at)) return absl::OkStatus();
  entry.has_proof = true;
  entry.deleted_at = TimesOf(*proof).issued_at;
  // A crash may have come between the two steps of a deletion. Older releases of nats-server kept
  // the deleted JWT in place of a proof, and took the same JWT again.
  const absl::StatusOr<std::string> token = files_->Read(account + kJwtSuffix);
  if (!token.ok() || TimesOf(*token).issued_at > entry.deleted_at ||
      !CheckProof(account, *proof, now).ok()) {
    return absl::OkStatus();
  }
  return RemoveJwt(account);
}

absl::StatusOr<std::string> Store::Load(const std::string& account, int64_t now) {
  if (!IsAccountKey(account)) return absl::InvalidArgumentError("invalid public key");
  absl::StatusOr<std::string> token = files_->Read(account + kJwtSuffix);
  if (absl::IsNotFound(token.status())) return "";
  if (!token.ok()) return token;
  // The disk may have refused to remove it.
  if (TimesOf(*token).issued_at <= Find(account).deleted_at) return "";
  Track(account, *token, now);
  return std::string(base::Trim(*token));
}

// One that has lost its trust gives way, so that an operator can go back to an older JWT.
absl::StatusOr<bool> Store::StoredWins(const AccountJwt& jwt, bool wins_ties) {
  const Entry entry = Find(jwt.account());
  const int64_t issued_at = jwt.claims().issued_at;
  if (!entry.has_jwt || entry.issued_at < issued_at) return false;
  const bool is_tie = entry.issued_at == issued_at;
  if (is_tie && wins_ties) return false;
  const absl::StatusOr<std::string> stored = files_->Read(jwt.account() + kJwtSuffix);
  if (absl::IsNotFound(stored.status())) return false;
  if (!stored.ok()) return stored.status();
  if (is_tie && *stored < jwt.claims().jwt) return false;
  return DecodeAccount(base::Trim(*stored), operators_, kAnyTime).ok();
}

absl::Status Store::Push(AccountJwt jwt, int64_t now, News& news) {
  const absl::StatusOr<bool> loses = StoredWins(jwt, /*wins_ties=*/true);
  if (!loses.ok()) return loses.status();
  if (*loses) return absl::FailedPreconditionError(std::string(kOlderThanStored));
  const std::string account = jwt.account();
  const Entry before = Find(account);
  const bool is_deleted = jwt.claims().issued_at <= before.deleted_at;
  if (is_deleted && !takes_deleted_jwts_)
    return absl::FailedPreconditionError("jwt was deleted, it must be re-issued");
  // The JWT comes first, so that the deletion stays in force if this fails or is interrupted.
  absl::Status written = Write(std::move(jwt), /*is_durable=*/true, now, news);
  if (written.ok() && is_deleted) written = CountTurn(account, before.deleted_at, /*undoes=*/true);
  return written.ok() ? Sync() : written;
}

absl::Status Store::Offer(AccountJwt jwt, int64_t now, News& news) {
  const Entry entry = Find(jwt.account());
  if (jwt.claims().issued_at <= entry.deleted_at) return absl::OkStatus();
  const absl::StatusOr<bool> loses = StoredWins(jwt, /*wins_ties=*/false);
  if (!loses.ok() || *loses) return loses.status();
  // A new file that a power cut damages is refused, and comes again from the same source.
  return Write(std::move(jwt), /*is_durable=*/entry.has_jwt, now, news);
}

absl::Status Store::Write(AccountJwt jwt, bool is_durable, int64_t now, News& news) {
  const std::string& token = jwt.claims().jwt;
  const bool is_known = Find(jwt.account()).has_jwt;
  absl::Status status = is_known ? absl::OkStatus() : MakeRoom(now);
  const std::string name = jwt.account() + kJwtSuffix;
  if (status.ok()) {
    status = is_known ? files_->Write(name, token, is_durable)
                      : files_->WriteOnce(name, token, is_durable);
  }
  if (status.ok() || files_->Owes(name, token)) {
    needs_sync_ = true;
    Track(jwt.account(), token, now);
  }
  // A cache is only asked to keep accounts that the server uses.
  if (status.ok() || is_known || is_cache_) news.accounts.push_back(std::move(jwt));
  return status;
}

absl::Status Store::MakeRoom(int64_t now) {
  if (jwts_ < limit_) return absl::OkStatus();
  const std::string* oldest = nullptr;
  int64_t used_at = INT64_MAX;
  for (const auto& [account, entry] : entries_) {
    if (!entry.has_jwt || (!is_cache_ && entry.IsLiveAt(now))) continue;
    // Without that file, a restart would forget the revocations of the system account.
    if (account == system_account_ || entry.used_at >= used_at) continue;
    oldest = &account;
    used_at = entry.used_at;
  }
  if (oldest == nullptr) return absl::ResourceExhaustedError("jwt store is full");
  return RemoveJwt(std::string(*oldest));
}

absl::Status Store::RemoveJwt(const std::string& account) {
  absl::Status status = files_->Remove(account + kJwtSuffix);
  needs_sync_ = true;
  const auto found = entries_.find(account);
  if (found == entries_.end()) return status;
  jwts_ -= std::exchange(found->second.has_jwt, false) ? 1 : 0;
  if (found->second.deleted_at == kNever && found->second.turn.count == 0) entries_.erase(found);
  return status;
}

absl::Status Store::Sync() {
  if (!needs_sync_) return absl::OkStatus();
  absl::Status status = files_->Sync();
  needs_sync_ = !status.ok();
  return status;
}

absl::Status Store::Retry() {
  needs_sync_ |= files_->owes_any();
  absl::Status status = files_->Retry();
  status.Update(Sync());
  return status;
}

std::vector<std::string> Store::Delete(const Deletion& deletion, std::string_view proof,
                                       News& news) {
  std::vector<std::string> errors;
  for (const std::string& account : deletion.accounts) {
    const Entry before = Find(account);
    absl::Status status = DeleteOne(account, deletion.issued_at, proof, news);
    // It must also win against a push that this server has missed.
    const int64_t known = std::max(before.deleted_at, before.turn.deleted_at);
    if (takes_deleted_jwts_ && deletion.issued_at <= known && !absl::IsAlreadyExists(status))
      status.Update(CountTurn(account, known, /*undoes=*/false));
    if (status.ok()) status = Sync();
    if (!status.ok()) errors.emplace_back(status.message());
  }
  return errors;
}

absl::Status Store::DeleteOne(const std::string& account, int64_t issued_at, std::string_view proof,
                              News& news) {
  const Entry before = Find(account);
  if (before.has_jwt && before.issued_at > issued_at) {
    return absl::AlreadyExistsError(std::string(kReissued));
  }
  news.removals.push_back({account, issued_at});
  if (is_cache_) return RemoveJwt(account);
  Entry& entry = entries_[account];
  entry.deleted_at = std::max(entry.deleted_at, issued_at);
  absl::Status status;
  if (issued_at >= before.deleted_at) {
    status = files_->Write(account + kProofSuffix, proof, /*is_durable=*/true);
    entry.has_proof = status.ok() || files_->Owes(account + kProofSuffix, proof);
    needs_sync_ = true;
  }
  status.Update(RemoveJwt(account));
  return status;
}

absl::Status Store::CheckProof(const std::string& account, std::string_view proof, int64_t now) {
  const Deletion deletion = DecodeDeletion(proof, operators_, system_account_, now);
  if (!deletion.error.empty()) return absl::InvalidArgumentError(deletion.error);
  if (std::ranges::count(deletion.accounts, account) > 0) return absl::OkStatus();
  return absl::InvalidArgumentError("delete claim does not include account \"" + account + "\"");
}

void Store::Merge(std::string_view pack, int64_t now, News& news) {
  constexpr size_t kErrorsMax = 8;
  while (!pack.empty()) {
    const std::string_view line = pack.substr(0, pack.find('\n'));
    pack.remove_prefix(std::min(line.size() + 1, pack.size()));
    const absl::Status status = line.empty() ? absl::OkStatus() : MergeLine(line, now, news);
    if (status.ok() || news.errors.size() >= kErrorsMax) continue;
    news.errors.push_back("DirResolver - Merging resulted in error: " +
                          std::string(status.message()));
  }
}

absl::Status Store::MergeProof(const std::string& account, std::string_view proof, int64_t now,
                               News& news) {
  const Entry entry = Find(account);
  const int64_t issued_at = TimesOf(proof).issued_at;
  const bool is_done =
      !entry.has_jwt && issued_at <= entry.deleted_at && (entry.has_proof || is_cache_);
  if (!allows_delete_ || is_done || entry.turn.Undoes(issued_at)) return absl::OkStatus();
  absl::Status status = CheckProof(account, proof, now);
  if (status.ok()) status = DeleteOne(account, issued_at, proof, news);
  return absl::IsAlreadyExists(status) ? absl::OkStatus() : status;
}

// It has no signature. But its sender is in the system account, and so could push the JWT as well.
absl::Status Store::MergeTurn(const std::string& account, std::string_view text) {
  const std::optional<Turn> turn = Turn::Parse(text);
  if (!turn) return absl::InvalidArgumentError(account + ": the turn of its deletion is malformed");
  if (!takes_deleted_jwts_ || *turn <= Find(account).turn) return absl::OkStatus();
  return TakeTurn(account, *turn);
}

absl::Status Store::MergeLine(std::string_view line, int64_t now, News& news) {
  const bool is_proof = line.starts_with('-');
  const bool is_turn = line.starts_with('+');
  line.remove_prefix(is_proof || is_turn ? 1 : 0);
  const size_t bar = line.find('|');
  if (bar == line.npos)
    return absl::InvalidArgumentError("line in package didn't contain 2 entries");
  const std::string account(line.substr(0, bar));
  const std::string_view token = line.substr(bar + 1);
  if (!IsAccountKey(account)) {
    return absl::InvalidArgumentError("key to merge is not a valid public account key");
  }
  if (is_proof) return MergeProof(account, token, now, news);
  if (is_turn) return MergeTurn(account, token);
  if (Has(account, token)) return absl::OkStatus();
  AccountJwt jwt = DecodeAccount(token, operators_, now);
  if (!jwt.ok()) return absl::InvalidArgumentError(account + ": " + jwt.error);
  if (jwt.account() != account) {
    return absl::InvalidArgumentError("jwt subject nkey and provided nkey do not match");
  }
  return Offer(std::move(jwt), now, news);
}

std::string Store::Hash(int64_t now) const {
  Digest hash = {};
  for (const auto& [account, entry] : entries_) {
    if (!entry.IsLiveAt(now)) continue;
    for (size_t i = 0; i < hash.size(); ++i) hash[i] ^= entry.digest[i];
  }
  return {hash.begin(), hash.end()};
}

std::vector<std::string> Store::List(int64_t now) const {
  std::vector<std::string> accounts;
  for (const auto& [account, entry] : entries_) {
    if (entry.IsLiveAt(now)) accounts.push_back(account);
  }
  return accounts;
}

absl::StatusOr<std::vector<std::string>> Store::Pack(std::string& cursor, size_t bytes_max,
                                                     bool is_for_server, int64_t now) {
  std::vector<std::string> lines;
  size_t bytes = 0;
  for (auto next = entries_.upper_bound(cursor); next != entries_.end() && bytes < bytes_max;
       ++next) {
    const auto& [account, entry] = *next;
    cursor = account;
    const bool has_jwt = entry.has_jwt && entry.issued_at > entry.deleted_at &&
                         (is_for_server || entry.IsLiveAt(now));
    if (is_for_server && entry.turn.count > 0 && entry.turn.deleted_at >= entry.deleted_at)
      bytes += lines.emplace_back("+" + account + "|" + entry.turn.Text()).size();
    if (!has_jwt && !entry.has_proof) continue;
    const auto text = files_->Read(account + (has_jwt ? kJwtSuffix : kProofSuffix));
    if (absl::IsNotFound(text.status())) continue;
    if (!text.ok()) return text.status();
    if (has_jwt ? text->empty() : !CheckProof(account, *text, now).ok()) continue;
    bytes += lines.emplace_back((has_jwt ? "" : "-") + account + "|" + *text).size();
  }
  return lines;
}

absl::Status Store::Expire(int64_t now) {
  std::vector<std::string> unused;
  for (const auto& [account, entry] : entries_) {
    if (ttl_seconds_ <= 0 || !entry.has_jwt || account == system_account_) continue;
    if (now - entry.used_at >= ttl_seconds_) unused.push_back(account);
  }
  absl::Status status;
  for (const std::string& account : unused) status.Update(RemoveJwt(account));
  return status;
}

void Store::Export(handover::Writer& out) const {
  {
    const handover::Writer::Group all(out);
    for (const auto& [account, entry] : entries_) {
      const handover::Writer::Group one(out);
      out.Text(account);
      out.Text({reinterpret_cast<const char*>(entry.digest.data()), entry.digest.size()});
      for (const int64_t time : {entry.issued_at, entry.expires, entry.deleted_at})
        out.Signed(time);
      out.Number(static_cast<uint64_t>(std::max<int64_t>(entry.used_at, 0)));
      out.Flag(entry.has_jwt);
      out.Flag(entry.has_proof);
      if (entry.turn.count > 0) out.Text(entry.turn.Text());
    }
  }
  files_->Export(out);
}

void Store::Import(handover::Reader& in) {
  for (handover::Reader all = in.Group(); all.more();) {
    handover::Reader one = all.Group();
    const std::string_view account = one.Text();
    const std::string_view digest = one.Text();
    Entry entry;
    // The key becomes the name of a file.
    if (!IsAccountKey(account) || digest.size() != entry.digest.size()) {
      return one.Fail("an entry of the resolver is invalid");
    }
    std::ranges::copy(digest, entry.digest.begin());
    for (int64_t* time : {&entry.issued_at, &entry.expires, &entry.deleted_at}) {
      *time = one.Signed();
    }
    entry.used_at = static_cast<int64_t>(one.Number(INT64_MAX));
    entry.has_jwt = one.Flag();
    entry.has_proof = one.Flag();
    if (one.more()) entry.turn = Turn::Parse(one.Text()).value_or(Turn());
    if (entries_.try_emplace(std::string(account), entry).second && entry.has_jwt) ++jwts_;
  }
  if (in.more()) files_->Import(in);
}

std::vector<News::Removal> Store::Deletions() const {
  std::vector<News::Removal> removals;
  for (const auto& [account, entry] : entries_) {
    if (!entry.has_jwt && entry.deleted_at != kNever)
      removals.push_back({account, entry.deleted_at});
  }
  return removals;
}

}  // namespace martlet::resolver
