#include "services/gateway/http/kserve.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <charconv>
#include <cmath>
#include <cstring>

#include "common/base/json_reader.hpp"
#include "common/model/cnn/npy.hpp"
#include "common/model/npz/npz.hpp"
#include "common/vision/answer/task.hpp"

namespace hyps::gateway {
namespace {

using cnn::DType;

// Parsed JSON takes many times the memory of its text.
constexpr std::size_t kMaxJsonTreeBytes = 32U << 20U;
constexpr std::size_t kMaxJsonTokenBytes = 4U << 20U;
constexpr std::size_t kMaxNesting = 8;

std::string datatype_of(DType type) {
  static const std::map<DType, std::string> names{{DType::f32, "FP32"},
                                                  {DType::i64, "INT64"},
                                                  {DType::i32, "INT32"},
                                                  {DType::u8, "UINT8"},
                                                  {DType::boolean, "BOOL"}};
  return names.at(type);
}

// Calls `use` with a value of the element's C++ type.
template <typename Use>
auto with_element(DType type, const Use& use) {
  if (type == DType::f32) return use(float{});
  if (type == DType::i64) return use(std::int64_t{});
  if (type == DType::i32) return use(std::int32_t{});
  return use(std::uint8_t{});
}

template <typename T>
bool append_values(const Json& data, std::size_t depth, std::vector<T>& values) {
  if (data.is_array()) {
    return depth < kMaxNesting && std::all_of(data.begin(), data.end(), [&](const Json& one) {
             return append_values(one, depth + 1, values);
           });
  }
  if constexpr (std::is_integral_v<T>) {
    const bool fits = data.is_number_unsigned()
                          ? std::in_range<T>(data.get<std::uint64_t>())
                          : data.is_number_integer() && std::in_range<T>(data.get<std::int64_t>());
    if (!fits && !data.is_boolean()) return false;
  }
  values.push_back(data.get<T>());
  return true;
}

template <typename T>
T parameter_of(const Json& object, const char* name, T fallback) {
  return object.contains("parameters") ? object["parameters"].value(name, fallback) : fallback;
}

Result<cnn::Value> value_named(const std::vector<cnn::Value>& values, const std::string& name) {
  std::string names;
  for (const cnn::Value& value : values) {
    if (value.name == name) return value;
    names += " " + value.name;
  }
  return invalid(fmt::format("'{:.200}' is unknown; the model has{}", name, names));
}

// Takes a binary input from the front of `binary`.
Result<cnn::Tensor> read_input(const cnn::Value& value, const Json& input, Blob& binary) {
  if (input.at("datatype") != datatype_of(value.type) || input.at("shape") != Json(value.shape)) {
    return invalid(fmt::format("'{}' must be {} of shape [{}]", value.name, datatype_of(value.type),
                               fmt::join(value.shape, ", ")));
  }
  Blob data;
  if (input.contains("data")) {
    data = with_element(value.type, [&](auto element) {
      std::vector<decltype(element)> values;
      return append_values(input["data"], 0, values) ? Blob::of(std::move(values)) : Blob();
    });
  } else if (const auto size = parameter_of<std::size_t>(input, "binary_data_size", 0);
             size <= binary.size()) {
    data = binary.slice(0, size);
    binary = binary.slice(size, binary.size() - size);
  }
  if (std::cmp_equal(data.size(), value.bytes())) return cnn::Tensor{value.type, value.shape, data};
  return invalid(fmt::format("'{}' needs {} values of type {}", value.name,
                             cnn::element_count(value.shape), datatype_of(value.type)));
}

Result<Blob> read_inputs(const DeployedModel& model, const Json& inputs, Blob binary) {
  npz::Arrays arrays;
  for (const Json& input : inputs) {
    HYPS_TRY(const cnn::Value value, value_named(model.inputs, input.at("name")));
    HYPS_TRY(arrays[value.name], read_input(value, input, binary));
  }
  if (arrays.size() != model.inputs.size() || arrays.size() != inputs.size() || !binary.empty()) {
    return invalid(fmt::format("send each of the model's {} inputs once, and no other data",
                               model.inputs.size()));
  }
  if (arrays.size() == 1) return Blob::of(cnn::to_npy(arrays.begin()->second));
  HYPS_TRY(std::string archive, npz::to_npz(arrays));
  return Blob::of(std::move(archive));
}

Result<TensorRequest> read_request(const DeployedModel& model, const Json& json,
                                   const Blob& binary) {
  TensorRequest request;
  request.id = json.value("id", "");
  HYPS_TRY(request.payload, read_inputs(model, json.at("inputs"), binary));
  const bool is_binary = parameter_of(json, "binary_data_output", false);
  if (!json.contains("outputs") || json["outputs"].empty()) {
    for (const cnn::Value& value : model.outputs) request.outputs.push_back({value, is_binary});
    return request;
  }
  if (json["outputs"].size() > model.outputs.size()) return invalid("name each output only once");
  for (const Json& output : json["outputs"]) {
    if (parameter_of(output, "classification", 0) != 0) {
      return invalid("the classification extension is not supported");
    }
    HYPS_TRY(const cnn::Value value, value_named(model.outputs, output.at("name")));
    request.outputs.push_back({value, parameter_of(output, "binary_data", is_binary)});
  }
  return request;
}

std::string values_text(const cnn::Tensor& tensor) {
  return with_element(tensor.type, [&](auto element) {
    std::string text;
    for (std::size_t at = 0; at + sizeof element <= tensor.data.size(); at += sizeof element) {
      std::memcpy(&element, tensor.data.data() + at, sizeof element);
      if (at > 0) text += ',';
      text += tensor.type == DType::boolean ? fmt::to_string(element != 0)
              : std::isfinite(element)      ? fmt::to_string(element)
                                            : "null";
    }
    return text;
  });
}

// Some versions of Ultralytics evaluate this as Python. A JSON string is also a Python literal, and
// no other text from the model is included.
std::string ultralytics_metadata(const DeployedModel& model) {
  const char* fallback = model.layout.empty() ? "classify" : "detect";
  std::string text = fmt::format("{{'task': '{}', 'end2end': {}",
                                 answer::task_named(model.task) ? model.task : fallback,
                                 model.layout == "finished" ? "True" : "False");
  if (const cnn::Shape& shape = model.inputs.at(0).shape; shape.size() == 4) {
    text += fmt::format(", 'batch': {}, 'channels': {}, 'imgsz': [{}, {}]", shape[0], shape[1],
                        shape[2], shape[3]);
  }
  if (!model.keypoints.empty()) {
    text += fmt::format(", 'kpt_shape': [{}]", fmt::join(model.keypoints, ", "));
  }
  std::string names;
  for (std::size_t i = 0; i < model.labels.size(); ++i) {
    names += fmt::format("{}: {}, ", i, dump(model.labels[i]));
  }
  return text + (names.empty() ? "}" : ", 'names': {" + names + "}}");
}

Json describe(const std::vector<cnn::Value>& values, const char* type_key, const char* type_prefix,
              const char* shape_key) {
  Json all = Json::array();
  for (const cnn::Value& value : values) {
    all.push_back({{"name", value.name},
                   {type_key, type_prefix + datatype_of(value.type)},
                   {shape_key, value.shape}});
  }
  return all;
}

}  // namespace

Json model_metadata(const DeployedModel& model) {
  return {{"name", model.name},
          {"versions", {"1"}},
          {"platform", "onnx"},
          {"inputs", describe(model.inputs, "datatype", "", "shape")},
          {"outputs", describe(model.outputs, "datatype", "", "shape")}};
}

Json model_configuration(const DeployedModel& model) {
  return {{"name", model.name},
          {"platform", "onnx"},
          {"max_batch_size", 0},
          {"input", describe(model.inputs, "data_type", "TYPE_", "dims")},
          {"output", describe(model.outputs, "data_type", "TYPE_", "dims")},
          {"parameters", {{"metadata", {{"string_value", ultralytics_metadata(model)}}}}}};
}

Result<TensorRequest> parse_tensor_request(const DeployedModel& model, const Blob& body,
                                           const std::string& json_length) {
  std::size_t length = body.size();
  const char* end = json_length.data() + json_length.size();
  if (std::from_chars(json_length.data(), end, length).ptr != end || length > body.size()) {
    return invalid("Inference-Header-Content-Length must be the length of the body's JSON");
  }
  Json json;
  const Status read =
      read_json(body.text().substr(0, length), json,
                {.max_tree_bytes = kMaxJsonTreeBytes, .max_token_bytes = kMaxJsonTokenBytes});
  if (!read) {
    return invalid(fmt::format(
        "this is not a KServe v2 inference request: {}; send binary tensors if they are large",
        read.error().message));
  }
  try {
    return read_request(model, json, body.slice(length, body.size() - length));
  } catch (const Json::exception& error) {
    return invalid(fmt::format("this is not a KServe v2 inference request: {:.200}", error.what()));
  }
}

http::Reply tensor_reply(const DeployedModel& model, const TensorRequest& request,
                         const TensorResult& result) {
  const std::vector<cnn::Tensor>& tensors = result.tensors;
  http::Reply reply{200,
                    fmt::format(R"({{"model_name":{},"model_version":"1","id":{},)"
                                R"("parameters":{{"revision":{}}},"outputs":[)",
                                dump(model.name), dump(request.id), dump(result.revision)),
                    "application/json"};
  std::vector<Blob> binary;
  for (std::size_t i = 0; i < tensors.size(); ++i) {
    const cnn::Tensor& tensor = tensors[i];
    reply.text += fmt::format(R"({}{{"name":{},"datatype":"{}","shape":[{}],)", i == 0 ? "" : ",",
                              dump(request.outputs[i].value.name), datatype_of(tensor.type),
                              fmt::join(tensor.shape, ","));
    if (request.outputs[i].is_binary) {
      reply.text += fmt::format(R"("parameters":{{"binary_data_size":{}}}}})", tensor.data.size());
      binary.push_back(tensor.data);
    } else {
      reply.text += R"("data":[)" + values_text(tensor) + "]}";
    }
  }
  reply.text += "]}";
  if (binary.empty()) return reply;
  reply.type = "application/octet-stream";
  reply.headers["Inference-Header-Content-Length"] = std::to_string(reply.text.size());
  for (const Blob& data : binary) reply.text += data.text();
  return reply;
}

}  // namespace hyps::gateway
