// Frigate's detector protocol: a tensor goes out over ZeroMQ, and 20 boxes come back.
#include <fmt/format.h>
#include <zmq.h>

#include <array>
#include <cstring>
#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "common/vision/answer/labels.hpp"
#include "services/worker/accelerators/server.hpp"

namespace hyps::accelerators {
namespace {

constexpr std::size_t kReplyRows = 20;
constexpr std::int64_t kMaxFrameBytes = 64 << 10;
using ReplyRow = std::array<float, 6>;  // class, score, y1, x1, y2, x2

// Some servers choose their postprocessing by this.
const char* model_type_of(answer::Family family) {
  if (family == answer::Family::yolox) return "yolox";
  if (family == answer::Family::rfdetr) return "rfdetr";
  if (family == answer::Family::rtdetr || family == answer::Family::detr) return "dfine";
  return std::string_view(to_string(family)).starts_with("yolo") ? "yolo-generic" : "ssd";
}

class FrigateServer final : public Server {
 public:
  explicit FrigateServer(protocol::ServerAddress address) : address_(std::move(address)) {}
  ~FrigateServer() override { disconnect(); }
  FrigateServer(const FrigateServer&) = delete;
  FrigateServer& operator=(const FrigateServer&) = delete;

  Status open(const Network& network, Milliseconds timeout) override {
    if (answer::task_of(network.reader, network.outputs) != answer::Task::detect) {
      return Error{ErrorKind::unsupported,
                   "Frigate's protocol carries only boxes; use a KServe server for this model"};
    }
    const std::string question = dump({{"model_request", true}, {"model_name", address_.model}});
    HYPS_TRY(const std::string reply, exchange({question}, timeout));
    const nlohmann::json json = parse_json_or_discard(reply);
    if (json.is_object() && json.value("model_loaded", nlohmann::json()) == true) return {};
    return invalid("the server has not loaded " + address_.model +
                   "; copy it into the server's models, or append its file name to the address");
  }

  Result<ImageResult> infer(const Network& network, const image::Prepared& input,
                            Milliseconds timeout) override {
    if (!network.reader.detector) return invalid("the model is not a detector");
    const std::string header =
        dump({{"shape", input.tensor.shape},
              {"dtype", cnn::to_string(input.tensor.type)},
              {"model_type", model_type_of(network.reader.detector->family)}});
    HYPS_TRY(const std::string rows, exchange({header, input.tensor.data.text()}, timeout));
    return read_frigate_reply(rows, network.reader, input.placement);
  }

 private:
  using Socket = std::unique_ptr<void, int (*)(void*)>;

  Socket make_socket(int type) {
    Socket socket(zmq_socket(context_.get(), type), zmq_close);
    const int linger = 0;
    zmq_setsockopt(socket.get(), ZMQ_LINGER, &linger, sizeof linger);
    zmq_setsockopt(socket.get(), ZMQ_MAXMSGSIZE, &kMaxFrameBytes, sizeof kMaxFrameBytes);
    return socket;
  }

  // libzmq hides a lost connection, so a monitor reports it.
  void connect() {
    socket_ = make_socket(ZMQ_REQ);
    monitor_ = make_socket(ZMQ_PAIR);
    const std::string events = fmt::format("inproc://monitor{}", ++connections_);
    zmq_socket_monitor(socket_.get(), events.c_str(),
                       ZMQ_EVENT_DISCONNECTED | ZMQ_EVENT_CONNECT_RETRIED);
    zmq_connect(monitor_.get(), events.c_str());
    zmq_connect(socket_.get(), fmt::format("tcp://{}:{}", address_.host, address_.port).c_str());
  }

  void disconnect() {
    if (socket_) zmq_socket_monitor(socket_.get(), nullptr, 0);
    socket_.reset();
    monitor_.reset();
  }

  // Returns the reply's last frame, which a header may precede.
  Result<std::string> exchange(const std::vector<std::string_view>& frames, Milliseconds timeout) {
    if (!socket_) connect();
    for (const std::string_view& frame : frames) {
      const int more = &frame == &frames.back() ? 0 : ZMQ_SNDMORE;
      zmq_send(socket_.get(), frame.data(), frame.size(), ZMQ_DONTWAIT | more);
    }
    std::array<zmq_pollitem_t, 2> items{
        {{socket_.get(), 0, ZMQ_POLLIN, 0}, {monitor_.get(), 0, ZMQ_POLLIN, 0}}};
    while (zmq_poll(items.data(), 2, timeout.count()) < 0 && zmq_errno() == EINTR) {
    }
    if (items[0].revents == 0) {
      disconnect();  // A REQ socket would wait for this reply forever.
      return Error{ErrorKind::disconnected,
                   items[1].revents != 0
                       ? "it has closed the connection, or sent an oversized reply"
                       : fmt::format("it has not replied within {} ms", timeout.count())};
    }
    zmq_msg_t frame;
    zmq_msg_init(&frame);
    while (zmq_msg_recv(&frame, socket_.get(), ZMQ_DONTWAIT) >= 0 && zmq_msg_more(&frame) != 0) {
    }
    std::string last(static_cast<const char*>(zmq_msg_data(&frame)), zmq_msg_size(&frame));
    zmq_msg_close(&frame);
    return last;
  }

  const protocol::ServerAddress address_;
  const Socket context_{zmq_ctx_new(), zmq_ctx_term};
  Socket monitor_{nullptr, zmq_close};
  Socket socket_{nullptr, zmq_close};
  int connections_ = 0;
};

}  // namespace

Result<ImageResult> read_frigate_reply(std::string_view rows, const answer::Reader& reader,
                                       const image::Placement& placement) {
  std::array<ReplyRow, kReplyRows> table{};
  if (rows.size() != sizeof table) {
    return Error{ErrorKind::corrupt,
                 fmt::format("its reply has {} bytes instead of {}", rows.size(), sizeof table)};
  }
  std::memcpy(table.data(), rows.data(), sizeof table);
  const answer::Detector detector = reader.detector.value_or(answer::Detector());
  const std::set<int> wanted = answer::ids_of(detector.classes, reader.labels);
  const image::Placement& at = placement;
  const auto point = [&at](float x, float y) {
    return Point{std::clamp((x * at.input_width - at.left) * at.across, 0.0F, at.width),
                 std::clamp((y * at.input_height - at.top) * at.down, 0.0F, at.height)};
  };
  ImageResult result;
  result.kind = ImageResult::Kind::boxes;
  result.picture = {static_cast<int>(at.width), static_cast<int>(at.height)};
  for (const ReplyRow& row : table) {
    const auto [id, score, y1, x1, y2, x2] = row;
    if (!std::ranges::all_of(row, [](float value) { return std::isfinite(value); }) || id < 0 ||
        id > answer::kMaxLabels || score < 0 || score > 1.01F) {
      return Error{ErrorKind::corrupt, "its reply has values that are not finite or out of range"};
    }
    const auto [left, top] = point(x1, y1);
    const auto [right, bottom] = point(x2, y2);
    Detection found{static_cast<int>(id), std::round(std::min(score, 1.0F) * 1e4) / 1e4,
                    Box{left, top, right, bottom}};
    const bool is_wanted = detector.classes.empty() || wanted.contains(found.id);
    if (!is_wanted || score < detector.score || found.box.area() == 0) continue;
    const auto index = static_cast<std::size_t>(found.id);
    if (index < reader.labels.size()) found.label = reader.labels[index];
    result.detections.push_back(std::move(found));
  }
  std::ranges::stable_sort(result.detections, std::greater(), &Detection::score);
  // A reply has room for only 20 boxes.
  result.possibly_cut = table.back()[1] > 0 && !result.detections.empty();
  if (std::ssize(result.detections) > detector.max_detections) {
    result.possibly_cut = true;
    result.detections.resize(static_cast<std::size_t>(detector.max_detections));
  }
  transform(result, {1, 1}, {});
  return result;
}

std::unique_ptr<Server> make_frigate_server(protocol::ServerAddress address) {
  return std::make_unique<FrigateServer>(std::move(address));
}

}  // namespace hyps::accelerators
