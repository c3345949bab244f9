#include "services/cli/cluster/fp16.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "common/base/printable.hpp"
#include "common/cluster/protocol/capabilities.hpp"
#include "services/cli/cluster/devices.hpp"
#include "services/cli/cluster/trial.hpp"
#include "services/cli/models/local_run.hpp"
#include "services/cli/models/pictures.hpp"
#include "services/worker/fast/features.hpp"

namespace hyps::cli {
namespace {

constexpr double kFp32Error = 1e-5;  // Two machines may differ by this much in fp32.

// Those that may be given a whole model.
Result<std::vector<planning::Device>> fp16_workers(Client& client) {
  HYPS_TRY(const auto reply, reply::list<reply::Worker>(client));
  std::set<std::string> capable;
  for (const auto& worker : reply) {
    if (worker.can(protocol::capability::kFp16)) capable.insert(worker.id);
  }
  if (capable.empty()) return std::vector<planning::Device>();
  HYPS_TRY(auto devices, workers_there(client, ""));
  std::erase_if(devices, [&](const auto& device) {
    return !device.safe_zone || !capable.contains(device.id.text);
  });
  return devices;
}

// The model up to its last convolutions, which returns only tensors.
Result<Model> model_for_comparison(Model model) {
  model.graph.outputs = worker::last_convolutions(model.graph);
  if (model.graph.outputs.empty())
    return invalid("the model has no float convolution, so fp16 gains nothing; omit --precision");
  HYPS_CHECK(cnn::fold_constants(model.graph));
  model.reader = {{}, {}, answer::Task::tensors};
  model.labels_text.clear();
  model.is_rewritten = true;
  return model;
}

Result<double> error_on(Client& client, const planning::Device& worker, const Model& original) {
  HYPS_TRY(const Model model, model_for_comparison(accepting_images(original)));
  const Blob image = noise_pictures(1).front();
  HYPS_TRY(const auto input,
           image::ingest(image, model.preprocess, model.graph.inputs, &onnx::parse_tensor));
  HYPS_TRY(auto plan, planning::plan_for(model.graph, model.name, {worker},
                                         partition::Objective::latency, planning::Strategy::whole));
  for (partition::Partition& part : plan.partitions) part.worker = worker.id;
  HYPS_TRY(const auto actual, try_outputs(client, model, plan, image));
  cnn::Graph exact = model.graph;
  exact.precision = cnn::Precision::fp32;
  HYPS_TRY(const auto expected,
           run_partitioned(exact, plan, input.tensors, *engine::make_onednn_engine(1)));
  return worker::feature_error(actual, expected);
}

}  // namespace

Error cannot_be_verified(const std::string& option) {
  return invalid(fmt::format(
      "{} cannot be combined with replicas or --known: its results differ between "
      "processors by far more than the voting tolerance, so honest workers would be accused",
      option));
}

Status check_inexact_plan(const partition::Plan& plan, const CutOptions& cut,
                          const std::string& precision) {
  for (const partition::Partition& part : plan.partitions) {
    if (part.replication.replicas > 1) return cannot_be_verified("--precision " + precision);
    if (precision != "fp16") continue;
    if (part.kind == partition::Kind::tile || !cut.slices.empty()) {
      return invalid(
          "--precision fp16 needs an uncut or vertically cut model; omit the tiles and slices");
    }
  }
  return {};
}

Status check_fp16_on_cluster(Client& client) {
  HYPS_TRY(const auto workers, fp16_workers(client));
  if (workers.empty()) {
    return Error{ErrorKind::unsupported,
                 "no safe-zone worker with fp16 arithmetic, such as a Raspberry Pi 5, is online to "
                 "test the model on. Omit --precision, or "
                 "pass --no-test to deploy it untested"};
  }
  return {};
}

Status compare_fp16_on_cluster(Client& client, const Model& model) {
  HYPS_TRY(const auto workers, fp16_workers(client));
  if (workers.empty()) return Error{ErrorKind::disconnected, "the fp16 worker has left; try again"};
  const planning::Device& worker =
      *std::ranges::max_element(workers, {}, &planning::Device::memory_bytes);
  const std::string name = printable(worker.id.text);
  const auto error = error_on(client, worker, model);
  if (!error)
    return error.error().about("the fp16 test on " + name + " failed (--no-test skips it)");
  if (*error > worker::kMaxFp16Error) {
    return invalid(fmt::format(
        "in fp16 on {}, the model's features differ from fp32 by {:.0f} %; use --precision fp32",
        name, 100 * *error));
  }
  fmt::print(stderr, "in fp16 on {}, the model's features differ from fp32 by {:.2f} %\n", name,
             100 * *error);
  if (*error < kFp32Error) fmt::print(stderr, "fp16 was not used: no convolution suits it\n");
  return {};
}

void suggest_fp16(Client& client, const Model& model) {
  if (worker::last_convolutions(model.graph).empty()) return;
  const auto workers = fp16_workers(client);
  if (!workers || workers->empty()) return;
  fmt::print(stderr,
             "{} of the workers {} fp16 arithmetic. `--fast` is faster there, and less exact.\n",
             workers->size(), workers->size() == 1 ? "has" : "have");
}

}  // namespace hyps::cli
