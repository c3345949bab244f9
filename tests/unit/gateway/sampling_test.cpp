// Which frames a camera decodes, sends and reuses.
#include <gmock/gmock.h>

#include "common/base/random.hpp"
#include "services/gateway/cameras/decode_budget.hpp"
#include "services/gateway/cameras/sampler.hpp"

namespace hyps::gateway {
namespace {

using namespace std::chrono_literals;

// Grey noise, with a white square whose left edge is at `x`.
video::Frame scene(int x, int side = 40) {
  static Random random(1);
  image::YuvImage image{.width = 640, .height = 360, .bytes = {}};
  std::string bytes(image.size(), '\0');
  for (char& byte : bytes) byte = static_cast<char>(90 + random.below(30));
  for (int y = 100; y < 100 + side; ++y) std::fill_n(bytes.begin() + y * 640 + x, side, '\xeb');
  image.bytes = Blob::of(std::move(bytes));
  return {image};
}

Camera gated_camera() {
  Camera camera;
  camera.motion = true;
  return camera;
}

bool moves(const Camera& camera, const video::Frame& before, const video::Frame& after) {
  return has_changed(camera, thumbnail_of(before.image), thumbnail_of(after.image));
}

TEST(Motion, IgnoresNoiseAndFollowsTheSensitivityAndTheZones) {
  Camera camera = gated_camera();
  EXPECT_FALSE(moves(camera, scene(0), scene(0)));
  EXPECT_TRUE(moves(camera, scene(0), scene(12)));
  EXPECT_FALSE(moves(camera, scene(0, 6), scene(300, 6)));
  camera.sensitivity = 0.8;
  EXPECT_TRUE(moves(camera, scene(0, 6), scene(300, 6)));
  ASSERT_TRUE(tracking::add_zone(camera.zones, "right=0.5,0,1,0,1,1,0.5,1"));
  EXPECT_FALSE(moves(camera, scene(0), scene(100)));
  EXPECT_TRUE(moves(camera, scene(0), scene(400)));
  EXPECT_TRUE(moves(camera, scene(0), {{1, 1, false, Blob::of(std::string(3, 'x'))}}));
}

TEST(Motion, IgnoresMasksAndAdaptsToTheDark) {
  Camera camera = gated_camera();
  const auto dimmed = [](video::Frame frame) {
    std::string bytes(frame.image.bytes.text());
    for (char& byte : bytes) byte = static_cast<char>(static_cast<std::uint8_t>(byte) / 10);
    frame.image.bytes = Blob::of(std::move(bytes));
    return frame;
  };
  EXPECT_FALSE(moves(camera, dimmed(scene(0)), dimmed(scene(0))));
  EXPECT_TRUE(moves(camera, dimmed(scene(0)), dimmed(scene(40)))) << "by 13 grey levels";
  ASSERT_TRUE(tracking::add_zone(camera.masks, "bush=0,0,0.5,0,0.5,1,0,1"));
  EXPECT_FALSE(moves(camera, scene(0), scene(100)));
  EXPECT_TRUE(moves(camera, scene(0), scene(400)));
}

class Sampling : public testing::Test {
 protected:
  Sampler::Effects show(int x, Sampler::Hub hub = Sampler::Hub::reachable) {
    return sampler_.on_frame(scene(x), hub, now_ += 200ms);
  }
  JobId send(int x) {
    EXPECT_TRUE(show(x).offer);
    return sampler_.on_permit(now_).submit.value_or(Sampler::Sent()).job;
  }
  void end(const JobId& job, const char* state) {
    sampler_.on_outcome(job, enum_named<protocol::JobState>(state), now_);
  }

  Sampler sampler_{gated_camera(), "job"};
  Milliseconds now_ = 1h;
};

TEST_F(Sampling, OffersOnceAndSendsNothingWithoutAPermit) {
  EXPECT_FALSE(sampler_.on_permit(now_).submit);
  int offers = 0;
  for (int i = 0; i < 30; ++i) {
    const Sampler::Effects effects = show(i * 10);
    EXPECT_FALSE(effects.submit);
    offers += effects.offer ? 1 : 0;
  }
  EXPECT_EQ(offers, 2) << "an offer is repeated after five seconds";
  EXPECT_TRUE(sampler_.on_permit(now_).submit);
  EXPECT_FALSE(sampler_.on_permit(now_).submit);
  EXPECT_FALSE(show(500, Sampler::Hub::unreachable).offer);
}

TEST_F(Sampling, APromptPermitOfAnIdleClusterLastsASecondWhileResultsKeepUp) {
  int x = 0;
  const auto frames_after_permit = [&](Milliseconds delay, double idle_share, const char* state) {
    EXPECT_TRUE(show(x += 20).offer);
    int frames = 0;
    for (auto sent = sampler_.on_permit(now_ + delay, idle_share).submit; sent; ++frames) {
      if (state != nullptr) end(sent->job, state);
      sent = show(x += 20).submit;
    }
    sampler_.reset();
    return frames;
  };
  EXPECT_EQ(frames_after_permit(0ms, 0.5, "done"), 5);
  EXPECT_EQ(frames_after_permit(100ms, 0.5, "done"), 1);
  EXPECT_EQ(frames_after_permit(0ms, 0.1, "done"), 1);
  EXPECT_EQ(frames_after_permit(0ms, 0.5, "superseded"), 1);
  EXPECT_EQ(frames_after_permit(0ms, 0.5, nullptr), 1);
}

TEST_F(Sampling, ACameraThatNeedsFramesIsUrgentOncePerSecond) {
  const auto is_urgent = [&](Milliseconds now, bool is_needed) {
    return sampler_.on_frame(scene(0), Sampler::Hub::reachable, now, is_needed).is_urgent;
  };
  EXPECT_FALSE(is_urgent(1000ms, false));
  EXPECT_TRUE(is_urgent(1200ms, true));
  EXPECT_FALSE(is_urgent(2000ms, true));
  EXPECT_TRUE(is_urgent(2200ms, true));
}

TEST_F(Sampling, AStillSceneIsReusedAndRefreshed) {
  end(send(0), "done");
  int reused = 0;
  int computed = 0;
  for (int i = 0; i < 150; ++i) {
    reused += show(0).reuse ? 1 : 0;
    if (const auto sent = sampler_.on_permit(now_).submit) {
      ++computed;
      EXPECT_TRUE(show(0).reuse) << "also while the refresh is computed";
      end(sent->job, "done");
    }
  }
  EXPECT_EQ(computed, 4);
  EXPECT_EQ(reused, 146);
}

TEST_F(Sampling, AChangeCountsAsSeenOnlyWhenItHasAResult) {
  end(send(0), "done");
  const JobId lost = send(100);
  EXPECT_FALSE(show(100).is_wanted);
  EXPECT_FALSE(show(100).reuse) << "the latest result shows the old scene";
  end(lost, "superseded");
  end(send(100), "failed");
  send(100);
  sampler_.reset();
  end(send(100), "done");
  EXPECT_TRUE(show(100).reuse);
}

class Budget : public testing::Test {
 protected:
  struct Stream {
    double speed = 1;       // Of its timestamps, against our clock.
    bool is_idle = true;    // What a probe of the decoder finds.
    int send_every = 1;     // The cluster takes one in this many frames.
    double idle_share = 0;  // How much spare time the workers have.
    double mean_fps = 0;    // The rate of the average camera.
    int key_every = 10;     // Frames.
  };
  // Five frames per second, and a key frame every two seconds. Returns the seconds until the
  // decoder has to restart.
  int play(int seconds, const Stream& stream) {
    budget_.start();
    for (int i = 0; i < seconds * 5; ++i) {
      now_ += 200ms;
      budget_.on_frame({{}, i * 0.2 * stream.speed, i / stream.key_every}, true, i * 0.006, now_);
      if (i % stream.send_every == 0) budget_.on_submit();
      budget_.on_permit(stream.idle_share, stream.mean_fps);
      for (int probe = 0; probe < 2 && budget_.is_lagging(); ++probe) {
        budget_.on_probe(stream.is_idle, now_);
      }
      if (budget_.needs_restart()) return i / 5;
    }
    return seconds;
  }

  DecodeBudget budget_;
  Milliseconds now_ = 1h;
};

TEST_F(Budget, DecodesEverythingWhileTheClusterTakesMoreThanTheKeyFrames) {
  EXPECT_EQ(play(100, {.send_every = 7}), 100);
  EXPECT_NEAR(budget_.cost(), 30, 1);
}

TEST_F(Budget, ASlowDecoderSkipsInTwoStepsButASlowClockDoesNot) {
  EXPECT_EQ(play(100, {.speed = 0.5}), 100);
  for (const auto next : {Decoding::reference_frames, Decoding::decoder_is_slow}) {
    EXPECT_EQ(play(100, {.speed = 0.5, .is_idle = false}), 4);
    EXPECT_EQ(budget_.decoding(), next);
  }
  for (const auto next : {Decoding::reference_frames, Decoding::all_frames}) {
    EXPECT_EQ(play(100, {.idle_share = 1}), 60);
    EXPECT_EQ(budget_.decoding(), next);
  }
}

TEST_F(Budget, WrongTimestampsChangeNeitherTheCostNorTheBacklog) {
  for (const double speed : {0.0, 90.0}) {
    EXPECT_EQ(play(100, {.speed = speed}), 100);
    EXPECT_NEAR(budget_.cost(), 30, 1);
    EXPECT_EQ(budget_.backlog(now_), 0ms);
  }
  EXPECT_EQ(play(3, {.speed = 0.5, .is_idle = false}), 3);
  EXPECT_EQ(budget_.backlog(now_), 1400ms);
}

TEST_F(Budget, KeepsPaceWithTheOtherCamerasAndWaitsForItsTurn) {
  EXPECT_EQ(play(185, {.send_every = 25, .mean_fps = 0.6}), 185);
  EXPECT_EQ(play(100, {.send_every = 10, .mean_fps = 0.5}), 60);
  EXPECT_EQ(play(185, {.mean_fps = 0.6}), 185);
  EXPECT_EQ(play(100, {.mean_fps = 0.65}), 60);
  EXPECT_EQ(budget_.decoding(), Decoding::all_frames);
}

TEST_F(Budget, ChangesInTheFirstWindowIfItClearlyShouldUnlessKeyFramesAreRare) {
  EXPECT_EQ(play(100, {.send_every = 200, .key_every = 100}), 100);
  EXPECT_EQ(play(100, {.send_every = 13, .mean_fps = 0.38}), 10);
}

TEST_F(Budget, IdleWorkersAreNoReasonToRecoverWhileKeyFramesAreRefused) {
  EXPECT_EQ(play(100, {.send_every = 25}), 10);
  EXPECT_EQ(play(100, {.send_every = 2, .idle_share = 0.5}), 100);
  EXPECT_EQ(play(100, {.idle_share = 0.5}), 10);
  EXPECT_EQ(budget_.decoding(), Decoding::all_frames);
}

TEST_F(Budget, ASlowDecoderOfABusyClusterRestartsOnlyOnce) {
  EXPECT_EQ(play(100, {.speed = 0.5, .is_idle = false, .send_every = 25, .mean_fps = 0.2}), 4);
  EXPECT_EQ(budget_.decoding(), Decoding::cluster_is_busy);
}

TEST_F(Budget, RecoversWhenWorkersHaveTimeAndBacksOffIfThatFails) {
  EXPECT_EQ(play(100, {.send_every = 25}), 10);
  EXPECT_EQ(budget_.decoding(), Decoding::cluster_is_busy);
  EXPECT_EQ(play(100, {.idle_share = 0.2}), 100);
  for (const int pause : {10, 20, 40}) {
    EXPECT_EQ(play(100, {.idle_share = 0.5}), pause);
    EXPECT_EQ(play(100, {.send_every = 25}), 10);
  }
}

}  // namespace
}  // namespace hyps::gateway
