#include <fmt/format.h>

#include <algorithm>
#include <boost/algorithm/string/trim.hpp>
#include <map>

#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/vision/types/codec.hpp"
#include "services/cli/output/csv_cell.hpp"
#include "services/cli/output/findings.hpp"
#include "services/cli/output/row_format.hpp"
#include "services/cli/output/saved_records.hpp"

namespace hyps::cli {
namespace {

using CellsByName = std::map<std::string, std::string>;

std::string word_in_cell(const std::string& cell) {
  return boost::algorithm::trim_copy(text_of_csv_cell(boost::algorithm::trim_copy(cell)));
}

// The name in kCsvHeader of each column, or an empty one if the user has added the column.
Texts column_names(const std::string& header, char separator) {
  Texts titles = cells_of(header, separator);
  for (std::string& title : titles) title = word_in_cell(title);
  Texts names(titles.size());
  for (const std::string& name : cells_of(kCsvHeader)) {
    auto found =
        std::ranges::find(titles, name);  // The user's own "Label" may come before "label".
    if (found == titles.end()) found = std::ranges::find(titles, name, lower_case);
    if (found != titles.end()) names[static_cast<std::size_t>(found - titles.begin())] = name;
  }
  return names;
}

CellsByName finding_cells(const Json& outcome, const ImageResult& result) {
  const auto label_of = [](const Detection& found) {
    return found.label.empty() ? name_of(found) : found.label;
  };
  const Finding best = findings_of(result, 1)[0];
  CellsByName cells{{"score", best.score}, {"probability", best.probability}};
  if (result.is(ImageResult::Kind::text)) {
    cells["label"] = csv_cell(result.text);
  } else if (!best.score.empty()) {
    cells["label"] = csv_cell(label_of(result.detections[0]));
  }
  if (result.is(ImageResult::Kind::boxes) || result.is(ImageResult::Kind::segments)) {
    Texts labels;
    for (const Detection& found : result.detections) labels.push_back(label_of(found));
    cells["objects"] = std::to_string(labels.size());
    cells["labels"] = csv_cell(fmt::to_string(fmt::join(labels, "; ")));
  }
  std::string findings;
  for (const char* key : {"outputs", "embedding", "top", "segments", "detections"}) {
    if (outcome.contains(key)) findings = key;
  }
  cells["findings"] = csv_cell(printable(dump(outcome.value(findings, Json::array()))));
  if (lacks_objects(result)) cells["possibly_cut"] = "\"true\"";
  return cells;
}

class CsvRows : public RowFormat {
 public:
  CsvRows(const std::string& header, char separator)
      : names_(column_names(header, separator)), separator_(separator) {}

  [[nodiscard]] std::optional<Row> parse(const std::string& record) const override {
    const Texts cells = cells_of(record, separator_);
    if (cells.empty() || record.find('\0') != record.npos) return {};
    return Row{word_in_cell(cell(cells, "key")),
               lower_case(word_in_cell(cell(cells, "state"))) != "failed"};
  }

  [[nodiscard]] bool is_torn(const std::string& record,
                             const std::string& key_prefix) const override {
    const std::string text = record.substr(0, record.find('\0'));
    Texts cells = cells_of(text, separator_);
    if (text == record && cells.size() >= names_.size()) return false;
    if (cells.empty()) cells = cells_of(text + '"', separator_);
    if (cells.empty() || cells.size() > names_.size()) return false;
    // A quote that the user has not closed may have swallowed whole rows.
    const std::string& last = cells.back();
    if (last.find(key_prefix, last.find_first_of("\r\n")) != last.npos) return false;
    for (std::size_t i = 0; i < cells.size(); ++i) {
      if (!may_begin_own_cell(names_[i], cells[i], key_prefix)) return false;
    }
    return true;
  }

  [[nodiscard]] std::string format(const std::string& key, Json result,
                                   const ImageOutcome& outcome) const override {
    const auto found = outcome.is_done() ? read_result(result) : invalid(outcome.error);
    CellsByName own = found ? finding_cells(result, *found) : CellsByName();
    own.insert({{"key", key},
                {"state", outcome.is_done() ? "done" : "failed"},
                {"image", csv_cell(outcome.image)},
                {"error", csv_cell(outcome.error)},
                {"revision", csv_cell(outcome.revision)}});
    for (const char* name : kFractions) {
      std::ranges::replace(own[name], '.', decimal_mark_.value_or('.'));
    }
    Texts cells;
    for (const std::string& name : names_) {
      const std::string& text = own[name];
      // The last cell is quoted, so that a torn record shows.
      const bool needs_quotes =
          cells.size() + 1 == names_.size() || text.find(separator_) != text.npos;
      cells.push_back(needs_quotes && !text.empty() && text[0] != '"' ? '"' + text + '"' : text);
    }
    return joined(cells);
  }

  // A spreadsheet that writes 0,5 would read 0.8285 as text, or as 8285.
  void imitate(const std::string& record) override {
    if (decimal_mark_) return;
    const Texts cells = cells_of(record, separator_);
    for (const char* name : kFractions) {
      const std::string number = cell(cells, name);
      if (const std::size_t at = number.find_last_of(".,"); at != number.npos)
        decimal_mark_ = number[at];
    }
  }

  [[nodiscard]] std::string revision_of(const std::string& record) const override {
    return word_in_cell(cell(cells_of(record, separator_), "revision"));
  }

  [[nodiscard]] std::string image_of(const std::string& record) const override {
    return text_of_csv_cell(cell(cells_of(record, separator_), "image"));
  }

  [[nodiscard]] std::string renamed(const std::string& record, const std::string& key,
                                    const std::string& image) const override {
    Texts cells = all_cells(record);
    for (std::size_t i = 0; i < names_.size(); ++i) {
      if (names_[i] == "key") cells[i] = key;
      if (names_[i] == "image") cells[i] = csv_cell(image);
    }
    return joined(cells);
  }

  [[nodiscard]] std::string with_notes(const std::string& record,
                                       const std::string& replaced) const override {
    const Texts earlier = all_cells(replaced);
    Texts cells = all_cells(record);
    cells.resize(std::max(cells.size(), earlier.size()));
    for (std::size_t i = 0; i < earlier.size(); ++i) {
      const bool is_note = i >= names_.size() || names_[i].empty();
      if (is_note && text_of_csv_cell(cells[i]).empty()) cells[i] = earlier[i];
    }
    return joined(cells);
  }

 private:
  static constexpr std::array kFractions{"score", "probability"};

  // Whether format() could have written a cell that begins like this one.
  static bool may_begin_own_cell(const std::string& name, std::string_view cell,
                                 std::string_view key_prefix) {
    if (cell.empty() || name.empty()) return cell.empty();
    const bool is_quoted = cell.starts_with('"');
    const std::string text = text_of_csv_cell(cell);
    if (name == "key") return text.starts_with(key_prefix) || key_prefix.starts_with(text);
    if (name == "state")
      return std::string_view("done").starts_with(text) ||
             std::string_view("failed").starts_with(text);
    if (name == "objects" || std::ranges::count(kFractions, name) > 0)
      return text.find_first_not_of("-.,0123456789") == text.npos;
    return is_quoted;
  }

  [[nodiscard]] std::string cell(const Texts& cells, std::string_view name) const {
    const auto index = static_cast<std::size_t>(std::ranges::find(names_, name) - names_.begin());
    return index < std::min(names_.size(), cells.size()) ? cells[index] : "";
  }

  // A spreadsheet may leave out the empty cells at the end of a row.
  [[nodiscard]] Texts all_cells(const std::string& record) const {
    Texts cells = cells_of(record, separator_);
    cells.resize(std::max(cells.size(), names_.size()));
    return cells;
  }

  [[nodiscard]] std::string joined(const Texts& cells) const {
    return fmt::to_string(fmt::join(cells, std::string_view(&separator_, 1)));
  }

  const Texts names_;
  const char separator_;
  std::optional<char> decimal_mark_;  // That of the first row with a fraction.
};

}  // namespace

std::optional<char> separator_of(const std::string& header) {
  for (const char separator : kCsvSeparators) {
    const Texts names = column_names(header, separator);
    const auto has = [&](const char* name) { return std::ranges::count(names, name) > 0; };
    if (has("key") && (has("state") || has("image"))) return separator;
  }
  return {};
}

std::unique_ptr<RowFormat> csv_rows(const std::string& header, char separator) {
  return std::make_unique<CsvRows>(header, separator);
}

}  // namespace hyps::cli
