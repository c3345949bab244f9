// Prints counts as they arrive, because those of a year do not fit in a Pi's memory.
#pragma once

#include <array>
#include <cstdint>
#include <string>

#include "services/cli/output/table.hpp"

namespace hyps::cli {

class CountPrinter {
 public:
  using Cells = std::array<std::string, 5>;  // Time, camera, line, label and direction.

  explicit CountPrinter(std::string format);  // It is table, json or csv.
  // Only JSON shows the offset, unless that is empty.
  void add(const Cells& cells, const std::string& utc_offset, std::int64_t count);
  void finish();
  [[nodiscard]] bool empty() const { return rows_ == 0; }

 private:
  void begin() const;

  const std::string format_;
  Table table_;
  std::size_t rows_ = 0;
};

}  // namespace hyps::cli
