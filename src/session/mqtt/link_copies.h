// Applies this side's mappings and imports to the MQTT copies that come over a leaf link.
#pragma once

#include "delivery/message.h"
#include "delivery/origin.h"

namespace martlet::session {

class MqttService;

/// The publisher's server makes the copies for the streams, but knows only its own accounts.
/// Filters with QoS take nothing but copies, so these have to go wherever the message goes.
///
/// `run` has headers, and has passed the CopyScreen. Returns false if it must not be published as
/// it came.
bool PassLinkCopies(MqttService& service, const delivery::Message& run,
                    const delivery::Source& source);

}  // namespace martlet::session
