// hyps partition: writes every partition as an ONNX bundle, without any cluster.
#include <fmt/format.h>

#include <memory>

#include "common/base/file.hpp"
#include "common/base/printable.hpp"
#include "common/base/shell_word.hpp"
#include "common/plan/bundle/manifest.hpp"
#include "common/plan/bundle/write.hpp"
#include "common/plan/render/plan_views.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/commands/options.hpp"
#include "services/cli/local/signal_cleanup.hpp"
#include "services/cli/output/output_files.hpp"
#include "services/cli/output/progress.hpp"

namespace hyps::cli {

namespace {

struct PartitionOptions {
  ModelFiles files;
  CutOptions cut;
  std::string folder;
};

Status check_bundle_outputs(const PartitionOptions& options, const partition::Plan& plan) {
  const std::filesystem::path folder = options.folder;
  std::vector<std::string> outputs;
  std::vector<std::string> outside_bundles;
  // Writing a folder again from its own plan does not change that file.
  const auto old_plan = map_file(folder / "plan.json");
  if (old_plan && old_plan->text() != partition::to_json(plan))
    outputs.push_back(folder / "plan.json");
  for (const partition::Partition& part : plan.partitions) {
    const bool is_bundle = bundle::read_manifest(folder / part.name.text / "manifest.json").ok();
    std::error_code absent;
    for (const auto& file : std::filesystem::directory_iterator(folder / part.name.text, absent)) {
      outputs.push_back(file.path());
      if (!is_bundle) outside_bundles.push_back(file.path());
    }
  }
  if (!outputs.empty())
    HYPS_CHECK(check_outputs(outputs, options.files.paths({options.cut.plan_file})));
  for (const std::string& file : outside_bundles) HYPS_CHECK(check_derived_output(file));
  return check_derived_output(folder / "plan.json", [](std::string_view text) {
    return partition::plan_from_json(std::string(text)).ok();
  });
}

// A new bundle appears whole, because the next command recognises it by its manifest.
Status write_whole_bundle(const cnn::Graph& graph, const partition::Plan& plan,
                          const partition::Partition& part, const bundle::Extras& extras,
                          const std::filesystem::path& folder) {
  std::error_code ignored;
  if (std::filesystem::exists(folder, ignored))
    return bundle::write(graph, plan, part, extras, folder);
  const std::string temporary = temporary_beside(std::filesystem::absolute(folder));
  const SignalCleanup cleanup(temporary);
  Status written = bundle::write(graph, plan, part, extras, temporary);
  if (written) written = move_into_place(temporary, folder);
  std::filesystem::remove_all(temporary, ignored);
  return written;
}

Result<int> run(const PartitionOptions& options) {
  HYPS_TRY(const Model model, load_model(options.files, options.cut));
  warn_of_unused_windows(model);
  HYPS_CHECK(check_no_payload(model));
  if (model.reader.detector || !model.preprocess.is_known) print_notices(model);
  HYPS_TRY(partition::Plan plan, plan_with(model, options.cut));
  const std::filesystem::path folder = options.folder;
  HYPS_CHECK(make_folder(folder));
  const bundle::Extras inputs{model.labels_text, spec_of(model)};
  HYPS_TRY(const bool has_picture, bundle::wants_picture(model.graph, inputs));
  if (has_picture) {
    partition::add_picture(plan, image::placement_value(partition::kPictureTensor));
  }
  HYPS_CHECK(check_bundle_outputs(options, plan));
  {
    Progress progress("writing");
    for (std::size_t i = 0; i < plan.partitions.size(); ++i) {
      progress.show(i, plan.partitions.size());
      const partition::Partition& part = plan.partitions[i];
      HYPS_CHECK(write_whole_bundle(model.graph, plan, part, inputs, folder / part.name.text));
    }
  }
  HYPS_CHECK(write_file(folder / "plan.json", partition::to_json(plan)));
  fmt::print("{}\nwritten to {}; run it with: hyps run {} --input IMAGE\n",
             partition::to_table(plan), printable(options.folder), shell_word(options.folder));
  return kOk;
}

}  // namespace

void add_partition(Cli& cli) {
  auto options = std::make_shared<PartitionOptions>();
  const Arguments verb =
      cli.add_verb("partition", "Write each partition of a model as an ONNX file", false);
  verb.option("model", &options->files.model, kModelHelp).required();
  verb.option("-o,--output", &options->folder, "Folder to write to").required();
  add_options(verb, settings_of(options->files));
  add_options(verb, input_settings(options->files));
  add_options(verb, settings_of(options->cut));
  cli.when_given(verb, [options] { return run(*options); });
}

}  // namespace hyps::cli
