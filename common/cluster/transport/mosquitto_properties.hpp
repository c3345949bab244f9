// Converts MQTT 5 properties, for libmosquitto and for the broker's plugin.
#pragma once

#include <mosquitto.h>
#include <mqtt_protocol.h>

#include "common/cluster/transport/bus.hpp"

namespace hyps::bus {

void read_properties(const mosquitto_property* properties, Message& message);
// The correlation data and the user properties. The caller must free them.
mosquitto_property* make_properties(const Message& message);

}  // namespace hyps::bus
