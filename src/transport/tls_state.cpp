#include "transport/tls_state.h"

#include <cstring>

#include <openssl/core_names.h>
#include <openssl/crypto.h>
#include <openssl/kdf.h>
#include <openssl/params.h>

#include "transport/layer.h"

namespace martlet::transport {

void TlsState::Direction::Wipe() { ::OPENSSL_cleanse(secret.data(), secret.size()); }

// Section 7.1.
bool TlsState::Expand(const Direction& from, std::string_view label,
                      std::span<unsigned char> out) const {
  constexpr std::string_view kPrefix = "tls13 ";
  const auto bytes = [](const char* name, const void* data, size_t size) {
    return ::OSSL_PARAM_construct_octet_string(name, const_cast<void*>(data), size);
  };
  int mode = EVP_KDF_HKDF_MODE_EXPAND_ONLY;
  const char* const digest = suite == Suite::kAes256Gcm ? "SHA384" : "SHA256";
  const std::array parameters = {
      ::OSSL_PARAM_construct_int(OSSL_KDF_PARAM_MODE, &mode),
      ::OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, const_cast<char*>(digest), 0),
      bytes(OSSL_KDF_PARAM_KEY, from.secret.data(), secret_bytes()),
      bytes(OSSL_KDF_PARAM_PREFIX, kPrefix.data(), kPrefix.size()),
      bytes(OSSL_KDF_PARAM_LABEL, label.data(), label.size()),
      ::OSSL_PARAM_construct_end()};
  EVP_KDF* const kdf = ::EVP_KDF_fetch(nullptr, OSSL_KDF_NAME_TLS1_3_KDF, nullptr);
  EVP_KDF_CTX* const context = ::EVP_KDF_CTX_new(kdf);
  const bool is_derived = context != nullptr &&
                          ::EVP_KDF_derive(context, out.data(), out.size(), parameters.data()) == 1;
  ::EVP_KDF_CTX_free(context);
  ::EVP_KDF_free(kdf);
  return is_derived;
}

// Section 7.2.
bool TlsState::UpdateSecret(Direction& direction) const {
  Direction next;
  if (!Expand(direction, "traffic upd", std::span(next.secret).first(secret_bytes()))) return false;
  direction = next;
  return true;
}

size_t TlsState::NextRecordBytes(std::string_view more) const {
  const size_t held = partial_record.size();
  if (held + more.size() < kHeaderBytes) return SIZE_MAX;
  const auto at = [&](size_t i) -> size_t {
    return static_cast<uint8_t>(i < held ? partial_record[i] : more[i - held]);
  };
  return kHeaderBytes + (at(3) << 8U | at(4));
}

void TlsState::Export(handover::Writer& out) {
  const handover::Writer::Group group(out);
  out.Enum(Layer::Kind::kTls);
  out.Enum(suite);
  out.Flag(is_server);
  out.Enum(due_update);
  out.Number(content_bytes_max);
  for (Direction* const direction : {&send, &receive}) {
    out.Text({reinterpret_cast<const char*>(direction->secret.data()), secret_bytes()});
    out.Number(direction->sequence);
    direction->Wipe();
  }
  out.Text(partial_record);
  out.Text(partial_message);
  out.Number(ticket_bytes_left);
  if (empty_records == 0 && warnings == 0) return;  // as missing fields are read
  out.Number(empty_records);
  out.Number(warnings);
}

TlsState TlsState::Import(handover::Reader& fields) {
  constexpr uint32_t kContentBytesMin = 512;
  TlsState state;
  const uint64_t number = fields.Number();
  if (IsSuite(number)) state.suite = static_cast<Suite>(number);
  state.is_server = fields.Flag();
  state.due_update = fields.Enum(Update::kRequesting);
  state.content_bytes_max = static_cast<uint32_t>(fields.Number(kContentBytesMax));
  bool is_valid = IsSuite(number) && state.content_bytes_max >= kContentBytesMin;
  for (Direction* const direction : {&state.send, &state.receive}) {
    const std::string_view secret = fields.Text();
    // A missing number would read as 0, and repeat a nonce.
    is_valid = is_valid && secret.size() == state.secret_bytes() && fields.more();
    if (is_valid) std::memcpy(direction->secret.data(), secret.data(), secret.size());
    direction->sequence = fields.Number();
  }
  state.partial_record = fields.Text();
  state.partial_message = fields.Text();
  state.ticket_bytes_left = fields.As<uint32_t>();
  state.empty_records = fields.As<uint8_t>();
  state.warnings = fields.As<uint8_t>();
  if (!is_valid || state.partial_record.size() >= state.NextRecordBytes({}) ||
      state.partial_message.size() > 4) {
    fields.Fail("a TLS connection has an invalid state");
  }
  return state;
}

}  // namespace martlet::transport
