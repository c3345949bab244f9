// Transitions check their preconditions, and a violation restarts the hub without a loop.
#include <gmock/gmock.h>

#include "services/hub/storage/keys.hpp"
#include "world.hpp"

namespace hyps::hub {
namespace {

using testing::HasSubstr;

// A job of the diamond plan, without any rules around it.
class Transitions : public testing::Test {
 protected:
  static PlanState make_plan() {
    protocol::ModelRecord record;
    record.plan_json = partition::to_json(diamond_plan());
    return make_plan_state(record).value();
  }
  Job& add_job(bool is_durable = true) {
    JobRecord record;
    record.summary.id = id;
    record.summary.is_promised = false;
    record.summary.is_durable = is_durable;
    store(partition::kImageTensor);
    return jobs.add(std::move(record), {});
  }
  Job& running_job() {
    Job& job = add_job();
    jobs.enqueue(job);
    jobs.start(job, plan);
    return job;
  }
  void store(const std::string& tensor) { tensors.put(id, {{tensor, 1, {}}}); }
  static Attempt attempt(const char* worker) {
    return {.worker = WorkerId(worker), .done = protocol::TaskDone()};
  }

  const JobId id{"job"};
  const Maker maker{WorkerId("w1")};
  const PlanState plan = make_plan();
  TensorTable tensors;
  JobTable jobs{tensors};
};

TEST_F(Transitions, ATaskIsCountedWhileItIsStored) {
  Job& job = running_job();
  Task& ingest = job.task(0);
  ingest.become_dispatched(attempt("w1"));
  ingest.become_storing(maker);
  store("x");
  ingest.become_stored();
  EXPECT_EQ(job.summary().stored, 1);
  EXPECT_TRUE(job.task(1).is_ready());
  tensors.erase(id, "x");
  ingest.reset();
  EXPECT_EQ(job.summary().stored, 0);
}

TEST_F(Transitions, ATaskCannotSkipAState) {
  Task& ingest = running_job().task(0);
  EXPECT_THROW(ingest.become_storing(maker), InvariantViolation);
  EXPECT_THROW(ingest.become_stored(), InvariantViolation);
  EXPECT_THROW(ingest.become_voting(), InvariantViolation) << "it has no replicas";
  EXPECT_THROW(ingest.unchain(), InvariantViolation);
}

TEST_F(Transitions, ATaskNeedsItsInputs) {
  EXPECT_THROW(running_job().task(1).become_dispatched(attempt("w1")), InvariantViolation);
}

TEST_F(Transitions, ATaskHasAtMostTwoWorkers) {
  Task& ingest = running_job().task(0);
  ingest.become_dispatched(attempt("w1"));
  EXPECT_THROW(ingest.become_dispatched(attempt("w1")), InvariantViolation);
  ingest.become_dispatched(attempt("w2"));
  EXPECT_THROW(ingest.become_dispatched(attempt("w3")), InvariantViolation);
}

TEST_F(Transitions, ATaskIsNotStoredWithoutItsOutputs) {
  Task& ingest = running_job().task(0);
  ingest.become_dispatched(attempt("w1"));
  ingest.become_storing(maker);
  EXPECT_THROW(ingest.become_stored(), InvariantViolation);
}

TEST_F(Transitions, AJobDoesNotStartBeforeItIsWritten) {
  Job& job = add_job();
  EXPECT_THROW(job.promise(), InvariantViolation);
  EXPECT_THROW(jobs.start(job, plan), InvariantViolation);
}

TEST_F(Transitions, AJobKeepsItsPlanWhileAWorkerHasATask) {
  Job& job = running_job();
  job.task(0).become_dispatched(attempt("w1"));
  EXPECT_THROW(jobs.start(job, plan), InvariantViolation);
  EXPECT_THROW(jobs.enqueue(job), InvariantViolation);
}

TEST_F(Transitions, AJobHasOneOutcome) {
  Job& job = running_job();
  EXPECT_THROW(job.set_answer("{}"), InvariantViolation);
  jobs.close(job, {FailureCode::cancelled, "an error"}, {}, {});
  job.set_answer("{}");
  EXPECT_THROW(job.set_answer("{}"), InvariantViolation);
  EXPECT_THROW(jobs.close(job, {}, {}, {}), InvariantViolation);
  EXPECT_EQ(jobs.finish(job).summary.state, JobState::failed);
}

TEST_F(Transitions, OnlyADurableJobHasARecordToSave) {
  for (const bool is_durable : {true, false}) {
    Job& job = add_job(is_durable);
    job.add_event({.event = protocol::EventKind::vote}, {}, 10);
    EXPECT_EQ(jobs.take_unsaved().contains(id), is_durable);
    jobs.remove(job);
  }
}

class Violations : public testing::Test {
 protected:
  void SetUp() override {
#ifndef NDEBUG
    GTEST_SKIP() << "a hub with assertions aborts at the wrong state; the release build runs this";
#endif
    w.add_worker("w1", true);
    w.deploy();
  }
  void send(const std::string& job, const std::string& durability = "full") {
    UserInput input{kNet, Blob::copy_of(std::string("image")), job, {}, {}};
    input.durability = durability;
    w.step(input);
  }
  // Stands for a bug in the rules.
  State& state() { return const_cast<State&>(w.state()); }
  // Does what driver/roles does. Returns the violation's message.
  std::string restart_after(const std::function<void()>& step) {
    try {
      step();
    } catch (const InvariantViolation& violation) {
      w.hub_violations.push_back(violation);
      w.violations.clear();
      w.crash_hub(w.disk.unsynced());
      w.start_hub();
      return violation.job.text + ": " + violation.what();
    }
    return "no violation";
  }
  std::string lose_a_credit(const std::string& job) {
    while (w.state().workers.at(WorkerId("w1")).credits.empty() && w.deliver_next()) {
    }
    state().workers.release_credit(WorkerId("w1"), state().jobs.find(JobId(job))->task(0).key());
    w.network.clear();
    return restart_after([&] { w.advance(1000); });
  }

  World w;
};

TEST_F(Violations, AWrongStateIsNotStoredAndItsJobRestartsFromTheImage) {
  send("job");
  while (w.events("job", "stored").size() < 2 && w.deliver_next()) {
  }
  // The task that has stored x would now be written as done, although its output is gone.
  state().tensors.erase(JobId("job"), "x");
  const std::size_t keys = w.disk.keys(feature_maps_of(JobId("job")));
  EXPECT_THAT(restart_after([&] { w.run_dry(); }),
              HasSubstr("job: ingest: a task's state does not match"));
  EXPECT_EQ(keys, 3U);
  EXPECT_EQ(w.disk.keys(feature_maps_of(JobId("job"))), 1U);
  w.settle();
  EXPECT_EQ(w.answers("job").at(0)["top"], w.expected_top("image"));
  EXPECT_THAT(w.query("status")["advice"].dump(), HasSubstr("internal error with job job"));
}

TEST_F(Violations, TheSecondFailsTheJobAndSparesOthers) {
  send("job");
  for (int i = 0; i < 2; ++i)
    EXPECT_THAT(lose_a_credit("job"), HasSubstr("job: a dispatched task holds no credit"));
  send("other");
  w.settle();
  EXPECT_THAT(w.answers("job").at(0).value("error", ""), HasSubstr("internal error"));
  EXPECT_EQ(w.answers("other").at(0)["state"], "done");
  w.request(protocol::Replay{4, JobId("job"), JobId("again")});
  w.settle();
  EXPECT_EQ(w.answers("again").at(0)["state"], "done");
}

TEST_F(Violations, AJobWithoutARecordIsRefusedAfterTheSecond) {
  for (int i = 0; i < 2; ++i) {
    send("job", "none");
    EXPECT_THAT(lose_a_credit("job"), HasSubstr("holds no credit"));
  }
  send("job", "none");
  EXPECT_EQ(w.answers("job").at(0)["state"], "refused");
  EXPECT_TRUE(w.state().jobs.empty());
}

TEST_F(Violations, AJobThatCannotEvenFailIsLeftInTheStore) {
  send("job");
  w.hub_violations.assign(3, {JobId("job"), "a bug"});
  w.crash_hub();
  w.start_hub();
  w.settle();
  EXPECT_TRUE(w.state().jobs.empty());
  EXPECT_TRUE(w.disk.now().get(feature_map_key(JobId("job"), partition::kImageTensor)).ok());
}

// No message of a worker may cause a violation.
class FaultyReplica : public testing::Test {
 protected:
  // Returns the first vote on v01, which has not reached the hub.
  FromPeer first_vote() {
    partition::replicate(w.plan,
                         {.mode = partition::Replication::Mode::first, .replicas = 3, .quorum = 2});
    for (const char* id : {"w1", "w2", "w3"}) w.add_worker(id, true);
    w.deploy();
    w.infer("job");
    for (;; w.deliver_next()) {
      const auto* from = std::get_if<FromPeer>(&w.network.at(0).event);
      const auto* done =
          from == nullptr ? nullptr : std::get_if<protocol::TaskDone>(&from->message);
      if (done != nullptr && done->task.partition.text == "v01") return *from;
    }
  }
  void expect_right_result() {
    w.advance(1000);
    w.route_all();
    w.settle();
    EXPECT_EQ(w.answers("job").at(0)["top"], w.expected_top("image"));
  }

  World w;
};

TEST_F(FaultyReplica, AVoteWithoutOutputsIsNotStored) {
  FromPeer vote = first_vote();
  auto& done = std::get<protocol::TaskDone>(vote.message);
  done.outputs.clear();
  w.step(vote);
  w.step(TensorArrived{vote.peer, {done.task, done.epoch, "t", Blob(), {}}});
  EXPECT_TRUE(w.state().workers.is_quarantined(WorkerId(vote.peer.id)));
  expect_right_result();
}

TEST_F(FaultyReplica, AFailureOfAnotherEpochIsStale) {
  const FromPeer vote = first_vote();
  const auto& done = std::get<protocol::TaskDone>(vote.message);
  w.step(vote);
  w.from_worker(vote.peer.id,
                protocol::TaskFailure{done.task, done.epoch + 1, protocol::FailureCode::task_failed,
                                      "no memory"});
  EXPECT_TRUE(w.state().workers.at(WorkerId(vote.peer.id)).credits.contains(done.task));
  expect_right_result();
}

TEST_F(FaultyReplica, AFailedJobLeavesNoMarkerOfItsUnconfirmedOutput) {
  first_vote();
  w.voter_alive = false;
  w.run_dry();
  EXPECT_GT(w.disk.keys(kUnconfirmed), 0U);
  w.request(protocol::Cancel{.request = 4, .job = JobId("job"), .model = {}});
  EXPECT_EQ(w.disk.keys(kUnconfirmed), 0U);
}

TEST_F(FaultyReplica, ASilentOneIsNotAskedAgainWhileTheAgreedOutputsWaitForTheDisk) {
  const std::string silent = first_vote().peer.id == "w3" ? "w2" : "w3";
  w.workers.at(silent).mute = true;
  w.disk_buffers = true;
  w.disk_syncs = false;
  w.run_dry();
  ASSERT_TRUE(w.state().jobs.find(JobId("job"))->task(1).is(Task::State::storing));
  const std::size_t sent = w.times_sent("x");
  for (const Event& event : w.workers.at(silent).hello()) w.step(event);
  EXPECT_EQ(w.times_sent("x"), sent);
}

// Derives another message about the same task from a worker's report.
Event distort(const Peer& peer, protocol::TaskDone done, Random& random) {
  if (random.below(3) == 0) ++done.epoch;
  if (random.below(6) == 0) done.task.partition = diamond_plan().partitions[random.below(6)].name;
  const std::string tensor = done.outputs.at(0).tensor;
  switch (random.below(8)) {
    case 0:
      return FromPeer{peer, protocol::TaskFailure{done.task, done.epoch,
                                                  protocol::FailureCode::task_failed, "no memory"}};
    case 1:
      return FromPeer{peer, protocol::Lacking{done.task, done.epoch}};
    case 2:
      return TensorArrived{peer, {done.task, done.epoch, tensor, Blob(), {}}};
    case 3:
      return TensorLost{{peer, 0, done.task, done.epoch, tensor}, invalid("broken")};
    case 4:
      done.outputs.clear();
      break;
    case 5:
      done.outputs.push_back({partition::kAnswerTensor, 0, {}});
      break;
    case 6:
      done.outputs[0] = {tensor, 0, {}};
      break;
    default:
      break;
  }
  return FromPeer{peer, done};
}

TEST(FaultyWorkers, NoMessageCausesAViolation) {
  using Voting = partition::Replication::Mode;
  const char* seeds = std::getenv("HYPS_SEEDS");  // NOLINT(concurrency-mt-unsafe)
  for (std::uint64_t seed = 0; seed < (seeds == nullptr ? 200 : std::stoull(seeds)); ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    Config config = counted_config();
    config.share_inputs_above = 0;
    World w(config);
    if (seed % 3 > 0)
      partition::replicate(w.plan, {seed % 3 == 1 ? Voting::first : Voting::majority, 3, 2});
    for (const char* id : {"w1", "w2", "w3"}) {
      if (seed % 6 == 0 && !w.alive.empty()) break;  // One worker gets whole chains.
      w.add_worker(id, true);
      w.workers.at(id).do_everything();
      for (const Event& event : w.workers.at(id).hello()) w.step(event);
    }
    w.deploy();
    for (const char* durability : {"full", "none"}) {
      UserInput input{kNet, Blob::copy_of(std::string("image")), durability, {}, {}};
      input.durability = durability;
      w.step(input);
    }
    std::vector<std::pair<Peer, protocol::TaskDone>> reports;
    for (int step = 0; step < 300 && !w.network.empty(); ++step) {
      const auto* from = std::get_if<FromPeer>(&w.network.front().event);
      const auto* done =
          from == nullptr ? nullptr : std::get_if<protocol::TaskDone>(&from->message);
      if (done != nullptr) reports.emplace_back(from->peer, *done);
      while (!reports.empty() && random.below(5) == 0) {
        const auto& [peer, report] =
            reports[reports.size() - 1 - random.below(std::min<std::size_t>(3, reports.size()))];
        w.step(distort(peer, report, random));
      }
      w.deliver_next();
      if (!w.network.empty() || w.state().jobs.empty()) continue;
      w.advance(1000);
      w.beat();
    }
    // The driver would report a violation by an exception, and the world checks the rest.
    ASSERT_EQ(w.violations, std::vector<std::string>());
  }
}

}  // namespace
}  // namespace hyps::hub
