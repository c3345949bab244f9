#include "tests/bench/cameras/roles.hpp"

#include "common/base/file.hpp"
#include "common/model/engine/engine.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/vision/video/decoder.hpp"
#include "services/cli/models/model_files.hpp"
#include "tests/bench/support/cluster.hpp"
#include "tests/bench/support/measure.hpp"
#include "tests/bench/support/testbed.hpp"
#include "tests/bench/support/usage.hpp"

namespace hyps::bench {

using nlohmann::json;

namespace {

template <typename T>
T or_fail(Result<T> result) {
  if (!result.ok()) fail(result.error().message);
  return std::move(result).value();
}

Blob photo_of(const json& order) {
  return or_fail(read_file(order.at("photo").get<std::string>(), 16U << 20U));
}

double ms_of(Client::Clock::time_point time) {
  return std::chrono::duration<double, std::milli>(time.time_since_epoch()).count();
}

class FrameLog {
 public:
  void sent(const std::string& job) { pending_[job] = now_ms(false); }

  void answered(const Client::Seen& seen) {
    const json result = parse_json(seen.message.payload.text());
    const auto frame = pending_.extract(result.at("job").get<std::string>());
    if (frame.empty() || result.at("state") == "superseded") return;
    if (result.at("state") != "done") fail("a frame failed: " + result.dump());
    if (std::exchange(newest_[result.at("source")], frame.mapped()) > frame.mapped()) {
      fail("an older result followed a newer one");
    }
    if (outputs_.is_null()) outputs_ = result.at("outputs");
    if (outputs_ != result.at("outputs")) fail("the same photo gave different outputs");
    results_.push_back({ms_of(seen.at), ms_of(seen.at) - frame.mapped()});
  }

  [[nodiscard]] bool is_complete() const { return pending_.empty(); }
  [[nodiscard]] const json& results() const { return results_; }

 private:
  std::map<std::string, double> pending_;  // When each frame was sent.
  std::map<std::string, double> newest_;   // The same for each camera's latest result.
  json outputs_;
  json results_ = json::array();
};

}  // namespace

std::function<std::string(const Blob&)> load_detector(const std::string& file) {
  cli::ModelFiles files;
  files.model = file;
  const auto model = std::make_shared<const cli::Model>(or_fail(cli::load_model(files)));
  const std::shared_ptr engine = engine::make_onednn_engine(1);
  const std::shared_ptr network = or_fail(engine->compile(model->graph));
  return [model, engine, network](const Blob& photo) {
    const auto input =
        or_fail(image::ingest(photo, model->preprocess, model->graph.inputs, &onnx::parse_tensor));
    return or_fail(answer::report(model->graph.outputs, or_fail(network->run(input.tensors)),
                                  model->reader, 5, input.placement));
  };
}

json run_loop(const json& order) {
  const auto detect = load_detector(order.at("model"));
  const Blob photo = photo_of(order);
  const auto frame = [&] { detect(photo); };
  frame();
  int frames = 0;
  double ms = 0;
  for (; ms < order.at("seconds").get<double>() * 1000; ++frames) ms += time_ms(frame);
  return frames * 1000 / ms;
}

json run_cameras(const json& order) {
  Client client(order.at("port"), {}, Testbed::kHub);
  const Blob photo = photo_of(order);
  const double fps = order.at("fps");
  FrameLog log;
  auto due = Client::Clock::now();
  for (int i = 0; i < fps * order.at("seconds").get<double>(); ++i) {
    const std::string job = fmt::format("{}-{}", ::getpid(), i);
    log.sent(job);
    client.send(order.at("model"), photo,
                {{"job-id", job},
                 {"source", fmt::format("camera{}", i % order.at("cameras").get<int>())},
                 {"durability", order.at("durability")}});
    due += std::chrono::microseconds(std::llround(1e6 / fps));
    while (const auto seen = client.next(due)) log.answered(*seen);
  }
  while (!log.is_complete()) {
    const auto seen = client.next(Client::Clock::now() + std::chrono::seconds(60));
    if (!seen) fail("a frame has no outcome after 60 s");
    log.answered(*seen);
  }
  return log.results();
}

json run_bare_frames(const json& order) {
  const auto frame = or_fail(video::Decoder::start({order.at("clip"), video::Kind::file}))
                         ->next(Milliseconds(30'000));
  if (!frame) fail("the clip has no frame");
  Client client(order.at("port"), {"bare/frame", "bare/answer"}, Testbed::kHub);
  const Blob result = Blob::of(std::string(300, 'x'));
  const double fps = order.at("fps");
  const double before_ms = cpu_ms(::getpid());
  auto due = Client::Clock::now();
  for (int i = 0; i < fps * order.at("seconds").get<double>(); ++i) {
    due += std::chrono::microseconds(std::llround(1e6 / fps));
    const Blob jpeg = Blob::of(or_fail(image::to_jpeg(frame->image)));
    client.publish("bare/frame", jpeg);
    (void)client.next(due);
    client.publish("bare/run", jpeg);
    for (const char* topic : {"bare/events", "bare/output", "bare/answer"}) {
      client.publish(topic, result);
    }
    (void)client.next(due);
    client.publish("bare/result", result);
    std::this_thread::sleep_until(due);
  }
  return cpu_ms(::getpid()) - before_ms;
}

}  // namespace hyps::bench
