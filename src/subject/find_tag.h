// Compares the eight tags of a cache set at once.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#if defined(__SSE2__)
#include <emmintrin.h>
#elif defined(__AARCH64EL__)
#include <arm_neon.h>
#endif

namespace martlet::subject {

/// A bit for each place that has the tag. REQUIRES: `at` is aligned to 16 bytes.
inline uint32_t FindTag(const std::array<uint16_t, 8>& at, uint16_t tag) {
#if defined(__SSE2__)
  const __m128i all = _mm_load_si128(reinterpret_cast<const __m128i*>(at.data()));
  const __m128i equal = _mm_cmpeq_epi16(all, _mm_set1_epi16(static_cast<int16_t>(tag)));
  const __m128i packed = _mm_packs_epi16(equal, _mm_setzero_si128());
  return static_cast<uint32_t>(_mm_movemask_epi8(packed));
#elif defined(__AARCH64EL__)
  const uint16x8_t bits = {1, 2, 4, 8, 16, 32, 64, 128};
  return vaddvq_u16(vandq_u16(vceqq_u16(vld1q_u16(at.data()), vdupq_n_u16(tag)), bits));
#else
  uint32_t ways = 0;
  for (size_t i = 0; i < at.size(); ++i) ways |= static_cast<uint32_t>(at[i] == tag) << i;
  return ways;
#endif
}

}  // namespace martlet::subject
