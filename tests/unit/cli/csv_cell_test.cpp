#include "services/cli/output/csv_cell.hpp"

#include <gtest/gtest.h>

#include <sstream>

#include "common/base/printable.hpp"
#include "common/base/random.hpp"
#include "services/cli/output/saved_records.hpp"

namespace hyps::cli {
namespace {

TEST(CsvCell, WhatASpreadsheetWouldChangeGetsAnApostrophe) {
  for (const std::string text :
       {"007",  "1-2",   "3/4",   "12E3",  "=1+1",   "+1",   "-a.jpg", "@a",
        "(5)",  ".5",    "$5",    "€5",    "１２",   " 7",   "'a",     "#N/A",
        "TRUE", "false", "May 5", "SEPT2", "dec-24", "1.Jan"})
    EXPECT_EQ(csv_cell(text), "\"'" + text + '"');
}

TEST(CsvCell, WordsPathsAndJsonGetNone) {
  for (const std::string text : {"dog", "Größe", "犬", "May", "marker 1", "class 16", "/a/1", "./1",
                                 "../1", "2024/0001.JPG", "[1,2]"})
    EXPECT_EQ(csv_cell(text), '"' + text + '"');
}

TEST(CsvCell, AnyBytesAreReadBackFromARecord) {
  const std::vector<std::string> pieces{"\"",   "'",    ",",    ";", "\t",  "\r", "\n",
                                        "\\",   "x",    "5c",   "1", "=",   " ",  "\x1b",
                                        "\xff", "\xc2", "\x9b", "é", {'\0'}};
  Random random(1);
  for (int round = 0; round < 5000; ++round) {
    std::string text;
    for (auto count = random.below(8); count > 0; --count)
      text += pieces[random.below(pieces.size())];
    const std::string cell = csv_cell(text);
    ASSERT_EQ(printable(cell, "\t\r\n"), cell);
    std::istringstream file("a," + cell + ",b\r\nnext\r\n");
    std::string record;
    ASSERT_TRUE(RecordReader(file, ",").next(record));
    ASSERT_EQ(cells_of(record), std::vector<std::string>({"a", cell, "b"}));
    ASSERT_EQ(text_of_csv_cell(cell), text);
  }
}

}  // namespace
}  // namespace hyps::cli
