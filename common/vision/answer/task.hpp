// What a model's outputs are turned into.
#pragma once

#include <array>
#include <cstddef>
#include <optional>
#include <string_view>

namespace hyps::answer {

enum class Task { tensors, classify, semantic, embed, text, detect, pose, segment, obb };

inline constexpr std::array kTaskNames{"tensors", "classify", "semantic", "embed", "text",
                                       "detect",  "pose",     "segment",  "obb"};

inline const char* to_string(Task task) { return kTaskNames.at(static_cast<std::size_t>(task)); }

inline std::optional<Task> task_named(std::string_view name) {
  for (std::size_t i = 0; i < kTaskNames.size(); ++i) {
    if (name == kTaskNames.at(i)) return static_cast<Task>(i);
  }
  return std::nullopt;
}

inline bool has_boxes(Task task) { return task >= Task::detect; }

// How the task `embed` reads a sequence of tokens. Usually it prefers an output that is a vector,
// and otherwise takes the first token.
enum class Pooling { usual, first, mean };

// What turns a classifier's scores into probabilities.
enum class Probability { none, softmax, sigmoid };

inline constexpr std::array kProbabilityNames{"none", "softmax", "sigmoid"};

inline const char* to_string(Probability function) {
  return kProbabilityNames.at(static_cast<std::size_t>(function));
}

inline std::optional<Probability> probability_named(std::string_view name) {
  for (std::size_t i = 0; i < kProbabilityNames.size(); ++i) {
    if (name == kProbabilityNames.at(i)) return static_cast<Probability>(i);
  }
  return std::nullopt;
}

struct KeypointShape {
  int count = 0;
  int values = 0;  // x and y, then optionally a confidence.

  [[nodiscard]] bool is_valid() const {
    constexpr int kMaxCount = 1000;
    return count > 0 && count <= kMaxCount && (values == 2 || values == 3);
  }
};

}  // namespace hyps::answer
