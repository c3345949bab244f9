// Plan: the partitions of one model and the tensors between them. A pure value: printable,
// diffable, JSON in and out. Edges are names: a partition's input is the output of another one
// with that name.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/base/digest.hpp"
#include "common/base/ids.hpp"
#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/plan/partition/layers.hpp"
#include "common/plan/partition/replication.hpp"

namespace hyps::partition {

inline constexpr std::size_t kMaxPartitions = 4096;
inline constexpr std::size_t kMaxPlanJsonBytes = 8 << 20;

inline constexpr const char* kImageTensor = "@image";    // what a user sent, bytes
inline constexpr const char* kAnswerTensor = "@answer";  // JSON, bytes
// Where the picture lies in the network's input; ingest tells it to report. A plan has it where
// pictures are read or answered in ways that need the `picture` capability.
inline constexpr const char* kPictureTensor = "@picture";

inline constexpr const char* kOverlapPrefix = "@overlap#";  // See Overlaps.

enum class Kind {
  ingest,
  vertical,
  horizontal,  // some neurons or channels of one layer
  tile,        // some rows of the result of a group of layers (fused tiles: Zhao et al. 2018)
  report,
  region,  // A whole network, which runs once for each window or crop of the image.
  join,    // Adds the results of such tasks to those so far, and selects the next crops.
};
const char* to_string(Kind kind);
bool has_layers(Kind kind);  // a part of the network: all but ingest, join and report
bool is_sibling(Kind kind);  // one of several that make slices of one tensor

// What a tile exchanges with the other tiles of its group (README.md, "Reuse of overlaps").
struct Overlaps {
  int order = 0;                  // A group's tiles are handed out in this order.
  std::vector<cnn::Value> gives;  // Further outputs, one for each tile that may reuse them.
  std::vector<cnn::Value> takes;  // Optional inputs: the tile gets all of them or none.
  std::int64_t flops = 0;         // If it gets them.
};

struct Partition {
  PartitionName name;  // "ingest", "v01", "h02.1", "t01.0", …, "report"
  Kind kind = Kind::vertical;
  bool safe_zone = false;           // may run on safe-zone workers only: it sees image or answer
  std::vector<std::string> layers;  // names, for people
  cnn::Range nodes;                 // indices into the model graph's nodes
  int slice_axis = -1;              // siblings: axis of the tensor they make
  cnn::Range slice;                 //   and range along it
  int slice_index = 0;              //   i of
  int slice_count = 1;              //   n
  std::vector<cnn::Value> inputs;   // shapes; @image has type u8 and shape {}
  std::vector<cnn::Value> outputs;  // a slice of tensor T is named "T#<i>.<n>"
  cnn::Cost cost;
  std::int64_t activation_bytes = 0;  // peak of live feature maps while it runs, inputs included
  Replication replication;
  WorkerId worker;  // who has it as long as that one is there; empty: whoever is chosen

  std::optional<Overlaps> overlaps = {};
  int max_regions = 0;  // Kind::region: the most tasks that one job can have of it.

  // What a worker must have free to run it.
  [[nodiscard]] std::int64_t memory_bytes() const { return cost.weight_bytes + activation_bytes; }
};

// What the plan was made for, and what its placement is chosen by.
enum class Objective {
  latency,     // one image in the shortest time
  throughput,  // a stream of images: the busiest device has as little to do for each as possible
  memory,      // no device holds more than it must
  bytes,       // as little as possible is moved for each image
  devices,     // as few of them as can hold the model
};
const std::vector<std::string>& objective_names();
const char* to_string(Objective objective);
// Errors: invalid.
Result<Objective> objective_named(const std::string& name);

struct Plan {
  std::string model;    // name
  Digest model_digest;  // of the graph it was made for (digest_of below)
  Threshold threshold;
  Objective objective = Objective::latency;
  std::vector<Partition> partitions;  // topological order; ingest first, report last

  [[nodiscard]] PlanId id() const;  // from the content
  [[nodiscard]] const Partition* find(const PartitionName& name) const;
};

// Whether one worker may run the whole plan as a single task: the network is not cut, and its
// outputs are not voted on.
bool is_fusable(const Plan& plan);
// Describes that task. REQUIRES: is_fusable(plan).
Partition fuse(const Plan& plan);

// Whether the partition reads or writes @picture.
bool has_picture(const Partition& partition);
// Has ingest tell report `picture`, if it does not yet. REQUIRES: check() took the plan.
void add_picture(Plan& plan, const cnn::Value& picture);

// Every partition of layers gets it. Plan JSON has no replicas of the other steps.
void replicate(Plan& plan, const Replication& replication);
// Changes the mode `majority` to `all`, which leaves the plan's JSON and ID as they are.
void ask_all_replicas(Plan& plan);
// The first partition of layers that is voted on, or null.
const Partition* first_voted(const Plan& plan);
// The replicas that ingest, joins and report need, so that no single worker decides a voted result.
Replication step_replication(const Plan& plan);

// high: of the structure (nodes, attributes, shapes), cheap, which extract compares; low: of the
// weights' bytes too, which reads them all.
Digest digest_of(const cnn::Graph& graph);
std::uint64_t structure_digest_of(const cnn::Graph& graph);

std::string to_json(const Plan& plan);  // schema: README.md
Result<Plan> plan_from_json(const std::string& text);
// Partitions in topological order, each input produced exactly once before, names valid and unique.
Status check(const Plan& plan);

}  // namespace hyps::partition
