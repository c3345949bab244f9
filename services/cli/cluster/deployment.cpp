#include "services/cli/cluster/deployment.hpp"

#include <fmt/format.h>

#include <chrono>
#include <thread>

#include "common/base/file.hpp"
#include "common/cluster/protocol/client.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/model/cnn/npy.hpp"
#include "common/model/onnx/onnx.hpp"
#include "services/cli/cluster/loading.hpp"
#include "services/cli/output/progress.hpp"

namespace hyps::cli {

namespace {

constexpr int kUsualTimeout = 120;
constexpr std::int64_t kWeightBytesPerSecond = 1'000'000;  // The timeout grows by this.

// Who is there, as long as nobody comes or goes: a cluster that starts has more workers soon.
class Crowd {
 public:
  explicit Crowd(Client& client) : client_(client) {}

  Result<bool> stays() {
    constexpr std::chrono::seconds kLong{5};
    HYPS_TRY(const auto reply, reply::list<reply::Worker>(client_, ""));
    std::string names;
    for (const auto& worker : reply) {
      if (worker.online) names += worker.id + " ";
    }
    const auto now = std::chrono::steady_clock::now();
    if (names != names_) since_ = now;
    names_ = names;
    return now - since_ >= kLong;
  }

 private:
  Client& client_;
  std::string names_;
  std::chrono::steady_clock::time_point since_ = std::chrono::steady_clock::now();
};

Status add_new_file(const std::filesystem::path& path, const std::string& content, Files& files) {
  files.emplace_back(path, path.filename());
  return write_file(path, content);
}

// The model as its file has it, with what it is told of its inputs.
Result<Files> files_of_original(const Model& model, const std::filesystem::path& scratch,
                                protocol::ModelSpec& spec) {
  Files files{{model.file, "model.onnx"}};
  HYPS_TRY(const auto weights, onnx::external_files(model.file));
  for (const std::string& name : weights) files.emplace_back(model.file.parent_path() / name, name);
  spec.shapes = model.given.shapes;
  for (const auto& [input, tensor] : model.given.constants) {
    const std::string name = fmt::format("input-{}.npy", spec.constants.size() + 1);
    spec.constants[input] = name;
    HYPS_CHECK(add_new_file(scratch / name, cnn::to_npy(tensor), files));
  }
  return files;
}

// Writes the rewritten model, so that the manager sees the rounded weights and the new input size.
Result<Files> files_of_rewritten(const Model& model, const std::filesystem::path& scratch) {
  std::filesystem::path file = scratch / "model.onnx";
  // With half weights, that file exists already, but as it was before --fast.
  if (model.file == file && (model.separates_weights || model.is_fast))
    file.replace_filename("rewritten.onnx");
  if (model.file != file) {
    HYPS_CHECK(
        onnx::save(model.graph, file, "weights.bin",
                   model.half_weights ? onnx::Precision::half : onnx::Precision::full,
                   model.separates_weights ? onnx::WeightFiles::separate : onnx::WeightFiles::one));
  }
  Files files{{file, "model.onnx"}};
  HYPS_TRY(const auto weights, onnx::external_files(file));
  for (const std::string& name : weights) files.emplace_back(scratch / name, name);
  return files;
}

Result<Files> files_of_network(const Model& model, const std::filesystem::path& scratch,
                               protocol::ModelSpec& spec) {
  if (model.half_weights || model.is_rewritten) return files_of_rewritten(model, scratch);
  if (model.separates_weights) {
    auto files = files_of_rewritten(model, scratch);
    if (files) return files;
    fmt::print(stderr, "the hub will store the weights twice: {}\n", files.error().message);
    for (const auto& entry : std::filesystem::directory_iterator(scratch)) {  // The disk is full.
      if (entry.path().filename().string().starts_with("weights.")) std::filesystem::remove(entry);
    }
  }
  return files_of_original(model, scratch, spec);
}

// Returns the model once the hub has routes for it.
Result<reply::ModelDetails> wait_until_routed(Client& client, const std::string& name,
                                              int timeout_s, bool ends_if_known) {
  Progress progress("planning " + name);
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(timeout_s);
  Crowd crowd(client);
  std::string problem = "no manager has answered yet";
  while (std::chrono::steady_clock::now() < deadline && !runtime::stop_requested().load()) {
    HYPS_TRY(auto model, reply::ask<reply::ModelDetails>(client, name));
    const protocol::ModelState state = model.state;
    if (!model.problem.empty()) problem = model.problem;
    if (state == protocol::ModelState::failed)
      return Error{ErrorKind::invalid, name + ": " + problem};
    if (state == protocol::ModelState::ready) return model;
    if (ends_if_known && model.fits_nowhere) {
      HYPS_TRY(const bool is_known, crowd.stays());
      if (is_known) {
        return Error{ErrorKind::overloaded,
                     fmt::format("{} is deployed, but not ready: {}. It starts when suitable "
                                 "workers join; pass --timeout to wait for them",
                                 name, problem)};
      }
    }
    progress.note(problem);
    std::this_thread::sleep_for(Milliseconds(200));
  }
  return Error{ErrorKind::overloaded, fmt::format("{} is deployed but not ready after {} s: {}",
                                                  name, timeout_s, problem)};
}

// The models that run this one on their crops are deployed again by the hub, one after the other.
Status wait_for_users(Client& client, std::chrono::steady_clock::time_point deadline) {
  for (;; std::this_thread::sleep_for(Milliseconds(200))) {
    HYPS_TRY(const auto models, reply::list<reply::Model>(client));
    const auto late = std::ranges::find_if(models, &reply::Model::awaits_second_model);
    if (late == models.end()) return {};
    if (std::chrono::steady_clock::now() < deadline && !runtime::stop_requested().load()) continue;
    return Error{
        ErrorKind::overloaded,
        late->name + " still uses the former version of its second model: " + late->problem};
  }
}

}  // namespace

Status send_deployment(Client& client, const Model& model, Deployment deployment,
                       const std::filesystem::path& scratch) {
  HYPS_TRY(Files files, files_of_network(model, scratch, deployment.spec));
  if (!model.labels_text.empty())
    HYPS_CHECK(add_new_file(scratch / "labels.txt", model.labels_text, files));
  files.insert(files.end(), deployment.more_files.begin(), deployment.more_files.end());
  const std::string spec = protocol::encode_spec(deployment.spec);
  HYPS_CHECK(add_new_file(scratch / protocol::kSpecFile, spec, files));
  Progress progress("uploading");
  HYPS_TRY(const auto uploaded, client.upload(files, [&](std::uint64_t done, std::uint64_t total) {
    progress.show(done, total);
  }));
  HYPS_CHECK(client.request(
      protocol::Deploy{0, ModelName(deployment.name), uploaded, spec, deployment.origin}));
  return {};
}

std::string older_plan_note(Client& client, const std::string& name) {
  const auto model = reply::ask<reply::ModelDetails>(client, name, Milliseconds(2000));
  if (!model || model->replaces.empty()) return {};
  return fmt::format(
      ". Meanwhile, the previous deployment of {} still serves, with its old plan and options",
      name);
}

Result<reply::ModelDetails> wait_until_ready(Client& client, const std::string& name, int given_s,
                                             std::int64_t weight_bytes) {
  const bool is_default = given_s == kUntilKnown;
  const int timeout_s =
      is_default ? kUsualTimeout + static_cast<int>(weight_bytes / kWeightBytesPerSecond) : given_s;
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(timeout_s);
  auto model = wait_until_routed(client, name, timeout_s, is_default);
  if (!model)
    return Error{model.error().kind, model.error().message + older_plan_note(client, name)};
  wait_until_loaded(client, name, model->plan, deadline);
  HYPS_CHECK(wait_for_users(client, deadline));
  return model;
}

}  // namespace hyps::cli
