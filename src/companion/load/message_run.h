// Benchmarks with messages: publish only, publish and subscribe, request and reply.
#pragma once

#include "companion/client/connection.h"
#include "companion/load/run.h"
#include "companion/load/stream_book.h"

namespace martlet::load {

/// `book` is about the stream, and null without JetStream.
absl::StatusOr<Result> RunMessages(const Plan& plan, const client::Peer& peer,
                                   const client::Peer& publish_peer, const OnInterval& on_interval,
                                   const WhetherToStop& stop, StreamBook* book = nullptr);

}  // namespace martlet::load
