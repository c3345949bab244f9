#include "common/cluster/protocol/compat.hpp"

#include "common/cluster/protocol/accelerators.hpp"
#include "common/cluster/protocol/large_models.hpp"
#include "common/cluster/protocol/legacy_texts.hpp"

namespace hyps::protocol {

bool has_base_protocol_only(const std::string& arithmetic) {
  return arithmetic == "0.1.0" || arithmetic.ends_with(" 0.1.0");
}

bool lacks_scaled_jpeg(const std::string& arithmetic) {
  // The fingerprints of 0.2.0 and 0.3.0 end with the revision of their kernels. Those of their
  // groups end with a random number.
  if (arithmetic.starts_with("cluster ")) return !arithmetic.ends_with(" v2");
  return has_base_protocol_only(arithmetic) || arithmetic.ends_with(" r5") ||
         arithmetic.ends_with(" r9");
}

void learn_capabilities(const Message& message, Capabilities& known) {
  if (const auto* declared = std::get_if<Capabilities>(&message)) {
    known = worker_capabilities();
    known.add(capability::kFp16);          // It depends on the processor.
    known.add(capability::kAccelerators);  // A group cannot host one.
    known.add(capability::kReturnsFiles);
    std::erase_if(known.names, [&](const std::string& name) { return !declared->has(name); });
  } else if (const auto* report = std::get_if<HubReport>(&message)) {
    known = report->capabilities;
  } else if (const auto* hello = std::get_if<Hello>(&message)) {
    if (has_base_protocol_only(hello->info.arithmetic)) return;
    known.add(capability::kPicture);
    known.add(capability::kKeptResults);
  } else if (std::holds_alternative<Pace>(message)) {
    known.add(capability::kPalettes);
  } else if (std::holds_alternative<GoesOn>(message)) {
    known.add(capability::kChaining);
  } else if (std::holds_alternative<Paces>(message)) {
    known.add(capability::kBands);
    known.add(capability::kLiveReplanning);
  }
}

ModelOptions options_from_markers(const std::vector<FileRef>& files) {
  return {.keep_newest = has_file(files, kKeepNewestFile),
          .half_weights = has_file(files, kHalfWeightsFile),
          .any_zone = has_file(files, kAnyZoneFile)};
}

DeployWithOptions upgraded(const Deploy& deploy) {
  return {deploy, encode_options(options_from_markers(deploy.files))};
}

Hello upgraded(Hello hello) {
  const std::string prefix = hello.info.isa + " ";
  if (!hello.info.arithmetic.starts_with(prefix)) hello.info.arithmetic.insert(0, prefix);
  return hello;
}

HealthReport upgraded(const Heartbeat& heartbeat) {
  return {heartbeat, problems_in(heartbeat.problem)};
}

TaskFailure upgraded(const TaskFailed& failed) {
  return {failed.task, failed.epoch, failure_code_in(failed), failed.message};
}

TaskFailed downgraded(const TaskFailure& failure) {
  return {failure.task, failure.epoch, failure.is_permanent(), failure.message};
}

TaskAssignment upgraded(const Run& run) {
  TaskAssignment::Step step{run.task, run.epoch, run.inputs, run.digests_only};
  for (const std::string& tensor : run.shared) {
    const bool is_input = std::ranges::count(run.inputs, tensor, &TensorRef::tensor) > 0;
    (is_input ? step.shared : step.kept).push_back(tensor);
  }
  return {{std::move(step)}};
}

TaskAssignment upgraded(const GoOn& next) {
  return {{{next.task, next.epoch, {}, next.digests_only, next.inputs}}};
}

std::vector<Message> downgraded(const TaskAssignment& assignment) {
  std::vector<Message> messages;
  for (const auto& step : std::span(assignment.steps).subspan(1)) {
    if (!step.kept.empty()) break;
    messages.emplace_back(GoOn{step.task, step.epoch, step.shared, step.digests_only});
  }
  const TaskAssignment::Step& first = assignment.steps.front();
  Run run{first.task, first.epoch, first.inputs, first.digests_only, first.shared};
  run.shared.insert(run.shared.end(), first.kept.begin(), first.kept.end());
  messages.emplace_back(std::move(run));
  return messages;
}

}  // namespace hyps::protocol
