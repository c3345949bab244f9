#include "services/cli/cluster/deploy.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <malloc.h>

#include <map>
#include <optional>
#include <set>
#include <thread>

#include "common/api/admin/default_detector.hpp"
#include "common/base/printable.hpp"
#include "common/base/shell_word.hpp"
#include "common/model/cnn/weight_scales.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/plan/partition/kind_names.hpp"
#include "common/plan/planning/wanted_replication.hpp"
#include "services/cli/cluster/camera_frames.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/cluster/deployed.hpp"
#include "services/cli/cluster/devices.hpp"
#include "services/cli/cluster/fp16.hpp"
#include "services/cli/cluster/known_images.hpp"
#include "services/cli/cluster/update.hpp"
#include "services/cli/local/scratch_folder.hpp"
#include "services/cli/models/model_source.hpp"
#include "services/cli/models/networks.hpp"
#include "services/cli/models/smoke_test.hpp"
#include "services/cli/search/maker.hpp"

namespace hyps::cli {

namespace {

// A file, or a network that is fetched by its name.
Result<ModelFiles> files_of_model(ModelFiles files) {
  if (std::filesystem::exists(files.model)) return files;
  const auto known = networks();
  if (!known) return files;
  for (const Network& network : *known) {
    if (network.name != files.model) continue;
    HYPS_TRY(const auto file, fetched(network));
    files.model = file.string();
  }
  return files;
}

// Rounds fp16 weights into `scratch` instead of into memory, unless --known has to run the model.
Result<Model> load_for_deployment(const DeployOptions& options,
                                  const std::filesystem::path& scratch) {
  if (options.files.weights != "half" || !options.known.empty())
    return load_model(options.files, options.cut);
  ModelFiles original = options.files;
  original.weights = "full";
  HYPS_TRY(Model model, load_model(original, options.cut));
  model.file = scratch / "model.onnx";
  model.half_weights = true;
  const cnn::Precision precision = model.graph.precision;
  HYPS_CHECK(onnx::save_rounded(std::move(model.graph), model.file));
  HYPS_TRY(model.graph, onnx::load_keeping_fp16(model.file));
  model.graph.precision = precision;
  model.graph.adapts = model.preprocess.max_size > 0;
  return model;
}

// Saving renames weights that have scales, so such a model would no longer match its plan.
bool gains_from_separate_weights(const cnn::Graph& graph) {
  constexpr std::int64_t kLargeBytes = std::int64_t{32} << 20U;
  const auto is_scales = [](const auto& weight) { return cnn::is_scales_name(weight.first); };
  return cnn::cost_of(graph).weight_bytes >= kLargeBytes &&
         std::ranges::none_of(graph.weights, is_scales);
}

Status check_with_pipeline(const DeployOptions& options, const Model& model) {
  if (options.cut.given() || !options.cut.objective.empty()) {
    return invalid(
        "with windows or --then, each worker runs whole networks; omit the options for "
        "partitioning and --objective");
  }
  if (!options.known.empty()) {
    return invalid("spot checks cannot follow windows or crops; use --replicas instead of --known");
  }
  return check_pipeline_options(options.pipeline, model);
}

Status apply_fast(Client& client, const FastOptions& options, Model& model,
                  protocol::ModelSpec& spec) {
  HYPS_TRY(const auto fast, make_fast(options, model, [&](const std::string& camera) {
             return record_camera(client, camera);
           }));
  if (!fast) return {};
  spec.fast = true;
  spec.stride = fast->stride;
  model.separates_weights = gains_from_separate_weights(model.graph);
  return {};
}

void print_arithmetic(Client& client, const std::string& name, const std::string& plan) {
  const auto reply = reply::list<reply::Copy>(client, name);
  if (!reply) return;
  std::map<std::string, std::set<std::string>> workers;
  for (const auto& part : *reply) {
    const auto kind = partition::kind_named(part.kind);
    if (part.plan != plan || part.state != reply::Copy::State::loaded ||
        (kind && !partition::has_layers(*kind)))
      continue;
    workers[part.arithmetic].insert(printable(part.worker));
  }
  for (const auto& [arithmetic, names] : workers) {
    if (arithmetic.empty()) continue;
    fmt::print(stderr, "{} on {}\n", printable(arithmetic), fmt::join(names, ", "));
  }
}

Status test_before_upload(const Model& model, ModelFiles files) {
  Status status;
  if (model.half_weights) {  // The original weights are mapped, and so take no memory.
    files.weights = "full";
    HYPS_TRY(const Model original, load_model(files));
    status = smoke_test(original);
  } else {
    status = smoke_test(model);
  }
  ::malloc_trim(0);
  if (status) return {};
  return status.error().about("the model fails on a test image (--no-test deploys it anyway)");
}

void warn_of_missing_labels(const Model& model) {
  constexpr std::int64_t kCocoClasses = 80;
  if (!model.reader.detector || !model.reader.labels.empty()) return;
  fmt::print(stderr,
             "The detector has no labels, so its results name classes by number, which Frigate's "
             "DeepStack detector discards. Add --labels FILE, with one name per line.\n");
  const auto classes = answer::classes_of(*model.reader.detector, model.graph.outputs);
  const auto coco = coco_labels_file();
  if (classes && classes->value_or(kCocoClasses) == kCocoClasses && coco) {
    fmt::print(stderr, "If it was trained on COCO's 80 classes, use --labels {}\n",
               shell_word(coco->string()));
  }
}

void warn_of_unused_replicas(Client& client, const std::string& second) {
  const auto reply = reply::list<reply::Copy>(client, second);
  if (!reply) return;
  for (const auto& partition : *reply) {
    if (partition.replicas == 1) continue;
    fmt::print(stderr, "the replicas of {} do not check crops; add --replicas to this model\n",
               second);
    return;
  }
}

void keep_default_detector(Client& client, const std::string& name,
                           const std::vector<std::string>& second_models) {
  const auto kept = store_default_detector(client, name, second_models);
  if (kept && !kept->empty() && *kept != name) {
    fmt::print(stderr, "{} remains the default detector; this one serves /v1/vision/custom/{}\n",
               *kept, name);
  } else if (!kept) {
    fmt::print(stderr, "The default detector was not stored, so set the gateway's `detector`: {}\n",
               kept.error().message);
  }
}

void print_advice(Client& client) {
  const auto status = reply::ask<reply::ClusterStatus>(client);
  if (!status) return;
  for (const auto& line : status->advice) {
    fmt::print(stderr, "{}\n", printable(line));
  }
}

// Checks what needs no cluster, and returns the model's name.
Result<std::string> check_options(const DeployOptions& options, const Model& model) {
  HYPS_CHECK(check_no_payload(model));
  HYPS_CHECK(check_fast(options.fast, model));
  if (options.fast.is_on && !options.known.empty()) {
    return invalid(
        "--fast cannot be combined with --known, because int8 results differ between processors; "
        "use --replicas instead");
  }
  if (options.spec.replicas > 1 || !options.known.empty()) {
    const std::string& precision = options.files.precision;
    if (precision != "fp32") return cannot_be_verified("--precision " + precision);
  }
  const std::string& objective = options.cut.objective;
  if (options.fast.is_on &&
      (options.cut.given() || (!objective.empty() && objective != "throughput"))) {
    return invalid(
        "with --fast, each worker runs the whole network if it fits; omit the options for "
        "partitioning and "
        "--objective");
  }
  if (options.pipeline.apply_to(model)) HYPS_CHECK(check_with_pipeline(options, model));
  const std::string name = options.name.empty() ? model.name : options.name;
  if (!is_valid_name(name) || bus::is_reserved(ModelName(name))) {
    return Error{
        ErrorKind::invalid,
        fmt::format("'{}' cannot be a model's name: 1 to 64 of A-Z a-z 0-9 . _ -, and none "
                    "of the reserved words: w m c v hub manager worker client voter status"
                    "{}",
                    name, options.name.empty() ? "; give it one with --name" : "")};
  }
  return name;
}

// Takes the steps that need no cluster. `file` is the model's, after fetching a built-in one.
Result<Model> load_checked(DeployOptions& options, const std::string& file,
                           const ScratchFolder& scratch) {
  HYPS_CHECK(planning::wanted_replication(options.spec));
  options.files.model = file;
  options.files.is_fast = options.fast.is_on;
  HYPS_TRY(Model model, load_for_deployment(options, scratch.path()));
  HYPS_TRY(options.name, check_options(options, model));
  return model;
}

// Without a cluster, a mistake in the command is reported before the long wait for one.
Result<std::unique_ptr<Client>> connect_or_check(const Cli& cli, DeployOptions options,
                                                 const std::string& file) {
  if (auto client = connect_client(cli, Milliseconds(1000))) return client;
  HYPS_CHECK(load_checked(options, file, ScratchFolder("hyps-check")));
  return connect_client(cli, Milliseconds(4000));
}

// It is empty if there is nothing to lose. A model that has failed has never served.
Result<std::optional<Update>> update_for(Client& client, const DeployOptions& options,
                                         const std::string& file) {
  const std::optional<Update> none;
  if (options.resets && !options.name.empty()) return none;
  HYPS_TRY(const ModelSource source, find_model(file));
  const std::string& name = options.name.empty() ? source.name : options.name;
  std::error_code ignored;
  // Loading reports these mistakes.
  if (!is_valid_name(name) || !(source.has_safetensors || exists(source.file, ignored)))
    return none;
  const auto model = reply::ask<reply::ModelDetails>(client, name);
  if (!model && model.error().kind == ErrorKind::not_found) return none;
  if (!model) return model.error();
  if (model->state == protocol::ModelState::failed && model->replaces.empty()) return none;
  HYPS_TRY(Deployed deployed, deployed_as(*model));
  Update update(std::move(deployed), options, file);
  HYPS_CHECK(update.check_name());
  HYPS_CHECK(update.keep_options());
  fmt::print(stderr, "{}", update.notice());
  return std::optional(std::move(update));
}

struct Prepared {
  DeployOptions options;  // They include those that were kept.
  Model model;
  Deployment deployment;
  std::unique_ptr<Client> client;
};

// Checks all that it can, and changes nothing in the cluster.
Result<Prepared> prepare(const Cli& cli, const DeployOptions& given, const ScratchFolder& scratch) {
  HYPS_TRY(const ModelFiles files, files_of_model(given.files));
  HYPS_TRY(auto client, connect_or_check(cli, given, files.model));
  HYPS_TRY(const auto update, update_for(*client, given, files.model));
  DeployOptions options = update ? update->options() : given;
  HYPS_TRY(Model model, load_checked(options, files.model, scratch));
  if (update) HYPS_CHECK(update->check_complete(model));
  HYPS_TRY(const auto replication, planning::wanted_replication(options.spec));
  const std::string name = options.name;
  const std::string& precision = options.files.precision;
  const auto wanted_plan = [&](const CutOptions& cut) -> Result<std::string> {
    Model named = model;
    named.name = name;
    HYPS_TRY(auto plan, plan_with(named, cut));
    if (replication.replicas > 1) partition::replicate(plan, replication);
    if (precision != "fp32") HYPS_CHECK(check_inexact_plan(plan, cut, precision));
    return partition::to_json(plan);
  };
  const bool for_cluster = options.cut.names_workers() && options.cut.workers == 0;
  Deployment deployment{name, spec_of(options, model)};
  if (options.cut.given() && !for_cluster) {
    HYPS_TRY(deployment.spec.plan_json, wanted_plan(options.cut));
  }
  model.separates_weights = gains_from_separate_weights(model.graph);
  if (for_cluster) {
    CutOptions cut = options.cut;
    HYPS_TRY(cut.devices, planning_devices(*client, name, model.graph));
    HYPS_TRY(deployment.spec.plan_json, wanted_plan(cut));
  }
  if (!options.no_test) HYPS_CHECK(test_before_upload(model, options.files));
  if (precision == "fp16" && !options.no_test) HYPS_CHECK(check_fp16_on_cluster(*client));
  HYPS_CHECK(add_known(model, options.known, scratch.path(), deployment.more_files));
  options.files.model = given.files.model;  // The origin has a built-in model's name.
  return Prepared{std::move(options), std::move(model), std::move(deployment), std::move(client)};
}

}  // namespace

Status remove_model(Client& client, const std::string& name, bool cancels_jobs) {
  constexpr int kTries = 20;  // Jobs may come, or be closing, between the two requests.
  const ModelName model(name);
  auto reply = client.request(protocol::Remove{0, model});
  const auto has_jobs = [&] { return !reply && reply.error().kind == ErrorKind::overloaded; };
  for (int i = 0; cancels_jobs && has_jobs() && i < kTries; ++i) {
    HYPS_TRY(const std::int64_t count, client.cancel_jobs_of(model));
    if (count > 0) fmt::print("{} job{} cancelled\n", count, count == 1 ? "" : "s");
    if (i > 0) std::this_thread::sleep_for(Milliseconds(100));
    reply = client.request(protocol::Remove{0, model});
  }
  if (has_jobs() && !cancels_jobs) {
    return Error{reply.error().kind, reply.error().message + ", or use --force"};
  }
  return reply ? Status() : reply.error();
}

Result<Model> check_deployment(const Cli& cli, const DeployOptions& given) {
  const ScratchFolder scratch("hyps-deploy");
  HYPS_TRY(Prepared prepared, prepare(cli, given, scratch));
  HYPS_CHECK(calibration_images(given.fast, [&](const std::string& camera) {
    return record_camera(*prepared.client, camera, 1);
  }));
  return std::move(prepared.model);
}

Result<int> deploy(const Cli& cli, const DeployOptions& given) {
  const ScratchFolder scratch("hyps-deploy");
  HYPS_TRY(Prepared prepared, prepare(cli, given, scratch));
  auto& [options, model, deployment, client] = prepared;
  const std::string& name = deployment.name;
  const std::string& precision = options.files.precision;
  const auto& inputs = model.graph.inputs;
  if (inputs.size() == 1 && inputs[0].shape.size() == 4) print_notices(model);
  warn_of_missing_labels(model);
  if (precision == "fp16" && !options.no_test) HYPS_CHECK(compare_fp16_on_cluster(*client, model));
  std::vector<std::string> second_models;
  for (const regions::Crops& crops : options.pipeline.crops()) {
    second_models.push_back(crops.model);
    if (options.spec.replicas == 1) warn_of_unused_replicas(*client, second_models.back());
  }
  if (model.reader.detector) keep_default_detector(*client, name, second_models);
  HYPS_CHECK(apply_fast(*client, options.fast, model, deployment.spec));
  const bool embeds = model.reader.task == answer::Task::embed;
  HYPS_TRY(std::string digest, embeds ? digest_of_model(options.files.model) : std::string());
  deployment.origin = origin_of(options, deployment.spec, std::move(digest));
  HYPS_CHECK(send_deployment(*client, model, deployment, scratch.path()));
  if (options.no_wait) {
    fmt::print("{} is deployed; `hyps get models` tells when it is ready{}\n", name,
               older_plan_note(*client, name));
    return kOk;
  }
  HYPS_TRY(const auto ready, wait_until_ready(*client, name, options.timeout_s,
                                              cnn::cost_of(model.graph).weight_bytes));
  constexpr std::int64_t kUnsplitPartitions = 3;  // They are ingest, the network and report.
  fmt::print("{} is ready: {}; publish {} to hyps/{}/input\n", name,
             ready.partitions == kUnsplitPartitions
                 ? "it is not split"
                 : fmt::format("{} partitions", ready.partitions),
             model.preprocess.is_known ? "images" : "tensors", name);
  (void)std::fflush(stdout);
  print_advice(*client);
  if (options.fast.is_on) {
    print_arithmetic(*client, name, ready.plan);
  } else if (precision == "fp32" && options.spec.replicas == 1 && options.known.empty()) {
    suggest_fp16(*client, model);
  }
  return kOk;
}

}  // namespace hyps::cli
