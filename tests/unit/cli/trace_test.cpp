#include "services/cli/output/trace.hpp"

#include <gtest/gtest.h>

#include <map>

namespace hyps::cli {
namespace {

using nlohmann::json;

json event(const std::string& what, double ms, const json& more = json::object()) {
  json out = {{"event", what}, {"ms", ms}};
  out.update(more);
  return out;
}

json at(const std::string& partition, const std::string& worker) {
  return {{"partition", partition}, {"worker", worker}};
}

json job_with(const json& timeline) {
  return {{"job", "j1"}, {"model", "net"}, {"timeline", timeline}};
}

// By name: when it begins and how long it takes, in microseconds.
using Slices = std::multimap<std::string, std::pair<double, double>>;
Slices slices_of(const json& trace, const std::string& track) {
  std::map<int, std::string> names;
  Slices slices;
  for (const json& e : trace.at("traceEvents")) {
    if (e.at("name") == "thread_name") names[e.at("tid")] = e.at("args").at("name");
  }
  for (const json& e : trace.at("traceEvents")) {
    if (e.at("ph") != "X" || names.at(e.at("tid")) != track) continue;
    slices.emplace(e.at("name"), std::pair<double, double>(e.at("ts"), e.at("dur")));
  }
  return slices;
}

void expect_nested(const json& trace) {
  std::map<int, std::vector<std::pair<double, double>>> open;  // by track: begin, end
  for (const json& e : trace.at("traceEvents")) {
    if (e.at("ph") != "X") continue;
    const double begin = e.at("ts");
    const double end = begin + e.at("dur").get<double>();
    auto& around = open[e.at("tid")];
    while (!around.empty() && around.back().second <= begin) around.pop_back();
    EXPECT_GE(end, begin) << e;
    if (!around.empty()) {
      EXPECT_LE(end, around.back().second) << e;
    }
    around.emplace_back(begin, end);
  }
}

TEST(Trace, AStoredPartitionHasItsStages) {
  json stored = at("v01", "w1");
  stored.update(
      {{"compute_ms", 30.4996}, {"load_ms", 5}, {"sent_at_ms", 20}, {"computed_at_ms", 70}});
  const json trace = trace_of(job_with({event("accepted", 0), event("started", 10, at("v01", "w1")),
                                        event("stored", 90, stored), event("answered", 95)}));
  EXPECT_EQ(slices_of(trace, "w1"), (Slices{{"v01", {10'000, 80'000}},
                                            {"receiving", {10'000, 10'000}},
                                            {"waiting", {20'000, 14'500}},
                                            {"loading", {34'500, 5'000}},
                                            {"computing", {39'500, 30'500}},
                                            {"sending", {70'000, 20'000}}}));
  EXPECT_EQ(slices_of(trace, "hub"), (Slices{{"job j1", {0, 95'000}}, {"waiting", {0, 10'000}}}));
  expect_nested(trace);
}

// A job that an earlier release has stored says how long it computed, and no more.
TEST(Trace, ATimelineOfAnEarlierReleaseWillDo) {
  json stored = at("v01", "w1");
  stored.update({{"compute_ms", 30}, {"load_ms", 0}});
  const json trace =
      trace_of(job_with({event("started", 10, at("v01", "w1")), event("stored", 90, stored)}));
  EXPECT_EQ(slices_of(trace, "w1"), (Slices{{"v01", {10'000, 80'000}},
                                            {"waiting", {10'000, 50'000}},
                                            {"computing", {60'000, 30'000}}}));
}

TEST(Trace, WhatAWorkerHasAtTheSameTimeIsOnTwoTracks) {
  const json trace = trace_of(
      job_with({event("started", 0, at("h01.0", "w1")), event("started", 1, at("h01.1", "w1")),
                event("stored", 10, at("h01.0", "w1")), event("stored", 20, at("h01.1", "w1")),
                event("started", 20, at("v02", "w1")), event("stored", 30, at("v02", "w1"))}));
  int tracks = 0;
  for (const json& e : trace.at("traceEvents")) {
    tracks += e.at("name") == "thread_name" && e.at("args").at("name") == "w1" ? 1 : 0;
  }
  EXPECT_EQ(tracks, 2);
  expect_nested(trace);
}

TEST(Trace, TellsWhatWasTakenBackVotedOnAndIsNotDone) {
  json taken = at("v01", "w1");
  taken["detail"] = "the worker is gone";
  const json trace = trace_of(
      job_with({event("started", 0, at("v01", "w1")), event("recovered", 5, taken),
                event("started", 6, at("v01", "w2")), event("started", 6, at("v01", "w3")),
                event("vote", 9, {{"partition", "v01"}, {"detail", "w2, w3 agree"}}),
                event("stored", 12, at("v01", "w2")), event("started", 12, at("v02", "w2"))}));
  std::map<std::string, std::string> details;
  int marks = 0;
  for (const json& e : trace.at("traceEvents")) {
    marks += e.at("ph") == "i" ? 1 : 0;
    if (e.at("ph") == "X" && e.contains("args")) details[e.at("args").at("detail")] = e.at("name");
  }
  EXPECT_EQ(marks, 2) << trace;
  EXPECT_EQ(details, (std::map<std::string, std::string>{{"taken back: the worker is gone", "v01"},
                                                         {"a replica: it voted", "v01"},
                                                         {"not done", "v02"}}));
  expect_nested(trace);
}

}  // namespace
}  // namespace hyps::cli
