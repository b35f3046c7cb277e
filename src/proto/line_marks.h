// Finds the parts of a control line, 64 bytes at a time.
#pragma once

#include <cstddef>
#include <cstdint>

#ifdef __SSE2__
#include <emmintrin.h>
#elif defined(__AARCH64EL__)
#include <arm_neon.h>
#endif

namespace martlet::proto {

/// Classifies 64 bytes, with one bit each.
struct LineMarks {
  static constexpr size_t kBytes = 64;

  uint64_t blanks = 0;
  uint64_t returns = 0;
  uint64_t line_ends = 0;
};

/// REQUIRES: LineMarks::kBytes bytes are readable.
inline LineMarks ScalarMarksOf(const char* bytes) {
  LineMarks marks;
  for (size_t i = 0; i < LineMarks::kBytes; ++i) {
    const uint64_t bit = uint64_t{1} << i;
    if (bytes[i] == ' ' || bytes[i] == '\t') marks.blanks |= bit;
    if (bytes[i] == '\r') marks.returns |= bit;
    if (bytes[i] == '\n') marks.line_ends |= bit;
  }
  return marks;
}

/// The same with vector instructions, if there are any.
#ifdef __SSE2__
inline LineMarks MarksOf(const char* bytes) {
  const auto bits = [](__m128i equal) -> uint64_t {
    return static_cast<uint16_t>(_mm_movemask_epi8(equal));
  };
  LineMarks marks;
  for (size_t i = 0; i < LineMarks::kBytes; i += sizeof(__m128i)) {
    const __m128i block = _mm_loadu_si128(reinterpret_cast<const __m128i*>(bytes + i));
    const __m128i space = _mm_cmpeq_epi8(block, _mm_set1_epi8(' '));
    const __m128i tab = _mm_cmpeq_epi8(block, _mm_set1_epi8('\t'));
    marks.blanks |= bits(_mm_or_si128(space, tab)) << i;
    marks.returns |= bits(_mm_cmpeq_epi8(block, _mm_set1_epi8('\r'))) << i;
    marks.line_ends |= bits(_mm_cmpeq_epi8(block, _mm_set1_epi8('\n'))) << i;
  }
  return marks;
}
#elif defined(__AARCH64EL__)
inline LineMarks MarksOf(const char* bytes) {
  // Lane i of vector k has byte 4i + k, so the four bits of a lane are adjacent in the result.
  const uint8x16x4_t block = vld4q_u8(reinterpret_cast<const uint8_t*>(bytes));
  const auto bits = [&](auto is_marked) -> uint64_t {
    const uint8x16_t low = vsriq_n_u8(is_marked(block.val[1]), is_marked(block.val[0]), 1);
    const uint8x16_t high = vsriq_n_u8(is_marked(block.val[3]), is_marked(block.val[2]), 1);
    const uint8x16_t four = vsriq_n_u8(high, low, 2);
    const uint16x8_t twice = vreinterpretq_u16_u8(vsriq_n_u8(four, four, 4));
    return vget_lane_u64(vreinterpret_u64_u8(vshrn_n_u16(twice, 4)), 0);
  };
  const auto is = [](uint8_t byte) {
    return [byte](uint8x16_t some) { return vceqq_u8(some, vdupq_n_u8(byte)); };
  };
  return {bits([&](uint8x16_t some) { return vorrq_u8(is(' ')(some), is('\t')(some)); }),
          bits(is('\r')), bits(is('\n'))};
}
#else
inline LineMarks MarksOf(const char* bytes) { return ScalarMarksOf(bytes); }
#endif

}  // namespace martlet::proto
