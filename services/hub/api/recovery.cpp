#include "services/hub/api/recovery.hpp"

#include <fmt/format.h>

#include "common/api/replies/story.hpp"
#include "services/hub/api/status.hpp"

namespace hyps::hub {

Recovery::Recovery(const State& s, WorkerId worker, std::string cause)
    : worker_(std::move(worker)), cause_(std::move(cause)), began_(s.now.steady) {
  for (const auto& [id, plan] : s.plans) {
    for (const partition::Partition& part : plan.declared()) {
      if (route_to(plan, part.name, worker_) != nullptr) unserved_.emplace(id, part.name);
    }
  }
  partitions_ = unserved_.size();
  follow(s);
}

void Recovery::add_job(const JobSummary& job) {
  if (!unfinished_.insert(job.id).second) return;
  ++jobs_;
  if (job.is_durable && job.stored > 0) ++from_checkpoints_;
  if (is_finished(job.state)) finish_job(job);
}

void Recovery::finish_job(const JobSummary& job) {
  if (unfinished_.erase(job.id) > 0 && job.state == JobState::failed) ++failed_;
}

void Recovery::follow(const State& s) {
  const auto is_served = [&](const PartitionKey& key) {
    const PlanState* plan = s.plans.find(key.first);
    if (plan == nullptr) return true;
    std::set<WorkerId> holders = ready_holders(s, *plan, key.second);
    if (std::ssize(holders) < holders_needed(*plan->plan.find(key.second))) return false;
    takers_.merge(holders);
    return true;
  };
  if (std::erase_if(unserved_, is_served) > 0) took_ = s.now.steady - began_;
  std::erase_if(unfinished_, [&](const JobId& id) { return s.find_summary(id) == nullptr; });
}

std::string Recovery::partitions_sentence() const {
  if (partitions_ == 0) return {};
  const std::string its =
      partitions_ == 1 ? "partition" : fmt::format("{} partitions", partitions_);
  if (unserved_.size() == partitions_) return " No other worker is ready for its " + its + ".";
  if (!unserved_.empty())
    return fmt::format(" No other worker is ready for {} of its {}.", unserved_.size(), its);
  const std::string took = reply::duration_text(took_.count());
  if (takers_.empty()) return " Its plan was replaced or removed after " + took + ".";
  if (takers_ == std::set{worker_})
    return fmt::format(" It had loaded its {} again after {}.", its, took);
  const std::string takers = reply::in_words(list_of(takers_));
  if (took_.count() == 0) return fmt::format(" {} already held its {}.", takers, its);
  return fmt::format(" Its {} moved to {} in {}.", its, takers, took);
}

std::string Recovery::jobs_sentence() const {
  if (jobs_ == 0) return {};
  std::string how = fmt::format("resumed, {} of them from checkpoints", from_checkpoints_);
  if (from_checkpoints_ == jobs_) how = "resumed from checkpoints";
  if (from_checkpoints_ == 0) how = "started again from the image";
  const std::string jobs = jobs_ == 1 ? "1 job" : fmt::format("{} jobs", jobs_);
  if (!unfinished_.empty())
    return fmt::format(" {} {} interrupted.", jobs, jobs_ == 1 ? "was" : "were");
  return fmt::format(" {} {}, and {} failed.", jobs, how,
                     failed_ == 0 ? "none" : std::to_string(failed_));
}

std::string Recovery::story() const {
  std::string others = restarted_ == 1 ? " One worker restarted too." : "";
  if (restarted_ > 1) others = fmt::format(" {} workers restarted too.", restarted_);
  return cause_ + others + partitions_sentence() + jobs_sentence();
}

}  // namespace hyps::hub
