// Deflate, with each message compressed for itself: permessage-deflate without context takeover,
// and gzip.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include <absl/functional/function_ref.h>

namespace martlet::transport {

/// Compresses messages, one after the other. Its memory, some 256 KiB, is for all connections of a
/// thread: use ThisThreads().
class Deflater {
 public:
  Deflater();
  ~Deflater();
  Deflater(const Deflater&) = delete;
  Deflater& operator=(const Deflater&) = delete;

  static Deflater& ThisThreads();

  /// Appends the compressed message to `out`.
  void Compress(std::string_view message, std::string& out);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

/// Unpacks a message. `plain` receives at most `bytes_max` in pieces. Returns the fault of the
/// message in the reference's words. Empty: none.
std::string Inflate(std::string_view message, size_t bytes_max,
                    absl::FunctionRef<void(std::string_view)> plain);

/// The format of gzip files.
std::string Gzip(std::string_view bytes);

}  // namespace martlet::transport
