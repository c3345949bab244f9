#include "common/api/admin/faults.hpp"

#include <gtest/gtest.h>

namespace hyps {
namespace {

Texts faults_of_model(const reply::Model& model) {
  return faults_in({.workers_online = 1}, {model});
}

TEST(Faults, AnUpdateIsNoneUntilItFails) {
  reply::Model model{{"net", protocol::ModelState::waiting, "workers are loading the model"}};
  model.available = true;
  EXPECT_EQ(faults_of_model(model), Texts());
  model.state = protocol::ModelState::failed;
  model.problem = "it cannot be planned";
  EXPECT_EQ(faults_of_model(model), Texts{"the model net: it cannot be planned"});
}

TEST(Faults, AModelNeedsItsWorkersAndReplicas) {
  reply::Model model{{"net", protocol::ModelState::ready}};
  EXPECT_EQ(faults_of_model(model), Texts{"the model net: no worker can run it"});
  model.available = true;
  EXPECT_EQ(faults_of_model(model), Texts());
  model.state = protocol::ModelState::waiting;
  model.degraded = true;
  model.problem = "it serves with 2 of 3 replicas";
  EXPECT_EQ(faults_of_model(model), Texts{"the model net: it serves with 2 of 3 replicas"});
}

TEST(Faults, WorkersAndControlNodesCount) {
  EXPECT_EQ(faults_in({}, {}), Texts{"there is no worker"});
  EXPECT_EQ(faults_in({.workers_quarantined = {"w1"},
                       .workers_online = 1,
                       .workers_offline = 2,
                       .control = reply::Control{.problem = "pi2 is offline"}},
                      {}),
            (Texts{"pi2 is offline", "2 workers are offline", "the worker w1 is quarantined"}));
}

}  // namespace
}  // namespace hyps
