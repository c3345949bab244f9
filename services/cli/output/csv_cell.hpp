// Text in a CSV file, which must stay the same text in a spreadsheet.
#pragma once

#include <string>
#include <string_view>

namespace hyps::cli {

// Quotes the text, and puts an apostrophe before it if a spreadsheet might take it for a formula, a
// number or a date. Invalid UTF-8, and control characters other than tabs and line breaks, become
// escapes such as \x1b. The empty text is the empty cell.
std::string csv_cell(std::string_view text);

// The inverse of csv_cell(). An editor may have removed the quotes.
std::string text_of_csv_cell(std::string_view cell);

}  // namespace hyps::cli
