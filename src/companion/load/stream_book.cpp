#include "companion/load/stream_book.h"

#include <charconv>

#include "companion/load/contents.h"

namespace martlet::load {

StreamNames::StreamNames(const Plan& plan)
    : bucket_(plan.bucket),
      stream_((bucket_ ? "KV_" : "") + plan.stream),
      root_(bucket_ ? "$KV." + plan.stream + "." : plan.subject) {}

char* StreamNames::WriteSubject(uint32_t client, uint64_t number, char* out) const {
  constexpr size_t kDigitsMax = 20;
  out = Copy(out, root_);
  if (!bucket_) return out;
  out = std::to_chars(out, out + kDigitsMax, client).ptr;
  *out++ = '.';
  return std::to_chars(out, out + kDigitsMax, number).ptr;
}

bool StreamNames::IsSubject(std::string_view subject, uint32_t client, uint64_t number) const {
  if (!bucket_) return subject == root_;
  std::string expected(subject_bytes_max(), '\0');
  const char* const end = WriteSubject(client, number, expected.data());
  return subject == std::string_view(expected.data(), static_cast<size_t>(end - expected.data()));
}

}  // namespace martlet::load
