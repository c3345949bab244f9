#include "services/gateway/cameras/assignment.hpp"

#include <algorithm>

#include "common/base/digest.hpp"

namespace hyps::gateway {

std::map<std::string, std::string> assign(const std::map<std::string, Camera>& cameras,
                                          const Gateways& gateways) {
  std::map<std::string, std::string> owners;
  std::map<std::string, int> load;
  for (const auto& [name, camera] : cameras) {
    if (gateways.contains(camera.gateway)) ++load[owners[name] = camera.gateway];
  }
  for (const auto& entry : cameras) {
    const std::string& name = entry.first;
    if (owners.contains(name) || gateways.empty()) continue;
    // Rendezvous hashing breaks ties, so that few cameras move when a gateway comes or goes.
    const auto best = std::ranges::min_element(gateways, {}, [&](const auto& gateway) {
      return std::tuple(!gateway.second, load[gateway.first],
                        digest_of(name + "/" + gateway.first));
    });
    ++load[owners[name] = best->first];
  }
  return owners;
}

}  // namespace hyps::gateway
