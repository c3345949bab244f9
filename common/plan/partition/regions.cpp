#include "common/plan/partition/regions.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace hyps::partition {

namespace {

constexpr const char* kRegionListPrefix = "@regions";

cnn::Value bytes_named(std::string name) { return {std::move(name), cnn::DType::u8, {}}; }

// What precedes a network: the result so far, and the regions on which the network runs.
std::vector<cnn::Value> progress_before(std::size_t network) {
  return {bytes_named(fmt::format("@found{}", network)),
          bytes_named(fmt::format("{}{}", kRegionListPrefix, network))};
}

std::vector<cnn::Value> joined_inputs(std::size_t network, const Partition& region) {
  std::vector<cnn::Value> inputs = progress_before(network);
  inputs.insert(inputs.end(), region.outputs.begin(), region.outputs.end());
  return inputs;
}

Partition selecting_step(std::string name, Kind kind) {
  Partition step;
  step.name.text = std::move(name);
  step.kind = kind;
  step.safe_zone = true;
  return step;
}

// A model may be used twice, or be named like a step.
PartitionName unused_name(const std::string& model, std::size_t network,
                          std::set<std::string>& taken) {
  constexpr std::size_t kMaxStem = 48;
  std::string name = model.substr(0, kMaxStem);
  while (!taken.insert(name).second) name += fmt::format(".{}", network);
  return PartitionName(name);
}

bool have_same_names(const std::vector<cnn::Value>& a, const std::vector<cnn::Value>& b) {
  return std::ranges::equal(a, b, {}, &cnn::Value::name, &cnn::Value::name);
}

}  // namespace

std::vector<Partition> region_partitions(const std::vector<RegionNetwork>& networks,
                                         const Replication& replication,
                                         const cnn::Value& placement) {
  std::set<std::string> taken{"ingest", "report"};
  for (std::size_t i = 1; i < networks.size(); ++i) taken.insert(fmt::format("join{:02}", i));
  std::vector<Partition> all{selecting_step("ingest", Kind::ingest)};
  all.back().inputs = {bytes_named(kImageTensor)};
  for (std::size_t i = 0; i < networks.size(); ++i) {
    all.back().outputs = progress_before(i);
    Partition region = networks[i].whole;
    region.name = unused_name(networks[i].name, i, taken);
    region.kind = Kind::region;
    region.safe_zone = true;
    region.max_regions = networks[i].max_regions;
    region.replication = replication;
    region.inputs = {bytes_named(kImageTensor), all.back().outputs.back()};
    Partition join = i + 1 == networks.size()
                         ? selecting_step("report", Kind::report)
                         : selecting_step(fmt::format("join{:02}", i + 1), Kind::join);
    if (replication.votes()) {
      region.outputs.push_back(placement);
      for (cnn::Value& output : region.outputs) {
        output.name = fmt::format("@output{}/{}", i, output.name);
        join.activation_bytes += output.bytes() * region.max_regions;
      }
    } else {
      region.outputs = {bytes_named(fmt::format("@result{}", i))};
    }
    join.inputs = joined_inputs(i, region);
    all.push_back(std::move(region));
    all.push_back(std::move(join));
  }
  all.back().outputs = {bytes_named(kAnswerTensor)};
  return all;
}

std::string network_output_name(const std::string& tensor) {
  return tensor.substr(tensor.find('/') + 1);
}

bool has_regions(const Plan& plan) {
  return plan.partitions.size() > 1 && plan.partitions[1].kind == Kind::region;
}

bool is_region_list(const std::string& tensor) { return tensor.starts_with(kRegionListPrefix); }

bool uses_regions(const Partition& partition) {
  const auto has_list = [](const std::vector<cnn::Value>& values) {
    return values.size() > 1 && is_region_list(values[1].name);
  };
  return has_list(partition.inputs) || has_list(partition.outputs);
}

Status check_regions(const Plan& plan) {
  const auto& all = plan.partitions;
  const auto is_special = [](const Partition& p) {
    return p.kind == Kind::region || p.kind == Kind::join;
  };
  if (std::ranges::none_of(all, is_special)) return {};
  bool is_valid = all.size() % 2 == 1 && all.size() / 2 <= kMaxRegionNetworks &&
                  std::ranges::all_of(all, &Partition::safe_zone);
  for (std::size_t i = 1; is_valid && i < all.size(); i += 2) {
    const Partition& region = all[i];
    const Partition& join = all[i + 1];
    const std::vector<cnn::Value> progress = progress_before(i / 2);
    is_valid = region.kind == Kind::region && (join.kind == Kind::join || i + 2 == all.size()) &&
               region.max_regions >= 1 && region.max_regions <= kMaxRegions &&
               have_same_names(all[i - 1].outputs, progress) &&
               have_same_names(region.inputs, {bytes_named(kImageTensor), progress.back()}) &&
               have_same_names(join.inputs, joined_inputs(i / 2, region));
  }
  if (is_valid) return {};
  return invalid(
      "the plan's region and join partitions do not fit together; deploy the model with --windows "
      "or --then instead of a plan");
}

}  // namespace hyps::partition
