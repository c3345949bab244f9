#include "region_model.hpp"

#include <fmt/format.h>

#include <array>
#include <nlohmann/json.hpp>

#include "common/cluster/protocol/refs.hpp"
#include "common/plan/partition/regions.hpp"
#include "floats.hpp"
#include "model.hpp"

namespace hyps::sim {

namespace {

using Tensors = std::map<std::string, Blob>;

constexpr std::size_t kRowBytes = partition::kRegionRowBytes;
// A region's result consists of the network's output and the placement.
constexpr std::int64_t kOutputFloats = 16;
constexpr std::int64_t kPlacementFloats = 8;
constexpr std::size_t kResultBytes = (kOutputFloats + kPlacementFloats) * sizeof(float);

// The most regions of each network, by shape.
const std::array<std::vector<int>, kShapes>& region_limits() {
  static const std::array<std::vector<int>, kShapes> limits{{{5}, {4, 3}, {1, 4}, {3, 2, 2}}};
  return limits;
}

std::string hash_of(const std::string& text, std::size_t bytes) {
  const std::string hex = digest_of(std::string_view(text)).hex();
  std::string hash;
  while (hash.size() < bytes) hash += hex;
  hash.resize(bytes);
  return hash;
}

std::string region_result(const std::string& image, const std::string& list, std::size_t number) {
  const std::string row = list.substr((number + 1) * kRowBytes, kRowBytes);
  return floats_of(hash_of(image + row, kResultBytes));
}

// There is at least one window, but there may be no crop.
std::string select_regions(const std::string& found, int least, int limit) {
  const auto choices = static_cast<std::uint64_t>(limit + 1 - least);
  const std::uint64_t count =
      static_cast<std::uint64_t>(least) + digest_of(std::string_view(found)).low % choices;
  std::string list;
  for (std::uint64_t row = 0; row <= count; ++row) {
    list += hash_of(found + std::to_string(row), kRowBytes);
  }
  return list;
}

// The result so far is a hash, followed by the number of regions of each network.
constexpr std::size_t kHashBytes = 32;

std::string first_found(std::size_t shape, const std::string& image) {
  return hash_of(std::to_string(shape) + image, kHashBytes);
}

std::string join_results(const std::string& found, const std::string& list,
                         const std::string& results) {
  return fmt::format("{}{} {}", hash_of(found + list + canonical(results), kHashBytes),
                     found.substr(kHashBytes), results.size() / kResultBytes);
}

std::string final_result(const std::string& found) {
  return nlohmann::json{{"top", found.substr(0, kHashBytes)},
                        {"regions", found.substr(kHashBytes + 1)}}
      .dump();
}

// A step's settings, which a real one has in its bundle.
struct StepSettings {
  std::size_t shape = 0;
  std::size_t network = 0;  // The one that follows the step.
};

void store_settings(const StepSettings& settings, partition::Partition& step) {
  step.layers = {std::to_string(settings.shape), std::to_string(settings.network)};
}

StepSettings settings_of(const partition::Partition& step) {
  return {std::stoul(step.layers.at(0)), std::stoul(step.layers.at(1))};
}

Tensors run_region(const partition::Partition& region, const Tensors& inputs, int arithmetic) {
  const auto text = [&](const std::string& name) { return std::string(inputs.at(name).text()); };
  const std::optional<int> named = protocol::number_of(region.name);
  const int number = named ? *named : std::stoi(text(partition::kNumberTensor));
  const std::string result = region_result(
      text(partition::kImageTensor), text(region.inputs[1].name), static_cast<std::size_t>(number));
  if (region.outputs.size() == 1) return {{region.outputs[0].name, Blob::copy_of(result)}};
  constexpr std::size_t kOutputBytes = kOutputFloats * sizeof(float);
  return {{region.outputs[0].name, Blob::of(made_in(arithmetic, result.substr(0, kOutputBytes)))},
          {region.outputs[1].name, Blob::of(result.substr(kOutputBytes))}};
}

// Like a real join, it takes the results that it is given, up to the first that is missing.
std::string given_results(const partition::Partition& join, const Tensors& inputs) {
  std::string results;
  for (int number = 0;; ++number) {
    for (std::size_t i = 2; i < join.inputs.size(); ++i) {
      const auto given = inputs.find(protocol::numbered(join.inputs[i].name, number));
      if (given == inputs.end()) return results;
      results += given->second.text();
    }
  }
}

Tensors run_step(const partition::Partition& step, const Tensors& inputs) {
  const auto text = [&](std::size_t i) {
    return std::string(inputs.at(step.inputs[i].name).text());
  };
  const auto [shape, network] = settings_of(step);
  const std::string found = network == 0
                                ? first_found(shape, text(0))
                                : join_results(text(0), text(1), given_results(step, inputs));
  const std::vector<int>& limits = region_limits()[shape];
  if (network == limits.size()) return {{partition::kAnswerTensor, Blob::of(final_result(found))}};
  return {{step.outputs[0].name, Blob::copy_of(found)},
          {step.outputs[1].name,
           Blob::of(select_regions(found, network == 0 ? 1 : 0, limits[network]))}};
}

// Runs a model without any plan, and names its tensors as plans with and without votes do.
std::map<std::string, std::string> run_directly(std::size_t shape, const std::string& image) {
  std::map<std::string, std::string> all;
  std::string found = first_found(shape, image);
  const std::vector<int>& limits = region_limits()[shape];
  for (std::size_t k = 0; k < limits.size(); ++k) {
    const std::string list = select_regions(found, k == 0 ? 1 : 0, limits[k]);
    all[fmt::format("@found{}", k)] = found;
    all[fmt::format("@regions{}", k)] = list;
    std::string results;
    for (std::size_t i = 0; i + 1 < list.size() / kRowBytes; ++i) {
      const std::string result = region_result(image, list, i);
      all[fmt::format("@result{}[{}]", k, i)] = result;
      all[fmt::format("@output{}/y[{}]", k, i)] = result.substr(0, kOutputFloats * sizeof(float));
      all[fmt::format("@output{}/@picture[{}]", k, i)] =
          result.substr(kOutputFloats * sizeof(float));
      results += result;
    }
    found = join_results(found, list, results);
  }
  all[partition::kAnswerTensor] = final_result(found);
  return all;
}

}  // namespace

std::vector<partition::Plan> region_shapes(const partition::Replication& replication) {
  partition::Partition network;
  network.outputs = {{"y", cnn::DType::f32, {1, kOutputFloats}}};
  network.nodes = {0, 1};
  network.cost = {150, 600, 1000};
  const cnn::Value placement{partition::kPictureTensor, cnn::DType::f32, {kPlacementFloats}};
  std::vector<partition::Plan> shapes;
  for (std::size_t shape = 0; shape < kShapes; ++shape) {
    std::vector<partition::RegionNetwork> networks;
    for (const int limit : region_limits()[shape]) {
      networks.push_back({networks.empty() ? "windows" : "crops", network, limit});
    }
    partition::Plan& plan = shapes.emplace_back();
    plan.model = kModel;
    plan.model_digest = {2, shape};
    plan.partitions = partition::region_partitions(networks, replication, placement);
    for (std::size_t i = 0; i <= networks.size(); ++i) {
      store_settings({shape, i}, plan.partitions[2 * i]);
    }
  }
  return shapes;
}

std::vector<partition::Partition> numbered_tasks(const partition::Plan& plan) {
  std::vector<partition::Partition> tasks;
  for (const partition::Partition& part : plan.partitions) {
    if (part.kind != partition::Kind::region) tasks.push_back(part);
    for (int number = 0; number < part.max_regions; ++number) {
      partition::Partition& task = tasks.emplace_back(part);
      task.name.text = protocol::numbered(part.name.text, number);
      for (cnn::Value& output : task.outputs) output.name = protocol::numbered(output.name, number);
    }
  }
  return tasks;
}

Tensors compute_regions(const partition::Partition& partition, const Tensors& inputs,
                        int arithmetic) {
  return partition.kind == partition::Kind::region ? run_region(partition, inputs, arithmetic)
                                                   : run_step(partition, inputs);
}

std::vector<std::string> region_tensors_of(const std::string& image, const std::string& tensor) {
  static std::map<std::string, std::multimap<std::string, std::string>> by_image;
  const auto [known, is_new] = by_image.try_emplace(image);
  for (std::size_t shape = 0; is_new && shape < kShapes; ++shape) {
    known->second.merge(run_directly(shape, image));
  }
  std::vector<std::string> values;
  const auto [begin, end] = known->second.equal_range(tensor);
  for (auto value = begin; value != end; ++value) values.push_back(value->second);
  return values;
}

}  // namespace hyps::sim
