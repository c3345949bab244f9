#include "services/hub/metrics/metrics.hpp"

#include <prometheus/text_serializer.h>

#include "services/hub/clients/status.hpp"
#include "services/hub/jobs/jobs.hpp"
#include "services/hub/models/successors.hpp"
#include "services/hub/workers/reputations.hpp"

namespace hyps::hub {

namespace {

using prometheus::ClientMetric;
using prometheus::MetricFamily;
using prometheus::MetricType;
using Labels = std::vector<ClientMetric::Label>;
constexpr auto kCounter = MetricType::Counter;
constexpr auto kGauge = MetricType::Gauge;

// A number that every `Of` has.
template <typename Of>
struct Measure {
  const char* name;
  MetricType type;
  const char* help;
  double (*value)(const Of&);
};

template <typename Number>
double number(Number value) {
  return static_cast<double>(value);
}
double seconds(std::int64_t ms) { return number(ms) / 1000.0; }

ClientMetric sample(MetricType type, double value, Labels labels = {}) {
  ClientMetric metric;
  metric.label = std::move(labels);
  (type == kCounter ? metric.counter.value : metric.gauge.value) = value;
  return metric;
}

// ---- the hub ------------------------------------------------------------------------------------

struct Hub {
  const State& state;
  const bus::Load& load;
};

constexpr Measure<Hub> kOfHub[] = {
    {"hyps_hub_start_time_seconds", kGauge, "When the hub started, in seconds since 1970",
     [](const Hub& h) { return seconds(h.state.tally.started_unix_ms); }},
    {"hyps_hub_accepting", kGauge, "1: it takes jobs; 0: its disk or queue is full",
     [](const Hub& h) { return number(problem_of(h.state).empty()); }},
    {"hyps_hub_events_waiting", kGauge, "Messages that have arrived and wait for the hub's thread",
     [](const Hub& h) { return number(h.load.waiting); }},
    {"hyps_bus_received_bytes_total", kCounter, "What the broker has brought, but for heartbeats",
     [](const Hub& h) { return number(h.load.received_bytes); }},
    {"hyps_bus_sent_bytes_total", kCounter, "What the hub has given to the broker",
     [](const Hub& h) { return number(h.load.sent_bytes); }},
    {"hyps_bus_dropped_messages_total", kCounter, "Messages that nobody could or should have sent",
     [](const Hub& h) { return number(h.state.dropped_frames); }},
    {"hyps_results_stale_total", kCounter, "Results that nobody waited for any more",
     [](const Hub& h) { return number(h.state.stale_results); }},
    {"hyps_jobs_refused_total", kCounter, "Inputs that never became jobs",
     [](const Hub& h) { return number(h.state.tally.refused); }},
    {"hyps_checkpoints_total", kCounter, "Feature maps that were stored",
     [](const Hub& h) { return number(h.state.tally.checkpoints); }},
    {"hyps_checkpoint_bytes_total", kCounter, "Bytes of these",
     [](const Hub& h) { return number(h.state.tally.checkpoint_bytes); }},
    {"hyps_store_kept_bytes", kGauge, "Feature maps of finished jobs that are kept",
     [](const Hub& h) { return number(h.state.feature_map_bytes); }},
    {"hyps_store_disk_free_bytes", kGauge, "What the disk below the store has left",
     [](const Hub& h) { return number(h.state.disk_free.value_or(0)); }},
    {"hyps_store_disk_size_bytes", kGauge, "What that disk holds in all",
     [](const Hub& h) { return number(h.state.disk_total); }},
    {"hyps_store_written_bytes_total", kCounter,
     "Bytes that the hub has written to disk, including compactions",
     [](const Hub& h) { return number(h.state.disk_usage.written()); }},
    {"hyps_store_writes_retried", kGauge, "Writes that have failed and are tried again",
     [](const Hub& h) { return number(h.state.retries.size()); }},
    {"hyps_managers", kGauge, "Managers that are there",
     [](const Hub& h) { return number(h.state.managers.size()); }},
    {"hyps_voters", kGauge, "Voters that are there",
     [](const Hub& h) { return number(h.state.voters.size()); }},
    {"hyps_votes_open", kGauge, "Partitions whose replicas have not all been judged",
     [](const Hub& h) { return number(h.state.ballots.size()); }},
    {"hyps_votes_agreed_total", kCounter, "Votes in which a quorum agreed",
     [](const Hub& h) { return number(h.state.tally.agreed); }},
    {"hyps_votes_split_total", kCounter, "Votes without a quorum: computed again",
     [](const Hub& h) { return number(h.state.tally.split); }},
    {"hyps_spot_checks_right_total", kCounter, "Jobs of known answer that were answered right",
     [](const Hub& h) { return number(h.state.tally.right); }},
    {"hyps_spot_checks_wrong_total", kCounter, "Jobs of known answer that were answered wrong",
     [](const Hub& h) { return number(h.state.tally.wrong); }},
    {"hyps_suspects", kGauge, "Partitions of jobs that workers were lost with, not computed yet",
     [](const Hub& h) { return number(h.state.suspects.size()); }},
};

// ---- models -------------------------------------------------------------------------------------

struct Model {
  const State& state;
  const protocol::ModelRecord& record;
  const ModelTally& tally;
  JobCounts jobs;
};

constexpr Measure<Model> kOfModels[] = {
    {"hyps_jobs_accepted_total", kCounter, "Jobs that were accepted",
     [](const Model& m) { return number(m.tally.accepted); }},
    {"hyps_jobs_answered_total", kCounter, "Jobs that were answered",
     [](const Model& m) { return number(m.tally.answered); }},
    {"hyps_jobs_failed_total", kCounter, "Jobs that failed, or were cancelled",
     [](const Model& m) { return number(m.tally.failed); }},
    {"hyps_jobs_superseded_total", kCounter, "Jobs whose source had sent a newer picture",
     [](const Model& m) { return number(m.tally.superseded); }},
    {"hyps_jobs_waiting", kGauge, "Jobs that have not begun",
     [](const Model& m) { return number(m.jobs.waiting); }},
    {"hyps_jobs_running", kGauge, "Jobs that are computed",
     [](const Model& m) { return number(m.jobs.running); }},
    {"hyps_partitions_computed_total", kCounter, "Partitions whose outputs were stored",
     [](const Model& m) { return number(m.tally.computed); }},
    {"hyps_partitions_recovered_total", kCounter,
     "Partitions taken back from workers that were gone, late or wrong",
     [](const Model& m) { return number(m.tally.recovered); }},
    {"hyps_model_partitions", kGauge, "Partitions of its plan",
     [](const Model& m) {
       const auto plan = m.state.plans.find(m.record.plan);
       return number(plan == m.state.plans.end() ? 0 : plan->second.declared().size());
     }},
    {"hyps_model_ready", kGauge, "1: it answers",
     [](const Model& m) { return number(m.record.state == "ready"); }},
    {"hyps_model_troubled", kGauge, "1: `hyps get models` tells a problem",
     [](const Model& m) {
       return number(!problem_of(m.state, last_deployed(m.state, m.record)).empty());
     }},
};

ClientMetric histogram(const Latencies& latencies, Labels labels) {
  ClientMetric metric;
  metric.label = std::move(labels);
  std::uint64_t count = 0;
  for (std::size_t i = 0; i < latencies.counts().size(); ++i) {
    count += latencies.counts()[i];
    const bool is_last = i == Latencies::kBoundsMs.size();
    metric.histogram.bucket.push_back({count, is_last ? std::numeric_limits<double>::infinity()
                                                      : seconds(Latencies::kBoundsMs[i])});
  }
  metric.histogram.sample_count = count;
  metric.histogram.sample_sum = seconds(latencies.sum_ms());
  return metric;
}

// ---- workers ------------------------------------------------------------------------------------

struct Known {
  const Worker& worker;
  voting::Reputation reputation;
};

constexpr Measure<Known> kOfWorkers[] = {
    {"hyps_worker_online", kGauge, "1: it is there",
     [](const Known& k) { return number(k.worker.online); }},
    {"hyps_worker_memory_limit_bytes", kGauge, "All that it may hold",
     [](const Known& k) { return number(k.worker.info.memory_bytes); }},
    {"hyps_worker_memory_used_bytes", kGauge, "What its loaded partitions take",
     [](const Known& k) { return number(k.worker.resident_bytes); }},
    {"hyps_worker_pace_flops", kGauge, "Operations a second that it can do; 0: not known",
     [](const Known& k) {
       const protocol::Pace pace = k.worker.pace.value_or(protocol::Pace());
       return pace.gflops * 1e9 * pace.cores;
     }},
    {"hyps_worker_link_bytes_per_second", kGauge, "What its link was seen to bring; 0: not known",
     [](const Known& k) { return number(k.worker.arriving_rate); }},
    {"hyps_worker_tasks", kGauge, "Partitions of jobs that it has been given",
     [](const Known& k) { return number(k.worker.credits.size()); }},
    {"hyps_worker_tasks_done_total", kCounter, "Those whose outputs were stored",
     [](const Known& k) { return number(k.worker.done); }},
    {"hyps_worker_compute_seconds_total", kCounter, "How long it computed these",
     [](const Known& k) { return number(k.worker.compute_us) / 1e6; }},
    {"hyps_worker_agreements_total", kCounter, "Its results that agreed with a quorum's",
     [](const Known& k) { return number(k.reputation.agreements); }},
    {"hyps_worker_lies_total", kCounter, "Its results that were proved wrong",
     [](const Known& k) { return number(k.reputation.lies); }},
    {"hyps_worker_quarantined", kGauge, "1: its results do not count",
     [](const Known& k) { return number(k.reputation.quarantined); }},
};

// ---- all ----------------------------------------------------------------------------------------

// `things`: each with its name, which is the label's value.
template <typename Of, std::size_t count>
void add(std::vector<MetricFamily>& families, const Measure<Of> (&measures)[count],
         const char* label, const std::vector<std::pair<std::string, Of>>& things) {
  for (const Measure<Of>& measure : measures) {
    MetricFamily family{measure.name, measure.help, measure.type, {}};
    for (const auto& [name, thing] : things) {
      const Labels labels = name.empty() ? Labels() : Labels{{label, name}};
      family.metric.push_back(sample(measure.type, measure.value(thing), labels));
    }
    families.push_back(std::move(family));
  }
}

}  // namespace

std::string metrics_text(const State& s, const bus::Load& load) {
  std::vector<MetricFamily> families;
  families.push_back({"hyps_build_info",
                      "1; the label says the hub's release",
                      kGauge,
                      {sample(kGauge, 1, {{"version", HYPS_VERSION}})}});
  add<Hub>(families, kOfHub, "", {{"", Hub{s, load}}});

  static const ModelTally kNothing;
  auto jobs = count_jobs(s);
  std::vector<std::pair<std::string, Model>> models;
  MetricFamily latency{"hyps_job_latency_seconds",
                       "From a job's acceptance to its answer",
                       MetricType::Histogram,
                       {}};
  for (const auto& [name, record] : s.models) {
    const auto known = s.tally.models.find(name);
    const ModelTally& tally = known == s.tally.models.end() ? kNothing : known->second;
    models.emplace_back(name.text, Model{s, record, tally, jobs[name]});
    latency.metric.push_back(histogram(tally.latencies, {{"model", name.text}}));
  }
  add(families, kOfModels, "model", models);
  families.push_back(std::move(latency));

  std::vector<std::pair<std::string, Known>> workers;
  for (const auto& [id, worker] : s.workers) {
    const auto known = s.reputations.find(id);
    workers.emplace_back(id.text, Known{worker, known == s.reputations.end() ? voting::Reputation()
                                                                             : known->second});
  }
  add(families, kOfWorkers, "worker", workers);
  return prometheus::TextSerializer().Serialize(families);
}

http::Reply reply_to(const State& s, const bus::Load& load, const std::string& path) {
  if (path == "/metrics") return {200, metrics_text(s, load), "text/plain; version=0.0.4"};
  if (path == "/healthz") return {200, "ok\n"};
  if (path != "/readyz") return {404, "there are /metrics, /healthz and /readyz\n"};
  const std::string problem = s.connected ? problem_of(s) : "there is no broker";
  return problem.empty() ? http::Reply{200, "ok\n"} : http::Reply{503, problem + "\n"};
}

}  // namespace hyps::hub
