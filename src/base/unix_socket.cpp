#include "base/unix_socket.h"

#include <cstddef>
#include <cstring>
#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/un.h>

#include "base/check.h"

namespace martlet::base {
namespace {

// The kernel takes one byte more, without a final zero, but most clients do not.
constexpr size_t kSocketPathBytesMax = sizeof(sockaddr_un::sun_path) - 1;

}  // namespace

std::string CheckSocketPath(std::string_view path) {
  if (path.empty()) return "is empty";
  if (path.find('\0') != path.npos) return "contains a zero byte";
  // Clients take it for the name of a socket without a file, to which anybody may connect.
  if (path.front() == '@') return "begins with @, but abstract sockets are not supported";
  if (path.size() <= kSocketPathBytesMax) return {};
  return "has " + std::to_string(path.size()) + " bytes, but the path of a socket may have " +
         std::to_string(kSocketPathBytesMax);
}

SocketAddress UnixAddress(std::string_view path) {
  CHECK(path.size() <= kSocketPathBytesMax);
  sockaddr_un local = {};
  local.sun_family = AF_UNIX;
  path.copy(local.sun_path, path.size());
  SocketAddress address;
  std::memcpy(&address.storage, &local, sizeof local);
  address.length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size() + 1);
  return address;
}

std::string PeerProcess::text() const {
  return "unix:pid=" + std::to_string(pid) + ",uid=" + std::to_string(uid);
}

std::optional<PeerProcess> PeerProcessOf(int fd) {
  ucred peer = {};
  socklen_t bytes = sizeof peer;
  if (::getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &bytes) != 0) return std::nullopt;
  return PeerProcess{.pid = peer.pid, .uid = peer.uid};
}

uint64_t UnreadByPeer(int fd) {
  int bytes = 0;
  return ::ioctl(fd, SIOCOUTQ, &bytes) == 0 ? static_cast<uint64_t>(bytes) : 0;
}

}  // namespace martlet::base
