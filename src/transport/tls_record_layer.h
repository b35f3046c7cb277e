// Continues a TLS 1.3 connection after an upgrade.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "transport/layer.h"
#include "transport/tls_state.h"

struct evp_cipher_ctx_st;

namespace martlet::transport {

/// Frames records around OpenSSL's AEAD and HKDF, because OpenSSL cannot resume a live connection.
/// It knows application data, alerts, KeyUpdate and tickets, which it skips. Anything else ends the
/// connection with an alert.
///
/// Invariants: the sequence number advances before a record is encrypted, and only a new secret
///             resets it. After an error or Export() the secrets are wiped, and nothing is sent.
/// Bound:      one partial record.
/// Source:     RFC 8446; docs/internals/tls-records.md.
class TlsRecordLayer final : public Layer {
 public:
  /// A key protects at most so many records. Section 5.5 allows AES-GCM 2^24.5.
  static constexpr uint64_t kRecordsPerKeyMax = uint64_t{1} << 24U;

  /// Derives no key yet: thousands of these are made during the pause of an upgrade.
  explicit TlsRecordLayer(TlsState state) : state_(std::move(state)) {}

  std::optional<End> Decode(std::string_view bytes, Sink plain, Sink wire) override;
  bool is_open() const override { return true; }
  void Encode(std::span<const iovec> plain, Sink wire) override;
  void Close(proto::CloseReason reason, Sink wire) override;
  handover::Features needs() const override {
    return is_usable_ ? handover::kTls : handover::kNotExportable;
  }
  void Export(handover::Writer& out) override;

 private:
  enum class Content : uint8_t { kAlert = 21, kHandshake = 22, kApplicationData = 23 };
  enum class Alert : uint8_t {
    kCloseNotify = 0,
    kUnexpectedMessage = 10,
    kBadRecordMac = 20,
    kRecordOverflow = 22,
    kIllegalParameter = 47,
    kDecodeError = 50,
    kInternalError = 80,
    kUserCanceled = 90,
  };
  /// The key and IV of one direction's present secret.
  class Cipher {
   public:
    Cipher() = default;
    ~Cipher() { Reset(); }
    Cipher(const Cipher&) = delete;
    Cipher& operator=(const Cipher&) = delete;

    /// Takes the direction's next nonce, and the record's header as additional data. Null: OpenSSL
    /// has failed, or the sequence number would wrap.
    evp_cipher_ctx_st* Begin(const TlsState& state, TlsState::Direction& direction, bool encrypts,
                             const unsigned char* header);
    void Reset();

   private:
    bool Derive(const TlsState& state, const TlsState::Direction& direction, bool encrypts);

    evp_cipher_ctx_st* context_ = nullptr;
    std::array<unsigned char, 12> iv_{};
  };

  std::optional<End> OnRecord(std::string_view record, Sink plain, Sink wire);
  std::optional<End> OnAlert(std::string_view content, Sink wire);
  std::optional<End> OnHandshake(std::string_view content, Sink wire);
  std::optional<End> OnKeyUpdate(std::string_view rest, Sink wire);
  /// `record` has room for the header, then `content_bytes`, then room for the type and the tag.
  void Send(Content type, std::span<unsigned char> record, size_t content_bytes, Sink wire);
  void SendShort(Content type, std::initializer_list<unsigned char> content, Sink wire);
  void UpdateSendKeyIfDue(Sink wire);
  End Fail(Alert alert, Sink wire);
  void Stop();

  TlsState state_;
  Cipher sealer_;
  Cipher opener_;
  bool is_usable_ = true;
  bool has_peer_closed_ = false;
  bool awaits_update_ = false;  // because the peer has reached the limit of its key
};

}  // namespace martlet::transport
