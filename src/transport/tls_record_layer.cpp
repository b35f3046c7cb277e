// Sections are those of RFC 8446.
#include "transport/tls_record_layer.h"

#include <algorithm>
#include <cstring>
#include <string>

#include <openssl/crypto.h>
#include <openssl/evp.h>

#include "transport/tls_names.h"

namespace martlet::transport {
namespace {

constexpr size_t kTlsHeaderBytes = TlsState::kHeaderBytes;
constexpr size_t kTlsTagBytes = TlsState::kTagBytes;
constexpr size_t kTlsFramingBytes = kTlsHeaderBytes + 1 + kTlsTagBytes;

constexpr size_t kMessageHeaderBytes = 4;
constexpr uint8_t kNewSessionTicket = 4;
constexpr uint8_t kKeyUpdate = 24;
// By the bounds of its fields in section 4.6.1.
constexpr size_t kTicketBytesMin = 14;
constexpr size_t kTicketBytesMax = 13 + 255 + 65535 + 65534;
// Of records in a row that cost work and say nothing. These are OpenSSL's bounds.
constexpr uint8_t kEmptyRecordsMax = 32;
constexpr uint8_t kWarningAlertsMax = 4;

const EVP_CIPHER* AeadOf(TlsState::Suite suite) {
  if (suite == TlsState::Suite::kChaCha20) return ::EVP_chacha20_poly1305();
  return suite == TlsState::Suite::kAes256Gcm ? ::EVP_aes_256_gcm() : ::EVP_aes_128_gcm();
}

// Runs the AEAD over all of `in`. For a decryption, false means that the tag is wrong.
bool Crypt(EVP_CIPHER_CTX* context, const unsigned char* in, size_t bytes, unsigned char* out) {
  int written = 0;
  return ::EVP_CipherUpdate(context, out, &written, in, static_cast<int>(bytes)) == 1 &&
         static_cast<size_t>(written) == bytes &&
         ::EVP_CipherFinal_ex(context, out + bytes, &written) == 1;
}

}  // namespace

// Keys -------------------------------------------------------------------------------------------

// Section 7.3.
bool TlsRecordLayer::Cipher::Derive(const TlsState& state, const TlsState::Direction& direction,
                                    bool encrypts) {
  std::array<unsigned char, 32> key{};
  const size_t key_bytes = state.suite == TlsState::Suite::kAes128Gcm ? 16 : 32;
  context_ = ::EVP_CIPHER_CTX_new();
  const bool is_ready = context_ != nullptr && state.Expand(direction, "iv", iv_) &&
                        state.Expand(direction, "key", std::span(key).first(key_bytes)) &&
                        ::EVP_CipherInit_ex(context_, AeadOf(state.suite), nullptr, key.data(),
                                            nullptr, encrypts ? 1 : 0) == 1;
  ::OPENSSL_cleanse(key.data(), key.size());
  if (!is_ready) Reset();
  return is_ready;
}

// Section 5.3.
EVP_CIPHER_CTX* TlsRecordLayer::Cipher::Begin(const TlsState& state, TlsState::Direction& direction,
                                              bool encrypts, const unsigned char* header) {
  if (direction.sequence == UINT64_MAX) return nullptr;
  if (context_ == nullptr && !Derive(state, direction, encrypts)) return nullptr;
  const uint64_t sequence = direction.sequence++;
  std::array nonce = iv_;
  for (size_t i = 0; i < sizeof sequence; ++i)
    nonce[nonce.size() - 1 - i] ^= static_cast<unsigned char>(sequence >> (8 * i));
  int taken = 0;
  const bool has_begun =
      ::EVP_CipherInit_ex(context_, nullptr, nullptr, nullptr, nonce.data(), -1) == 1 &&
      ::EVP_CipherUpdate(context_, nullptr, &taken, header, kTlsHeaderBytes) == 1;
  return has_begun ? context_ : nullptr;
}

void TlsRecordLayer::Cipher::Reset() {
  ::EVP_CIPHER_CTX_free(std::exchange(context_, nullptr));  // it wipes the key
  ::OPENSSL_cleanse(iv_.data(), iv_.size());
}

// Input ------------------------------------------------------------------------------------------

std::optional<Layer::End> TlsRecordLayer::Decode(std::string_view bytes, Sink plain, Sink wire) {
  constexpr size_t kRecordBytesMax = kTlsHeaderBytes + TlsState::kContentBytesMax + 256;
  std::string& partial = state_.partial_record;
  while (is_usable_ && !has_peer_closed_ && !bytes.empty()) {
    const size_t size = state_.NextRecordBytes(bytes);
    if (static_cast<Content>(partial.empty() ? bytes[0] : partial[0]) != Content::kApplicationData)
      return Fail(Alert::kUnexpectedMessage, wire);
    if (size != SIZE_MAX && size > kRecordBytesMax) return Fail(Alert::kRecordOverflow, wire);
    if (partial.size() + bytes.size() < size) {
      if (size != SIZE_MAX) partial.reserve(size);
      partial += bytes;
      break;
    }
    std::string_view record = bytes.substr(0, size - partial.size());
    bytes.remove_prefix(record.size());
    std::string joined;  // so that an idle connection keeps no buffer
    if (!partial.empty()) {
      joined.swap(partial);
      record = joined.append(record);
    }
    if (auto end = OnRecord(record, plain, wire)) return end;
  }
  if (has_peer_closed_) return End{.reason = proto::CloseReason::kClientClosed, .error = {}};
  if (!is_usable_) return End{.error = "read error: tls: connection failed"};
  return std::nullopt;
}

// Sections 5.2 and 5.4.
std::optional<Layer::End> TlsRecordLayer::OnRecord(std::string_view record, Sink plain, Sink wire) {
  if (record.size() < kTlsHeaderBytes + kTlsTagBytes) return Fail(Alert::kBadRecordMac, wire);
  const auto* const header = reinterpret_cast<const unsigned char*>(record.data());
  const size_t inner_bytes = record.size() - kTlsHeaderBytes - kTlsTagBytes;
  auto* const tag = const_cast<unsigned char*>(header + kTlsHeaderBytes + inner_bytes);
  std::array<unsigned char, TlsState::kContentBytesMax + 256> inner;
  EVP_CIPHER_CTX* const context = opener_.Begin(state_, state_.receive, false, header);
  if (context == nullptr) return Fail(Alert::kInternalError, wire);
  if (::EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, kTlsTagBytes, tag) != 1 ||
      !Crypt(context, header + kTlsHeaderBytes, inner_bytes, inner.data())) {
    return Fail(Alert::kBadRecordMac, wire);
  }
  if (inner_bytes > size_t{state_.content_bytes_max} + 1) return Fail(Alert::kRecordOverflow, wire);
  std::string_view content(reinterpret_cast<const char*>(inner.data()), inner_bytes);
  const size_t type_at = content.find_last_not_of('\0');
  if (type_at == content.npos) return Fail(Alert::kUnexpectedMessage, wire);
  const auto type = static_cast<Content>(content[type_at]);
  content = content.substr(0, type_at);
  if (!content.empty()) {
    state_.empty_records = 0;
    if (type != Content::kAlert) state_.warnings = 0;
  } else if (state_.empty_records++ >= kEmptyRecordsMax) {
    return Fail(Alert::kUnexpectedMessage, wire);
  }

  if (state_.receive.sequence >= kRecordsPerKeyMax && !std::exchange(awaits_update_, true))
    state_.due_update = TlsState::Update::kRequesting;
  if (type == Content::kHandshake) return OnHandshake(content, wire);
  const bool is_within_message = !state_.partial_message.empty() || state_.ticket_bytes_left > 0;
  if (is_within_message) return Fail(Alert::kUnexpectedMessage, wire);
  if (type == Content::kAlert) return OnAlert(content, wire);
  if (type != Content::kApplicationData) return Fail(Alert::kUnexpectedMessage, wire);
  if (!content.empty()) plain(content);
  return std::nullopt;
}

// Section 6. The level of an alert has no meaning.
std::optional<Layer::End> TlsRecordLayer::OnAlert(std::string_view content, Sink wire) {
  if (content.empty()) return Fail(Alert::kUnexpectedMessage, wire);
  if (content.size() != 2) return Fail(Alert::kDecodeError, wire);
  const auto alert = static_cast<Alert>(content[1]);
  if (alert == Alert::kUserCanceled && state_.warnings++ >= kWarningAlertsMax)
    return Fail(Alert::kUnexpectedMessage, wire);
  has_peer_closed_ = alert == Alert::kCloseNotify;
  if (has_peer_closed_ || alert == Alert::kUserCanceled) return std::nullopt;
  Stop();
  return End{.error = "read error: remote error: tls: " + AlertText(static_cast<int>(alert))};
}

// Section 5.1: a record can hold several messages, and a message can span records.
std::optional<Layer::End> TlsRecordLayer::OnHandshake(std::string_view content, Sink wire) {
  if (content.empty()) return Fail(Alert::kUnexpectedMessage, wire);
  std::string& header = state_.partial_message;
  const auto take = [&content](size_t most) {
    const std::string_view taken = content.substr(0, most);
    content.remove_prefix(taken.size());
    return taken;
  };
  while (!content.empty()) {
    state_.ticket_bytes_left -= static_cast<uint32_t>(take(state_.ticket_bytes_left).size());
    header += take(kMessageHeaderBytes - header.size());
    if (header.size() < kMessageHeaderBytes) break;
    const auto at = [&header](size_t i) -> uint32_t { return static_cast<uint8_t>(header[i]); };
    const uint32_t length = at(1) << 16U | at(2) << 8U | at(3);
    if (at(0) == kKeyUpdate) {
      if (length != 1) return Fail(Alert::kDecodeError, wire);
      return content.empty() ? std::nullopt : OnKeyUpdate(content, wire);
    }
    if (at(0) != kNewSessionTicket || state_.is_server)
      return Fail(Alert::kUnexpectedMessage, wire);
    if (length < kTicketBytesMin || length > kTicketBytesMax)
      return Fail(Alert::kDecodeError, wire);
    state_.ticket_bytes_left = length;
    header.clear();
  }
  return std::nullopt;
}

// Section 4.6.3. The answer waits for the next output, so that many requests get a single one.
std::optional<Layer::End> TlsRecordLayer::OnKeyUpdate(std::string_view rest, Sink wire) {
  if (rest.size() > 1) return Fail(Alert::kUnexpectedMessage, wire);
  if (rest[0] != 0 && rest[0] != 1) return Fail(Alert::kIllegalParameter, wire);
  if (!state_.UpdateSecret(state_.receive)) return Fail(Alert::kInternalError, wire);
  opener_.Reset();
  state_.partial_message.clear();
  awaits_update_ = false;
  if (rest[0] == 1 || state_.due_update != TlsState::Update::kNone)
    state_.due_update = TlsState::Update::kNotRequesting;
  return std::nullopt;
}

// Output -----------------------------------------------------------------------------------------

void TlsRecordLayer::Encode(std::span<const iovec> plain, Sink wire) {
  std::array<unsigned char, TlsState::kContentBytesMax + kTlsFramingBytes> record;
  size_t filled = 0;
  const auto flush = [&] {
    UpdateSendKeyIfDue(wire);
    Send(Content::kApplicationData, record, std::exchange(filled, 0), wire);
  };
  for (const iovec& part : plain) {
    std::string_view rest(static_cast<const char*>(part.iov_base), part.iov_len);
    while (!rest.empty()) {
      const size_t count = std::min(rest.size(), state_.content_bytes_max - filled);
      std::memcpy(&record[kTlsHeaderBytes + filled], rest.data(), count);
      rest.remove_prefix(count);
      filled += count;
      if (filled == state_.content_bytes_max) flush();
    }
  }
  if (filled > 0) flush();
}

// Sections 4.6.3 and 5.5. The KeyUpdate is the last record under the old key.
void TlsRecordLayer::UpdateSendKeyIfDue(Sink wire) {
  const TlsState::Update due = std::exchange(state_.due_update, TlsState::Update::kNone);
  if (due == TlsState::Update::kNone && state_.send.sequence < kRecordsPerKeyMax - 1) return;
  const unsigned char request = due == TlsState::Update::kRequesting ? 1 : 0;
  SendShort(Content::kHandshake, {kKeyUpdate, 0, 0, 1, request}, wire);
  sealer_.Reset();
  if (!is_usable_ || !state_.UpdateSecret(state_.send)) Stop();
}

// Section 5.2.
void TlsRecordLayer::Send(Content type, std::span<unsigned char> record, size_t content_bytes,
                          Sink wire) {
  if (!is_usable_) return;
  const size_t inner_bytes = content_bytes + 1;
  const size_t length = inner_bytes + kTlsTagBytes;
  record[0] = static_cast<unsigned char>(Content::kApplicationData);
  record[1] = record[2] = 3;
  record[3] = static_cast<unsigned char>(length >> 8U);
  record[4] = static_cast<unsigned char>(length);
  unsigned char* const inner = &record[kTlsHeaderBytes];
  unsigned char* const tag = inner + inner_bytes;
  inner[content_bytes] = static_cast<unsigned char>(type);
  EVP_CIPHER_CTX* const context = sealer_.Begin(state_, state_.send, true, record.data());
  if (context == nullptr || !Crypt(context, inner, inner_bytes, inner) ||
      ::EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, kTlsTagBytes, tag) != 1) {
    return Stop();
  }
  wire({reinterpret_cast<const char*>(record.data()), kTlsHeaderBytes + length});
}

void TlsRecordLayer::SendShort(Content type, std::initializer_list<unsigned char> content,
                               Sink wire) {
  std::array<unsigned char, kMessageHeaderBytes + 1 + kTlsFramingBytes> record{};
  std::ranges::copy(content, &record[kTlsHeaderBytes]);
  Send(type, record, content.size(), wire);
}

// The end ----------------------------------------------------------------------------------------

// Section 6.1.
void TlsRecordLayer::Close(proto::CloseReason /*reason*/, Sink wire) {
  constexpr unsigned char kWarning = 1;
  SendShort(Content::kAlert, {kWarning, static_cast<unsigned char>(Alert::kCloseNotify)}, wire);
  Stop();
}

// Section 6.2.
Layer::End TlsRecordLayer::Fail(Alert alert, Sink wire) {
  constexpr unsigned char kFatal = 2;
  SendShort(Content::kAlert, {kFatal, static_cast<unsigned char>(alert)}, wire);
  Stop();
  return {.error = "read error: local error: tls: " + AlertText(static_cast<int>(alert))};
}

void TlsRecordLayer::Export(handover::Writer& out) {
  state_.Export(out);
  // Freeing the ciphers would lengthen the pause, and the exec follows.
  is_usable_ = false;
}

void TlsRecordLayer::Stop() {
  is_usable_ = false;
  state_.send.Wipe();
  state_.receive.Wipe();
  sealer_.Reset();
  opener_.Reset();
}

}  // namespace martlet::transport
