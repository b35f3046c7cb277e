#include "companion/redrive/copy_reader.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <absl/strings/escaping.h>
#include <absl/strings/str_cat.h>

#include "json/writer.h"

namespace martlet::redrive {
namespace {

size_t BytesOf(const Copy& copy) {
  return copy.subject.size() + copy.headers.size() + copy.body.size();
}

std::optional<Copy> ReadCopy(const client::Members& answer) {
  const auto decode = [&](std::string_view path, std::string& out) {
    const std::string_view text = answer.Text(path);
    return absl::Base64Unescape({text.data(), text.size()}, &out);
  };
  Copy copy;
  copy.sequence = static_cast<uint64_t>(answer.Number("message.seq"));
  copy.time = answer.Text("message.time");
  copy.subject = answer.Text("message.subject");
  // The time becomes part of a header.
  if (copy.time.empty() || copy.time.find_first_of("\r\n") != copy.time.npos ||
      !decode("message.hdrs", copy.headers) || !decode("message.data", copy.body)) {
    return std::nullopt;
  }
  return copy;
}

}  // namespace

CopyReader::CopyReader(Api& api, std::string request, bool is_over_link, const std::string& filter,
                       uint64_t first, uint64_t last)
    : api_(api),
      request_(std::move(request)),
      is_over_link_(is_over_link),
      next_(std::max<uint64_t>(first, 1)),
      last_(last) {
  json::AppendQuoted(filter, filter_json_);
}

absl::StatusOr<std::vector<Copy>> CopyReader::Next(size_t count) {
  std::vector<Copy> copies;
  for (size_t bytes = 0; copies.size() < count && bytes < kBatchBytesMax;) {
    if (ahead_.empty() && next_ <= last_ && failure_.ok()) failure_ = ReadAhead();
    if (ahead_.empty()) break;
    bytes += BytesOf(copies.emplace_back(std::move(ahead_.front())));
    ahead_.pop_front();
  }
  if (copies.empty() && !failure_.ok()) return failure_;
  return copies;
}

// Adds at least one copy, or reaches the end.
absl::Status CopyReader::ReadAhead() {
  std::vector<Request> requests;
  for (uint64_t from = next_; from <= last_ && requests.size() < window_; ++from) {
    requests.push_back(
        {.subject = request_,
         .body = absl::StrCat(R"({"seq":)", from, R"(,"next_by_subj":)", filter_json_, "}"),
         .is_repeatable = !is_over_link_});
  }
  size_t largest = 1;
  uint64_t from = next_;
  for (const Answer& answer : api_.AskAll(requests)) {
    if (from++ < next_) continue;  // an earlier answer has covered it
    if (is_over_link_ && absl::IsUnavailable(answer.status) && answer.error == 0) {
      return absl::UnavailableError(
          absl::StrCat(answer.status.message(), " from #", next_,
                       " on; the domain is away, or a copy above three quarters of max_payload has "
                       "closed the leaf link. Then name a server of that domain with --from"));
    }
    if (!answer.status.ok() && answer.error != kMessageNotFound) return answer.status;
    if (!answer.status.ok()) {
      next_ = last_ + 1;
      break;
    }
    std::optional<Copy> copy = ReadCopy(answer.body);
    if (!copy || copy->sequence < next_) {
      return absl::DataLossError("the server's description of a message is incomplete");
    }
    next_ = std::min(copy->sequence, last_) + 1;
    if (copy->sequence > last_) break;
    largest = std::max(largest, BytesOf(*copy));
    ahead_.push_back(*std::move(copy));
  }
  window_ =
      std::clamp<size_t>(std::min(4 * ahead_.size(), kBatchBytesMax / largest), 1, kWindowMax);
  return absl::OkStatus();
}

}  // namespace martlet::redrive
