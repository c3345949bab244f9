#include "services/cli/output/count_printer.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>
#include <utility>

#include "common/base/text.hpp"
#include "services/cli/output/csv_cell.hpp"
#include "services/cli/output/indented.hpp"

namespace hyps::cli {
namespace {

constexpr std::size_t kAlignedRows = 10'000;

Table empty_count_table() {
  return Table({"TIME", "CAMERA", "LINE", "LABEL", "DIRECTION", "COUNT"});
}

}  // namespace

CountPrinter::CountPrinter(std::string format)
    : format_(std::move(format)), table_(empty_count_table()) {}

void CountPrinter::begin() const {
  // Excel needs the byte order mark to read UTF-8.
  if (format_ == "csv") fmt::print("\xef\xbb\xbftime,camera,line,label,direction,count\r\n");
  if (format_ == "json") fmt::print("{{\n  \"counts\": [");
}

void CountPrinter::add(const Cells& cells, const std::string& utc_offset, std::int64_t count) {
  const auto& [time, camera, line, label, direction] = cells;
  if (rows_++ == 0) begin();
  if (format_ == "csv") {
    fmt::print("{},{},{},{},{},{}\r\n", time, csv_cell(camera), csv_cell(line), csv_cell(label),
               csv_cell(direction), count);
  } else if (format_ == "json") {
    nlohmann::json row{{"time", time},   {"camera", camera},       {"line", line},
                       {"label", label}, {"direction", direction}, {"count", count}};
    if (!utc_offset.empty()) row["utc_offset"] = utc_offset;
    if (rows_ > 1) fmt::print(",");
    for (const std::string& text : split(indented(row), '\n')) fmt::print("\n    {}", text);
  } else {
    table_.add({time, camera, line, label, direction, std::to_string(count)});
    if (rows_ % kAlignedRows == 0) fmt::print("{}", table_.take_text());
  }
}

void CountPrinter::finish() {
  if (empty()) begin();
  if (format_ == "json") {
    fmt::print("{}]\n}}\n", empty() ? "" : "\n  ");
  } else if (format_ != "csv") {
    fmt::print("{}", table_.take_text());
  }
}

}  // namespace hyps::cli
