#include "services/worker/compute_thread.hpp"

#include <algorithm>
#include <chrono>
#include <exception>
#include <new>
#include <utility>

#include "common/base/priority.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/plan/partition/kind_names.hpp"
#include "common/plan/partition/plan.hpp"
#include "common/vision/image/payload.hpp"
#include "services/worker/corruption.hpp"
#include "services/worker/open_cached.hpp"
#include "services/worker/process_memory.hpp"
#include "services/worker/region_runners.hpp"

namespace hyps::worker {

namespace {

using Stopwatch = SharedClock::Stopwatch;

protocol::FailureCode code_of(const Error& error) {
  using enum protocol::FailureCode;
  if (error.cause == Error::Cause::no_memory) return no_memory;
  if (error.cause == Error::Cause::not_finite) return not_finite;
  const bool is_of_input = error.kind == ErrorKind::invalid || error.kind == ErrorKind::unsupported;
  return is_of_input ? bad_input : task_failed;
}

std::uint64_t bytes_of(const std::vector<cnn::Value>& values) {
  std::uint64_t bytes = 0;
  for (const cnn::Value& value : values) bytes += static_cast<std::uint64_t>(value.bytes());
  return bytes;
}

Needs needs_of(const Runner& runner) {
  const engine::Footprint footprint = runner.footprint();
  return {footprint.weights,       footprint.streamable,      footprint.window,
          footprint.activations,   bytes_of(runner.inputs()), bytes_of(runner.outputs()),
          footprint.further_image, footprint.filed,           footprint.shared};
}

Result<std::vector<Blob>> in_order(const std::vector<NamedBlob>& given,
                                   const std::vector<cnn::Value>& wanted) {
  std::vector<Blob> ordered;
  for (const cnn::Value& value : wanted) {
    const auto found = std::find_if(given.begin(), given.end(),
                                    [&](const NamedBlob& blob) { return blob.name == value.name; });
    if (found == given.end()) {
      return Error{ErrorKind::not_found, "input '" + value.name + "' was not given"};
    }
    ordered.push_back(found->data);
  }
  return ordered;
}

// Adds the runner's outputs to each item's tensors, unless it fails.
Status run_on(Runner& runner, const std::string& kind,
              std::vector<std::vector<NamedBlob>>& tensors) {
  std::vector<std::vector<Blob>> batch;
  for (const auto& known : tensors) {
    HYPS_TRY(batch.emplace_back(), in_order(known, runner.inputs()));
    for (const cnn::Value& value : runner.optional_inputs()) {
      const auto found = std::ranges::find(known, value.name, &NamedBlob::name);
      if (found == known.end()) break;
      batch.back().push_back(found->data);
    }
  }
  HYPS_TRY(const auto results, runner.run_many(batch));
  for (std::size_t item = 0; item < tensors.size(); ++item) {
    for (std::size_t i = 0; i < runner.outputs().size(); ++i) {
      const cnn::Value& output = runner.outputs()[i];
      tensors[item].push_back({output.name, maybe_corrupted(kind, output, results.at(item).at(i))});
    }
  }
  return {};
}

bool is_corrupt(const Status& status) {
  return !status && status.error().kind == ErrorKind::corrupt;
}

}  // namespace

ComputeThread::ComputeThread(std::unique_ptr<engine::Engine> engine, BundleCache& cache,
                             std::function<void(Event)> post, Milliseconds check_period)
    : engine_(std::move(engine)),
      cache_(cache),
      post_(std::move(post)),
      check_period_(check_period) {
  thread_ = std::thread([this] { loop(); });
}

ComputeThread::~ComputeThread() {
  stopping_ = true;
  queue_.close();
  thread_.join();
  if (second_thread_.joinable()) second_thread_.join();
}

void ComputeThread::add(Work work) {
  const auto* compute = std::get_if<Compute>(&work);
  if (compute != nullptr && compute->is_second && !second_thread_.joinable()) {
    second_thread_ = std::thread([this] { loop(); });
  }
  queue_.push(std::move(work));
}

void ComputeThread::loop() {
  lower_priority(kInferenceNiceness);
  // Linux writes a temporary file to the disk only after 30 s.
  constexpr auto kKeepImages = std::chrono::seconds(5);
  while (!stopping_) {
    std::unique_lock dispatching(dispatch_mutex_);
    if (Clock::now() >= next_drop_) {
      images_.drop_unused();
      next_drop_ = Clock::now() + kKeepImages;
    }
    if (Clock::now() >= next_check_) {
      const std::lock_guard alone(work_mutex_);
      check_weights();
    }
    if (take_flip_request()) {
      const std::lock_guard alone(work_mutex_);
      flip_weight();
    }
    const auto work = queue_.pop_until(std::min(waits_until_.value_or(next_drop_), next_check_));
    if (!work) {
      if (!waits_until_ || Clock::now() < *waits_until_) continue;
      waits_until_.reset();
      post_(Waited{wait_});
    } else if (const auto* compute = std::get_if<Compute>(&*work);
               compute != nullptr && compute->borrowed_bytes == 0) {
      if (compute->is_second) open_or_close_twin(*compute);
      const std::shared_lock computing(work_mutex_);
      dispatching.unlock();
      work_on(*compute);
    } else {
      const std::lock_guard alone(work_mutex_);
      if (!std::holds_alternative<Wait>(*work)) twin_ = {};  // Its memory may be needed now.
      std::visit([this](const auto& item) { work_on(item); }, *work);
    }
  }
}

// The twin belongs to the first partition that wants it, until that one no longer does.
void ComputeThread::open_or_close_twin(const Compute& compute) {
  const auto found = partitions_.find(compute.serial);
  if (found == partitions_.end()) return;
  std::unique_lock pairing(pairing_mutex_);
  const bool is_wanted = compute.has_room_for_twin && found->second.pairing.is_side_by_side();
  pairing.unlock();
  if (twin_.serial != (is_wanted ? 0 : compute.serial)) return;
  const std::lock_guard alone(work_mutex_);
  twin_ = {is_wanted ? compute.serial : 0, nullptr};
  // If it cannot be opened, the frames run in turn.
  try {
    if (is_wanted) {
      auto runner = open_cached(found->second.load, cache_, *engine_, mapped_, &images_);
      if (runner) twin_.runner = std::move(*runner);
    }
  } catch (const std::bad_alloc&) {
    twin_.runner.reset();
  }
  give_back_unused();
}

void ComputeThread::work_on(const Load& load) {
  const Stopwatch stopwatch(clock_);
  try {
    auto runner = open_cached(load, cache_, *engine_, mapped_, &images_);
    give_back_unused();
    if (!runner) {
      const Error& error = runner.error();
      return post_(LoadFailed{load.serial, error.message, error.kind == ErrorKind::corrupt});
    }
    const Needs needs = needs_of(**runner);
    const bool gains = (*runner)->gains_from_batches();
    Partition& partition = partitions_[load.serial] = {load, std::move(*runner), {}};
    partition.stages = partition.runner->image_stages();
    post_(Loaded{load.serial, needs.weights + needs.activations, stopwatch.microseconds(), needs,
                 gains, partition.runner->arithmetic()});
  } catch (const std::bad_alloc&) {
    post_(LoadFailed{load.serial, "the system has no memory left for it"});
  }
}

void ComputeThread::work_on(const Unload& unload) {
  partitions_.erase(unload.serial);
  give_back_unused();
}

void ComputeThread::work_on(const Retain& retain) {
  const auto found = partitions_.find(retain.serial);
  if (found == partitions_.end()) return;
  if (found->second.runner) found->second.runner->keep_weights(retain.bytes);
  found->second.retained = retain.bytes;
}

// Partitions are assigned, and mostly asked for, in the order of the plan.
void ComputeThread::prefetch_after(Serial serial) {
  auto next = partitions_.upper_bound(serial);
  if (next == partitions_.end()) next = partitions_.begin();
  if (next->first != serial && next->second.runner) next->second.runner->prefetch();
}

engine::WeightList ComputeThread::weights_of(Serial serial) const {
  engine::WeightList weights;
  if (const auto& runner = partitions_.at(serial).runner) runner->list_weights(weights);
  if (twin_.serial == serial && twin_.runner) twin_.runner->list_weights(weights);
  return weights;
}

void ComputeThread::check_weights() {
  constexpr int kPauseOverDuration = 60;  // The checks take less than 2 % of the time.
  constexpr Milliseconds kLongestPause{90'000};
  Clock::duration duration{0};
  for (auto& [serial, partition] : partitions_) {
    const Clock::time_point began = Clock::now();
    // Until a new partition has its Retain, it lists even the weights that will stream.
    if (began - partition.checked_at < check_period_ / 2) continue;
    const bool has_changed =
        std::ranges::any_of(weights_of(serial), &engine::LoadedWeights::has_changed);
    duration += Clock::now() - began;
    if (!has_changed) {
      partition.checked_at = began;
      continue;
    }
    twin_ = {};
    // If this fails, the next task tries again, and reports the error.
    try {
      (void)replace_weights(serial, "a weight has changed in memory");
    } catch (const std::bad_alloc&) {
      partition.runner.reset();
    }
  }
  runtime::log_debug("weights.checked",
                     {{"us", std::to_string(duration / std::chrono::microseconds(1))}});
  next_check_ = Clock::now() + std::clamp<Clock::duration>(kPauseOverDuration * duration,
                                                           check_period_, kLongestPause);
}

void ComputeThread::flip_weight() {
  engine::WeightList weights;
  for (const auto& [serial, partition] : partitions_)
    std::ranges::copy(weights_of(serial), std::back_inserter(weights));
  runtime::log_warn(flip_exponent_bit(weights) ? "weight.flipped" : "weight.not_flipped", {});
}

Status ComputeThread::replace_weights(Serial serial, const std::string& why) {
  const Partition& partition = partitions_.at(serial);
  runtime::log_error("weights.changed", {{"partition", partition.load.partition.partition.text},
                                         {"why", why + "; the partition is loaded again"}});
  post_(
      WeightsChanged{serial, std::chrono::ceil<Milliseconds>(Clock::now() - partition.checked_at)});
  return load_anew(serial);
}

Status ComputeThread::load_anew(Serial serial) {
  Partition& partition = partitions_.at(serial);
  partition.checked_at = Clock::now();
  partition.runner.reset();
  mapped_.clear();  // it is not to be had from other tiles; those will notice for themselves
  auto runner = open_cached(partition.load, cache_, *engine_, mapped_, &images_);
  give_back_unused();
  if (!runner) return runner.error();  // tried again with the next task
  partition.runner = std::move(*runner);
  if (partition.retained) partition.runner->keep_weights(*partition.retained);
  return {};
}

Status ComputeThread::beside_network(const std::function<Status()>& work) {
  // Otherwise the other frame's threads would wait for one that competes with this thread.
  const auto cores = twin_.serial != 0 ? engine_->claim_cores() : nullptr;
  const std::lock_guard image(image_mutex_);
  return work();
}

Status ComputeThread::with_network(Serial serial, const std::function<Status(Runner&)>& work) {
  const std::unique_ptr<Runner>& runner = partitions_.at(serial).runner;
  std::unique_lock network(network_mutex_, std::try_to_lock);
  if (!network && twin_.serial == serial) {
    const std::lock_guard twin(twin_mutex_);
    if (twin_.runner) {
      const Status status = work(*twin_.runner);
      if (!is_corrupt(status)) return status;
      twin_.runner.reset();
    }
  }
  if (!network) network.lock();
  if (runner == nullptr) HYPS_CHECK(load_anew(serial));
  const Status status = work(*runner);
  if (!is_corrupt(status)) return status;
  HYPS_CHECK(replace_weights(serial, status.error().message + ", which may be worn"));
  return work(*runner);
}

Status ComputeThread::run_stage(Serial serial, std::vector<std::vector<NamedBlob>>& tensors,
                                std::string& numerics) {
  const auto found = partitions_.find(serial);
  if (found == partitions_.end()) {
    return Error{ErrorKind::not_found, "the partition is not loaded"};
  }
  if (const std::unique_lock network(network_mutex_, std::try_to_lock); network) {
    prefetch_after(serial);
  }
  const Partition& partition = found->second;
  const std::string& kind = partition.load.partition.kind;
  if (partition::is_ingest_or_report(kind)) {
    return beside_network([&] { return run_on(*partition.runner, kind, tensors); });
  }
  return with_network(serial, [&](Runner& runner) -> Status {
    HYPS_CHECK(run_on(runner, kind, tensors));
    numerics = runner.numerics();
    return {};
  });
}

Result<Blob> ComputeThread::run_shaped(Serial serial, const Blob& file, std::string& numerics) {
  const Partition& partition = partitions_.at(serial);
  image::Prepared input;
  std::vector<cnn::Tensor> outputs;
  std::string result;
  HYPS_CHECK(beside_network([&]() -> Status {
    HYPS_TRY(input,
             partition.stages->decode(file, std::max(partition.load.image_bytes, borrowed_bytes_)));
    return {};
  }));
  HYPS_CHECK(with_network(serial, [&](Runner& runner) -> Status {
    HYPS_TRY(outputs, runner.run_shaped(input.tensor));
    numerics = runner.numerics() + " " + cnn::to_string(input.tensor.shape);
    return {};
  }));
  HYPS_CHECK(beside_network([&]() -> Status {
    HYPS_TRY(result, partition.stages->report(outputs, input.placement, kTopLabels));
    return {};
  }));
  return maybe_corrupted("report", {{}, cnn::DType::u8, {}}, Blob::of(std::move(result)));
}

Result<std::vector<std::vector<Output>>> ComputeThread::run(const Compute& compute,
                                                            std::span<const Compute::Item> items,
                                                            std::string& numerics) {
  std::vector<std::vector<NamedBlob>> tensors;
  for (const Compute::Item& item : items) tensors.push_back(item.inputs);
  const auto stages = compute.stages.empty() ? std::vector{compute.serial} : compute.stages;
  const auto network = partitions_.find(compute.serial);
  const bool has_shapes = stages.size() > 1 && items.size() == 1 && items[0].inputs.size() == 1 &&
                          network != partitions_.end() && network->second.stages != nullptr;
  const Blob file = has_shapes ? image::without_base64(items[0].inputs[0].data) : Blob();
  if (has_shapes && image::looks_like_image(file)) {
    HYPS_TRY(Blob result, run_shaped(compute.serial, file, numerics));
    tensors[0].push_back({partition::kAnswerTensor, std::move(result)});
  } else {
    for (const Serial stage : stages) HYPS_CHECK(run_stage(stage, tensors, numerics));
  }
  const std::size_t count = partitions_.at(stages.back()).runner->outputs().size();
  std::vector<std::vector<Output>> outputs;
  for (const auto& known : tensors) {
    auto& output = outputs.emplace_back();
    for (const auto& [name, data] : std::span(known).last(count)) {
      output.push_back({{name, data.size(), digest_of(data.bytes())}, data});
    }
  }
  return outputs;
}

// What fails together is computed one by one: whoever is to blame is told alone.
void ComputeThread::work_on(const Compute& compute) {
  if (compute.borrowed_bytes > 0) {
    set_loan(compute.borrowed_bytes);
    compute_alone(compute, compute.items.front());
    return set_loan(0);
  }
  if (compute.items.size() > 1 && compute_together(compute)) return;
  for (const Compute::Item& item : compute.items) compute_alone(compute, item);
}

void ComputeThread::set_loan(std::int64_t bytes) {
  borrowed_bytes_ = bytes;
  for (const auto& [serial, partition] : partitions_) {
    if (partition.runner)
      partition.runner->set_image_bytes(std::max(partition.load.image_bytes, bytes));
  }
  give_back_unused();
}

bool ComputeThread::compute_together(const Compute& compute) {
  const Stopwatch stopwatch(clock_);
  std::vector<std::vector<Output>> outputs;
  std::string numerics;
  try {
    auto computed = run(compute, compute.items, numerics);
    if (!computed) return false;
    outputs = std::move(*computed);
  } catch (const std::bad_alloc&) {
    return false;  // one by one needs less
  }
  const std::uint64_t each_us = stopwatch.microseconds() / compute.items.size();
  for (std::size_t i = 0; i < compute.items.size(); ++i) {
    post_(Computed{compute.items[i].task, std::move(outputs[i]),
                   std::max<std::uint64_t>(each_us, 1),
                   static_cast<std::uint32_t>(compute.items.size()), numerics});
  }
  return true;
}

void ComputeThread::compute_alone(const Compute& compute, const Compute::Item& item) {
  const Stopwatch stopwatch(clock_);
  try {
    std::string numerics;
    auto outputs = run(compute, {&item, 1}, numerics);
    if (outputs) {
      const std::uint64_t us = stopwatch.microseconds();
      if (compute.is_second) {
        const std::lock_guard lock(pairing_mutex_);
        partitions_.at(compute.serial).pairing.note(us);
      }
      post_(Computed{item.task, std::move(outputs->front()), us, 1, std::move(numerics)});
    } else {
      const Error& error = outputs.error();
      post_(ComputeFailed{item.task, code_of(error), error.message});
    }
  } catch (const std::bad_alloc&) {
    post_(ComputeFailed{item.task, protocol::FailureCode::task_failed,
                        "the system has no memory left to compute it"});
  }
}

void ComputeThread::work_on(const Wait& wait) {
  wait_ = wait.wait;
  waits_until_ = Clock::now() + wait.time;
}

}  // namespace hyps::worker
