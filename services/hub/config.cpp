#include "services/hub/config.hpp"

#include <arpa/inet.h>

#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/service/options.hpp"
#include "common/cluster/transport/announcement.hpp"

namespace hyps::hub {

namespace {

constexpr std::int64_t kDay = 24LL * 3600 * 1000;
constexpr std::int64_t kTera = 1LL << 40;

void declare_control(runtime::Schema& schema, Config& c) {
  schema.list("control_join", &c.control_join,
              "HOST[:PORT] of one or more brokers of a cluster. A hub with an empty store joins it "
              "as a control node");
  schema.text("control_name", &c.control_name,
              "Name of this control node. The default is the host name");
  schema.text("control_address", &c.control_address,
              "Fixed IPv4 address or DNS name at which other machines reach this control node. The "
              "default is its address on the route to them");
  schema.integer("control_port", &c.control_port, 1, 65533,
                 "First of three consecutive ports for etcd and replication. Only control nodes "
                 "open them");
  schema.integer("control_election_timeout_ms", &c.control_election_timeout_ms, 500, 50'000,
                 "etcd's election timeout in ms. It must exceed the disks' longest sync. Replacing "
                 "a lost leader takes one to two times as long");
  schema.integer("control_page_port", &c.control_page_port, 0, 65535,
                 "WebSocket port of this control node's broker, to which dashboards fail over");
}

void declare_bounds(runtime::Schema& schema, Config& c) {
  schema.integer("jobs_in_flight", &c.jobs_in_flight, 1, 1000,
                 "Number of concurrent jobs per model. A model planned for throughput may run as "
                 "many jobs as its workers have credits");
  schema.bytes("bytes_in_flight", &c.bytes_in_flight, 0, 1LL << 40,
               "Small jobs may exceed jobs_in_flight, up to 256, while their feature maps total at "
               "most this size");
  schema.integer("worker_credits", &c.worker_credits, 1, 64,
                 "Number of task batches assigned to a worker at a time (backpressure). The worker "
                 "computes one while it receives the others");
  schema.integer("worker_ahead_ms", &c.worker_ahead_ms, 0, 10'000,
                 "Prefetch window, in ms of compute time, for up to 64 small tasks (feature maps "
                 "of at most 16K). These use no credits");
  schema.integer("max_waiting_jobs", &c.max_waiting_jobs, 0, 1'000'000,
                 "Maximum number of unfinished jobs per model. With 0, a model may use half of the "
                 "free disk space, and a quarter of the hub's memory. A source with under a tenth "
                 "of a full queue is still accepted, until the queue is twice as full");
  schema.integer("user_jobs_per_second", &c.user_jobs_per_second, 0, 1000,
                 "Rate limit per user, averaged over ten seconds. Anonymous clients share one "
                 "limit. 0 disables it");
  schema.bytes("max_image_bytes", &c.max_image_bytes, 1, 1LL << 30, "Maximum size of an input");
  schema.bytes("max_tensor_bytes", &c.max_tensor_bytes, 1, 1LL << 32,
               "Maximum size of a feature map");
  schema.bytes("max_assembly_bytes", &c.max_assembly_bytes, 1, 1LL << 34,
               "Total memory for incoming feature maps");
  schema.bytes("max_volatile_bytes", &c.max_volatile_bytes, 1, 1LL << 34,
               "Memory for jobs with durability none. They are refused if their images exceed it. "
               "Finished ones keep their results in up to half of it");
  schema.integer("link_mbit", &c.link_mbit, 0, 1'000'000,
                 "Speed of the hub's network link in Mbit/s, for planning. 0 assumes that it is as "
                 "fast as a typical worker's");
  schema.bytes("max_relay_bytes", &c.max_relay_bytes, 0, 1LL << 34,
               "Total memory for forwarding feature maps while they still arrive. Beyond it, they "
               "are forwarded after they are stored");
  schema.bytes(
      "share_inputs_above", &c.share_inputs_above, 0, 1LL << 40,
      "An input above this size is sent only once to a worker that needs it for several tasks");
  schema.bytes("max_file_bytes", &c.max_file_bytes, 1, kTera, "Maximum size of a model file");
  schema.integer("max_workers", &c.max_workers, 1, 10'000, "Maximum number of known workers");
  schema.integer("max_models", &c.max_models, 1, 10'000, "Maximum number of deployed models");
  schema.integer("max_timeline_events", &c.max_timeline_events, 10, 100'000,
                 "Maximum number of events in a job's timeline");
  schema.bytes("disk_reserve_bytes", &c.disk_reserve_bytes, 0, kTera,
               "New jobs are refused when free disk space falls below this");
  schema.integer("keep_finished_jobs", &c.keep_finished_jobs, 0, 1'000'000,
                 "Number of successful jobs whose result and timeline are kept. The same limit "
                 "applies separately to superseded jobs");
  schema.integer("keep_failed_jobs", &c.keep_failed_jobs, 0, 1'000'000,
                 "Number of failed jobs that are kept with their timeline and input, for replay");
  schema.integer("keep_events_hours", &c.keep_events_hours, 0, 100'000,
                 "Maximum age, in hours, of camera events and their pictures. 0 keeps the latest "
                 "10,000 whatever their age");
  schema.integer("checkpoint_sync_ms", &c.checkpoint_sync_ms, 0, 3'600'000,
                 "Age from which a checkpoint survives a power cut. Younger ones need not reach "
                 "the disk. 0 writes every checkpoint to it");
  schema.integer("keep_feature_maps", &c.keep_feature_maps, 0, 1'000'000,
                 "Number of successful jobs whose feature maps are kept");
  schema.integer("keep_feature_maps_hours", &c.keep_feature_maps_hours, 1, 100'000,
                 "Maximum time, in hours, that feature maps of successful jobs are kept");
  schema.integer("keep_feature_maps_percent", &c.keep_feature_maps_percent, 0, 100,
                 "Percentage of the disk that feature maps of finished jobs may use. The oldest "
                 "are deleted first");
}

void declare_votes(runtime::Schema& schema, Config& c) {
  schema.integer("trust_after", &c.trust_after, 0, 1'000'000,
                 "Number of consecutive agreeing votes after which a worker is trusted and only "
                 "sampled. 0 checks every result");
  schema.integer("check_one_in", &c.check_one_in, 1, 1'000'000,
                 "One in this many results of a trusted worker is checked");
  schema.integer("background_check_ms", &c.background_check_ms, 0, 86'400'000,
                 "Shortest time between two background checks of a worker at one partition. 0 "
                 "disables them");
  schema.integer("spot_check_one_in", &c.spot_check_one_in, 0, 1'000'000,
                 "One spot check runs per this many jobs of a model deployed with --known. 0 "
                 "disables spot checks");
}

void declare_times(runtime::Schema& schema, Config& c) {
  schema.integer("max_attempts", &c.max_attempts, 1, 1000,
                 "Number of failures of one task, across all workers, at which its job fails");
  schema.integer(
      "max_losses", &c.max_losses, 1, 1'000'000,
      "Limit on worker losses during one task, counting repeated losses of the same worker");
  schema.integer("max_workers_lost", &c.max_workers_lost, 1, 1'000'000,
                 "Number of different workers that crash during one task at which its job fails. "
                 "Two more crashes suffice on fewer workers");
  schema.integer(
      "retry_delay_ms", &c.retry_delay_ms, 0, kDay,
      "Delay in ms before a failed task is retried, multiplied by its number of failures");
  schema.integer("lease_ms", &c.lease_ms, 100, kDay,
                 "Duration of a task lease in ms. Heartbeats renew it, and the hub resends a task "
                 "whose lease expires");
  schema.integer(
      "worker_silence_phi", &c.worker_silence_phi, 1, 100,
      "Threshold of the phi-accrual failure detector. Higher values tolerate later heartbeats");
  schema.integer("worker_silence_ms", &c.worker_silence_ms, 500, kDay,
                 "Time in ms after which a silent worker is always considered offline");
  schema.integer("straggler_factor", &c.straggler_factor, 2, 1000,
                 "A task that exceeds its expected time by this factor also runs on a second "
                 "worker (speculative execution)");
  schema.integer("straggler_after_ms", &c.straggler_after_ms, 10, kDay,
                 "A task is never treated as a straggler before it has run for this many ms");
  schema.integer("help_after_ms", &c.help_after_ms, 0, kDay,
                 "When tasks have waited this many ms, idle workers also load their partition, and "
                 "the model is planned for throughput. 0 disables both");
  schema.integer("result_timeout_ms", &c.result_timeout_ms, 1000, kDay,
                 "Timeout in ms for receiving the outputs of a finished task");
  schema.integer("task_timeout_ms", &c.task_timeout_ms, 1000, 7 * kDay,
                 "Timeout in ms for a whole task, including queueing and loading on the worker");
  schema.integer("file_grace_ms", &c.file_grace_ms, 1000, kDay,
                 "Time in ms after which uploaded files that no model uses are deleted");
  schema.integer("scrub_period_ms", &c.scrub_period_ms, 0, kDay,
                 "Interval in ms between the 256K reads that check stored files for corruption. 0 "
                 "disables scrubbing");
}

}  // namespace

void declare(runtime::Schema& schema, Config& config) {
  runtime::declare(schema, config.broker);
  schema.text("id", &config.id, "Name of this hub, used in its status topic");
  schema.text("data_folder", &config.data_folder, "Folder of the store");
  schema.text(
      "backup_folder", &config.backup_folder,
      "Folder for backups. Without it, hyps backup saves them on the machine where it runs");
  schema.text(
      "store_key_file", &config.store_key_file,
      "File with a key of 32 random bytes. If set, the store and its backups are encrypted");
  schema.boolean("store_encrypted", &config.store_encrypted,
                 "Set to false to decrypt a store that was encrypted with store_key_file");
  service::declare_compression(schema, &config.compression);
  service::declare(schema, config.log);
  schema.text("metrics_address", &config.metrics_address,
              "IPv4 address that serves /metrics. 0.0.0.0 means all addresses. Without credentials "
              "for the broker, the hub uses 127.0.0.1");
  schema.integer("metrics_port", &config.metrics_port, 0, 65535,
                 "Port that serves /metrics. 0 disables metrics");
  schema.text("metrics_key_file", &config.metrics_key_file,
              "File with a further key for /metrics, of at least 16 characters");
  schema.boolean("loopback_only", &config.loopback_only,
                 "Only this machine can reach the broker and metrics_address, so the status does "
                 "not advise closing the cluster, and that address is used even without "
                 "credentials for the broker. `hyps up` sets this");
  schema.boolean("show_pictures", &config.show_pictures,
                 "Show thumbnails of the latest images on the dashboard, in Home Assistant and to "
                 "operators and guests");
  schema.boolean("store_event_pictures", &config.store_event_pictures,
                 "Store a thumbnail with each camera event, for operators and guests. "
                 "They take up to 200 MB");
  schema.text("home_assistant", &config.home_assistant,
              "Home Assistant's discovery prefix, usually homeassistant. If empty or false, the "
              "integration is off");
  schema.list("home_assistant_labels", &config.home_assistant_labels,
              "List of classes. Each camera gets a Home Assistant binary sensor for each of them");
  schema.integer(
      "home_assistant_off_s", &config.home_assistant_off_s, 1, 86'400,
      "A binary sensor turns off at most this many seconds after its label was last seen");
  schema.integer("home_assistant_expire_s", &config.home_assistant_expire_s, 0, 86'400,
                 "A source that publishes over MQTT becomes unavailable after this many seconds "
                 "without a result. 0 disables this, for sources that send only on events");
  declare_control(schema, config);
  declare_bounds(schema, config);
  declare_votes(schema, config);
  declare_times(schema, config);
}

Status check(const Config& config) {
  HYPS_CHECK(service::check_id(config.id));
  if (const auto brokers = bus::parse_addresses(config.control_join, 1); !brokers) {
    return brokers.error().about("control_join");
  }
  for (const std::string& name : {config.control_name, config.control_address}) {
    if (name.empty() || is_valid_name(name)) continue;
    return invalid(
        "'" + name +
        "' is not a valid control_name or control_address: use 1 to 64 of A-Z a-z 0-9 . _ -");
  }
  in_addr address{};
  if (::inet_pton(AF_INET, config.metrics_address.c_str(), &address) != 1) {
    return Error{ErrorKind::invalid, "metrics_address: '" + config.metrics_address +
                                         "' is not an IPv4 address; write 127.0.0.1, or 0.0.0.0"};
  }
  const std::string& prefix = config.home_assistant;
  const bool is_prefix = prefix.find_first_of("+#$") == std::string::npos &&
                         !prefix.starts_with('/') && !prefix.ends_with('/') &&
                         !bus::is_ours(prefix);
  if (is_prefix) return {};
  return Error{ErrorKind::invalid, "home_assistant: '" + prefix +
                                       "' is not a valid discovery prefix: use a topic outside "
                                       "hyps/ without + # $, and without a leading or trailing /"};
}

std::filesystem::path backup_folder(const Config& config) {
  if (!config.backup_folder.empty()) return std::filesystem::absolute(config.backup_folder);
  return std::filesystem::absolute(config.data_folder) / "backups";
}

}  // namespace hyps::hub
