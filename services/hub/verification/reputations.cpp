#include "services/hub/verification/reputations.hpp"

#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/records.hpp"

namespace hyps::hub {

namespace {

void count(State& s, const WorkerId& worker, bool agreed) {
  const bool has_changed = s.workers.judge(worker, agreed);
  const voting::Reputation& reputation = s.workers.reputation(worker);
  store::Batch batch;
  batch.puts.emplace_back(reputation_key(worker), encode_reputation(reputation));
  batch.sync = reputation.quarantined;  // a liar must not come back by a power cut
  s.io.persist(std::move(batch));
  if (!has_changed) return;
  s.due.snapshot = s.due.status = s.due.schedule = true;
  s.io.log(Log::Level::warn, reputation.quarantined ? "worker.quarantined" : "worker.rehabilitated",
           {{"worker", worker.text}});
}

}  // namespace

void count_agreement(State& s, const WorkerId& worker) { count(s, worker, true); }

void count_lie(State& s, const WorkerId& worker, const protocol::TaskKey& task,
               const std::string& why) {
  s.io.log(Log::Level::error, "worker.lied",
           {{"worker", worker.text},
            {"job", task.job.text},
            {"partition", task.partition.text},
            {"why", why}});
  count(s, worker, false);
}

bool is_trusted(const State& s, const WorkerId& worker) {
  const auto needed = static_cast<std::uint64_t>(s.config.trust_after);
  return needed > 0 && s.workers.reputation(worker).is_trusted(needed);
}

}  // namespace hyps::hub
