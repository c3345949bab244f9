#include "services/gateway/cameras/webhook_queue.hpp"

#include <gtest/gtest.h>

namespace hyps::gateway {
namespace {

using std::chrono::seconds;

std::string next_body(WebhookQueue& queue, Milliseconds now) {
  const auto post = queue.next(now);
  return post ? std::string(post->body.text()) : "none";
}

TEST(WebhookQueue, RetriesInOrderAtGrowingIntervals) {
  WebhookQueue queue;
  for (const char* body : {"first", "second"}) queue.push({{}, Blob::copy_of(body)}, seconds(0));
  for (const int second : {0, 1, 3}) {
    EXPECT_EQ(next_body(queue, seconds(second)), "first");
    queue.finish(Error{ErrorKind::disconnected, "no reply"}, seconds(second));
  }
  EXPECT_EQ(next_body(queue, seconds(6)), "none");
  EXPECT_EQ(queue.problem(seconds(6)), "its webhook fails: no reply (2 events waiting, 0 lost)");
  EXPECT_EQ(next_body(queue, seconds(7)), "first");
  queue.finish({}, seconds(7));
  EXPECT_EQ(queue.problem(seconds(7)), "");
  EXPECT_EQ(next_body(queue, seconds(7)), "second");
  queue.finish(invalid("status 404"), seconds(7));
  EXPECT_EQ(queue.problem(seconds(8)), "its webhook fails: status 404 (0 events waiting, 1 lost)");
}

TEST(WebhookQueue, DropsTheOldestAndTheOutdated) {
  WebhookQueue queue;
  for (int i = 0; i < 60; ++i) queue.push({{}, Blob::of(std::to_string(i))}, seconds(0));
  EXPECT_EQ(next_body(queue, seconds(0)), "10");
  queue.finish({}, seconds(0));
  EXPECT_EQ(queue.problem(seconds(1)),
            "its webhook has fallen behind (49 events waiting, 10 lost)");
  EXPECT_EQ(next_body(queue, seconds(601)), "none");
  EXPECT_EQ(queue.problem(seconds(1202)), "");
}

}  // namespace
}  // namespace hyps::gateway
