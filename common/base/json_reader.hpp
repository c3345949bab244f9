// The one reader of JSON. Its limits keep any text from exhausting a Pi's memory or stack.
#pragma once

#include <cstddef>
#include <functional>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <string_view>

#include "common/base/result.hpp"

namespace hyps {

inline constexpr std::size_t kMaxJsonDepth = 128;

struct JsonOptions {
  // The estimated memory of the values that are kept. A number takes 16 bytes, and a key about 100.
  std::size_t max_tree_bytes = std::size_t{40} << 20U;
  // The text up to the end of each key, string or number. A line break or tab counts 32 times.
  std::size_t max_token_bytes = std::size_t{24} << 20U;
  // If set, the values of other keys are skipped. The outermost object's keys have depth 1.
  std::function<bool(std::size_t depth, const std::string& key)> keeps{};
};

// After an error, `root` holds what came before it. Errors: invalid.
Status read_json(std::string_view text, nlohmann::json& root, const JsonOptions& options = {});

}  // namespace hyps
