// What the connections that use libmosquitto have in common.
#pragma once

#include <mosquitto.h>

#include <stop_token>

#include "common/cluster/transport/announcement.hpp"
#include "common/cluster/transport/bus.hpp"

namespace hyps::bus {

using MosquittoClient = std::unique_ptr<mosquitto, void (*)(mosquitto*)>;

// An MQTT 5 client that sends only from its loop. Its callbacks receive `owner`.
Result<MosquittoClient> make_mosquitto_client(const MqttOptions& options, bool starts_clean,
                                              void* owner);

Address broker_of(const MqttOptions& options);

// Calls `serve` whenever the broker's port is open. It handles one connection to `host`, and
// returns whether the broker had accepted that.
void keep_connecting(
    const MqttOptions& options, const std::stop_token& stop,
    const std::function<bool(const Address& broker, const std::string& host)>& serve);

}  // namespace hyps::bus
