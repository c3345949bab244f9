#include "services/hub/workers/networks.hpp"

#include <set>
#include <string>

namespace hyps::hub {
namespace {

// Other options or labels leave most bundles as they are, so they make no other network.
Digest network_of(const std::vector<protocol::FileRef>& files) {
  std::string text;
  for (const protocol::FileRef& file : files) {
    const bool is_setting = file.name.ends_with(protocol::kSpecFile) ||
                            file.name.ends_with("labels.txt") || file.name.starts_with("known");
    if (!is_setting) text += file.digest.hex();
  }
  return digest_of(text);
}

}  // namespace

void name_networks(const State& s, protocol::Assign& assign) {
  std::set<Digest> networks;
  for (const auto* models : {&s.models.current(), &s.models.successors()}) {
    for (const auto& [name, model] : *models) {
      if (model.files.empty()) continue;  // This revision has failed.
      const Digest network = network_of(model.files);
      networks.insert(network);
      for (const protocol::EarlierVersion& version : model.earlier) {
        if (!version.files.empty()) networks.insert(network_of(version.files));
      }
      for (protocol::AssignedPartition& partition : assign.partitions) {
        if (partition.plan == model.plan) partition.network = network;
      }
    }
  }
  assign.networks.assign(networks.begin(), networks.end());
}

}  // namespace hyps::hub
