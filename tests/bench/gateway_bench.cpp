// The gateway's added latency and memory, and the throughput of HTTP clients on emulated devices.
#include <zmq.h>

#include <future>
#include <sstream>

#include "common/base/file.hpp"
#include "common/base/port.hpp"
#include "common/base/proc_file.hpp"
#include "common/cluster/http/socket.hpp"
#include "tests/bench/support/cluster.hpp"
#include "tests/bench/support/measure.hpp"
#include "tests/bench/support/testbed.hpp"
#include "tests/bench/support/usage.hpp"

namespace hyps::bench {
namespace {

// A crop of the size that Frigate sends.
std::string crop_of(const std::string& photo, bool is_raw = false) {
  const auto made = test::run_program(
      {"/usr/bin/ffmpeg", "-v", "error", "-i", photo, "-vf", "crop=320:320", "-q:v", "3",
       "-pix_fmt", is_raw ? "rgb24" : "yuvj420p", "-f", is_raw ? "rawvideo" : "mjpeg", "-"});
  if (made.code != 0) throw CannotRunHere("install ffmpeg, and set HYPS_ASSETS");
  return made.output;
}

class Server {
 public:
  Server(const Devices& devices, const std::string& model, const std::string& image,
         int zmq_port = 0)
      : cluster_(devices),
        port_(*free_port()),
        gateway_({std::filesystem::read_symlink("/proc/self/exe").replace_filename("hyps-gateway"),
                  "--set", fmt::format("broker_port={}", cluster_.port()), "--set",
                  fmt::format("http_port={}", port_), "--set", fmt::format("zmq_port={}", zmq_port),
                  "--set", "zmq_timeout_ms=10000"},
                 cluster_.services().folder() / "gateway.log") {
    cluster_.hyps({"deploy", model, "--name", "net", "--timeout", "600"});
    const std::string body =
        "--cut\r\nContent-Disposition: form-data; name=image\r\n\r\n" + image + "\r\n--cut--";
    request_ = fmt::format(
        "POST /v1/vision/detection HTTP/1.0\r\nContent-Length: {}\r\nContent-Type: "
        "multipart/form-data; boundary=cut\r\n\r\n{}",
        body.size(), body);
  }

  // Opens a new connection, as Frigate does. Returns the reply's JSON.
  [[nodiscard]] nlohmann::json detect() const {
    const auto socket = http::Socket::connect({"127.0.0.1", port_}, Milliseconds(60'000));
    if (!socket || !socket->write(request_)) fail("the gateway is not listening");
    std::string reply;
    std::array<char, 8192> bytes{};
    while (const std::size_t count = socket->read(bytes)) reply.append(bytes.data(), count);
    return parse_json(reply.substr(reply.find('{')));
  }

  // Requests per second of six clients.
  double rate(double seconds) {
    std::atomic<int> done = 0;
    const double end_ms = now_ms(false) + seconds * 1000;
    const double ms = time_ms([&] {
      std::array<std::jthread, 6> clients;
      for (auto& client : clients) {
        client = std::jthread([&] {
          while (now_ms(false) < end_ms) ++(detect().at("success") == true ? done : failures_);
        });
      }
    });
    return done * 1000 / ms;
  }

  DeviceCluster& cluster() { return cluster_; }
  [[nodiscard]] double gateway_mb() const { return resident_mb(gateway_.pid()); }
  [[nodiscard]] double failures() const { return failures_; }

 private:
  DeviceCluster cluster_;
  const int port_;
  test::Process gateway_;
  std::string request_;
  std::atomic<int> failures_ = 0;
};

void measure_latency(Report& report, const std::string& model, const std::string& image) {
  Server server({.count = 1, .rate = "1gbit", .cpu = "none", .worker = "512M"}, model, image);
  Client mqtt(server.cluster().port());
  Samples added;
  for (int i = 0; i < 200; ++i) {
    // Subtracting the hub's own measurement removes the noise of inference.
    nlohmann::json reply;
    double http_ms = time_ms([&] { reply = server.detect(); });
    http_ms -= reply.at("inferenceMs").get<double>();
    const double mqtt_ms = time_ms([&] {
      mqtt.send("net", Blob::of(image), {{"durability", "none"}});
      reply = parse_json(mqtt.next(Client::Clock::now() + std::chrono::seconds(60))
                             .value()
                             .message.payload.text());
    });
    added.push_back(http_ms - mqtt_ms + reply.at("latency_ms").get<double>());
  }
  report.add({"Latency added to MQTT's", "ms", {"gateway", added}, {}, median_at_most(3)});
}

// Includes the gateway's JPEG encoding, which the MQTT client has done beforehand.
void measure_zmq_latency(Report& report, const std::string& model, const std::string& photo) {
  const std::string image = crop_of(photo);
  const std::string tensor = crop_of(photo, /*is_raw=*/true);
  const std::string header = R"({"shape": [1, 320, 320, 3], "dtype": "uint8"})";
  const int port = *free_port();
  Server server({.count = 1, .rate = "1gbit", .cpu = "none", .worker = "512M"}, model, image, port);
  Client mqtt(server.cluster().port(), {"hyps/net/output"});
  const auto hubs_ms = [&] {
    const auto seen = mqtt.next(Client::Clock::now() + std::chrono::seconds(60));
    return parse_json(seen.value().message.payload.text()).at("latency_ms").get<double>();
  };
  const std::unique_ptr<void, int (*)(void*)> context(zmq_ctx_new(), zmq_ctx_term);
  const std::unique_ptr<void, int (*)(void*)> socket(zmq_socket(context.get(), ZMQ_REQ), zmq_close);
  zmq_connect(socket.get(), fmt::format("tcp://127.0.0.1:{}", port).c_str());
  Samples added;
  for (int i = 0; i < 200; ++i) {
    double zmq_ms = time_ms([&] {
      zmq_send(socket.get(), header.data(), header.size(), ZMQ_SNDMORE);
      zmq_send(socket.get(), tensor.data(), tensor.size(), 0);
      zmq_recv(socket.get(), nullptr, 0, 0);
    });
    zmq_ms -= hubs_ms();
    const double mqtt_ms = time_ms([&] {
      mqtt.send("net", Blob::of(image), {{"durability", "none"}});
      hubs_ms();
    });
    // The result arrives twice: on the response topic and on the output topic.
    added.push_back(zmq_ms - mqtt_ms + hubs_ms());
  }
  report.add({"The same for ZeroMQ", "ms", {"gateway", added}, {}, median_at_most(3)});
}

void measure_rate(Report& report, int rounds, const std::string& model, const std::string& image) {
  Side one{"one device", {}};
  Side six{"six devices", {}};
  Side memory{"gateway", {}};
  Side failures{"gateway", {}};
  for (int round = 0; round < rounds; ++round) {
    for (const int count : {1, 6}) {
      Server server({.count = count, .rate = "100mbit", .cpu = "0.2", .worker = "512M"}, model,
                    image);
      server.rate(count == 1 ? 4 : 15);  // The plan follows the load.
      (count == 1 ? one : six).samples.push_back(server.rate(10));
      if (count == 1) continue;
      const std::jthread killer([&] {
        std::this_thread::sleep_for(std::chrono::seconds(1));
        server.cluster().services().kill("w1");
      });
      server.rate(4);
      memory.samples.push_back(server.gateway_mb());
      failures.samples.push_back(server.failures());
    }
  }
  report.add({"Rate of six clients", "requests/s", six, one, ratio_at_least(5)});
  report.add({"Failures, with a worker killed", "requests", failures, {}, max_at_most(0)});
  report.add({"Resident memory", "MB", memory, {}, max_at_most(40)});
}

}  // namespace
}  // namespace hyps::bench

int main(int argc, char** argv) {
  using namespace hyps;
  return bench::run([&] {
    const Arguments arguments("Latency, memory and throughput of the HTTP API");
    bench::Options options;
    options.add_to(arguments);
    std::string model = test::assets_folder() + "/detectors/yolox_nano.onnx";
    arguments.option("--model", &model, "Detector to measure [YOLOX-nano]");
    bool only_latency = false;
    arguments.flag("--only-latency", &only_latency, "Skip the rates");
    if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
    const std::string photo = test::assets_folder() + "/photos/darknet_dog.jpg";
    const std::string image = bench::crop_of(photo);
    bench::Report report("gateway", options);
    bench::measure_latency(report, model, image);
    bench::measure_zmq_latency(report, model, photo);
    if (!only_latency) bench::measure_rate(report, options.rounds, model, image);
    return report.finish();
  });
}
