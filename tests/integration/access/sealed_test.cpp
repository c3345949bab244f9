// What a broker learns that writes down all that passes, and what it can do with it.
#include "tests/integration/access/ear.hpp"
#include "tests/integration/access/guarded_cluster.hpp"

namespace hyps::test {
namespace {

using testing::HasSubstr;

class SealedCluster : public GuardedCluster {
 protected:
  void SetUp() override {
    guarded_.issue("ear", {"--as", "hub"});
    start_all();
    ear_ = std::make_unique<Ear>(guarded_.people(), guarded_.certificate("ear"));
    deploy();
  }
  void expect_answer() {
    const Outcome answer = hyps("operator", {"infer", "--model", "shapes", star_});
    EXPECT_EQ(answer.code, 0) << answer.errors << text_of(log("hub"));
    EXPECT_THAT(answer.output, HasSubstr("star"));
  }
  std::unique_ptr<Ear> ear_;
};

// Bytes from the middle of a file, where pictures and weights are.
std::string middle_of(const std::string& file) {
  const std::string text = text_of(file);
  return text.substr(text.size() / 2, 24);
}

TEST_F(SealedCluster, TellsTheBrokerNeitherPicturesNorWeightsNorFeatureMaps) {
  expect_answer();
  std::size_t bytes = 0;
  for (const bus::Message& packet : ear_->sealed()) {
    bytes += packet.payload.size();
    EXPECT_TRUE(is_sealed(packet)) << packet.topic;
  }
  EXPECT_GT(bytes, 3 * std::filesystem::file_size(source("models/shapes.onnx")))
      << "the model went to hub, manager and worker";
  const std::string weights = middle_of(source("models/shapes.onnx"));
  const std::string picture = middle_of(star_);
  for (const bus::Message& packet : ear_->heard()) {
    EXPECT_EQ(packet.payload.text().find(weights), std::string::npos) << packet.topic;
    EXPECT_EQ(packet.payload.text().find(picture), std::string::npos) << packet.topic;
  }
}

TEST_F(SealedCluster, TakesNothingThatIsSaidAgainOrChangedAndGoesOn) {
  expect_answer();
  for (const bus::Message& packet : ear_->sealed()) {
    ear_->say(packet.topic, packet.payload);
    std::string changed(packet.payload.text());
    if (!changed.starts_with("HYPX")) continue;
    changed[20] = '\1';  // as if it were a later one
    ear_->say(packet.topic, Blob::of(changed));
  }
  ear_->say("hyps/w/worker-1/out", Blob::copy_of(std::string_view("HYPS, and no seal")));
  expect_answer();
  for (const char* name : {"hub", "worker-1"}) {
    EXPECT_THAT(text_of(log(name)), HasSubstr("replayed packet")) << name;
    EXPECT_THAT(text_of(log(name)), HasSubstr("failed authentication")) << name;
  }
}

}  // namespace
}  // namespace hyps::test
