// What will be done with each value of a program, so that it can be produced in the right form.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/model/engine/program.hpp"

namespace hyps::engine {

class Readers {
 public:
  // Borrows the program.
  Readers(const cnn::Graph& graph, const Program& program);

  // The only operation that reads the value, if it has this kernel; otherwise null.
  template <typename Kernel>
  [[nodiscard]] const Operation* only(const std::string& value) const {
    const auto& all = of(value);
    const bool is_it = all.size() == 1 && all[0] && std::holds_alternative<Kernel>(all[0]->kernel);
    return is_it ? all[0] : nullptr;
  }
  // Null stands for the graph's output, and for an operation that is fused with others.
  [[nodiscard]] const std::vector<const Operation*>& of(const std::string& value) const;
  // The quantiser that every reader applies first, if there is one.
  [[nodiscard]] std::optional<cnn::Quantiser> rounding(const std::string& value) const;
  // The input quantiser of the first integer convolution that reads the value.
  [[nodiscard]] std::optional<cnn::Quantiser> convolution_input(const std::string& value) const;

 private:
  std::map<std::string, std::vector<const Operation*>> readers_;
};

}  // namespace hyps::engine
