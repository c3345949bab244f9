#include "services/hub/verification/reputations.hpp"

#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/records.hpp"

namespace hyps::hub {

void Reputations::count_fault(const WorkerId& worker, const protocol::TaskKey& task,
                              const std::string& why) {
  io_.log(Log::Level::error, "worker.lied",
          {{"worker", worker.text},
           {"job", task.job.text},
           {"partition", task.partition.text},
           {"why", why}});
  notices_.push_back({Notice::Kind::worker_wrong,
                      task.job,
                      {},
                      worker,
                      "computed " + task.partition.text + " wrongly, and was quarantined"});
  wrong_at_[worker] = {task.plan, declared_name(task.partition)};
  count_vote(worker, /*agreed=*/false);
}

void Reputations::count_agreement(const WorkerId& worker, const protocol::TaskKey& task) {
  if (earns_trust(worker, task)) count_vote(worker, /*agreed=*/true);
}

// A worker that is wrong at one partition must not end its quarantine by being right at the others.
bool Reputations::earns_trust(const WorkerId& worker, const protocol::TaskKey& task) const {
  // Probation counts its own tests. It forgets their jobs, so a late vote finds none.
  const JobSummary* job = s_.find_summary(task.job);
  if (s_.probations.contains(worker) && (job == nullptr || job->purpose == Purpose::probation))
    return false;
  const PartitionKey* wrong = lookup(wrong_at_, worker);
  if (wrong == nullptr || !workers_.is_quarantined(worker) || wrong->first != task.plan)
    return true;
  const PlanState* plan = s_.plans.find(task.plan);
  return wrong->second == declared_name(task.partition) || plan == nullptr ||
         route_to(*plan, wrong->second, worker) == nullptr ||
         !plan->plan.find(wrong->second)->replication.votes();
}

void Reputations::count_vote(const WorkerId& worker, bool agreed) {
  voted_at_[worker] = s_.now.steady;
  save(worker, workers_.judge(worker, agreed));
}

void Reputations::count_test(const WorkerId& worker, bool has_passed) {
  if (has_passed) return save(worker, workers_.judge(worker, /*agreed=*/true));
  voting::Reputation reputation = workers_.reputation(worker);
  if (std::exchange(reputation.in_a_row, 0) == 0) return;
  workers_.set_reputation(worker, reputation);
  save(worker, /*has_changed=*/false);
}

void Reputations::on_release(const Peer& peer, const protocol::Query& query) {
  const WorkerId worker(query.name);
  if (!workers_.contains(worker) && !workers_.is_quarantined(worker)) {
    return io_.refuse(peer, query.request,
                      {ErrorKind::not_found, "no worker is called '" + worker.text + "'"});
  }
  voting::Reputation reputation = workers_.reputation(worker);
  const bool has_changed = std::exchange(reputation.quarantined, false);
  workers_.set_reputation(worker, reputation);
  save(worker, has_changed, [this, peer, request = query.request](const Status& status) {
    status ? io_.confirm(peer, request, "{}") : io_.refuse(peer, request, status.error());
  });
}

// `has_changed` says that the worker has entered or left quarantine.
void Reputations::save(const WorkerId& worker, bool has_changed, Io::OnStatus then) {
  const voting::Reputation& reputation = workers_.reputation(worker);
  store::Batch batch;
  batch.puts.emplace_back(reputation_key(worker), encode_reputation(reputation));
  batch.sync = reputation.quarantined;  // A power cut must not end a quarantine.
  io_.persist(std::move(batch), std::move(then));
  if (!has_changed) return;
  due_.snapshot = due_.status = due_.schedule = true;
  io_.log(Log::Level::warn, reputation.quarantined ? "worker.quarantined" : "worker.rehabilitated",
          {{"worker", worker.text}});
}

}  // namespace hyps::hub
