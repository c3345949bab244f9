// The endpoints of the HTTP API.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/api/admin/default_detector.hpp"
#include "common/base/text.hpp"
#include "common/cluster/runtime/process.hpp"
#include "services/gateway/http/api.hpp"
#include "services/gateway/http/deepstack.hpp"
#include "services/gateway/jobs.hpp"

namespace hyps::gateway {
namespace {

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
  HYPS_TRY(const ImageResult result, boxes_in(outcome));
  return json_reply(detection_reply(result, request.min_confidence));
}

Result<http::Reply> Api::kserve(const Call& call, std::vector<std::string> path) {
  HYPS_TRY(const ModelPtr model, model_for(call, path[2]));
  const bool has_version = path.size() >= 5 && path[3] == "versions" && path[4] == "1";
  path.erase(path.begin(), path.begin() + (has_version ? 5 : 3));
  const std::string action = fmt::format("{} /{}", call.request.method, fmt::join(path, "/"));
  if (action == "GET /ready") return json_reply({{"name", model->name}, {"ready", true}});
  if (model->has_regions) {
    return invalid(
        fmt::format("{0} has windows or second models, and so no raw tensors; POST an image to "
                    "/v1/models/{0}/infer, or deploy the model under another name without them",
                    model->name));
  }
  if (action == "GET /") return json_reply(model_metadata(*model));
  if (action == "GET /config") return json_reply(model_configuration(*model));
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
  Result<std::string> name = options_.detector;
  if (name->empty()) {
    HYPS_TRY(const auto names, detectors_for(call));
    name = choose_default_detector(names, stored_detector());
  }
  auto model = name ? model_for(call, *name) : name.error();
  // Clients such as Frigate treat an error like an image without objects.
  if (!model) health_.note_failure("a detection request", model.error(), runtime::now().steady);
  return model;
}

Result<std::vector<std::string>> Api::detectors_for(const Call& call) {
  HYPS_TRY(auto names, list_detectors(catalog_));
  std::erase_if(names, [&](const std::string& name) { return !call.key.allows(name); });
  return names;
}

Result<Json> Api::run_job(const Call& call, const DeployedModel& model, const Blob& payload) {
  if (payload.size() > client::PictureLine::kMostBytes) return invalid("the input exceeds 16 MB");
  auto outcome = gateway::run_job(client_, model.name, payload, "http", call.deadline);
  if (outcome) return std::move(*outcome);
  return Error{
      ErrorKind::disconnected,
      fmt::format("no result within the deadline of {} ms; add workers, or raise deadline_ms",
                  options_.deadline_ms)};
}

Result<TensorResult> Api::run_tensors(const Call& call, const DeployedModel& model,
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
  return TensorResult{std::move(tensors), outcome.value("revision", "")};
}

}  // namespace hyps::gateway
