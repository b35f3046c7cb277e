#include "store/cipher.h"

#include <algorithm>

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rand.h>

#include "base/check.h"

namespace martlet::store {
namespace {

constexpr int kTagBytes = 16;
// The last byte has seven bits for the number of the key. Open() tries all keys that share a
// number.
constexpr size_t kKeyNumbers = 128;

const unsigned char* BytesOf(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

// `out` has room for `text`, and may be the same.
bool RunCipher(EVP_CIPHER_CTX* cipher, std::string_view context, std::string_view text, char* out) {
  constexpr size_t kPieceBytes = size_t{1} << 30;  // OpenSSL counts in int
  auto* const to = reinterpret_cast<unsigned char*>(out);
  int bytes = 0;
  if (!context.empty() && ::EVP_CipherUpdate(cipher, nullptr, &bytes, BytesOf(context),
                                             static_cast<int>(context.size())) != 1) {
    return false;
  }
  for (size_t at = 0; at < text.size(); at += kPieceBytes) {
    const auto piece = static_cast<int>(std::min(kPieceBytes, text.size() - at));
    if (::EVP_CipherUpdate(cipher, to + at, &bytes, BytesOf(text) + at, piece) != 1) return false;
  }
  return ::EVP_CipherFinal_ex(cipher, to + text.size(), &bytes) == 1;
}

// `text` has the size of the result.
bool Unseal(EVP_CIPHER_CTX* cipher, std::string_view context, std::string_view sealed,
            std::string& text) {
  std::array<char, kTagBytes> tag{};
  sealed.copy(tag.data(), tag.size(), text.size());
  const unsigned char* const nonce = BytesOf(sealed) + text.size() + kTagBytes;
  if (::EVP_CipherInit_ex(cipher, nullptr, nullptr, nullptr, nonce, 0) == 1 &&
      ::EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_AEAD_SET_TAG, kTagBytes, tag.data()) == 1 &&
      RunCipher(cipher, context, sealed.substr(0, text.size()), text.data())) {
    return true;
  }
  ::ERR_clear_error();  // or TLS on this thread would take it for its own
  return false;
}

}  // namespace

void Cipher::FreeContext::operator()(evp_cipher_ctx_st* context) const {
  ::EVP_CIPHER_CTX_free(context);
}

Cipher::Contexts Cipher::ContextsOf(const CipherKey& key) {
  Contexts contexts;
  const std::array kinds = {::EVP_chacha20_poly1305(), ::EVP_aes_256_gcm()};
  for (size_t i = 0; i < kinds.size(); ++i) {
    contexts[i].reset(::EVP_CIPHER_CTX_new());
    CHECK(contexts[i] != nullptr);
    const unsigned char* const part = key.data() + i * key.size() / kinds.size();
    if (::EVP_CipherInit_ex(contexts[i].get(), kinds[i], nullptr, part, nullptr, 1) != 1) {
      contexts[i].reset();
      ::ERR_clear_error();
    }
  }
  return contexts;
}

Cipher::Cipher(const CipherKey& key, Algorithm algorithm, std::span<const CipherKey> older)
    : keys_(older.size() + 1, key), algorithm_(algorithm) {
  CHECK(::RAND_bytes(nonce_.data(), static_cast<int>(nonce_.size())) == 1);
  std::ranges::copy(older, keys_.begin());
  contexts_.reserve(keys_.size());
  for (const CipherKey& one : keys_) contexts_.push_back(ContextsOf(one));
}

Cipher::~Cipher() { ::OPENSSL_cleanse(keys_.data(), keys_.size() * sizeof(CipherKey)); }

std::unique_ptr<Cipher> Cipher::Create(const CipherKey& key, Algorithm algorithm,
                                       std::span<const CipherKey> older) {
  std::unique_ptr<Cipher> cipher(new Cipher(key, algorithm, older));
  if (cipher->contexts_.back()[static_cast<size_t>(algorithm)] == nullptr) cipher.reset();
  return cipher;
}

std::unique_ptr<Cipher> Cipher::Clone() const {
  std::unique_ptr<Cipher> clone =
      Create(keys_.back(), algorithm_, std::span(keys_).first(keys_.size() - 1));
  CHECK(clone != nullptr);
  return clone;
}

void Cipher::Seal(std::string_view context, std::string& text, size_t from) {
  for (unsigned char& byte : nonce_) {
    if (++byte != 0) break;
  }
  EVP_CIPHER_CTX* const cipher = contexts_.back()[static_cast<size_t>(algorithm_)].get();
  std::array<char, kTagBytes> tag{};
  CHECK(::EVP_CipherInit_ex(cipher, nullptr, nullptr, nullptr, nonce_.data(), 1) == 1);
  CHECK(RunCipher(cipher, context, std::string_view(text).substr(from), text.data() + from));
  CHECK(::EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_AEAD_GET_TAG, kTagBytes, tag.data()) == 1);
  text.append(tag.data(), tag.size());
  text.append(reinterpret_cast<const char*>(nonce_.data()), nonce_.size());
  const size_t key = (keys_.size() - 1) % kKeyNumbers;
  text.push_back(static_cast<char>(2 * key + static_cast<size_t>(algorithm_)));
}

bool Cipher::Open(std::string_view context, std::string_view sealed, std::string& text) {
  text.clear();
  if (sealed.size() < kSealBytes) return false;
  const size_t last = static_cast<uint8_t>(sealed.back());
  text.resize(sealed.size() - kSealBytes);
  for (size_t key = last / 2; key < contexts_.size(); key += kKeyNumbers) {
    EVP_CIPHER_CTX* const cipher = contexts_[key][last % 2].get();
    if (cipher != nullptr && Unseal(cipher, context, sealed, text)) return true;
  }
  text.clear();
  return false;
}

}  // namespace martlet::store
