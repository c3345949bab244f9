#include "services/hub/verification/reputations.hpp"

#include <algorithm>
#include <ranges>

#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/records.hpp"

namespace hyps::hub {
namespace {

std::int64_t retention_ms(const State& s) {
  return Milliseconds(std::chrono::hours(s.config.keep_feature_maps_hours)).count();
}

}  // namespace

bool is_in_doubt(const State& s, const JobSummary& job) {
  return std::ranges::any_of(job.makers, [&](const WorkerId& worker) {
    const voting::Reputation& reputation = s.workers.reputation(worker);
    return job.finished_unix_ms >= reputation.doubted_from_unix_ms &&
           job.accepted_unix_ms <= reputation.doubted_until_unix_ms;
  });
}

void Reputations::doubt(const WorkerId& worker, std::int64_t from_unix_ms) {
  voting::Reputation reputation = workers_.reputation(worker);
  // A second fault must not hide the jobs of the first while the operator may still need them.
  const bool continues = s_.now.unix_ms - reputation.doubted_until_unix_ms < retention_ms(s_);
  reputation.doubted_from_unix_ms =
      continues ? std::min(from_unix_ms, reputation.doubted_from_unix_ms) : from_unix_ms;
  reputation.doubted_until_unix_ms = s_.now.unix_ms;
  workers_.set_reputation(worker, reputation);
  save(worker, /*has_changed=*/false);
  spare_doubted_jobs();
}

void Reputations::spare_doubted_jobs() {
  doubted_.clear();
  const auto add = [&](const JobSummary& job) {
    if (std::ssize(doubted_) < s_.config.keep_finished_jobs &&
        s_.now.unix_ms - job.finished_unix_ms < retention_ms(s_) && is_in_doubt(s_, job))
      doubted_.insert(job.id);
  };
  for (const auto& [place, job] : s_.jobs.active()) add(job.summary());
  const auto& done = s_.finished.kept(JobState::done).jobs;
  for (const auto& [ended, id] : done | std::views::reverse) add(s_.finished.at(id).summary);
}

void Reputations::count_fault(const WorkerId& worker, const protocol::TaskKey& task,
                              const std::string& why, std::optional<std::int64_t> right_unix_ms) {
  if (!workers_.is_quarantined(worker)) {
    const Checks::Passed* passed = lookup(s_.checks.passed, worker);
    doubt(worker, right_unix_ms.value_or(passed == nullptr ? 0 : passed->unix_ms));
  }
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
