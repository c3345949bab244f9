#include "common/cluster/transport/mosquitto_properties.hpp"

#include <cstdlib>

namespace hyps::bus {
namespace {

// Returns a copy of a string that Mosquitto has allocated, and frees that.
std::string take_text(char* text) {
  std::string copy = text == nullptr ? "" : text;
  std::free(text);
  return copy;
}

}  // namespace

void read_properties(const mosquitto_property* properties, Message& message) {
  char* topic = nullptr;
  mosquitto_property_read_string(properties, MQTT_PROP_RESPONSE_TOPIC, &topic, false);
  message.response_topic = take_text(topic);
  void* correlation = nullptr;
  std::uint16_t size = 0;
  mosquitto_property_read_binary(properties, MQTT_PROP_CORRELATION_DATA, &correlation, &size,
                                 false);
  if (correlation != nullptr) message.correlation.assign(static_cast<char*>(correlation), size);
  std::free(correlation);
  while (properties != nullptr) {
    char* key = nullptr;
    char* value = nullptr;
    properties =
        mosquitto_property_read_string_pair(properties, MQTT_PROP_USER_PROPERTY, &key, &value,
                                            /*skip_first=*/!message.properties.empty());
    if (properties != nullptr) message.properties.emplace_back(take_text(key), take_text(value));
  }
}

mosquitto_property* make_properties(const Message& message) {
  mosquitto_property* properties = nullptr;
  if (!message.correlation.empty()) {
    mosquitto_property_add_binary(&properties, MQTT_PROP_CORRELATION_DATA,
                                  message.correlation.data(),
                                  static_cast<std::uint16_t>(message.correlation.size()));
  }
  for (const auto& [key, value] : message.properties) {
    mosquitto_property_add_string_pair(&properties, MQTT_PROP_USER_PROPERTY, key.c_str(),
                                       value.c_str());
  }
  return properties;
}

}  // namespace hyps::bus
