#include "transport/websocket_reader.h"

#include <algorithm>
#include <utility>

#include "transport/deflate.h"

namespace martlet::transport {

using Fault = WebsocketReader::Fault;

std::optional<Fault> WebsocketReader::Read(std::string_view bytes, Sink plain, Control control) {
  while (!bytes.empty()) {
    if (!in_payload_) {
      if (auto fault = ReadHeader(bytes)) return fault;
      if (!in_payload_) return std::nullopt;
    }
    ReadPayload(bytes, plain);
    if (collected_.size() > packed_bytes_max()) {
      return Fault{"maximum payload exceeded", 0};
    }
    if (frame_.left > 0) continue;
    if (auto fault = EndFrame(plain, control)) return fault;
  }
  return std::nullopt;
}

// The header can come byte by byte. Afterwards `in_payload_` tells whether it is complete.
std::optional<Fault> WebsocketReader::ReadHeader(std::string_view& bytes) {
  const auto byte = [this](size_t i) { return static_cast<uint8_t>(header_[i]); };
  while (!bytes.empty()) {
    header_[header_bytes_++] = bytes.front();
    bytes.remove_prefix(1);
    if (header_bytes_ == 1) {
      if (auto fault = CheckFlags(byte(0))) return fault;
      continue;
    }
    const bool masked = (byte(1) & 0x80U) != 0;
    const uint8_t length = byte(1) & 0x7fU;
    if (header_bytes_ == 2) {
      if (masked != terms_.masked) return Fault{"mask bit missing"};
      if (frame_.is_control() && length > kControlBytesMax) {
        return Fault{"control frame length bigger than maximum allowed of 125 bytes"};
      }
    }
    const size_t length_bytes = length == 127 ? 8 : length == 126 ? 2 : 0;
    if (header_bytes_ < 2 + length_bytes + (masked ? 4 : 0)) continue;
    frame_.left = length_bytes == 0 ? length : 0;
    for (size_t i = 0; i < length_bytes; ++i) frame_.left = frame_.left << 8U | byte(2 + i);
    if (frame_.left >> 63U != 0) return Fault{"invalid 64-bit payload length"};
    frame_.mask = {};
    if (masked) std::copy_n(&header_[2 + length_bytes], 4, frame_.mask.begin());
    frame_.mask_at = 0;
    header_bytes_ = 0;
    in_payload_ = true;
    return std::nullopt;
  }
  return std::nullopt;
}

std::optional<Fault> WebsocketReader::CheckFlags(uint8_t first) {
  const auto number = static_cast<uint8_t>(first & 0x0fU);
  const auto opcode = static_cast<WebsocketOpcode>(number);
  const bool final = (first & 0x80U) != 0;
  const bool packed = (first & 0x40U) != 0;
  if ((first & 0x30U) != 0) return Fault{"RSV2 and RSV3 must be clear"};
  if (packed && !terms_.compressed) {
    return Fault{"compressed frame received without negotiated permessage-deflate"};
  }
  frame_.opcode = opcode;
  frame_.final = final;
  switch (opcode) {
    case WebsocketOpcode::kContinuation:
    case WebsocketOpcode::kText:
    case WebsocketOpcode::kBinary:
      return CheckData(opcode, packed);
    case WebsocketOpcode::kClose:
    case WebsocketOpcode::kPing:
    case WebsocketOpcode::kPong:
      if (packed) return Fault{"control frame must not be compressed"};
      if (!final) return Fault{"control frame does not have final bit set"};
      control_.clear();
      return std::nullopt;
  }
  return Fault{"unknown opcode " + std::to_string(number)};
}

std::optional<Fault> WebsocketReader::CheckData(WebsocketOpcode opcode, bool packed) {
  if (opcode == WebsocketOpcode::kContinuation) {
    if (!in_message_ || packed) return Fault{"invalid continuation frame"};
  } else if (in_message_) {
    return Fault{"new message started before final frame for previous message was received"};
  } else {
    packed_ = packed;
  }
  in_message_ = !frame_.final;
  return std::nullopt;
}

void WebsocketReader::ReadPayload(std::string_view& bytes, Sink plain) {
  const auto count = static_cast<size_t>(std::min<uint64_t>(bytes.size(), frame_.left));
  std::string_view part = bytes.substr(0, count);
  bytes.remove_prefix(count);
  frame_.left -= count;
  if (frame_.is_control() || packed_) {
    std::string& kept = frame_.is_control() ? control_ : collected_;
    const size_t before = kept.size();
    kept.resize(before + count);
    Unmask(part, kept.data() + before);
    return;
  }
  if (!terms_.masked) {
    if (!part.empty()) plain(part);
    return;
  }
  char buffer[16384];
  while (!part.empty()) {
    const std::string_view piece = part.substr(0, sizeof buffer);
    part.remove_prefix(piece.size());
    Unmask(piece, buffer);
    plain({buffer, piece.size()});
  }
}

void WebsocketReader::Unmask(std::string_view masked, char* out) {
  // The mask, turned so that it begins with the byte that is due, for a loop that compilers
  // make wide.
  std::array<char, 4> mask;
  for (size_t i = 0; i < mask.size(); ++i) mask[i] = frame_.mask[(frame_.mask_at + i) % 4];
  size_t i = 0;
  for (; i + 4 <= masked.size(); i += 4) {
    for (size_t j = 0; j < 4; ++j) out[i + j] = static_cast<char>(masked[i + j] ^ mask[j]);
  }
  for (; i < masked.size(); ++i) out[i] = static_cast<char>(masked[i] ^ mask[i % 4]);
  frame_.mask_at = (frame_.mask_at + masked.size()) % 4;
}

std::optional<Fault> WebsocketReader::EndFrame(Sink plain, Control control) {
  in_payload_ = false;
  if (frame_.is_control()) {
    control(frame_.opcode, control_);
    return std::nullopt;
  }
  if (!packed_ || !frame_.final) return std::nullopt;
  packed_ = false;
  const std::string message = std::exchange(collected_, {});
  std::string fault =
      Inflate(message, terms_.is_link ? packed_bytes_max() : payload_bytes_max_, plain);
  if (fault.empty()) return std::nullopt;
  return Fault{std::move(fault), 0};
}

void WebsocketReader::Export(handover::Writer& out) const {
  out.Text({header_.data(), header_bytes_});
  for (const bool flag : {in_payload_, frame_.final, in_message_, packed_}) out.Flag(flag);
  out.Enum(frame_.opcode);
  out.Number(frame_.left);
  for (size_t i = 0; i < frame_.mask.size(); ++i)
    out.Number(static_cast<uint8_t>(frame_.mask[(frame_.mask_at + i) % 4]));
  out.Text(collected_);
  out.Text(control_);
}

void WebsocketReader::Import(handover::Reader& in) {
  const std::string_view header = in.Text();
  for (bool* flag : {&in_payload_, &frame_.final, &in_message_, &packed_}) *flag = in.Flag();
  frame_.opcode = in.Enum(WebsocketOpcode::kPong);
  frame_.left = in.Number(INT64_MAX);
  for (char& byte : frame_.mask) byte = static_cast<char>(in.As<uint8_t>());
  collected_ = in.Text();
  control_ = in.Text();
  // The length of a control frame is checked once, at its second byte.
  const uint64_t due = header.size() < 2 ? frame_.left : static_cast<uint8_t>(header[1]) & 0x7fU;
  if (header.size() >= kHeaderBytesMax || (in_payload_ ? !header.empty() : frame_.left != 0) ||
      (frame_.is_control() && control_.size() + due > kControlBytesMax)) {
    return in.Fail("a WebSocket has an invalid frame");
  }
  header_bytes_ = header.copy(header_.data(), header.size());
}

}  // namespace martlet::transport
