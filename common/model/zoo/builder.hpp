// Builder: layers to nodes with seeded weights. Each call adds a node whose output has the node's
// name, and returns it.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "common/base/random.hpp"
#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"

namespace hyps::zoo {

// A value under construction.
struct Map {
  std::string name;
  std::int64_t channels = 0;
};

struct Conv {
  std::int64_t channels = 0;  // of the output
  std::int64_t kernel = 1;
  std::int64_t stride = 1;
  std::int64_t pad = 0;
  std::int64_t groups = 1;
  bool bias = true;
  std::int64_t dilation = 1;
};

// Of a filter that is longer in one direction: 1x7, 7x1. Padded to keep the size.
struct Oblong {
  std::int64_t channels = 0;
  std::int64_t rows = 1;
  std::int64_t columns = 1;
};

struct Pool {
  std::int64_t kernel = 2;
  std::int64_t stride = 2;
  std::int64_t pad = 0;
  bool ceil = false;
};

enum class Cell { rnn, gru, lstm };

struct Recurrent {
  Cell cell = Cell::lstm;
  std::int64_t units = 0;
  bool bidirectional = false;
};

// Whether a ReLU follows, which halves the variance the weights then make up for.
enum class Gain { relu, linear };

// Weights by their names in PyTorch. Both functions throw if there is none of this shape.
class TrainedWeights {
 public:
  virtual ~TrainedWeights() = default;
  virtual cnn::Tensor get(const std::string& name, const cnn::Shape& shape) = 0;
  // The stored matrix has these rows and columns.
  virtual cnn::Tensor get_transposed(const std::string& name, std::int64_t rows,
                                     std::int64_t columns) = 0;
};

class Builder {
 public:
  // With the input "input", [1,3,rows,side]. It is square by default.
  Builder(std::string name, std::uint64_t seed, std::int64_t side, std::int64_t rows = 0);

  // The layers take their weights from `trained`, which must outlive the builder.
  Builder(std::string name, cnn::Value input, TrainedWeights& trained);

  [[nodiscard]] Map input() const { return {graph_.inputs[0].name, graph_.inputs[0].shape[1]}; }
  Map conv(const std::string& name, const Map& x, const Conv& spec, Gain gain = Gain::relu);
  Map conv(const std::string& name, const Map& x, const Oblong& spec);  // without a bias
  Map conv_transpose(const std::string& name, const Map& x, const Conv& spec);
  Map batch_norm(const std::string& name, const Map& x, float epsilon = 1e-5F);
  Map relu(const std::string& name, const Map& x);
  // The three in a row, the first without a bias.
  Map conv_norm_relu(const std::string& name, const Map& x, Conv spec, float epsilon = 1e-5F);
  Map relu6(const std::string& name, const Map& x);
  Map leaky_relu(const std::string& name, const Map& x, float alpha);
  Map sigmoid(const std::string& name, const Map& x);
  Map max_pool(const std::string& name, const Map& x, const Pool& spec);
  Map average_pool(const std::string& name, const Map& x, const Pool& spec);  // pads count
  Map max_pool_rows(const std::string& name, const Map& x);  // Halves the rows only.
  Map global_average_pool(const std::string& name, const Map& x);
  Map add(const std::string& name, const Map& a, const Map& b);
  Map multiply(const std::string& name, const Map& x,
               const Map& by);  // a factor a channel, or a map
  Map concat(const std::string& name, const std::vector<Map>& maps);
  // The first half of the channels, and the second.
  std::pair<Map, Map> halves(const std::string& name, const Map& x);
  // Channels dealt out to as many hands as there are groups (Zhang et al. 2017, figure 1).
  Map shuffle(const std::string& name, const Map& x, std::int64_t groups, std::int64_t side);
  // [1,C,side,side] → [1,4C,side/2,side/2]: what YOLO9000 calls a passthrough layer.
  Map space_to_depth(const std::string& name, const Map& x, std::int64_t side);
  // `area`: how many positions the map has. [1,C,H,W] → [1,C*H*W]
  Map flatten(const std::string& name, const Map& x, std::int64_t area);
  Map fully_connected(const std::string& name, const Map& x, std::int64_t neurons,
                      Gain gain = Gain::relu);
  // [steps,1,C] → [steps,1,units], or twice the units for both directions.
  Map recurrent(const std::string& name, const Map& x, const Recurrent& spec);
  Map reshape(const std::string& name, const Map& x, const cnn::Shape& shape);
  Map transpose(const std::string& name, const Map& x, const std::vector<std::int64_t>& order);
  Map softmax(const std::string& name, const Map& x);  // over the channels
  Map arg_max(const std::string& name, const Map& x);  // likewise; gives integers

  // Any operator. Its result has the channels of its first input.
  Map apply(const char* op, const std::string& name, const std::vector<Map>& inputs,
            std::map<std::string, cnn::Attribute> attributes = {});
  // A weight, and a given constant. Their last axis counts as the channels.
  Map parameter(const std::string& name, const cnn::Shape& shape);
  Map tensor(const std::string& name, cnn::Tensor values);

  // These layers are for tokens, [1,N,C]. The first makes them from a map.
  Map tokens(const std::string& name, const Map& x);
  Map linear(const std::string& name, const Map& x, std::int64_t neurons, bool has_bias = true);
  Map layer_norm(const std::string& name, const Map& x, float epsilon);
  Map scale(const std::string& name, const Map& x, float factor);
  Map gelu(const std::string& name, const Map& x);
  Map attention(const std::string& name, const Map& queries, const Map& keys, const Map& values,
                std::int64_t heads);
  Map slice(const std::string& name, const Map& x, std::int64_t axis, std::int64_t begin,
            std::int64_t end);

  // For an operator that only this version of ONNX has. Some others then take other inputs.
  void use_opset(int version) { graph_.opset = version; }

  Result<cnn::Graph> finish(const Map& output);
  // It also computes whatever depends only on weights.
  Result<cnn::Graph> finish_folded(const std::vector<Map>& outputs);

 private:
  Map node(cnn::Node node, std::int64_t channels);
  std::string weight(const std::string& name, cnn::Shape shape, float low, float high);
  std::string weight(const std::string& name, cnn::Shape shape, std::int64_t fan_in, Gain gain);
  Map pool(const char* op, const std::string& name, const Map& x, const Pool& spec);
  std::string integers(const std::string& name, const std::vector<std::int64_t>& values);
  std::string constant(const std::string& name, float value);

  cnn::Graph graph_;
  Random random_;  // seeds the generator of each tensor
  TrainedWeights* trained_ = nullptr;
};

}  // namespace hyps::zoo
