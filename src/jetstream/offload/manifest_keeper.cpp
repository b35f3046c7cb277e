#include "jetstream/offload/manifest_keeper.h"

#include <algorithm>
#include <memory>
#include <utility>

#include <absl/strings/str_cat.h>

#include "base/check.h"
#include "base/go_text.h"
#include "base/simulator_hooks.h"
#include "jetstream/offload/listed_folder.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {
namespace {

// After that time, a snapshot of an idle stream is outdated too.
constexpr uint64_t kRenewManifestMs = 3'600'000;
constexpr uint64_t kReaderCheckMs = 2000;

}  // namespace

ManifestHead DescribeFolder(Context& context, int64_t created_ns, const OffloadState& state) {
  ManifestHead head = {
      .account = context.account_name,
      .stream = context.name,
      .created_ns = created_ns,
      .server = context.settings.server_name,
      .written_ns = context.now(),
      .objects = state.objects().size(),
      .first_sequence = state.folder().first_sequence,
      .last_sequence = std::max(state.up_to(), state.folder().manifest.value().published_up_to)};
  for (const OffloadObject& object : state.objects()) head.bytes += object.bytes;
  return head;
}

std::string ConfigText(const StreamConfig& config) {
  std::string text;
  json::Writer json(text);
  WriteFields(config, json);
  return text;
}

bool ManifestKeeper::TryStep() {
  if (TryCheck()) return true;
  if (standing_ == Standing::kReader) return TryFollow() || TryTakeOver();
  return standing_ == Standing::kOwner &&
         (record().next != 0 ? TryPublish() : TryProbe() || TryRenew() || TrySweep());
}

bool ManifestKeeper::is_copy() const { return state().store() != shard_.StoreIdentity(); }

bool ManifestKeeper::is_granted() const {
  const ManifestHead& head = found_.head;
  // A copy of the files has inherited the claims of its original.
  return head.is_granted && !head.is_removed &&
         (head.token == offer_ ||
          (!is_copy() && std::ranges::count(state().folder().claims, head.token) > 0));
}

bool ManifestKeeper::may_be_outdated() const {
  if (standing_ == Standing::kUnknown) return retry_.error.empty();
  return standing_ == Standing::kReader && followed_token_ != found_.head.token &&
         now_ms() >= follow_again_at_ms_ && follow_retry_.error.empty();
}

FolderSecrets ManifestKeeper::Secrets() const {
  return {state().folder().name, state().folder().key, wrapping_key_.value_or("")};
}

void ManifestKeeper::Judge(StoredHead found) {
  if (standing_ == Standing::kUnknown) {
    offer_ = shard_.NewId();
    renew_at_ms_ = now_ms() + kRenewManifestMs;
    late_uploads_until_ms_ = now_ms() + kLateUploadMs;
  }
  found_ = std::move(found);
  found_.file = {"", found_.exists() ? "read" : ""};
  const std::optional<ManifestRecord>& own = state().folder().manifest;
  standing_ = !is_copy() && own && found_.IsOwnedBy(*own) ? Standing::kOwner : Standing::kReader;
  if (standing_ == Standing::kReader) base::RareState("a store only reads its folder");
  checked_at_ms_ = now_ms();
  check_at_ms_ = standing_ == Standing::kOwner ? UINT64_MAX : now_ms() + kReaderCheckMs;
}

void ManifestKeeper::OnUnreadable() {
  check_at_ms_ = std::min(check_at_ms_, checked_at_ms_ + kReaderCheckMs);
  // The owner may delete an object long after it has written the manifest.
  if (now_ms() >= follow_again_at_ms_ && !is_granted()) followed_token_ = 0;
}

bool ManifestKeeper::AwaitsSweep(uint64_t sequence) {
  if (sequence > unswept_up_to_) return false;
  sweep_at_ms_ = 0;
  return true;
}

void ManifestKeeper::OnDoubt(uint64_t last) {
  unswept_up_to_ = std::max(unswept_up_to_, last);
  check_at_ms_ = 0;
  late_uploads_until_ms_ = now_ms() + kLateUploadMs;
  sweep_at_ms_ = std::min(sweep_at_ms_, late_uploads_until_ms_);
}

bool ManifestKeeper::TryCheck() {
  if (!follower_.is_idle() || !IsDue(check_at_ms_) || !steps_.Begin(retry_)) return false;
  struct Outcome {
    FolderSecrets secrets;
    StoredHead found = {};
    std::optional<std::string> config = {};
  };
  const auto outcome = std::make_shared<Outcome>(Outcome{Secrets()});
  steps_.Call(
      [outcome, key = wrapping_key_ ? "" : context_.settings.options.key](bucket::Bucket& bucket) {
        FolderSecrets& secrets = outcome->secrets;
        const ManifestHead& head = outcome->found.head;
        if (absl::Status got = ReadHead(bucket, secrets.folder, outcome->found); !got.ok())
          return got;
        if (!key.empty()) secrets.wrapping_key = DeriveWrappingKey(key, secrets.folder);
        if (secrets.wrapping_key.empty() || UnwrapFolderKey(head, secrets)) {
          if (auto content = OpenContent(head, secrets))
            outcome->config = std::move(content->config);
        }
        return absl::OkStatus();
      },
      [this, outcome] {
        wrapping_key_ = outcome->secrets.wrapping_key;
        config_ = std::move(outcome->config);
        if (!state().folder().manifest && !outcome->found.exists()) return Convert();
        Judge(std::move(outcome->found));
      });
  steps_.ExpectSoon();
  return true;
}

// It only writes a grant, so the bucket decides between stores that have the same claim.
// TryTakeOver() goes on from there, and so does a leader of release 0.4.0.
void ManifestKeeper::Convert() {
  const std::string folder = state().folder().name;
  steps_.List(folder, kClaimPrefix, [this, folder](const OffloadSteps::Names& names) {
    const auto claim = UncontestedClaim(names, state().folder());
    if (claim && !is_copy()) {
      // The check is still due, and reads the outcome.
      return steps_.Call(
          [folder, token = *claim](bucket::Bucket& bucket) {
            return GrantFirstHead(bucket, folder, token);
          },
          [] {});
    }
    claim_obstacle_ = is_copy() ? "this store is a copy" : claim.error();
    Judge({});
    // Another store must neither convert the folder unasked nor delete what this one reads. Without
    // any claim this may be the empty directory under a mount.
    if (!names.empty() && !std::ranges::contains(names, kPermanentClaim))
      steps_.Call([folder](bucket::Bucket& bucket) { return PutPermanentClaim(bucket, folder); },
                  [] {});
  });
}

void ManifestKeeper::Prepare(OffloadChange& change) {
  CHECK(may_change());
  change.folder.manifest.value().next = shard_.NewId();
  changes_ = {"", change.dropped, change.added};
}

bool ManifestKeeper::TryPublish() {
  if (!steps_.Begin(retry_)) return false;
  Write(/*has_all=*/!changes_);
  return true;
}

void ManifestKeeper::Write(bool has_all) {
  const Stream& stream = *context_.stream;
  Publication publication = {
      Secrets(), record(), DescribeFolder(context_, stream.created_ns(), state()),
      has_all ? ManifestContent{"", {}, state().objects()} : changes_.value(), has_all};
  const std::string config = publication.content.config = ConfigText(stream.config());
  const auto found = std::make_shared<std::optional<StoredHead>>();
  steps_.Call(
      [found, own = std::move(publication)](bucket::Bucket& bucket) {
        absl::Status status = Publish(bucket, own, found->emplace());
        if (!absl::IsOutOfRange(status)) return status;
        found->reset();
        return absl::OkStatus();
      },
      [this, found, config] {
        if (!*found) return Write(/*has_all=*/true);
        const uint64_t base = found_.head.base;
        Judge(std::move(**found));
        if (standing_ != Standing::kOwner) return;
        // The parts before it are no longer needed, and may have an outdated key.
        if (found_.head.base != base) sweep_at_ms_ = 0;
        config_ = config;
        changes_.reset();
        renew_at_ms_ = now_ms() + kRenewManifestMs;
        OffloadFolder folder = state().folder();
        folder.manifest = {record().owner, record().next, found_.head.number, 0,
                           std::max(record().published_up_to, state().up_to())};
        steps_.Record({folder});
      });
}

bool ManifestKeeper::TryProbe() {
  if (honors_conditions_ || !steps_.Begin(sweep_retry_)) return false;
  const auto honors = std::make_shared<absl::StatusOr<bool>>();
  steps_.Call(
      [honors, folder = state().folder().name](bucket::Bucket& bucket) {
        return (*honors = HonorsConditions(bucket, folder)).status();
      },
      [this, honors] { honors_conditions_ = honors->value(); });
  return true;
}

bool ManifestKeeper::TryRenew() {
  if ((!IsDue(renew_at_ms_) && config_ == ConfigText(context_.stream->config())) ||
      !steps_.Begin(retry_))
    return false;
  OffloadChange change = {state().folder()};
  Prepare(change);
  steps_.Record(std::move(change));
  return true;
}

// The head is read after the list, so the list has no upload that a later generation uses. One that
// another leader or copy has yet to record cannot be used once this generation is written.
bool ManifestKeeper::TrySweep() {
  if (!IsDue(sweep_at_ms_) || !steps_.Begin(sweep_retry_)) return false;
  struct Outcome {
    StoredHead found;
    std::vector<OffloadObject> missing;
    std::vector<std::string> abandoned;
  };
  const auto outcome = std::make_shared<Outcome>();
  const auto list = [outcome, own = state(), deletes = may_delete()](bucket::Bucket& bucket) {
    const OffloadFolder& folder = own.folder();
    std::vector<std::string> names;
    absl::Status status = bucket.List(folder.name, "", names);
    if (status.ok()) status = ReadHead(bucket, folder.name, outcome->found);
    if (!status.ok() || !outcome->found.IsOwnedBy(folder.manifest.value())) return status;
    outcome->missing = MissingObjects(names, own.objects());
    outcome->abandoned = AbandonedUploads(names, own);
    if (deletes)
      DeleteAll(bucket, folder.name, ObsoleteFiles(names, folder, outcome->found.head.base))
          .IgnoreError();
    return status;
  };
  steps_.Call(list, [this, outcome] {
    Judge(std::move(outcome->found));
    if (standing_ != Standing::kOwner) return;
    sweep_at_ms_ =
        now_ms() < late_uploads_until_ms_ ? late_uploads_until_ms_ : now_ms() + kRenewManifestMs;
    check_.Suspect(outcome->missing);
    OffloadChange change = {.folder = state().folder(), .abandoned = std::move(outcome->abandoned)};
    const auto finish = [this] { unswept_up_to_ = 0; };
    if (change.abandoned.empty()) return finish();
    base::RareState("a sweep finds unused objects");
    Prepare(change);
    steps_.Record(std::move(change), finish);
  });
  return true;
}

bool ManifestKeeper::TryFollow() {
  // It lists the whole folder, and the owner may write all the time.
  const bool is_due =
      followed_token_ != found_.head.token && (is_granted() || IsDue(follow_again_at_ms_));
  if ((follower_.is_idle() && !is_due) || !steps_.Begin(follow_retry_)) return false;
  follower_.Step(found_.head, Secrets(), [this] {
    followed_token_ = found_.head.token;
    follow_again_at_ms_ = now_ms() + 5 * kReaderCheckMs + state().objects().size();
  });
  return true;
}

bool ManifestKeeper::TryTakeOver() {
  const ManifestHead& head = found_.head;
  const bool has_followed = followed_token_ == head.token;
  // A manifest that cannot be read must not keep the operator from replacing it.
  if (!is_granted() || (!has_followed && follow_retry_.error.empty()) || !steps_.Begin(retry_))
    return false;
  // With another owner, the objects that only the former one lists never count as abandoned.
  const bool has_all = has_followed && follower_.has_all();
  const bool converts = is_granted_to_claim();
  // No sweep finds objects of the old layout, and no former owner's rows can have brought them
  // back.
  const bool is_first_owner = converts || (!state().folder().manifest && head.content.empty());
  OffloadChange change = {.folder = state().folder(), .forgets_removals = !is_first_owner};
  change.folder.manifest = {has_all ? head.owner : shard_.NewOwner(), head.token, head.number,
                            shard_.NewId(), state().published_up_to()};
  steps_.Record(std::move(change), [this, converts] {
    context_.host.Report(base::LogLevel::kInfo,
                         absl::StrCat("JetStream stream '", context_.stream->Label(),
                                      "' owns its folder ", state().folder().name,
                                      converts ? " now, and gives it a manifest"
                                               : " now, as an operator has confirmed"));
    follower_.Reset();
    follow_retry_ = {};
    changes_.reset();
    standing_ = Standing::kUnknown;
    check_at_ms_ = sweep_at_ms_ = 0;
  });
  return true;
}

std::string ManifestKeeper::Error() const {
  if (!retry_.error.empty() || standing_ != Standing::kReader || is_granted_to_claim())
    return retry_.error;
  const ManifestHead& head = found_.head;
  const std::string& folder = state().folder().name;
  if (head.is_removed) return "another copy of this stream was deleted, with the folder " + folder;
  const bool is_old = !state().folder().manifest;
  const std::string why =
      is_old && !found_.exists() ? "it has the layout of release 0.3.0, and " + claim_obstacle_
      : !found_.exists()    ? "its manifest is missing; check the mount, and that all servers have "
                              "the same url as before"
      : found_.is_damaged() ? "its manifest is damaged"
      : is_old && head.content.empty() ? "it is granted to another copy of this store"
      : !is_old && found_.IsOwnedBy(record())
          ? "this store is a copy"
          : absl::StrCat("another copy of this store has changed it, on server ",
                         base::GoQuote(head.server), " at ", base::GoTime(head.written_ns));
  return absl::StrCat(
      "the stream only reads its folder, because ", why,
      ". If this is the copy that stays, run 'martlet offload confirm --config FILE ", folder, "/",
      absl::Hex(offer_), "/", state().published_up_to(), "' with this server's configuration");
}

std::string ManifestKeeper::CleanupError() const {
  if (standing_ == Standing::kReader) return follow_retry_.error;
  if (honors_conditions_ != false) return sweep_retry_.error;
  return "the bucket's service has no conditional writes (If-Match and If-None-Match), so no "
         "object is deleted";
}

}  // namespace martlet::jetstream
