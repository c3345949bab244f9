#include "common/base/json_reader.hpp"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>
#include <string>

#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "common/base/random.hpp"

namespace hyps {
namespace {

std::string problem_in(const std::string& text, const JsonOptions& options = {}) {
  nlohmann::json root;
  const Status read = read_json(text, root, options);
  return read ? "" : read.error().message;
}

std::string nested_lists(std::size_t depth) {
  return std::string(depth, '[') + std::string(depth, ']');
}

TEST(JsonReader, AgreesWithTheLibraryOnDamagedDocuments) {
  const std::string whole =
      R"({"a": [1, -2, 3.5e3, [], {}, [null, {"b": true}]], "a": {"c": "\u00e4\n"}, "d": [[0], 1]})";
  const std::string letters = R"([]{}:,"\ 0ae-.)";
  Random random(1);
  int valid = 0;
  for (int round = 0; round < 5000; ++round) {
    std::string text = whole;
    for (int change = round % 3; change > 0; --change) {
      const std::size_t at = random.below(text.size());
      const std::size_t removed = random.below(3);
      text.replace(at, removed, letters.substr(random.below(letters.size() + 1), 1));
    }
    const auto expected = nlohmann::json::parse(text, nullptr, false);
    ASSERT_EQ(dump(parse_json_or_discard(text)), dump(expected)) << text;
    ASSERT_EQ(is_json_object(text), text.starts_with('{') && expected.is_object()) << text;
    valid += text != whole && !expected.is_discarded() ? 1 : 0;
  }
  EXPECT_GT(valid, 100);
}

TEST(JsonReader, BoundsTheDepth) {
  EXPECT_EQ(problem_in(nested_lists(kMaxJsonDepth)), "");
  EXPECT_EQ(problem_in(nested_lists(kMaxJsonDepth + 1)), "it is nested too deeply");
  EXPECT_THROW(parse_json(nested_lists(kMaxJsonDepth + 1)), nlohmann::json::exception);
  EXPECT_FALSE(is_json_object(R"({"skipped": )" + nested_lists(kMaxJsonDepth) + "}"));
}

TEST(JsonReader, BoundsTheTreeAndTheTokens) {
  EXPECT_EQ(problem_in("[1, 2, 3]", {.max_tree_bytes = 128}), "");
  EXPECT_EQ(problem_in("[1, 2, 3, 4]", {.max_tree_bytes = 128}), "it has too many values");
  EXPECT_EQ(problem_in(R"(["short", "short", "short"])", {.max_token_bytes = 16}), "");
  EXPECT_NE(problem_in(R"(["this one is too long"])", {.max_token_bytes = 16}), "");
  EXPECT_NE(problem_in("[\n1]", {.max_token_bytes = 16}), "");
}

TEST(JsonReader, SkippedValuesCostNothing) {
  const auto keeps = [](std::size_t depth, const std::string& key) {
    return key == (depth == 1 ? "kept" : "id");
  };
  const nlohmann::json document{{"before", nlohmann::json::array_t(1000, {{"id", 0}})},
                                {"kept", {{{"id", 1}, {"other", {2, 3}}}, 4}},
                                {"later", 5}};
  nlohmann::json root;
  ASSERT_TRUE(read_json(document.dump(), root, {.max_tree_bytes = 1000, .keeps = keeps}).ok());
  EXPECT_EQ(root.dump(), R"({"kept":[{"id":1},4]})");
}

TEST(JsonReader, KeepsWhatCameBeforeAnErrorAndQuotesLittle) {
  nlohmann::json root;
  const Status read = read_json(R"({"a": 1, "b": ")" + std::string(10'000, 'x'), root);
  ASSERT_FALSE(read.ok());
  EXPECT_EQ(root.at("a"), 1);
  EXPECT_TRUE(read.error().message.starts_with("parse error at line 1")) << read.error().message;
  EXPECT_LE(read.error().message.size(), 300U);
}

}  // namespace
}  // namespace hyps
