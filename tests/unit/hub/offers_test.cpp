// Gateways send a frame only when the hub permits it.
#include "services/hub/driver/lag_probe.hpp"
#include "tests/unit/hub/copies.hpp"

namespace hyps::hub {
namespace {

// Three workers that each compute one frame per second.
class Offers : public Copies {
 protected:
  void offer(const std::string& source, std::uint32_t period_ms = 200) {
    w.request(protocol::FrameOffer{kNet, source, period_ms});
  }
  std::vector<std::string> take_permits() {
    std::vector<std::string> sources;
    for (const auto& message : std::exchange(w.to_client, {})) {
      if (const auto* permit = std::get_if<protocol::FramePermit>(&message)) {
        sources.push_back(permit->source);
      }
    }
    return sources;
  }
  void submit(const std::string& source, const std::string& keep = "newest") {
    const std::string job = source + "-" + std::to_string(++submitted_);
    w.step(UserInput{kNet, Blob::copy_of(std::string("image")), job, {}, {}, source, keep});
    jobs_[job] = source;
  }
  // The cameras always have a new frame.
  void watch(
      int cameras, int seconds, const std::function<void()>& each_step = [] {}) {
    for (int i = 0; i < cameras; ++i) offer("camera" + std::to_string(i));
    for (int ms = 0; ms < seconds * 1000; ms += 50) {
      for (const std::string& source : take_permits()) {
        submit(source);
        offer(source);
      }
      each_step();
      pass(50);
    }
  }
  std::map<std::string, int> count(const std::string& state) {
    std::map<std::string, int> by_source;
    for (const auto& [job, source] : jobs_) {
      const auto answers = w.answers(job);
      if (!answers.empty() && answers[0]["state"] == state) ++by_source[source];
    }
    return by_source;
  }

  std::map<std::string, std::string> jobs_;
  int submitted_ = 0;
};

TEST_F(Offers, KeepTheWorkersBusyInEqualSharesAndWasteNoFrame) {
  watch(6, 11);
  EXPECT_THAT(count("done"), testing::SizeIs(6));
  EXPECT_THAT(count("done"), testing::Each(testing::Pair(testing::_, testing::Ge(5))));
  EXPECT_THAT(count("superseded"), testing::IsEmpty());
  EXPECT_LE(jobs_.size(), 36U);
}

TEST_F(Offers, AnUrgentCameraGetsFourSharesUntilItsNoticesStop) {
  w.request(protocol::CameraUrgent{ModelName("unknown"), "camera0"});
  watch(6, 21, [&] { w.request(protocol::CameraUrgent{kNet, "camera0"}); });
  EXPECT_GE(count("done")["camera0"], 2 * count("done")["camera1"]);
  EXPECT_THAT(count("done"), testing::Each(testing::Pair(testing::_, testing::Ge(5))));
  watch(6, 12);
  jobs_.clear();
  watch(6, 11);
  EXPECT_LE(count("done")["camera0"], count("done")["camera1"] + 1);
}

TEST_F(Offers, ShareTheWorkersEquallyWithOtherSources) {
  for (const char* keep : {"newest", "all"}) {
    jobs_.clear();
    int step = 0;
    watch(2, 13, [&] {
      if (step++ % 10 == 0) submit("other", keep);
    });
    EXPECT_THAT(count("done"), testing::SizeIs(3)) << keep;
    EXPECT_THAT(count("done"), testing::Each(testing::Pair(testing::_, testing::Ge(9)))) << keep;
  }
}

TEST_F(Offers, AnUnusedPermitBlocksOthersOnlyBriefly) {
  for (const char* source : {"a", "b", "c", "d"}) offer(source);
  EXPECT_THAT(take_permits(), testing::ElementsAre("a", "b", "c"));
  pass(600);
  EXPECT_THAT(take_permits(), testing::ElementsAre("d"));
}

TEST_F(Offers, AreIgnoredForUnknownModelsAndExpire) {
  w.request(protocol::FrameOffer{ModelName("unknown"), "door", 200});
  offer("not a name");
  EXPECT_THAT(take_permits(), testing::IsEmpty());
  offer("door", 0);
  EXPECT_THAT(take_permits(), testing::ElementsAre("door"));
  pass(16'000);
  EXPECT_THAT(w.state().offers.at(kNet).cameras(), testing::IsEmpty());
}

TEST_F(Offers, TheStatusSaysWhatLimitsTheFrames) {
  EXPECT_FALSE(w.query("status").contains("frames"));
  const auto frames_after = [&](const protocol::CameraReport& report, const Tick& tick) {
    for (int i = 0; i < 100; ++i) w.step(tick);
    w.request(report);
    return w.query("status")["frames"];
  };
  EXPECT_EQ(frames_after({10, 9.5, 0}, {})["limited_by"], "");
  EXPECT_EQ(frames_after({10, 0, 1}, {})["limited_by"], "decoding");
  EXPECT_EQ(frames_after({10, 0, 0}, {Milliseconds(900), false})["limited_by"], "link");
  EXPECT_EQ(frames_after({10, 0, 0}, {Milliseconds(900), true})["limited_by"], "hub");
  watch(6, 14, [&] { w.request(protocol::CameraReport{30, 1, 6}); });
  const auto frames = w.query("status")["frames"];
  EXPECT_EQ(frames["limited_by"], "workers");
  EXPECT_EQ(frames["asked_fps"], 30);
  EXPECT_EQ(frames["reused_fps"], 1);
  EXPECT_NEAR(frames["computed_fps"], 3, 0.31);
  pass(11'000);
  EXPECT_FALSE(w.query("status").contains("frames"));
}

TEST_F(Offers, ACamerasFramesWithoutPermitsAreNotCountedTwice) {
  for (int i = 0; i < 10; ++i) {
    w.request(protocol::CameraReport{2});
    offer("door");
    for (const std::string& source : take_permits()) submit(source);
    pass(500);
    submit("door");
    pass(500);
  }
  EXPECT_EQ(w.query("status")["frames"]["asked_fps"], 2);
}

TEST_F(Offers, ANewCameraIsNoShortageOfWorkers) {
  double asked_fps = 0.5;
  std::set<std::string> limits;
  const auto report = [&] {
    w.request(protocol::CameraReport{asked_fps});
    limits.insert(w.query("status")["frames"].value("limited_by", ""));
  };
  for (int i = 0; i < 6; ++i) {
    report();
    offer("door");
    for (const std::string& source : take_permits()) submit(source);
    pass(2000);
  }
  asked_fps = 2.5;
  watch(6, 14, report);
  EXPECT_THAT(limits, testing::ElementsAre(""));
}

TEST_F(Offers, ALateHubSparesTheSlowestWorker) {
  w.workers.at("w3").compute_us = 2'000'000;
  const auto frames_of_w3 = [&](Milliseconds lag) {
    jobs_.clear();
    watch(6, 20, [&] { w.step(Tick{lag}); });
    const auto frames =
        std::ranges::count_if(jobs_, [&](auto& job) { return worker_of(job.first) == "w3"; });
    pass(5000);
    return frames;
  };
  EXPECT_GE(frames_of_w3(Milliseconds(0)), 9);
  EXPECT_LE(frames_of_w3(Milliseconds(200)), 1) << "it is tried again only every 30 s";
  EXPECT_GE(frames_of_w3(Milliseconds(100)), 9);
}

TEST(FrameLoad, ALateHubRecoversOnlyWhenItsLagIsSmall) {
  FrameLoad load;
  Milliseconds now{0};
  const auto is_late_after = [&](int lag_ms) {
    for (int i = 0; i < 10; ++i)
      load.tick(0, true, Milliseconds(lag_ms), now += Milliseconds(1000));
    return load.is_hub_late(now);
  };
  EXPECT_FALSE(is_late_after(100));
  EXPECT_TRUE(is_late_after(200));
  EXPECT_TRUE(is_late_after(100));
  EXPECT_FALSE(is_late_after(20));
}

TEST_F(Offers, AWorkerGetsNoFramesWhileDecodersNeedAllOfItsCores) {
  const auto cores = w.state().workers.at(WorkerId("w3")).info.cores;
  w.request(protocol::CameraReport{30, 0, cores, cores, WorkerId("w3")});
  watch(6, 5);
  EXPECT_THAT(count("done"), testing::SizeIs(6));
  for (const auto& [job, source] : jobs_) EXPECT_NE(worker_of(job), "w3") << job;
}

TEST_F(Offers, UnchangedRecordsAreNotSentAgain) {
  const std::string revision = w.query("records")["revision"];
  EXPECT_FALSE(w.query("records", revision).contains("records"));
  w.to_client.clear();
  w.request(protocol::PutRecord{1, "camera/door", "{}"});
  EXPECT_THAT(w.to_client, testing::Contains(protocol::Message(protocol::RecordsChanged{})));
  EXPECT_EQ(w.query("records", revision)["records"]["camera/door"], "{}");
}

TEST(OfferQueue, PrefersTheFresherOfTwoKeyFrames) {
  OfferQueue queue;
  queue.add({}, {kNet, "a", 2000}, Milliseconds(0));
  queue.add({}, {kNet, "b", 2000}, Milliseconds(1000));
  for (const auto& [ms, source] : {std::pair{1100, "b"}, {2100, "a"}}) {
    OfferQueue copy = queue;
    EXPECT_EQ(copy.permit([](auto&) { return true; }, false, Milliseconds(ms))->first, source);
  }
}

struct Recorder : bus::Outlet {
  Status publish(bus::Message message) override {
    payloads.emplace_back(message.payload.text());
    is_expendable = message.is_expendable;
    return {};
  }
  Status send(std::string /*topic*/, bus::Source /*source*/) override { return {}; }
  void wake() override {}
  std::vector<std::string> payloads;
  bool is_expendable = false;
};

TEST(Outgoing, AFrameThatMayWaitLeavesWithTheNextOneOrAfterASecond) {
  using enum Outgoing::Urgency;
  Recorder recorder;
  Outgoing outgoing(recorder, {});
  const auto send = [&](int ms, const char* text, Outgoing::Urgency urgency) {
    outgoing.add_frame({bus::Role::worker, "w1"}, Blob::copy_of(std::string_view(text)), urgency);
    outgoing.leave(Milliseconds(ms), {});
    return std::exchange(recorder.payloads, {});
  };
  EXPECT_THAT(send(0, "forget", may_wait), testing::IsEmpty());
  const auto parcel = send(500, "run", normal);
  ASSERT_EQ(parcel.size(), 1U);
  EXPECT_LT(parcel[0].find("forget"), parcel[0].find("run"));
  EXPECT_FALSE(recorder.is_expendable);
  EXPECT_THAT(send(600, "permit", expendable), testing::ElementsAre("permit"));
  EXPECT_TRUE(recorder.is_expendable);
  EXPECT_THAT(send(600, "forget", may_wait), testing::IsEmpty());
  EXPECT_THAT(send(1599, "forget", may_wait), testing::IsEmpty());
  EXPECT_THAT(send(1600, "forget", may_wait), testing::SizeIs(1));
}

TEST(Outgoing, EventsOfFramesWaitBrieflyButPrecedeTheResult) {
  Recorder recorder;
  Outgoing outgoing(recorder, {});
  const auto publish = [&](int ms, const char* text, bool is_event) {
    outgoing.add({.topic = is_event ? "events" : "output",
                  .payload = text,
                  .is_line = is_event,
                  .may_wait = is_event});
    outgoing.leave(Milliseconds(ms), {});
    return std::exchange(recorder.payloads, {});
  };
  EXPECT_THAT(publish(1000, "a", true), testing::ElementsAre("a"));
  EXPECT_THAT(publish(1010, "b", true), testing::IsEmpty());
  EXPECT_THAT(publish(1020, "result", false), testing::ElementsAre("b", "result"));
  EXPECT_THAT(publish(1030, "c", true), testing::IsEmpty());
  EXPECT_THAT(publish(1300, "d", true), testing::ElementsAre("c\nd"));
}

TEST(Credits, TheRoundTripGrowsWhileAWorkerWaitsForItsFrames) {
  Credits credits;
  Milliseconds now{0};
  const auto run_frames = [&](int queued_ms, int idle_ms, int jitter_ms = 0) {
    for (int i = 0; i < 100; ++i, jitter_ms = -jitter_ms) {
      credits.take({{}, 100, now, true, now - Milliseconds(queued_ms)}, false);
      credits.computed({}, 100, now += Milliseconds(100 + idle_ms + jitter_ms));
      credits.give_back({});
    }
    return credits.round_trip_ms();
  };
  EXPECT_NEAR(run_frames(40, 160), 200, 1);
  EXPECT_LT(run_frames(200, 0), 20);
  // Results that arrive irregularly do not mean that the worker is idle.
  EXPECT_LT(run_frames(500, 1, 60), 40);
}

TEST(CostModel, AWorkerThatIsSlowAtCameraFramesIsTriedAgainSoon) {
  for (const bool is_frame : {false, true}) {
    CostModel costs(diamond_plan().partitions);
    const planning::Device slow{.id = WorkerId("w2"), .gflops = 10};
    costs.add_compute(1, {.id = WorkerId("w1"), .gflops = 10}, 100, {}, is_frame);
    for (int i = 0; i < 5; ++i) costs.add_compute(1, slow, 900, {}, is_frame);
    EXPECT_EQ(costs.compute_ms(1, slow, Milliseconds(5000)) < 200, is_frame);
  }
}

TEST(LagProbe, CountsAnUnansweredProbeOnlyIfTheBrokerReturnsProbes) {
  using namespace std::chrono_literals;
  LagProbe probe;
  const auto lost = probe.send(10s);
  EXPECT_TRUE(lost);
  EXPECT_FALSE(probe.send(10500ms));
  const std::string second = probe.send(11s).value_or("");
  EXPECT_EQ(probe.lag(11s), 0s);
  probe.receive(second, 11020ms);
  EXPECT_EQ(probe.lag(11500ms), 20ms);
  for (const auto now : {12s, 13s, 14s}) (void)probe.send(now);
  probe.receive("another hub's", 14s);
  EXPECT_EQ(probe.lag(14500ms), 2500ms);
  EXPECT_EQ(probe.lag(20s), 0s) << "an idle hub sends no probes";
}

}  // namespace
}  // namespace hyps::hub
