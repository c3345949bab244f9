// The options that say how to cut a model, and the plan that they ask for.
#pragma once

#include "common/plan/partition/partition.hpp"
#include "common/plan/planning/planning.hpp"
#include "common/plan/planning/policy.hpp"
#include "services/cli/models/model_files.hpp"

namespace hyps::cli {

struct CutOptions {
  std::string threshold;  // "30M" parameters
  std::string memory;     // "64M" a device
  int workers = 0;        // as many devices of that memory
  std::string cut_after;  // "pool1,pool2"
  std::string slices;     // "fc6=4,conv5_1=2"
  std::string tiles;      // "conv1_1..pool1=4"
  std::string plan_file;  // JSON
  std::string objective;  // Empty: latency, but a deployed model follows its load.
  std::string strategy = "auto";
  std::string pins;                       // "conv1=w1,fc6=w3"
  std::string forbidden;                  // "w1:w3"
  std::string tiers;                      // "w1,w2"
  std::vector<planning::Device> devices;  // the cluster's; empty: those that `workers` says
  // These two come from a deployed model.
  partition::Replication replication = {};
  bool plan_has_copies = false;

  [[nodiscard]] bool given() const { return !memory.empty() || workers > 0 || !is_automatic(); }
  // Whether the planner is free to choose the cuts.
  [[nodiscard]] bool is_automatic() const {
    return threshold.empty() && cut_after.empty() && slices.empty() && tiles.empty() &&
           plan_file.empty() && !names_workers();
  }
  [[nodiscard]] planning::Deployment deployment() const {
    return {.has_constraints = names_workers(),
            .has_manual_cuts = !is_automatic() && !plan_has_copies};
  }
  // Whether its partitions are for certain workers.
  [[nodiscard]] bool names_workers() const {
    // With a threshold, the strategy hyps is what the threshold means anyway: Algorithm 1.
    return (strategy != "auto" && (strategy != "hyps" || threshold.empty())) || !pins.empty() ||
           !forbidden.empty() || !tiers.empty();
  }
};
// The model as the options' plan file knows it, which an earlier release may have written.
Result<Model> load_model(ModelFiles files, const CutOptions& cut);
// The constraints on pins, links and tiers.
Result<planning::Wishes> wishes_of(const CutOptions& options);
// The devices that a plan is made for: empty without `devices` and `workers`.
Result<std::vector<planning::Device>> devices_for(const CutOptions& options);
// The plan these options ask for; without any, one V-partition.
Result<partition::Plan> plan_with(const Model& model, const CutOptions& options);

}  // namespace hyps::cli
