#include "common/cluster/protocol/failure.hpp"

#include <gmock/gmock.h>

#include "common/base/text.hpp"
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

}  // namespace
}  // namespace hyps::protocol
