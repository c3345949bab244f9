#include "services/gateway/cameras/event_queue.hpp"

#include <gmock/gmock.h>

#include <vector>

namespace hyps::gateway {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;
using testing::ElementsAre;
using testing::HasSubstr;

class QueuedEvents : public testing::Test {
 protected:
  // The event and the scene are the number of the batch.
  void push(const std::string& camera = "door", const Blob& jpeg = {}) {
    const std::string number = std::to_string(++pushed_);
    queue_.push({0, camera, {{number, jpeg}}, number}, now_);
  }
  void send_what_is_due() {
    while (queue_.due().value_or(Milliseconds::max()) <= now_) {
      sent_.push_back(queue_.next_request());
      ASSERT_TRUE(queue_.finish({}, now_));
    }
  }
  bool fail(ErrorKind kind) {
    (void)queue_.next_request();
    return queue_.finish(Error{kind, "the hub's reason"}, now_);
  }
  // Twelve cameras take turns for ten minutes.
  void watch(Milliseconds interval) {
    for (const Milliseconds end = now_ + minutes(10); now_ < end; now_ += interval) {
      push("camera" + std::to_string(pushed_ % 12));
      send_what_is_due();
    }
  }
  [[nodiscard]] std::vector<int> sent_events() const {
    std::vector<int> numbers;
    for (const auto& request : sent_) {
      for (const auto& event : request.events) numbers.push_back(std::stoi(event.json));
    }
    return numbers;
  }

  EventQueue queue_;
  Milliseconds now_{1};
  int pushed_ = 0;
  std::vector<protocol::PutEvents> sent_;
};

TEST_F(QueuedEvents, AQuietSceneIsNotDelayed) {
  watch(seconds(2));
  EXPECT_EQ(std::ssize(sent_), pushed_);
}

TEST_F(QueuedEvents, ABusySceneSharesOneSyncAmongItsEventsAndKeepsTheirOrder) {
  watch(Milliseconds(300));
  EXPECT_LT(std::ssize(sent_), pushed_ / 10);
  now_ += seconds(5);
  send_what_is_due();
  EXPECT_EQ(std::ssize(sent_events()), pushed_);
  EXPECT_TRUE(std::ranges::is_sorted(sent_events()));

  push();
  EXPECT_EQ(queue_.due(), now_ + seconds(5));
  queue_.flush();
  send_what_is_due();
  EXPECT_TRUE(queue_.empty());
  now_ += minutes(1);
  push();
  EXPECT_EQ(queue_.due(), now_);
}

TEST_F(QueuedEvents, ARequestHasTheLatestSceneOfEachCamera) {
  for (const char* camera : {"yard", "door", "door"}) push(camera);
  send_what_is_due();
  ASSERT_EQ(sent_.size(), 1U);
  EXPECT_EQ(sent_[0].camera, "door\nyard");
  EXPECT_EQ(sent_[0].scene, "3\n1");
}

TEST_F(QueuedEvents, AMalformedBatchIsLostAlone) {
  for (int i = 0; i < 3; ++i) push();
  EXPECT_TRUE(fail(ErrorKind::invalid));
  EXPECT_TRUE(fail(ErrorKind::invalid));
  send_what_is_due();
  EXPECT_THAT(sent_events(), ElementsAre(2, 3));
  EXPECT_EQ(queue_.problem(now_), "the history lacks 1 camera event: the hub's reason");
}

TEST_F(QueuedEvents, AFullDiskIsReportedAtOnceAndASlowHubAfterTenSeconds) {
  push("door", Blob::copy_of("jpeg"));
  EXPECT_FALSE(fail(ErrorKind::disconnected));
  EXPECT_EQ(queue_.problem(now_ + seconds(9)), "");
  EXPECT_THAT(queue_.problem(now_ + seconds(10)), HasSubstr("1 camera event cannot be stored"));
  EXPECT_FALSE(fail(ErrorKind::io));
  push();
  EXPECT_THAT(queue_.problem(now_),
              HasSubstr("2 camera events cannot be stored: the hub cannot write"));
  now_ += seconds(1);
  send_what_is_due();
  EXPECT_THAT(sent_events(), ElementsAre(1, 2));
  EXPECT_TRUE(sent_.at(0).events.at(0).jpeg.empty());
  EXPECT_EQ(queue_.problem(now_), "");
}

TEST_F(QueuedEvents, TheLatestWaitForAHubThatIsOffline) {
  for (int i = 0; i < 1500; ++i) {
    push();
    queue_.wait_for_hub(now_);
  }
  EXPECT_EQ(queue_.scene_of("door"), "1500");
  now_ += seconds(1);
  send_what_is_due();
  EXPECT_EQ(sent_events().size(), 1000U);
  EXPECT_EQ(sent_events().front(), 501);
  EXPECT_THAT(queue_.problem(now_), HasSubstr("lacks 500 camera events: the hub"));
}

TEST_F(QueuedEvents, LossesAreReportedForTenMinutes) {
  for (int i = 0; i < 1000; ++i) push();
  EXPECT_EQ(queue_.problem(now_), "");
  for (const int minute : {1, 2}) {
    now_ = minutes(minute);
    push();
  }
  EXPECT_THAT(queue_.problem(minutes(11)), HasSubstr("lacks 2 camera events: the hub"));
  EXPECT_EQ(queue_.problem(minutes(12)), "");
  now_ = minutes(20);
  push();
  EXPECT_THAT(queue_.problem(now_), HasSubstr("lacks 1 camera event:"));
}

TEST_F(QueuedEvents, ThumbnailsGiveWayBeforeEventsDo) {
  const Blob jpeg = Blob::of(std::string(1U << 20U, 'j'));
  for (int i = 0; i < 40; ++i) push("door", jpeg);
  send_what_is_due();
  EXPECT_EQ(sent_events().size(), 40U);
  EXPECT_EQ(
      std::ranges::count_if(sent_, [](const auto& one) { return !one.events[0].jpeg.empty(); }),
      16);

  queue_.push({0, "yard", {{"{}"}}, std::string(32U << 20U, 'x')}, now_);
  push();
  EXPECT_THAT(queue_.problem(now_), HasSubstr("lacks 1 camera event"));
}

}  // namespace
}  // namespace hyps::gateway
