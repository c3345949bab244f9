#include "services/hub/workers/accelerators.hpp"

#include <tuple>

#include "common/vision/regions/table.hpp"
#include "common/vision/types/codec.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/tuning.hpp"

namespace hyps::hub {
namespace {

using protocol::AcceleratorState;

constexpr Milliseconds kElectionTime{200};  // For the other workers to reach the server too.
constexpr Milliseconds kReportTimeout{15'000};
constexpr Milliseconds kOrderPeriod{2000};
constexpr std::size_t kMaxReportedText = 300;
constexpr double kMaxTestMs = 1e6;
constexpr Milliseconds kIdleTime{2000};
constexpr Milliseconds kKnownRetry{10'000};
// While it does not serve, the CPUs compute everything anyway, so samples cost nothing.
constexpr Milliseconds kTrialSamplePause{1000};
constexpr Milliseconds kMinSamplePause{30'000};
constexpr Milliseconds kMaxSamplePause{600'000};
constexpr std::int64_t kTasksPerSample = 100;

bool may_host(const Worker& worker) {
  return worker.online && worker.info.safe_zone && !worker.draining &&
         worker.info.can(protocol::capability::kAccelerators);
}

bool has_votes(const PlanState& plan) {
  return std::ranges::any_of(plan.declared(), [](auto& part) { return part.replication.votes(); });
}

// The model whose whole network the task runs, if it does. A second model's partition has its name.
std::string model_of(const PlanState& plan, std::size_t index) {
  const PlanState::Fanout* fanout = plan.fanout_of(index);
  if (fanout == nullptr) return plan.has_regions() ? "" : plan.model.text;
  return fanout == plan.fanouts.data() ? plan.model.text
                                       : plan.plan.partitions[fanout->region].name.text;
}

// Why the accelerator cannot be used, whatever its server does.
std::string obstacle_to(const State& s, const Accelerator& accelerator) {
  const auto& [name, address, model, known, fault, percent] = accelerator.definition;
  const Worker* namesake = s.workers.find(WorkerId(name));
  if (namesake != nullptr && !is_accelerator(*namesake)) return "a worker has the same name";
  const protocol::ModelRecord* record = s.models.find(ModelName(model));
  if (record == nullptr) return "its model " + model + " is not deployed";
  const PlanState* plan = s.plans.find(record->plan);
  if (plan == nullptr) return "its model " + model + " has no plan yet";
  if (has_votes(*plan)) return "accelerators cannot vote; deploy " + model + " without --replicas";
  if (std::ranges::none_of(s.workers, [](const auto& one) { return may_host(one.second); })) {
    return "it needs a worker in the safe zone";
  }
  return {};
}

}  // namespace

Accelerators::Accelerators(State& state, Lifecycle& lifecycle, Intake& intake, Attempts& attempts)
    : Rules(state),
      accelerators_(state.accelerators),
      workers_(state.workers),
      plans_(state.plans),
      jobs_(state.jobs),
      lifecycle_(lifecycle),
      intake_(intake),
      attempts_(attempts) {}

void Accelerators::define(const std::map<std::string, std::string>& records) {
  std::set<WorkerId> names;
  for (auto at = records.lower_bound(std::string(protocol::kAcceleratorRecords));
       at != records.end() && at->first.starts_with(protocol::kAcceleratorRecords); ++at) {
    const auto definition = protocol::parse_accelerator(at->second);
    if (!definition) continue;
    const WorkerId name(definition->name);
    names.insert(name);
    Accelerator& accelerator = accelerators_[name];
    const protocol::Accelerator before = std::exchange(accelerator.definition, *definition);
    if (std::tie(before.address, before.model, before.known) !=
        std::tie(definition->address, definition->model, definition->known)) {
      set_host(accelerator, {}, {});
    }
  }
  const auto is_removed = [&](const auto& one) { return !names.contains(one.first); };
  for (const auto& one : accelerators_) {
    if (is_removed(one)) io_.erase({kKnownImages + one.first.text});
  }
  if (std::erase_if(accelerators_, is_removed) > 0) due_.plans = due_.status = true;
}

void Accelerators::put_known_image(const Peer& peer, const protocol::PutRecord& put) {
  const std::string name = put.key.substr(protocol::kKnownImageRecords.size());
  if (!is_valid_name(name) || put.value.size() > protocol::kMaxSampleBytes) {
    return io_.refuse(peer, put.request, invalid("a known image needs a name and at most 4 MB"));
  }
  io_.persist({{{kKnownImages + name, Blob::of(put.value)}}, {}, {}},
              [this, peer, request = put.request](const Status& status) {
                status ? io_.confirm(peer, request, "{}")
                       : io_.refuse(peer, request, status.error());
              });
}

bool needs_second_opinion(const JobSummary& job, const Blob& output) {
  if (job.purpose != Purpose::recheck) return false;
  const auto result = parse_result(output.text());
  return result && result->is(ImageResult::Kind::boxes) &&
         (result->detections.empty() || result->possibly_cut);
}

// ---- Hosts --------------------------------------------------------------------------------------

void Accelerators::set_host(Accelerator& accelerator, const WorkerId& host,
                            protocol::AcceleratorReport report) {
  accelerator.host = host;
  accelerator.reached_by.clear();
  accelerator.report = std::move(report);
  accelerator.changed_at = s_.now.steady;
  accelerator.known_due.reset();
  if (!accelerator.definition.known.empty()) accelerator.known_due = s_.now.steady;
  due_.plans = due_.status = due_.schedule = true;
}

void Accelerators::on_hello(const WorkerId& worker) {
  sent_.erase(worker);
  due_.plans = due_.plans || accelerators_.contains(worker);
  for (auto& [name, accelerator] : accelerators_) {
    if (accelerator.host == worker) set_host(accelerator, {}, {});
  }
}

void Accelerators::on_report(const WorkerId& worker, protocol::AcceleratorReport report) {
  for (std::string* text : {&report.problem, &report.format, &report.advice})
    text->resize(std::min(text->size(), kMaxReportedText));
  report.test_ms = report.test_ms > 0 ? std::min(report.test_ms, kMaxTestMs) : 0;
  const Worker* reporter = workers_.find(worker);
  Accelerator* accelerator = lookup(accelerators_, WorkerId(report.name));
  if (reporter == nullptr || !may_host(*reporter)) return;
  sent_.try_emplace(worker);  // If its orders are stale, it gets new ones.
  if (accelerator == nullptr || accelerator->deployment.empty()) return;
  const bool is_unreachable = report.state == AcceleratorState::unreachable;
  if (accelerator->host.empty()) {
    if (report.state == AcceleratorState::starting) {
      accelerator->reached_by.emplace(worker, s_.now.steady);
    } else if (is_unreachable && accelerator->report.state != AcceleratorState::unreachable) {
      // Another worker may still reach it.
      accelerator->report.problem = report.problem;
    }
    return;
  }
  if (accelerator->host != worker) return;
  // While it gets no tasks, only its tests show how fast it is. A single slow one may be a warm-up.
  const double earlier_ms = std::exchange(accelerator->report.test_ms, report.test_ms);
  if (report.test_ms != earlier_ms && report.test_ms > 0 &&
      s_.now.steady - accelerator->computed_at > kIdleTime)
    accelerator->compute_ms =
        std::min(report.test_ms, std::max(earlier_ms, accelerator->compute_ms));
  if (report != accelerator->report) {
    const bool is_bad = is_unreachable || report.state == AcceleratorState::set_aside;
    io_.log(is_bad ? Log::Level::warn : Log::Level::info, "accelerator.state",
            {{"accelerator", report.name},
             {"state", enum_name(report.state)},
             {"problem", report.problem}});
    due_.status = due_.schedule = true;
  }
  if (is_unreachable) return set_host(*accelerator, {}, report);
  accelerator->report = report;
  accelerator->changed_at = s_.now.steady;
}

void Accelerators::update_host(Accelerator& accelerator) {
  constexpr Milliseconds kSearchTime{2000};
  const Milliseconds now = s_.now.steady;
  if (const std::string obstacle = obstacle_to(s_, accelerator); !obstacle.empty()) {
    accelerator.deployment.clear();
    const protocol::AcceleratorReport report{{}, AcceleratorState::set_aside, obstacle};
    if (accelerator.report != report) set_host(accelerator, {}, report);
    return;
  }
  const std::string deployment =
      deployment_of(s_, s_.models.find(ModelName(accelerator.definition.model))->plan);
  if (std::exchange(accelerator.deployment, deployment) != deployment) {
    return set_host(accelerator, {}, {});
  }
  const auto can_host = [this](const WorkerId& id) {
    return workers_.contains(id) && may_host(workers_.at(id));
  };
  const Milliseconds silence = s_.silence_since(accelerator.changed_at);
  if (!accelerator.host.empty()) {
    if (!can_host(accelerator.host) || silence > kReportTimeout) set_host(accelerator, {}, {});
    return;
  }
  auto& reached_by = accelerator.reached_by;
  std::erase_if(reached_by, [&](const auto& one) { return !can_host(one.first); });
  if (std::ranges::none_of(reached_by,
                           [&](auto& one) { return now - one.second >= kElectionTime; })) {
    if (accelerator.report.state == AcceleratorState::unreachable || !reached_by.empty() ||
        accelerator.report.problem.empty() || silence < kSearchTime) {
      return;
    }
    accelerator.report.state = AcceleratorState::unreachable;
    due_.status = true;
    return;
  }
  // Building tensors takes CPU time, which the hub's machine has least of.
  const auto load_of = [this](const auto& one) {
    const auto& pace = workers_.at(one.first).pace;
    const auto hosts = [&](const auto& other) { return other.second.host == one.first; };
    return std::pair(!pace.machine.empty() && pace.machine == s_.config.machine,
                     std::ranges::count_if(accelerators_, hosts));
  };
  set_host(accelerator, WorkerId(std::ranges::min_element(reached_by, {}, load_of)->first), {});
}

void Accelerators::send_orders() {
  std::erase_if(sent_, [this](const auto& one) { return !workers_.contains(one.first); });
  for (const auto& [id, worker] : workers_) {
    if (!worker.online || !worker.info.can(protocol::capability::kAccelerators)) continue;
    protocol::AcceleratorOrders orders;
    for (const auto& [name, one] : accelerators_) {
      if (!may_host(worker) || one.deployment.empty() || (!one.host.empty() && one.host != id))
        continue;
      orders.all.push_back({one.definition, one.deployment, one.host == id});
    }
    const Sent* sent = lookup(sent_, id);
    const bool is_current =
        sent != nullptr && sent->orders == orders && s_.now.steady - sent->at < kOrderPeriod;
    if (is_current || (sent == nullptr && orders.all.empty())) continue;
    io_.send_worker(id, orders);
    sent_[id] = {orders, s_.now.steady};
    if (orders.all.empty()) sent_.erase(id);
  }
}

void Accelerators::update_routes() {
  for (const auto& [id, plan] : plans_) {
    const protocol::ModelRecord* record = s_.models.find(plan.model);
    std::vector<std::size_t> tasks;
    if (record != nullptr && record->plan == id && !has_votes(plan)) {
      if (plan.fused) tasks.push_back(*plan.fused);
      for (const PlanState::Fanout& fanout : plan.fanouts) tasks.push_back(fanout.region);
    }
    std::vector<protocol::Route> routes;
    for (const auto& [name, accelerator] : accelerators_) {
      const Worker* worker = workers_.find(name);
      if (worker == nullptr || !is_accelerator(*worker)) continue;
      for (const std::size_t index : tasks) {
        if (model_of(plan, index) != accelerator.definition.model) continue;
        routes.push_back({plan.plan.partitions[index].name, name, 1});
      }
    }
    if (routes == plan.accelerator_routes) continue;
    plans_.set_accelerator_routes(id, std::move(routes));
    attempts_.revoke_moved(plan);
    due_.schedule = true;
  }
}

void Accelerators::tick() {
  const auto elapsed_ms =
      static_cast<double>((s_.now.steady - std::exchange(ticked_at_, s_.now.steady)).count());
  if (!io_.is_connected()) return;
  for (auto& entry : accelerators_) {
    Accelerator& accelerator = entry.second;
    accelerator.busy_share =
        accelerator.busy_share * std::exp(-elapsed_ms / tuning::kBusyMemoryMs) +
        std::exchange(accelerator.busy_ms, 0) / tuning::kBusyMemoryMs;
    update_host(accelerator);
    if (accelerator.host.empty() || !accelerator.known_due ||
        s_.now.steady < *accelerator.known_due) {
      continue;
    }
    accelerator.known_due = s_.now.steady + kKnownRetry;
    io_.read(kKnownImages + entry.first.text,
             [this, name = entry.first](const Result<Blob>& image) {
               const Accelerator* one = lookup(accelerators_, name);
               if (one != nullptr)
                 start_sample(*one, ModelName(one->definition.model), image, true);
             });
  }
  send_orders();
  const auto is_removed = [this](const auto& one) {
    return is_accelerator(one.second) && !one.second.online && one.second.credits.empty() &&
           !accelerators_.contains(one.first);
  };
  const auto removed = std::ranges::find_if(workers_, is_removed);
  if (removed != workers_.end()) workers_.remove(WorkerId(removed->first));
}

// ---- Samples ------------------------------------------------------------------------------------

// Has the CPUs compute an image. on_computed() then sees their result.
void Accelerators::start_sample(const Accelerator& accelerator, const ModelName& model,
                                const Result<Blob>& image, bool is_known) {
  const std::string& name = accelerator.definition.name;
  JobId& job = samples_[WorkerId(name)];
  const protocol::ModelRecord* record = s_.models.find(model);
  if (!image || record == nullptr || !plans_.contains(record->plan) ||
      refusal_reason(s_, model, {}, false) || jobs_.contains(job)) {
    return;
  }
  JobSummary sample;
  sample.model = model;
  sample.is_durable = false;
  sample.purpose = Purpose::sample;
  sample.sample_for = name;
  sample.is_known_sample = is_known;
  job = intake_.add_internal_job(std::move(sample), *image, [](const JobId&) {});
}

void Accelerators::drop_samples(const ModelName& model) {
  for (const auto& [name, id] : samples_) {
    Job* job = jobs_.find(id);
    if (job != nullptr && job->model() == model) lifecycle_.forget(*job);
  }
}

void Accelerators::send_sample(Accelerator& accelerator, const Task& task, const Blob& result) {
  const Job& job = task.job();
  const auto number = protocol::number_of(task.key().partition);
  protocol::AcceleratorSample sample{
      accelerator.definition.name, {}, {}, std::string(result.text())};
  sample.is_known = job.summary().is_known_sample && job.summary().sample_for == sample.name;
  if (sample.is_known && number.value_or(0) > 0) return;  // The first window is the whole image.
  if (sample.is_known) accelerator.known_due.reset();
  accelerator.sampled_at = s_.now.steady;
  const auto send = [this, id = job.id(),
                     host = accelerator.host](protocol::AcceleratorSample one) {
    read_tensor(s_, io_, id, partition::kImageTensor,
                [this, host, one = std::move(one)](const Result<Blob>& image) mutable {
                  const Worker* worker = workers_.find(host);
                  if (!image || worker == nullptr || !may_host(*worker)) return;
                  one.image = *image;
                  io_.send_worker(host, one);
                });
  };
  if (!number) return send(std::move(sample));
  read_tensor(
      s_, io_, job.id(), task.partition().inputs.back().name,
      [send, sample, index = static_cast<std::size_t>(*number)](const Result<Blob>& list) mutable {
        const auto rows = regions::rows_of(list ? *list : Blob());
        if (!rows || index >= rows->size()) return;
        const image::Rect& row = (*rows)[index];
        sample.region = {row.x, row.y, row.width, row.height};
        send(sample);
      });
}

void Accelerators::on_computed(const Task& task, const Attempt& attempt) {
  if (accelerators_.empty() || !attempt.done || attempt.done->outputs.size() != 1) return;
  const Job& job = task.job();
  if (job.summary().purpose == Purpose::probation) return;  // Its result may be wrong.
  const Milliseconds now = s_.now.steady;
  const bool is_small = std::cmp_less_equal(job.image_bytes(), protocol::kMaxSampleBytes);
  if (Accelerator* accelerator = lookup(accelerators_, attempt.worker)) {
    const double ms = std::max(static_cast<double>(attempt.done->compute_us) / 1000, 0.1);
    accelerator->compute_ms += tuning::kSampleWeight * (ms - accelerator->compute_ms);
    accelerator->busy_ms += ms;
    accelerator->computed_at = now;
    const bool is_busy = ++accelerator->tasks_since_sample >= kTasksPerSample;
    if (!is_small || now - accelerator->sampled_at < (is_busy ? kMinSamplePause : kMaxSamplePause))
      return;
    accelerator->sampled_at = now;
    accelerator->tasks_since_sample = 0;
    return read_tensor(
        s_, io_, job.id(), partition::kImageTensor,
        [this, one = *accelerator, model = job.model()](const Result<Blob>& image) {
          // A job cannot be added while another's outputs are being handled.
          io_.defer([this, one, model, image] { start_sample(one, model, image, false); });
        });
  }
  const std::string& tensor = attempt.done->outputs.front().tensor;
  const Attempt::Received* output = lookup(attempt.received, tensor);
  const bool is_result = task.plan().has_regions() || tensor == partition::kAnswerTensor;
  if (!is_small || !is_result || output == nullptr || task.is_replicated() ||
      output->data.size() > protocol::kMaxSampleBytes) {
    return;
  }
  for (auto& [name, accelerator] : accelerators_) {
    const Milliseconds pause = accelerator.is_serving() ? kMinSamplePause : kTrialSamplePause;
    if (!accelerator.host.empty() &&
        accelerator.definition.model == model_of(task.plan(), task.index()) &&
        (job.summary().sample_for == name.text || now - accelerator.sampled_at >= pause)) {
      send_sample(accelerator, task, output->data);
    }
  }
}

}  // namespace hyps::hub
