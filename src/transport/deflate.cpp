#include "transport/deflate.h"

#include <algorithm>
#include <climits>
#include <zlib.h>

#include "base/check.h"

namespace martlet::transport {
namespace {

constexpr int kRawWindowBits = -15;
constexpr int kMemoryLevel = 8;
// What a sync flush ends with. It is left out on the wire (RFC 7692 section 7.2.1).
constexpr std::string_view kFlushMark("\0\0\xff\xff", 4);

Bytef* InputOf(std::string_view bytes) {
  return reinterpret_cast<Bytef*>(const_cast<char*>(bytes.data()));  // zlib only reads it
}

}  // namespace

struct Deflater::State {
  State() {
    CHECK(::deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED, kRawWindowBits, kMemoryLevel,
                         Z_DEFAULT_STRATEGY) == Z_OK);
  }
  ~State() { ::deflateEnd(&stream); }
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  z_stream stream = {};
};

Deflater::Deflater() : state_(std::make_unique<State>()) {}
Deflater::~Deflater() = default;

Deflater& Deflater::ThisThreads() {
  thread_local Deflater deflater;
  return deflater;
}

void Deflater::Compress(std::string_view message, std::string& out) {
  z_stream& stream = state_->stream;
  CHECK(::deflateReset(&stream) == Z_OK && message.size() <= UINT_MAX);
  stream.next_in = InputOf(message);
  stream.avail_in = static_cast<uInt>(message.size());
  do {
    constexpr size_t kPieceBytes = 16384;
    const size_t before = out.size();
    out.resize(before + kPieceBytes);
    stream.next_out = reinterpret_cast<Bytef*>(out.data() + before);
    stream.avail_out = kPieceBytes;
    const int done = ::deflate(&stream, Z_SYNC_FLUSH);
    CHECK(done == Z_OK || done == Z_BUF_ERROR);
    out.resize(out.size() - stream.avail_out);
  } while (stream.avail_out == 0);
  CHECK(out.ends_with(kFlushMark));
  out.resize(out.size() - kFlushMark.size());
}

std::string Inflate(std::string_view message, size_t bytes_max,
                    absl::FunctionRef<void(std::string_view)> plain) {
  z_stream stream = {};
  if (::inflateInit2(&stream, kRawWindowBits) != Z_OK) return "flate: out of memory";
  std::string fault;
  size_t taken = 0;
  char buffer[16384];
  int done = Z_OK;
  for (const std::string_view part : {message, kFlushMark}) {
    stream.next_in = InputOf(part);
    stream.avail_in = static_cast<uInt>(part.size());
    do {
      stream.next_out = reinterpret_cast<Bytef*>(buffer);
      stream.avail_out = sizeof buffer;
      done = ::inflate(&stream, Z_SYNC_FLUSH);
      size_t got = sizeof buffer - stream.avail_out;
      if (done != Z_OK && done != Z_STREAM_END && done != Z_BUF_ERROR) {
        fault = "flate: corrupt input before offset " + std::to_string(stream.total_in);
      }
      if (got > bytes_max - taken) {
        got = bytes_max - taken;
        fault = "maximum payload exceeded";
      }
      taken += got;
      if (got > 0) plain({buffer, got});
    } while (fault.empty() && done == Z_OK && stream.avail_out == 0);
    if (!fault.empty() || done == Z_STREAM_END) break;
  }
  ::inflateEnd(&stream);
  return fault;
}

std::string Gzip(std::string_view bytes) {
  constexpr int kGzipWindowBits = 15 + 16;
  z_stream stream = {};
  CHECK(bytes.size() <= INT_MAX &&
        ::deflateInit2(&stream, Z_BEST_SPEED, Z_DEFLATED, kGzipWindowBits, kMemoryLevel,
                       Z_DEFAULT_STRATEGY) == Z_OK);
  std::string out(::deflateBound(&stream, bytes.size()), '\0');
  stream.next_in = InputOf(bytes);
  stream.avail_in = static_cast<uInt>(bytes.size());
  stream.next_out = reinterpret_cast<Bytef*>(out.data());
  stream.avail_out = static_cast<uInt>(out.size());
  CHECK(::deflate(&stream, Z_FINISH) == Z_STREAM_END);
  out.resize(stream.total_out);
  ::deflateEnd(&stream);
  return out;
}

}  // namespace martlet::transport
