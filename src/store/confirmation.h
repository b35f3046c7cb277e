// An operator's confirmation of a store, which `martlet jetstream confirm` leaves for the next
// start.
#pragma once

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace martlet::store {

/// It says that the store is the one to use, also if another copy or an earlier store had more.
///
/// It is an empty file in the store's directory. Only the name counts, so the server needs no right
/// to read a file that root has made, and the command works on a full disk. A value.
struct Confirmation {
  /// One that was never used must not confirm a later accident, such as another failed mount.
  static constexpr int64_t kValidSeconds = 3600;

  int64_t unix_seconds = 0;
  bool skips_missing = false;  // the server does not wait for the servers that are missing

  /// The command may have run on another machine, whose clock is ahead.
  bool IsValidAt(int64_t now_seconds) const {
    return unix_seconds >= now_seconds - kValidSeconds &&
           unix_seconds <= now_seconds + kValidSeconds;
  }

  std::string FileName() const {
    return std::string(kPrefix) + std::to_string(unix_seconds) +
           std::string(skips_missing ? kSuffix : "");
  }

  /// Nothing: that file is no confirmation.
  static std::optional<Confirmation> OfFileName(std::string_view name) {
    if (!name.starts_with(kPrefix)) return std::nullopt;
    Confirmation one;
    std::from_chars(name.data() + kPrefix.size(), name.data() + name.size(), one.unix_seconds);
    one.skips_missing = name.ends_with(kSuffix);
    return one.FileName() == name ? std::optional(one) : std::nullopt;
  }

 private:
  static constexpr std::string_view kPrefix = "confirmed-";
  static constexpr std::string_view kSuffix = "-without-missing";
};

}  // namespace martlet::store
