// The options with which a model was deployed.
#pragma once

#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/cluster/protocol/refs.hpp"

namespace hyps::protocol {

struct ModelOptions {
  bool keep_newest = false;
  bool half_weights = false;
  bool any_zone = false;         // The model is part of a larger one and sees no image.
  bool durable = true;           // False for --durability none.
  bool fixed_objective = false;  // The objective was given, so the plan does not follow the load.
  bool copies = false;       // The client made the plan, and counted on copies of its partitions.
  bool fp16 = false;         // Workers that have fp16 arithmetic use it.
  bool int8 = false;         // The client has rounded all quantised activations.
  bool scaled_jpeg = false;  // The setting `jpeg: scaled`, which earlier managers would refuse.
  bool short_results = false;
  bool all_replicas = false;  // Every replica computes each task, and not only a quorum.
  // Planning constraints, in the syntax of the command line. Empty strings constrain nothing.
  std::string strategy = {};
  std::string pins = {};
  std::string forbidden = {};
  std::string tiers = {};
  std::string windows = {};            // "3x2" or "auto". Empty for the whole image only.
  std::vector<std::string> then = {};  // Each is MODEL[:LABEL,…].
  int max_crops = 32;                  // For each image and second model.

  [[nodiscard]] bool has_regions() const { return !windows.empty() || !then.empty(); }
  [[nodiscard]] bool has_constraints() const {
    return !strategy.empty() || !pins.empty() || !forbidden.empty() || !tiers.empty();
  }
  bool operator==(const ModelOptions&) const = default;
  template <typename A>
  void serialize(A& a) {
    a(keep_newest, half_weights, any_zone, durable, fixed_objective, copies, fp16, int8,
      scaled_jpeg, short_results, all_replicas, strategy, pins, forbidden, tiers, windows, then,
      max_crops);
  }
};

// Options travel and are stored as JSON, so that later releases can add fields.
std::string encode_options(const ModelOptions& options);
Result<ModelOptions> decode_options(const std::string& json);

}  // namespace hyps::protocol
