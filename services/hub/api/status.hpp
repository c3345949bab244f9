// How the cluster stands, for people (API.md).
#pragma once

#include "services/hub/api/api.hpp"

namespace hyps::hub {

// The images that the hub and the broker have refused since each started, by reason.
std::map<FailureCode, std::int64_t> count_refusals(const State& s);
// What keeps the hub from taking jobs; empty: nothing.
std::string problem_of(const State& s);
// Of a model; empty: all is well.
std::string problem_of(const State& s, const protocol::ModelRecord& model);
reply::ModelState state_of(const State& s, const protocol::ModelRecord& model);
// The trusted workers that have loaded the partition, and how many a job needs.
std::set<WorkerId> ready_holders(const State& s, const PlanState& plan, const PartitionName& name);
int holders_needed(const partition::Partition& part);
// Names the models for which the worker is avoided, and one reason. It is empty if there are none.
std::string failure_of(const State& s, const WorkerId& worker);
reply::ClusterStatus status_of(const Api& api, bool names_cameras = true);
// What Home Assistant shows of the cluster.
home_assistant::Health health_of(const Api& api);
// Publishes on hyps/status, at most twice a second. Returns false if it has to be tried again.
bool publish_status(Api& api);

// Rates change without an event, and they must disappear with the last camera.
bool has_stale_frame_rates(const Api& api);

}  // namespace hyps::hub
