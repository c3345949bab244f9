// An emulated installation with cameras, and what can be measured on it.
#pragma once

#include <future>
#include <sstream>

#include "common/base/file.hpp"
#include "common/base/proc_file.hpp"
#include "tests/bench/support/measure.hpp"
#include "tests/bench/support/testbed.hpp"
#include "tests/bench/support/usage.hpp"

namespace hyps::bench {

struct Load {
  int cameras = 2;
  double capacity = 0;  // In frames per second. The cameras offer 1.5 times as much.
  double seconds = 0;   // Measured, after the warm-up.
  double warm_up_s = 3;
  std::string durability = {};
  std::function<void()> fault = {};  // Strikes five seconds before the measurement begins.
};

struct Measured {
  double fps = 0;
  double age_ms = 0;      // The median, from publishing a frame to receiving its result.
  double link_bytes = 0;  // Per computed frame, on the workers' links, with all headers.
  double disk_bytes = 0;  // Per accepted frame.
  double syncs = 0;
};

class Site {
 public:
  // The cameras run on a device of their own, so their frames cross the hub's link too.
  Site(const std::vector<std::string>& cores, std::string photo,
       const std::string& rate = "100mbit", const std::string& memory = "512M",
       bool emulates_disk = false)
      : workers_(static_cast<int>(cores.size())),
        photo_(std::move(photo)),
        cluster_({.count = workers_,
                  .rate = rate,
                  .cpu = fmt::format("{0},none,none,none,none,{0}", fmt::join(cores, ",")),
                  .worker = memory,
                  .spare = 4 + workers_},
                 [&](test::Cluster& services) {
                   if (!emulates_disk) return;  // The library costs the hub CPU time.
                   services.run_under("hub", {"env", "LD_PRELOAD=" HYPS_FAULTS_LIBRARY,
                                              "HYPS_FAULTS=" + faults_.path().string()});
                 }) {
    (void)write_file(faults_.path() / "syncs", "");
  }

  DeviceCluster& cluster() { return cluster_; }
  [[nodiscard]] int workers() const { return workers_; }
  [[nodiscard]] int camera_device() const { return workers_ + 1; }
  [[nodiscard]] std::array<int, 2> follower_devices() const {
    return is_hub_on_a_device_ ? std::array{2, 3} : std::array{workers_ + 3, workers_ + 4};
  }
  // From now on, the control services use the first device's CPU time and memory.
  void move_hub_to_first_device() {
    for (const char* service : {"hub", "broker", "manager", "voter"}) {
      cluster_.testbed().change("adopt", 1, std::to_string(cluster_.pid(service)));
    }
    is_hub_on_a_device_ = true;
  }
  // The sum of the resident sets. The processes of one program share its code and libraries.
  [[nodiscard]] double memory_mb_of(int device) const {
    double mb = 0;
    std::map<std::string, double> code_mb;
    for (const pid_t process : cluster_.testbed().processes_on(device)) {
      const double files_mb = status_mb(process, "RssFile:");
      double& shared = code_mb[read_proc_file(fmt::format("/proc/{}/comm", process)).value_or("")];
      mb += resident_mb(process) - std::min(shared, files_mb);
      shared = std::max(shared, files_mb);
    }
    return mb;
  }
  void set_fsync_ms(int ms) { (void)write_file(faults_.path() / "fsync_ms", std::to_string(ms)); }

  void deploy(const std::string& model, const std::string& name,
              std::vector<std::string> options = {"--keep", "newest"}) {
    options.insert(options.begin(), {"deploy", model, "--name", name, "--timeout", "600"});
    cluster_.hyps(options);
    wait_until_loaded();
  }

  void wait_until_loaded() {
    for (int seconds = 0; seconds < 600; ++seconds) {
      std::this_thread::sleep_for(std::chrono::seconds(1));
      if (cluster_.hyps({"get", "partitions"}).find("assigned") == std::string::npos) return;
    }
    fail("the workers do not load their partitions");
  }

  // Runs on a spare device, so that no idle worker takes part of its quota.
  double baseline_fps(const std::string& model, const std::string& cores, double seconds) const {
    cluster_.testbed().change("cpu", workers_ + 2, cores);
    return run_role(workers_ + 2, {{"model", model}, {"photo", photo_}, {"seconds", seconds}});
  }

  // The sum of baselines that run at once on spare devices like the workers': what the host itself
  // allows.
  double independent_fps(const std::string& model, double seconds) const {
    std::vector<std::future<double>> loops;
    for (int device = 1; device <= workers_; ++device) {
      loops.push_back(std::async(std::launch::async, [&, device]() -> double {
        return run_role(workers_ + 4 + device,
                        {{"model", model}, {"photo", photo_}, {"seconds", seconds}});
      }));
    }
    double sum = 0;
    for (auto& loop : loops) sum += loop.get();
    return sum;
  }

  Measured measure(const std::string& name, const Load& load) const {
    constexpr double kMaxBytesPerSecond = 10e6;
    constexpr double kRecoverySeconds = 5;
    const double fps =
        std::min(1.5 * load.capacity,
                 kMaxBytesPerSecond / static_cast<double>(std::filesystem::file_size(photo_)));
    const double lead_s = load.warm_up_s + (load.fault ? kRecoverySeconds : 0);
    const Measured before = counters();
    const double begin_ms = now_ms(false) + lead_s * 1000;
    const auto fault = std::async(std::launch::async, [&] {
      std::this_thread::sleep_for(std::chrono::duration<double>(load.warm_up_s));
      if (load.fault) load.fault();
    });
    const auto results = run_role(workers_ + 1, {{"port", cluster_.port()},
                                                 {"model", name},
                                                 {"photo", photo_},
                                                 {"cameras", load.cameras},
                                                 {"fps", fps},
                                                 {"seconds", lead_s + load.seconds},
                                                 {"durability", load.durability}});
    const Measured after = counters();
    Samples times;
    Samples ages;
    for (const auto& result : results) {
      if (result[0] < begin_ms || result[0] > begin_ms + load.seconds * 1000) continue;
      times.push_back(result[0]);
      ages.push_back(result[1]);
    }
    if (times.size() < 2) fail("too few results; raise --seconds");
    // One device's few results are evenly spaced, so their interval is more exact than their count.
    const auto count = static_cast<double>(times.size());
    return {
        workers_ == 1 ? (count - 1) * 1000 / (times.back() - times.front()) : count / load.seconds,
        summary_of(ages).median,
        (after.link_bytes - before.link_bytes) / static_cast<double>(results.size()),
        (after.disk_bytes - before.disk_bytes) / std::ceil(fps * (lead_s + load.seconds)),
        after.syncs - before.syncs};
  }

  [[nodiscard]] nlohmann::json run_role(int device, const nlohmann::json& order) const {
    auto command = cluster_.testbed().run_on(device);
    command.insert(command.end(),
                   {std::filesystem::read_symlink("/proc/self/exe"), "--role", order.dump()});
    const auto outcome = test::run_program(command, 3'600'000);
    if (outcome.code != 0) fail(outcome.errors);
    return parse_json(outcome.output);
  }

 private:
  [[nodiscard]] Measured counters() const {
    Measured now{
        .disk_bytes = static_cast<double>(disk_bytes_written(std::to_string(cluster_.pid("hub")))),
        .syncs = static_cast<double>(std::filesystem::file_size(faults_.path() / "syncs"))};
    for (int i = 1; i <= workers_; ++i) {
      const auto table =
          read_proc_file(fmt::format("/proc/{}/net/dev", cluster_.pid(fmt::format("w{}", i))));
      if (!table) continue;
      std::istringstream row(table->substr(table->find("eth0:") + 5));
      std::array<double, 9> columns{};
      for (double& column : columns) row >> column;
      now.link_bytes += columns.front() + columns.back();  // Received and sent.
    }
    return now;
  }

  const int workers_;
  bool is_hub_on_a_device_ = false;
  const std::string photo_;
  TemporaryFolder faults_{"hyps-faults"};
  DeviceCluster cluster_;
};

}  // namespace hyps::bench
