// Counts files, and remembers the first few for a summary.
#pragma once

#include <string>

#include "common/base/printable.hpp"

namespace hyps::cli {

class SomeNames {
 public:
  void add(const std::string& name) {
    if (++count_ <= kShown) lines_ += "  " + printable(name) + "\n";
  }
  [[nodiscard]] std::size_t count() const { return count_; }
  [[nodiscard]] std::string lines() const {
    return lines_ + (count_ > kShown ? "  and " + std::to_string(count_ - kShown) + " more\n" : "");
  }

 private:
  static constexpr std::size_t kShown = 20;
  std::size_t count_ = 0;
  std::string lines_;
};

}  // namespace hyps::cli
