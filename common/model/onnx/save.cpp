#include <onnx/onnx_pb.h>

#include <optional>
#include <utility>
#include <vector>

#include "common/base/file.hpp"
#include "common/base/half.hpp"
#include "common/model/cnn/fp16.hpp"
#include "common/model/cnn/round_weights.hpp"
#include "common/model/cnn/weight_scales.hpp"
#include "common/model/onnx/attributes.hpp"
#include "common/model/onnx/external_data.hpp"
#include "common/model/onnx/onnx.hpp"
#include "common/model/onnx/quantised_weights.hpp"
#include "common/model/onnx/tensor_proto.hpp"
#include "common/model/onnx/weights_file.hpp"

namespace hyps::onnx {

namespace {

constexpr int ir_version = 8;  // ONNX 1.10 to 1.12, which brought opset 15 to 17
constexpr std::size_t inline_limit_bytes = 1024;
constexpr std::size_t kMinSeparateBytes = std::size_t{256} << 10U;
constexpr int kMaxSeparateFiles = 500;

// The tensor as operators see it.
cnn::Value computed_value(const cnn::Tensor& tensor) {
  return {"", cnn::computed_type(tensor.type), tensor.shape};
}

// The weights files, each made when the first weight needs it.
class Weights {
 public:
  Weights(std::filesystem::path path, WeightFiles files) : path_(std::move(path)), files_(files) {}

  Status write(const cnn::Tensor& tensor, ::onnx::TensorProto& proto) {
    const bool as_fp16 = proto.data_type() == ::onnx::TensorProto::FLOAT16;
    const auto bytes = static_cast<std::size_t>(computed_value(tensor).bytes() / (as_fp16 ? 2 : 1));
    if (files_ == WeightFiles::separate && bytes >= kMinSeparateBytes &&
        separate_ < kMaxSeparateFiles) {
      const std::filesystem::path path = path_.string() + "." + std::to_string(++separate_);
      set_external_place(proto, {path.filename(), 0, bytes});
      WeightsFile own(path);
      HYPS_CHECK(own.append(tensor, as_fp16));
      return own.finish();
    }
    if (!file_) file_.emplace(path_);
    HYPS_TRY(const std::size_t offset, file_->append(tensor, as_fp16));
    set_external_place(proto, {path_.filename(), offset, bytes});
    return {};
  }
  Status finish() { return file_ ? file_->finish() : Status{}; }

 private:
  std::filesystem::path path_;
  WeightFiles files_;
  int separate_ = 0;
  std::optional<WeightsFile> file_;
};

void write_value(const cnn::Value& value, ::onnx::ValueInfoProto& proto) {
  proto.set_name(value.name);
  auto& type = *proto.mutable_type()->mutable_tensor_type();
  type.set_elem_type(onnx_type_of(value.type));
  type.mutable_shape();  // a scalar has a shape too
  for (const std::int64_t extent : value.shape) {
    type.mutable_shape()->add_dim()->set_dim_value(extent);
  }
}

void write_node(const cnn::Node& node, ::onnx::NodeProto& proto) {
  proto.set_op_type(node.op);
  proto.set_name(node.name);
  for (const std::string& input : node.inputs) proto.add_input(input);
  for (const std::string& output : node.outputs) proto.add_output(output);
  for (const auto& [name, attribute] : node.attributes) {
    write_attribute(name, attribute, *proto.add_attribute());
  }
}

// Whether the tensor is large, and fp16 represents each of its values exactly.
bool fits_fp16(const cnn::Tensor& tensor) {
  const cnn::Value value = computed_value(tensor);
  if (value.type != cnn::DType::f32 || std::cmp_less(value.bytes(), cnn::kMinHalvesBytes))
    return false;
  bool is_exact = true;
  std::vector<std::byte> fp16;
  cnn::for_each_chunk(tensor, [&](std::span<const std::byte> chunk) {
    const std::span values(reinterpret_cast<const float*>(chunk.data()),
                           chunk.size() / sizeof(float));
    fp16.resize(values.size() * kHalfBytes);
    is_exact = is_exact && narrow(values, fp16);
  });
  return is_exact;
}

// Weights under names of their own, each with a Cast to float32 that gives it its name.
class HalfWeights {
 public:
  explicit HalfWeights(const cnn::Graph& graph) : graph_(graph) {}

  Status write(const std::string& name, const cnn::Tensor& tensor, Weights& weights,
               ::onnx::GraphProto& proto) {
    auto& initializer = *proto.add_initializer();
    fill_form(tensor, new_name(), initializer);
    initializer.set_data_type(::onnx::TensorProto::FLOAT16);
    auto& cast = *proto.add_node();
    cast.set_op_type("Cast");
    cast.add_input(initializer.name());
    cast.add_output(name);
    write_attribute("to", std::int64_t{::onnx::TensorProto::FLOAT}, *cast.add_attribute());
    return weights.write(tensor, initializer);
  }

 private:
  std::string new_name() {
    while (true) {
      std::string name = "half_" + std::to_string(count_++);
      if (!graph_.is_weight(name) && !graph_.values.contains(name)) return name;
    }
  }

  const cnn::Graph& graph_;
  int count_ = 0;
};

Status write_initializer(const std::string& name, const cnn::Tensor& tensor, Weights& weights,
                         ::onnx::GraphProto& proto) {
  auto& initializer = *proto.add_initializer();
  const cnn::Value value = computed_value(tensor);
  if (std::cmp_less(value.bytes(), inline_limit_bytes)) {
    fill_inline(cnn::to_fp32(tensor), name, initializer);
    return {};
  }
  fill_form({value.type, value.shape, {}}, name, initializer);
  return weights.write(tensor, initializer);
}

// Writes the 8-bit values, and a DequantizeLinear node that gives the weight its name.
Status write_quantised(const cnn::Graph& graph, const std::string& name,
                       const QuantisedWeight& weight, Weights& weights, ::onnx::GraphProto& proto) {
  cnn::Node node{"DequantizeLinear", "", {}, {name}, {}};
  if (weight.axis) node.attributes["axis"] = *weight.axis;
  for (const cnn::Tensor* operand : {&weight.levels, &weight.scales, &weight.zero_points}) {
    std::string input = "quantised_" + std::to_string(proto.initializer_size());
    while (graph.is_weight(input) || graph.values.contains(input)) input += '_';
    HYPS_CHECK(write_initializer(input, *operand, weights, proto));
    node.inputs.push_back(input);
  }
  write_node(node, *proto.add_node());
  return {};
}

Status write_weights(const cnn::Graph& graph, Precision precision,
                     const std::set<std::string>& rounded, Weights& weights,
                     ::onnx::GraphProto& proto) {
  HalfWeights half_weights(graph);
  for (const auto& [name, tensor] : graph.weights) {
    if (cnn::is_scales_name(name)) continue;
    const cnn::Tensor* scales = cnn::find_scales(graph, name);
    if (const auto quantised =
            scales == nullptr ? std::nullopt : quantise_weight(tensor, *scales)) {
      HYPS_CHECK(write_quantised(graph, name, *quantised, weights, proto));
      continue;
    }
    if (rounded.contains(name) || (precision == Precision::half && fits_fp16(tensor))) {
      HYPS_CHECK(half_weights.write(name, tensor, weights, proto));
      continue;
    }
    HYPS_CHECK(write_initializer(name, tensor, weights, proto));
  }
  return weights.finish();
}

Status check_weights_name(const std::string& name) {
  if (!name.empty() && name != "." && name != ".." && name.find('/') == std::string::npos) {
    return {};
  }
  return Error{ErrorKind::invalid, "'" + name + "' is not a valid name for a weights file"};
}

Status save_model(const cnn::Graph& graph, const std::filesystem::path& file,
                  const std::string& weights_name, Precision precision, WeightFiles files,
                  const std::set<std::string>& rounded) {
  HYPS_CHECK(check_weights_name(weights_name));
  ::onnx::ModelProto model;
  model.set_ir_version(ir_version);
  model.set_producer_name("hyps");
  auto& import = *model.add_opset_import();
  import.set_domain("");
  import.set_version(graph.opset);
  auto& proto = *model.mutable_graph();
  proto.set_name(graph.name.empty() ? "model" : graph.name);
  for (const cnn::Value& input : graph.inputs) write_value(input, *proto.add_input());
  for (const cnn::Value& output : graph.outputs) write_value(output, *proto.add_output());
  Weights weights(file.parent_path() / weights_name, files);
  HYPS_CHECK(write_weights(graph, precision, rounded, weights, proto));
  for (const cnn::Node& node : graph.nodes) write_node(node, *proto.add_node());
  std::string bytes;
  if (!model.SerializeToString(&bytes)) {
    return Error{ErrorKind::unsupported, file.string() +
                                             ": the graph without its large weights "
                                             "exceeds 2 GB"};
  }
  return write_file(file, bytes);
}

}  // namespace

Status save(const cnn::Graph& graph, const std::filesystem::path& file,
            const std::string& weights_name, Precision precision, WeightFiles files) {
  return save_model(graph, file, weights_name, precision, files, {});
}

Status save_rounded(cnn::Graph graph, const std::filesystem::path& file) {
  HYPS_TRY(const auto rounded, cnn::prepare_rounding(graph));
  return save_model(graph, file, "weights.bin", Precision::half, WeightFiles::one, rounded);
}

}  // namespace hyps::onnx
