#include "bucket/plain_errors.h"

#include <utility>

#include <absl/strings/cord.h>
#include <absl/strings/str_cat.h>

namespace martlet::bucket {
namespace {

constexpr const char* kDetailsPayload = "martlet/bucket-details";

const char* PlainCause(absl::StatusCode code) {
  switch (code) {
    case absl::StatusCode::kNotFound:
      return "it is missing";
    case absl::StatusCode::kDataLoss:
      return "it is truncated or damaged";
    case absl::StatusCode::kUnavailable:
      return "the bucket is unavailable";
    default:
      return "the bucket cannot be used";
  }
}

absl::Status PlainError(const absl::Status& status, const char* action, const std::string& name) {
  if (status.ok()) return status;
  absl::Status plain(status.code(),
                     absl::StrCat("cannot ", action, name, ": ", PlainCause(status.code()),
                                  " (the server's log has the details)"));
  plain.SetPayload(kDetailsPayload, absl::Cord(status.message()));
  return plain;
}

class PlainErrorsBucket final : public Bucket {
 public:
  explicit PlainErrorsBucket(std::unique_ptr<Bucket> bucket) : bucket_(std::move(bucket)) {}

  absl::Status Put(const std::string& name, std::span<const std::string> parts) override {
    return PlainError(bucket_->Put(name, parts), "write object ", name);
  }
  absl::Status Get(const std::string& name, uint64_t offset, size_t bytes,
                   std::string& out) override {
    return PlainError(bucket_->Get(name, offset, bytes, out), "read object ", name);
  }
  absl::Status Delete(const std::string& name) override {
    return PlainError(bucket_->Delete(name), "delete object ", name);
  }
  absl::Status List(const std::string& folder, const std::string& prefix,
                    std::vector<std::string>& out) override {
    return PlainError(bucket_->List(folder, prefix, out), "list folder ", folder);
  }
  absl::Status ListFolders(std::vector<std::string>& out) override {
    return PlainError(bucket_->ListFolders(out), "list the folders", {});
  }
  absl::Status GetVersioned(const std::string& name, VersionedText& out) override {
    return PlainError(bucket_->GetVersioned(name, out), "read object ", name);
  }
  absl::Status Swap(const std::string& name, const std::optional<std::string>& version,
                    const std::string& text) override {
    return PlainError(bucket_->Swap(name, version, text), "replace object ", name);
  }

 private:
  const std::unique_ptr<Bucket> bucket_;
};

}  // namespace

std::unique_ptr<Bucket> WithPlainErrors(std::unique_ptr<Bucket> bucket) {
  return std::make_unique<PlainErrorsBucket>(std::move(bucket));
}

std::string DetailsOf(const absl::Status& status) {
  return std::string(status.GetPayload(kDetailsPayload).value_or(absl::Cord()));
}

}  // namespace martlet::bucket
