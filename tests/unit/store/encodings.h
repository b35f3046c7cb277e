// The ways in which a log can be stored, for tests.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <ostream>
#include <string>
#include <string_view>

#include "simulated_disk.h"
#include "store/block_files.h"
#include "store/cipher.h"
#include "store/message_log.h"

namespace martlet::store {

struct Encoding {
  const char* name = "";
  bool compresses = false;
  bool encrypts = false;
  Algorithm algorithm = Algorithm::kChaCha20Poly1305;

  /// As a start does: with the same key and a new cipher.
  void Unlock(Disk& disk) const {
    disk.set_cipher(encrypts ? Cipher::Create({1, 2, 3}, algorithm) : nullptr);
  }
  std::unique_ptr<MessageLog> Open(Disk& disk, size_t block_bytes,
                                   LoadReport* report = nullptr) const {
    Unlock(disk);
    auto log = std::make_unique<MessageLog>(std::make_unique<BlockFiles>(disk, "d", 7, block_bytes),
                                            uint64_t{1});
    log->set_compresses(compresses);
    const LoadReport loaded = log->Load();
    if (report != nullptr) *report = loaded;
    return log;
  }
};

inline std::ostream& operator<<(std::ostream& out, const Encoding& encoding) {
  return out << encoding.name;
}

inline constexpr Encoding kPlainLog = {"Plain"};
inline constexpr Encoding kCompressedLog = {"Compressed", true};
inline constexpr Encoding kEncryptedLog = {"Encrypted", false, true};
inline constexpr Encoding kCompressedAesLog = {"CompressedAes", true, true, Algorithm::kAes256Gcm};

inline bool AnyFileHas(SimulatedDisk& disk, std::string_view wanted) {
  std::string text;
  for (const std::string& path : disk.Files()) {
    if (disk.ReadIfPresent(path, SIZE_MAX, text) && text.find(wanted) != text.npos) return true;
  }
  return false;
}

}  // namespace martlet::store
