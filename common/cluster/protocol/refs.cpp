#include "common/cluster/protocol/refs.hpp"

#include <charconv>

namespace hyps::protocol {

Digest digest_of_inputs(const std::vector<TensorRef>& inputs) {
  std::string all;
  for (const TensorRef& input : inputs) {
    all += input.tensor + '\0' + input.digest.hex();
  }
  return digest_of(all);
}

std::string numbered(const std::string& name, int number) {
  return name + "[" + std::to_string(number) + "]";
}

std::optional<int> number_of(const PartitionName& task) {
  const std::string& name = task.text;
  const std::size_t open = name.find('[');
  if (open == std::string::npos) return std::nullopt;
  int number = -1;
  std::from_chars(name.data() + open + 1, name.data() + name.size(), number);
  return number >= 0 ? std::optional(number) : std::nullopt;
}

std::vector<PartitionName> stages_of(const PartitionName& task) {
  std::vector<PartitionName> stages(1);
  for (const char c : task.text) {
    if (c == '[') break;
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
