#include "jetstream/offload/claim_keeper.h"

#include <algorithm>
#include <memory>
#include <utility>

#include <absl/strings/str_cat.h>

#include "base/go_text.h"
#include "jetstream/offload/manifest_access.h"
#include "jetstream/offload/shard_offload.h"

namespace martlet::jetstream {

bool ClaimKeeper::TryClaim() {
  if ((is_claimed() && now_ms() < renew_at_ms_) || !steps_.Begin(claim_retry_)) return false;
  steps_.List(state().folder().name, "", [this](const OffloadSteps::Names& names) {
    OffloadFolder folder = state().folder();
    if (names.empty() && !state().objects().empty())
      return steps_.Fail("the bucket has nothing in the stream's folder " + folder.name +
                         "; check the mount, and that all servers have the same url as before");
    if (folder.claims.back() == recorded_claim_) return WriteClaim();
    // A copy of a store leaves the claims to the original.
    if (state().store() != shard_.StoreIdentity()) folder.claims.clear();
    AddClaim(recorded_claim_ = shard_.NewId(), names, folder);
    steps_.Record({folder}, [this, missing = MissingObjects(names, state().objects())] {
      check_.Suspect(missing);
      WriteClaim();
    });
  });
  return true;
}

void ClaimKeeper::WriteClaim() {
  // A snapshot of the disk that is older has an outdated claim.
  constexpr uint64_t kRenewMs = 3'600'000;
  const std::string name = state().folder().name + "/" + ClaimName(recorded_claim_);
  const std::string text = absl::StrCat("server ", base::GoQuote(context_.settings.server_name),
                                        " at ", base::GoTime(context_.now()), "\n");
  steps_.Call(
      [=](bucket::Bucket& bucket) {
        return bucket.Put(name, {&text, 1});
      },
      [this] {
        written_claim_ = std::exchange(recorded_claim_, 0);
        renew_at_ms_ = now_ms() + kRenewMs;
        OnDoubt();
      });
}

bool ClaimKeeper::TryCheck() {
  if (!IsDue(check_at_ms_) || !steps_.Begin(check_retry_)) return false;
  const auto names = std::make_shared<OffloadSteps::Names>();
  const auto stored = std::make_shared<StoredHead>();
  steps_.Call(
      [=, folder = state().folder().name](bucket::Bucket& bucket) {
        const absl::Status listed = bucket.List(folder, kClaimPrefix, *names);
        return listed.ok() ? ReadHead(bucket, folder, *stored) : listed;
      },
      // Only a list that was asked for after the grace can show that nobody has objected.
      [=, this, is_after_grace = now_ms() >= state().deletes_from_ms] {
        const ManifestHead& head = stored->head;
        if (head.is_granted && !head.is_removed &&
            std::ranges::count(state().folder().claims, head.token) > 0)
          return Convert(head.token, head.number);
        OnListed({*names, state().folder()}, is_after_grace);
      });
  return true;
}

void ClaimKeeper::OnListed(const ListedClaims& listed, bool is_after_grace) {
  is_alone_ = false;
  if (!listed.has_own_claim) {
    written_claim_ = 0;
    return steps_.Fail("the stream's claim has gone from the bucket, and is written anew");
  }
  foreign_claim_ = listed.foreign_claim;
  steps_.Call([names = listed.old_claims, folder = state().folder().name](
                  bucket::Bucket& bucket) { return DeleteAll(bucket, folder, names); },
              [this, is_after_grace] {
                is_alone_ = is_after_grace && foreign_claim_.empty();
                check_at_ms_ = now_ms() + kClaimCheckMs;
                state().deletes_from_ms =
                    std::min(state().deletes_from_ms, now_ms() + kClaimGraceMs);
              });
}

void ClaimKeeper::Convert(uint64_t token, uint64_t number) {
  if (const std::string lacking = shard_.ServersWithoutManifests(); !lacking.empty())
    return steps_.Fail("the folder is converted after an upgrade of " + lacking);
  OffloadFolder folder = state().folder();
  folder.manifest = {shard_.NewOwner(), token, number, shard_.NewId(), state().up_to()};
  steps_.Record({folder});
}

std::string ClaimKeeper::CleanupError() const {
  if (foreign_claim_.empty() || !check_retry_.error.empty()) return check_retry_.error;
  const std::string& folder = state().folder().name;
  if (foreign_claim_ == kPermanentClaim)
    return "release 0.3.0 has changed this stream, or this is a store from before its conversion, "
           "so no object is deleted; if no other copy is in use, run 'martlet offload convert "
           "--config FILE " +
           folder + "' with this server's configuration";
  return "another copy of this store uses the same objects, so none is deleted; if that copy is "
         "gone for good, run 'martlet jetstream confirm --config FILE --claim " +
         folder + "/" + foreign_claim_ + "' with this server's configuration";
}

}  // namespace martlet::jetstream
