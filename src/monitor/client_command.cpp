#include "monitor/client_command.h"

namespace martlet::monitor {

std::optional<unsigned> ClientCommandInquiry::Next(Piece& piece) {
  if (found_ || shard_ == shards_) return std::nullopt;
  piece.kind = command_.kind;
  piece.first = true;
  piece.cid = command_.cid;
  return shard_++;
}

void ClientCommandInquiry::Take(Piece& piece) {
  found_ = piece.matched > 0;
  refused_ = piece.refused;
}

http::Response ClientCommandInquiry::Answer(const ServerSnapshot& /*server*/) {
  if (!found_) {
    return http::TextResponse(500, command_.kind == Piece::Kind::kKick
                                       ? "no such client or leafnode id"
                                       : "no such client id");
  }
  if (!refused_) return http::JsonResponse({});
  return http::TextResponse(
      500, "client does not support Lame Duck Mode or is not ready to receive the notification");
}

}  // namespace martlet::monitor
