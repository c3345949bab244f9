// Home Assistant's discovery prefix, as the configuration key `home_assistant` states it.
#pragma once

#include <string>

#include "common/base/text.hpp"

namespace hyps::hub {

// YAML's words for false turn the integration off, and those for true select the usual prefix.
inline std::string discovery_prefix(const std::string& value) {
  const std::string word = lower_case(value);
  if (word == "false" || word == "no" || word == "off") return "";
  return word == "true" || word == "yes" || word == "on" ? "homeassistant" : value;
}

}  // namespace hyps::hub
