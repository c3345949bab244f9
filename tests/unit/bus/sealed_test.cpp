#include "common/cluster/messaging/sealed.hpp"

#include <gmock/gmock.h>

#include <condition_variable>
#include <deque>

#include "tests/support/memory_bus.hpp"
#include "tests/unit/seal/ends.hpp"

namespace hyps::bus {
namespace {

const Peer kSealed{Role::worker, "w1"};

// Writes down what its bus tells it.
class Diary {
 public:
  explicit Diary(std::unique_ptr<Bus> bus, const std::vector<std::string>& filters)
      : bus_(std::move(bus)) {
    for (const auto& filter : filters) bus_->subscribe(filter);
    bus_->start({.message =
                     [this](const Message& message) {
                       const std::string kind = message.retained ? " retained " : " ";
                       note(message.topic + kind + std::string(message.payload.text()));
                     },
                 .connected = [this] { note("connected"); },
                 .disconnected = [this](const std::string&) { note("disconnected"); }});
  }
  ~Diary() { bus_->stop(0); }
  Diary(const Diary&) = delete;
  Diary& operator=(const Diary&) = delete;

  void say(const std::string& topic, const std::string& text, bool retained = false) {
    EXPECT_TRUE(
        bus_->publish(
                {.topic = topic, .payload = Blob::of(std::string(text)), .retained = retained})
            .ok());
  }
  void send(const std::string& topic, const std::string& text) {
    auto source = [text, said = false](std::size_t) mutable {
      return std::exchange(said, true) ? std::nullopt : std::optional(Blob::copy_of(text));
    };
    EXPECT_TRUE(bus_->send(topic, source).ok());
  }
  // The next thing; empty: nothing comes.
  std::string next() {
    std::unique_lock lock(mutex_);
    news_.wait_for(lock, std::chrono::seconds(20), [&] { return !heard_.empty(); });
    if (heard_.empty()) return {};
    std::string first = std::move(heard_.front());
    heard_.pop_front();
    return first;
  }
  bool is_silent() {
    const std::lock_guard lock(mutex_);
    return heard_.empty();
  }

 private:
  void note(std::string what) {
    const std::lock_guard lock(mutex_);
    heard_.push_back(std::move(what));
    news_.notify_all();
  }
  std::mutex mutex_;
  std::condition_variable news_;
  std::deque<std::string> heard_;
  std::unique_ptr<Bus> bus_;
};

class SealedBus : public testing::Test {
 protected:
  std::unique_ptr<Diary> hub(bool seals = true) {
    auto bus = make_memory_bus(broker_, "hub");
    if (seals) {
      bus = sealed(std::move(bus), std::make_shared<seal::HubSide>(hubs_), silent_);
    }
    auto hub = std::make_unique<Diary>(std::move(bus), std::vector{all_outboxes(Role::worker)});
    EXPECT_EQ(hub->next(), "connected");
    hub->say("hyps/hub/h/status", kOnline, true);
    return hub;
  }
  std::unique_ptr<Diary> worker() {
    auto side = std::make_shared<seal::PeerSide>(workers_, false);
    return std::make_unique<Diary>(
        sealed(make_memory_bus(broker_, "w1"), std::move(side), kSealed, silent_),
        std::vector<std::string>{inbox(kSealed), "hyps/hub/+/status"});
  }

  const Report silent_ = [](std::string_view, const auto&) {};
  test::Certified certified_;
  std::shared_ptr<const seal::Credentials> hubs_ = test::credentials(certified_.of("hub", "hub"));
  std::shared_ptr<const seal::Credentials> workers_ =
      test::credentials(certified_.of("w1", "worker"));
  std::shared_ptr<MemoryBroker> broker_ = make_memory_broker();
};

TEST_F(SealedBus, IsConnectedWhenTheHubCanBeSpokenTo) {
  const auto early = worker();
  const auto one = hub();
  EXPECT_EQ(early->next(), "connected");
  EXPECT_EQ(early->next(), "hyps/hub/h/status retained online") << "connected has said all";
  early->say(outbox(kSealed), "done");
  EXPECT_EQ(one->next(), "hyps/w/w1/out done");
  early->send(outbox(kSealed), "a feature map");
  EXPECT_EQ(one->next(), "hyps/w/w1/out a feature map");
  one->say(inbox(kSealed), "run");
  EXPECT_EQ(early->next(), "hyps/w/w1/in run");
  one->send(inbox(kSealed), "its input");
  EXPECT_EQ(early->next(), "hyps/w/w1/in its input");
}

TEST_F(SealedBus, TellsOfANewHubWhenThatCanBeSpokenTo) {
  auto one = hub();
  const auto service = worker();
  EXPECT_EQ(service->next(), "connected");
  EXPECT_EQ(service->next(), "hyps/hub/h/status retained online");
  one->say("hyps/hub/h/status", kOffline, true);
  EXPECT_EQ(service->next(), "hyps/hub/h/status offline");
  one.reset();
  one = hub();
  EXPECT_EQ(service->next(), "hyps/hub/h/status online");
  service->say(outbox(kSealed), "hello");
  EXPECT_EQ(one->next(), "hyps/w/w1/out hello");
}

TEST_F(SealedBus, SpeaksPlainlyWithAHubThatDoesNotSeal) {
  const auto old = hub(false);
  const auto service = worker();
  EXPECT_EQ(service->next(), "connected");
  service->say(outbox(kSealed), "hello");
  EXPECT_EQ(old->next(), "hyps/w/w1/out hello");
  EXPECT_TRUE(old->is_silent()) << "it is sent nothing that it cannot read";
}

}  // namespace
}  // namespace hyps::bus
