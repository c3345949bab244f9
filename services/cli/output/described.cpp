#include "services/cli/output/described.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ctime>

#include "common/api/replies/story.hpp"
#include "common/base/printable.hpp"
#include "common/base/wrap.hpp"
#include "common/vision/types/codec.hpp"
#include "services/cli/output/findings.hpp"
#include "services/cli/output/lists.hpp"

namespace hyps::cli {

namespace {

// A fact without a text is left out.
std::string fact(const char* label, const std::string& text) {
  return text.empty() ? "" : wrapped(fmt::format("{:<12}", label), printable(text));
}

std::string headline(const char* kind, const std::string& name, const std::string& state) {
  return printable(fmt::format("{} {}: {}", kind, name, state)) + "\n\n";
}

// "2026-03-01 18:30:00", here; empty for never.
std::string time_text(std::int64_t unix_ms) {
  if (unix_ms <= 0) return "";
  return fmt::format("{:%Y-%m-%d %H:%M:%S}",
                     fmt::localtime(static_cast<std::time_t>(unix_ms / 1000)));
}

std::string speed_fact(const reply::Worker& worker) {
  if (worker.gflops <= 0) return "";
  std::string text = fmt::format("{:.1f} GFLOP/s", worker.gflops);
  if (worker.slowdown > 1.05) text += fmt::format(", slowed {:.1f} times", worker.slowdown);
  return fact("speed", text);
}

std::string link_fact(const reply::Worker& worker) {
  Texts parts;
  for (const auto& [rate, way] : {std::pair(worker.link_in_bytes_per_s, "in"),
                                  std::pair(worker.link_out_bytes_per_s, "out")}) {
    if (rate > 0)
      parts.push_back(fmt::format("{:.1f} Mbit/s {}", static_cast<double>(rate) * 8e-6, way));
  }
  if (worker.round_trip_ms > 0)
    parts.push_back(fmt::format("{:.2f} ms for a round trip", worker.round_trip_ms));
  return fact("link", fmt::to_string(fmt::join(parts, ", ")));
}

std::string partitions_fact(const reply::Worker& worker) {
  Texts parts = worker.assigned;
  for (std::string& part : parts) {
    if (std::ranges::count(worker.loaded, part) == 0) part += " (not loaded)";
  }
  return fact("partitions", parts.empty() ? "none" : fmt::to_string(fmt::join(parts, ", ")));
}

std::string reputation_fact(const reply::Reputation& votes) {
  std::string text = fmt::format("{} votes agreed, {} in a row; {} wrong results", votes.agreements,
                                 votes.agreements_in_a_row, votes.lies);
  if (votes.quarantined) {
    text += fmt::format("; its votes do not count until {} in a row agree",
                        votes.agreements_needed.value_or(10));
  }
  return fact("reputation", text);
}

std::string bottleneck_text(const reply::Measured& measured) {
  using enum reply::Measured::Limit;
  Texts saturated;
  Texts shares;
  for (const auto& [worker, share] : measured.busy) {
    if (share >= reply::Measured::kSaturated) saturated.push_back(worker);
    shares.push_back(fmt::format("{} {:.0f} %", worker, 100 * share));
  }
  const std::map<reply::Measured::Limit, std::string> limits{
      {workers, "the computing on " + reply::in_words(saturated)},
      {hub, "the hub's processor"},
      {disk, "the hub's disk"},
      {transfers, "the transfers through the broker, or one partition's wait for another"},
      {senders, "the sender, which has too few images on their way at a time"}};
  return fmt::format("The measured bottleneck is {}. Time spent computing: {}.",
                     limits.at(measured.limited_by), fmt::join(shares, ", "));
}

}  // namespace

std::string page_of(const reply::Worker& worker) {
  std::string page = headline("Worker", worker.id, worker_state(worker));
  page += fact("problem", worker.problem);
  page += fact("zone", worker.is_safe() ? "safe, so it may see images and results" : worker.zone);
  page += fact("processor", fmt::format("{} core{}, {}", worker.cores, worker.cores == 1 ? "" : "s",
                                        worker.isa));
  page += speed_fact(worker);
  page += fact("memory", memory_text(worker) + " in use");
  page += link_fact(worker);
  page += fact("sources", fmt::to_string(fmt::join(worker.sources, ", ")));
  page += partitions_fact(worker);
  page += fact("tasks", fmt::format("{} in progress, {} done", worker.tasks, worker.done));
  page += reputation_fact(worker.reputation);
  if (const auto& time = worker.reputation.checked_unix_ms) {
    page += fact("checks", fmt::format("{} passed, the latest at {}", worker.reputation.checks,
                                       time_text(*time)));
  }
  if (worker.weight_faults > 0)
    page += fact("faults", fmt::format("{} found in its loaded weights", worker.weight_faults));
  return page;
}

std::string page_of(const reply::ModelDetails& model) {
  std::string page =
      headline("Model", model.name, model.degraded ? "degraded" : enum_name(model.state));
  page += fact("problem", model.problem);
  if (!model.replaces.empty()) page += fact("update", "the previous version is still serving");
  page += fact("revision", model.revision);
  std::string jobs = fmt::format("{} running, {} waiting, {} done, {} failed", model.jobs_running,
                                 model.jobs_waiting, model.jobs_done, model.jobs_failed);
  if (model.jobs_superseded > 0) jobs += fmt::format(", {} superseded", model.jobs_superseded);
  page += fact("jobs", jobs);
  page += fact("objective", model.objective);
  page += fact("precision",
               fmt::format("{}, with {} weights",
                           model.fast ? "int8 where it is accurate (--fast)" : model.precision,
                           model.weights == "half" ? "fp16" : "unchanged"));
  page += fact("keep", model.keep == "newest" ? "only the newest waiting image of each source"
                                              : "all images");
  page += fact("durability", model.durability == "none" ? "none, so a crash loses open jobs"
                                                        : "full, so jobs are stored on disk");
  page += fact("windows", model.windows);
  return page + fact("then", fmt::to_string(fmt::join(model.then, "; ")));
}

std::string measured_text(const std::optional<reply::Measured>& measured) {
  constexpr std::int64_t kRecentMs = 5000;
  if (!measured) return "Measured under load: nothing yet, because this plan has had no backlog.\n";
  const std::string when =
      measured->age_ms < kRecentMs ? "" : ", " + reply::duration_text(measured->age_ms) + " ago";
  return fmt::format("Measured under load: {:.2f} frames per second{}\n", measured->images_per_s,
                     when) +
         wrapped("", printable(bottleneck_text(*measured)));
}

std::string page_of(const reply::JobDetails& job) {
  std::string state = enum_name(job.state);
  if (job.is_done() && job.latency_ms) state += fmt::format(" in {} ms", *job.latency_ms);
  std::string page = headline("Job", job.job, state);
  if (job.is_done() && job.answer.is_object())
    page += fact("answer", in_one_line(findings_in(read_result(job.answer), 0)));
  page += fact("error", job.error);
  for (const std::string& reason : job.waits_for) page += fact("waits for", reason);
  page += fact("replaced by", job.superseded_by);
  page += fact("doubt", job.in_doubt ? "a worker that has turned out to be faulty took part" : "");
  page += fact("model", job.model);
  page += fact("revision", job.revision);
  page += fact("image", job.name);
  page += fact("source", job.source);
  page += fact("accepted", time_text(job.accepted_unix_ms));
  page += fact("finished", time_text(job.finished_unix_ms.value_or(0)));
  page += fact("progress", fmt::format("{} of {} partitions, {} votes, {} recoveries", job.stored,
                                       job.partitions, job.votes, job.recoveries));
  page += fact("story", job.story);
  return page + fact("input", job.input_kept ? "kept for `hyps replay`" : "not kept");
}

}  // namespace hyps::cli
