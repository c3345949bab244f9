#include "services/hub/jobs/cancel.hpp"

#include <nlohmann/json.hpp>

#include "services/hub/jobs/jobs.hpp"
#include "services/hub/storage/json_text.hpp"

namespace hyps::hub {

namespace {

constexpr const char* kCancelled = "cancelled";
constexpr std::size_t kMostAtOnce = 1000;  // each is told to whoever asked, in one round

// One that is being accepted or closed has its outcome in a moment.
bool may_end(const Job& job) {
  const JobState state = job.summary.state;
  return (state == JobState::waiting || state == JobState::running) && !is_internal(job.summary);
}

struct Outcome {
  std::size_t cancelled = 0;
  std::size_t left = 0;
};

Outcome cancel_all(State& s, const ModelName& model) {
  std::vector<Job*> jobs = s.jobs.all();
  std::erase_if(jobs, [&](Job* job) { return job->summary.model != model || !may_end(*job); });
  const std::size_t count = std::min(jobs.size(), kMostAtOnce);
  for (std::size_t i = 0; i < count; ++i) fail_job(s, *jobs[i], kCancelled);
  return {count, jobs.size() - count};
}

// Cancelled already: the answer to the same request was lost.
Outcome cancel_one(State& s, const JobId& id) {
  if (Job* job = s.jobs.find(id); job != nullptr && may_end(*job)) fail_job(s, *job, kCancelled);
  return {s.find_summary(id)->error == kCancelled ? 1U : 0U, 0};
}

}  // namespace

void on_cancel(State& s, const Peer& peer, const protocol::Cancel& cancel) {
  const bool is_of_one = !cancel.job.text.empty();
  if (is_of_one && s.find_summary(cancel.job) == nullptr) {
    return s.io.refuse(peer, cancel.request,
                       {ErrorKind::not_found, "no job is called '" + cancel.job.text + "'"});
  }
  if (!is_of_one && s.models.find(cancel.model) == nullptr) {
    return s.io.refuse(peer, cancel.request,
                       {ErrorKind::not_found, "no model is called '" + cancel.model.text + "'"});
  }
  const Outcome outcome = is_of_one ? cancel_one(s, cancel.job) : cancel_all(s, cancel.model);
  // The reply waits for the disk, so that a power cut cannot bring cancelled jobs back.
  s.io.confirm(peer, cancel.request,
               dump({{"cancelled", outcome.cancelled}, {"left", outcome.left}}));
}

}  // namespace hyps::hub
