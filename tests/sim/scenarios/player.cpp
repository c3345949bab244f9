#include "tests/sim/scenarios/player.hpp"

#include <fmt/ranges.h>

#include <iterator>
#include <sstream>

#include "common/cluster/protocol/codec.hpp"
#include "common/cluster/protocol/linked_files.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/model/zoo/zoo.hpp"
#include "services/hub/api/worker_answers.hpp"
#include "tests/sim/cluster/voter_process.hpp"
#include "tests/sim/scenarios/hub_node.hpp"
#include "tests/sim/scenarios/manager_node.hpp"
#include "tests/sim/scenarios/publisher.hpp"
#include "tests/sim/scenarios/worker_node.hpp"

namespace hyps::sim {
namespace {

using namespace std::chrono_literals;

Milliseconds milliseconds_of(double seconds) { return Milliseconds(std::llround(1000 * seconds)); }

// A line's words, and its options of the form KEY=VALUE.
class Line {
 public:
  explicit Line(const std::string& text) {
    std::istringstream stream(text.substr(0, text.find('#')));
    for (std::string word; stream >> word;) {
      const auto equals = word.find('=');
      if (equals == std::string::npos) words.push_back(word);
      if (equals != std::string::npos) options[word.substr(0, equals)] = word.substr(equals + 1);
    }
  }
  std::string take(const std::string& key) {
    const auto option = options.extract(key);
    return option ? option.mapped() : "";
  }
  double take(const std::string& key, double fallback) {
    return options.contains(key) ? std::stod(take(key)) : fallback;
  }

  std::vector<std::string> words;
  std::map<std::string, std::string> options;
};

class Player {
 public:
  Player(std::uint64_t seed, bool keeps_log) : site_(seed, keeps_log) {}

  void play(Line line) {
    if (line.words.empty()) return;
    const std::string& verb = line.words[0];
    if (verb == "pis" || verb == "pi") {
      set_up_pis(line);
    } else if (verb == "card") {
      site_.hardware.card_mb_per_s = std::stod(line.words.at(1));
    } else if (verb == "deploy") {
      deploy(line);
    } else if (verb == "stream" || verb == "rechecks" || verb == "images" || verb == "cameras") {
      add_publisher(line);
    } else if (verb == "stop") {
      for (const auto& [kind, publisher] : publishers_) {
        if (kind == line.words.at(1) && publisher->alive()) publisher->crash();
      }
    } else if (verb == "wait" || verb == "measure") {
      const Milliseconds from = site_.world.clock.now();
      run_for(milliseconds_of(std::stod(line.words.at(1))));
      if (verb == "measure") report_since(from);
    } else if (verb == "count-slow") {
      count_slow_workers();
    } else {
      change_worker(verb, *workers_.at("w" + line.words.at(1)));
    }
    if (!line.options.empty())
      throw std::invalid_argument("unknown: " + line.options.begin()->first);
  }

  [[nodiscard]] std::string report() const {
    return report_ + fmt::format("{} evaluations, {} replans, {:.0f} MB written\n",
                                 site_.evaluations, site_.replans,
                                 site_.hardware.written_bytes / 1e6);
  }
  [[nodiscard]] const History& log() const { return site_.world.history; }

 private:
  void run_for(Milliseconds time) {
    bool is_over = false;
    site_.world.clock.after(time, [&] { is_over = true; });
    while (!is_over) site_.world.clock.run_next();
  }

  void set_up_pis(Line& line) {
    const int last = std::stoi(line.words.at(1));
    const Line given = line;
    for (int number = line.words[0] == "pis" ? 1 : last; number <= last; ++number) {
      line = given;
      const std::string id = "w" + std::to_string(number);
      Pi& pi = site_.hardware.pis[id];
      pi.gflops = line.take("gflops", pi.gflops);
      pi.efficiency = line.take("efficiency", pi.efficiency);
      pi.memory_mb = line.take("memory", pi.memory_mb);
      pi.link_mbit = line.take("link", pi.link_mbit);
      pi.delay_ms = line.take("delay", pi.delay_ms);
      if (!workers_.contains(id)) workers_[id] = std::make_unique<WorkerNode>(site_, id);
    }
  }

  void change_worker(const std::string& verb, WorkerNode& worker) {
    if (verb == "unplug") {
      site_.network.cut(worker.name(), /*up=*/true, /*down=*/true, /*frozen=*/false);
      worker.crash();
    } else if (verb == "plug") {
      site_.network.heal(worker.name());
      worker.start();
    } else if (verb == "break" || verb == "mend") {
      worker.fails_tasks = verb == "break";
    } else {
      throw std::invalid_argument("unknown: " + verb);
    }
  }

  void start_services() {
    for (Process* service : std::initializer_list<Process*>{&hub_, &manager_, &voter_})
      service->start();
    for (const auto& [id, worker] : workers_) worker->start();
    operator_->start();
    run_for(1s);
  }

  void deploy(Line& line) {
    static std::map<std::string, std::shared_ptr<const cnn::Graph>> zoo;
    if (!hub_.alive()) start_services();
    const ModelName model(line.words.at(1));
    auto& graph = zoo[model.text];
    const std::string file = line.take("file");
    if (!graph) {
      graph = std::make_shared<cnn::Graph>(
          (file.empty() ? zoo::make(model.text, 1) : onnx::load(file)).value());
    }
    site_.graphs[model] = graph;
    protocol::ModelSpec spec{.objective = line.take("objective"),
                             .replicas = static_cast<int>(line.take("replicas", 1))};
    if (line.take("mode") == "all") spec.replica_mode = "all";
    if (const std::string strategy = line.take("strategy"); !strategy.empty())
      spec.strategy = strategy;
    const std::string text = protocol::encode_spec(spec);
    const protocol::Deploy order{
        1, model, {placeholder("model.onnx"), protocol::spec_file(text)}, text};
    command(protocol::PartPut{order.files[1].digest, text.size(), 0, Blob::copy_of(text)});
    command(protocol::PartPut{order.files[0].digest, kPlaceholder.size(), 0, kPlaceholder});
    command(order);
    for (int seconds = 0; !is_loaded(model); ++seconds) {
      if (seconds > 600) throw std::runtime_error(model.text + " does not become ready");
      run_for(1s);
    }
  }

  void command(const protocol::Message& message) {
    (void)operator_->publish({bus::outbox({bus::Role::client, "user"}), protocol::encode(message)});
    run_for(1s);
  }

  [[nodiscard]] bool is_loaded(const ModelName& model) const {
    const hub::State& state = hub_.state();
    const auto* record = state.models.find(model);
    const hub::PlanState* plan = record == nullptr ? nullptr : state.plans.find(record->plan);
    return plan != nullptr && std::ranges::all_of(plan->declared(), [&](const auto& part) {
             return std::ranges::any_of(plan->routes_of(part.name), [&](const auto& route) {
               return has_loaded(state.workers.at(route.worker), plan->id, part.name);
             });
           });
  }

  void add_publisher(Line& line) {
    const std::string& kind = line.words[0];
    Publisher::Load load{ModelName(line.words.at(1)), std::size_t(1000 * line.take("kb", 120))};
    load.are_rechecks = kind == "rechecks";
    if (kind == "stream" || load.are_rechecks)
      load.in_flight = static_cast<int>(line.take("in-flight", 20));
    if (kind == "images") load.period = milliseconds_of(line.take("every", 1));
    if (kind == "cameras") {
      load.cameras = static_cast<int>(line.take("count", 1));
      load.offers = line.take("offers") != "no";
      load.period = milliseconds_of(1 / line.take("fps", 5));
    }
    const std::string name = kind + std::to_string(publishers_.size());
    publishers_.emplace_back(kind, std::make_unique<Publisher>(site_, name, load)).second->start();
  }

  void count_slow_workers() {
    const auto count = std::ranges::count_if(hub_.state().workers, [&](const auto& entry) {
      return hub::is_slow(hub_.state(), entry.second);
    });
    report_ += fmt::format("{} slow workers\n", count);
  }

  void report_since(Milliseconds from) {
    const double seconds = std::chrono::duration<double>(site_.world.clock.now() - from).count();
    for (const auto& [name, publisher] : publishers_) {
      if (!publisher->alive()) continue;
      std::vector<std::int64_t> ms;
      int failures = 0;
      for (const Publisher::Outcome& outcome : publisher->outcomes) {
        if (outcome.at > from && !outcome.has_failed) ms.push_back(outcome.latency.count());
        if (outcome.at > from && outcome.has_failed) ++failures;
      }
      std::ranges::sort(ms);
      report_ += fmt::format("{}: {:.2f} images/s, p95 {} ms, {} failed\n", name,
                             static_cast<double>(ms.size()) / seconds,
                             ms.empty() ? 0 : ms[ms.size() * 95 / 100], failures);
    }
  }

  Site site_;
  HubNode hub_{site_};
  ManagerNode manager_{site_};
  VoterProcess voter_{site_.world, site_.network, "voter"};
  std::map<std::string, std::unique_ptr<WorkerNode>> workers_;
  std::vector<std::pair<std::string, std::unique_ptr<Publisher>>> publishers_;
  std::shared_ptr<ClientBus> operator_ = std::make_shared<ClientBus>(
      site_.world, site_.network, "user", std::vector<std::string>(), bus::Message(),
      ClientBus::Handlers{[](const bus::Message&) {}, [] {}, [] {}});
  std::string report_;
};

}  // namespace

std::string play(const std::string& script, std::uint64_t seed, bool prints_log) {
  Player player(seed, prints_log);
  std::istringstream lines(script);
  for (std::string line; std::getline(lines, line);) player.play(Line(line));
  if (prints_log) fmt::print("{}\n", fmt::join(player.log().lines(), "\n"));
  return player.report();
}

}  // namespace hyps::sim
