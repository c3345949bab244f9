// The table of a deployment's options, and their conversion to and from what the hub stores.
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

// The default quorum is the smallest majority.
Result<partition::Replication> replication_of(const DeployOptions& options);
protocol::ModelOptions model_options(const DeployOptions& given, const Model& model);
// Changes those options that contradict what the hub reports.
void correct(DeployOptions& options, const reply::ModelDetails& model);

}  // namespace hyps::cli
