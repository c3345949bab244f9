#include "services/worker/accelerators/remote_computer.hpp"

#include <fmt/format.h>

#include <charconv>

#include "common/cluster/http/socket.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/plan/bundle/manifest.hpp"
#include "common/vision/image/payload.hpp"
#include "common/vision/regions/table.hpp"
#include "common/vision/types/codec.hpp"

namespace hyps::accelerators {
namespace {

using protocol::AcceleratorState;
using Clock = std::chrono::steady_clock;
using std::chrono::microseconds;

constexpr Milliseconds kMinTimeout{1000};
constexpr Milliseconds kTrialTimeout{10'000};  // A server may compile its model at first.
constexpr Milliseconds kReportPeriod{1000};
constexpr std::int64_t kImageBytes = 16 << 20;  // A CPU worker decodes what needs more.

microseconds since(Clock::time_point start) {
  return std::chrono::duration_cast<microseconds>(Clock::now() - start);
}

Milliseconds timeout_after(microseconds usual) {
  return std::max(kMinTimeout, 4 * std::chrono::duration_cast<Milliseconds>(usual));
}

Result<image::Prepared> prepare(const Blob& file, const std::optional<image::Rect>& region,
                                const Format& format) {
  const Blob image = image::without_base64(file);
  return region
             ? image::preprocess_region(image, *region, format.settings, format.input, kImageBytes)
             : image::preprocess(image, format.settings, format.input, kImageBytes);
}

// A numbered task has the image, the list of regions and its number.
Result<std::optional<image::Rect>> region_of(const std::vector<worker::NamedBlob>& inputs) {
  if (inputs.size() != 3) return std::optional<image::Rect>();
  const std::string_view digits = inputs[2].data.text();
  std::size_t number = SIZE_MAX;
  std::from_chars(digits.data(), digits.data() + digits.size(), number);
  HYPS_TRY(const auto rows, regions::rows_of(inputs[1].data));
  if (number >= rows.size()) return invalid("the list of regions lacks this task's number");
  return std::optional(rows[number]);
}

}  // namespace

std::string reach_problem(const protocol::Accelerator& accelerator) {
  if (accelerator.fault == "kill") return "`hyps chaos` has cut it off; run `hyps chaos heal`";
  const auto server = server_of(accelerator);
  if (!server) return server.error().message;
  if (http::Socket::connect({server->host, server->port}, kMinTimeout)) return {};
  return fmt::format("no worker in the safe zone can connect to {}:{}", server->host, server->port);
}

RemoteComputer::RemoteComputer(std::unique_ptr<Server> server, Exchange& exchange,
                               worker::BundleCache& cache, std::function<void(worker::Event)> post)
    : server_(std::move(server)), exchange_(exchange), cache_(cache), post_(std::move(post)) {
  // One thread builds a tensor while the other waits for the server.
  for (int i = 0; i < 2; ++i) threads_.emplace_back([this] { work(); });
  threads_.emplace_back([this] { examine(); });
}

RemoteComputer::~RemoteComputer() {
  {
    const std::lock_guard lock(exchange_.mutex);
    is_stopping_ = true;
  }
  exchange_.changed.notify_all();
  queue_.close();
  for (std::thread& thread : threads_) thread.join();
}

protocol::Accelerator RemoteComputer::accelerator() const {
  const std::lock_guard lock(exchange_.mutex);
  return exchange_.accelerator;
}

void RemoteComputer::work() {
  while (!queue_.is_through()) {
    const auto work = queue_.pop_until(Clock::now() + std::chrono::minutes(1));
    if (!work) continue;
    if (const auto* wanted = std::get_if<worker::Load>(&*work)) {
      const Status status = load(*wanted);
      status ? post_(worker::Loaded{wanted->serial})
             : post_(worker::LoadFailed{wanted->serial, status.error().message});
      const std::lock_guard lock(exchange_.mutex);
      if (!status) load_problem_ = status.error().message;
      exchange_.changed.notify_all();
    } else if (const auto* unload = std::get_if<worker::Unload>(&*work)) {
      const std::lock_guard lock(exchange_.mutex);
      stages_.erase(unload->serial);
      std::erase_if(networks_, [this](const auto& network) {
        return std::ranges::none_of(
            stages_, [&](const auto& one) { return one.second.plan == network.first; });
      });
    } else if (const auto* batch = std::get_if<worker::Compute>(&*work)) {
      for (const auto& item : batch->items) {
        auto done = compute(*batch, item);
        done ? post_(std::move(*done))
             : post_(worker::ComputeFailed{item.task, protocol::FailureCode::task_failed,
                                           done.error().message});
      }
    }
  }
}

// A plan's network comes from its region, or from `ingest` and `report`. The stage between those
// two has no files.
Status RemoteComputer::load(const worker::Load& load) {
  const protocol::AssignedPartition& part = load.partition;
  std::unique_lock lock(exchange_.mutex);
  Network network = networks_.contains(part.plan) ? *networks_.at(part.plan) : Network();
  lock.unlock();
  std::string output;
  if (!part.files.empty()) {
    HYPS_TRY(const auto folder, cache_.make_bundle(load.serial, part.files));
    const Status status = network.read(folder, part.kind);
    const auto manifest = bundle::read_manifest(folder / "manifest.json");
    worker::BundleCache::remove_bundle(folder);
    if (!status) return status.error();
    if (manifest && !manifest->outputs.empty()) output = manifest->outputs.front().name;
  }
  lock.lock();
  if (network.is_complete() && !examiner_) {
    const double threshold = network.reader.detector ? network.reader.detector->score : 0;
    examiner_ = std::make_unique<Examiner>(network.formats.size(),
                                           std::max(answer::kConfidentScore, threshold + 0.2),
                                           exchange_.known);
  }
  stages_[load.serial] = {part.plan, output};
  networks_[part.plan] = std::make_shared<Network>(std::move(network));
  return {};
}

RemoteComputer::Timed RemoteComputer::infer(const Network& network, const image::Prepared& input,
                                            Milliseconds timeout) {
  const protocol::Accelerator definition = accelerator();
  if (definition.fault == "pause") std::this_thread::sleep_for(std::min(timeout, kMinTimeout));
  if (definition.fault == "pause" || definition.fault == "kill") {
    return {Error{ErrorKind::disconnected, "`hyps chaos` has stopped it; run `hyps chaos heal`"}};
  }
  const auto start = Clock::now();
  Result<ImageResult> result = server_->infer(network, input, timeout);
  std::this_thread::sleep_for(since(start) * (100 - definition.percent) / definition.percent);
  return {std::move(result), since(start)};
}

Result<worker::Computed> RemoteComputer::compute(const worker::Compute& compute,
                                                 const worker::Compute::Item& item) {
  const auto start = Clock::now();
  const auto check_serving = [this]() -> Status {
    if (examiner_ && examiner_->state() == AcceleratorState::serving && !is_stopping_) return {};
    return invalid("the accelerator is set aside");
  };
  std::unique_lock lock(exchange_.mutex);
  HYPS_CHECK(check_serving());
  const auto found = stages_.find(compute.stages.empty() ? compute.serial : compute.stages.back());
  if (found == stages_.end() || item.inputs.empty()) return invalid("the model is not loaded");
  const std::string output = found->second.output;
  const NetworkPtr network = networks_.at(found->second.plan);
  const std::size_t format = examiner_->format().value_or(0);
  if (format >= network->formats.size()) return invalid("the model is not loaded");
  lock.unlock();

  HYPS_TRY(const auto region, region_of(item.inputs));
  HYPS_TRY(const auto input, prepare(item.inputs[0].data, region, network->formats[format]));
  const microseconds preparing = since(start);

  const std::lock_guard server(server_mutex_);
  lock.lock();
  HYPS_CHECK(check_serving());  // The task before this one may have failed meanwhile.
  lock.unlock();
  auto [result, time] = infer(*network, input, timeout_after(test_time_));
  if (!result) {
    lock.lock();
    examiner_->fail(result.error().message, runtime::now().steady);
    exchange_.changed.notify_all();
    return result.error();
  }
  // A CPU could not reproduce these tensors, so the result does not list them.
  result->outputs = region ? std::nullopt : std::optional(std::vector<std::string>());
  const Blob text = Blob::of(to_json_text(*result));
  const microseconds busy = region ? preparing + time : std::max(preparing, time);
  return worker::Computed{item.task,
                          {{{output, text.size(), digest_of(text.bytes())}, text}},
                          static_cast<std::uint64_t>(busy.count())};
}

void RemoteComputer::run_test(const Examiner::Test& test, const Network& network, bool is_serving) {
  Status opened;
  if (!is_serving) {
    const std::lock_guard server(server_mutex_);
    opened = server_->open(network, kTrialTimeout);
  }
  Examiner::Outcomes outcomes;
  for (const std::size_t format : test.formats) {
    if (!opened || !test.sample || format >= network.formats.size()) break;
    std::optional<image::Rect> region;
    if (const auto& sides = test.sample->given.region; sides.size() == 4)
      region = {sides[0], sides[1], sides[2], sides[3]};
    const auto input = prepare(test.sample->given.image, region, network.formats[format]);
    if (!input && is_serving) return;  // The image is at fault, and not the server.
    if (!input) {
      outcomes.emplace_back(input.error());
      continue;
    }
    const std::lock_guard server(server_mutex_);
    auto [result, time] =
        infer(network, *input, is_serving ? timeout_after(test_time_) : kTrialTimeout);
    if (result && answer::is_conclusive(*result)) test_time_ = time;
    const bool is_silent = !result && result.error().kind == ErrorKind::disconnected;
    outcomes.push_back(std::move(result));
    if (is_silent) break;
  }
  const std::lock_guard lock(exchange_.mutex);
  const Milliseconds now = runtime::now().steady;
  opened ? examiner_->conclude(test, outcomes, now) : examiner_->fail(opened.error().message, now);
}

void RemoteComputer::examine() {
  protocol::AcceleratorReport reported;
  auto next_report = Clock::now();
  bool has_tested = false;
  std::unique_lock lock(exchange_.mutex);
  while (!is_stopping_) {
    const auto complete =
        std::ranges::find_if(networks_, [](const auto& one) { return one.second->is_complete(); });
    const NetworkPtr network = complete == networks_.end() ? nullptr : complete->second;
    protocol::AcceleratorReport report{exchange_.accelerator.name};
    std::optional<Examiner::Test> test;
    if (network) {
      for (SamplePtr& sample : std::exchange(exchange_.samples, {})) {
        examiner_->take(std::move(sample));
      }
      exchange_.known = examiner_->known();
      test = examiner_->next_test(runtime::now().steady);
      if (has_tested) report = {report.name, examiner_->state(), examiner_->problem()};
      const std::size_t format = examiner_->format().value_or(SIZE_MAX);
      if (format < network->formats.size()) report.format = network->formats[format].name;
      report.advice = server_->advice();
      report.test_ms = static_cast<double>(test_time_.count()) / 1000;  // This thread writes it.
    } else if (!load_problem_.empty()) {
      report = {report.name, AcceleratorState::set_aside, load_problem_};
    }
    const protocol::Accelerator definition = exchange_.accelerator;
    lock.unlock();
    if (report != reported || Clock::now() >= next_report) {
      reported = report;
      next_report = Clock::now() + kReportPeriod;
      exchange_.report(report);
      // The hub then looks for another host.
      const std::string problem =
          report.state == AcceleratorState::set_aside ? reach_problem(definition) : "";
      if (!problem.empty()) exchange_.report({report.name, AcceleratorState::unreachable, problem});
    }
    if (test) run_test(*test, *network, report.state == AcceleratorState::serving);
    has_tested = has_tested || test;
    lock.lock();
    if (!test && !is_stopping_) exchange_.changed.wait_for(lock, Milliseconds(100));
  }
}

}  // namespace hyps::accelerators
