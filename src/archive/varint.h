// The numbers in nats-server's files: varints, also with a sign.
#pragma once

#include <cstdint>
#include <string>

#include "base/varint.h"

namespace martlet::archive {

using base::AppendUvarint;
using base::ReadUvarint;
using base::TakeUvarint;
using base::Varint;

/// Decodes a signed number from its zigzag form: 0, -1, 1, -2...
inline int64_t Unzigzag(uint64_t value) {
  return static_cast<int64_t>(value >> 1U) ^ -static_cast<int64_t>(value & 1U);
}

inline void AppendVarint(int64_t value, std::string& out) {
  AppendUvarint(static_cast<uint64_t>(value) << 1U ^ static_cast<uint64_t>(value >> 63U), out);
}

}  // namespace martlet::archive
