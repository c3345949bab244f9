// hyps describe: one worker, model or job, with all that is known of it.
#include <fmt/format.h>

#include <memory>

#include "common/base/file.hpp"
#include "common/cluster/service/options.hpp"
#include "common/plan/partition/plan.hpp"
#include "common/plan/render/plan_views.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/cluster/job_beside_plan.hpp"
#include "services/cli/models/model_files.hpp"
#include "services/cli/output/described.hpp"
#include "services/cli/output/findings.hpp"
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

std::string reputation_text(const nlohmann::json& reputation) {
  return fmt::format("{:<18} {} votes agreed, {} in a row; {} wrong results{}\n", "reputation",
                     reputation.value("agreements", 0), reputation.value("agreements_in_a_row", 0),
                     reputation.value("lies", 0),
                     reputation.value("quarantined", false)
                         ? "; in quarantine: its votes do not count until ten in a row agree"
                         : "");
}

// Who runs each partition of the plan, from `get partitions`.
std::vector<std::string> workers_of(const partition::Plan& plan, const nlohmann::json& partitions) {
  std::vector<std::string> workers(plan.partitions.size());
  for (const auto& row : partitions.at("partitions")) {
    for (std::size_t i = 0; i < workers.size(); ++i) {
      if (plan.partitions[i].name.text == row.value("partition", "")) {
        workers[i] += (workers[i].empty() ? "" : ", ") + row.value("worker", "");
      }
    }
  }
  return workers;
}

// What `hyps deploy` said about guessed settings; empty if there were none.
std::string stored_guess_notice(Client& client, const nlohmann::json& model) {
  for (const auto& file : model.value("files", nlohmann::json::array())) {
    if (file.value("name", "") != kGuessesFile) continue;
    const auto digest = Digest::from_hex(file.value("digest", ""));
    const auto text = client.download(
        {kGuessesFile, file.value("bytes", std::uint64_t{0}), digest.value_or(Digest())});
    return text ? *text
                : "some settings are a guess; `hyps inspect` on the model's file names them";
  }
  return "";
}

Result<int> describe_model(Client& client, const DescribeOptions& options,
                           const nlohmann::json& reply) {
  fmt::print("{}", plain_text(reply));
  if (!reply.contains("plan_json") || reply.at("plan_json").empty()) return kOk;
  HYPS_TRY(const auto plan, partition::plan_from_json(reply.at("plan_json").dump()));
  HYPS_TRY(const auto partitions, client.query("partitions", options.name));
  fmt::print("\n{}\n{}", partition::to_table(plan), list_text("partitions", partitions));
  if (!reply.value("feature_maps", nlohmann::json::array()).empty()) {
    fmt::print("\n{}", list_text("feature_maps", reply));
  }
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
  HYPS_TRY(auto reply, client->query(options.what, options.name));
  if (options.what == "model") {
    if (const std::string guesses = stored_guess_notice(*client, reply); !guesses.empty())
      reply["guesses"] = guesses;
  }
  if (cli.json()) {
    fmt::print("{}\n", reply.dump(2));
    return kOk;
  }
  if (options.what == "model") return describe_model(*client, options, reply);
  fmt::print("{}", plain_text(reply));
  if (reply.contains("reputation")) fmt::print("{}", reputation_text(reply.at("reputation")));
  if (reply.value("state", "") == "done" && reply.value("answer", nlohmann::json()).is_object()) {
    fmt::print("{:<18} {}\n", "answer", in_one_line(findings_in(reply.at("answer"), 0)));
  }
  if (reply.contains("timeline")) fmt::print("\n{}", timeline_text(reply.at("timeline")));
  if (options.what == "job") {
    HYPS_TRY(const std::string forecast, forecast_of_job(*client, reply, options.model_file));
    fmt::print("{}", forecast);
  }
  if (options.what == "job" && !options.svg.empty()) {
    HYPS_CHECK(draw_job(*client, reply, options.svg));
  }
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
  verb.option("name", &options->name, "Name").required();
  verb.option("--model-file", &options->model_file,
              "The job's MODEL.onnx, to predict times from the workers' profiles (`hyps profile`)")
      .existing_path();
  verb.option("--svg", &options->svg, "Draw a model's plan or a job's timeline into this SVG file");
  cli.when_given(verb, [&cli, options] { return run(cli, *options); });
}

}  // namespace hyps::cli
