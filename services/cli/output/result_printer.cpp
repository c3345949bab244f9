#include "services/cli/output/result_printer.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/base/text.hpp"
#include "common/vision/types/codec.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/output/findings.hpp"
#include "services/cli/output/indented.hpp"

namespace hyps::cli {

void ResultPrinter::add(const Json& result, const ImageOutcome& outcome) {
  ++count_;
  if (is_json_) {
    const Texts lines = split(indented(result), '\n');
    fmt::print("{}\n  {}", count_ == 1 ? "[" : ",", fmt::join(lines, "\n  "));
    return flush_output();
  }
  std::string image = outcome.image;
  const std::string time = outcome.time_s ? fmt::format("{:.3f} s", *outcome.time_s) : "";
  if (!outcome.is_done()) {
    return table_.add(
        {image, enum_name(outcome.state), "", "", "", "", "", outcome.job, time, outcome.error});
  }
  const auto read = read_result(result);
  const std::vector<Finding> findings = findings_in(read, top_);
  Texts notes;
  if (outcome.recoveries > 0) notes.push_back(fmt::format("{} recoveries", outcome.recoveries));
  if (read && !read->is(ImageResult::Kind::classes) && read->detections.size() > findings.size())
    notes.push_back(fmt::format("{} of {} {}; see --top", findings.size(), read->detections.size(),
                                read->is(ImageResult::Kind::boxes) ? "boxes" : "segments"));
  if (read && lacks_objects(*read)) notes.emplace_back("possibly cut");
  Texts rest{fmt::format("{}.0", outcome.latency_ms.value_or(0)), outcome.job, time,
             fmt::format("{}", fmt::join(notes, "; "))};
  for (const Finding& found : findings) {
    table_.add({std::exchange(image, ""), found.what, found.score, found.probability, found.box,
                found.then, rest[0], rest[1], rest[2], rest[3]});
    rest.assign(rest.size(), "");
  }
}

// More rows will follow, and they must not move the columns.
void ResultPrinter::flush() {
  if (count_ > 0) {
    table_.reserve("IMAGE", name_length_);
    table_.reserve("ANSWER", std::string_view("Staffordshire terrier").size());
    table_.reserve("BOX", std::string_view("1920,1080 1920,1080").size());
    table_.reserve("MS", std::string_view("60000.0").size());
    table_.reserve("TIME", std::string_view("3600.000 s").size());
  }
  print_rows();
}

void ResultPrinter::print_rows() {
  if (!is_json_ && count_ > 0)
    fmt::print("{}", table_.take_text({"TIME", "PROBABILITY", "BOX", "THEN"}));
  flush_output();
}

void ResultPrinter::finish() {
  if (is_json_) fmt::print("{}]\n", count_ == 0 ? "[" : "\n");
  print_rows();
}

}  // namespace hyps::cli
