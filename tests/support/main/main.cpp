// The entry point of every test program.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>

namespace {

// Some tests start a test program. If that program inherited the shard, it would silently omit
// tests. GoogleTest has already selected this process's tests when it sets up an environment.
class UnshardedChildren : public testing::Environment {
  void SetUp() override {
    ::unsetenv("GTEST_TOTAL_SHARDS");  // NOLINT(concurrency-mt-unsafe)
    ::unsetenv("GTEST_SHARD_INDEX");   // NOLINT(concurrency-mt-unsafe)
  }
};

}  // namespace

int main(int argc, char** argv) {
  testing::InitGoogleMock(&argc, argv);
  testing::AddGlobalTestEnvironment(new UnshardedChildren);
  return RUN_ALL_TESTS();
}
