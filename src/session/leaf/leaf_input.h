// From the bytes of a link to its operations.
#pragma once

#include <string_view>

#include "base/timer_wheel.h"
#include "proto/route_parser.h"
#include "session/intake.h"
#include "session/route/s2_layer.h"

namespace martlet::session {

class ClientSession;
class LeafLink;

/// Decompresses and parses. Interest and messages go to the link's LeafTraffic, the rest to the
/// link.
///
/// Bound:  until the link is up, one control line and no payload; of a peer that has yet to
///         authenticate, also S2 blocks of at most twice that size. The buffers of S2 are freed
///         within a second after their last use.
/// Thread: its shard's.
class LeafInput {
 public:
  explicit LeafInput(LeafLink& link) : link_(link) {}

  void OnBytes(std::string_view bytes, base::KeptMemory* memory);
  void OnResume();
  /// What follows the present operation is compressed.
  void BeginCompression();

  /// All input that has come and was not executed.
  void Export(handover::Writer& out) const {
    intake_.Export(out);
    compressed_.Export(out);
  }
  void Import(handover::Reader& in) {
    intake_.Import(in);
    compressed_.Import(in);
  }

 private:
  ClientSession& client() const;
  proto::RouteParserLimits parser_limits() const;
  void SwitchIfDue();
  std::string_view ReadCompressed(std::string_view bytes);
  void Process();
  void Execute(const proto::RouteOp& op);
  void OnOthersHadTurn();
  void Shrink() { compressed_.reader().Shrink(); }

  LeafLink& link_;
  Intake<proto::RouteParser> intake_;
  S2Input compressed_;
  bool is_processing_ = false;
  bool switch_is_due_ = false;
  base::Timer others_timer_ = base::Timer::Bind<&LeafInput::OnOthersHadTurn>(this);
  base::Timer shrink_timer_ = base::Timer::Bind<&LeafInput::Shrink>(this);
};

}  // namespace martlet::session
