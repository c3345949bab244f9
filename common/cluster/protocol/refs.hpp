// What messages refer to: tasks, feature maps, files.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/digest.hpp"
#include "common/base/ids.hpp"
#include "common/cluster/protocol/fields.hpp"

namespace hyps::protocol {

struct TaskKey {
  JobId job;
  PlanId plan;
  PartitionName partition;
  auto operator<=>(const TaskKey&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(job, plan, partition);
  }
};

// A partition that runs once for each region of an image has numbered tasks: "windows[3]". Their
// outputs are numbered likewise.
std::string numbered(const std::string& name, int number);
std::optional<int> number_of(const PartitionName& task);

// The partitions that a task runs. A fused task is named after several: "ingest+v01+report".
std::vector<PartitionName> stages_of(const PartitionName& task);
inline bool is_fused(const PartitionName& task) {
  return task.text.find('+') < task.text.find('[');
}
// The stage that holds the network.
PartitionName main_stage_of(const PartitionName& task);

struct TensorRef {
  std::string tensor;
  std::uint64_t bytes = 0;
  Digest digest;
  HYPS_FIELDS(TensorRef, tensor, bytes, digest)
};

// What a task is made of: one digest of all its inputs, in the order of its Run.
Digest digest_of_inputs(const std::vector<TensorRef>& inputs);

// A named file by content: part of a model or of a partition's bundle.
struct FileRef {
  std::string name;  // "model.onnx", "weights.bin", "labels.txt", "model.json"
  std::uint64_t bytes = 0;
  Digest digest;
  HYPS_FIELDS(FileRef, name, bytes, digest)
};

// Some files are there for their name alone.
inline bool has_file(const std::vector<FileRef>& files, const std::string& name) {
  return std::any_of(files.begin(), files.end(),
                     [&](const FileRef& file) { return file.name == name; });
}

}  // namespace hyps::protocol
