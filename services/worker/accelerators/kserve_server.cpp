// KServe v2 over HTTP: the server returns raw tensors, and hyps postprocesses them.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <atomic>
#include <charconv>
#include <nlohmann/json.hpp>

#include "common/base/half.hpp"
#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "common/base/printable.hpp"
#include "common/cluster/http/client.hpp"
#include "services/worker/accelerators/server.hpp"
#include "services/worker/region_runners.hpp"

namespace hyps::accelerators {
namespace {

using Json = nlohmann::json;

const char* datatype_of(cnn::DType type) {
  if (type == cnn::DType::u8) return "UINT8";
  if (type == cnn::DType::i32) return "INT32";
  return type == cnn::DType::i64 ? "INT64" : "FP32";
}

// A server's half-precision build has this type wherever the model has float32.
constexpr const char* kHalfDatatype = "FP16";

bool can_hold(const std::string& datatype, cnn::DType type) {
  return datatype == datatype_of(type) || (datatype == kHalfDatatype && type == cnn::DType::f32);
}

Blob to_halves(std::span<const float> values) {
  std::vector<float> rounded(values.size());
  std::ranges::transform(values, rounded.begin(), [](float value) {
    constexpr float kMaxHalf = 65'504;
    return nearest_half(std::clamp(value, -kMaxHalf, kMaxHalf));
  });
  std::string bytes(values.size() * kHalfBytes, 0);
  narrow(rounded, std::as_writable_bytes(std::span(bytes)));
  return Blob::of(std::move(bytes));
}

Blob from_binary(std::string_view bytes, const std::string& datatype) {
  if (datatype != kHalfDatatype || bytes.size() % kHalfBytes != 0) return Blob::copy_of(bytes);
  std::vector<float> values(bytes.size() / kHalfBytes);
  widen(std::as_bytes(std::span(bytes)), values);
  return Blob::copy_of(std::as_bytes(std::span(values)));
}

template <typename Element>
Blob bytes_of_list(const Json& list) {
  const auto values = list.get<std::vector<Element>>();
  return Blob::copy_of(std::as_bytes(std::span(values)));
}

Blob tensor_bytes(const Json& list, cnn::DType type) {
  if (type == cnn::DType::u8) return bytes_of_list<std::uint8_t>(list);
  if (type == cnn::DType::i32) return bytes_of_list<std::int32_t>(list);
  return type == cnn::DType::i64 ? bytes_of_list<std::int64_t>(list) : bytes_of_list<float>(list);
}

std::string list_text(const cnn::Tensor& tensor) {
  if (tensor.type == cnn::DType::f32) return fmt::format("[{}]", fmt::join(tensor.f32(), ","));
  if (tensor.type == cnn::DType::i32) {
    return fmt::format("[{}]", fmt::join(tensor.values<std::int32_t>(), ","));
  }
  return fmt::format("[{}]", fmt::join(tensor.values<std::uint8_t>(), ","));
}

Error refusal_in(const http::Reply& reply) {
  constexpr std::size_t kMaxQuoted = 120;
  return invalid(fmt::format("it replies with status {}: {}", reply.status,
                             printable(reply.text.substr(0, kMaxQuoted))));
}

Result<std::vector<cnn::Tensor>> tensors_in(const Json& given, std::string_view binary,
                                            const std::vector<cnn::Value>& outputs) {
  std::vector<std::string_view> parts;
  for (const Json& output : given) {
    const auto bytes = output.value("/parameters/binary_data_size"_json_pointer, std::size_t{0});
    parts.push_back(binary.substr(0, bytes));
    binary.remove_prefix(parts.back().size());
  }
  std::vector<cnn::Tensor> tensors;
  for (const cnn::Value& value : outputs) {
    // A conversion for the accelerator may have renamed the outputs.
    const auto named = std::find_if(given.begin(), given.end(),
                                    [&](const Json& one) { return one.at("name") == value.name; });
    const auto index =
        named == given.end() ? tensors.size() : static_cast<std::size_t>(named - given.begin());
    const Json& output = given.at(index);
    const auto shape = output.at("shape").get<cnn::Shape>();
    const std::string datatype = output.at("datatype");
    if (shape != value.shape || !can_hold(datatype, value.type)) {
      return Error{ErrorKind::corrupt,
                   fmt::format("it runs another model: {} should be {} {}", value.name,
                               datatype_of(value.type), cnn::to_string(value.shape))};
    }
    const auto tensor =
        worker::tensor_of(value, parts[index].empty() ? tensor_bytes(output.at("data"), value.type)
                                                      : from_binary(parts[index], datatype));
    if (!tensor) return Error{ErrorKind::corrupt, "its reply has too few or too many values"};
    if (value.type == cnn::DType::f32 &&
        !std::ranges::all_of(tensor->f32(), [](float x) { return std::isfinite(x); })) {
      return Error{ErrorKind::corrupt, "its reply has values that are not finite"};
    }
    tensors.push_back(*tensor);
  }
  return tensors;
}

// OpenVINO Model Server sends only those outputs as binary data that the request lists.
std::string binary_outputs_in(const Json& metadata) {
  Json list;
  for (const Json& output : metadata.value("outputs", Json()))
    list.push_back(
        {{"name", output.at("name").get<std::string>()}, {"parameters", {{"binary_data", true}}}});
  return list.empty() ? "" : R"("outputs":)" + dump(list) + ",";
}

class KserveServer final : public Server {
 public:
  explicit KserveServer(const protocol::ServerAddress& address)
      : path_("/v2/models/" + address.model), client_({address.host, address.port}, {}) {}

  Status open(const Network& network, Milliseconds timeout) override {
    const answer::Task task = answer::task_of(network.reader, network.outputs);
    if (task == answer::Task::tensors || task == answer::Task::semantic) {
      return Error{ErrorKind::unsupported,
                   fmt::format("results of the task {} cannot be tested", to_string(task))};
    }
    HYPS_TRY(const http::Reply reply,
             client_.call({.target = path_, .max_reply_bytes = 1U << 20U, .timeout = timeout}));
    if (reply.status == 404) {
      return invalid("it has no " + path_ + "; append /v2/models/NAME to the address");
    }
    if (reply.status != 200) return refusal_in(reply);
    try {
      // Some servers do not describe their inputs.
      const Json metadata = parse_json(reply.text);
      const Json input = metadata.value("/inputs/0"_json_pointer, Json::object());
      input_name_ = input.value("name", network.formats.front().input.name);
      datatype_ = input.value("datatype", "");
      wanted_outputs_ = binary_outputs_in(metadata);
    } catch (const Json::exception&) {
      return Error{ErrorKind::corrupt, "it does not speak KServe v2"};
    }
    is_binary_.reset();
    return {};
  }

  Result<ImageResult> infer(const Network& network, const image::Prepared& input,
                            Milliseconds timeout) override {
    if (!datatype_.empty() && !can_hold(datatype_, input.tensor.type)) {
      return invalid("it takes " + printable(datatype_));
    }
    bool is_binary = is_binary_.value_or(true);
    HYPS_TRY(http::Reply reply, post(network, input.tensor, is_binary, timeout));
    if (reply.status != 200 && !is_binary_) {
      is_binary = false;  // Binary tensors are an extension of the protocol.
      HYPS_TRY(reply, post(network, input.tensor, is_binary, timeout));
    }
    if (reply.status != 200) return refusal_in(reply);
    is_binary_ = is_binary;
    std::size_t json_bytes = reply.text.size();
    const std::string& length = reply.headers["inference-header-content-length"];
    std::from_chars(length.data(), length.data() + length.size(), json_bytes);
    replies_in_json_ = json_bytes == reply.text.size();
    HYPS_TRY(const auto tensors, read_kserve_reply(reply.text, json_bytes, network.outputs));
    return answer::postprocess(network.outputs, tensors, network.reader, worker::kTopLabels,
                               input.placement);
  }

  [[nodiscard]] std::string advice() const override {
    return replies_in_json_ ? "it replies in JSON, which costs its host much CPU time; use a "
                              "server with binary tensors"
                            : "";
  }

 private:
  Result<http::Reply> post(const Network& network, const cnn::Tensor& tensor, bool is_binary,
                           Milliseconds timeout) {
    constexpr std::int64_t kMaxTextPerByte = 7;
    std::int64_t max_bytes = 1 << 20;
    for (const cnn::Value& output : network.outputs) max_bytes += kMaxTextPerByte * output.bytes();
    const bool is_half = datatype_ == kHalfDatatype;
    const Blob data = is_half && is_binary ? to_halves(tensor.f32()) : tensor.data;
    const std::string head = fmt::format(R"({{"inputs":[{{"name":{},"shape":{},"datatype":"{}",)",
                                         dump(Json(input_name_)), dump(Json(tensor.shape)),
                                         is_half ? kHalfDatatype : datatype_of(tensor.type));
    const std::string json =
        is_binary ? head + fmt::format(R"("parameters":{{"binary_data_size":{}}}}}],{})"
                                       R"("parameters":{{"binary_data_output":true}}}})",
                                       data.size(), wanted_outputs_)
                  : head + R"("data":)" + list_text(tensor) + "}]}";
    http::Client::Call call{.method = http::Client::Method::post,
                            .target = path_ + "/infer",
                            .headers = {"Content-Type: application/json"},
                            .body = {json},
                            .max_reply_bytes = static_cast<std::uint64_t>(max_bytes),
                            .timeout = timeout};
    if (is_binary) {
      call.headers = {"Content-Type: application/octet-stream",
                      fmt::format("Inference-Header-Content-Length: {}", json.size())};
      call.body.push_back(data.text());
    }
    return client_.call(call);
  }

  const std::string path_;
  http::Client client_;
  std::string input_name_;
  std::string datatype_;
  std::string wanted_outputs_;
  std::atomic<bool> replies_in_json_ = false;
  std::optional<bool> is_binary_;  // It is unknown until a request succeeds.
};

}  // namespace

Result<std::vector<cnn::Tensor>> read_kserve_reply(std::string_view body, std::size_t json_bytes,
                                                   const std::vector<cnn::Value>& outputs) {
  try {
    const Json reply = parse_json(body.substr(0, json_bytes));
    return tensors_in(reply.at("outputs"), body.substr(std::min(json_bytes, body.size())), outputs);
  } catch (const Json::exception&) {
    return Error{ErrorKind::corrupt, "its reply is malformed, or lacks one of the model's outputs"};
  }
}

std::unique_ptr<Server> make_kserve_server(const protocol::ServerAddress& address) {
  return std::make_unique<KserveServer>(address);
}

}  // namespace hyps::accelerators
