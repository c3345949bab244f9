#include "common/model/cnn/adapt.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "common/model/cnn/operator.hpp"

namespace hyps::cnn {
namespace {

constexpr std::size_t kRows = 2;
constexpr std::size_t kColumns = 3;

// The axis of a feature map that lies along this axis of its canvas, and the other way round.
std::size_t counterpart(std::size_t axis, bool is_transposed) {
  return is_transposed && axis >= kRows ? kRows + kColumns - axis : axis;
}

// The target of a Reshape from `planned` to `target`, if its input has the shape `actual` instead.
// An axis of the target follows the input's axes that it consists of.
Shape adapted_target(const Shape& planned, const Shape& actual, Shape target) {
  std::map<std::int64_t, std::int64_t> counts{{1, 1}};  // The elements up to each axis.
  std::int64_t planned_count = 1;
  std::int64_t actual_count = 1;
  for (std::size_t axis = 0; axis < planned.size(); ++axis) {
    planned_count *= planned[axis];
    actual_count *= actual[axis];
    counts[planned_count] = actual_count;
  }
  std::int64_t begin = 1;
  for (std::int64_t& extent : target) {
    const std::int64_t end = begin * extent;
    if (counts.contains(begin) && counts.contains(end)) extent = counts[end] / counts[begin];
    begin = end;
  }
  return target;
}

class Adapter {
 public:
  explicit Adapter(const Graph& planned) : planned_(planned), graph_(planned) {
    graph_.adapts = false;
    graph_.nodes.clear();
    graph_.outputs.clear();
    graph_.values.clear();
  }

  Result<Graph> run(const std::vector<UsedPart>& used) {
    for (std::size_t i = 0; i < used.size(); ++i) HYPS_CHECK(add_input(graph_.inputs[i], used[i]));
    for (const Node& node : planned_.nodes) HYPS_CHECK(add_node(node));
    for (const Value& output : planned_.outputs) HYPS_CHECK(add_output(output));
    if (graph_.outputs.empty()) return std::move(graph_);
    HYPS_CHECK(fold_constants(graph_));
    HYPS_CHECK(infer_shapes(graph_));
    return std::move(graph_);
  }

 private:
  // What stands for a value of the planned graph. A feature map is never transposed here.
  struct Used {
    std::string name;
    bool lies_transposed = false;  // On its canvas.
  };

  [[nodiscard]] const Shape& shape_of(const Used& used) const {
    return graph_.value(used.name).shape;
  }

  // The name says what the constant holds, so equal names have equal values in every adapted graph.
  std::string integers(const Shape& values) {
    std::string name = "#integers " + to_string(values);
    graph_.weights[name] = Tensor::integers({std::ssize(values)}, values);
    return name;
  }

  Status append(Node node) {
    HYPS_TRY(std::vector<Value> outputs, find_operator(node.op)->infer(context_of(graph_, node)));
    for (std::size_t i = 0; i < node.outputs.size(); ++i) {
      outputs.at(i).name = node.outputs[i];
      graph_.values[node.outputs[i]] = std::move(outputs[i]);
    }
    graph_.nodes.push_back(std::move(node));
    return {};
  }

  Result<std::string> transposed(const std::string& value) {
    const std::string name = value + "#transposed";
    HYPS_CHECK(append({"Transpose", name, {value}, {name}, {{"perm", Shape{0, 1, 3, 2}}}}));
    return name;
  }

  Status add_input(const Value& input, const UsedPart& part) {
    graph_.values[input.name] = input;
    if (part.is_empty()) return {};
    Used used{input.name, part.is_transposed};
    if (part.shape != input.shape) {
      used.name += "#used";
      const std::string origin = integers(Shape(part.shape.size(), 0));
      HYPS_CHECK(append(
          {"Slice", used.name, {input.name, origin, integers(part.shape)}, {used.name}, {}}));
    }
    if (part.is_transposed) {
      HYPS_TRY(used.name, transposed(used.name));
    }
    used_[input.name] = std::move(used);
    return {};
  }

  Status add_output(const Value& output) {
    if (graph_.is_weight(output.name)) graph_.outputs.push_back(output);
    if (!used_.contains(output.name)) return {};
    auto [name, lies_transposed] = used_[output.name];
    if (lies_transposed) {
      HYPS_TRY(name, transposed(name));
    }
    const Shape shape = graph_.value(name).shape;
    Shape pads(shape.size(), 0);
    for (std::size_t axis = 0; axis < shape.size(); ++axis)
      pads.push_back(output.shape[axis] - shape[axis]);
    if (std::ranges::any_of(pads, [](std::int64_t pad) { return pad < 0; }) ||
        (lies_transposed && shape == output.shape))
      return invalid("the image's '" + output.name + "' does not fit the planned shape");
    graph_.outputs.push_back(output);
    if (name == output.name) return {};
    if (shape == output.shape) return append({"Identity", output.name, {name}, {output.name}, {}});
    const std::string value = lies_transposed ? "#transposed filler" : "#filler";
    graph_.weights[value] = Tensor::floats({}, {filler(lies_transposed)});
    return append({"Pad", name + "#canvas", {name, integers(pads), value}, {output.name}, {}});
  }

  Status add_node(const Node& planned) {
    Node node = planned;
    const auto is_empty = [&](const std::string& name) {
      return planned_.values.contains(name) && !used_.contains(name);
    };
    if (node.op == "Concat") std::erase_if(node.inputs, is_empty);
    if (node.inputs.empty() || std::ranges::any_of(node.inputs, is_empty)) return {};
    bool lies_transposed = false;
    for (std::string& name : node.inputs) {
      if (!used_.contains(name)) continue;
      lies_transposed |= used_[name].lies_transposed;
      name = used_[name].name;
    }
    const NodeContext context = context_of(planned_, planned);
    if (node.op == "Split") return add_split(context, node.inputs[0], lies_transposed);
    if (node.op == "Reshape") {
      node.inputs[1] = integers(adapted_target(context.shape(0), graph_.value(node.inputs[0]).shape,
                                               context.outputs[0].shape));
      lies_transposed = false;
    } else if (node.op == "Concat" && lies_transposed) {
      const auto axis = static_cast<std::size_t>(context.integer("axis", 0));
      node.attributes["axis"] = static_cast<std::int64_t>(counterpart(axis, true));
    } else if (node.op == "Slice" && lies_transposed && context.has_input(3)) {
      Shape axes;
      for (const std::int64_t axis : context.constants[3]->i64())
        axes.push_back(
            static_cast<std::int64_t>(counterpart(static_cast<std::size_t>(axis), true)));
      node.inputs[3] = integers(axes);
    } else if (has_window(node) && !pad_window(context, lies_transposed, node)) {
      return {};
    }
    return add_computed(std::move(node), lies_transposed);
  }

  Status add_computed(Node node, bool lies_transposed) {
    const std::vector<std::string> outputs = node.outputs;
    for (std::string& name : node.outputs) name += "#used";
    HYPS_CHECK(append(std::move(node)));
    for (const std::string& name : outputs) {
      const Used used{name + "#used", lies_transposed};
      if (element_count(shape_of(used)) > 0) used_[name] = used;
    }
    return {};
  }

  // Unlike a Split, a Slice may reach beyond its input.
  Status add_split(const NodeContext& context, const std::string& input, bool lies_transposed) {
    const auto axis = static_cast<std::size_t>(context.integer("axis", 0));
    const std::string axes =
        integers({static_cast<std::int64_t>(counterpart(axis, lies_transposed))});
    std::int64_t end = 0;
    for (const Value& part : context.outputs) {
      const std::string begin = integers({end});
      end += part.shape[axis];
      HYPS_CHECK(add_computed(
          {"Slice", part.name + "#cut", {input, begin, integers({end}), axes}, {part.name}, {}},
          lies_transposed));
    }
    return {};
  }

  static bool has_window(const Node& node) {
    static const std::set<std::string> kOperators{"AveragePool", "Conv", "DynamicConv",
                                                  "IntegerConv", "MaxPool"};
    return kOperators.contains(node.op);
  }

  // Where the image ends within a tile, that tile must pad it as the whole layer does: by half of
  // the window. Returns false if no window remains.
  bool pad_window(const NodeContext& context, bool lies_transposed, Node& node) const {
    const Shape kernel = node.op.ends_with("Conv")
                             ? Shape{context.shape(1)[kRows], context.shape(1)[kColumns]}
                             : context.integers("kernel_shape");
    const Shape dilations = context.integers("dilations", {1, 1});
    const Shape planned = context.integers("pads", {0, 0, 0, 0});
    const std::int64_t rounds_up = context.integer("ceil_mode", 0);
    Shape pads(4);
    for (std::size_t i = 0; i < 2; ++i) {
      const std::size_t lying = counterpart(kRows + i, lies_transposed);
      const std::int64_t extent = graph_.value(node.inputs[0]).shape[kRows + i];
      const std::int64_t window = (kernel[i] - 1) * dilations[i] + 1;
      const std::int64_t unused = context.shape(0)[lying] - extent;
      pads[i] = planned[lying - kRows];
      pads[i + 2] = std::min(window / 2, planned[lying] + rounds_up + unused);
      if (pads[i] + extent + pads[i + 2] < window) return false;
    }
    node.attributes["pads"] = std::move(pads);
    node.attributes.erase("ceil_mode");
    return true;
  }

  const Graph& planned_;
  Graph graph_;
  std::map<std::string, Used> used_;  // It lacks the values that are empty.
};

}  // namespace

Result<Graph> adapted(const Graph& graph, const std::vector<UsedPart>& used) {
  return Adapter(graph).run(used);
}

}  // namespace hyps::cnn
