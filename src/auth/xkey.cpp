#include "auth/xkey.h"

#include <cstdint>
#include <sodium/crypto_box.h>
#include <sodium/randombytes.h>

#include "auth/sodium.h"

namespace martlet::auth {
namespace {

constexpr std::string_view kSealVersion = "xkv1";
constexpr size_t kBoxOffset = kSealVersion.size() + crypto_box_NONCEBYTES;

}  // namespace

std::optional<std::string> Seal(std::string_view message, const Nkey& seed,
                                std::string_view receiver) {
  PrepareSodium();
  const std::optional<Nkey> key = DecodePublicKey(receiver);
  if (!key || key->kind != NkeyKind::kCurve) return std::nullopt;
  std::string sealed(kSealVersion);
  sealed.resize(kBoxOffset + crypto_box_MACBYTES + message.size());
  auto* const out = reinterpret_cast<uint8_t*>(sealed.data());
  uint8_t* const nonce = out + kSealVersion.size();
  ::randombytes_buf(nonce, crypto_box_NONCEBYTES);
  if (::crypto_box_easy(out + kBoxOffset, Bytes(message), message.size(), nonce, key->bytes.data(),
                        seed.bytes.data()) != 0) {
    return std::nullopt;
  }
  return sealed;
}

std::optional<std::string> Open(std::string_view sealed, const Nkey& seed,
                                std::string_view sender) {
  PrepareSodium();
  const std::optional<Nkey> key = DecodePublicKey(sender);
  if (!key || key->kind != NkeyKind::kCurve || !sealed.starts_with(kSealVersion) ||
      sealed.size() < kBoxOffset + crypto_box_MACBYTES) {
    return std::nullopt;
  }
  const std::string_view box = sealed.substr(kBoxOffset);
  std::string message(box.size() - crypto_box_MACBYTES, '\0');
  if (::crypto_box_open_easy(reinterpret_cast<uint8_t*>(message.data()), Bytes(box), box.size(),
                             Bytes(sealed) + kSealVersion.size(), key->bytes.data(),
                             seed.bytes.data()) != 0) {
    return std::nullopt;
  }
  return message;
}

}  // namespace martlet::auth
