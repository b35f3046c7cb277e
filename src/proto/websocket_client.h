// The data in the HTTP request of a WebSocket client.
#pragma once

#include <string>

namespace martlet::proto {

struct WebsocketClient {
  std::string forwarded_for;  // the address of the client behind a proxy; empty: unknown
  // From cookies, for members that the CONNECT leaves empty.
  std::string user;
  std::string password;
  std::string token;
  std::string jwt;
  bool compresses = false;  // permessage-deflate is on
};

}  // namespace martlet::proto
