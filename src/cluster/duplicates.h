// Resolves conflicts between two connections for the same place.
#pragma once

#include <cstdint>

#include "cluster/link.h"
#include "cluster/link_closer.h"
#include "cluster/mesh_core.h"

namespace martlet::cluster {

/// The reference closes the second connection. If the peer has lost its end of the first one,
/// because its network failed or a NAT dropped the connection, the peer is locked out until this
/// server finds the first one stale. So this class sends a PING on the first connection, and the
/// second one waits without an answer to its INFO. If the PONG arrives in time, the second is
/// closed as in the reference. If not, the second replaces the first.
///
///      A             B              both connect, and each registers its own connection first
///      |---- X1 ---->| INFO: X2 is there already; X1 waits, PING on X2
///      |<--- X2 -----| INFO: X1 is there already; X2 waits, PING on X1
///
/// Neither PING is answered here, because no input is read from a waiting connection. Both sides
/// then select the same survivor (KeepsHolder), while two reference servers close both connections
/// and try again. In a pool this need not take as long as the PING: when the peer names a place for
/// X2, it has registered X2 there and not yet X1. So the side that yields can do so at once.
/// Outside a pool, the side that keeps its holder closes the other one at once, which frees the
/// peer's place.
class Duplicates {
 public:
  Duplicates(MeshCore& core, LinkCloser& closer) : core_(core), closer_(closer) {}

  /// `newcomer` wants the place of `holder`, and waits for the answer of `holder` to a PING. With
  /// `no_redial`, it is not dialled again if it must be closed.
  void Challenge(Link& holder, Link& newcomer, bool no_redial);
  /// Returns true if `holder` has been closed at once and the newcomer can be admitted.
  bool Yield(Link& holder, Link& newcomer);
  /// Closes the superfluous connection. `holder` is the one that stays, or null if all places are
  /// taken.
  void CloseDuplicate(Link* holder, Link& newcomer);

  /// The holder has answered the PING.
  void OnPong(Link& holder);
  /// The holder has not answered in time. Returns the link that waited for its place and can be
  /// admitted now, or null.
  [[nodiscard]] Link* OnTimeout(Link& holder);
  [[nodiscard]] Link* FreePlaceOf(Link& holder);

 private:
  void Probe(const Link& link);
  void SuspectOthers(const Link& dead);
  void CloseStale(Link& link);
  bool KeepsHolder(const Link& holder, const Link& newcomer) const;

  MeshCore& core_;
  LinkCloser& closer_;
};

}  // namespace martlet::cluster
