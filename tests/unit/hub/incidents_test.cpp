// Whatever stops or loses work is an incident, which names its cause and nobody else.
#include <gmock/gmock.h>

#include "world.hpp"

namespace hyps::hub {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

class Incident : public testing::Test {
 protected:
  void begin(int replicas = 1) {
    if (replicas > 1) partition::replicate(w.plan, {partition::Replication::Mode::majority, 3, 2});
    for (const char* id : {"w1", "w2", "w3"}) w.add_worker(id, true);
    w.deploy();
    w.pass(1000);
  }
  // They are oldest first.
  std::vector<std::string> stories() {
    std::vector<std::string> all;
    const nlohmann::json reply = w.query("incidents");
    for (const auto& one : reply["incidents"])
      all.insert(all.begin(), one.value("story", one["text"]));
    return all;
  }
  void pass_in_silence(int ms) {
    for (; ms > 0; ms -= 100) w.advance(100);
  }

  World w;
};

TEST_F(Incident, ADeadVoterIsNamedWithTheJobsThatWaitForIt) {
  begin(3);
  w.voter_alive = false;
  w.step(PeerStatus{kVoter, false});
  w.infer("a");
  w.infer("b");
  w.pass(2000);
  const auto status = w.query("status");
  EXPECT_EQ(status["missing_services"].dump(), R"(["voter"])");
  EXPECT_THAT(status.value("problem", ""), HasSubstr("2 jobs wait; start hyps-voter"));
  EXPECT_EQ(status["models"][0]["problem"], "its jobs wait for a voter");
  w.start_voter();
  w.pass(500);
  EXPECT_THAT(
      stories(),
      ElementsAre(
          "The voter crashed or was stopped. That lasted 2.1 s, during which 2 jobs had to wait."));
  EXPECT_EQ(w.query("status")["problem"], "");
}

TEST_F(Incident, AManagerThatDiedWithTheBrokerIsMissedWithoutALastWill) {
  begin();
  w.step(BusDisconnected{});
  pass_in_silence(4000);
  w.step(BusConnected{});
  w.start_voter();
  w.pass(16'000);
  EXPECT_THAT(
      stories(),
      ElementsAre(
          HasSubstr("The broker stopped, or the hub lost its connection to it. That lasted 4.0 s"),
          HasSubstr("The manager crashed")));
  EXPECT_THAT(w.query("status").value("problem", ""), HasSubstr("no manager is running"));
}

TEST_F(Incident, AFrozenHubIsNotBlamedOnTheBrokerThatDroppedIt) {
  begin();
  w.infer("job");
  w.now.steady += Milliseconds(20'000);
  w.step(BusDisconnected{});
  w.step(BusConnected{});
  w.pass(1000);
  EXPECT_THAT(stories(),
              ElementsAre("The hub was frozen, or waited for its disk. That lasted 20.0 s, during "
                          "which no result was delivered, and 1 job had to wait."));
}

TEST_F(Incident, AnImageThatWasSentDuringAFreezeCountsAndIsNamed) {
  begin();
  w.now.steady += Milliseconds(4000);
  w.infer("sent-meanwhile");
  w.pass(1000);
  w.infer("sent-afterwards");
  w.pass(1000);
  EXPECT_THAT(stories(), ElementsAre(HasSubstr("and 1 job had to wait.")));
  EXPECT_EQ(w.query("incidents")["incidents"][0]["jobs"].dump(), R"(["sent-meanwhile"])");
}

TEST_F(Incident, AnOutageOfTheBrokerNamesTheJobsThatWaited) {
  begin();
  w.infer("job");
  w.step(BusDisconnected{});
  pass_in_silence(2000);
  w.step(BusConnected{});
  EXPECT_EQ(w.query("incidents")["incidents"][0]["jobs"].dump(), R"(["job"])");
}

TEST_F(Incident, ALostLinkIsOneIncidentUnlessAWorkerStaysAway) {
  begin();
  pass_in_silence(8000);
  for (const char* id : {"w1", "w2", "w3"}) w.step(PeerStatus{{bus::Role::worker, id}, false});
  w.alive.erase("w3");
  w.pass(2000);
  EXPECT_THAT(stories(), ElementsAre(HasSubstr("lost contact with 3 workers at once")));
  w.pass(15'000);
  EXPECT_THAT(stories(), ElementsAre(HasSubstr("That lasted 8."), "w3 is offline"));
}

TEST_F(Incident, ALostLinkEndsWhenAnyWorkerIsHeard) {
  begin();
  w.alive.clear();
  w.pass(8000);
  w.add_worker("w4", true);
  w.pass(17'000);
  EXPECT_THAT(stories(), ElementsAre(HasSubstr("That lasted"), "w1 is offline", "w2 is offline",
                                     "w3 is offline"));
}

TEST_F(Incident, ARecurringMistakeDisplacesNoOtherIncidents) {
  begin();
  for (int i = 0; i < 4; ++i) {
    w.infer("empty" + std::to_string(i), "");
    w.pass(660'000);
  }
  EXPECT_THAT(stories(), ElementsAre(HasSubstr("1 image was"), HasSubstr("3 images were")));
}

TEST_F(Incident, OneSilentWorkerIsNamed) {
  begin();
  w.alive.erase("w2");
  w.pass(6000);
  EXPECT_THAT(stories(), ElementsAre(HasSubstr("w2 stopped responding.")));
}

TEST_F(Incident, APowerCutNamesNoWorker) {
  w.config.machine = "first boot";
  w.crash_hub();
  w.start_hub();
  begin();
  w.crash_hub(w.disk.unsynced());
  w.start_hub();  // This start is recorded with its machine.
  w.pass(1000);
  w.crash_hub(w.disk.unsynced());
  w.config.machine = "second boot";
  for (const char* id : {"w1", "w2", "w3"}) w.start_worker(id);
  w.start_hub();
  w.pass(1000);
  EXPECT_THAT(
      stories(),
      ElementsAre(
          "The hub restarted.",
          "The hub's machine restarted, perhaps after a power cut. 3 workers restarted too."));
}

TEST_F(Incident, RefusalsAreCountedByReason) {
  begin();
  for (int i = 0; i < 3; ++i)
    w.step(UserInput{ModelName("Net"), Blob::of(std::string("image")), {}, {}, {}});
  w.infer("empty", "");
  EXPECT_EQ(w.query("status")["images_refused"].dump(), R"({"bad_input":1,"unknown_model":3})");
  EXPECT_THAT(stories(), ElementsAre("3 images were refused (unknown_model). The latest: no model "
                                     "is called 'Net'; deploy it first.",
                                     "1 image was refused (bad_input): the input is empty."));
}

TEST_F(Incident, AFailedJobIsOneUnlessItsImageIsAtFault) {
  begin();
  for (const bool is_permanent : {true, false}) {
    for (auto& [id, worker] : w.workers)
      worker.fail_with = protocol::TaskFailure{
          {}, 0, is_permanent ? FailureCode::bad_input : FailureCode::task_failed, "no"};
    w.infer(is_permanent ? "bad" : "unlucky");
    w.settle();
  }
  EXPECT_THAT(stories(), ElementsAre(HasSubstr("1 job failed (task_failed): ingest did not")));
}

}  // namespace
}  // namespace hyps::hub
