#include "tests/sim/scenarios/worker_node.hpp"

#include "common/cluster/messaging/parcel.hpp"
#include "common/cluster/protocol/codec.hpp"
#include "common/cluster/protocol/steps.hpp"
#include "common/model/cnn/sharing.hpp"
#include "common/plan/partition/overlaps.hpp"
#include "common/plan/partition/shortcuts.hpp"
#include "common/plan/planning/stream_model.hpp"
#include "tests/sim/cluster/describe.hpp"

namespace hyps::sim {
namespace {

// These differ from the planner's assumptions, as a real Pi does.
constexpr double kFlopsPerWeightByte = 12;
constexpr double kFlopsPerImageByte = 5000;

worker::Output output_of(const cnn::Value& value) {
  static std::map<std::int64_t, std::pair<Blob, Digest>> zeros;
  if (value.name == partition::kAnswerTensor) {
    const Blob result = Blob::copy_of(std::string_view(R"({"top":[]})"));
    return {{value.name, result.size(), digest_of(result.bytes())}, result};
  }
  const auto [at, is_new] = zeros.try_emplace(value.bytes());
  auto& [data, digest] = at->second;
  if (is_new) {
    data = Blob::of(std::string(static_cast<std::size_t>(value.bytes()), 0));
    digest = digest_of(data.bytes());
  }
  return {{value.name, data.size(), digest}, data};
}

partition::Partition task_of(const partition::Partition& part, const worker::Compute::Item& item) {
  const bool reuses = part.overlaps && item.inputs.size() > as_task(part, false).inputs.size();
  return as_task(part, reuses);
}

double flops_of(const partition::Partition& task, const worker::Compute::Item& item) {
  const auto image =
      std::ranges::find(item.inputs, partition::kImageTensor, &worker::NamedBlob::name);
  const bool decodes = partition::reads_picture(task) ||
                       (task.kind == partition::Kind::ingest && task.activation_bytes > 0);
  const std::size_t image_bytes = decodes && image != item.inputs.end() ? image->data.size() : 0;
  return static_cast<double>(task.cost.flops) +
         kFlopsPerImageByte * static_cast<double>(image_bytes);
}

// What a pipeline's stage takes beyond its counted work, because Winograd favours other stages.
double shifted_flops(const Site& site, const partition::Partition& stage) {
  static std::map<const cnn::Graph*, std::vector<double>> known;
  for (const auto& [id, plan] : site.plans) {
    if (plan.objective != partition::Objective::throughput || plan.find(stage.name) != &stage ||
        stage.kind != partition::Kind::vertical)
      continue;
    const cnn::Graph& graph = *site.graphs.at(ModelName(plan.model));
    std::vector<double>& work = known[&graph];
    if (work.empty()) work = planning::work_before_nodes(graph);
    return work[static_cast<std::size_t>(stage.nodes.end)] -
           work[static_cast<std::size_t>(stage.nodes.begin)] -
           static_cast<double>(stage.cost.flops) -
           planning::tuning::kFlopsPerWeightByte * static_cast<double>(stage.cost.weight_bytes);
  }
  return 0;
}

// A worker without cores is never slowed by other programs, whatever the host is like.
worker::System idle_system() {
  return {[](const auto& /*path*/) { return std::nullopt; }, [] { return std::vector<int>(); }};
}

}  // namespace

WorkerNode::Life::Life(const worker::CoreConfig& config, std::function<void(bus::News)> take)
    : core(config),
      inbox(bus::inbox({bus::Role::worker, config.info.id.text}), worker::Core::arriving(config),
            std::move(take)),
      condition(/*cores=*/0, idle_system()) {}

WorkerNode::WorkerNode(Site& site, const std::string& id)
    : Process(site.world, site.network, id, Milliseconds(100)),
      site_(site),
      pi_(site.hardware.pis.at(id)) {}

protocol::Pace WorkerNode::pace(double gflops) const {
  return {gflops / Pi::kCores, Pi::kCores, name(), Pi::kCores};
}

void WorkerNode::on_start() {
  const auto memory = static_cast<std::uint64_t>(pi_.memory_mb) << 20U;
  worker::CoreConfig config;
  config.info = {.id = WorkerId(name()),
                 .incarnation = world_.random.next(),
                 .memory_bytes = memory,
                 .cores = Pi::kCores,
                 .safe_zone = true,
                 .isa = "simulated",
                 .arithmetic = std::string(protocol::kStepsRevision) + "simulated",
                 .max_batch = 8};
  config.pace = pace(pi_.gflops);
  config.limits.bytes = memory / 4;
  life_ = std::make_shared<Life>(config, std::bind_front(&WorkerNode::take, this));
  const auto on_message = [this](bus::Message message) {
    life_->link.saw(life_->received_bytes += message.payload.size(), now().steady);
    life_->inbox.take(std::move(message), now().steady);
  };
  const auto on_connected = [this] {
    (void)life_->bus->publish(status_message("worker", name(), bus::kOnline));
    step(worker::Connected{});
  };
  life_->bus = make_bus({bus::inbox({bus::Role::worker, name()})},
                        status_message("worker", name(), bus::kOffline),
                        {on_message, on_connected, [this] { step(worker::Disconnected{}); }});
  life_->bus->start();
  watch_pace(pi_.gflops, pi_.gflops);
}

void WorkerNode::on_crash() {
  pi_.is_computing = false;
  life_->bus->stop();
  bury(std::exchange(life_, nullptr));
}

void WorkerNode::on_tick() {
  life_->inbox.drop_silent(now().steady);
  if (const auto condition = life_->condition.look(2e-3 * pi_.delay_ms + 3e-4, now().steady))
    publish(*condition);
  step(worker::Tick{});
}

// As in worker::PaceWatch, the better of the last two benchmarks counts.
void WorkerNode::watch_pace(double reported, double previous) {
  later(Milliseconds(60'000), [=, this] {
    const double gflops = std::max(previous, pi_.gflops);
    if (gflops != reported) step(worker::Measured{pace(gflops)});
    watch_pace(gflops, pi_.gflops);
  });
}

void WorkerNode::take(const bus::News& news) {
  if (const auto* from = std::get_if<bus::FromPeer>(&news)) step(worker::Received{from->message});
  if (const auto* coming = std::get_if<bus::TensorComing>(&news)) step(*coming);
  if (const auto* lost = std::get_if<bus::TensorLost>(&news)) step(*lost);
  if (const auto* arrived = std::get_if<bus::TensorArrived>(&news)) {
    life_->condition.came(arrived->arrival);
    step(*arrived);
  }
}

void WorkerNode::step(const worker::Event& event) {
  for (const worker::Effect& effect : life_->core.step(event, now()))
    std::visit([this](const auto& any) { perform(any); }, effect);
}

void WorkerNode::publish(const protocol::Message& message) {
  life_->frames.push_back(protocol::encode(message));
  if (life_->frames.size() > 1) return;
  later(Milliseconds(0), [this] {
    for (Blob& packet : bus::pack(std::exchange(life_->frames, {})))
      (void)life_->bus->publish({bus::outbox({bus::Role::worker, name()}), std::move(packet)});
  });
}

void WorkerNode::perform(const worker::Pulse& effect) {
  protocol::Heartbeat heartbeat = effect.heartbeat;
  heartbeat.arriving_rate = static_cast<std::uint64_t>(life_->link.bytes_per_second());
  network_.pulse(name(), {bus::beat_topic(WorkerId(name())), protocol::encode(heartbeat)});
}

void WorkerNode::perform(const worker::SendTensor& effect) {
  const auto writer = std::make_shared<bus::StreamWriter>(effect.stream, effect.task, effect.epoch,
                                                          effect.tensor, effect.data);
  const auto end = [this, stream = effect.stream] {
    later(Milliseconds(0), [this, stream] {
      life_->streams.erase(stream);
      step(worker::Sent{stream});
    });
  };
  if (effect.data.size() <= bus::kSmallTensorBytes) {
    publish(writer->next(bus::kSmallTensorBytes).value());
    return end();
  }
  life_->streams.insert(effect.stream);
  const auto source = [=, this, stream = effect.stream](std::size_t bytes) -> std::optional<Blob> {
    auto chunk = life_->streams.contains(stream) ? writer->next(bytes) : std::nullopt;
    if (chunk) return protocol::encode(std::move(*chunk));
    end();
    return std::nullopt;
  };
  if (!life_->bus->send(bus::outbox({bus::Role::worker, name()}), source).ok()) end();
}

void WorkerNode::perform(const worker::Fetch& effect) {
  constexpr double kCardMbit = 240;
  const std::string size = effect.files.front().name;
  const double bytes = cache_.contains(size) ? 0 : std::stod(size);
  later(Milliseconds(std::llround(bytes * 8e-3 / std::min(pi_.link_mbit, kCardMbit))),
        [this, size, serial = effect.serial] {
          cache_.insert(size);
          step(worker::Fetched{serial});
        });
}

void WorkerNode::perform(const worker::Load& effect) {
  constexpr double kFlopsPerLoadedByte = 500;
  const auto* part = site_.plans.at(effect.partition.plan).find(effect.partition.partition);
  life_->loaded[effect.serial] = part;
  const auto weights = static_cast<std::uint64_t>(part->cost.weight_bytes);
  const auto activations = static_cast<std::uint64_t>(part->activation_bytes);
  compute(kFlopsPerLoadedByte * static_cast<double>(weights), [=, this](double ms) {
    step(worker::Loaded{effect.serial,
                        weights,
                        static_cast<std::uint64_t>(1000 * ms),
                        {.weights = weights,
                         .streamable = weights,
                         .activations = activations,
                         .further_image = activations},
                        cnn::is_worth_sharing(part->cost.weight_bytes, part->cost.flops)});
  });
}

void WorkerNode::perform(const worker::Compute& effect) {
  double flops = 0;
  std::vector<worker::Computed> results(effect.items.size());
  for (const auto serial : effect.stages.empty() ? std::vector{effect.serial} : effect.stages) {
    const partition::Partition& part = *life_->loaded.at(serial);
    flops += kFlopsPerWeightByte * static_cast<double>(part.cost.weight_bytes);
    for (std::size_t i = 0; i < results.size(); ++i) {
      const partition::Partition task = task_of(part, effect.items[i]);
      flops += flops_of(task, effect.items[i]) + shifted_flops(site_, part);
      results[i] = {effect.items[i].task, {}, 0, static_cast<std::uint32_t>(results.size())};
      for (const cnn::Value& output : task.outputs) results[i].outputs.push_back(output_of(output));
    }
  }
  compute(flops, [this, results](double ms) {
    for (worker::Computed result : results) {
      result.compute_us = static_cast<std::uint64_t>(1000 * ms / result.together);
      const worker::ComputeFailed failed{result.task, protocol::FailureCode::task_failed, "broken"};
      step(fails_tasks ? worker::Event(failed) : worker::Event(result));
    }
  });
}

void WorkerNode::perform(const worker::Wait& effect) {
  later(effect.time, [this, wait = effect.wait] { step(worker::Waited{wait}); });
}

void WorkerNode::perform(const worker::Log& effect) {
  say([&] { return describe(effect.event, effect.fields); });
}

void WorkerNode::compute(double flops, const std::function<void(double ms)>& then) {
  life_->work.emplace_back([=, this] {
    const double noise = static_cast<double>(world_.random.between(95, 105)) / 100;
    const double ms = noise * flops * 1e-6 / (pi_.efficiency * pi_.gflops);
    pi_.is_computing = true;
    run_for(ms, [=, this, began = world_.clock.now()] {
      pi_.is_computing = false;
      then(std::max(ms, static_cast<double>((world_.clock.now() - began).count())));
      life_->work.pop_front();
      if (!life_->work.empty()) life_->work.front()();
    });
  });
  if (life_->work.size() == 1) life_->work.front()();
}

// The time that other work takes meanwhile is added, but the worker keeps a fifth of the processor.
void WorkerNode::run_for(double ms, std::function<void()> then) {
  later(Milliseconds(std::llround(ms)), [=, this, taken = pi_.taken_ms, then = std::move(then)] {
    const double lost = std::min(pi_.taken_ms - taken, 0.8 * ms);
    lost < 0.5 ? then() : run_for(lost, then);
  });
}

}  // namespace hyps::sim
