// The network that is simulated: six layers that turn texts into texts, three ways to cut it, and
// what each tensor is for an image: the oracle, which knows neither plan nor cluster.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/blob.hpp"
#include "common/cluster/protocol/refs.hpp"
#include "common/plan/partition/plan.hpp"

namespace hyps::sim {

inline constexpr const char* kModel = "net";
inline constexpr const char* kAccelerator = "coral";

// "t2" whole, or a slice of it: "t2#0.2". REQUIRES: one of this network.
std::string tensor_of(const std::string& image, const std::string& tensor);
// Whether this is the "top" of the image's result, in this network or one of region_model.hpp.
bool is_right_top(const std::string& image, const std::string& top);

// Whether this is the tensor, in anybody's arithmetic.
bool is_right(const std::string& image, const std::string& tensor, std::string_view data);

// What a partition makes of its inputs, by tensor. Two arithmetics, 0 and 1, differ by one bit in
// each float, and by more in those that are nothing beside the others; what is made of either is
// the same.
std::map<std::string, Blob> compute(const partition::Partition& partition,
                                    const std::map<std::string, Blob>& inputs, int arithmetic);

// All of the same network: layer 2 in two slices; no slices; layer 3 in three slices. Each without
// replicas, and with each of `replications()`. The plans of region_model.hpp follow likewise.
inline constexpr std::size_t kShapes = 4;
const std::vector<partition::Plan>& plans();
// The first one is none.
const std::vector<partition::Replication>& replications();
// REQUIRES: shape < kShapes, and one of those.
std::size_t plan_index(std::size_t shape, const partition::Replication& replication,
                       bool has_regions);
// By its id, or by what workers outside the safe zone are told.
const partition::Plan* find_plan(const PlanId& id);
// The hub lengthens a plan's ID if two revisions have that plan. find_plan then knows this ID too.
void note_plan(const PlanId& id);
inline constexpr const char* kAliasKey = "the same at each start";

struct NamedFile {
  protocol::FileRef ref;
  Blob data;
};
std::vector<NamedFile> model_files();
std::vector<NamedFile> bundle_of(const partition::Plan& plan, const partition::Partition& part);

// The plan's tasks, other than a fused one. REQUIRES: it is one of plans().
const std::vector<partition::Partition>& tasks_of(const partition::Plan& plan);
const partition::Partition* unfused_partition_of(const protocol::TaskKey& task);
// Finds fused tasks too. Returns nullptr for an unknown task.
const partition::Partition* partition_of(const protocol::TaskKey& task);

// The user sends these jobs with durability none.
inline bool is_volatile(const std::string& job) { return job.starts_with("live"); }

}  // namespace hyps::sim
