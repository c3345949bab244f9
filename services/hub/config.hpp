// What the hub can be told: one struct, each key with default, unit and range in declare().
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>

#include "common/cluster/runtime/config.hpp"
#include "common/cluster/runtime/log.hpp"

namespace hyps::hub {

struct Config {
  runtime::BrokerConfig broker;
  std::string id = "hub";
  std::string data_folder = "hyps-data";
  std::string backup_folder;
  std::string store_key_file;
  bool store_encrypted = true;
  std::string compression = "auto";
  runtime::LogConfig log;
  // The next four are not settings.
  std::string machine;                    // See machine_id().
  double cores = 0;                       // A quota may leave it a fraction.
  std::int64_t memory_bytes = 1LL << 30;  // The limit of its container or machine.
  bool starts_from_backup = false;

  std::string control_join;
  std::string control_name;
  std::string control_address;
  std::int64_t control_port = 2390;
  std::int64_t control_page_port = 8080;
  std::int64_t control_election_timeout_ms = 2700;

  std::string metrics_address = "127.0.0.1";
  std::int64_t metrics_port = 9184;
  std::string metrics_key_file;

  bool loopback_only = false;
  bool show_pictures = false;
  bool store_event_pictures = false;
  std::string home_assistant;
  std::string home_assistant_labels;
  std::int64_t home_assistant_off_s = 30;
  std::int64_t home_assistant_expire_s = 0;

  std::int64_t jobs_in_flight = 4;
  std::int64_t bytes_in_flight = 4LL << 20;
  std::int64_t worker_credits = 2;
  std::int64_t worker_ahead_ms = 20;
  std::int64_t max_waiting_jobs = 0;
  std::int64_t user_jobs_per_second = 0;
  std::int64_t max_image_bytes = 16LL << 20;
  std::int64_t max_tensor_bytes = 256LL << 20;
  std::int64_t max_assembly_bytes = 384LL << 20;
  std::int64_t max_relay_bytes = 128LL << 20;
  std::int64_t max_volatile_bytes = 64LL << 20;
  std::int64_t link_mbit = 0;
  std::int64_t share_inputs_above = 16LL << 10;
  std::int64_t max_file_bytes = 4LL << 30;
  std::int64_t max_workers = 256;
  std::int64_t max_models = 64;
  std::int64_t max_timeline_events = 500;
  std::int64_t disk_reserve_bytes = 256LL << 20;
  std::int64_t keep_finished_jobs = 1000;
  std::int64_t keep_failed_jobs = 100;
  std::int64_t checkpoint_sync_ms = 30'000;
  std::int64_t keep_feature_maps = 16;
  std::int64_t keep_feature_maps_hours = 24;
  std::int64_t keep_feature_maps_percent = 20;
  std::int64_t keep_events_hours = 0;

  std::int64_t trust_after = 0;
  std::int64_t check_one_in = 10;
  std::int64_t spot_check_one_in = 50;
  std::int64_t background_check_ms = 30'000;

  std::int64_t max_attempts = 5;
  std::int64_t max_losses = 50;
  std::int64_t max_workers_lost = 3;
  std::int64_t retry_delay_ms = 200;
  std::int64_t lease_ms = 2000;
  std::int64_t worker_silence_phi = 8;
  std::int64_t worker_silence_ms = 5000;
  std::int64_t straggler_factor = 3;
  std::int64_t straggler_after_ms = 1000;
  std::int64_t help_after_ms = 3000;
  std::int64_t result_timeout_ms = 30'000;
  std::int64_t task_timeout_ms = 300'000;
  std::int64_t file_grace_ms = 600'000;
  std::int64_t scrub_period_ms = 1000;
};

void declare(runtime::Schema& schema, Config& config);
// Errors: invalid.
Status check(const Config& config);
// Where the hub keeps backups. Without the setting, only earlier releases have written there.
std::filesystem::path backup_folder(const Config& config);

}  // namespace hyps::hub
