#include "services/cli/output/screen.hpp"

#include <gtest/gtest.h>

#include <algorithm>

#include "services/cli/output/table.hpp"

namespace hyps::cli {
namespace {

TEST(Screen, ShowsAllWhereThereIsRoom) {
  EXPECT_EQ(fitted({{"a\nb\n"}, {"c\n"}}, {24, 80}), "a\nb\n\nc\n");
}

TEST(Screen, TakesRowsFromTheLongestTableAndSaysSo) {
  std::string rows = "HEAD\n";
  for (int i = 0; i < 50; ++i) rows += std::to_string(i) + "\n";
  const std::string text = fitted({{"one\n"}, {rows}, {"HEAD\nx\ny\n"}}, {20, 80});
  EXPECT_EQ(std::count(text.begin(), text.end(), '\n'), 20) << text;
  EXPECT_NE(text.find("… 38 more\n"), std::string::npos) << text;
  EXPECT_NE(text.find("HEAD\nx\ny\n"), std::string::npos);
}

TEST(Screen, CutsLinesByCharacters) { EXPECT_EQ(fitted({ScreenPart{"ä→€x\n"}}, {24, 3}), "ä→€\n"); }

TEST(Screen, CountsTwoColumnsForAChineseCharacter) {
  Table table({"CAMERA", "STATE"});
  table.add({"前门", "on"});
  table.add({"后面的花园", "off"});
  EXPECT_EQ(table.text(), "CAMERA      STATE\n前门        on\n后面的花园  off\n");
  EXPECT_EQ(fitted({{table.text()}}, {24, 5}), "CAMER\n前门 \n后面\n");
}

}  // namespace
}  // namespace hyps::cli
