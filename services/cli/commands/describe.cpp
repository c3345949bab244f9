// hyps describe: one worker, model or job, with all that is known of it.
#include <fmt/format.h>

#include <memory>

#include "common/base/file.hpp"
#include "common/base/printable.hpp"
#include "common/cluster/service/options.hpp"
#include "common/plan/partition/plan.hpp"
#include "common/plan/partition/regions.hpp"
#include "common/plan/render/explain.hpp"
#include "common/plan/render/plan_views.hpp"
#include "common/vision/answer/outdated.hpp"
#include "common/vision/image/image.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/cluster/devices.hpp"
#include "services/cli/cluster/job_beside_plan.hpp"
#include "services/cli/cluster/versions.hpp"
#include "services/cli/models/cut_options.hpp"
#include "services/cli/models/model_files.hpp"
#include "services/cli/output/described.hpp"
#include "services/cli/output/indented.hpp"
#include "services/cli/output/lists.hpp"
#include "services/cli/output/output_files.hpp"

namespace hyps::cli {

namespace {

struct DescribeOptions {
  std::string what;
  std::string name;
  std::string svg;
  std::string model_file;
};

// Who runs each partition of the plan, from `get partitions`.
std::vector<std::string> workers_of(const partition::Plan& plan,
                                    const std::vector<reply::Copy>& partitions) {
  std::vector<std::string> workers(plan.partitions.size());
  for (const auto& row : partitions) {
    for (std::size_t i = 0; i < workers.size(); ++i) {
      if (plan.partitions[i].name.text == row.partition) {
        workers[i] += (workers[i].empty() ? "" : ", ") + row.worker;
      }
    }
  }
  return workers;
}

planning::Placement placement_of(const std::string& plan, const std::vector<reply::Copy>& rows) {
  planning::Placement placement;
  for (const reply::Copy& row : rows) {
    const PartitionName name(row.partition);
    if (row.plan == plan && !placement.worker_of.emplace(name, WorkerId(row.worker)).second)
      placement.copies[name].emplace_back(row.worker);
  }
  return placement;
}

Result<int> describe_model(const Cli& cli, Client& client, const DescribeOptions& options,
                           Json json) {
  HYPS_TRY(const auto model, reply::read<reply::ModelDetails>(json));
  HYPS_TRY(const auto spec, protocol::decode_spec(dump(model.spec)));
  const std::string& guesses = spec.guesses;
  if (!guesses.empty()) json["guesses"] = guesses;
  fmt::print("{}", cli.json() ? indented(json) + "\n" : page_of(model));
  if (!cli.json()) fmt::print("\n{}", versions_text(model));
  if (!cli.json() && !guesses.empty()) fmt::print("\n{}\n", printable(guesses, "\n"));
  if (const auto settings = image::parse_preprocess(spec.reading);
      !cli.json() && settings && !settings->is_known)
    fmt::print("\n{}\n", unknown_preprocessing_notice());
  if (const std::string advice =
          answer::redeployment_advice(options.name, spec.reading, spec.guesses, spec.fast);
      !cli.json() && !advice.empty())
    fmt::print("\n{}\n", advice);
  if (cli.json() || model.plan_json.empty()) return kOk;
  HYPS_TRY(auto plan, partition::plan_from_json(model.plan_json.dump()));
  if (spec.asks_all_replicas()) partition::ask_all_replicas(plan);
  HYPS_TRY(const auto partitions, reply::list<reply::Copy>(client, options.name));
  fmt::print("\n{}\n{}", partition::to_table(plan), shown(partitions));
  if (!model.feature_maps.empty()) fmt::print("\n{}", shown(model.feature_maps));
  const auto devices = planning_devices(client, options.name);
  if (devices && !partition::has_regions(plan)) {
    fmt::print("\n{}", planning::stream_text(plan, placement_of(model.plan, partitions), *devices,
                                             model.durability != "none"));
  }
  fmt::print("\n{}", measured_text(model.measured));
  if (!options.svg.empty()) {
    HYPS_CHECK(write_file(options.svg, partition::to_svg(plan, workers_of(plan, partitions))));
  }
  return kOk;
}

Result<int> run(const Cli& cli, const DescribeOptions& options) {
  ModelFiles model;
  model.model = options.model_file;
  if (!options.svg.empty()) HYPS_CHECK(check_outputs({options.svg}, model.paths()));
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const Json json, client->query(options.what, options.name));
  if (options.what == "model") return describe_model(cli, *client, options, json);
  if (cli.json()) {
    fmt::print("{}\n", indented(json));
    return kOk;
  }
  if (options.what == "worker") {
    HYPS_TRY(const auto worker, reply::read<reply::Worker>(json));
    fmt::print("{}", page_of(worker));
    return kOk;
  }
  HYPS_TRY(const auto job, reply::read<reply::JobDetails>(json));
  fmt::print("{}\n{}", page_of(job), timeline_text(job.timeline));
  HYPS_TRY(const std::string forecast, forecast_of_job(*client, job, options.model_file));
  fmt::print("{}", forecast);
  if (!options.svg.empty()) HYPS_CHECK(draw_job(*client, job, options.svg));
  return kOk;
}

}  // namespace

void add_describe(Cli& cli) {
  auto options = std::make_shared<DescribeOptions>();
  const Arguments verb =
      cli.add_verb("describe", "Show the details of a worker, model or job", true);
  verb.option("what", &options->what, "Kind of object")
      .required()
      .one_of({"worker", "model", "job"});
  verb.option("name", &options->name, "The worker's or model's name, or the job's ID").required();
  verb.option("--model-file", &options->model_file,
              "The job's MODEL.onnx, to predict times from the workers' profiles (`hyps profile`)")
      .existing_path();
  verb.option("--svg", &options->svg, "Draw a model's plan or a job's timeline into this SVG file");
  cli.when_given(verb, [&cli, options] { return run(cli, *options); });
}

}  // namespace hyps::cli
