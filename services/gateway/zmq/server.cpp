#include "services/gateway/zmq/server.hpp"

#include <fmt/format.h>

#include "common/api/admin/default_detector.hpp"
#include "common/base/text.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/vision/image/to_jpeg.hpp"
#include "services/gateway/jobs.hpp"
#include "services/gateway/zmq/frigate.hpp"

namespace hyps::gateway {
namespace {

constexpr Milliseconds kPollPeriod{250};
constexpr std::size_t kMaxRememberedConnections = 256;

}  // namespace

Result<std::unique_ptr<ZmqServer>> ZmqServer::listen(client::Client& client, Catalog& catalog,
                                                     const Options& options, ApiHealth& health) {
  HYPS_TRY(auto router, Router::listen({options.http_address, static_cast<int>(options.zmq_port),
                                        split(options.zmq_allow, ','), options.max_request_bytes}));
  return std::make_unique<ZmqServer>(std::move(router), client, catalog, options, health);
}

ZmqServer::ZmqServer(std::unique_ptr<Router> router, client::Client& client, Catalog& catalog,
                     const Options& options, ApiHealth& health)
    : router_(std::move(router)),
      client_(client),
      catalog_(catalog),
      options_(options),
      health_(health) {
  threads_.emplace_back([this](const std::stop_token& stop) { route(stop); });
  for (std::int64_t i = 0; i < options.max_requests; ++i) {
    threads_.emplace_back([this] { serve_calls(); });
  }
}

ZmqServer::~ZmqServer() { calls_.close(); }

void ZmqServer::route(const std::stop_token& stop) {
  const Router::Handlers handlers{
      .request = [this](Router::Request request) { take(std::move(request)); },
      .refused =
          [this] { report("a ZeroMQ connection", invalid("its address is not in zmq_allow")); }};
  while (!stop.stop_requested()) router_->poll(kPollPeriod, handlers);
}

void ZmqServer::take(Router::Request request) {
  const Json header = frigate::header_of(request.frames);
  if (header.contains("model_request")) {
    // Frigate gives up for good after any other reply, although the model may be deployed later.
    const Blob& connection = request.envelope.front();
    model_files_.remove_if([&](const auto& one) { return one.first == connection; });
    model_files_.emplace_front(connection, text_in(header, "model_name"));
    if (model_files_.size() > kMaxRememberedConnections) model_files_.pop_back();
    return router_->reply(std::move(request.envelope),
                          R"({"model_available": true, "model_loaded": true})");
  }
  if (header.contains("model_data")) {
    report("a ZeroMQ upload", invalid("uploads are never deployed; use `hyps deploy`"));
    return router_->reply(std::move(request.envelope),
                          R"({"model_saved": false, "model_loaded": false})");
  }
  std::size_t bytes = 0;
  for (const Blob& frame : request.frames) bytes += frame.size();
  auto model_file = model_file_of(request.envelope.front());
  const Call call{std::move(request), std::move(model_file),
                  runtime::now().steady + Milliseconds(options_.zmq_timeout_ms),
                  std::make_shared<RequestBudget::Share>(budget_)};
  if (call.share->hold_request(bytes) && calls_.try_push(call)) return;
  finish(call, Error{ErrorKind::overloaded,
                     "too many requests are in progress; use fewer detectors in Frigate, or raise "
                     "max_requests"});
}

std::optional<std::string> ZmqServer::model_file_of(const Blob& connection) {
  const auto found =
      std::ranges::find_if(model_files_, [&](const auto& one) { return one.first == connection; });
  if (found == model_files_.end()) return std::nullopt;
  model_files_.splice(model_files_.begin(), model_files_, found);
  return found->second;
}

void ZmqServer::serve_calls() {
  while (!calls_.is_through()) {
    auto call = calls_.pop_until(std::chrono::steady_clock::now() + std::chrono::hours(1));
    if (!call) continue;
    try {
      finish(*call, detect(*call));
    } catch (const Json::exception&) {
      finish(*call, Error{ErrorKind::corrupt, "the cluster sent a malformed reply"});
    }
  }
}

Result<std::string> ZmqServer::detect(Call& call) {
  HYPS_TRY(const image::Image image, frigate::image_of(call.request.frames));
  if (!client_.is_hub_online()) {
    return Error{ErrorKind::disconnected, "the hub or its broker is offline"};
  }
  HYPS_TRY(const auto detectors, list_detectors(catalog_));
  if (!call.model_file && detectors.size() > 1) {
    call.gets_reply = false;  // A timeout makes Frigate repeat its model check.
    return invalid(
        "several detectors are deployed, and the client had not named one since the gateway "
        "started; Frigate now does so by itself");
  }
  HYPS_TRY(const std::string model, call.model_file
                                        ? frigate::detector_for(*call.model_file, detectors)
                                        : choose_default_detector(detectors, ""));
  HYPS_CHECK(catalog_.available(model));
  // A raw crop would take 25 ms on each hop of a 100 Mbit/s network.
  HYPS_TRY(std::string jpeg, image::to_full_chroma_jpeg(image));
  const auto outcome = run_job(client_, model, Blob::of(std::move(jpeg)), "zmq", call.deadline);
  if (!outcome) return frigate::empty_rows();  // It is late.
  HYPS_TRY(const ImageResult result, boxes_in(*outcome));
  return frigate::detection_rows(result, image);
}

void ZmqServer::finish(const Call& call, Result<std::string> rows) {
  const Now now = runtime::now();
  if (rows && now.steady >= call.deadline) {
    health_.count_zmq(ApiHealth::Reply::late, now.unix_ms);
    report("a ZeroMQ request",
           {ErrorKind::overloaded,
            fmt::format("the reply was later than {} ms; use a smaller model, more workers or "
                        "fewer detectors in Frigate",
                        options_.zmq_timeout_ms)});
  } else {
    health_.count_zmq(rows ? ApiHealth::Reply::in_time : ApiHealth::Reply::failed, now.unix_ms);
    if (!rows) report("a ZeroMQ request", rows.error());
  }
  call.share->hold_reply(0);  // The client's next request may follow at once.
  if (!call.gets_reply) return;
  router_->reply(call.request.envelope, rows ? std::move(*rows) : frigate::empty_rows());
}

void ZmqServer::report(const std::string& what, const Error& why) {
  runtime::log_warn("zmq.failed", {{"why", why.message}});
  health_.note_failure(what, why, runtime::now().steady);
}

}  // namespace hyps::gateway
