#include "common/cluster/protocol/failure.hpp"

#include <gmock/gmock.h>

#include "common/base/text.hpp"
#include "common/cluster/protocol/compat.hpp"
#include "common/cluster/protocol/legacy_texts.hpp"
#include "tests/support/paths/paths.hpp"

namespace hyps::protocol {
namespace {

TEST(FailureKinds, AreInTheOrderOfTheirCodesAndAsDocumented) {
  const auto manual = read_text_file(hyps::test::source_dir() / "docs/API.md", 1U << 20U);
  ASSERT_TRUE(manual);
  for (const FailureKind& kind : std::span(kFailureKinds).subspan(1)) {
    EXPECT_EQ(enum_named<FailureCode>(kind.name), kind.code);
    EXPECT_THAT(*manual, testing::HasSubstr(
                             std::string("| `") + kind.name + "` | `" + enum_name(kind.culprit) +
                             (kind.is(FailureKind::kRetryable) ? "` | yes |" : "` | no |")));
  }
  EXPECT_EQ(enum_named<FailureCode>("of_a_later_release"), FailureCode::none);
}

TEST(LegacyTexts, AWorkersFailureKeepsItsKindWithoutTheCode) {
  using enum FailureCode;
  for (const auto& [code, text] : {std::pair(task_failed, "NaN or infinite"),
                                   {bad_input, "cancelled"},
                                   {no_memory, "it needs 9.0 MB to be decoded"},
                                   {not_finite, "NaN or infinite"}}) {
    const TaskFailure failure{{}, 1, code, text};
    EXPECT_EQ(upgraded(downgraded(failure)), failure);
  }
}

TEST(LegacyTexts, AHeartbeatListsItsProblems) {
  const auto problems = problems_in(
      "under-voltage: use a stronger power supply; m@1/v01 cannot be fetched: cannot write /a/b; "
      "it is full; m@1/v02 needs 9 MB; and 2 more");
  EXPECT_THAT(problems,
              testing::ElementsAre(
                  testing::Field(&WorkerProblem::code, ProblemCode::under_voltage),
                  WorkerProblem{ProblemCode::cannot_fetch, "cannot be fetched: cannot write /a/b",
                                PlanId("m@1"), PartitionName("v01")},
                  WorkerProblem{ProblemCode::cannot_hold, "needs 9 MB", PlanId("m@1"),
                                PartitionName("v02")}));
}

}  // namespace
}  // namespace hyps::protocol
