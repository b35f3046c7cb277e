// The file of a listening Unix socket.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <sys/types.h>
#include <utility>

#include <absl/status/statusor.h>

namespace martlet::ops {

/// Owns the file that binding a Unix socket has created, and removes it at the end.
///
/// Lifetime: ends before the socket is closed. Until then no other server takes the file for a
///           stale one, and no other file can have its inode number.
/// Errors:   say what is wrong with the path, without naming it.
class SocketFile {
 public:
  struct Place {
    std::string path;  // absolute; empty: there is no file
    dev_t device = 0;
    ino_t inode = 0;
  };

  SocketFile() = default;
  /// For one that is bound already.
  explicit SocketFile(Place place) : place_(std::move(place)) {}
  SocketFile(SocketFile&& other) noexcept { *this = std::move(other); }
  SocketFile& operator=(SocketFile&& other) noexcept;
  ~SocketFile() { Remove(); }

  /// Binds `fd`, which does not listen yet. The file gets `mode` whatever the umask is, and never
  /// has a wider one. A socket file to which nothing is bound is replaced; any other file is an
  /// error and stays untouched. Tries again for `patience` while the socket is in use.
  /// REQUIRES: base::CheckSocketPath() accepts the path.
  static absl::StatusOr<SocketFile> Bind(int fd, const std::string& path, uint32_t mode,
                                         std::chrono::milliseconds patience);

  /// Removes the file now, unless another one has taken its place.
  void Remove();
  const Place& place() const { return place_; }

 private:
  static absl::StatusOr<SocketFile> BindOnce(int fd, const std::string& path, uint32_t mode);

  Place place_;
};

}  // namespace martlet::ops
