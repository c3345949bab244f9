// The endpoints of the HTTP API.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/base/text.hpp"
#include "common/runtime/process.hpp"
#include "services/gateway/http/api.hpp"
#include "services/gateway/http/deepstack.hpp"

namespace hyps::gateway {
namespace {

Status check_outcome(const Json& outcome) {
  if (outcome.at("state") == "done") return {};
  // The hub's refusals have no code.
  const std::string why = outcome.at("error");
  const bool is_overload = why.starts_with("the queue is full") || why.ends_with("per second");
  return Error{is_overload ? ErrorKind::overloaded : ErrorKind::invalid, why};
}

Error no_route(const http::Request& request) {
  return {ErrorKind::not_found,
          fmt::format("there is no {} {}; POST an image to /v1/models/NAME/infer", request.method,
                      request.path)};
}

}  // namespace

Result<http::Reply> Api::route(const Call& call) {
  const auto path = split(call.request.path, '/');
  const std::string target = fmt::format("{}/{}", call.request.method, fmt::join(path, "/"));
  const auto is = [&](const char* pattern) { return bus::matches(pattern, target); };
  if (is("POST/v1/models/+/infer")) return infer(call, path[2]);
  if (is("+/v1/vision/custom/list")) {
    HYPS_TRY(const auto names, detectors_for(call));
    return json_reply({{"success", true}, {"models", names}});
  }
  if (is("POST/v1/vision/detection")) return detect(call, "");
  if (is("POST/v1/vision/custom/+")) return detect(call, path[3]);
  if (is("GET/v1/status/updateavailable")) {
    return json_reply({{"success", true}, {"updateAvailable", false}});
  }
  if (is("GET/v2")) {
    return json_reply({{"name", "hyps"},
                       {"version", HYPS_VERSION},
                       {"extensions", Json::array({"binary_tensor_data", "model_configuration"})}});
  }
  if (is("+/v2/models/+/#")) return kserve(call, path);
  return no_route(call.request);
}

Result<http::Reply> Api::infer(const Call& call, const std::string& name) {
  HYPS_TRY(const ModelPtr model, model_for(call, name));
  HYPS_TRY(const Json outcome, run_job(call, *model, call.body));
  const Status status = check_outcome(outcome);
  return json_reply(outcome, status ? 200 : http_status_of(status.error()));
}

Result<http::Reply> Api::detect(const Call& call, const std::string& name) {
  HYPS_TRY(const DetectionRequest request, parse_detection_request(call.form));
  bool wants_default = name.empty();
  if (name == "ipcam-general" || name == "ipcam-combined") {  // The defaults of some clients.
    HYPS_TRY(const auto deployed, detectors_for(call));
    wants_default = std::ranges::count(deployed, name) == 0;
  }
  HYPS_TRY(const ModelPtr model, wants_default ? default_detector(call) : model_for(call, name));
  if (model->layout.empty()) return invalid(model->name + " is not a detector");
  HYPS_TRY(const Json outcome, run_job(call, *model, request.image));
  HYPS_CHECK(check_outcome(outcome));
  return json_reply(detection_reply(outcome, request.min_confidence));
}

Result<http::Reply> Api::kserve(const Call& call, std::vector<std::string> path) {
  HYPS_TRY(const ModelPtr model, model_for(call, path[2]));
  const bool has_version = path.size() >= 5 && path[3] == "versions" && path[4] == "1";
  path.erase(path.begin(), path.begin() + (has_version ? 5 : 3));
  const std::string action = fmt::format("{} /{}", call.request.method, fmt::join(path, "/"));
  if (action == "GET /") return json_reply(model_metadata(*model));
  if (action == "GET /config") return json_reply(model_configuration(*model));
  if (action == "GET /ready") return json_reply({{"name", model->name}, {"ready", true}});
  if (action != "POST /infer") return no_route(call.request);

  std::unique_lock parsing(parser_mutex_);
  HYPS_TRY(const TensorRequest request,
           parse_tensor_request(*model, call.body,
                                call.request.header("inference-header-content-length")));
  parsing.unlock();
  auto tensors = run_tensors(call, *model, request);
  // A busy hub can drop a job's outputs before they are fetched.
  if (!tensors && tensors.error().kind == ErrorKind::not_found) {
    tensors = run_tensors(call, *model, request);
  }
  if (tensors) return tensor_reply(*model, request, *tensors);
  if (tensors.error().kind != ErrorKind::not_found) return tensors.error();
  return Error{ErrorKind::overloaded, tensors.error().message};
}

Result<Api::ModelPtr> Api::model_for(const Call& call, const std::string& name) {
  if (call.key.allows(name)) return catalog_.available(name);
  return Error{ErrorKind::unsupported, "this key may not use the model '" + name + "'"};
}

Result<Api::ModelPtr> Api::default_detector(const Call& call) {
  if (!options_.detector.empty()) return model_for(call, options_.detector);
  HYPS_TRY(const auto names, detectors_for(call));
  if (names.size() == 1) return model_for(call, names[0]);
  if (names.empty()) {
    return Error{ErrorKind::not_found, "no detector is deployed; see `hyps deploy`"};
  }
  return invalid(
      fmt::format("several detectors are deployed ({}); use /v1/vision/custom/NAME, or set the "
                  "gateway's `detector`",
                  fmt::join(names, ", ")));
}

Result<std::vector<std::string>> Api::detectors_for(const Call& call) {
  HYPS_TRY(const auto models, catalog_.all());
  std::vector<std::string> names;
  for (const ModelPtr& model : models) {
    if (!model->layout.empty() && call.key.allows(model->name)) names.push_back(model->name);
  }
  return names;
}

Result<Json> Api::run_job(const Call& call, const Model& model, const Blob& payload) {
  if (payload.size() > client::PictureLine::kMostBytes) return invalid("the input exceeds 16 MB");
  const auto outcome = client_.infer(
      {.submit =
           {JobId(client::random_name()), ModelName(model.name), "", "all", {}, payload, "http"},
       .durable = false,
       .discoverable = false},
      call.deadline - runtime::now().steady);
  if (outcome) return parse_json(outcome->text());
  return Error{
      ErrorKind::disconnected,
      fmt::format("no result within the deadline of {} ms; add workers, or raise deadline_ms",
                  options_.deadline_ms)};
}

Result<std::vector<cnn::Tensor>> Api::run_tensors(const Call& call, const Model& model,
                                                  const TensorRequest& request) {
  HYPS_TRY(const Json outcome, run_job(call, model, request.payload));
  HYPS_CHECK(check_outcome(outcome));
  std::map<std::string, cnn::Shape> shapes;  // They can depend on the data.
  for (const Json& output : outcome.at("outputs"))
    output.at("shape").get_to(shapes[output.at("name")]);
  std::vector<cnn::Tensor> tensors;
  for (const auto& [value, is_binary] : request.outputs) {
    HYPS_TRY(Blob data,
             client_.output(outcome.at("job"), value.name, static_cast<std::size_t>(value.bytes()),
                            (call.deadline - runtime::now().steady) / 3));
    tensors.push_back({value.type, shapes[value.name], std::move(data)});
  }
  return tensors;
}

}  // namespace hyps::gateway
