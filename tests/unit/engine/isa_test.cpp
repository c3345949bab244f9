// Other instruction sets choose other implementations and layouts (gemm on plain maps among them,
// as on 64-bit ARM). oneDNN fixes its choice once in a process, so each gets a process of its own;
// and so does the other library, with all tests.
#include <gtest/gtest.h>

#include <cstdlib>
#include <string>

#include "tests/support/paths/paths.hpp"

namespace hyps::engine::test {
namespace {

class OtherIsa : public testing::TestWithParam<const char*> {};

TEST_P(OtherIsa, MatchesTheReferenceAndKeepsBitsForAnyThreads) {
  // Brief output omits the name of a skipped test, which the report of skips needs.
  const std::string command =
      std::string("ONEDNN_MAX_CPU_ISA=") + GetParam() + " '" + hyps::test::bin_dir().string() +
      "/unit_engine' --gtest_filter='Bits.*:Determinism.*:Conv.*:"
      "MatMul.*:Affine.*:Native.*:Softmax.*:Joins.*:Int8.*:Zoo/*Threads*/resnet18:Zoo/*Threads*/"
      "mobilenet_v2'";
  EXPECT_EQ(std::system(command.c_str()), 0) << command;  // NOLINT(concurrency-mt-unsafe)
}

#if defined(__x86_64__)
INSTANTIATE_TEST_SUITE_P(Isa, OtherIsa, testing::Values("AVX2", "SSE41"));
#endif

TEST(OtherKernels, PassTheSameTests) {
#if defined(__x86_64__)
  const std::string other = "xnnpack";
  const std::string not_for_it;
#else
  const std::string other = "onednn";
  // It has only scalar forms there, and large networks would take an hour, emulated.
  const std::string not_for_it = ":RepeatedOperand*:*Zoo*";
#endif
  const std::string filter = GTEST_FLAG_GET(filter);
  const auto minus = filter.find('-');
  const std::string left_out = minus == std::string::npos ? "" : ":" + filter.substr(minus + 1);
  const std::string command = "HYPS_ENGINE=" + other + " '" + hyps::test::bin_dir().string() +
                              "/unit_engine' --gtest_brief=1 --gtest_filter='-Isa*:Other*:Bits*" +
                              not_for_it + left_out + "'";
  EXPECT_EQ(std::system(command.c_str()), 0) << command;  // NOLINT(concurrency-mt-unsafe)
}
GTEST_ALLOW_UNINSTANTIATED_PARAMETERIZED_TEST(OtherIsa);

}  // namespace
}  // namespace hyps::engine::test
