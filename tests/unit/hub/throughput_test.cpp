// The measured rate of a model, and what limits it.
#include "copies.hpp"

namespace hyps::hub {
namespace {

class MeasuredRate : public Copies {
 protected:
  MeasuredRate() : Copies(unchecked_config()) {}

  // Each of the three workers takes a second for an image.
  nlohmann::json measure(std::size_t in_flight) {
    for (int step = 0; step < 600; ++step) {
      while (w.state().jobs.size() < in_flight) send(std::to_string(++sent_));
      pass(100);
    }
    return w.query("model", "net").value("measured", nlohmann::json());
  }

 private:
  int sent_ = 0;
};

TEST_F(MeasuredRate, IsUnknownWhileNoImageWaits) { EXPECT_TRUE(measure(1).is_null()); }

TEST_F(MeasuredRate, NamesTheBusyWorkersAndOutlastsTheStream) {
  const nlohmann::json measured = measure(12);
  EXPECT_NEAR(measured["images_per_s"].get<double>(), 3, 0.2);
  EXPECT_EQ(measured["limited_by"], "workers");
  pass(60'000);
  const nlohmann::json later = w.query("model", "net")["measured"];
  EXPECT_NEAR(later["images_per_s"].get<double>(), 3, 0.3);
  EXPECT_GT(later["age_ms"], 50'000);
}

TEST_F(MeasuredRate, FollowsWorkersThatSlowDown) {
  measure(12);
  for (auto& [id, worker] : w.workers) worker.compute_us = 2'000'000;
  EXPECT_NEAR(measure(12)["images_per_s"].get<double>(), 1.5, 0.2);
}

}  // namespace
}  // namespace hyps::hub
