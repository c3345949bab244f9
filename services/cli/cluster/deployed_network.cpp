#include "services/cli/cluster/deployed_network.hpp"

#include "common/base/file.hpp"
#include "common/cluster/protocol/linked_files.hpp"
#include "common/plan/planning/wanted_replication.hpp"
#include "services/cli/output/progress.hpp"
#include "services/manager/model_folder.hpp"

namespace hyps::cli {

Result<Model> fetch_network(Client& client, const reply::ModelDetails& deployed,
                            const std::filesystem::path& folder) {
  HYPS_TRY(const protocol::ModelSpec spec, protocol::decode_spec(dump(deployed.spec)));
  std::vector<protocol::FileRef> files;
  for (const reply::File& file : deployed.files) {
    const auto digest = Digest::from_hex(file.digest);
    if (!digest || !is_valid_name(file.name))
      return Error{ErrorKind::corrupt, "the hub's list of the model's files is malformed"};
    if (!protocol::is_linked(file.name) && !file.name.starts_with("known"))
      files.push_back({file.name, file.bytes, *digest});
  }
  {
    Progress progress("fetching " + deployed.name);
    HYPS_CHECK(client.fetch(files, folder, [&](std::uint64_t done, std::uint64_t total) {
      progress.show(done, total);
    }));
  }
  for (const protocol::FileRef& file : files) {
    std::error_code error;
    std::filesystem::create_hard_link(folder / file.digest.hex(), folder / file.name, error);
    if (error) return Error{ErrorKind::io, "cannot write " + file.name + ": " + error.message()};
  }
  HYPS_TRY(bundle::Stage stage, manager::read_stage(folder, spec));
  Model model;
  HYPS_TRY(model.preprocess, bundle::preprocess_of(stage.graph, stage.extras));
  model.name = deployed.name;
  model.file = folder / "model.onnx";
  model.graph = std::move(stage.graph);
  return model;
}

Status plan_as_deployed(const reply::ModelDetails& deployed, const std::filesystem::path& folder,
                        CutOptions& cut) {
  HYPS_TRY(const protocol::ModelSpec spec, protocol::decode_spec(dump(deployed.spec)));
  HYPS_TRY(cut.replication, planning::wanted_replication(spec));
  // Further workers are wanted for a stream, and the manager then plans for throughput.
  const bool follows_load = spec.objective.empty() && cut.workers > 0;
  if (cut.objective.empty()) cut.objective = follows_load ? "throughput" : deployed.objective;
  if (!cut.is_automatic()) return {};
  cut.strategy = spec.strategy;
  cut.pins = spec.pin;
  cut.forbidden = spec.forbid;
  cut.tiers = spec.tiers;
  if (spec.plan_json.empty() || spec.has_constraints()) return {};
  cut.plan_file = folder / "given.plan";
  cut.plan_has_copies = spec.copies;
  return write_file(cut.plan_file, spec.plan_json);
}

}  // namespace hyps::cli
