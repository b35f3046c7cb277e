// The states that base::RareState() marks.
#pragma once

#include <array>
#include <span>
#include <string_view>

#include "os/host.h"

namespace martlet::simulator {

inline constexpr auto kRareStates = std::to_array<std::string_view>({
    "a vote is granted",
    "a leader is elected",
    "entries are replaced",
    "members change",
    "a leader rolls back",
    "a file of held entries is used again",
    "a start finds held entries",
    "a leader may lack held entries",
    "a leader skips reserved sequences",
    "a segment begins in a prepared file",
    "a drain begins for an erasure",
    "batches of the journal overlap",
    "a checkpoint is written",
    "a copy is installed",
    "a copy has consumers",
    "a damaged replica is replaced",
    "a repair asks all replicas",
    "replicas are compared",
    "a block is compacted",
    "a cold block is loaded",
    "a journal is replayed",
    "a sweep finds unused objects",
    "a store only reads its folder",
    "a store follows the manifest",
    "stubs are rebuilt",
    "blocks of stubs are joined",
    "an open batch is handed over",
    "ids of removed messages go to another cluster",
    "the target of a move listens",
    "a move is decided",
    "the source of a move parks",
    "the target of a move has all",
    "a stream arrives",
});
inline constexpr auto kStepsOfMove = std::span(kRareStates).last<5>();

/// Until the server on that host reaches any of them.
void AwaitRareState(const Host& host, Time deadline);
/// Until any server reaches this element of kRareStates. Returns its host, or null.
const Host* AwaitRareState(const std::string_view& state, Time deadline);

}  // namespace martlet::simulator
