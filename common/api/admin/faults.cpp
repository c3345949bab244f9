#include "common/api/admin/faults.hpp"

#include <fmt/format.h>

namespace hyps {

Texts faults_in(const reply::ClusterStatus& status, const std::vector<reply::Model>& models) {
  Texts faults;
  if (!status.problem.empty()) faults.push_back(status.problem);
  if (status.control && !status.control->problem.empty()) faults.push_back(status.control->problem);
  if (status.workers_offline > 0) {
    faults.push_back(fmt::format("{} {} offline", status.workers_offline,
                                 status.workers_offline == 1 ? "worker is" : "workers are"));
  } else if (status.workers_online == 0) {
    faults.emplace_back("there is no worker");
  }
  for (const std::string& worker : status.workers_quarantined) {
    faults.push_back(fmt::format("the worker {} is quarantined", worker));
  }
  for (const reply::Model& model : models) {
    const bool has_problem = model.state == protocol::ModelState::ready && !model.problem.empty();
    if (model.available && !has_problem && !model.degraded && !model.fits_nowhere &&
        model.state != protocol::ModelState::failed) {
      continue;
    }
    faults.push_back(fmt::format("the model {}: {}", model.name,
                                 model.problem.empty() ? "no worker can run it" : model.problem));
  }
  return faults;
}

Result<Texts> ask_faults(client::Client& client, Milliseconds timeout) {
  HYPS_TRY(const auto status, reply::ask<reply::ClusterStatus>(client, {}, timeout));
  HYPS_TRY(const auto models, reply::list<reply::Model>(client, {}, timeout));
  return faults_in(status, models);
}

}  // namespace hyps
