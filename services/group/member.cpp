#include "services/group/member.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <thread>
#include <utility>

#include "common/base/random.hpp"
#include "common/cluster/protocol/isa.hpp"
#include "common/cluster/protocol/steps.hpp"
#include "common/cluster/service/links.hpp"
#include "common/cluster/service/program.hpp"
#include "common/cluster/transport/pulse.hpp"
#include "common/model/engine/engine.hpp"
#include "common/plan/partition/kind_names.hpp"
#include "services/group/cluster.hpp"
#include "services/worker/compute_thread.hpp"
#include "services/worker/shell.hpp"

namespace hyps::group {

namespace {

constexpr Milliseconds kLookAgain{100};
constexpr std::uint32_t kMaxBatch = 8;
constexpr std::size_t kBuffers = 256U << 20U;  // for inputs and results of tasks

// Reading pictures and telling answers is done here; all else below.
class Computer final : public worker::Computer {
 public:
  Computer(Cluster& cluster, worker::BundleCache& cache, std::function<void(worker::Event)> post)
      : cluster_(cluster), cache_(cache), post_(std::move(post)) {
    cluster_.serve(cache_.files_folder(), post_);
  }
  ~Computer() override { cluster_.leave(); }
  Computer(const Computer&) = delete;
  Computer& operator=(const Computer&) = delete;

  void add(worker::Work work) override {
    if (const auto* load = std::get_if<worker::Load>(&work)) {
      const std::string& kind = load->partition.kind;
      if (partition::is_ingest_or_report(kind)) here_.insert(load->serial);
    }
    if (!is_done_here(work)) return cluster_.add(work);
    if (!thread_) {
      thread_.emplace(engine::make_onednn_engine(1), cache_, post_);
    }
    thread_->add(std::move(work));
  }

 private:
  [[nodiscard]] bool is_done_here(const worker::Work& work) const {
    return std::visit(
        [this](const auto& item) {
          if constexpr (requires { item.serial; }) return here_.contains(item.serial);
          return true;  // waiting
        },
        work);
  }

  Cluster& cluster_;
  worker::BundleCache& cache_;
  const std::function<void(worker::Event)> post_;
  std::set<worker::Serial> here_;
  std::optional<worker::ComputeThread> thread_;
};

protocol::Pace pace_of(const Capacity& capacity) {
  return {
      capacity.gflops / std::max(1U, capacity.cores), static_cast<double>(capacity.cores), {}, 0};
}

worker::ShellOptions shell_options(const MemberOptions& options, const std::string& arithmetic,
                                   const Capacity& capacity, const Cluster& cluster) {
  worker::ShellOptions shell;
  protocol::WorkerInfo& info = shell.core.info;
  info.id = WorkerId(options.id);
  info.incarnation = random_number() | 1U;
  info.memory_bytes = capacity.memory_bytes;
  info.cores = capacity.cores;
  info.safe_zone = options.safe_zone;
  info.isa = protocol::kClusterIsa;
  info.arithmetic = arithmetic;
  info.max_batch = kMaxBatch;
  info.capabilities = {};  // The network runs on another cluster, so it cannot be fused.
  shell.core.pace = pace_of(capacity);
  shell.core.limits.bytes = kBuffers;
  shell.measure = [&cluster, capacity] { return pace_of(cluster.capacity().value_or(capacity)); };
  shell.cache_folder = options.cache_folder;
  shell.cache_bytes = options.cache_bytes;
  return shell;
}

// As long as the cluster is what the parent was told.
Status work(const MemberOptions& options, const std::string& arithmetic, const Capacity& capacity,
            Cluster& cluster, const std::atomic<bool>& stopped) {
  std::atomic<bool> over = false;
  const std::jthread watch([&](const std::stop_token& ended) {
    while (!ended.stop_requested() && !over) {
      const auto now = cluster.capacity();
      over = stopped || !now || !now->is_as(capacity);
      std::this_thread::sleep_for(kLookAgain);
    }
  });
  HYPS_TRY(auto links, service::make_links("worker", options.id, options.parent));
  worker::Shell shell(shell_options(options, arithmetic, capacity, cluster), std::move(links.bus),
                      std::move(links.pulse),
                      [&](worker::BundleCache& cache, std::function<void(worker::Event)> post) {
                        return std::make_unique<Computer>(cluster, cache, std::move(post));
                      });
  return shell.run(over);
}

// Beside the manager's own connection.
bus::MqttOptions client_options(const MemberOptions& options) {
  bus::MqttOptions mqtt = service::mqtt_options("manager", options.manager, options.own, "group");
  mqtt.client_id = service::client_id(options.own, "hyps-group-" + options.manager);
  mqtt.will_topic.clear();
  mqtt.will_payload.clear();
  return mqtt;
}

}  // namespace

Status be_a_worker(const MemberOptions& options, const std::atomic<bool>& stopped) {
  const std::string arithmetic =
      fmt::format("cluster {:08x}{}", random_number() >> 32U, protocol::steps_fingerprint());
  const std::string client = options.manager + "/group";
  HYPS_TRY(auto bus, service::make_client_bus(client_options(options), client, options.own));
  Cluster cluster({arithmetic, options.times, !options.safe_zone}, client, std::move(bus));
  std::atomic<bool> over = false;
  const std::jthread below([&] { cluster.run(over); });
  Status status;
  while (!stopped && status.ok()) {
    if (const auto capacity = cluster.capacity()) {
      runtime::log_info(
          "parent.joining",
          {{"as", options.id},
           {"memory", std::to_string(capacity->memory_bytes)},
           {"zone", options.safe_zone ? "safe" : "open"},
           {"broker", fmt::format("{}:{}", options.parent.host, options.parent.port)}});
      status = work(options, arithmetic, *capacity, cluster, stopped);
    } else {
      std::this_thread::sleep_for(kLookAgain);
    }
  }
  over = true;
  return status;
}

}  // namespace hyps::group
