// Sessions are written in the terms of the delivery: messages, subscriptions, records, outputs.
#pragma once

namespace martlet::delivery {}

namespace martlet::session {

using namespace delivery;

}  // namespace martlet::session
