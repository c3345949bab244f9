// The form of an outcome that a microcontroller can receive (docs/API.md, "Short results").
#pragma once

#include <string>
#include <string_view>

namespace hyps::hub {

// As much of the outcome as fits into an MQTT 3.1.1 packet of 256 bytes on this topic.
std::string short_result(std::string_view outcome, std::string_view topic);

}  // namespace hyps::hub
