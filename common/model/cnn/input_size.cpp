#include "common/model/cnn/input_size.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <optional>
#include <set>
#include <span>
#include <utility>

#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/operator.hpp"

namespace hyps::cnn {
namespace {

struct Cells {
  std::int64_t rows = 1;
  std::int64_t columns = 1;
  [[nodiscard]] std::int64_t count() const { return rows * columns; }
};

// The feature maps of one stride, before and after the change.
struct Level {
  std::int64_t stride = 1;
  Cells before;
  Cells after;
};
using Levels = std::vector<Level>;

// Appends a + b * column + c * row for the new cells. Returns false unless that rule gives `values`
// for the old cells, in steps of a cell or of a pixel.
bool extend_grid(std::span<const float> values, const Level& level, std::vector<float>& extended) {
  const auto [rows, columns] = level.before;
  if ((rows == 1 && level.after.rows > 1) || (columns == 1 && level.after.columns > 1))
    return false;
  const float across = columns > 1 ? values[1] - values[0] : 0;
  const float down = rows > 1 ? values[static_cast<std::size_t>(columns)] - values[0] : 0;
  const auto grid = [&](const Cells& cells) {
    std::vector<float> made;
    for (std::int64_t row = 0; row < cells.rows; ++row) {
      for (std::int64_t column = 0; column < cells.columns; ++column) {
        made.push_back(values[0] + across * static_cast<float>(column) +
                       down * static_cast<float>(row));
      }
    }
    return made;
  };
  const auto is_step = [&](float step) {
    return step == 0 || step == 1 || step == static_cast<float>(level.stride);
  };
  if (!is_step(across) || !is_step(down) || !std::ranges::equal(values, grid(level.before)))
    return false;
  std::ranges::copy(grid(level.after), std::back_inserter(extended));
  return true;
}

// `axis` holds the cells of these levels, one level after another.
std::optional<Tensor> extend_axis(const Tensor& tensor, std::size_t axis, const Levels& levels,
                                  std::int64_t extent) {
  Shape shape = tensor.shape;
  const auto before = static_cast<std::size_t>(std::exchange(shape[axis], extent));
  const auto after = static_cast<std::size_t>(extent);
  const auto inner = static_cast<std::size_t>(
      element_count({shape.begin() + static_cast<std::ptrdiff_t>(axis) + 1, shape.end()}));
  std::vector<float> values(static_cast<std::size_t>(element_count(shape)));
  std::vector<float> line(before);
  for (std::size_t l = 0; l < values.size() / after; ++l) {
    for (std::size_t i = 0; i < before; ++i)
      line[i] = tensor.f32()[(l / inner * before + i) * inner + l % inner];
    std::vector<float> extended;
    std::span<const float> rest = line;
    for (const Level& level : levels) {
      const auto count = static_cast<std::size_t>(level.before.count());
      if (!extend_grid(rest.first(count), level, extended)) return std::nullopt;
      rest = rest.subspan(count);
    }
    for (std::size_t i = 0; i < after; ++i)
      values[(l / inner * after + i) * inner + l % inner] = extended[i];
  }
  return Tensor::floats(shape, std::move(values));
}

class InputResizer {
 public:
  InputResizer(const Graph& original, const Cells& size)
      : original_(original),
        graph_(original),
        before_{original.inputs[0].shape[2], original.inputs[0].shape[3]},
        after_(size) {}

  Result<Graph> run() {
    HYPS_CHECK(find_levels());
    Value& input = graph_.inputs[0];
    input.shape = {input.shape[0], input.shape[1], after_.rows, after_.columns};
    graph_.values = {{input.name, input}};
    for (Node& node : graph_.nodes) {
      const auto is_measured = [&](const std::string& name) {
        return !name.empty() && original_.value(name).measured;
      };
      HYPS_CHECK(check_scalars(node));
      if (std::ranges::none_of(node.outputs, is_measured)) HYPS_CHECK(rewrite(node));
    }
    HYPS_CHECK(infer_shapes(graph_));
    HYPS_CHECK(fold_constants(graph_));
    return std::move(graph_);
  }

 private:
  static bool is_arithmetic(const Node& node) {
    static const std::set<std::string> kOperators{"Add", "Clip", "Div", "Max", "Min", "Mul", "Sub"};
    return kOperators.contains(node.op);
  }

  static Error depends_on_size(const Node& node) {
    return {ErrorKind::unsupported,
            node.op + " '" + node.name + "' depends on the size in an unknown way"};
  }

  Status find_levels() {
    std::set<std::int64_t> strides;
    for (const auto& [name, value] : original_.values) {
      const Shape& shape = value.shape;
      if (shape.size() != 4 || shape[2] < 2 || shape[3] < 2) continue;
      const std::int64_t stride = before_.rows / shape[2];
      const bool is_level =
          shape[2] * stride == before_.rows && shape[3] * stride == before_.columns;
      if (is_level && std::has_single_bit(static_cast<std::uint64_t>(stride)))
        strides.insert(stride);
    }
    const std::int64_t largest = strides.empty() ? 1 : *strides.rbegin();
    if (std::min(after_.rows, after_.columns) < 1 || after_.rows % largest != 0 ||
        after_.columns % largest != 0) {
      return invalid("its height and width must be multiples of " + std::to_string(largest));
    }
    // Flattened maps would keep their shapes, and their grids would go unnoticed.
    if (after_.count() == before_.count() && after_.rows != before_.rows) {
      return Error{ErrorKind::unsupported, "the new size must have another number of pixels"};
    }
    for (const std::int64_t s : strides) {
      levels_.push_back(
          {s, {before_.rows / s, before_.columns / s}, {after_.rows / s, after_.columns / s}});
    }
    return {};
  }

  // Such a constant would scale or clip boxes by the old size.
  [[nodiscard]] Status check_scalars(const Node& node) const {
    const auto is_side = [&](float value) {
      return std::ranges::any_of(
          std::array{before_.rows, before_.columns}, [&](std::int64_t pixels) {
            const auto side = static_cast<float>(pixels);
            return value == side || value == side - 1 || std::abs(value * side - 1) < 1e-6F;
          });
    };
    for (const std::string& name : node.inputs) {
      const auto weight = original_.weights.find(name);
      if (!is_arithmetic(node) || weight == original_.weights.end() ||
          weight->second.type != DType::f32)
        continue;
      const auto values = weight->second.f32();
      if (values.size() <= 4 && std::ranges::any_of(values, is_side)) return depends_on_size(node);
    }
    return {};
  }

  Status rewrite(Node& node) {
    const auto changed = std::ranges::find_if(node.inputs, [&](const std::string& name) {
      return graph_.values.contains(name) &&
             graph_.value(name).shape != original_.value(name).shape;
    });
    const std::string input = changed == node.inputs.end() ? "" : *changed;
    if (!input.empty() && !rewrite_constants(node, input)) return depends_on_size(node);
    HYPS_TRY(std::vector<Value> outputs, find_operator(node.op)->infer(context_of(graph_, node)));
    for (std::size_t i = 0; i < node.outputs.size(); ++i) {
      if (node.outputs[i].empty()) continue;
      outputs.at(i).name = node.outputs[i];
      graph_.values[node.outputs[i]] = std::move(outputs[i]);
      if (!input.empty() && uses_positions(node) && growth_of(node.outputs[i]) != growth_of(input))
        return depends_on_size(node);
    }
    return {};
  }

  // These would still run with positions that were meant for the old size.
  static bool uses_positions(const Node& node) {
    static const std::set<std::string> kOperators{"Expand", "Gather", "Slice", "Split", "Tile"};
    return kOperators.contains(node.op);
  }

  [[nodiscard]] double growth_of(const std::string& name) const {
    return static_cast<double>(element_count(graph_.value(name).shape)) /
           static_cast<double>(element_count(original_.value(name).shape));
  }

  bool rewrite_constants(Node& node, const std::string& input) {
    const Shape& before = original_.value(input).shape;
    const Shape& after = graph_.value(input).shape;
    const Shape& result = original_.value(node.outputs[0]).shape;
    if (node.op == "Reshape") {
      const auto target = reshaped(before, after, result);
      if (target) replace(node, 1, Tensor::integers({std::ssize(*target)}, *target));
      return target.has_value();
    }
    if (node.op == "Resize" && node.inputs.size() > 3 && !node.inputs[3].empty()) {
      if (node.attributes.contains("axes")) return false;
      Shape sizes = result;
      for (std::size_t axis = 0; axis < sizes.size(); ++axis)
        sizes[axis] = result[axis] * after[axis] / before[axis];
      replace(node, 3, Tensor::integers({std::ssize(sizes)}, sizes));
    }
    for (std::size_t i = 0; is_arithmetic(node) && i < node.inputs.size(); ++i) {
      if (graph_.is_weight(node.inputs[i]) && !rewrite_grid(node, i, before, after)) return false;
    }
    return true;
  }

  void replace(Node& node, std::size_t input, Tensor tensor) {
    std::string name = node.name + "/resized";
    while (graph_.is_weight(name) || original_.values.contains(name)) name += '_';
    graph_.weights[name] = std::move(tensor);
    node.inputs[input] = name;
  }

  // A constant operand beside a tensor whose shape changes from `before` to `after`.
  bool rewrite_grid(Node& node, std::size_t input, const Shape& before, const Shape& after) {
    const Tensor original = graph_.weights.at(node.inputs[input]);
    Tensor grid = original;
    for (std::size_t back = 1; back <= std::min(before.size(), grid.shape.size()); ++back) {
      const std::size_t axis = grid.shape.size() - back;
      const std::int64_t extent = after[after.size() - back];
      if (grid.shape[axis] == 1 || grid.shape[axis] == extent) continue;
      const Levels levels = levels_along(grid.shape[axis], extent);
      auto extended = levels.empty() || grid.type != DType::f32
                          ? std::nullopt
                          : extend_axis(grid, axis, levels, extent);
      if (!extended) return false;
      grid = std::move(*extended);
    }
    if (grid.shape != original.shape) replace(node, input, std::move(grid));
    return true;
  }

  // What an axis with these extents holds: a level's rows, its columns, or the cells of several.
  [[nodiscard]] Levels levels_along(std::int64_t before, std::int64_t after) const {
    for (auto first = levels_.begin(); first != levels_.end(); ++first) {
      for (const auto side : {&Cells::rows, &Cells::columns}) {
        if (first->before.*side == before && first->after.*side == after)
          return {{first->stride, {1, before}, {1, after}}};
      }
      std::int64_t old_cells = 0;
      std::int64_t new_cells = 0;
      for (auto last = first; last != levels_.end(); ++last) {
        old_cells += last->before.count();
        new_cells += last->after.count();
        if (old_cells == before && new_cells == after) return {first, last + 1};
      }
    }
    return {};
  }

  // The new target of a Reshape from `before` to `target`. Axes are taken in groups of equal size.
  [[nodiscard]] std::optional<Shape> reshaped(const Shape& before, const Shape& after,
                                              Shape target) const {
    if (element_count(before) == 0) return std::nullopt;
    for (std::size_t i = 0, j = 0; i < before.size();) {
      std::int64_t old_count = before[i];
      std::int64_t new_count = after[i];
      bool changes = before[i] != after[i];
      std::vector<std::int64_t*> group;
      ++i;
      for (std::int64_t made = 1; made != old_count;) {
        if (made > old_count) {
          changes = changes || before[i] != after[i];
          new_count *= after[i];
          old_count *= before[i++];
        } else if (made *= target[j]; target[j++] > 1) {
          group.push_back(&target[j - 1]);
        }
      }
      if (changes && !resize_group(group, new_count)) return std::nullopt;
    }
    return target;
  }

  [[nodiscard]] bool resize_group(const std::vector<std::int64_t*>& axes,
                                  std::int64_t count) const {
    if (axes.size() == 1) *axes[0] = count;
    if (axes.size() != 2) return axes.size() == 1;
    const auto level = std::ranges::find_if(levels_, [&](const Level& one) {
      return one.before.rows == *axes[0] && one.before.columns == *axes[1] &&
             one.after.count() == count;
    });
    if (level == levels_.end()) return false;
    *axes[0] = level->after.rows;
    *axes[1] = level->after.columns;
    return true;
  }

  const Graph& original_;
  Graph graph_;
  const Cells before_;
  const Cells after_;
  Levels levels_;  // by rising stride
};

}  // namespace

Result<Graph> with_input_size(const Graph& graph, std::int64_t height, std::int64_t width) {
  const Value& input = graph.inputs[0];
  if (const std::string fault =
          shape_fault({input.shape[0], input.shape[1], height, width}, input.type);
      !fault.empty()) {
    return invalid(fault);
  }
  return InputResizer(graph, {height, width}).run();
}

}  // namespace hyps::cnn
