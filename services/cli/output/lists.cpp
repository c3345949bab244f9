#include "services/cli/output/lists.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include "common/base/printable.hpp"
#include "common/base/units.hpp"
#include "common/vision/types/codec.hpp"
#include "services/cli/output/findings.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {

namespace {

using nlohmann::json;

std::int64_t number(const json& object, const char* key) {
  const auto found = object.find(key);
  return found != object.end() && found->is_number() ? found->get<std::int64_t>() : 0;
}

double real(const json& object, const char* key) {
  const auto found = object.find(key);
  return found != object.end() && found->is_number() ? found->get<double>() : 0;
}

std::string text(const json& object, const char* key) {
  const auto found = object.find(key);
  return found != object.end() && found->is_string() ? printable(found->get<std::string>()) : "";
}

std::string or_dash(std::string value) { return value.empty() ? "-" : value; }

std::string count_of(const json& object, const char* key) {
  const auto found = object.find(key);
  return std::to_string(found != object.end() && found->is_array() ? found->size() : 0);
}

std::string worker_state(const json& worker) {
  if (!worker.value("online", false)) return "offline";
  if (worker.value("draining", false)) return "draining";
  const bool quarantined = worker.value("/reputation/quarantined"_json_pointer, false);
  return quarantined ? "quarantined" : "online";
}

std::string names(const json& list) {
  std::string text;
  for (const json& name : list) text += (text.empty() ? "" : ", ") + name.get<std::string>();
  return or_dash(text);
}

std::string votes_text(const json& reply) {
  Table verdicts({"JOB", "PARTITION", "AGREE", "DIFFER", "DETAIL"});
  for (const json& v : reply.at("verdicts")) {
    verdicts.add({text(v, "job"), text(v, "partition"), names(v.at("agree")), names(v.at("differ")),
                  text(v, "detail")});
  }
  Table workers({"WORKER", "AGREEMENTS", "IN A ROW", "LIES", "QUARANTINED"});
  for (const json& w : reply.at("workers")) {
    workers.add({text(w, "worker"), std::to_string(number(w, "agreements")),
                 std::to_string(number(w, "agreements_in_a_row")),
                 std::to_string(number(w, "lies")), w.value("quarantined", false) ? "yes" : "no"});
  }
  Table checks({"SPOT CHECK", "IMAGE", "OUTCOME", "LIARS", "TOOK PART", "DETAIL"});
  for (const json& c : reply.value("spot_checks", json::array())) {
    checks.add({text(c, "model"), std::to_string(number(c, "image")), text(c, "outcome"),
                names(c.at("liars")), names(c.at("took_part")), text(c, "detail")});
  }
  return verdicts.text() + "\n" + workers.text() + "\n" + checks.text();
}

// "1.1/4.6": from the worker and to it.
std::string link_of(const json& worker) {
  const auto megabits = [&](const char* key) {
    const double rate = real(worker, key) * 8e-6;
    return rate > 0 ? fmt::format("{:.3g}", rate) : std::string("?");
  };
  const std::string both = megabits("link_out_bytes_per_s") + "/" + megabits("link_in_bytes_per_s");
  return both == "?/?" ? "-" : both;
}

// Of the time that computing takes, what other programs cost.
std::string load_of(const json& worker) {
  const double slowdown = worker.value("slowdown", 1.0);
  return slowdown > 1.05 ? fmt::format("{:.1f}x", slowdown) : "-";
}

Table workers_table(const json& reply) {
  Table table({"WORKER", "STATE", "ZONE", "CORES", "ISA", "MEMORY", "USED", "PARTITIONS", "LOADED",
               "DONE", "MBIT/S", "SLOWED", "PROBLEM"});
  for (const json& w : reply.at("workers")) {
    table.add({text(w, "id"), worker_state(w), text(w, "zone"), std::to_string(number(w, "cores")),
               text(w, "isa"), format_bytes(number(w, "memory_bytes")),
               format_bytes(number(w, "resident_bytes")), count_of(w, "assigned"),
               count_of(w, "loaded"), std::to_string(number(w, "done")), link_of(w), load_of(w),
               text(w, "problem")});
  }
  return table;
}

std::string model_problem(const json& model) {
  const bool replaces = !text(model, "replaces").empty();
  return text(model, "problem") + (replaces ? "; the previous version is serving" : "");
}

Table models_table(const json& reply) {
  Table table(
      {"MODEL", "STATE", "FOR", "PARTITIONS", "WAITING", "RUNNING", "DONE", "FAILED", "PROBLEM"});
  for (const json& m : reply.at("models")) {
    table.add({text(m, "name"), text(m, "state"), text(m, "objective"),
               std::to_string(number(m, "partitions")), std::to_string(number(m, "jobs_waiting")),
               std::to_string(number(m, "jobs_running")), std::to_string(number(m, "jobs_done")),
               std::to_string(number(m, "jobs_failed")), model_problem(m)});
  }
  return table;
}

// Of a list's entry: the best of it, or why there is none.
std::string answer_text(const json& job) {
  const auto best = read_result(job);
  if (!best || best->is(ImageResult::Kind::tensors)) return text(job, "error");
  return in_one_line(findings_of(*best, 3));
}

Table jobs_table(const json& reply) {
  Table table({"JOB", "MODEL", "STATE", "STORED", "MS", "RECOVERIES", "ANSWER", "PICTURE"});
  for (const json& j : reply.at("jobs")) {
    table.add({text(j, "job"), text(j, "model"), text(j, "state"),
               fmt::format("{} of {}", number(j, "stored"), number(j, "partitions")),
               text(j, "state") == "done" ? fmt::format("{:.1f}", real(j, "latency_ms")) : "-",
               std::to_string(number(j, "recoveries")), answer_text(j), text(j, "name")});
  }
  return table;
}

Table partitions_table(const json& reply) {
  Table table(
      {"MODEL", "PARTITION", "KIND", "WORKER", "STATE", "EPOCH", "MEMORY", "RUNS", "ARITHMETIC"});
  for (const json& p : reply.at("partitions")) {
    table.add({text(p, "model"), text(p, "partition"), text(p, "kind"), or_dash(text(p, "worker")),
               text(p, "state"), std::to_string(number(p, "epoch")),
               format_bytes(number(p, "memory_bytes")), std::to_string(number(p, "runs")),
               text(p, "arithmetic")});
  }
  table.drop_if_empty("ARITHMETIC");
  return table;
}

// As they travelled last.
Table feature_maps_table(const json& model) {
  Table table({"FEATURE MAP", "WAY", "SIZE", "SENT AS"});
  for (const json& m : model.at("feature_maps")) {
    const std::string end = text(m, "partition") + " (" + text(m, "worker") + ")";
    const bool is_result = text(m, "way") == "result";
    const double bytes = real(m, "bytes");
    table.add({text(m, "tensor"), is_result ? end + " -> hub" : "hub -> " + end,
               format_bytes(number(m, "bytes")),
               m.value("compressed", false)
                   ? fmt::format("compressed, ratio {:.2f}", real(m, "wire_bytes") / bytes)
                   : "uncompressed"});
  }
  return table;
}

std::string control_text(const json& control) {
  std::string nodes;
  for (const json& node : control.value("nodes", json::array())) {
    const bool leads = text(node, "name") == text(control, "leader");
    nodes += fmt::format("{}{} {}", nodes.empty() ? "" : ", ", text(node, "name"),
                         leads ? "leads" : text(node, "state"));
  }
  return fmt::format("control  {}\n         {}\n", nodes,
                     control.value("survives_failure", false)
                         ? "the cluster survives the loss of any one of them"
                         : "NOT REDUNDANT: " + text(control, "problem"));
}

std::string frames_text(const json& frames) {
  static const std::map<std::string, std::string> kLimits{
      {"workers", "the workers; add some, or use a smaller model or --motion on"},
      {"decoding", "video decoding; see `hyps camera list`"},
      {"hub", "the hub's processor; publish fewer frames, or use --durability none"},
      {"link", "the hub's network link; send fewer or smaller frames"}};
  const auto limit = kLimits.find(text(frames, "limited_by"));
  return fmt::format("frames   {:.1f} per second asked for, {:.1f} computed, {:.1f} reused\n{}",
                     real(frames, "asked_fps"), real(frames, "computed_fps"),
                     real(frames, "reused_fps"),
                     limit == kLimits.end() ? "" : "         limited by " + limit->second + "\n");
}

std::string rechecks_text(const json& rechecks) {
  return fmt::format(
      "rechecks {:.1f} per minute, delaying events by {:.1f} s; {} confirmed, {} rejected, {} "
      "late\n",
      real(rechecks, "per_minute"), real(rechecks, "delay_ms") / 1000,
      number(rechecks, "confirmed"), number(rechecks, "rejected"), number(rechecks, "late"));
}

std::string cameras_text(const json& counts) {
  std::string out = fmt::format("cameras  {} online", number(counts, "online"));
  for (const char* state : {"starting", "failed", "unknown", "off"}) {
    if (const auto count = number(counts, state); count > 0) {
      out += fmt::format(", {} {}", count, state);
    }
  }
  const bool has_details = number(counts, "failed") + number(counts, "unknown") > 0;
  return out + (has_details ? "; see `hyps get cameras`\n" : "\n");
}

// Frigate stops asking after a long outage, and does not say so.
std::string last_request_text(const json& zmq) {
  if (number(zmq, "requests") == 0) return "; if Frigate sees motion, restart it";
  const std::time_t last = number(zmq, "last_request_unix_ms") / 1000;
  return last <= 0 ? "" : fmt::format("; the last at {:%F %T}", fmt::localtime(last));
}

std::string gateways_text(const json& gateways) {
  std::size_t online = 0;
  std::string offline;
  std::string requests;
  for (const json& gateway : gateways) {
    const std::string name = text(gateway, "name");
    if (gateway.value("online", false)) {
      ++online;
    } else {
      offline += (offline.empty() ? ": " : ", ") + name;
    }
    if (const auto zmq = gateway.find("zmq"); zmq != gateway.end()) {
      requests += fmt::format("zmq      {} requests to {}, {} late, {} failed{}\n",
                              number(*zmq, "requests"), name, number(*zmq, "late"),
                              number(*zmq, "failed"), last_request_text(*zmq));
    }
  }
  return fmt::format("gateways {} online, {} offline{}\n{}", online, gateways.size() - online,
                     offline, requests);
}

std::string accelerators_text(const json& accelerators) {
  std::string out;
  for (const json& one : accelerators) {
    std::string state = text(one, "state");
    std::ranges::replace(state, '_', ' ');
    if (state == "serving") {
      state += fmt::format(" through {}, {:.0f} ms per image, {:.0f} % busy", text(one, "host"),
                           real(one, "compute_ms"), 100 * real(one, "load"));
    }
    out += fmt::format("accelerator {} for {}: {}\n", text(one, "name"), text(one, "model"), state);
  }
  return out;
}

std::string status_text(const json& status) {
  std::string out = fmt::format(
      "workers  {} online, {} offline\njobs     {} running, {} waiting, {} done, {} failed\n",
      number(status, "workers_online"), number(status, "workers_offline"),
      number(status, "jobs_running"), number(status, "jobs_waiting"), number(status, "jobs_done"),
      number(status, "jobs_failed"));
  if (const auto superseded = number(status, "jobs_superseded"); superseded > 0) {
    out +=
        fmt::format("         {} superseded by a newer image from the same source\n", superseded);
  }
  for (const json& model : status.value("models", json::array())) {
    out += fmt::format("model    {}: {}{}\n", text(model, "name"), text(model, "state"),
                       text(model, "problem").empty() ? "" : ", " + text(model, "problem"));
  }
  if (status.contains("accelerators")) out += accelerators_text(status["accelerators"]);
  if (status.contains("gateways")) out += gateways_text(status["gateways"]);
  if (status.contains("cameras")) out += cameras_text(status["cameras"]);
  if (status.contains("frames")) out += frames_text(status["frames"]);
  if (status.contains("rechecks")) out += rechecks_text(status["rechecks"]);
  if (status.contains("control")) out += control_text(status["control"]);
  if (status.contains("disk_written_bytes_per_day")) {
    out += fmt::format("disk     {:.1f} GB written per day\n",
                       real(status, "disk_written_bytes_per_day") / 1e9);
  }
  if (const std::string access = text(status, "access"); access == "open") {
    out +=
        "access   open: anyone who can reach the cluster can watch its cameras and control it\n"
        "         to secure it: `deploy/cluster.sh up --secure`, or `sudo hyps init --secure` with "
        "the package\n";
  } else if (!access.empty()) {
    out += "access   only with " + access + "\n";
  }
  for (const auto& line : status.value("advice", std::vector<std::string>())) {
    out += "advice   " + printable(line) + "\n";
  }
  if (!status.value("accepting", true)) out += "REFUSING NEW JOBS\n";
  if (!text(status, "problem").empty()) out += "problem  " + text(status, "problem") + "\n";
  return out;
}

}  // namespace

std::string list_text(const std::string& what, const json& reply) {
  if (what == "workers") return workers_table(reply).text();
  if (what == "models") return models_table(reply).text();
  if (what == "jobs" || what == "failed_jobs") return jobs_table(reply).text();
  if (what == "partitions") return partitions_table(reply).text();
  if (what == "votes") return votes_text(reply);
  if (what == "feature_maps") return feature_maps_table(reply).text();
  return status_text(reply);
}

std::string event_text(const json& event) {
  std::string line = fmt::format("{:>9.1f} ms  {:<10}", real(event, "ms"), text(event, "event"));
  if (event.contains("partition")) line += fmt::format(" {:<8}", text(event, "partition"));
  if (event.contains("worker")) line += fmt::format(" {}", text(event, "worker"));
  if (event.contains("compute_ms")) {
    line += fmt::format("  computed in {:.1f} ms", real(event, "compute_ms"));
    if (real(event, "load_ms") > 0)
      line += fmt::format(", loaded in {:.1f} ms", real(event, "load_ms"));
  }
  if (event.contains("detail")) line += "  " + text(event, "detail");
  return line + "\n";
}

std::string timeline_text(const json& timeline) {
  std::string out;
  for (const json& event : timeline) out += event_text(event);
  return out;
}

}  // namespace hyps::cli
