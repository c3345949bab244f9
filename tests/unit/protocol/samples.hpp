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

inline std::vector<Message> samples() {
  const TaskKey task = sample_task();
  const ModelName model("net");
  const Blob data = Blob::copy_of(std::string("a\0b\xff", 4));
  return {
      Hello{sample_worker()},
      Heartbeat{
          9, {task, {}}, {PartitionName("net@0badcafe/v02")}, 77, "no \"memory\"\n", 12'500'000},
      TaskDone{task, 3, sample_tensors(), 1500, 20, {5, 6}},
      TaskFailed{task, 4, true, "not an image"},
      Assign{9, {{PlanId("p"), PartitionName("v02"), "v", 99, sample_files(), 5}, {}}},
      Run{task, 6, sample_tensors(), true, {"x", ""}},
      Forget{task},
      Chunk{11, task, 6, "x", 2, 6, data, 3},
      PartPut{{7, 8}, 1 << 20, kPartBytes, data},
      PartStored{{7, 8}, kPartBytes},
      PartGet{{7, 8}, 2 * kPartBytes},
      Part{{7, 8}, 3 * kPartBytes, data},
      Refused{12, {7, 8}, 4, "not found", "no such file"},
      Deploy{13, model, sample_files(), "{}", "{\"replicas\": 3}", "throughput"},
      Remove{14, model},
      Query{15, "job", "j1"},
      Reply{16, R"({"job": "ü"})"},
      ManagerHello{"m1"},
      Snapshot{17,
               {{sample_worker(), true, false, true}, {}},
               {{model, sample_files(), "{}", "[3]", "throughput", ModelState::ready, "none",
                 PlanId("net@0badcafe"), "[]", sample_bundles(), sample_routes()},
                {}},
               {{PlanId("net@0badcafe"), PartitionName("v02")}}},
      SetPlan{model, sample_files(), "{}", sample_bundles()},
      SetRoutes{PlanId("net@0badcafe"), sample_routes(), "one worker of 64 MB"},
      ModelFailed{model, sample_files(), false, "no worker"},
      VoterHello{"v1", true},
      Ballot{task,
             18,
             2,
             1,
             1e-6,
             0.1,
             {{WorkerId("w1"), 5, "avx2 0.1.0", true, sample_tensors()}, {}}},
      Verdict{task, 18, 1, {WorkerId("w1"), WorkerId("w2")}, {WorkerId("w3")}, "x differs"},
      Backup{19, "monday"},
      Replay{20, JobId("j1"), JobId("j2")},
      SayHello{},
      Damaged{{PlanId("net@0badcafe")}},
      OutputGet{21, JobId("j1"), "boxes"},
      Lacking{task, 6},
      Cancel{22, JobId("j1"), model},
      Submit{JobId("j1"), model, "door", "newest", "my/answers", data, "photo.jpg"},
      Pace{12.5, 0.3, "9b1c", 4},
      Paces{{{WorkerId("w1"), Pace{12.5, 4, "9b1c", 4}}}},
      ReadsPalettes{},
      Drain{23, WorkerId("w1"), true},
      Draining{{WorkerId("w1"), WorkerId("w2")}},
      Condition{1'100'000, 4'600'000, 0.045, 1.5},
      Conditions{{{WorkerId("w1"), Condition{0, 12'500'000, 0.001, 1}}}},
      KeepProfile{24, WorkerId("w1"), "{}", "kind,us"},
      Sources{{"door", "garden"}},
      SourceWorkers{{{PlanId("net@0badcafe"), WorkerId("w1")}}},
      GoesOn{},
      GoOn{task, 7, {"pool1_out"}, true},
      PictureSizes{{{model, 204'800}}},
      ModelPaces{{{model, WorkerId("w1"), 4.5}}},
      Capabilities{{"fusion"}},
      DeployWithOptions{{9, model, {}, ""}, R"({"durable":false})"},
      HubReport{3, {{"bands"}}, 12.5e6, 20e6, {{"{}", true}}},
      SubmitWithOptions{
          {JobId("j"), model, "door", "newest", "a/b", Blob::copy_of("jpeg")}, false, false},
      PutRecord{9, "camera/door", "{}"},
      FrameOffer{model, "door", 200},
      FramePermit{"door", 0.5, 1.5},
      CameraReport{10, 2.5, 2, 1, WorkerId("w1")},
      RecordsChanged{},
      TaskAssignment{
          {{task, 7, {{"x", 16, {5, 6}}}, false, {"x"}, {"t"}}, {task, 8, {}, true, {"t"}}}},
      PutEvents{9, "door", {{"{}", Blob::copy_of("jpeg")}}, "{}"},
      CameraUrgent{model, "door"},
      ObservedCosts{model, 9, {{WorkerId("w1"), true, 0, 4, 0.25}}, {{"x", 0.5}}},
      AvoidedWorkers{{{model, WorkerId("w1")}}},
      HealthReport{{7, {task}, {}, 0, "text", 0},
                   {{ProblemCode::cannot_load, "no memory", task.plan, task.partition}},
                   {1, task.plan, task.partition, 20'000}},
      TaskFailure{task, 3, FailureCode::not_finite, "the scores are NaN"},
      Reserves{2},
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
