// What a command line says arrives at its places, and what is wrong with it ends the program.
#include "common/base/arguments/arguments.hpp"

#include <gmock/gmock.h>

#include <optional>
#include <string>
#include <vector>

namespace hyps {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::internal::CaptureStderr;
using testing::internal::CaptureStdout;
using testing::internal::GetCapturedStderr;
using testing::internal::GetCapturedStdout;

std::optional<int> parse(const Arguments& arguments, std::vector<std::string> words) {
  words.insert(words.begin(), "/usr/bin/program");
  std::vector<char*> argv;
  argv.reserve(words.size());
  for (std::string& word : words) argv.push_back(word.data());
  return arguments.parse(static_cast<int>(argv.size()), argv.data());
}

struct Refusal {
  std::optional<int> exit_code;
  std::string told;
};
Refusal refusal(const Arguments& arguments, std::vector<std::string> words) {
  CaptureStderr();
  const auto exit_code = parse(arguments, std::move(words));
  return {exit_code, GetCapturedStderr()};
}

TEST(Arguments, values_arrive_at_their_places) {
  int rounds = 1;
  double share = 0;
  bool quick = false;
  std::string name;
  std::vector<int> sizes;
  std::vector<std::string> images;
  const Arguments arguments("A test");
  arguments.option("--rounds", &rounds).between(1, 9);
  arguments.option("--share", &share);
  arguments.option("-n,--name", &name);
  arguments.option("--sizes", &sizes).separated_by(',');
  arguments.option("images", &images).required();
  arguments.flag("--quick", &quick, "Be quick");
  EXPECT_EQ(parse(arguments, {"--rounds", "3", "--share=0.5", "-n", "net", "--sizes", "1,2",
                              "--quick", "a.jpg", "b.jpg"}),
            std::nullopt);
  EXPECT_EQ(rounds, 3);
  EXPECT_EQ(share, 0.5);
  EXPECT_TRUE(quick);
  EXPECT_EQ(name, "net");
  EXPECT_THAT(sizes, ElementsAre(1, 2));
  EXPECT_THAT(images, ElementsAre("a.jpg", "b.jpg"));
}

TEST(Arguments, AFlagCannotBeTurnedOffByAValue) {
  bool quick = false;
  const Arguments arguments("A test");
  arguments.flag("--quick", &quick, "Be quick");
  EXPECT_EQ(parse(arguments, {"--quick=off"}), 2);
}

TEST(Arguments, one_at_a_time_leaves_the_next_word_to_others) {
  std::vector<std::string> inputs;
  std::string model;
  const Arguments arguments("A test");
  arguments.option("--input", &inputs).one_at_a_time();
  arguments.option("model", &model);
  EXPECT_EQ(parse(arguments, {"--input", "a", "net.onnx", "--input", "b"}), std::nullopt);
  EXPECT_THAT(inputs, ElementsAre("a", "b"));
  EXPECT_EQ(model, "net.onnx");
}

TEST(Arguments, what_is_wrong_is_told_and_ends_the_program) {
  int rounds = 1;
  std::string format;
  std::string file;
  const Arguments arguments("A test");
  arguments.option("--rounds", &rounds).between(1, 9);
  arguments.option("--format", &format).one_of({"table", "json"});
  arguments.option("--file", &file).existing_path();
  arguments.option("--size", &format).check([](const std::string& text) {
    return "'" + text + "' is no size";
  });
  const Refusal range = refusal(arguments, {"--rounds", "10"});
  EXPECT_EQ(range.exit_code, 2);
  EXPECT_THAT(range.told, AllOf(HasSubstr("--rounds"), HasSubstr("10")));
  EXPECT_EQ(refusal(arguments, {"--format", "xml"}).exit_code, 2);
  EXPECT_EQ(refusal(arguments, {"--nope"}).exit_code, 2);
  EXPECT_THAT(refusal(arguments, {"--size", "big"}).told, HasSubstr("'big' is no size"));
  const Refusal file_missing = refusal(arguments, {"--file", "/not/there"});
  EXPECT_EQ(file_missing.exit_code, 3);
  EXPECT_EQ(file_missing.told, "program: there is no file '/not/there'\n");
}

TEST(Arguments, help_ends_the_program_well_and_shows_defaults_but_nothing_hidden) {
  int rounds = 7;
  const Arguments arguments("A test");
  arguments.option("--rounds", &rounds, "How often").show_default();
  arguments.option("--inner", &rounds, "Nobody's business").hidden();
  CaptureStdout();
  EXPECT_EQ(parse(arguments, {"--help"}), 0);
  const std::string help = GetCapturedStdout();
  EXPECT_THAT(help, AllOf(HasSubstr("A test"), HasSubstr("7"), HasSubstr("How often"),
                          testing::Not(HasSubstr("--inner"))));
}

struct Verbs {
  Verbs() {
    arguments.require_verb();
    arguments.option("--broker", &broker);
    arguments.global_options();
    const Arguments get = arguments.verb("get", "Look");
    get.option("what", &what);
    get.check([this] { return what == "nothing" ? "what: it is nothing" : ""; });
    get.when_given([this] { called += "get "; });
    const Arguments chaos = arguments.verb("chaos", "Harm");
    chaos.when_given([this] { called += "chaos "; });
    chaos.verb("kill", "One").when_given([this] { called += "kill "; });
  }
  Arguments arguments{"A test"};
  std::string broker;
  std::string what;
  std::string called;
};

TEST(Arguments, only_the_innermost_verb_is_called) {
  Verbs get;
  EXPECT_EQ(parse(get.arguments, {"get", "jobs", "--broker", "pi1"}), std::nullopt);
  EXPECT_EQ(get.called, "get ");
  EXPECT_EQ(get.broker, "pi1");
  Verbs chaos;
  EXPECT_EQ(parse(chaos.arguments, {"chaos"}), std::nullopt);
  EXPECT_EQ(chaos.called, "chaos ");
  Verbs kill;
  EXPECT_EQ(parse(kill.arguments, {"chaos", "kill"}), std::nullopt);
  EXPECT_EQ(kill.called, "kill ");
}

TEST(Arguments, values_that_do_not_go_together_call_no_verb) {
  Verbs verbs;
  const Refusal nothing = refusal(verbs.arguments, {"get", "nothing"});
  EXPECT_EQ(nothing.exit_code, 2);
  EXPECT_THAT(nothing.told, HasSubstr("what: it is nothing"));
  EXPECT_EQ(verbs.called, "");
}

TEST(Arguments, an_unknown_verb_gets_a_suggestion_if_one_is_near) {
  const Refusal unknown = refusal(Verbs().arguments, {"gte"});
  EXPECT_EQ(unknown.exit_code, 2);
  EXPECT_EQ(unknown.told,
            "program: there is no command 'gte'. Did you mean `program get`?\n"
            "Usage: program COMMAND [OPTIONS]\nRun `program --help` for more.\n");
  EXPECT_THAT(refusal(Verbs().arguments, {"kill"}).told, HasSubstr("`program chaos kill`?"));
  EXPECT_THAT(refusal(Verbs().arguments, {"chaos", "kil"}).told,
              HasSubstr("`program chaos kill`?"));
  EXPECT_THAT(refusal(Verbs().arguments, {"zebra"}).told, HasSubstr("'zebra'.\n"));
}

TEST(Arguments, singular_and_plural_are_accepted_but_values_stay_as_typed) {
  Verbs verbs;
  EXPECT_EQ(parse(verbs.arguments, {"gets", "gets"}), std::nullopt);
  EXPECT_EQ(verbs.called, "get ");
  EXPECT_EQ(verbs.what, "gets");
  for (const auto& [typed, meant] : {std::pair("job", "jobs"), std::pair("workers", "worker")}) {
    std::string what;
    const Arguments arguments("A test");
    arguments.option("what", &what).one_of({"jobs", "worker"});
    EXPECT_EQ(parse(arguments, {typed}), std::nullopt);
    EXPECT_EQ(what, meant);
  }
}

TEST(Arguments, errors_use_plain_words) {
  const std::vector<std::pair<std::vector<std::string>, std::string>> cases{
      {{}, "MODEL is missing."},
      {{"a", "b"}, "'b' is one argument too many."},
      {{"--ronuds=2"}, "there is no option '--ronuds'. Did you mean `--rounds`?"},
      {{"a", "--rounds"}, "--rounds needs a value."},
      {{"a", "--rounds", "x"}, "--rounds needs a whole number."},
      {{"a", "--rounds", "1", "--rounds", "2"}, "--rounds may be given only once."},
      {{"a", "--share", "2"}, "--share: '2' is not a number from 0.5 to 1."},
      {{"a", "--format", "jsno"}, "--format: there is no choice 'jsno'. Did you mean `json`?"},
      {{"a", "--format", "xml"}, "--format: 'xml' is not one of: table, json."}};
  for (const auto& [words, message] : cases) {
    int rounds = 0;
    double share = 0;
    std::string text;
    const Arguments arguments("A test");
    arguments.option("model", &text).required();
    arguments.option("--rounds", &rounds);
    arguments.option("--share", &share).between(0.5, 1.0);
    arguments.option("--format", &text).one_of({"table", "json"});
    const Refusal refused = refusal(arguments, words);
    EXPECT_EQ(refused.exit_code, 2);
    EXPECT_THAT(refused.told, testing::StartsWith("program: " + message + "\n"));
  }
}

}  // namespace
}  // namespace hyps
