// ModelSpec: all settings of a deployed model (README.md, "A model's description").
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/base/result.hpp"

namespace hyps::protocol {

inline constexpr const char* kSpecFile = "model.json";

// A member that is also an option of `hyps deploy` has that option's name and syntax. Never change
// a default, because model.json omits it.
struct ModelSpec {
  using Shapes = std::map<std::string, std::vector<std::int64_t>>;
  using FileNames = std::map<std::string, std::string>;

  // How images and outputs are read: the keys of docs/model-settings.md, one per line.
  std::string reading = {};
  // How strictly a detector's outputs are checked. Only converted models have "basic" or "none".
  std::string validation = "full";
  std::string guesses = {};  // The notice about the keys whose values are guesses.

  std::string weights = "full";
  std::string precision = "fp32";
  Shapes shapes = {};        // The shapes of the inputs, if the ONNX file leaves any open.
  FileNames constants = {};  // The .npy file of each input that is constant.
  bool fast = false;
  int stride = 0;  // With `fast`, the input may shrink in steps of this many pixels.

  std::string windows = {};            // It is empty for the whole image only.
  std::vector<std::string> then = {};  // Each is MODEL[:LABEL,…].
  int max_crops = 32;

  std::string keep = "all";
  std::string durability = "full";
  bool short_results = false;

  std::string objective = {};  // If it is empty, the plan follows the load.
  std::string strategy = "auto";
  std::string pin = {};
  std::string forbid = {};
  std::string tiers = {};
  std::string plan_json = {};  // The client's plan. If it is empty, the manager plans.
  bool copies = false;         // The client's plan counts on copies of its partitions.
  bool any_zone = false;       // The model is part of a larger one and sees no image.

  int replicas = 1;
  int quorum = 0;  // 0 stands for the smallest majority.
  std::string replica_mode = "majority";

  [[nodiscard]] bool has_half_weights() const { return weights == "half"; }
  [[nodiscard]] bool has_regions() const { return !windows.empty() || !then.empty(); }
  [[nodiscard]] bool keeps_newest() const { return keep == "newest"; }
  [[nodiscard]] bool is_durable() const { return durability != "none"; }
  [[nodiscard]] bool has_constraints() const {
    return strategy != "auto" || !pin.empty() || !forbid.empty() || !tiers.empty();
  }
  [[nodiscard]] bool asks_all_replicas() const { return replica_mode == "all"; }
  // The objective of the first plan. A plan for throughput is uncut if the network fits a worker.
  [[nodiscard]] std::string first_objective() const {
    return !objective.empty() ? objective : fast && !has_regions() ? "throughput" : "latency";
  }
  bool operator==(const ModelSpec&) const = default;
};

// A row of the table of settings. It points into a ModelSpec.
struct SpecRow {
  const char* key;
  std::variant<bool*, int*, std::string*, std::vector<std::string>*, ModelSpec::Shapes*,
               ModelSpec::FileNames*>
      place;
  std::vector<std::string> choices = {};  // If it is empty, any value is allowed.
  const char* help = "";                  // A row with help becomes an option of `hyps deploy`.
};
std::vector<SpecRow> rows_of(ModelSpec& spec);

// Returns the content of model.json. Equal settings give equal bytes.
std::string encode_spec(ModelSpec spec);
// The empty text gives the defaults. Errors: invalid, also for an unknown key.
Result<ModelSpec> decode_spec(std::string_view text);

}  // namespace hyps::protocol
