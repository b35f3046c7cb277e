// The key of an encrypted store.
#pragma once

#include <cstdint>
#include <string_view>

#include <absl/status/statusor.h>

#include "store/cipher.h"
#include "store/disk.h"

namespace martlet::store {

/// What the operator has configured. The views are borrowed.
struct KeySettings {
  std::string_view key;  // empty: none
  std::string_view previous_key;
  Algorithm algorithm = Algorithm::kChaCha20Poly1305;
  uint32_t rounds = 200'000;  // of PBKDF2, for a key that is wrapped now; about 0.1 s
};

enum class KeyChange : uint8_t {
  kNone,
  kCreated,  // the store was not encrypted before
  kRotated,  // previous_key has opened it; from now on only key does, and it has a new data key
};

/// The path of the checkpoint with the data key.
inline constexpr const char* kKeyCheckpoint = "keys/store";

/// Gives the disk its cipher, unless neither the store nor the settings have a key. Call it before
/// anything else reads the store, the journal included.
///
/// The files are encrypted with a random data key, which is stored wrapped by the configured key.
/// A new key adds a data key for all that is written from then on; the earlier ones stay for
/// reading. The call may be interrupted and repeated.
///
/// `has_encrypted_files` prevents a new data key where the old one was lost. A wrong, missing or
/// lost key is kFailedPrecondition and changes nothing; a refusal of the disk is kUnavailable.
absl::StatusOr<KeyChange> UnlockStore(Disk& disk, const KeySettings& settings,
                                      bool has_encrypted_files);

/// Gives another disk of the same directory a cipher of its own, if `from` has one.
void ShareKey(const Disk& from, Disk& to);

}  // namespace martlet::store
