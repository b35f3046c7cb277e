// NATS keys: their text form, signatures, and the identity of a new server.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace martlet::auth {

/// The role of a key. The values are the prefix bytes, which determine the first letter of the
/// text.
enum class NkeyKind : uint8_t {
  kAccount = 0 << 3,    // A
  kCluster = 2 << 3,    // C
  kServer = 13 << 3,    // N
  kOperator = 14 << 3,  // O
  kUser = 20 << 3,      // U
  kCurve = 23 << 3,     // X, an X25519 key; all others are ed25519 keys
};

using KeyBytes = std::array<uint8_t, 32>;
using SignatureBytes = std::array<uint8_t, 64>;

/// A key with its role: either the public key, or the seed of a key pair.
struct Nkey {
  NkeyKind kind;
  KeyBytes bytes;

  friend bool operator==(const Nkey&, const Nkey&) = default;
};

/// Returns the text of a public key: base32 of prefix, key and CRC-16, 56 characters. Source:
/// docs/internals/spec/subjects-and-routing.md section 8 "NKeys"; the nkeys library, strkey.go.
std::string EncodePublicKey(const Nkey& key);
/// Returns nothing unless the text is a complete public key with one of these roles and a correct
/// checksum.
std::optional<Nkey> DecodePublicKey(std::string_view text);

/// Whether the text begins like an ML-DSA or X-Wing key: a role letter and "PQ". The second letter
/// of all other public keys is A to D.
bool IsPostQuantumKey(std::string_view text);
inline constexpr std::string_view kNoPostQuantumKeys = "post-quantum nkeys are not supported";
/// Whether this is a name of Ed25519 in `allowed_algorithms`.
bool IsEd25519Name(std::string_view name);

/// Returns the text of a seed: 58 characters that begin with "S" and the letter of its role. This
/// is a secret.
std::string EncodeSeed(const Nkey& seed);
std::optional<Nkey> DecodeSeed(std::string_view text);

/// Creates a seed from the system's random numbers.
Nkey NewSeed(NkeyKind kind);
/// Returns the public key for a seed.
Nkey PublicKeyOf(const Nkey& seed);

/// Signs with an ed25519 seed; REQUIRES seed.kind != kCurve.
SignatureBytes Sign(const Nkey& seed, std::string_view message);
/// Checks a signature. Returns false for curve keys and for signatures that do not have 64 bytes.
bool Verify(const Nkey& public_key, std::string_view message, std::string_view signature);
/// Checks the members of a client's CONNECT: `nkey` identifies a user, and `sig` is the user's
/// signature of the nonce in base64, in the URL alphabet without padding or, as a fallback, in the
/// standard one.
bool VerifyNonce(std::string_view nkey, std::string_view nonce, std::string_view sig);
/// Returns such a `sig`. REQUIRES seed.kind != kCurve.
std::string SignNonce(const Nkey& seed, std::string_view nonce);

/// The identity of a server. It is created at each start.
struct ServerIdentity {
  Nkey seed;
  Nkey curve_seed;
  std::string id;    // "N...", INFO server_id
  std::string xkey;  // "X...", INFO xkey
};
ServerIdentity NewServerIdentity();

/// Returns eight base62 characters that stand for a name, as the reference's getHash.
std::string ShortHash(std::string_view name);

/// Returns 22 random base62 characters, the format of the reference's nuid. Used as the name of a
/// cluster without one.
std::string NewNuid();

/// Returns the challenge for one connection: 11 random bytes in base64 for URLs, 15 characters.
std::string NewNonce();

}  // namespace martlet::auth
