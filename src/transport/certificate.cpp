#include "transport/certificate.h"

#include <algorithm>
#include <arpa/inet.h>
#include <array>
#include <set>
#include <span>

#include <absl/strings/ascii.h>

#include "base/ascii.h"
#include "base/check.h"

namespace martlet::transport {
namespace {

using SubjectAttribute = proto::TlsFacts::Attribute;

// The attributes that Go's pkix.Name has fields for, in the order in which it prints them.
constexpr struct {
  int nid;
  std::string_view type;
} kNamedAttributes[] = {{NID_serialNumber, "SERIALNUMBER"},
                        {NID_commonName, "CN"},
                        {NID_organizationalUnitName, "OU"},
                        {NID_organizationName, "O"},
                        {NID_postalCode, "POSTALCODE"},
                        {NID_streetAddress, "STREET"},
                        {NID_localityName, "L"},
                        {NID_stateOrProvinceName, "ST"},
                        {NID_countryName, "C"}};

constexpr std::string_view kMappedIpv4Prefix("\0\0\0\0\0\0\0\0\0\0\xFF\xFF", 12);

std::string DottedOid(const ASN1_OBJECT* object) {
  std::array<char, 256> text{};
  ::OBJ_obj2txt(text.data(), static_cast<int>(text.size()), object, 1);
  return text.data();
}

std::vector<SubjectAttribute> AttributesOf(const X509_NAME* name) {
  std::vector<SubjectAttribute> attributes;
  for (int i = 0; i < ::X509_NAME_entry_count(name); ++i) {
    const X509_NAME_ENTRY* const entry = ::X509_NAME_get_entry(name, i);
    const ASN1_OBJECT* const object = ::X509_NAME_ENTRY_get_object(entry);
    SubjectAttribute& attribute = attributes.emplace_back();
    attribute.rdn = ::X509_NAME_ENTRY_set(entry);
    attribute.type = DottedOid(object);
    unsigned char* text = nullptr;
    const int size = ::ASN1_STRING_to_UTF8(&text, ::X509_NAME_ENTRY_get_data(entry));
    if (size < 0) continue;  // no text, so it must not pass for a named attribute
    attribute.value.assign(text, text + size);
    ::OPENSSL_free(text);
    for (const auto& [nid, type] : kNamedAttributes) {
      if (nid == ::OBJ_obj2nid(object)) attribute.type = type;
    }
  }
  return attributes;
}

void AppendAttribute(const SubjectAttribute& attribute, char separator, std::string& text) {
  constexpr std::string_view kSpecial = ",+\"\\<>;";
  if (!text.empty()) text += separator;
  text.append(attribute.type).append("=");
  const std::string& value = attribute.value;
  for (size_t i = 0; i < value.size(); ++i) {
    const char c = value[i];
    const bool at_edge = i == 0 || i + 1 == value.size();
    if (kSpecial.find(c) != kSpecial.npos || (c == ' ' && at_edge) || (c == '#' && i == 0)) {
      text += '\\';
    }
    text += c;
  }
}

std::string ShortSubject(const std::vector<SubjectAttribute>& attributes) {
  std::string text;
  for (const auto& [nid, type] : kNamedAttributes) {
    const bool only_last = nid == NID_commonName || nid == NID_serialNumber;
    const SubjectAttribute* last = nullptr;
    for (const SubjectAttribute& attribute : attributes) {
      if (attribute.type != type) continue;
      if (!only_last) AppendAttribute(attribute, last == nullptr ? ',' : '+', text);
      last = &attribute;
    }
    if (only_last && last != nullptr && !last->value.empty()) AppendAttribute(*last, ',', text);
  }
  return text;
}

template <class Object>
std::string Sha256Of(const Object* object, int (*encode)(const Object*, unsigned char**)) {
  unsigned char* bytes = nullptr;
  const int size = encode(object, &bytes);
  if (size <= 0) return {};
  std::array<unsigned char, SHA256_DIGEST_LENGTH> digest;
  CHECK(::SHA256(bytes, static_cast<size_t>(size), digest.data()) != nullptr);
  ::OPENSSL_free(bytes);
  return base::Hexadecimal(digest);
}

std::string_view ExtensionError(const X509* certificate) {
  std::set<std::string> seen;
  for (int i = 0; i < ::X509_get_ext_count(certificate); ++i) {
    X509_EXTENSION* const extension = ::X509_get_ext(certificate, i);
    const ASN1_OBJECT* const object = ::X509_EXTENSION_get_object(extension);
    if (!seen.insert(DottedOid(object)).second) {
      return "x509: certificate contains duplicate extension";
    }
  }
  for (const int kind : {GEN_DNS, GEN_EMAIL, GEN_URI}) {
    for (const std::string& name : AlternativeNames(certificate, kind)) {
      if (!std::all_of(name.begin(), name.end(), [](char c) { return (c & 0x80) == 0; })) {
        return "x509: a subject alternative name is not ASCII";
      }
    }
  }
  for (const std::string& address : AlternativeNames(certificate, GEN_IPADD)) {
    if (address.size() != 4 && address.size() != 16) return "x509: cannot parse IP address";
    if (address.starts_with(kMappedIpv4Prefix)) {
      return "x509: SAN iPAddress contains IPv4-mapped IPv6 address";
    }
  }
  return {};
}

}  // namespace

KeyType KeyTypeOf(const X509* certificate) {
  const EVP_PKEY* const key = ::X509_get0_pubkey(certificate);
  const int id = key == nullptr ? EVP_PKEY_NONE : ::EVP_PKEY_get_base_id(key);
  if (id == EVP_PKEY_RSA && ::EVP_PKEY_get_bits(key) >= 1024) return KeyType::kRsa;
  if (id == EVP_PKEY_ED25519) return KeyType::kEd25519;
  if (id != EVP_PKEY_EC) return KeyType::kUnsupported;
  // From the certificate, because the key also has a name for explicit parameters.
  X509_ALGOR* algorithm = nullptr;
  ::X509_PUBKEY_get0_param(nullptr, nullptr, nullptr, &algorithm,
                           ::X509_get_X509_PUBKEY(certificate));
  int form = V_ASN1_UNDEF;
  const void* curve = nullptr;
  ::X509_ALGOR_get0(nullptr, &form, &curve, algorithm);
  if (form != V_ASN1_OBJECT) return KeyType::kUnsupported;
  switch (::OBJ_obj2nid(static_cast<const ASN1_OBJECT*>(curve))) {
    case NID_secp224r1:
      return KeyType::kP224;
    case NID_X9_62_prime256v1:
      return KeyType::kP256;
    case NID_secp384r1:
      return KeyType::kP384;
    case NID_secp521r1:
      return KeyType::kP521;
    default:
      return KeyType::kUnsupported;
  }
}

bool HasTlsKey(const X509* certificate) {
  const KeyType type = KeyTypeOf(certificate);
  return type != KeyType::kUnsupported && type != KeyType::kP224;
}

std::string_view FormatError(X509* certificate) {
  if ((::X509_get_extension_flags(certificate) & EXFLAG_INVALID) != 0) {
    return "x509: malformed extension";
  }
  if (::ASN1_STRING_type(::X509_get0_serialNumber(certificate)) == V_ASN1_NEG_INTEGER) {
    return "x509: negative serial number";
  }
  if (::ASN1_TIME_check(::X509_get0_notBefore(certificate)) != 1 ||
      ::ASN1_TIME_check(::X509_get0_notAfter(certificate)) != 1) {
    return "x509: malformed validity";
  }
  const long version = ::X509_get_version(certificate);
  if (version < X509_VERSION_1 || version > X509_VERSION_3) return "x509: invalid version";
  return ExtensionError(certificate);
}

std::vector<std::string> AlternativeNames(const X509* certificate, int kind) {
  std::vector<std::string> names;
  const OpensslPtr<GENERAL_NAMES> all(static_cast<GENERAL_NAMES*>(
      ::X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)));
  for (int i = 0; i < sk_GENERAL_NAME_num(all.get()); ++i) {  // -1 without any
    int found = 0;
    const void* value = ::GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(all.get(), i), &found);
    if (found == kind) names.emplace_back(BytesOf(static_cast<const ASN1_STRING*>(value)));
  }
  return names;
}

std::string AddressBytes(const std::string& host) {
  std::string bytes(16, '\0');
  if (::inet_pton(AF_INET, host.c_str(), bytes.data()) == 1) return bytes.substr(0, 4);
  if (::inet_pton(AF_INET6, host.substr(0, host.find('%')).c_str(), bytes.data()) != 1) return {};
  return bytes.starts_with(kMappedIpv4Prefix) ? bytes.substr(kMappedIpv4Prefix.size()) : bytes;
}

// X509_check_host refuses a final dot, a wildcard before a single label ("*.nats") and a wildcard
// for a label with "_". All three are common in container networks.
bool IsValidForHost(const X509* certificate, const std::string& host) {
  if (const std::string address = AddressBytes(host); !address.empty()) {
    const std::vector<std::string> addresses = AlternativeNames(certificate, GEN_IPADD);
    return std::find(addresses.begin(), addresses.end(), address) != addresses.end();
  }
  const std::string exact = absl::AsciiStrToLower(host);
  const std::string name = exact.ends_with('.') ? exact.substr(0, exact.size() - 1) : exact;
  if (name.empty()) return false;
  const size_t dot = name.find('.');
  const std::string wildcard = dot == 0 || dot == name.npos ? name : "*" + name.substr(dot);
  const std::vector<std::string> patterns = AlternativeNames(certificate, GEN_DNS);
  return std::any_of(patterns.begin(), patterns.end(), [&](const std::string& pattern) {
    return base::EqualNoCase(pattern, exact) || base::EqualNoCase(pattern, name) ||
           base::EqualNoCase(pattern, wildcard);
  });
}

proto::TlsFacts::Certificate Describe(const X509* certificate) {
  proto::TlsFacts::Certificate facts;
  facts.attributes = AttributesOf(::X509_get_subject_name(certificate));
  facts.short_subject = ShortSubject(facts.attributes);
  facts.subject = facts.short_subject;
  for (auto other = facts.attributes.rbegin(); other != facts.attributes.rend(); ++other) {
    if (!other->is_named()) AppendAttribute(*other, ',', facts.subject);
  }
  facts.emails = AlternativeNames(certificate, GEN_EMAIL);
  facts.dns_names = AlternativeNames(certificate, GEN_DNS);
  facts.uris = AlternativeNames(certificate, GEN_URI);
  for (std::string& uri : facts.uris) {  // Go prints the scheme in lower case
    const size_t colon = uri.find(':');
    if (colon != uri.npos) uri.replace(0, colon, absl::AsciiStrToLower(uri.substr(0, colon)));
  }
  facts.spki_sha256 = Sha256Of<X509_PUBKEY>(::X509_get_X509_PUBKEY(certificate), i2d_X509_PUBKEY);
  facts.sha256 = Sha256Of<X509>(certificate, i2d_X509);
  return facts;
}

}  // namespace martlet::transport
