// Two further control nodes for a Site, for as long as this object lives.
#pragma once

#include "tests/bench/cameras/site.hpp"

namespace hyps::bench {

class Followers {
 public:
  explicit Followers(Site& site)
      : cluster_(site.cluster()), control_(cluster_.services().folder() / "hub/control") {
    const auto settings = folder_.path() / "mosquitto.conf";
    (void)write_file(settings, "listener 1883\nallow_anonymous true\nuser root\n");
    for (const int device : site.follower_devices()) {
      const std::string name = fmt::format("follower{}", device);
      start(device, {"/usr/sbin/mosquitto", "-c", settings});
      start(device,
            {test::bin_dir() / "hyps-hub", "--data-folder", folder_.path() / name, "--control-name",
             name, "--control-join", fmt::format("{}:{}", Testbed::kHub, cluster_.port())});
    }
    wait_until([&] {
      return cluster_.services().hyps({"get", "status"}).output.find("survives the loss") !=
             std::string::npos;
    });
    site.wait_until_loaded();
  }

  // Returns the cluster to a single hub.
  void dissolve() const {
    (void)write_file(control_ / "dissolve", "");
    wait_until([&] { return !std::filesystem::exists(control_); });
  }

  // etcd's revision counts its writes.
  [[nodiscard]] double etcd_writes() const {
    const auto tls = control_ / "tls";
    const auto reply = test::run_program(
        {"curl", "--silent", "--cacert", tls / "ca.crt", "--cert", tls / "node/node.crt", "--key",
         tls / "node/node.key", "--data", "{}", "https://127.0.0.1:2390/v3/maintenance/status"});
    return std::stod(parse_json(reply.output).at("header").at("revision").get<std::string>());
  }

 private:
  static void wait_until(const std::function<bool()>& condition) {
    for (int tries = 0; !condition(); ++tries) {
      if (tries == 300) fail("the control nodes do not change; is etcd installed?");
      std::this_thread::sleep_for(std::chrono::milliseconds(500));
    }
  }

  void start(int device, const std::vector<std::string>& words) {
    auto command = cluster_.testbed().run_on(device);
    command.insert(command.end(), words.begin(), words.end());
    processes_.emplace_back(command, folder_.path() / "log");
  }

  DeviceCluster& cluster_;
  const std::filesystem::path control_;
  TemporaryFolder folder_{"hyps-followers"};
  std::vector<test::Process> processes_;
};

}  // namespace hyps::bench
