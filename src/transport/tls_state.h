// What a TLS 1.3 connection needs after its handshake.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "handover/fields.h"

namespace martlet::transport {

/// The enums' numbers are part of the hand-over record.
///
/// Ownership: whoever encrypts with it has the only copy in use, or a nonce would be repeated.
/// Source:    RFC 8446; docs/internals/tls-records.md.
struct TlsState {
  static constexpr size_t kHeaderBytes = 5;
  static constexpr size_t kTagBytes = 16;
  static constexpr size_t kContentBytesMax = size_t{1} << 14U;

  enum class Suite : uint16_t { kAes128Gcm = 0x1301, kAes256Gcm = 0x1302, kChaCha20 = 0x1303 };
  /// The KeyUpdate that must come before the next application data.
  enum class Update : uint8_t { kNone, kNotRequesting, kRequesting };
  struct Direction {
    Direction() = default;
    Direction(const Direction&) = default;
    Direction& operator=(const Direction&) = default;
    ~Direction() { Wipe(); }
    void Wipe();

    std::array<unsigned char, 48> secret{};  // SHA-256 needs only the first 32
    uint64_t sequence = 0;                   // of the next record
  };

  static bool IsSuite(uint64_t number) { return number >= 0x1301 && number <= 0x1303; }
  size_t secret_bytes() const { return suite == Suite::kAes256Gcm ? 48 : 32; }
  /// HKDF-Expand-Label with an empty context. False: OpenSSL has failed.
  [[nodiscard]] bool Expand(const Direction& from, std::string_view label,
                            std::span<unsigned char> out) const;
  /// Moves to the next generation of keys, as a KeyUpdate does. False: OpenSSL has failed.
  [[nodiscard]] bool UpdateSecret(Direction& direction) const;

  /// The size of the record that `partial_record` and then `more` begin, with its header. SIZE_MAX:
  /// the header is incomplete.
  size_t NextRecordBytes(std::string_view more) const;

  /// Writes the group of a layer, and wipes the secrets.
  void Export(handover::Writer& out);
  /// Reads what follows the layer's kind.
  static TlsState Import(handover::Reader& fields);

  Suite suite = Suite::kAes128Gcm;
  bool is_server = true;
  Update due_update = Update::kNone;
  uint32_t content_bytes_max = kContentBytesMax;  // less with the extension max_fragment_length
  Direction send;
  Direction receive;
  std::string partial_record;      // not decrypted yet
  std::string partial_message;     // up to the four bytes of a handshake message's header
  uint32_t ticket_bytes_left = 0;  // to skip
  uint8_t empty_records = 0;       // in a row
  uint8_t warnings = 0;            // alerts since the last other content
};

}  // namespace martlet::transport
