// A cluster on emulated devices (tests/testbed): broker, hub, manager and voter on the hub's
// machine, one worker on each device. Who makes one is on the hub's machine too from then on: its
// thread, and the threads and processes that it starts.
#pragma once

#include <fcntl.h>
#include <sched.h>

#include "common/base/json.hpp"
#include "tests/bench/support/report.hpp"
#include "tests/support/cluster.hpp"

namespace hyps::bench {

struct Devices {
  int count = 6;
  std::string rate = "100mbit";
  std::string cpu = "0.3";           // cores; a list gives the devices different ones
  std::string memory = "1G";         // the device's
  int period_ms = 10;                // in which the cores are given out
  std::string worker = "768M";       // and what its worker takes of it for partitions
  std::string compression = "auto";  // of feature maps on their way
  bool help = true;                  // idle workers get partitions of busy and late ones
  std::string hub_rate = {};         // Empty: the same as the first device's.
  int spare = 0;                     // Further devices, which run no worker.

  [[nodiscard]] std::string rate_of_hub() const {
    return hub_rate.empty() ? rate.substr(0, rate.find(',')) : hub_rate;
  }
  void add_to(const Arguments& arguments) {
    arguments.option("--devices", &count, "How many").between(1, 200).show_default();
    arguments.option("--rate", &rate, "Of each link, as tests/testbed takes it").show_default();
    arguments.option("--hub-rate", &hub_rate, "Of the hub's link [as --rate]");
    arguments.option("--cpu", &cpu, "Cores of each device").show_default();
    arguments.option("--device-memory", &memory, "Of each device").show_default();
    arguments.option("--worker-memory", &worker, "Of each worker").show_default();
    arguments.option("--compression", &compression, "Of feature maps on their way")
        .one_of({"auto", "on", "off"})
        .show_default();
  }
};

// The photograph that the testbed's benchmarks send, a JPEG of 164 KB.
inline std::string photo_file() {
  const std::string file = test::assets_folder() + "/photos/darknet_dog.jpg";
  if (!std::filesystem::exists(file))
    throw CannotRunHere(
        "set HYPS_ASSETS to a folder with photos/darknet_dog.jpg (tests/README.md)");
  return file;
}

// All devices' links lead to the hub's, which this thread is beside.
inline double hub_link_mb() {
  std::ifstream file("/proc/thread-self/net/dev");
  for (std::string line; std::getline(file, line);) {
    const auto colon = line.find("eth0:");
    if (colon == std::string::npos) continue;
    std::istringstream fields(line.substr(colon + 5));
    std::vector<double> numbers{std::istream_iterator<double>(fields), {}};
    return (numbers.at(0) + numbers.at(8)) / 1e6;  // received and sent
  }
  fail("the hub has no link");
}

class Testbed {
 public:
  // Throws CannotRunHere, with the reason, where the machine cannot emulate devices.
  explicit Testbed(const Devices& devices) {
    // A listening socket belongs to the namespace of the thread that made it: first of all.
    const auto check = testbed({"check"});
    if (check.code == 77) throw CannotRunHere(check.errors);
    const auto up =
        testbed({"up", "--devices", std::to_string(devices.count + devices.spare), "--hub-rate",
                 devices.rate_of_hub(), "--rate", devices.rate, "--cpu", devices.cpu, "--memory",
                 devices.memory, "--period-ms", std::to_string(devices.period_ms)});
    if (up.code != 0) fail(up.errors);
    enter("/run/netns/hyps-" + name_ + "-hub");
  }
  ~Testbed() {
    if (outside_ >= 0) (void)::setns(outside_, CLONE_NEWNET);
    (void)testbed({"down"});
  }
  Testbed(const Testbed&) = delete;
  Testbed& operator=(const Testbed&) = delete;

  // Put before a command it makes it run on that device, which counts from 1.
  [[nodiscard]] std::vector<std::string> run_on(int device) const {
    return command({"run", std::to_string(device), "--"});
  }
  // Of its link from now on: 100mbit, none, or from the device and to it, 1.1mbit/4.6mbit.
  void set_rate(int device, const std::string& rate) const { change("rate", device, rate); }
  // `verb` is "rate", "cpu" or "adopt".
  void change(const std::string& verb, int device, const std::string& value) const {
    const auto changed = testbed({verb, std::to_string(device), value});
    if (changed.code != 0) fail(changed.errors);
  }

  // The calling thread joins the device's network, but not its quota.
  void move_thread_to(int device) const {
    join(fmt::format("/run/netns/hyps-{}-{}", name_, device));
  }
  [[nodiscard]] std::vector<pid_t> processes_on(int device) const {
    std::vector<pid_t> processes;
    for (const char* root : {"/sys/fs/cgroup/cpu", "/sys/fs/cgroup"}) {
      std::ifstream file(fmt::format("{}/hyps-{}/{}/cgroup.procs", root, name_, device));
      processes.insert(processes.end(), std::istream_iterator<pid_t>(file), {});
    }
    return processes;
  }

  static std::string address_of(int device) { return fmt::format("10.77.0.{}", device + 1); }
  static constexpr const char* kHub = "10.77.0.1";

 private:
  [[nodiscard]] std::vector<std::string> command(const std::vector<std::string>& words) const {
    std::vector<std::string> all{test::source("tests/testbed/testbed").string(), "--name", name_};
    all.insert(all.end(), words.begin(), words.end());
    return all;
  }
  [[nodiscard]] test::Outcome testbed(const std::vector<std::string>& words) const {
    return test::run_program(command(words));
  }
  void enter(const std::string& space) {
    outside_ = ::open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC);
    join(space);
  }
  static void join(const std::string& space) {
    const int inside = ::open(space.c_str(), O_RDONLY | O_CLOEXEC);
    const bool entered = inside >= 0 && ::setns(inside, CLONE_NEWNET) == 0;
    ::close(inside);
    if (!entered) fail("cannot enter " + space);
  }

  const std::string name_ = "b" + std::to_string(::getpid());
  int outside_ = -1;
};

class DeviceCluster {
 public:
  // `configure` may adjust the services before they start.
  explicit DeviceCluster(const Devices& devices,
                         const std::function<void(test::Cluster&)>& configure = {})
      : testbed_(devices), cluster_({}, hub_settings(devices), "0.0.0.0") {
    for (int i = 1; i <= devices.count; ++i) {
      const std::string id = "w" + std::to_string(i);
      cluster_.add_worker({id, devices.worker});
      cluster_.set(id, std::string("broker_host=") + Testbed::kHub);
      cluster_.set(id, "compression=" + devices.compression);
      cluster_.run_under(id, testbed_.run_on(i));
    }
    if (configure) configure(cluster_);
    cluster_.start_all();
    for (int tries = 0; tries < 600; ++tries) {
      const auto status = cluster_.hyps({"get", "workers", "-o", "json"});
      if (status.code == 0 && online(status.output) == devices.count) return;
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
    fail("the workers do not come online");
  }

  // Its output.
  std::string hyps(const std::vector<std::string>& words, int timeout_ms = 600'000) const {
    auto outcome = cluster_.hyps(words, timeout_ms);
    if (outcome.code != 0) fail("hyps " + words.front() + ": " + outcome.errors);
    return std::move(outcome.output);
  }
  [[nodiscard]] const Testbed& testbed() const { return testbed_; }
  [[nodiscard]] test::Cluster& services() { return cluster_; }
  [[nodiscard]] int port() const { return cluster_.port(); }
  [[nodiscard]] pid_t pid(const std::string& service) const { return cluster_.pid(service); }

 private:
  static std::vector<std::string> hub_settings(const Devices& devices) {
    std::vector<std::string> settings{"compression=" + devices.compression};
    if (devices.rate_of_hub() == "none") settings.emplace_back("link_mbit=100000");
    if (!devices.help) {
      settings.insert(settings.end(), {"help_after_ms=0", "straggler_after_ms=86400000"});
    }
    return settings;
  }
  static int online(const std::string& workers) {
    const auto reply = parse_json_or_discard(workers);
    const auto& list = reply.is_object() ? reply.value("workers", nlohmann::json::array()) : reply;
    int count = 0;
    for (const auto& worker : list) count += worker.value("online", false) ? 1 : 0;
    return count;
  }

  Testbed testbed_;
  test::Cluster cluster_;
};

}  // namespace hyps::bench
