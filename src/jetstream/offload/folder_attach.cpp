// A restore that takes its messages from the folder of a lost stream.
#include <algorithm>
#include <cstddef>
#include <deque>
#include <utility>

#include <absl/strings/str_cat.h>

#include "jetstream/offload/bucket_restore.h"
#include "jetstream/offload/listed_folder.h"
#include "jetstream/offload/manifest_access.h"
#include "jetstream/offload/object_scan.h"
#include "jetstream/offload/shard_offload.h"

namespace martlet::jetstream {
namespace {

class FolderAttach final : public BucketRestore {
 public:
  FolderAttach(Context& context, StreamDraft& draft, AttachRequest request)
      : context_(context), draft_(draft), request_(std::move(request)) {
    draft_.KeepOnlyStubs([](const store::StoredMessage&) {});
  }

  absl::StatusOr<bool> IsReady(bool is_last) override {
    // The operator writes the grant once the request is accepted, and then sends the first chunk.
    if (opening_ == nullptr) Open();
    if (!opening_->is_done()) return false;
    if (!opening_->error().empty()) return absl::UnavailableError(opening_->error());
    while (reads_.size() < reads_max_ && next_ < source_->objects.size())
      BeginRead(reads_.emplace_back(Read{source_->objects[next_++]}));
    if (reads_.empty()) {
      if (is_last) Finish();
      return true;
    }
    if (!reads_.front().job->is_done()) return false;
    absl::StatusOr<bool> has_ended = Conclude(reads_.front());
    if (!has_ended.ok() || !*has_ended) return has_ended;
    reads_.pop_front();
    context_.WantWork();
    return !is_last;
  }

 private:
  struct Source {
    OffloadFolder folder;
    std::vector<OffloadObject> objects = {};
  };
  struct Fetched {
    StubList stubs;
    bool is_lost = false;
  };
  struct Read {
    OffloadObject object;
    std::shared_ptr<Fetched> fetched = {};  // the worker's, until the job is done
    std::unique_ptr<BucketJob> job = {};
    int failures = 0;
  };

  static absl::Status ReadSource(bucket::Bucket& bucket, uint64_t token,
                                 const JetStreamOptions& options, Source& source) {
    OffloadFolder& folder = source.folder;
    StoredHead stored;
    if (!folder.is_valid()) return absl::InvalidArgumentError("invalid folder");
    if (absl::Status got = ReadHead(bucket, folder.name, stored); !got.ok()) return got;
    const ManifestHead& head = stored.head;
    if (!head.is_granted || head.is_removed || head.token != token)
      return absl::PermissionDeniedError(
          "the folder is not granted to this request; check that this server has the same bucket");
    FolderSecrets secrets = {folder.name, "", DeriveWrappingKey(options.key, folder.name)};
    if (!UnwrapFolderKey(head, secrets))
      secrets.wrapping_key = DeriveWrappingKey(options.previous_key, folder.name);
    if (!UnwrapFolderKey(head, secrets))
      return absl::PermissionDeniedError(
          "the jetstream.key of this server does not open the folder");
    absl::StatusOr<Manifest> manifest = ReadManifest(bucket, head, secrets);
    if (!manifest.ok()) return manifest.status();
    source.objects = std::move(manifest->objects);
    folder.key = secrets.key;
    folder.has_object_keys =
        std::ranges::any_of(source.objects, [](const auto& one) { return !one.key.empty(); });
    folder.first_sequence = head.first_sequence;
    // It has all objects of that owner, so it may also delete what that one has abandoned.
    folder.manifest = {head.owner, token, head.number, 0, head.last_sequence};
    return absl::OkStatus();
  }

  void Open() {
    source_ = std::make_shared<Source>(Source{{request_.folder, "", {shard_.NewId()}}});
    opening_ = std::make_unique<BucketJob>(
        context_.engine, shard_.reads,
        [source = source_, token = request_.token, options = context_.settings.options](
            bucket::Bucket& bucket) { return ReadSource(bucket, token, options, *source); },
        [this] { context_.WantWork(); });
  }

  void BeginRead(Read& read) {
    read.fetched = std::make_shared<Fetched>();
    const auto run = [folder = source_->folder, object = read.object,
                      out = read.fetched](bucket::Bucket& bucket) {
      const auto left = ReadRangesLeft(bucket, folder, object);
      absl::Status status = left.status();
      if (status.ok()) {
        status = ScanObject(bucket, folder, object, [&](const store::StoredMessage& message) {
          if (store::RangesHave(*left, message.sequence)) out->stubs.Add(message);
        });
      }
      out->is_lost = absl::IsNotFound(status) || absl::IsDataLoss(status);
      return status;
    };
    read.job = std::make_unique<BucketJob>(context_.engine, shard_.reads, run,
                                           [this] { context_.WantWork(); });
  }

  // False: it is tried again. Each attempt repeats its requests for a second or two.
  absl::StatusOr<bool> Conclude(Read& read) {
    constexpr int kFailuresMax = 10;
    const std::string error = read.job->error();
    if (read.fetched->is_lost) {
      const std::string loss = absl::StrCat("messages ", read.object.first, " to ",
                                            read.object.last, " cannot be read: ", error);
      if (!request_.skips_lost)
        return absl::DataLossError(loss + "; put that file back, or add --skip-lost");
      context_.host.Report(base::LogLevel::kError, "JetStream attaches the folder " +
                                                       request_.folder + ", although " + loss);
      skipped_.push_back(read.object.id);
      return true;
    }
    if (!error.empty()) {
      if (++read.failures == kFailuresMax) return absl::UnavailableError(error);
      BeginRead(read);
      return false;
    }
    if (absl::Status added = AddStubs(read.fetched->stubs); !added.ok()) return added;
    return true;
  }

  absl::Status AddStubs(const StubList& stubs) {
    constexpr size_t kStubsInCommit = 2048;
    Slice slice(context_);
    absl::Status status;
    const auto commit = [&] {
      if (!draft_.Commit()) status = absl::UnavailableError(context_.disk->error());
      if (context_.host.Memory().is_short())
        status = absl::ResourceExhaustedError("the server is near its memory limit");
    };
    size_t count = 0;
    stubs.ForEach([&](const store::StoredMessage& stub) {
      if (const std::string wrong = draft_.Add(stub); !wrong.empty())
        status = absl::DataLossError(wrong);
      if (++count % kStubsInCommit == 0) commit();
      ++context_.steps;
      slice.YieldIfUsed();
      return status.ok();
    });
    draft_.EndStubBlock();
    commit();
    return status;
  }

  void Finish() {
    OffloadChange change = {source_->folder, {}, source_->objects};
    ManifestRecord& record = change.folder.manifest.value();
    record.next = shard_.NewId();
    // They stay in the bucket, since no sweep of another owner takes them.
    std::erase_if(change.added,
                  [this](const auto& one) { return std::ranges::count(skipped_, one.id) > 0; });
    if (!skipped_.empty()) record.owner = shard_.NewOwner();
    draft_.Reach(std::max(record.published_up_to + 1, change.folder.first_sequence) - 1,
                 draft_.state().last_time_ns);
    OffloadState state;
    shard_.ExpectFolder(change.folder);
    state.Apply(change, shard_.StoreIdentity(), /*is_recent=*/true);
    draft_.set_offload(state.Record());
  }

  Context& context_;
  ShardOffload& shard_ = *context_.engine.offload;
  StreamDraft& draft_;
  const AttachRequest request_;
  const size_t reads_max_ = shard_.ObjectsInMemory();
  std::shared_ptr<Source> source_;  // the worker's, until the job is done
  std::unique_ptr<BucketJob> opening_;
  std::deque<Read> reads_;
  size_t next_ = 0;
  std::vector<uint64_t> skipped_;  // ids
};

}  // namespace

std::unique_ptr<BucketRestore> AttachFolder(Context& context, StreamDraft& draft,
                                            AttachRequest request) {
  return std::make_unique<FolderAttach>(context, draft, std::move(request));
}

}  // namespace martlet::jetstream
