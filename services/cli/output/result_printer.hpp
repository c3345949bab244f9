// Prints the results of `hyps infer` while they arrive, as a table or as one JSON array.
#pragma once

#include "services/cli/output/image_outcome.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {

class ResultPrinter {
 public:
  ResultPrinter(bool is_json, int top) : is_json_(is_json), top_(top) {}

  void expect_name(std::size_t length) { name_length_ = std::max(name_length_, length); }
  void add(const Json& result, const ImageOutcome& outcome);
  void flush();  // Rows wait for this, so that their columns are aligned.
  void finish();

 private:
  void print_rows();

  const bool is_json_;
  const int top_;
  Table table_{{"IMAGE", "ANSWER", "SCORE", "PROBABILITY", "BOX", "THEN", "MS", "JOB", "TIME", ""}};
  std::size_t count_ = 0;
  std::size_t name_length_ = 0;
};

}  // namespace hyps::cli
