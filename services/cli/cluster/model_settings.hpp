// The table of a deployment's options, and their conversion to and from a ModelSpec.
#pragma once

#include "services/cli/cluster/deploy.hpp"

namespace hyps::cli {

// Other commands have these parts of the table. `what` describes an --input to run on.
SettingTable settings_of(ModelFiles& files);
SettingTable input_settings(ModelFiles& files, const std::string& what = "");
SettingTable settings_of(FastOptions& fast);
SettingTable settings_of(PipelineOptions& pipeline);
SettingTable settings_of(CutOptions& cut);
// The whole table, with and without the headings of the help.
std::vector<std::pair<std::string, SettingTable>> sections_of(DeployOptions& options);
SettingTable settings_of(DeployOptions& options);
// Several values for a single setting are joined with commas.
Status set_values(const Setting& row, const Texts& values);

// It lacks what only the deployment's later steps find out, such as the plan.
protocol::ModelSpec spec_of(DeployOptions options, const Model& model);
// The options that these settings show. They include no paths.
DeployOptions options_of(const protocol::ModelSpec& spec);

}  // namespace hyps::cli
