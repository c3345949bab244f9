// What `hyps deploy` does.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "common/cluster/protocol/model_spec.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/deployment.hpp"
#include "services/cli/models/cut_options.hpp"
#include "services/cli/models/fast_options.hpp"
#include "services/cli/models/pipeline_options.hpp"

namespace hyps::cli {

struct DeployOptions {
  ModelFiles files;
  PipelineOptions pipeline;
  CutOptions cut;
  FastOptions fast;
  std::string name;
  protocol::ModelSpec spec;        // It holds the options that only this command has.
  std::vector<std::string> known;  // images
  int timeout_s = kUntilKnown;
  bool no_wait = false;
  bool no_test = false;
  // Unless it resets, a deployment keeps the model's options, except those with these keys.
  bool resets = true;
  std::set<std::string> named;
};

// The file may also be a name from `hyps models`.
Result<int> deploy(const Cli& cli, const DeployOptions& options);
// Takes the steps of deploy() that change nothing, except the calibration itself.
Result<Model> check_deployment(const Cli& cli, const DeployOptions& given);
Status remove_model(Client& client, const std::string& name, bool cancels_jobs);

}  // namespace hyps::cli
