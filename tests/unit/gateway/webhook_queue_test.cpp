#include "services/gateway/cameras/webhook_queue.hpp"

#include <gtest/gtest.h>

namespace hyps::gateway {
namespace {

using std::chrono::seconds;
using Backlog = WebhookQueue::Backlog;

Backlog pending(const char* id, std::size_t waiting = 1) { return {Notification{id, ""}, waiting}; }

std::string next_id(WebhookQueue& queue, const std::optional<Backlog>& backlog, int second) {
  const auto next = queue.next(backlog, seconds(second));
  return next ? next->id : "none";
}

TEST(WebhookQueue, RetriesInOrderAtGrowingIntervals) {
  WebhookQueue queue;
  for (const int second : {0, 1, 3}) {
    EXPECT_EQ(next_id(queue, pending("first", 2), second), "first");
    queue.finish(Error{ErrorKind::disconnected, "no reply"}, false, seconds(second));
  }
  EXPECT_EQ(next_id(queue, pending("first", 2), 6), "none");
  EXPECT_EQ(queue.unacknowledged(), "");
  EXPECT_EQ(queue.problem(seconds(6)), "its webhook fails: no reply (2 events waiting, 0 lost)");
  EXPECT_EQ(next_id(queue, pending("first", 2), 7), "first");
  queue.finish({}, false, seconds(7));
  EXPECT_EQ(queue.unacknowledged(), "first");
  EXPECT_EQ(queue.problem(seconds(7)), "");
  EXPECT_EQ(next_id(queue, pending("second"), 7), "second");
  queue.finish(invalid("status 404"), false, seconds(7));
  EXPECT_EQ(queue.problem(seconds(8)), "its webhook fails: status 404 (0 events waiting, 1 lost)");
}

TEST(WebhookQueue, TheStoredBacklogPrecedesANewEventWhichKeepsItsPicture) {
  WebhookQueue queue;
  queue.push({"new", "", Blob::copy_of("frame")}, seconds(0));
  EXPECT_EQ(next_id(queue, pending("old", 2), 7200), "old");
  queue.finish({}, false, seconds(7200));
  EXPECT_EQ(next_id(queue, std::nullopt, 7200), "none");
  const auto next = queue.next(pending("new"), seconds(7200)).value_or(Notification());
  EXPECT_EQ(next.jpeg.text(), "frame");
}

TEST(WebhookQueue, SendsOnceWhatTheHubStoresLate) {
  WebhookQueue queue;
  queue.push({"late", ""}, seconds(0));
  EXPECT_EQ(next_id(queue, Backlog(), 4), "none");
  EXPECT_EQ(next_id(queue, std::nullopt, 5), "late");
  queue.finish({}, false, seconds(5));
  EXPECT_EQ(next_id(queue, Backlog(), 6), "none");
  EXPECT_EQ(next_id(queue, pending("late"), 60), "none");
  EXPECT_EQ(queue.unacknowledged(), "late");
}

TEST(WebhookQueue, ReportsWhatLeftTheHistoryForTenMinutes) {
  WebhookQueue queue;
  EXPECT_EQ(next_id(queue, Backlog{.lost = 3}, 0), "none");
  EXPECT_TRUE(queue.problem(seconds(599)).ends_with("sent (0 events waiting, 3 lost)"));
  EXPECT_EQ(queue.problem(seconds(600)), "");
}

}  // namespace
}  // namespace hyps::gateway
