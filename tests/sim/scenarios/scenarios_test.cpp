// Plays each file of cases/, and compares its figures with those that the file states.
#include <gtest/gtest.h>

#include <filesystem>
#include <iostream>
#include <sstream>

#include "common/base/child_process.hpp"
#include "common/base/file.hpp"
#include "tests/sim/scenarios/player.hpp"
#include "tests/support/paths/paths.hpp"

namespace hyps::sim {
namespace {

const std::filesystem::path kFolder =
    environment("HYPS_CASES", test::source_dir() / "tests/sim/scenarios/cases");
constexpr std::string_view kDivider = "----\n";

std::vector<std::string> scenario_names() {
  std::vector<std::string> names;
  for (const auto& file : std::filesystem::directory_iterator(kFolder))
    names.push_back(file.path().stem());
  std::ranges::sort(names);
  return names;
}

// The words must be equal, and the numbers within 3 %.
bool are_close(const std::string& stated, const std::string& measured) {
  std::istringstream left(stated);
  std::istringstream right(measured);
  for (std::string a, b; left >> a, right >> b, left || right;) {
    if (!left || !right) return false;
    if (a == b) continue;
    if (std::isdigit(a[0]) == 0 || std::isdigit(b[0]) == 0) return false;
    if (std::abs(std::stod(a) - std::stod(b)) > 0.03 * std::stod(a)) return false;
  }
  return true;
}

class Scenario : public testing::TestWithParam<std::string> {};

TEST_P(Scenario, HasItsStatedFigures) {
  const std::filesystem::path file = kFolder / (GetParam() + ".txt");
  const std::string text(read_file(file, 1U << 16U).value().text());
  const std::size_t end = text.find(kDivider);
  ASSERT_NE(end, std::string::npos) << file << " needs a line ----";

  const std::string measured = play(text.substr(0, end), std::stoul(environment("HYPS_SEED", "1")),
                                    !environment("HYPS_LOG").empty());
  std::cout << kDivider << measured << kDivider;
  if (!environment("HYPS_REWRITE").empty()) {
    ASSERT_TRUE(write_file(file, text.substr(0, end + kDivider.size()) + measured).ok());
    return;
  }
  const std::string stated = text.substr(end + kDivider.size());
  EXPECT_TRUE(are_close(stated, measured)) << "The file states:\n" << stated;
}

INSTANTIATE_TEST_SUITE_P(Cases, Scenario, testing::ValuesIn(scenario_names()),
                         [](const auto& info) { return info.param; });

}  // namespace
}  // namespace hyps::sim
