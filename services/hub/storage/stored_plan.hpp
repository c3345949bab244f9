// An older hub would misread a plan whose first V-partition decodes, or whose votes have copies.
// Such a plan is stored behind a line that it cannot parse, so that it has the model planned again.
#pragma once

#include "common/plan/planning/policy.hpp"
#include "services/hub/storage/records.hpp"

namespace hyps::hub {

inline constexpr std::string_view kNewerPlan = "needs hyps 0.6.0\n";

inline Blob encode_plan(protocol::ModelRecord record, const planning::Policy& policy) {
  if ((policy.has_copies && policy.steps.votes()) || policy.network_decodes)
    record.plan_json.insert(0, kNewerPlan);
  return encode_model(record);
}

inline void unmark_plan(protocol::ModelRecord& record) {
  if (record.plan_json.starts_with(kNewerPlan)) record.plan_json.erase(0, kNewerPlan.size());
}

}  // namespace hyps::hub
