#include "common/protocol/capabilities.hpp"

#include "common/protocol/messages.hpp"

namespace hyps::protocol {

Capabilities worker_capabilities() {
  return {{capability::kPicture, capability::kKeptResults, capability::kChaining,
           capability::kPalettes, capability::kFusion}};
}

Capabilities hub_capabilities() {
  return {{capability::kPalettes, capability::kBands, capability::kLiveReplanning,
           capability::kModelOptions, capability::kGateways}};
}

void learn_capabilities(const Message& message, Capabilities& known) {
  if (const auto* declared = std::get_if<Capabilities>(&message)) {
    known = worker_capabilities();
    std::erase_if(known.names, [&](const std::string& name) { return !declared->has(name); });
  } else if (const auto* report = std::get_if<HubReport>(&message)) {
    known = report->capabilities;
  } else if (const auto* hello = std::get_if<Hello>(&message)) {
    if (hello->info.arithmetic == "0.1.0" || is_of_0_1_0(hello->info)) return;
    known.add(capability::kPicture);
    known.add(capability::kKeptResults);
  } else if (std::holds_alternative<Pace>(message)) {
    known.add(capability::kPalettes);
  } else if (std::holds_alternative<GoesOn>(message)) {
    known.add(capability::kChaining);
  } else if (std::holds_alternative<Paces>(message)) {
    known.add(capability::kBands);
    known.add(capability::kLiveReplanning);
  }
}

}  // namespace hyps::protocol
