// What a parent's partition becomes in the own cluster.
#include "tests/unit/group/world.hpp"

namespace hyps::group::testing {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

TEST(GroupModels, APartitionIsLoadedWhenItsModelIsReady) {
  World world;
  world.load();
  EXPECT_THAT(world.uploads, ElementsAre(kModel));
  world.step(Uploaded{kModel, {{"model.onnx", 10, {1, 2}}}});
  ASSERT_THAT(world.deploys, SizeIs(1));
  EXPECT_EQ(world.deploys[0].model, kModel);
  world.wait(5000);
  EXPECT_THAT(world.told, IsEmpty()) << "it is being planned";
  world.models[kModel.text] = {"waiting", "waits for workers", "workers"};
  world.wait(1000);
  EXPECT_THAT(world.told, IsEmpty()) << "it is being placed";
  world.models[kModel.text] = {"ready", ""};
  world.wait(300);
  const auto loaded = world.told_of<worker::Loaded>();
  ASSERT_THAT(loaded, SizeIs(1));
  EXPECT_EQ(loaded[0].serial, kSerial);
  EXPECT_EQ(loaded[0].needs.streamable, 4096U) << "else it would have to go for others";
}

TEST(GroupModels, OneThatIsThereFromAFormerLifeIsNotUploaded) {
  World world;
  world.models[kModel.text] = {"ready", ""};
  world.load();
  EXPECT_THAT(world.told_of<worker::Loaded>(), SizeIs(1));
  EXPECT_THAT(world.uploads, IsEmpty());
}

TEST(GroupModels, WhatFitsNowhereIsSaidAndFoundWhenItFits) {
  World world;
  world.models[kModel.text] = {"waiting", "it fits nowhere: buy more"};
  world.load();
  world.wait(4000);
  const auto failed = world.told_of<worker::LoadFailed>();
  ASSERT_THAT(failed, SizeIs(1));
  EXPECT_THAT(failed[0].message, HasSubstr("buy more"));
  world.models[kModel.text] = {"ready", ""};
  world.load();
  EXPECT_THAT(world.told_of<worker::Loaded>(), SizeIs(1));
}

TEST(GroupModels, OneThatFailedIsTriedAnew) {
  World world;
  world.models[kModel.text] = {"failed", "no such operator"};
  world.load();
  ASSERT_THAT(world.told_of<worker::LoadFailed>(), SizeIs(1));
  EXPECT_THAT(world.models, IsEmpty());
  world.load();
  EXPECT_THAT(world.uploads, SizeIs(1));
}

TEST(GroupModels, OneThatNobodyWantsAnyMoreIsRemoved) {
  World world;
  world.load_whole();
  world.models["mine"] = {"ready", ""};
  world.models["part-old"] = {"ready", ""};
  world.step(worker::Unload{kSerial});
  EXPECT_FALSE(world.models.contains(kModel.text));
  world.wait(50'000);
  EXPECT_TRUE(world.models.contains("part-old")) << "somebody may ask for it yet";
  world.wait(20'000);
  EXPECT_FALSE(world.models.contains("part-old"));
  EXPECT_TRUE(world.models.contains("mine")) << "a user's";
}

TEST(GroupModels, OneThatALostHubHasForgottenIsDeployedAgain) {
  World world;
  world.load_whole();
  world.models.clear();
  world.wait(6000);
  ASSERT_THAT(world.deploys, SizeIs(2));
  EXPECT_THAT(world.uploads, SizeIs(1));
  world.models.clear();
  world.refuse(world.deploys[1].request, ErrorKind::not_found);  // nor has it the files
  world.wait(6000);
  EXPECT_THAT(world.uploads, SizeIs(2));
}

TEST(GroupModels, ARepeatedDeploymentHasTheSameSettings) {
  World world;
  world.load();
  world.step(Uploaded{kModel, {{"model.onnx", 10, {1, 2}}}, R"({"any_zone":true})"});
  world.models.clear();
  world.wait(6000);
  ASSERT_GT(world.deploys.size(), 1U);
  EXPECT_EQ(world.deploys.back().spec, R"({"any_zone":true})");
}

TEST(GroupModels, AFeatureMapThatIsNoPictureInSizeIsRefused) {
  World world;
  bundle::Manifest large = manifest();
  large.inputs[0].shape = {1, 64, 1024, 1024};
  world.step(Load{kSerial, kModel, large});
  const auto failed = world.told_of<worker::LoadFailed>();
  ASSERT_THAT(failed, SizeIs(1));
  EXPECT_THAT(failed[0].message, HasSubstr("256.0 MB"));
}

}  // namespace
}  // namespace hyps::group::testing
