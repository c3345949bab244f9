#include "common/vision/answer/labels.hpp"

#include <gmock/gmock.h>

#include "common/vision/answer/answer.hpp"

namespace hyps::answer {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

TEST(Labels, AreLinesWithoutTheirSynset) {
  EXPECT_THAT(parse_labels("n01440764 tench, Tinca tinca\nn01443537 goldfish\n"),
              ElementsAre("tench, Tinca tinca", "goldfish"));
  EXPECT_THAT(parse_labels("\xef\xbb\xbfone\r\n\r\nthree"), ElementsAre("one", "", "three"));
  EXPECT_THAT(parse_labels("n0144 short\nnoodles\n\n\n"), ElementsAre("n0144 short", "noodles"));
  EXPECT_TRUE(parse_labels("").empty());
}

TEST(Labels, AreAsManyAsThereAreClasses) {
  const auto problem = [](std::size_t names, std::int64_t classes) {
    const Reader reader{std::vector<std::string>(names, "a"), {}};
    const Status status = check(reader, {{"scores", cnn::DType::f32, {1, classes}}});
    return status.ok() ? "" : status.error().message;
  };
  EXPECT_EQ(problem(10, 10), "");
  EXPECT_EQ(problem(0, 10), "") << "none were given";
  EXPECT_EQ(problem(11, 10), "11 names for 10 classes");
  EXPECT_THAT(problem(1001, 1000), HasSubstr("remove the first line"));
  EXPECT_THAT(problem(1000, 1001), HasSubstr("background"));
  EXPECT_TRUE(check({{"a"}, {}}, {{"map", cnn::DType::f32, {1, 3, 8, 8}}}).ok());
}

TEST(Labels, NameClassesAsNumbersDo) {
  const std::vector<std::string> labels{"person", "dog", "7"};
  EXPECT_THAT(ids_of({"dog", "0"}, labels), ElementsAre(0, 1));
  EXPECT_THAT(ids_of({"7"}, labels), ElementsAre(2, 7));
  EXPECT_TRUE(ids_of({"cat", "-1", "1x"}, labels).empty());
}

}  // namespace
}  // namespace hyps::answer
