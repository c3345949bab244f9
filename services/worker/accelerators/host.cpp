#include "services/worker/accelerators/host.hpp"

#include <unistd.h>

#include "common/base/random.hpp"
#include "common/cluster/service/links.hpp"
#include "common/vision/types/codec.hpp"
#include "services/worker/accelerators/remote_computer.hpp"
#include "services/worker/shell.hpp"

namespace hyps::accelerators {
namespace {

constexpr Milliseconds kProbePeriod{1000};
constexpr std::size_t kMaxWaitingSamples = 4;
constexpr std::uint64_t kWorkerBytes = 64U << 20U;
constexpr std::uint64_t kCacheBytes = 256U << 20U;

worker::ShellOptions shell_options(const std::string& name, const std::filesystem::path& cache) {
  worker::ShellOptions options;
  options.core.info = {.id = WorkerId(name),
                       .incarnation = random_number(),
                       .memory_bytes = kWorkerBytes,
                       .safe_zone = true,
                       .isa = protocol::kAcceleratorIsa,
                       .arithmetic = protocol::kAcceleratorIsa,
                       .max_batch = 2};
  options.core.overlaps_frames = true;
  options.core.limits.bytes = options.core.limits.alone = kWorkerBytes / 2;
  options.cache_folder = cache / name;
  options.cache_bytes = kCacheBytes;
  options.greets_new_hub = false;
  return options;
}

// An accelerator uses its host's certificate, unless its own lies beside that, as it had to before
// release 0.8.0.
runtime::BrokerConfig broker_for(const std::string& name, runtime::BrokerConfig broker) {
  const auto folder = std::filesystem::path(broker.certificate).parent_path().parent_path() / name;
  if (broker.certificate.empty() || ::access((folder / (name + ".key")).c_str(), R_OK) != 0)
    return broker;
  broker.certificate = folder / (name + ".crt");
  broker.key = folder / (name + ".key");
  return broker;
}

}  // namespace

// One accelerator. Its thread probes, runs a worker, or waits for an order.
class Host::Station {
 public:
  explicit Station(const Options& options) : options_(options) {
    exchange_.report = [this](const protocol::AcceleratorReport& report) {
      if (!is_interrupted_) options_.send(report);
    };
    thread_ = std::thread([this] { run(); });
  }
  ~Station() {
    is_closing_ = true;
    follow(std::nullopt);
    thread_.join();
  }
  Station(const Station&) = delete;
  Station& operator=(const Station&) = delete;

  void follow(const std::optional<protocol::AcceleratorOrder>& order) {
    const std::lock_guard lock(exchange_.mutex);
    if (order == order_ && !is_closing_) return;
    if (order) {
      // A fault of `hyps chaos` strikes the running worker, as a real one would.
      const auto& [name, address, model, known, fault, percent] = order->accelerator;
      const auto subject = std::vector{address, model, known, order->deployment};
      if (std::exchange(subject_, subject) != subject) {
        exchange_.known.reset();
        exchange_.samples.clear();
        is_interrupted_ = true;
      }
      exchange_.accelerator = order->accelerator;
    }
    if (!order || !order_ || order->is_host != order_->is_host) is_interrupted_ = true;
    order_ = order;
    exchange_.changed.notify_all();
  }

  void take(SamplePtr sample) {
    const std::lock_guard lock(exchange_.mutex);
    if (exchange_.samples.size() < kMaxWaitingSamples) {
      exchange_.samples.push_back(std::move(sample));
    }
    exchange_.changed.notify_all();
  }

 private:
  void run() {
    std::unique_lock lock(exchange_.mutex);
    while (!is_closing_) {
      const auto order = order_;
      is_interrupted_ = false;
      lock.unlock();
      if (order) {
        const Status status =
            order->is_host ? serve(order->accelerator) : probe(order->accelerator);
        if (!status) {
          exchange_.report({order->accelerator.name, protocol::AcceleratorState::unreachable,
                            status.error().message});
        }
      }
      lock.lock();
      exchange_.changed.wait_for(lock, kProbePeriod, [this] { return is_interrupted_.load(); });
    }
  }

  Status probe(const protocol::Accelerator& accelerator) const {
    if (const std::string problem = reach_problem(accelerator); !problem.empty()) {
      return invalid(problem);
    }
    exchange_.report({accelerator.name});
    return {};
  }

  Status serve(const protocol::Accelerator& accelerator) {
    HYPS_TRY(const auto address, server_of(accelerator));
    const runtime::BrokerConfig broker = broker_for(accelerator.name, options_.broker);
    HYPS_TRY(auto links, service::make_links("worker", accelerator.name, broker));
    worker::ShellOptions options = shell_options(accelerator.name, options_.cache_folder);
    // The next hub chooses a host again.
    options.on_hub_lost = [this] {
      if (!is_interrupted_) follow(std::nullopt);
    };
    const auto make_computer = [&](worker::BundleCache& cache,
                                   std::function<void(worker::Event)> post) {
      return std::make_unique<RemoteComputer>(
          address.is_zmq ? make_frigate_server(address) : make_kserve_server(address), exchange_,
          cache, std::move(post));
    };
    return worker::Shell(std::move(options), std::move(links.bus), std::move(links.pulse),
                         make_computer)
        .run(is_interrupted_);
  }

  const Options& options_;
  Exchange exchange_;  // Its mutex guards the next two.
  std::optional<protocol::AcceleratorOrder> order_;
  std::vector<std::string> subject_;  // What the known image has tested.
  std::atomic<bool> is_interrupted_ = false;
  std::atomic<bool> is_closing_ = false;
  std::thread thread_;
};

Host::Host(Options options) : options_(std::move(options)) {}
Host::~Host() = default;

void Host::follow(const protocol::AcceleratorOrders& orders) {
  std::map<std::string, std::optional<protocol::AcceleratorOrder>> by_name;
  for (const protocol::AcceleratorOrder& order : orders.all) {
    by_name[order.accelerator.name] = order;
    if (!check(order.accelerator)) continue;
    auto& station = stations_[order.accelerator.name];
    if (!station) station = std::make_unique<Station>(options_);
  }
  for (const auto& [name, station] : stations_) station->follow(by_name[name]);
}

void Host::take(const protocol::AcceleratorSample& sample) {
  auto expected = parse_result(sample.result);
  if (!expected || !stations_.contains(sample.name)) return;
  stations_.at(sample.name)->take(std::make_shared<Sample>(Sample{sample, std::move(*expected)}));
}

}  // namespace hyps::accelerators
