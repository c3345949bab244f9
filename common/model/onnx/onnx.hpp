// ONNX files to graphs and back. The only folder that includes ONNX or protobuf.
#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"

namespace hyps::onnx {

// What is said of a model's inputs beside its file.
struct GivenInputs {
  cnn::Shape shape;                          // of the one input that leaves its own open; {}: none
  std::map<std::string, cnn::Shape> shapes;  // by input
  // What is the same in every job: constants of the graph then, and no inputs.
  std::map<std::string, cnn::Tensor> constants;

  [[nodiscard]] bool empty() const { return shape.empty() && shapes.empty() && constants.empty(); }
};

// Asked for the shape of an input that leaves extents open (negative here; no axes at all where it
// has no shape) and that nobody has fixed.
using ShapeOf = std::function<std::optional<cnn::Shape>(const cnn::Value& open)>;

// Which activations of a quantised model are rounded (README.md, "Quantised models").
enum class Rounding { reproducible, all };

// Whether the dynamically quantised products of a model become MatMul, as in releases before 0.5.0,
// or Int8MatMul.
enum class Int8Weights { widened, kept };

// Reads an ONNX model, checks it, infers shapes and folds constants. The file and its external
// weight files are mapped, not read: weights are slices of the mapping and cost no memory until
// they are touched. Errors: invalid (no ONNX file, truncated, a shape that does not fit, a dynamic
// dimension), unsupported (operator, opset or type; names the node and lists what is supported),
// not_found, io. External paths may not leave the model's folder. `given` fixes inputs, or the open
// dimensions of some; an open first dimension that nobody fixes is taken as 1. An answer of
// `shape_of` that does not fit the input is ignored.
Result<cnn::Graph> load(const std::filesystem::path& file, const GivenInputs& given = {},
                        const ShapeOf& shape_of = {}, Rounding rounding = Rounding::reproducible,
                        Int8Weights int8 = Int8Weights::widened);

// As load(), but large fp16 weights of convolutions and matrix products keep their type
// (common/model/cnn/fp16.hpp). Planning, partitioning, save() and the engines accept such a graph.
Result<cnn::Graph> load_keeping_fp16(const std::filesystem::path& file);

// How weights are written. `half`: large ones whose every number is a half (common/base/half.hpp)
// take half the room, as FLOAT16, and a Cast gives them back.
enum class Precision { full, half };

// With `separate`, each large weight has its own file, `<weights_name>.<number>`, whose content
// does not depend on the rest of the graph.
enum class WeightFiles { one, separate };

// Writes `<file>` and, if there are weights, `<file's folder>/<weights_name>` as external data
// (weights of less than 1 KB stay inside the file). onnx.checker accepts the result, unless the
// graph has internal operators.
Status save(const cnn::Graph& graph, const std::filesystem::path& file,
            const std::string& weights_name = "weights.bin", Precision precision = Precision::full,
            WeightFiles files = WeightFiles::one);

// Writes the same files as cnn::round_weights() followed by save() with Precision::half, but rounds
// chunk by chunk while it writes.
Status save_rounded(cnn::Graph graph, const std::filesystem::path& file);

// The names of the external weight files a model refers to, relative to its folder.
Result<std::vector<std::string>> external_files(const std::filesystem::path& file);

// ONNX TensorProto, as in test_data_set folders.
Result<cnn::Tensor> parse_tensor(const Blob& bytes);
std::string to_tensor_proto(const cnn::Tensor& tensor, const std::string& name);

}  // namespace hyps::onnx
