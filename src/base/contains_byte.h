// Searches short texts.
#pragma once

#include <cstddef>
#include <string_view>

#ifdef __SSE2__
#include <emmintrin.h>
#elif defined(__AARCH64EL__)
#include <arm_neon.h>
#endif

namespace martlet::base {

/// memchr for texts that are mostly short, without the cost of a call. It reads nothing beyond
/// them.
[[gnu::always_inline]] inline bool ContainsByte(std::string_view text, char byte) {
#ifdef __SSE2__
  const char* const front = text.data();
  const size_t size = text.size();
  const auto has = [byte](__m128i block) {
    return _mm_movemask_epi8(_mm_cmpeq_epi8(block, _mm_set1_epi8(byte))) != 0;
  };
  const auto at = [front](size_t offset) {
    return reinterpret_cast<const __m128i*>(front + offset);
  };
  if (size == 0) return false;
  if (size >= 8 && size <= 16)
    return has(_mm_unpacklo_epi64(_mm_loadu_si64(front), _mm_loadu_si64(front + size - 8)));
  if (size > 16 && size <= 32)
    return has(_mm_loadu_si128(at(0))) || has(_mm_loadu_si128(at(size - 16)));
#elif defined(__AARCH64EL__)
  const auto* const front = reinterpret_cast<const unsigned char*>(text.data());
  const size_t size = text.size();
  const auto has = [byte](uint8x16_t block) {
    return vmaxvq_u8(vceqq_u8(block, vdupq_n_u8(static_cast<unsigned char>(byte)))) != 0;
  };
  if (size >= 8 && size <= 16) return has(vcombine_u8(vld1_u8(front), vld1_u8(front + size - 8)));
  if (size > 16 && size <= 32) return has(vld1q_u8(front)) || has(vld1q_u8(front + size - 16));
#endif
  return text.find(byte) != text.npos;
}

}  // namespace martlet::base
