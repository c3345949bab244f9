#include "common/protocol/refs.hpp"

namespace hyps::protocol {

Digest digest_of_inputs(const std::vector<TensorRef>& inputs) {
  std::string all;
  for (const TensorRef& input : inputs) {
    all += input.tensor + '\0' + input.digest.hex();
  }
  return digest_of(all);
}

std::vector<PartitionName> stages_of(const PartitionName& task) {
  std::vector<PartitionName> stages(1);
  for (const char c : task.text) {
    if (c == '+') {
      stages.emplace_back();
    } else {
      stages.back().text += c;
    }
  }
  return stages;
}

PartitionName main_stage_of(const PartitionName& task) {
  auto stages = stages_of(task);
  return std::move(stages[stages.size() / 2]);
}

}  // namespace hyps::protocol
