#include "store/store_key.h"

#include <array>
#include <charconv>
#include <cstring>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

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
// Outside that directory, which an operator may restore from a backup.
constexpr const char* kKeyCountCheckpoint = "key_count";
constexpr uint32_t kKeyRoundsMax = 10'000'000;

// Little endian. The sealed data keys follow it, the oldest first.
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

struct DataKeys {
  DataKeys() = default;
  DataKeys(const DataKeys&) = delete;
  DataKeys& operator=(const DataKeys&) = delete;
  ~DataKeys() { ::OPENSSL_cleanse(all.data(), bytes().size()); }

  std::string_view bytes() const {
    return {reinterpret_cast<const char*>(all.data()), all.size() * sizeof(CipherKey)};
  }
  void AddRandom() {
    CHECK(::RAND_priv_bytes(all.emplace_back().data(), static_cast<int>(sizeof(CipherKey))) == 1);
  }

  std::vector<CipherKey> all;  // the oldest first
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
               DataKeys& keys) {
  constexpr size_t kOtherBytes = sizeof(WrapHead) + Cipher::kSealBytes;
  WrapHead head;
  if (key.empty() || wrapped.size() <= kOtherBytes ||
      (wrapped.size() - kOtherBytes) % sizeof(CipherKey) != 0) {
    return false;
  }
  std::memcpy(&head, wrapped.data(), sizeof head);
  if (head.rounds == 0 || head.rounds > kKeyRoundsMax) return false;
  const std::unique_ptr<Cipher> cipher = WrappingCipher(key, head, algorithm);
  std::string text;
  if (cipher == nullptr || !cipher->Open(head.text(), wrapped.substr(sizeof head), text)) {
    return false;
  }
  // With room for a new one, since growing would leave a copy behind.
  keys.all.reserve(text.size() / sizeof(CipherKey) + 1);
  keys.all.resize(text.size() / sizeof(CipherKey));
  std::memcpy(keys.all.data(), text.data(), text.size());
  ::OPENSSL_cleanse(text.data(), text.size());
  return true;
}

// Empty if OpenSSL refuses.
std::string WrapKey(const DataKeys& keys, const KeySettings& settings) {
  WrapHead head = {.rounds = settings.rounds};
  CHECK(::RAND_bytes(head.salt.data(), static_cast<int>(head.salt.size())) == 1);
  const std::unique_ptr<Cipher> cipher = WrappingCipher(settings.key, head, settings.algorithm);
  if (cipher == nullptr) return {};
  std::string wrapped(head.text());
  wrapped.append(keys.bytes());
  cipher->Seal(head.text(), wrapped, sizeof head);
  return wrapped;
}

absl::Status NoAlgorithm() {
  return absl::FailedPreconditionError(
      "OpenSSL does not offer the cipher here: choose another one with jetstream.cipher");
}

absl::StatusOr<KeyChange> FindDataKeys(std::string_view wrapped, const KeySettings& settings,
                                       DataKeys& keys) {
  if (wrapped.empty()) return KeyChange::kCreated;
  if (UnwrapKey(wrapped, settings.key, settings.algorithm, keys)) return KeyChange::kNone;
  if (UnwrapKey(wrapped, settings.previous_key, settings.algorithm, keys)) {
    return KeyChange::kRotated;
  }
  if (Cipher::Create({}, settings.algorithm) == nullptr) return NoAlgorithm();
  return absl::FailedPreconditionError(
      settings.previous_key.empty()
          ? "it is encrypted with another key: correct jetstream.key, or name the old one in "
            "jetstream.prev_key"
          : "it is encrypted with another key than jetstream.key and jetstream.prev_key");
}

// With the key file from before a rotation, newer records would pass for damage.
absl::Status CheckKeyCount(Disk& disk, size_t keys) {
  Checkpoint count(disk, kKeyCountCheckpoint);
  std::string text;
  size_t used = 0;
  if (count.Load(text)) std::from_chars(text.data(), text.data() + text.size(), used);
  if (count.refused()) return absl::UnavailableError(count.read_error());
  if (keys >= used) return absl::OkStatus();
  return absl::FailedPreconditionError(
      std::string(kKeyCheckpoint) +
      ".a and .b are older than the last change of its key: restore them from a later backup");
}

// After the keys are durable, and before the newest one is used.
bool SaveKeyCount(Disk& disk, size_t keys) {
  if (keys == 1) return true;
  Checkpoint count(disk, kKeyCountCheckpoint);
  std::string text;
  const bool is_saved = count.Load(text) && count.copies_agree() && text == std::to_string(keys);
  return (is_saved || count.SaveTwice(std::to_string(keys))) && disk.SyncDirectory(".");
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

  DataKeys keys;
  absl::StatusOr<KeyChange> change = FindDataKeys(wrapped, settings, keys);
  if (!change.ok()) return change;
  if (absl::Status status = CheckKeyCount(disk, keys.all.size()); !status.ok()) return status;
  if (*change != KeyChange::kNone) keys.AddRandom();
  std::unique_ptr<Cipher> cipher = Cipher::Create(keys.all.back(), settings.algorithm,
                                                  std::span(keys.all).first(keys.all.size() - 1));
  const bool rewraps =
      *change != KeyChange::kNone || wrapped.back() != static_cast<char>(settings.algorithm);
  if (rewraps) wrapped = WrapKey(keys, settings);
  if (cipher == nullptr || wrapped.empty()) return NoAlgorithm();
  const Format format = cipher->has_older_keys() ? Format::kDataKeys : Format::kEncoded;
  // After an interrupted rotation the previous key still opens one of the two files.
  if ((rewraps || !checkpoint.copies_agree()) &&
      !(RaiseFormat(disk, format) && disk.MakeDirectory(kKeyDirectory) && disk.SyncDirectory(".") &&
        checkpoint.SaveTwice(wrapped))) {
    return absl::UnavailableError(disk.error());
  }
  // A process that was killed may have left the names unsynced.
  if (!disk.SyncDirectory(kKeyDirectory) || !SaveKeyCount(disk, keys.all.size()))
    return absl::UnavailableError(disk.error());
  disk.set_cipher(std::move(cipher));
  return change;
}

void ShareKey(const Disk& from, Disk& to) {
  if (from.cipher() != nullptr) to.set_cipher(from.cipher()->Clone());
}

}  // namespace martlet::store
