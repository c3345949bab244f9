#include "services/hub/api/metrics.hpp"

#include <prometheus/text_serializer.h>

#include "common/cluster/protocol/board.hpp"
#include "services/hub/api/status.hpp"
#include "services/hub/models/successors.hpp"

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
    {"hyps_hub_start_time_seconds", kGauge,
     "Start time of the hub, in seconds since the Unix epoch",
     [](const Hub& h) { return seconds(h.state.tally.started_unix_ms); }},
    {"hyps_hub_accepting", kGauge, "1 if the hub accepts jobs, 0 if its disk or queue is full",
     [](const Hub& h) { return number(problem_of(h.state).empty()); }},
    {"hyps_hub_events_waiting", kGauge, "Received messages that the hub has not processed yet",
     [](const Hub& h) { return number(h.load.waiting); }},
    {"hyps_bus_received_bytes_total", kCounter,
     "Bytes received from the broker, excluding heartbeats",
     [](const Hub& h) { return number(h.load.received_bytes); }},
    {"hyps_bus_sent_bytes_total", kCounter, "Bytes sent to the broker",
     [](const Hub& h) { return number(h.load.sent_bytes); }},
    {"hyps_bus_dropped_messages_total", kCounter, "Messages dropped as malformed or unauthorized",
     [](const Hub& h) { return number(h.state.tally.dropped_frames); }},
    {"hyps_results_stale_total", kCounter,
     "Task results that arrived when they were no longer needed",
     [](const Hub& h) { return number(h.state.tally.stale_results); }},
    {"hyps_jobs_refused_total", kCounter, "Inputs that the hub refused",
     [](const Hub& h) {
       std::int64_t total = 0;
       for (const auto& [code, count] : h.state.tally.refused) total += count;
       return number(total);
     }},
    {"hyps_checkpoints_total", kCounter, "Feature maps that were stored",
     [](const Hub& h) { return number(h.state.tally.checkpoints); }},
    {"hyps_checkpoint_bytes_total", kCounter, "Bytes of feature maps that were stored",
     [](const Hub& h) { return number(h.state.tally.checkpoint_bytes); }},
    {"hyps_store_kept_bytes", kGauge, "Bytes of feature maps kept for finished jobs",
     [](const Hub& h) { return number(h.state.finished.bytes()); }},
    {"hyps_store_disk_free_bytes", kGauge, "Free space on the store's disk",
     [](const Hub& h) { return number(h.state.disk.free()); }},
    {"hyps_store_disk_size_bytes", kGauge, "Total size of the store's disk",
     [](const Hub& h) { return number(h.state.disk.total()); }},
    {"hyps_store_written_bytes_total", kCounter,
     "Bytes that the hub and its etcd have written to disk, including compactions",
     [](const Hub& h) { return number(h.state.io.disk_usage().written()); }},
    {"hyps_store_writes_retried", kGauge, "Failed writes that are being retried",
     [](const Hub& h) { return number(h.state.io.pending_retries()); }},
    {"hyps_managers", kGauge, "Managers online",
     [](const Hub& h) { return number(h.state.managers.online.size()); }},
    {"hyps_voters", kGauge, "Voters online",
     [](const Hub& h) { return number(h.state.ballots.voters().size()); }},
    {"hyps_votes_open", kGauge, "Tasks whose replicas have not all been compared yet",
     [](const Hub& h) { return number(h.state.ballots.size()); }},
    {"hyps_votes_agreed_total", kCounter, "Votes in which a quorum agreed",
     [](const Hub& h) { return number(h.state.tally.agreed); }},
    {"hyps_votes_split_total", kCounter,
     "Votes without a quorum, after which the task is recomputed",
     [](const Hub& h) { return number(h.state.tally.split); }},
    {"hyps_background_checks_passed_total", kCounter,
     "Tasks that another worker has computed again with the same outcome",
     [](const Hub& h) { return number(h.state.tally.checks_passed); }},
    {"hyps_background_checks_failed_total", kCounter,
     "Background checks that have proven a worker faulty",
     [](const Hub& h) { return number(h.state.tally.checks_failed); }},
    {"hyps_spot_checks_right_total", kCounter, "Spot checks that returned the expected result",
     [](const Hub& h) { return number(h.state.tally.right); }},
    {"hyps_spot_checks_wrong_total", kCounter, "Spot checks that returned a wrong result",
     [](const Hub& h) { return number(h.state.tally.wrong); }},
    {"hyps_suspects", kGauge, "Unfinished tasks that may be crashing their workers (poison tasks)",
     [](const Hub& h) { return number(h.state.suspects.size()); }},
};

constexpr Measure<std::int64_t> kOfRefusals[] = {
    {"hyps_images_refused_total", kCounter,
     "Images that the hub or the broker refused, by error code",
     [](const std::int64_t& count) { return number(count); }},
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
    {"hyps_jobs_answered_total", kCounter, "Jobs that finished with a result",
     [](const Model& m) { return number(m.tally.answered); }},
    {"hyps_jobs_failed_total", kCounter, "Jobs that failed, or were cancelled",
     [](const Model& m) { return number(m.tally.failed); }},
    {"hyps_jobs_superseded_total", kCounter,
     "Jobs superseded by a newer image from the same source",
     [](const Model& m) { return number(m.tally.superseded); }},
    {"hyps_jobs_waiting", kGauge, "Jobs that have not started",
     [](const Model& m) { return number(m.jobs.waiting); }},
    {"hyps_jobs_running", kGauge, "Jobs that are running",
     [](const Model& m) { return number(m.jobs.running); }},
    {"hyps_partitions_computed_total", kCounter, "Tasks whose outputs were stored",
     [](const Model& m) { return number(m.tally.computed); }},
    {"hyps_partitions_recovered_total", kCounter,
     "Tasks revoked from offline, slow or faulty workers",
     [](const Model& m) { return number(m.tally.recovered); }},
    {"hyps_model_partitions", kGauge, "Partitions in the model's plan",
     [](const Model& m) {
       const PlanState* plan = m.state.plans.find(m.record.plan);
       return number(plan == nullptr ? 0 : plan->declared().size());
     }},
    {"hyps_model_ready", kGauge, "1 if the model is ready to run jobs",
     [](const Model& m) { return number(m.record.state == ModelState::ready); }},
    {"hyps_model_troubled", kGauge, "1 if `hyps get models` reports a problem",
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
    {"hyps_worker_online", kGauge, "1 if the worker is online",
     [](const Known& k) { return number(k.worker.online); }},
    {"hyps_worker_memory_limit_bytes", kGauge, "Memory budget of the worker",
     [](const Known& k) { return number(k.worker.info.memory_bytes); }},
    {"hyps_worker_memory_used_bytes", kGauge, "Memory used by the worker's loaded partitions",
     [](const Known& k) { return number(k.worker.resident_bytes); }},
    {"hyps_worker_pace_flops", kGauge, "Compute speed in FLOP/s, or 0 if unknown",
     [](const Known& k) { return k.worker.device.gflops * 1e9; }},
    {"hyps_worker_link_bytes_per_second", kGauge,
     "Measured receive rate of the worker's link, or 0 if unknown",
     [](const Known& k) { return number(k.worker.arriving_rate); }},
    {"hyps_worker_tasks", kGauge, "Tasks currently assigned to the worker",
     [](const Known& k) { return number(k.worker.credits.size()); }},
    {"hyps_worker_tasks_done_total", kCounter,
     "Tasks that the worker completed and whose outputs were stored",
     [](const Known& k) { return number(k.worker.done); }},
    {"hyps_worker_compute_seconds_total", kCounter, "Compute time of the worker's completed tasks",
     [](const Known& k) { return number(k.worker.compute_us) / 1e6; }},
    {"hyps_worker_agreements_total", kCounter, "Results of the worker that agreed with a quorum",
     [](const Known& k) { return number(k.reputation.agreements); }},
    {"hyps_worker_lies_total", kCounter, "Results of the worker that were proved wrong",
     [](const Known& k) { return number(k.reputation.lies); }},
    {"hyps_worker_under_voltage", kGauge,
     "1 if the Pi's supply voltage was too low in the last ten minutes",
     [](const Known& k) { return number(reports(k.worker, protocol::kUnderVoltage.code)); }},
    {"hyps_worker_thermal_throttling", kGauge,
     "1 if the Pi was throttled by heat in the last ten minutes",
     [](const Known& k) { return number(reports(k.worker, protocol::kThermalThrottling.code)); }},
    {"hyps_worker_quarantined", kGauge,
     "1 if the worker is quarantined and its results are ignored",
     [](const Known& k) { return number(k.reputation.quarantined); }},
};

constexpr Measure<Accelerator> kOfAccelerators[] = {
    {"hyps_accelerator_serving", kGauge, "1 if the accelerator has passed its tests and gets tasks",
     [](const Accelerator& a) { return number(a.is_serving()); }},
    {"hyps_accelerator_set_aside", kGauge, "1 if it is unreachable or has failed a test",
     [](const Accelerator& a) { return number(a.has_failed()); }},
};

// ---- gateways and cameras -----------------------------------------------------------------------

constexpr Measure<GatewayTable::Camera> kOfCameras[] = {
    {"hyps_camera_online", kGauge,
     "1 if the camera gets results, 0 if it is starting or has failed",
     [](const GatewayTable::Camera& c) {
       return number(c.state == protocol::CameraState::online);
     }},
};

constexpr Measure<GatewayTable::Gateway> kOfGateways[] = {
    {"hyps_gateway_online", kGauge, "1 if the gateway is online",
     [](const GatewayTable::Gateway& g) { return number(g.is_online); }},
};

constexpr Measure<reply::ZmqCounts> kOfZmq[] = {
    {"hyps_zmq_requests_total", kCounter, "Detection requests that arrived over ZeroMQ",
     [](const reply::ZmqCounts& z) { return number(z.requests); }},
    {"hyps_zmq_late_replies_total", kCounter, "Requests without a reply within zmq_timeout_ms",
     [](const reply::ZmqCounts& z) { return number(z.late); }},
    {"hyps_zmq_failed_requests_total", kCounter, "Requests that got no result for another reason",
     [](const reply::ZmqCounts& z) { return number(z.failed); }},
};

// ---- all ----------------------------------------------------------------------------------------

// `things`: each with its name, which is the label's value.
template <typename Of, std::size_t count>
void add(std::vector<MetricFamily>& families, const Measure<Of> (&measures)[count],
         const char* label, const std::vector<std::pair<std::string, Of>>& things) {
  for (const Measure<Of>& measure : measures) {
    MetricFamily family{measure.name, measure.help, measure.type, {}};
    for (const auto& [name, thing] : things) {
      Labels labels;
      if (!name.empty()) labels.push_back({label, name});
      family.metric.push_back(sample(measure.type, measure.value(thing), labels));
    }
    families.push_back(std::move(family));
  }
}

void add_gateways(std::vector<MetricFamily>& families, const GatewayTable::Health& health) {
  std::vector<std::pair<std::string, GatewayTable::Camera>> cameras;
  for (const auto& [name, camera] : health.cameras) {
    if (camera.state != protocol::CameraState::unknown &&
        camera.state != protocol::CameraState::off)
      cameras.emplace_back(name, camera);
  }
  add(families, kOfCameras, "camera", cameras);
  add(families, kOfGateways, "gateway", {health.gateways.begin(), health.gateways.end()});
  std::vector<std::pair<std::string, reply::ZmqCounts>> counts;
  for (const auto& [name, gateway] : health.gateways) {
    if (gateway.zmq) counts.emplace_back(name, *gateway.zmq);
  }
  add(families, kOfZmq, "gateway", counts);
}

using Control = std::reference_wrapper<const bus::Announcement>;

constexpr Measure<Control> kOfControl[] = {
    {"hyps_control_leading", kGauge, "1 if this hub serves, 0 if it is a follower",
     [](const Control& c) { return number(c.get().refusal().empty()); }},
    {"hyps_control_has_leader", kGauge, "0 if this control node knows no leader",
     [](const Control& c) { return number(c.get().node.empty() || !c.get().leader.empty()); }},
    {"hyps_control_nodes", kGauge, "Number of control nodes, or 0 for a single hub",
     [](const Control& c) { return number(c.get().nodes.size()); }},
    {"hyps_control_term", kGauge, "Rises with each change of leader",
     [](const Control& c) { return number(c.get().term); }},
    {"hyps_control_survives_failure", kGauge,
     "1 on the leader if the cluster can survive the loss of any control node",
     [](const Control& c) { return number(c.get().survives_failure); }},
};

std::vector<MetricFamily> common_families(const bus::Announcement& control) {
  std::vector<MetricFamily> families;
  families.push_back({"hyps_build_info",
                      "Always 1; the label holds the hub's version",
                      kGauge,
                      {sample(kGauge, 1, {{"version", HYPS_VERSION}})}});
  add<Control>(families, kOfControl, "", {{"", control}});
  return families;
}

http::Reply reply_with(const std::string& path, const std::function<std::string()>& metrics,
                       const std::string& problem) {
  if (path == "/metrics") return {200, metrics(), "text/plain; version=0.0.4"};
  if (path == "/healthz") return {200, "ok\n"};
  if (path != "/readyz") return {404, "not found; use /metrics, /healthz or /readyz\n"};
  return problem.empty() ? http::Reply{200, "ok\n"} : http::Reply{503, problem + "\n"};
}

}  // namespace

std::string metrics_text(const State& s, const bus::Load& load) {
  std::vector<MetricFamily> families = common_families(s.control);
  add<Hub>(families, kOfHub, "", {{"", Hub{s, load}}});
  std::vector<std::pair<std::string, std::int64_t>> refusals;
  // An alert on a rate needs the counter before its first increment.
  auto counts = count_refusals(s);
  for (const auto code :
       {FailureCode::queue_full, FailureCode::broker_full, FailureCode::disk_full})
    counts.try_emplace(code);
  refusals.reserve(counts.size());
  for (const auto& [code, count] : counts) refusals.emplace_back(enum_name(code), count);
  add(families, kOfRefusals, "reason", refusals);

  static const ModelTally kNothing;

  std::vector<std::pair<std::string, Model>> models;
  MetricFamily latency{"hyps_job_latency_seconds",
                       "Time from a job's acceptance to its result",
                       MetricType::Histogram,
                       {}};
  for (const auto& [name, record] : s.models) {
    const auto known = s.tally.models.find(name);
    const ModelTally& tally = known == s.tally.models.end() ? kNothing : known->second;
    models.emplace_back(name.text, Model{s, record, tally, s.jobs.count(name)});
    latency.metric.push_back(histogram(tally.latencies, {{"model", name.text}}));
  }
  add(families, kOfModels, "model", models);
  families.push_back(std::move(latency));

  std::vector<std::pair<std::string, Known>> workers;
  for (const auto& [id, worker] : s.workers) {
    workers.emplace_back(id.text, Known{worker, s.workers.reputation(id)});
  }
  add(families, kOfWorkers, "worker", workers);
  std::vector<std::pair<std::string, Accelerator>> accelerators;
  accelerators.reserve(s.accelerators.size());
  for (const auto& [name, one] : s.accelerators) accelerators.emplace_back(name.text, one);
  add(families, kOfAccelerators, "accelerator", accelerators);
  add_gateways(families, s.gateways.health());
  return prometheus::TextSerializer().Serialize(families);
}

http::Reply reply_to(const State& s, const bus::Load& load, const std::string& path) {
  return reply_with(
      path, [&] { return metrics_text(s, load); },
      s.io.is_connected() ? problem_of(s) : "not connected to the broker");
}

http::Reply reply_as_follower(const bus::Announcement& control, const std::string& path) {
  return reply_with(
      path, [&] { return prometheus::TextSerializer().Serialize(common_families(control)); },
      control.refusal());
}

}  // namespace hyps::hub
