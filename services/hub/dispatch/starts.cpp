#include "services/hub/dispatch/starts.hpp"

#include <algorithm>

#include "services/hub/scheduler/fusion.hpp"
#include "services/hub/scheduler/quick.hpp"
#include "services/hub/scheduler/ranking.hpp"
#include "services/hub/scheduler/room.hpp"

namespace hyps::hub {
namespace {

// A permit leaves this much earlier than its round trip requires, because the hub may not look
// again until its next tick.
constexpr double kPermitMarginMs = 50;

// DeepThings' baselines, which have no queue of tiles, take one image after another.
bool has_fixed_tiles(const partition::Plan& plan) {
  return std::any_of(plan.partitions.begin(), plan.partitions.end(), [](const auto& part) {
    return part.kind == partition::Kind::tile && !part.worker.empty();
  });
}

bool shares_work(const PlanState& plan) {
  return std::ranges::any_of(plan.routes, [&](const auto& entry) {
    return entry.second.size() > 1 && !plan.plan.find(entry.first)->replication.votes();
  });
}

// A stream of images is to keep every worker of its plan busy, with another one in its hands; and
// so are several images at a time, where workers share partitions.
std::int64_t in_flight(const State& s, const PlanState& plan) {
  if (has_fixed_tiles(plan.plan)) return 1;
  if (plan.plan.objective != partition::Objective::throughput && !shares_work(plan)) {
    return s.config.jobs_in_flight;
  }
  std::map<WorkerId, std::int64_t> batches;  // the largest of each worker
  for (const auto& [name, routes] : plan.routes) {
    const auto* partition = plan.plan.find(name);
    for (const auto& route : routes) {
      const Worker* worker = s.workers.find(route.worker);
      if (partition == nullptr || worker == nullptr) continue;
      std::int64_t& batch = batches[route.worker];
      batch = std::max(batch, batch_of(*worker, *partition));
    }
  }
  std::int64_t credits = 0;
  for (const auto& [worker, batch] : batches) credits += s.config.worker_credits * batch;
  return std::max(s.config.jobs_in_flight, credits);
}

// How many frames of a source run at a time if they are not fused: one or, in a throughput plan,
// enough to occupy its workers.
std::int64_t most_of_source(const PlanState& plan) {
  if (plan.plan.objective != partition::Objective::throughput && !plan.fused) return 1;
  std::set<WorkerId> workers;
  std::set<WorkerId> with_copies;
  for (const auto& [partition, routes] : plan.routes) {
    for (const auto& route : routes) {
      (&route == &routes.front() ? workers : with_copies).insert(route.worker);
    }
  }
  return std::max<std::int64_t>(1, std::ssize(workers) + std::ssize(with_copies));
}

// The managers are asked to give the workers that own the job's source all of its whole layers.
void note_source(State& s, const JobSummary& job) {
  for (const auto& [id, worker] : s.workers) {
    if (!worker.online || !worker.sources.contains(job.source)) continue;
    if (s.models.note_source_worker(job.model, id, s.now.steady)) s.due.snapshot = true;
  }
}

// What is running of one model.
struct Occupancy {
  std::int64_t jobs = 0;
  std::int64_t unsent = 0;                     // Fused camera frames that have no worker yet.
  std::map<std::string, std::int64_t> frames;  // Camera frames, by source.
};

Occupancy count_running(const State& s, const PlanState& plan) {
  Occupancy running;
  for (const auto& [place, job] : s.jobs.active()) {
    const JobSummary& summary = job.summary;
    if (summary.model != plan.model || summary.state != JobState::running || job.held_result) {
      continue;
    }
    ++running.jobs;
    if (!summary.keeps_newest) continue;
    ++running.frames[summary.source];
    if (summary.plan == plan.id && job.is_fused && job.tasks.back().is(Task::State::idle)) {
      ++running.unsent;
    }
  }
  return running;
}

// The waiting frames that arrived with a permit.
std::set<JobId> permitted_frames(const State& s, const OfferQueue& offers) {
  std::set<JobId> frames;
  for (const auto& [source, camera] : offers.cameras()) {
    const Job* job = s.jobs.find(camera.frame);
    if (job != nullptr && job->summary.state == JobState::waiting) frames.insert(camera.frame);
  }
  return frames;
}

void start_waiting(State& s, const PlanState& plan, OfferQueue& offers, Occupancy& running) {
  const std::int64_t limit = in_flight(s, plan);
  std::set<JobId> permitted = permitted_frames(s, offers);
  const auto can_start = [&](const Job& job) {
    // These have already waited for their turn, as offers.
    if (!permitted.empty() && !permitted.contains(job.summary.id)) return false;
    if (!job.summary.keeps_newest) return true;
    return should_fuse(s, plan, job) ? count_hungry_workers(s, plan, job) > running.unsent
                                     : running.frames[job.summary.source] < most_of_source(plan);
  };
  while (may_start(s, plan, running.jobs, limit)) {
    Job* job = s.jobs.next_waiting(plan.model, can_start);
    if (job == nullptr) return;
    if (permitted.erase(job->summary.id) == 0) {
      offers.note_other_start(s.jobs.waiting_sources(plan.model));
    }
    note_source(s, job->summary);
    s.jobs.start(*job, plan);
    ++running.jobs;
    s.due.status = true;
    if (!job->summary.keeps_newest) continue;
    ++running.frames[job->summary.source];
    if (should_fuse(s, plan, *job)) ++running.unsent;
  }
}

void send_permits(State& s, const PlanState& plan, OfferQueue& offers, Occupancy& running) {
  if (!s.io.is_connected() || offers.offers() == 0) return;
  const bool is_fused = can_fuse(s, plan);
  const std::set<JobId> waiting = permitted_frames(s, offers);
  const bool is_contended = s.jobs.waiting_sources(plan.model) > std::ssize(waiting);
  const double lead_ms = offers.round_trip_ms() + kPermitMarginMs;
  const std::int64_t capacity = is_fused ? count_workers_free_in(s, plan, lead_ms) - running.unsent
                                         : in_flight(s, plan) - running.jobs;
  const auto is_eligible = [&](const std::string& source) {
    return !waiting.contains(offers.cameras().at(source).frame) &&
           (is_fused || running.frames[source] < most_of_source(plan));
  };
  // Other sources would take every place as soon as it is free.
  const std::int64_t wanted = is_contended ? std::max(capacity, 1 + offers.overtaken()) : capacity;
  for (auto coming = std::ssize(waiting) + offers.permits(s.now.steady); coming < wanted;
       ++coming) {
    const auto* camera = offers.permit(is_eligible, is_contended, s.now.steady);
    if (camera == nullptr) return;
    s.io.send(camera->second.gateway,
              protocol::FramePermit{camera->first, s.frame_load.idle_share(),
                                    offers.mean_fps(s.now.steady)});
  }
}

}  // namespace

void start_jobs(State& s) {
  for (const auto& [name, model] : s.models) {
    const PlanState* plan = s.plans.find(model.plan);
    OfferQueue& offers = s.offers[name];
    if (plan == nullptr || (s.jobs.waiting(name).empty() && offers.offers() == 0)) continue;
    Occupancy running = count_running(s, *plan);
    start_waiting(s, *plan, offers, running);
    send_permits(s, *plan, offers, running);
  }
}

void on_offer(State& s, const Peer& gateway, const protocol::FrameOffer& offer) {
  if (s.models.find(offer.model) == nullptr || !is_valid_name(offer.source)) return;
  s.offers[offer.model].add(gateway, offer, s.now.steady);
  s.due.schedule = true;
}

void update_frame_load(State& s, bool has_backlog) {
  std::erase_if(s.offers, [&](const auto& one) { return s.models.find(one.first) == nullptr; });
  for (auto& [model, offers] : s.offers) offers.expire(s.now.steady);
  double workers = 0;
  double idle = 0;
  for (const auto& [id, worker] : s.workers) {
    if (!worker.online || worker.loaded.empty()) continue;
    ++workers;
    if (worker.credits.queue().empty()) ++idle;
  }
  s.frame_load.tick(idle / std::max(workers, 1.0), has_backlog, s.lag, s.now.steady);
}

}  // namespace hyps::hub
