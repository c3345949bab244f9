#include "services/cli/chaos/control_nodes.hpp"

#include <algorithm>
#include <functional>

#include "services/cli/cluster/client_connection.hpp"

namespace hyps::cli {
namespace {

class ControlNodes final : public Nodes {
 public:
  explicit ControlNodes(std::unique_ptr<Nodes> processes) : processes_(std::move(processes)) {}

  Result<std::vector<std::string>> names() override {
    constexpr std::string_view kHubSuffix = "-hub";
    HYPS_TRY(const auto processes, processes_->names());
    std::vector<std::string> names = processes;
    for (const std::string& name : processes) {
      if (name.ends_with(kHubSuffix)) names.push_back(name.substr(0, name.rfind(kHubSuffix)));
    }
    return names;
  }
  Status kill(const std::string& node) override { return apply(node, &Nodes::kill); }
  Status pause(const std::string& node) override { return apply(node, &Nodes::pause); }
  Status resume(const std::string& node) override { return apply(node, &Nodes::resume); }
  Status slow(const std::string& node, int percent) override {
    return apply(node, [percent](Nodes& nodes, auto& name) { return nodes.slow(name, percent); });
  }
  Status unslow(const std::string& node) override { return apply(node, &Nodes::unslow); }
  Status signal(const std::string& node, int number) override {
    return processes_->signal(node, number);
  }
  Status heal() override { return processes_->heal(); }

 private:
  Status apply(const std::string& node,
               const std::function<Status(Nodes&, const std::string&)>& fault) {
    HYPS_TRY(const auto names, processes_->names());
    if (std::ranges::count(names, node + "-hub") == 0) return fault(*processes_, node);
    for (const std::string& name : names) {
      if (name.starts_with(node + "-")) HYPS_CHECK(fault(*processes_, name));
    }
    return {};
  }

  const std::unique_ptr<Nodes> processes_;
};

}  // namespace

std::unique_ptr<Nodes> with_control_nodes(std::unique_ptr<Nodes> processes) {
  return std::make_unique<ControlNodes>(std::move(processes));
}

Result<std::string> find_leader(const Cli& cli) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(10'000)));
  HYPS_TRY(const auto status, reply::ask<reply::ClusterStatus>(*client));
  if (status.control) return status.control->leader;
  return Error{ErrorKind::not_found,
               "this cluster has a single hub and no leader; name the node `hub`, or use `hyps up "
               "--control-nodes 3`"};
}

}  // namespace hyps::cli
