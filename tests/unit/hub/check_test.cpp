// What the votes of one background check prove.
#include "services/hub/verification/check.hpp"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "world.hpp"

namespace hyps::hub {
namespace {

using Proof = Check::Proof;

Check::Vote vote(const char* worker, const char* fingerprint, const std::string& output) {
  return {WorkerId(worker),
          fingerprint,
          true,
          {{"out", output.size(), digest_of(output)}},
          {{"out", Blob::copy_of(output)}}};
}

std::string detection(const char* digest, double left) {
  return fmt::format(R"({{"outputs":[{{"name":"y","shape":[1,9000],"digest":"{}"}}],"detections":[)"
                     R"({{"id":0,"label":"cat","score":0.9,"box":[{},0,{},50]}}]}})",
                     digest, left, left + 50);
}

// The task returns a result for an image, as an uncut network does.
partition::Partition fused() {
  partition::Partition step = uncut_plan().partitions[1];
  step.outputs = uncut_plan().partitions.back().outputs;
  return step;
}

Proof proof_against_a(const partition::Partition& step, std::vector<Check::Vote> votes) {
  Check check({}, step, votes[0]);
  check.add(votes[1]);
  check.add(votes[2]);
  return check.proof_against(WorkerId("a"), {.task = {},
                                             .number = 3,
                                             .outcome = 0,
                                             .members = {WorkerId("b"), WorkerId("c")},
                                             .liars = {WorkerId("a")},
                                             .reason = {}});
}

TEST(Check, CountsASimilarResultOfAnotherProcessorAsEqual) {
  Check check({}, fused(), vote("a", "neon", detection("1", 10)));
  check.add(vote("b", "avx2", detection("2", 10.01)));
  EXPECT_EQ(check.ballot().votes[1].outputs, check.ballot().votes[0].outputs);
}

TEST(Check, DemandsEqualResultsOfEqualProcessors) {
  Check check({}, fused(), vote("a", "neon", detection("1", 10)));
  check.add(vote("b", "neon", detection("2", 10.01)));
  EXPECT_NE(check.ballot().votes[1].outputs, check.ballot().votes[0].outputs);
  EXPECT_FALSE(check.add(vote("c", "avx2", detection("3", 10)))) << "it agrees with both";
}

TEST(Check, AnEqualProcessorProvesAFaultAtOnceAndAnotherOneMayNeedASecondImage) {
  const auto against = [](const char* fingerprint) {
    return proof_against_a(
        fused(), {vote("a", "neon", detection("1", 200)), vote("b", "avx2", detection("2", 10)),
                  vote("c", fingerprint, detection("2", 10))});
  };
  EXPECT_EQ(against("neon"), Proof::certain);
  EXPECT_EQ(against("avx2"), Proof::if_repeated);
}

TEST(Check, WorkersOutsideTheSafeZoneProveNothingAgainstOneInside) {
  std::vector votes{vote("a", "neon", "1"), vote("b", "neon", "2"), vote("c", "neon", "2")};
  votes[1].is_safe = false;
  EXPECT_EQ(proof_against_a(uncut_plan().partitions[1], votes), Proof::certain);
  votes[2].is_safe = false;
  EXPECT_EQ(proof_against_a(uncut_plan().partitions[1], votes), Proof::none);
}

}  // namespace
}  // namespace hyps::hub
