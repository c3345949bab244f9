// Measures how long results are delayed when a worker crashes or becomes silent.
#include "recovery.hpp"
#include "tests/support/proxy.hpp"

namespace hyps::test {
namespace {

constexpr int kWatchCrash_ms = 500;
constexpr int kWatchSilence_ms = 2000;

class Workers : public Recovery {
 protected:
  explicit Workers(const std::string& memory = "8M") : Recovery(workers(4, memory)) {}

  // Its partitions are those it computed last; until then others have computed none of them.
  struct Victim {
    std::string name;
    std::vector<std::string> partitions;
  };
  // Somebody who has computed something; nobody if nothing was computed at all.
  Victim choose() {
    if (!work_until([&] { return !computed_by_.empty(); })) return {};
    auto chosen = computed_by_.begin();
    std::advance(chosen, static_cast<std::ptrdiff_t>(random_.below(computed_by_.size())));
    Victim victim{chosen->second, {}};
    for (const auto& [partition, worker] : computed_by_) {
      if (worker == victim.name) victim.partitions.push_back(partition);
    }
    return victim;
  }
  int taken_over(const Victim& victim) const {
    return static_cast<int>(
        std::count_if(victim.partitions.begin(), victim.partitions.end(),
                      [&](const auto& p) { return computed_by_.at(p) != victim.name; }));
  }

  // Times whole jobs, since another worker may compute a partition for a new job while the
  // interrupted one still waits. `watch_ms` must exceed the time to detect the failure.
  void measure(const std::string& name, int watch_ms,
               const std::function<void(const std::string&)>& fail,
               const std::function<void(const std::string&)>& heal) {
    Times before(name + ": slowest result before");
    Times after(name + ": slowest result after");
    for (int i = 0; i < rounds() && !HasFailure(); ++i) {
      work_for(random_ms(200, 400));
      before.add(slowest_result_ms(200));
      const Victim victim = choose();
      ASSERT_FALSE(victim.partitions.empty()) << cluster_.log("hub");
      fail(victim.name);
      after.add(slowest_result_ms(watch_ms));
      const auto all = static_cast<int>(victim.partitions.size());
      ASSERT_TRUE(work_until([&] { return taken_over(victim) == all; })) << cluster_.log("hub");
      heal(victim.name);
      ASSERT_TRUE(client_.wait_workers_online(4));
      ASSERT_TRUE(wait_loaded());
    }
    before.print();
    after.print();
  }
  void measure_kills(const std::string& name) {
    measure(
        name, kWatchCrash_ms, [&](const std::string& worker) { cluster_.kill(worker); },
        [&](const std::string& worker) { cluster_.start(worker); });
  }
  void start_with(const std::vector<std::string>& replicas) {
    cluster_.start_all();
    ASSERT_TRUE(client_.wait_workers_online(4));
    deploy(replicas);
    ASSERT_TRUE(wait_loaded());
  }
  // Every worker has had every bundle once: from then on it is loaded from its disk.
  void fill_caches() {
    for (int i = 0; i < 2; ++i) {
      for (const auto& worker : cluster_.worker_names()) {
        work_for(100);
        cluster_.kill(worker);
        work_for(500);
        cluster_.start(worker);
        ASSERT_TRUE(client_.wait_workers_online(4));
        ASSERT_TRUE(wait_loaded());
      }
    }
  }

  const std::vector<std::string> standby_{"--replicas", "2", "--replica-mode", "standby"};
};

TEST_F(Workers, KilledWithAWarmStandby) {
  start_with(standby_);
  measure_kills("kill -9, warm standby");
}

// No worker has room for the whole model, so the victim's partitions must move.
class SmallWorkers : public Workers {
 protected:
  SmallWorkers() : Workers("4M") {}
};

TEST_F(SmallWorkers, KilledWithTheBundleInTheCache) {
  start_with({});
  fill_caches();
  measure_kills("kill -9, bundle in the cache");
}

TEST_F(Workers, Stopped) {
  start_with(standby_);
  measure(
      "SIGSTOP, warm standby", kWatchSilence_ms,
      [&](const std::string& worker) { cluster_.pause(worker); },
      [&](const std::string& worker) { cluster_.resume(worker); });
}

// Every worker's way to the broker can be cut, without a RST.
class CutOff : public Workers {
 protected:
  CutOff() {
    for (const auto& worker : cluster_.worker_names()) {
      auto& proxy = proxies_[worker] = std::make_unique<Proxy>(cluster_.port(), 1);
      cluster_.set(worker, "broker_port=" + std::to_string(proxy->port()));
    }
  }
  std::map<std::string, std::unique_ptr<Proxy>> proxies_;
};

TEST_F(CutOff, FromTheBroker) {
  start_with(standby_);
  measure(
      "cut link, warm standby", kWatchSilence_ms,
      [&](const std::string& worker) { proxies_.at(worker)->set(Proxy::Mode::hold); },
      [&](const std::string& worker) {
        proxies_.at(worker)->set(Proxy::Mode::pass);
        proxies_.at(worker)->cut();
      });
}

}  // namespace
}  // namespace hyps::test
