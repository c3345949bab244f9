// What a command line says of itself: to a shell that completes it, and as a manual page.
#include <gmock/gmock.h>

#include "common/base/arguments/arguments.hpp"

namespace hyps {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

class GrammarOfAProgram : public testing::Test {
 protected:
  GrammarOfAProgram() {
    program_.version("1.0");
    program_.option("--broker", &text_, "Which broker");
    const Arguments get = program_.verb("get", "List things");
    get.option("what", &text_, "What").required().one_of({"workers", "jobs"});
    get.option("-o,--output", &text_, "How").one_of({"table", "json"}).show_default();
    get.option("--most", &count_, "So many").between(1, 9);
    get.option("--secret", &text_, "For tests").hidden();
    const Arguments send = program_.verb("send", "Send `pictures`");
    send.option("pictures", &texts_, "These").required().existing_path();
    send.option("--input", &texts_, "NAME=SHAPE");
    send.option("--known", &texts_, ".hidden\\files").existing_path();
    send.flag("--quick", &flag_, "Be quick");
    const Arguments harm = program_.verb("harm", "Do harm");
    harm.verb("kill", "Kill it").option("node", &text_, "Which one");
    harm.verb("pause", "Pause it");
  }

  [[nodiscard]] std::vector<std::string> words(const std::vector<std::string>& typed) const {
    return complete(program_.grammar(), typed).words;
  }
  [[nodiscard]] bool files(const std::vector<std::string>& typed) const {
    return complete(program_.grammar(), typed).files;
  }

  Arguments program_{"prog: tries things"};
  std::string text_ = "table";
  std::vector<std::string> texts_;
  int count_ = 1;
  bool flag_ = false;
};

TEST_F(GrammarOfAProgram, CompletesVerbsOptionsAndChoices) {
  EXPECT_THAT(words({}), ElementsAre("get", "send", "harm"));
  EXPECT_THAT(words({"s"}), ElementsAre("send"));
  EXPECT_THAT(words({"--b"}), ElementsAre("--broker"));
  EXPECT_THAT(words({"--broker", "here", ""}), ElementsAre("get", "send", "harm"));
  EXPECT_THAT(words({"get", ""}), ElementsAre("workers", "jobs"));
  EXPECT_THAT(words({"get", "--"}), ElementsAre("--broker", "--help", "--output", "--most"));
  EXPECT_THAT(words({"get", "jobs", "-o", ""}), ElementsAre("table", "json"));
  EXPECT_THAT(words({"get", "jobs", "--output", "=", "j"}), ElementsAre("json"));
  EXPECT_THAT(words({"get", "jobs", "--output", "="}), ElementsAre("table", "json"));
  EXPECT_THAT(words({"harm", ""}), ElementsAre("kill", "pause"));
  EXPECT_THAT(words({"nonsense", "x"}), IsEmpty());
}

TEST_F(GrammarOfAProgram, CompletesFilesWhereOneMayStand) {
  EXPECT_TRUE(files({"send", "a.jpg", "b"}));
  EXPECT_TRUE(files({"send", "--known", ""}));
  EXPECT_TRUE(files({"send", "--input", "data", "=", "sha"}));
  EXPECT_TRUE(files({"send", "--quick", ""}));
  EXPECT_FALSE(files({"get", "jobs", "--most", ""}));
  EXPECT_THAT(words({"get", "jobs", "--most", ""}), IsEmpty());
  EXPECT_FALSE(files({"get", ""}));
  EXPECT_THAT(words({"--broker", "host", ":", "1883", "g"}), ElementsAre("get"));
}

TEST_F(GrammarOfAProgram, IsHelpWithTheCommonOptionsFirst) {
  program_.list_first("get", {"--most"});
  EXPECT_EQ(help_text(*program_.grammar().find_verb("get"), "prog get"),
            "List things\n\n"
            "Usage: prog get WHAT [OPTIONS]\n\n"
            "Arguments:\n"
            "  WHAT                    What (one of: workers, jobs)\n\n"
            "Common options:\n"
            "  --most N                So many (1 to 9)\n\n"
            "More options:\n"
            "  -o, --output table|json\n"
            "                          How [default: table]\n"
            "  -h, --help              Print this help message and exit\n");
}

TEST_F(GrammarOfAProgram, NamesValuesInAllVerbs) {
  program_.name_values("NAME", {"--input", "--known"});
  const std::string help = help_text(*program_.grammar().find_verb("send"), "prog send");
  EXPECT_THAT(help, HasSubstr("--input NAME"));
  EXPECT_THAT(help, HasSubstr("--known FILE"));
  EXPECT_FALSE(files({"send", "--input", ""}));
}

TEST_F(GrammarOfAProgram, IsAManualPage) {
  const std::string page = manual_page(program_.grammar(), "prog", "1.0");
  EXPECT_THAT(page, HasSubstr(".SH NAME\nprog \\- tries things\n"));
  EXPECT_THAT(page, HasSubstr(".SS prog get \\fIwhat\\fR\nList things\n"));
  EXPECT_THAT(page, HasSubstr("What (\\fBworkers\\fR, \\fBjobs\\fR)\n"));
  EXPECT_THAT(page, HasSubstr("\\fB\\-o\\fR, \\fB\\-\\-output\\fR \\fBtable\\fR|\\fBjson\\fR\n"
                              "How [table]\n"));
  EXPECT_THAT(page, HasSubstr("\\fB\\-\\-most\\fR \\fIN\\fR\nSo many (1 to 9)\n"));
  EXPECT_THAT(page, HasSubstr(".SS prog send \\fIpictures\\fR ...\nSend \\(gapictures\\(ga\n"));
  EXPECT_THAT(page, HasSubstr("\n\\&.hidden\\efiles\n"));
  EXPECT_THAT(page, HasSubstr(".SS prog harm kill [\\fInode\\fR]\n"));
  EXPECT_THAT(page, Not(HasSubstr("secret")));
}

}  // namespace
}  // namespace hyps
