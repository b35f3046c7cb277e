// Authenticated encryption of what a store writes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

struct evp_cipher_ctx_st;

namespace martlet::store {

/// Its number is stored in files.
enum class Algorithm : uint8_t { kChaCha20Poly1305 = 0, kAes256Gcm = 1 };

/// 32 bytes for each algorithm, so that no key is used with both.
using CipherKey = std::array<unsigned char, 64>;

/// Seals with one algorithm and the newest key, and opens what either has sealed with any of its
/// keys.
///
/// Nonces count up from a random 96-bit number that each object draws for itself. They depend on
/// nothing that a crash or a restored backup could repeat, such as sequences or offsets.
///
/// Thread: one; Clone() may be called from any. No call uses a disk.
class Cipher {
 public:
  /// What sealing adds: the tag (16 bytes), the nonce (12) and a byte with the algorithm and the
  /// number of the key.
  static constexpr size_t kSealBytes = 29;

  /// Null if OpenSSL does not offer the algorithm, as in FIPS mode. `older` are the keys that came
  /// before `key`, the oldest first.
  static std::unique_ptr<Cipher> Create(const CipherKey& key, Algorithm algorithm,
                                        std::span<const CipherKey> older = {});
  ~Cipher();
  Cipher(const Cipher&) = delete;
  Cipher& operator=(const Cipher&) = delete;

  /// The same keys and algorithm, for another thread.
  std::unique_ptr<Cipher> Clone() const;
  Algorithm algorithm() const { return algorithm_; }
  bool has_older_keys() const { return keys_.size() > 1; }

  /// Encrypts `text` in place from an offset on, and appends kSealBytes. `context` is not stored,
  /// but Open() needs the same.
  void Seal(std::string_view context, std::string& text, size_t from = 0);
  /// Replaces `text`, which is not part of `sealed`. False: the key or the context is another one,
  /// or the bytes were changed.
  bool Open(std::string_view context, std::string_view sealed, std::string& text);

 private:
  struct FreeContext {
    void operator()(evp_cipher_ctx_st* context) const;
  };

  using Contexts = std::array<std::unique_ptr<evp_cipher_ctx_st, FreeContext>, 2>;  // by algorithm

  Cipher(const CipherKey& key, Algorithm algorithm, std::span<const CipherKey> older);
  static Contexts ContextsOf(const CipherKey& key);

  std::vector<CipherKey> keys_;  // the oldest first
  const Algorithm algorithm_;
  std::vector<Contexts> contexts_;         // by key
  std::array<unsigned char, 12> nonce_{};  // the last one used
};

}  // namespace martlet::store
