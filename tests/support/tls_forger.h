// Makes TLS 1.3 records with any content, and moves a connection's state as an upgrade does.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <openssl/evp.h>

#include "base/check.h"
#include "handover/fields.h"
#include "transport/tls_state.h"

namespace martlet::transport {

/// Of a layer or a state, through the fields of a hand-over record.
template <class Exporter>
TlsState ExportedState(Exporter& exporter) {
  handover::Writer out;
  exporter.Export(out);
  handover::Failure failure;
  handover::Reader fields = handover::Reader(out.bytes(), failure).Group();
  fields.Number();
  TlsState state = TlsState::Import(fields);
  CHECK(fields.ok());
  return state;
}

/// The state of the other end.
inline TlsState Mirrored(TlsState state) {
  std::swap(state.send, state.receive);
  state.is_server = !state.is_server;
  return state;
}

/// Encrypts what it is given, valid or not, with the sending keys of a state.
class TlsForger {
 public:
  explicit TlsForger(TlsState state) : state_(std::move(state)) {}

  /// `inner` is the content, its type and the padding.
  std::string Seal(std::string_view inner) {
    using enum TlsState::Suite;
    const EVP_CIPHER* const aead = state_.suite == kAes128Gcm   ? ::EVP_aes_128_gcm()
                                   : state_.suite == kAes256Gcm ? ::EVP_aes_256_gcm()
                                                                : ::EVP_chacha20_poly1305();
    std::array<unsigned char, 32> key{};
    std::array<unsigned char, 12> nonce{};
    const auto key_bytes = static_cast<size_t>(::EVP_CIPHER_get_key_length(aead));
    CHECK(state_.Expand(state_.send, "key", std::span(key).first(key_bytes)) &&
          state_.Expand(state_.send, "iv", nonce));
    uint64_t sequence = state_.send.sequence++;
    for (size_t i = nonce.size(); sequence != 0; sequence >>= 8U)
      nonce[--i] ^= static_cast<unsigned char>(sequence);

    const size_t length = inner.size() + TlsState::kTagBytes;
    std::string record = {23, 3, 3, static_cast<char>(length >> 8U), static_cast<char>(length)};
    record.append(inner).append(TlsState::kTagBytes, '\0');
    auto* const header = reinterpret_cast<unsigned char*>(record.data());
    unsigned char* const body = header + TlsState::kHeaderBytes;
    unsigned char* const tag = body + inner.size();
    const std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)> owner(::EVP_CIPHER_CTX_new(),
                                                                           ::EVP_CIPHER_CTX_free);
    EVP_CIPHER_CTX* const context = owner.get();
    int done = 0;
    CHECK(::EVP_EncryptInit_ex(context, aead, nullptr, key.data(), nonce.data()) == 1 &&
          ::EVP_EncryptUpdate(context, nullptr, &done, header, TlsState::kHeaderBytes) == 1 &&
          ::EVP_EncryptUpdate(context, body, &done, body, static_cast<int>(inner.size())) == 1 &&
          ::EVP_EncryptFinal_ex(context, tag, &done) == 1 &&
          ::EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, TlsState::kTagBytes, tag) == 1);
    return record;
  }
  void UpdateKey() { CHECK(state_.UpdateSecret(state_.send)); }

 private:
  TlsState state_;
};

}  // namespace martlet::transport
