#include "services/hub/jobs/recompute.hpp"

#include "services/hub/jobs/accept.hpp"
#include "services/hub/jobs/jobs.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {
namespace {

constexpr std::size_t kMaxRecomputations = 16;
constexpr std::size_t kMaxWaiters = 64;
constexpr Milliseconds kRecomputeTimeout{60'000};
constexpr Milliseconds kResultLifetime{2'000};

template <typename Predicate>
void drop_recomputations_if(State& s, const Error& error, Predicate should_drop) {
  std::erase_if(s.recomputations, [&](const auto& entry) {
    const Recomputation& recomputation = entry.second;
    if (!should_drop(recomputation)) return false;
    for (const auto& waiter : recomputation.waiters) waiter(error);
    if (Job* job = s.jobs.find(recomputation.job)) forget_job(s, *job);
    return true;
  });
}

void start_recomputation(State& s, const JobSummary& original, const Result<Blob>& image) {
  Recomputation& recomputation = s.recomputations.at(original.id);
  if (!image.ok() || digest_of(image->bytes()) != original.image) {
    return drop_recomputations_if(
        s, {ErrorKind::corrupt, "its stored image is damaged; send the image again"},
        [&](const Recomputation& r) { return &r == &recomputation; });
  }
  JobSummary job;
  job.model = original.model;
  job.recomputes = original.id;
  job.is_durable = false;
  recomputation.job = add_internal_job(s, std::move(job), *image);
}

}  // namespace

void recompute(State& s, const JobSummary& original,
               std::function<void(const Result<const Job*>&)> then) {
  if (s.models.find(original.model) == nullptr) {
    return then(Error{ErrorKind::not_found, "its model was removed; deploy it again"});
  }
  const Error busy{ErrorKind::overloaded, "too many outputs are being recomputed; try again"};
  const bool is_new = !s.recomputations.contains(original.id);
  if (is_new) {
    drop_recomputations_if(s, busy, [](const Recomputation& r) { return r.is_finished; });
    if (s.recomputations.size() >= kMaxRecomputations) return then(busy);
  }
  Recomputation& recomputation = s.recomputations[original.id];
  recomputation.last_used = s.now.steady;
  if (recomputation.waiters.size() >= kMaxWaiters) return then(busy);
  recomputation.waiters.push_back(std::move(then));
  if (recomputation.is_finished) return end_recomputation(s, *s.jobs.find(recomputation.job));
  if (!is_new) return;
  s.io.read(feature_map_key(original.id, partition::kImageTensor),
            [&s, original](const Result<Blob>& image) { start_recomputation(s, original, image); });
}

void end_recomputation(State& s, const Job& job) {
  Recomputation& recomputation = s.recomputations.at(job.summary.recomputes);
  recomputation.is_finished = true;
  recomputation.last_used = s.now.steady;
  for (const auto& waiter : std::exchange(recomputation.waiters, {})) {
    waiter(job.summary.error.empty() ? Result<const Job*>(&job) : invalid(job.summary.error));
  }
}

void expire_recomputations(State& s) {
  drop_recomputations_if(
      s, {ErrorKind::overloaded, "no worker computed it in time"}, [&](const Recomputation& r) {
        return s.now.steady - r.last_used > (r.is_finished ? kResultLifetime : kRecomputeTimeout);
      });
}

void drop_recomputations(State& s, const ModelName& model) {
  drop_recomputations_if(s, {ErrorKind::not_found, "its model was removed"},
                         [&](const Recomputation& r) {
                           const Job* job = s.jobs.find(r.job);
                           return job != nullptr && job->summary.model == model;
                         });
}

std::string deployment_of(const State& s, const PlanId& plan) {
  const auto* model = s.models.find(s.plans.at(plan).model);
  if (model == nullptr || model->plan != plan) return plan.text;
  std::string files;
  for (const auto& file : model->files) files += file.digest.hex();
  return digest_of(std::string_view(files)).hex();
}

}  // namespace hyps::hub
