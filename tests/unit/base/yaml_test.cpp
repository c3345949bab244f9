#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "common/base/random.hpp"
#include "common/base/yaml/yaml_reader.hpp"
#include "common/base/yaml/yaml_text.hpp"

namespace hyps {
namespace {

std::string yaml_problem_in(const std::string& text) try {
  parse_yaml_documents(text);
  return "";
} catch (const YAML::Exception& error) {
  return error.msg;
}

std::string times(int count, const std::string& text) {
  std::string all;
  for (int i = 0; i < count; ++i) all += text;
  return all;
}

TEST(YamlReader, ReadsDocumentsAndAliases) {
  const auto documents = parse_yaml_documents("a: &list [1, 2]\nb: *list\n---\n&c c: *c\n");
  ASSERT_EQ(documents.size(), 2U);
  EXPECT_EQ(documents[0]["b"][1].as<int>(), 2);
  EXPECT_EQ(documents[1]["c"].Scalar(), "c");
  EXPECT_TRUE(parse_yaml_document("").IsNull());
  EXPECT_EQ(parse_yaml_document(times(10'000, "- " + std::string(60, 'x') + "\n")).size(), 10'000U);
}

TEST(YamlReader, BoundsDepthLookaheadAndAliases) {
  EXPECT_EQ(yaml_problem_in(times(64, "[") + times(64, "]")), "");
  EXPECT_EQ(yaml_problem_in(times(65, "[") + times(65, "]")), "it is nested too deeply");
  EXPECT_EQ(yaml_problem_in("a: " + std::string(300'000, 'x')),
            "a value, comment or bracketed list exceeds 256 KB");
  EXPECT_EQ(yaml_problem_in("a: &a [*a]"), "an anchor contains itself");
  EXPECT_EQ(yaml_problem_in("a: &a [" + times(400, "0,") + "]\nb: [" + times(400, "*a,") + "]"),
            "it has too many values");
}

TEST(YamlReader, AgreesWithTheLibraryOnDamagedDocuments) {
  const std::string whole = "a: [1, {b: c}]\nd:\n  - &e 'f'\n  - *e\ng: |\n  h\n";
  const std::string letters = "[]{}:,'\" \n-&*?#";
  const auto outcome = [](const auto& parse) {
    try {
      return YAML::Dump(parse());
    } catch (const YAML::Exception&) {
      return std::string("refused");
    }
  };
  Random random(1);
  for (int round = 0; round < 3000; ++round) {
    std::string text = whole;
    for (int change = round % 3; change >= 0; --change) {
      const std::size_t at = random.below(text.size());
      text[at] = letters[random.below(letters.size())];
    }
    ASSERT_EQ(outcome([&] { return parse_yaml_document(text); }),
              outcome([&] { return YAML::Load(text); }))
        << text;
  }
}

TEST(YamlText, QuotesOnlyWhatAReaderWouldChange) {
  for (const char* text : {"Front door", "/models/a-1.onnx", "hf:owner/name", "rtsp://me@host:554",
                           "a,b", "${A}", "0.5,0 0.5,1"})
    EXPECT_EQ(yaml_text(text), text);
  for (const std::string text : {"", "Yes", "007", "1:30", "~", "a: b", "a #b", "1,5", "end "})
    EXPECT_EQ(yaml_text(text), '"' + text + '"');
  EXPECT_EQ(yaml_text("\x1b\x7f\u0085\u2028"), R"("\u001b\u007f\u0085\u2028")");
}

}  // namespace
}  // namespace hyps
