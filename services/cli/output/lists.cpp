#include "services/cli/output/lists.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "common/api/replies/story.hpp"
#include "common/base/printable.hpp"
#include "common/base/units.hpp"
#include "common/base/wrap.hpp"
#include "common/vision/types/codec.hpp"
#include "services/cli/output/findings.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {

namespace {

using std::to_string;

std::string or_dash(std::string value) { return value.empty() ? "-" : value; }
std::string names(const Texts& list) { return or_dash(fmt::format("{}", fmt::join(list, ", "))); }
std::string size_text(std::uint64_t bytes) {
  return format_bytes(static_cast<std::int64_t>(bytes));
}

std::string shown(const reply::Votes& votes) {
  Table workers({"WORKER", "AGREEMENTS", "IN A ROW", "LIES", "QUARANTINED", "CHECKS PASSED"});
  for (const auto& w : votes.workers) {
    workers.add({w.worker, to_string(w.agreements),
                 to_string(w.agreements_in_a_row) +
                     (w.agreements_needed ? " of " + to_string(*w.agreements_needed) : ""),
                 to_string(w.lies), w.quarantined ? "yes" : "no", to_string(w.checks)});
  }
  Table checks({"SPOT CHECK", "IMAGE", "OUTCOME", "LIARS", "TOOK PART", "DETAIL"});
  for (const auto& c : votes.spot_checks) {
    checks.add(
        {c.model, to_string(c.image), c.outcome, names(c.liars), names(c.took_part), c.detail});
  }
  return cli::shown(votes.verdicts) + "\n" + workers.text() + "\n" + checks.text();
}

std::string doubts_text(const std::vector<reply::Job>& jobs) {
  if (jobs.empty()) return "No job is in doubt.\n";
  Table table({"JOB", "MODEL", "FINISHED", "IMAGE KEPT", "ANSWER", "SOURCE", "PICTURE"});
  for (const reply::Job& job : jobs) {
    const std::time_t time = job.finished_unix_ms.value_or(0) / 1000;
    table.add({job.job, job.model, fmt::format("{:%m-%d %T}", fmt::localtime(time)),
               job.input_kept ? "yes" : "no", answer_text(job), job.source, job.name});
  }
  table.drop_if_empty("SOURCE");
  table.drop_if_empty("PICTURE");
  return table.text();
}

// "1.1/4.6": from the worker and to it.
std::string link_of(const reply::Worker& w) {
  const auto megabits = [](std::uint64_t rate) {
    return rate > 0 ? fmt::format("{:.{}g}", static_cast<double>(rate) * 8e-6,
                                  rate < 124'900'000 ? 3 : 4)
                    : "?";
  };
  const std::string both = megabits(w.link_out_bytes_per_s) + "/" + megabits(w.link_in_bytes_per_s);
  return both == "?/?" ? "-" : both;
}

std::string shown(const std::vector<reply::Model>& models) {
  Table table(
      {"MODEL", "STATE", "FOR", "PARTITIONS", "WAITING", "RUNNING", "DONE", "FAILED", "PROBLEM"});
  for (const auto& m : models) {
    table.add({m.name, m.degraded ? "degraded" : enum_name(m.state), m.objective,
               to_string(m.partitions), to_string(m.jobs_waiting), to_string(m.jobs_running),
               to_string(m.jobs_done), to_string(m.jobs_failed),
               m.problem + (m.replaces.empty() ? "" : "; the previous version is serving")});
  }
  return table.text();
}

// The hub's texts may hold control characters.
template <typename... Values>
std::string row_text(fmt::format_string<Values...> format, Values&&... values) {
  return printable(fmt::format(format, std::forward<Values>(values)...)) + "\n";
}

std::string control_text(const reply::Control& control) {
  Texts nodes;
  for (const auto& node : control.nodes)
    nodes.push_back(node.name + " " + (node.name == control.leader ? "leads" : node.state));
  return row_text("control  {}", names(nodes)) +
         row_text("         {}", control.survives_failure
                                     ? "the cluster survives the loss of any one of them"
                                     : "NOT REDUNDANT: " + control.problem);
}

std::string broker_text(const reply::Broker& broker) {
  Texts parts;
  if (broker.subscribers > 0) {
    parts.push_back(fmt::format("{} persistent subscriber{}, {} unconfirmed results",
                                broker.subscribers, broker.subscribers == 1 ? "" : "s",
                                broker.results_kept));
  }
  if (broker.messages_dropped > 0)
    parts.push_back(fmt::format("{} messages dropped", broker.messages_dropped));
  return parts.empty() ? "" : row_text("broker   {}", fmt::format("{}", fmt::join(parts, "; ")));
}

std::string frames_text(const reply::Frames& frames) {
  static const std::map<std::string, std::string> kLimits{
      {"workers", "the workers; add some, or use a smaller model or --motion on"},
      {"decoding", "video decoding; see `hyps camera list`"},
      {"hub", "the hub's processor; publish fewer frames, or use --durability none"},
      {"link", "the hub's network link; send fewer or smaller frames"}};
  const auto limit = kLimits.find(frames.limited_by);
  return fmt::format("frames   {:.1f} per second asked for, {:.1f} computed, {:.1f} reused\n{}",
                     frames.asked_fps, frames.computed_fps, frames.reused_fps,
                     limit == kLimits.end() ? "" : "         limited by " + limit->second + "\n");
}

std::string rechecks_text(const reply::Rechecks& r) {
  return row_text(
      "rechecks {:.1f} per minute, delaying events by {:.1f} s; {} confirmed, {} rejected, {} late",
      r.per_minute, static_cast<double>(r.delay_ms) / 1000, r.confirmed, r.rejected, r.late);
}

std::string cameras_text(std::map<std::string, int> counts) {
  using enum protocol::CameraState;
  const auto count = [&](protocol::CameraState state) { return counts[enum_name(state)]; };
  std::string out = fmt::format("cameras  {} online", count(online));
  for (const auto state : {starting, failed, unknown, off}) {
    if (count(state) > 0) out += fmt::format(", {} {}", count(state), enum_name(state));
  }
  return out + (count(failed) + count(unknown) > 0 ? "; see `hyps get cameras`\n" : "\n");
}

// Frigate stops asking after a long outage, and does not say so.
std::string last_request_text(const reply::ZmqCounts& zmq) {
  if (zmq.requests == 0) return "; if Frigate sees motion, restart it";
  const std::time_t last = zmq.last_request_unix_ms / 1000;
  return last <= 0 ? "" : fmt::format("; the last at {:%F %T}", fmt::localtime(last));
}

std::string gateways_text(const std::vector<reply::Gateway>& gateways) {
  Texts offline;
  std::string requests;
  for (const auto& [name, id, online, zmq] : gateways) {
    if (!online) offline.push_back(name);
    if (!zmq) continue;
    requests += row_text("zmq      {} requests to {}, {} late, {} failed{}", zmq->requests, name,
                         zmq->late, zmq->failed, last_request_text(*zmq));
  }
  return row_text("gateways {} online, {} offline{}", gateways.size() - offline.size(),
                  offline.size(), offline.empty() ? "" : ": " + names(offline)) +
         requests;
}

std::string accelerator_text(const reply::Accelerator& one) {
  std::string state = as_words(enum_name(one.state));
  if (one.state == protocol::AcceleratorState::serving) {
    state += fmt::format(" through {}, {:.0f} ms per image, {:.0f} % busy", one.host,
                         one.compute_ms, 100 * one.load);
  }
  return row_text("accelerator {} for {}: {}", one.name, one.model, state);
}

std::string quarantine_text(const reply::ClusterStatus& status) {
  std::string out;
  if (!status.workers_quarantined.empty()) {
    out = row_text(
              "         quarantined for wrong results: {}; see `hyps get votes`, or end it with "
              "`hyps drain WORKER --release`",
              names(status.workers_quarantined)) +
          "         a worker returns once it passes the hub's tests, or with `hyps drain WORKER "
          "--release`\n";
  }
  Texts record;
  for (const auto& [worker, count] : status.quarantines) {
    if (count > 1 || std::ranges::count(status.workers_quarantined, worker) == 0)
      record.push_back(count == 1 ? worker + " once" : fmt::format("{} {} times", worker, count));
  }
  return record.empty()
             ? out
             : out + row_text("         caught with wrong results so far: {}", names(record));
}

std::string refusals_text(const std::map<std::string, std::int64_t>& refused) {
  Texts reasons;
  for (const auto& [code, count] : refused)
    reasons.push_back(fmt::format("{} {}", count, as_words(code)));
  return row_text("refused  {}; see `hyps get incidents`", names(reasons));
}

}  // namespace

std::string worker_state(const reply::Worker& worker) {
  if (!worker.online) return worker.awaited ? "unknown" : "offline";
  if (worker.draining) return worker.assigned.empty() && worker.tasks == 0 ? "drained" : "draining";
  return worker.reputation.quarantined ? "quarantined" : "online";
}

std::string memory_text(const reply::Worker& worker) {
  return size_text(worker.resident_bytes) + " of " + size_text(worker.memory_bytes);
}

std::string answer_text(const reply::Job& job) {
  const auto best = read_result(job.best);
  if (!best || best->is(ImageResult::Kind::tensors)) return job.error;
  return in_one_line(findings_of(*best, 3));
}

std::string as_words(std::string name) {
  std::ranges::replace(name, '_', ' ');
  return name;
}

std::string shown(const std::vector<reply::Worker>& workers) {
  Table table({"WORKER", "STATE", "ZONE", "CORES", "ISA", "MEMORY", "USED", "PARTITIONS", "LOADED",
               "DONE", "MBIT/S", "SLOWED", "PROBLEM"});
  for (const auto& w : workers) {
    table.add({w.id, worker_state(w), w.zone, std::to_string(w.cores), w.isa,
               size_text(w.memory_bytes), size_text(w.resident_bytes),
               std::to_string(w.assigned.size()), std::to_string(w.loaded.size()),
               std::to_string(w.done), link_of(w),
               w.slowdown > 1.05 ? fmt::format("{:.1f}x", w.slowdown) : "-", w.problem});
  }
  return table.text();
}

std::string shown(const std::vector<reply::Job>& jobs) {
  Table table({"JOB", "MODEL", "STATE", "STORED", "MS", "RECOVERIES", "ANSWER", "PICTURE"});
  for (const auto& j : jobs) {
    table.add({j.job, j.model, enum_name(j.state), fmt::format("{} of {}", j.stored, j.partitions),
               j.is_done() ? fmt::format("{}.0", j.latency_ms.value_or(0)) : "-",
               std::to_string(j.recoveries), answer_text(j), j.name});
  }
  return table.text();
}

std::string shown(const std::vector<reply::Copy>& copies) {
  Table table(
      {"MODEL", "PARTITION", "KIND", "WORKER", "STATE", "EPOCH", "MEMORY", "RUNS", "ARITHMETIC"});
  for (const auto& p : copies) {
    table.add({p.model, p.partition, p.kind, or_dash(p.worker), enum_name(p.state),
               std::to_string(p.epoch), format_bytes(p.memory_bytes),
               std::to_string(p.own_runs.value_or(p.runs)), p.arithmetic});
  }
  table.drop_if_empty("ARITHMETIC");
  return table.text();
}

std::string shown(const std::vector<reply::Verdict>& verdicts) {
  Table table({"JOB", "PARTITION", "AGREE", "DIFFER", "DETAIL"});
  for (const auto& v : verdicts)
    table.add({v.job, v.partition, names(v.agree), names(v.differ), v.detail});
  return table.text();
}

std::string shown(const std::vector<reply::Checkpoint>& checkpoints) {
  Table table(
      {"PARTITION", "WORKER", "SHAPE", "BYTES", "DIGEST", "VOTES", "DATA", "TENSOR", "FILE"});
  for (const auto& c : checkpoints) {
    table.add({c.partition, c.worker, fmt::format("{}", fmt::join(c.shape, "x")),
               std::to_string(c.bytes), c.digest.substr(0, 8),
               c.agree.empty() ? "-" : reply::vote_detail({.agree = c.agree, .differ = c.differ}),
               c.kept ? "kept" : "deleted", c.tensor, c.file});
  }
  table.drop_if_empty("FILE");
  return table.text();
}

std::string shown(const std::vector<reply::Incident>& incidents) {
  constexpr std::size_t kWidth = 79;
  std::string out = incidents.empty() ? "No incidents.\n" : "";
  for (const auto& one : incidents) {
    const std::string job = one.jobs.empty() ? "" : " See job " + one.jobs[0] + ".";
    out += wrapped(fmt::format("{:%m-%d %T}  ", fmt::localtime(one.unix_ms / 1000)),
                   printable((one.story.empty() ? one.text : one.story) + job), kWidth);
  }
  return out;
}

// As they travelled last.
std::string shown(const std::vector<reply::FeatureMap>& maps) {
  Table table({"FEATURE MAP", "WAY", "SIZE", "SENT AS"});
  for (const auto& m : maps) {
    const std::string end = m.partition + " (" + m.worker + ")";
    const double ratio = static_cast<double>(m.wire_bytes) / static_cast<double>(m.bytes);
    table.add({m.tensor, m.way == "result" ? end + " -> hub" : "hub -> " + end, size_text(m.bytes),
               m.compressed ? fmt::format("compressed, ratio {:.2f}", ratio) : "uncompressed"});
  }
  return table.text();
}

std::string shown(const reply::ClusterStatus& status) {
  std::string out =
      row_text("workers  {} online, {} offline", status.workers_online, status.workers_offline);
  out += quarantine_text(status);
  out += row_text("jobs     {} running, {} waiting, {} done, {} failed", status.jobs_running,
                  status.jobs_waiting, status.jobs_done, status.jobs_failed);
  if (const auto count = status.jobs_superseded; count > 0)
    out += row_text("         {} superseded by a newer image from the same source", count);
  if (!status.images_refused.empty()) out += refusals_text(status.images_refused);
  for (const auto& [name, state, problem, degraded] : status.models)
    out += row_text("model    {}: {}{}", name, degraded ? "degraded" : enum_name(state),
                    problem.empty() ? "" : ", " + problem);
  for (const auto& one : status.accelerators) out += accelerator_text(one);
  if (!status.gateways.empty()) out += gateways_text(status.gateways);
  if (!status.cameras.empty()) out += cameras_text(status.cameras);
  if (status.frames) out += frames_text(*status.frames);
  if (status.rechecks) out += rechecks_text(*status.rechecks);
  if (status.control) out += control_text(*status.control);
  if (status.broker) out += broker_text(*status.broker);
  if (status.disk_rate_unknown)
    out += "disk     the GB written per day are not known yet\n";
  else if (const auto bytes = status.disk_written_bytes_per_day)
    out += row_text("disk     {:.1f} GB written per day, at the rate of the last minutes",
                    static_cast<double>(*bytes) / 1e9);
  if (status.access == "open" && status.loopback_only) {
    out += "access   open to programs on this machine\n";
  } else if (status.access == "open") {
    out +=
        "access   open: anyone who can reach the broker can watch and control the cluster\n"
        "         to close it: `deploy/cluster.sh up`, or `sudo hyps init` with the package\n";
  } else if (status.access == "anonymous") {
    out +=
        "access   closed, but anyone who can reach the broker can send images and read results\n"
        "         to demand passwords: `sudo hyps access revoke anonymous`\n";
  } else if (status.access == "closed") {
    out += "access   closed: clients need a password, which `sudo hyps access` prints\n";
  } else if (status.access == "certificates") {
    out += "access   secure: only over TLS, with a certificate or a password\n";
  } else if (!status.access.empty()) {
    out += row_text("access   only with {}", status.access);
  }
  for (const auto& line : status.advice) out += row_text("advice   {}", line);
  if (!status.accepting) out += "REFUSING NEW JOBS\n";
  if (!status.problem.empty()) out += row_text("problem  {}", status.problem);
  return out;
}

Result<std::string> shown(const std::string& what, const Json& json) {
  const auto show = [](const auto& one) { return one ? Result(shown(*one)) : one.error(); };
  const char* key = what.c_str();
  if (what == "workers") return show(reply::read<std::vector<reply::Worker>>(json, key));
  if (what == "models") return show(reply::read<std::vector<reply::Model>>(json, key));
  if (what == "jobs") return show(reply::read<std::vector<reply::Job>>(json, key));
  if (what == reply::Job::kInDoubt) {
    HYPS_TRY(const auto jobs, reply::read<std::vector<reply::Job>>(json, reply::Job::kList));
    return doubts_text(jobs);
  }
  if (what == "partitions") return show(reply::read<std::vector<reply::Copy>>(json, key));
  if (what == "incidents") return show(reply::read<std::vector<reply::Incident>>(json, key));
  if (what == "votes") return show(reply::read<reply::Votes>(json));
  return show(reply::read<reply::ClusterStatus>(json));
}

std::string event_text(const reply::JobEvent& event) {
  std::string line = fmt::format("{:>7}.0 ms  {:<10}", event.ms, enum_name(event.event));
  if (!event.partition.empty()) line += fmt::format(" {:<8}", event.partition);
  if (!event.worker.empty()) line += " " + event.worker;
  if (event.compute_ms) line += fmt::format("  computed in {:.1f} ms", *event.compute_ms);
  if (event.load_ms > 0.0) line += fmt::format(", loaded in {:.1f} ms", *event.load_ms);
  if (!event.detail.empty()) line += "  " + event.detail;
  return printable(line) + "\n";
}

std::string timeline_text(const reply::Timeline& timeline) {
  std::string out;
  for (const auto& event : timeline) out += event_text(event);
  return out;
}

}  // namespace hyps::cli
