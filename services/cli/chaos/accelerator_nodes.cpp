#include "services/cli/chaos/accelerator_nodes.hpp"

#include "services/cli/cluster/accelerators.hpp"

namespace hyps::cli {
namespace {

using Accelerators = std::map<std::string, protocol::Accelerator>;

class AcceleratorNodes final : public Nodes {
 public:
  AcceleratorNodes(std::unique_ptr<Client> client, Accelerators accelerators)
      : client_(std::move(client)), accelerators_(std::move(accelerators)) {}

  Result<std::vector<std::string>> names() override {
    std::vector<std::string> names;
    for (const auto& [name, accelerator] : accelerators_) names.push_back(name);
    return names;
  }
  Status kill(const std::string& node) override { return set_fault(node, "kill"); }
  Status pause(const std::string& node) override { return set_fault(node, "pause"); }
  Status resume(const std::string& node) override { return set_fault(node, ""); }
  Status slow(const std::string& node, int percent) override {
    return set_fault(node, "slow", percent);
  }
  Status unslow(const std::string& node) override { return set_fault(node, ""); }
  Status signal(const std::string& node, int /*number*/) override {
    return invalid(node + " is an accelerator; only a worker's process can be corrupted");
  }
  Status heal() override {
    for (const auto& [name, accelerator] : accelerators_) {
      if (!accelerator.fault.empty()) HYPS_CHECK(set_fault(name, ""));
    }
    return {};
  }

 private:
  Status set_fault(const std::string& node, const char* fault, int percent = 100) {
    protocol::Accelerator& accelerator = accelerators_.at(node);
    const protocol::Accelerator before = accelerator;
    accelerator.fault = fault;
    accelerator.percent = percent;
    return put_accelerator(*client_, before, accelerator);
  }

  const std::unique_ptr<Client> client_;
  Accelerators accelerators_;
};

}  // namespace

std::unique_ptr<Nodes> accelerator_nodes(const Cli& cli) {
  constexpr Milliseconds kTimeout{5000};
  auto client = connect_client(cli, kTimeout);
  if (!client) return nullptr;
  const auto records = fetch_records(**client, kTimeout);
  if (!records || records->accelerators.empty()) return nullptr;
  return std::make_unique<AcceleratorNodes>(std::move(*client), records->accelerators);
}

}  // namespace hyps::cli
