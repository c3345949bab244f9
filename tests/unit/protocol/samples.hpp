// One message of every type, in the order of their numbers; each field with a value of its own.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/digest.hpp"
#include "common/cluster/protocol/messages.hpp"

namespace hyps::protocol::test {

inline TaskKey sample_task() { return {JobId("j1"), PlanId("net@0badcafe"), PartitionName("v02")}; }
inline std::vector<FileRef> sample_files() {
  return {{"model.onnx", 1234, {1, 2}}, {"weights.bin", 5'000'000'000, {3, 4}}};
}
inline WorkerInfo sample_worker() {
  return {WorkerId("w1"), 0xfedcba9876543210, 256U << 20U, 4, true, "avx512", "0.1.0", 8};
}
inline std::vector<TensorRef> sample_tensors() { return {{"x", 16, {5, 6}}, {"", 0, {}}}; }
inline std::vector<Route> sample_routes() {
  return {{PartitionName("v02"), WorkerId("w1"), 7}, {PartitionName("fc6.h2"), WorkerId(), 0}};
}
inline std::vector<BundleRef> sample_bundles() {
  return {{PartitionName("v02"), sample_files()}, {PartitionName("v03"), {}}};
}

// It names every key, so that a new setting changes the samples.
inline ModelSpec sample_spec() {
  ModelSpec spec{.precision = "fp16", .replicas = 3};
  for (const SpecRow& row : rows_of(spec)) spec.guesses += row.key;
  return spec;
}

inline std::vector<Message> samples() {
  const TaskKey task = sample_task();
  const ModelName model("net");
  const WorkerId worker("w1");
  const Blob data = Blob::copy_of(std::string("a\0b\xff", 4));
  return {
      Hello{sample_worker(), {12.5, 4, "9b1c", 4}, {"door", "garden"}},
      Heartbeat{9,
                {task, {}},
                {PartitionName("net@0badcafe/v02")},
                77,
                "no \"memory\"\n",
                12'500'000,
                {{ProblemCode::cannot_load, "no memory", task.plan, task.partition}},
                {1, task.plan, task.partition, 20'000}},
      Pace{12.5, 0.3, "9b1c", 4},
      Condition{1'100'000, 4'600'000, 0.045, 1.5},
      TaskDone{task, 3, sample_tensors(), 1500, 20, {5, 6}, {{7, 8}}},
      TaskFailure{task, 3, FailureCode::not_finite, "the scores are NaN"},
      Lacking{task, 6},
      SayHello{},
      Assign{9,
             {{PlanId("p"), PartitionName("v02"), "v", 99, sample_files(), 5, {3, 4}}, {}},
             1,
             {{3, 4}}},
      TaskAssignment{{{task, 7, {{"x", 16, {5, 6}}}, false, {"x"}, {"t"}, true, true},
                      {task, 8, {}, true, {"t", "p"}, {}, false, false, {{"p", data}}}}},
      Forget{task},
      Chunk{11, task, 6, "x", 2, 6, data, 3},
      PartPut{{7, 8}, 1 << 20, kPartBytes, data},
      PartStored{{7, 8}, kPartBytes},
      PartGet{{7, 8}, 2 * kPartBytes},
      Part{{7, 8}, 3 * kPartBytes, data},
      Refused{12, {7, 8}, 4, "not found", "no such file"},
      ServiceHello{"v1", true},
      Snapshot{17,
               {{sample_worker(),
                 true,
                 false,
                 true,
                 true,
                 true,
                 {12.5, 4, "9b1c", 4},
                 {0, 12'500'000, 0.001, 2}},
                {}},
               {{model, sample_files(), sample_spec(), ModelState::waiting, "none", task.plan, "[]",
                 sample_bundles(), sample_routes(), ModelWait::workers},
                {}},
               {{task.plan, task.partition}},
               {task.plan},
               {{task.plan, worker}},
               {{model,
                 true,
                 204'800,
                 {{worker, 4.5}},
                 {9, {{worker, true, 0, 4, 0.25}}, {{"x", 0.5}}},
                 {worker}}},
               {12.5e6, 20e6, "9b1c", 4}},
      SetPlan{model, sample_files(), "{}", sample_bundles()},
      SetRoutes{task.plan, sample_routes(), "one worker of 64 MB"},
      ModelFailed{model, sample_files(), ModelWait::workers, "no worker"},
      Ballot{task, 18, 2, 1, {{worker, 5, "avx2 0.1.0", true, sample_tensors()}, {}}},
      Verdict{task, 18, 1, {worker, WorkerId("w2")}, {WorkerId("w3")}, "x differs"},
      Query{15, "job", "j1"},
      Reply{16, R"({"job": "ü"})"},
      Deploy{13, model, sample_files(), encode_spec(sample_spec()), "{}"},
      Remove{14, model},
      Backup{19, "monday"},
      Replay{20, JobId("j1"), JobId("j2")},
      Cancel{22, JobId("j1"), model},
      Drain{23, worker, true},
      KeepProfile{24, worker, "{}", "kind,us"},
      OutputGet{21, JobId("j1"), "boxes"},
      Submit{JobId("j1"), model, "door", "newest", "my/answers", data, "photo.jpg", "none", false},
      PutRecord{9, "camera/door", "{}"},
      RecordsChanged{},
      PutEvents{9, "door", {{"{}", Blob::copy_of("jpeg")}}, "{}"},
      FrameOffer{model, "door", 200},
      FramePermit{"door", 0.5, 1.5},
      CameraUrgent{model, "door"},
      CameraReport{10, 2.5, 2, 1, worker},
      AcceleratorOrders{{{{"coral", "zmq://pc:1", "net", "a.jpg", "slow", 50}, "1f", true}}},
      AcceleratorReport{"coral", AcceleratorState::trial, "late", "uint8", "calibrate", 2.5},
      AcceleratorSample{"coral", data, {1, 2, 3, 4}, "{}", true},
  };
}

// An independent writer of the head, for frames no encoder makes.
inline Blob framed(std::string_view version_type_body) {
  std::string frame = "HYPS";
  std::uint64_t checksum = checksum_of(std::as_bytes(std::span(version_type_body)));
  for (int i = 0; i < 8; ++i, checksum >>= 8U) frame += static_cast<char>(checksum & 0xffU);
  return Blob::of(frame.append(version_type_body));
}

}  // namespace hyps::protocol::test
