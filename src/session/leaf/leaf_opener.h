// What a dialled link needs from its connection.
#pragma once

namespace martlet::session {

class LeafOpener {
 public:
  /// The hub's first INFO has come in clear, and TLS is to follow. The link writes nothing until
  /// its session gets SetTls() and OnReady().
  virtual void BeginTls() = 0;

 protected:
  ~LeafOpener() = default;
};

}  // namespace martlet::session
