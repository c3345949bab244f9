// Managers are told how large the pictures are that models are sent.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "services/hub/models/snapshots.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

class SizesOfPictures : public testing::Test {
 protected:
  SizesOfPictures() {
    w.add_worker("w1", true);
    w.deploy();
  }
  void ask(std::size_t bytes) {
    const std::string job = "j" + std::to_string(jobs_++);
    w.step(UserInput{ModelName("net"), Blob::of(std::string(bytes, 'p')), job, {}, "", ""});
    w.settle();
    w.advance(1000);
    w.run_dry();
  }
  std::uint64_t told() {
    w.from_manager(protocol::ServiceHello{"m1"});
    return w.snapshot().reports.at(0).picture_bytes;
  }

  World w{counted_config()};

 private:
  int jobs_ = 0;
};

TEST_F(SizesOfPictures, AreToldWhenTheyHaveChanged) {
  EXPECT_EQ(told(), 0U);
  ask(1000);
  EXPECT_EQ(w.snapshot().reports.at(0).picture_bytes, 1000U);
  w.to_manager.clear();
  for (const std::size_t bytes : {1200, 800, 1300}) ask(bytes);
  EXPECT_EQ(told(), 1000U);
  ask(30'000);
  EXPECT_EQ(told(), 2829U) << "one picture is not all";
  for (int i = 0; i < 50; ++i) ask(30'000);
  EXPECT_GT(told(), 19'000U);
}

TEST_F(SizesOfPictures, GoWithTheirModel) {
  ask(1000);
  w.request(protocol::Remove{1, ModelName("net")});
  w.run_dry();
  w.deploy();
  EXPECT_EQ(told(), 0U);
}

}  // namespace
}  // namespace hyps::hub
