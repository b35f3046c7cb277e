#include "store/store_key.h"

#include <array>
#include <cstring>
#include <memory>
#include <string>
#include <utility>

#include <absl/status/status.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include "base/check.h"
#include "store/checkpoint.h"
#include "store/store_format.h"

namespace martlet::store {
namespace {

constexpr const char* kKeyDirectory = "keys";
constexpr uint32_t kKeyRoundsMax = 10'000'000;

// Little endian. The sealed data key follows it.
struct WrapHead {
  uint32_t rounds = 0;
  std::array<unsigned char, 16> salt{};

  std::string_view text() const { return {reinterpret_cast<const char*>(this), sizeof *this}; }
};
static_assert(sizeof(WrapHead) == 20);

// Leaves no copy behind in memory.
struct SecretKey {
  SecretKey() = default;
  SecretKey(const SecretKey&) = delete;
  SecretKey& operator=(const SecretKey&) = delete;
  ~SecretKey() { ::OPENSSL_cleanse(bytes.data(), bytes.size()); }

  CipherKey bytes{};
};

// The configured key may be a password, so guessing has to be slow.
std::unique_ptr<Cipher> WrappingCipher(std::string_view key, const WrapHead& head,
                                       Algorithm algorithm) {
  SecretKey derived;
  if (::PKCS5_PBKDF2_HMAC(key.data(), static_cast<int>(key.size()), head.salt.data(),
                          static_cast<int>(head.salt.size()), static_cast<int>(head.rounds),
                          ::EVP_sha512(), static_cast<int>(derived.bytes.size()),
                          derived.bytes.data()) != 1) {
    return nullptr;
  }
  return Cipher::Create(derived.bytes, algorithm);
}

bool UnwrapKey(std::string_view wrapped, std::string_view key, Algorithm algorithm,
               SecretKey& data_key) {
  WrapHead head;
  if (key.empty() || wrapped.size() != sizeof head + sizeof(CipherKey) + Cipher::kSealBytes) {
    return false;
  }
  std::memcpy(&head, wrapped.data(), sizeof head);
  if (head.rounds == 0 || head.rounds > kKeyRoundsMax) return false;
  const std::unique_ptr<Cipher> cipher = WrappingCipher(key, head, algorithm);
  std::string text;
  if (cipher == nullptr || !cipher->Open(head.text(), wrapped.substr(sizeof head), text)) {
    return false;
  }
  std::memcpy(data_key.bytes.data(), text.data(), text.size());
  ::OPENSSL_cleanse(text.data(), text.size());
  return true;
}

// Empty if OpenSSL refuses.
std::string WrapKey(const SecretKey& data_key, const KeySettings& settings) {
  WrapHead head = {.rounds = settings.rounds};
  CHECK(::RAND_bytes(head.salt.data(), static_cast<int>(head.salt.size())) == 1);
  const std::unique_ptr<Cipher> cipher = WrappingCipher(settings.key, head, settings.algorithm);
  if (cipher == nullptr) return {};
  std::string wrapped(head.text());
  wrapped.append(reinterpret_cast<const char*>(data_key.bytes.data()), data_key.bytes.size());
  cipher->Seal(head.text(), wrapped, sizeof head);
  return wrapped;
}

absl::Status NoAlgorithm() {
  return absl::FailedPreconditionError(
      "OpenSSL does not offer the cipher here: choose another one with jetstream.cipher");
}

absl::StatusOr<KeyChange> FindDataKey(std::string_view wrapped, const KeySettings& settings,
                                      SecretKey& data_key) {
  if (wrapped.empty()) {
    CHECK(::RAND_priv_bytes(data_key.bytes.data(), static_cast<int>(data_key.bytes.size())) == 1);
    return KeyChange::kCreated;
  }
  if (UnwrapKey(wrapped, settings.key, settings.algorithm, data_key)) return KeyChange::kNone;
  if (UnwrapKey(wrapped, settings.previous_key, settings.algorithm, data_key)) {
    return KeyChange::kRewrapped;
  }
  if (Cipher::Create({}, settings.algorithm) == nullptr) return NoAlgorithm();
  return absl::FailedPreconditionError(
      settings.previous_key.empty()
          ? "it is encrypted with another key: correct jetstream.key, or name the old one in "
            "jetstream.prev_key"
          : "it is encrypted with another key than jetstream.key and jetstream.prev_key");
}

}  // namespace

absl::StatusOr<KeyChange> UnlockStore(Disk& disk, const KeySettings& settings,
                                      bool has_encrypted_files) {
  CHECK(disk.cipher() == nullptr);
  Checkpoint checkpoint(disk, kKeyCheckpoint);
  std::string wrapped;
  const bool found = checkpoint.Load(wrapped) && !wrapped.empty();
  if (checkpoint.refused()) return absl::UnavailableError(checkpoint.read_error());
  // A single torn file is what a crash leaves of the first save, before anything is encrypted.
  if (!found && (has_encrypted_files || checkpoint.has_both_files())) {
    return absl::FailedPreconditionError(
        "it is encrypted, and both " + checkpoint.path() +
        ".a and .b are damaged or missing: restore one of them from a backup");
  }
  if (settings.key.empty()) {
    if (!found) return KeyChange::kNone;
    return absl::FailedPreconditionError("it is encrypted: set jetstream.key");
  }

  SecretKey data_key;
  absl::StatusOr<KeyChange> change = FindDataKey(wrapped, settings, data_key);
  if (!change.ok()) return change;
  std::unique_ptr<Cipher> cipher = Cipher::Create(data_key.bytes, settings.algorithm);
  const bool rewraps =
      *change != KeyChange::kNone || wrapped.back() != static_cast<char>(settings.algorithm);
  if (rewraps) wrapped = WrapKey(data_key, settings);
  if (cipher == nullptr || wrapped.empty()) return NoAlgorithm();
  // After an interrupted rotation the previous key still opens one of the two files.
  if ((rewraps || !checkpoint.copies_agree()) &&
      !(RaiseFormat(disk, Format::kEncoded) && disk.MakeDirectory(kKeyDirectory) &&
        disk.SyncDirectory(".") && checkpoint.SaveTwice(wrapped))) {
    return absl::UnavailableError(disk.error());
  }
  // A process that was killed may have left the names unsynced.
  if (!disk.SyncDirectory(kKeyDirectory)) return absl::UnavailableError(disk.error());
  disk.set_cipher(std::move(cipher));
  return change;
}

void ShareKey(const Disk& from, Disk& to) {
  if (from.cipher() != nullptr) to.set_cipher(from.cipher()->Clone());
}

}  // namespace martlet::store
