#include "common/vision/answer/table.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "common/vision/answer/families.hpp"

namespace hyps::answer {
namespace {

using Values = std::vector<cnn::Value>;

// One output as a table. It has no columns if the shape does not fit the axes.
struct View {
  std::int64_t cells = 0;
  std::int64_t grid_width = 0;
  Field all = {};
};

// 1 x AC x H x W, 1 x H x W x AC or 1 x A x H x W x C, for A anchors and C columns.
View grid_view(Axes axes, const cnn::Shape& shape, std::int64_t anchors) {
  if (shape.size() < 4 || shape.size() > 5 || shape[0] != 1 || cnn::element_count(shape) == 0)
    return {};
  const std::int64_t plane = shape[2] * shape[3];
  if (shape.size() == 5) {
    if (shape[1] != anchors) return {};
    return {plane,
            shape[3],
            {.width = shape[4],
             .cell_step = shape[4],
             .anchor_step = plane * shape[4],
             .column_step = 1}};
  }
  const bool channels_last =
      axes == Axes::grid_channels_last ||
      (shape[3] % anchors == 0 && shape[1] == shape[2] && shape[3] != shape[2]);
  const std::int64_t channels = shape[channels_last ? 3 : 1];
  const std::int64_t width = channels % anchors == 0 ? channels / anchors : 0;
  if (channels_last) {
    return {shape[1] * shape[2],
            shape[2],
            {.width = width, .cell_step = channels, .anchor_step = width, .column_step = 1}};
  }
  return {plane,
          shape[3],
          {.width = width, .cell_step = 1, .anchor_step = width * plane, .column_step = plane}};
}

View view_of(Axes axes, const cnn::Shape& shape, std::int64_t anchors) {
  if (axes >= Axes::grid) return grid_view(axes, shape, anchors);
  if (shape.size() < 2) return {};
  const std::int64_t leading = cnn::element_count({shape.begin(), shape.end() - 1});
  const std::int64_t last = shape.back();
  if (axes == Axes::boxes_last || (axes == Axes::either && leading <= last)) {
    return {last, 0, {.width = leading, .cell_step = 1, .column_step = last}};
  }
  return {leading, 0, {.width = last, .cell_step = last, .column_step = 1}};
}

std::int64_t extra_width(const Detector& detector, const Values& outputs) {
  if (detector.task == Task::obb) return 1;
  if (detector.task != Task::segment)
    return std::int64_t{detector.keypoints.count} * detector.keypoints.values;
  if (outputs.size() != 2 || outputs[1].type != cnn::DType::f32) return 0;
  const cnn::Shape& prototypes = outputs[1].shape;
  const bool fits =
      prototypes.size() == 4 && prototypes[0] == 1 && cnn::element_count(prototypes) > 0;
  return fits ? prototypes[1] : 0;
}

// Locates a layout's columns in the outputs of one level at a time.
class Binder {
 public:
  Binder(const Layout& layout, const Values& outputs, std::int64_t anchors, std::int64_t extra)
      : layout_(layout), outputs_(outputs), anchors_(anchors), extra_(extra) {}

  [[nodiscard]] std::optional<Level> bind(const std::vector<std::size_t>& indices) const {
    const auto level = indices.size() == 1 ? bind_joined(indices[0]) : bind_separate(indices);
    const std::int64_t min_scores = layout_.background == Background::none ? 1 : 2;
    if (!level || (layout_.has(Column::scores) && (*level)[Column::scores].width < min_scores))
      return std::nullopt;
    return level;
  }

  // For example, "rows of 4 + 1 + classes values".
  [[nodiscard]] std::string describe() const {
    std::vector<std::string> widths;
    widths.reserve(layout_.columns.size());
    for (const Column column : layout_.columns) {
      widths.push_back(column == Column::scores ? "classes" : std::to_string(width_of(column)));
    }
    return fmt::format(
        "float32 {} of {} values",
        layout_.axes >= Axes::grid ? fmt::format("grids with {} rows per cell", anchors_) : "rows",
        fmt::join(widths, " + "));
  }

 private:
  // The scores take the columns that remain.
  [[nodiscard]] std::int64_t width_of(Column column) const {
    if (column == Column::box) return uses_distances(layout_.box) ? 4 * layout_.bins : 4;
    return column == Column::extra ? extra_ : column == Column::scores ? 0 : 1;
  }

  [[nodiscard]] std::optional<Level> bind_joined(std::size_t index) const {
    const cnn::Value& output = outputs_[index];
    const View view = view_of(layout_.axes, output.shape, anchors_);
    std::int64_t rest = view.all.width;
    for (const Column column : layout_.columns) rest -= width_of(column);
    const bool is_batch =
        output.shape.size() > 3 || (output.shape.size() == 3 && output.shape[0] != 1);
    const bool fits = layout_.has(Column::scores) ? !is_batch || view.grid_width > 0 : rest == 0;
    if (output.type != cnn::DType::f32 || !fits) return std::nullopt;
    Level level{view.cells, anchors_, view.grid_width, true};
    Field field = view.all;
    field.output = index;
    for (const Column column : layout_.columns) {
      field.width = column == Column::scores ? rest : width_of(column);
      level[column] = field;
      field.offset += field.width * field.column_step;
    }
    return level;
  }

  // An output that is named for several columns has them side by side, and nothing else.
  [[nodiscard]] Field shared_field(Field all, const std::vector<std::size_t>& indices,
                                   std::size_t column) const {
    std::int64_t width = 0;
    for (std::size_t i = 0; i < indices.size(); ++i) {
      if (i == column) all.offset = width * all.column_step;
      if (indices[i] == indices[column]) width += width_of(layout_.columns[i]);
    }
    all.width = width == all.width ? width_of(layout_.columns[column]) : 0;
    return all;
  }

  [[nodiscard]] std::optional<Level> bind_separate(const std::vector<std::size_t>& indices) const {
    const auto& columns = layout_.columns;
    if (indices.size() != columns.size()) return std::nullopt;
    const auto box =
        static_cast<std::size_t>(std::ranges::find(columns, Column::box) - columns.begin());
    const View boxes = view_of(layout_.axes, outputs_[indices[box]].shape, anchors_);
    Level level{boxes.cells, anchors_, boxes.grid_width};
    for (std::size_t i = 0; i < indices.size(); ++i) {
      const Column column = columns[i];
      const cnn::Value& output = outputs_[indices[i]];
      View view = view_of(layout_.axes, output.shape, anchors_);
      if (std::ranges::count(indices, indices[i]) > 1) {
        view.all = shared_field(view.all, indices, i);
      } else if (width_of(column) == 1 && level.grid_width == 0) {
        view = {cnn::element_count(output.shape), 0, {.width = 1, .cell_step = 1}};
      }
      const std::int64_t width = view.all.width;
      const bool has_bins =
          column == Column::box && uses_distances(layout_.box) && width > 0 && width % 4 == 0;
      const bool may_be_integer = column == Column::score || column == Column::class_id;
      if ((column != Column::scores && !has_bins && width != width_of(column)) ||
          view.cells != level.cells || view.grid_width != level.grid_width ||
          (output.type != cnn::DType::f32 && !may_be_integer)) {
        return std::nullopt;
      }
      level[column] = view.all;
      level[column].output = indices[i];
    }
    return level;
  }

  const Layout& layout_;
  const Values& outputs_;
  std::int64_t anchors_;
  std::int64_t extra_;
};

Error misfit(const Detector& detector, const std::string& wanted, const Values& outputs) {
  std::vector<std::string> found;
  found.reserve(outputs.size());
  for (const cnn::Value& output : outputs) {
    found.push_back(fmt::format("'{}' ({} {})", output.name, cnn::to_string(output.type),
                                cnn::to_string(output.shape)));
  }
  return invalid(fmt::format("detector '{}' needs {}, but this model gives {}. {}",
                             to_string(detector.family), wanted, fmt::join(found, ", "),
                             kSearchAdvice));
}

// Refuses combinations of choices that have no meaning.
Status check_choices(const Detector& detector, const Layout& layout) {
  const bool needs_keypoints =
      detector.task == Task::pose || (detector.task == Task::detect && layout.has(Column::extra));
  if (needs_keypoints && !detector.keypoints.is_valid()) {
    return invalid("keypoints need 'task: pose' and their shape, as in 'keypoints: [17, 3]'");
  }
  if (!is_absolute(layout.box) && detector.task == Task::obb) {
    return invalid(
        "angles cannot be decoded with this kind of box; export the model with its box decoding");
  }
  if (uses_anchors(layout.box) && layout.axes < Axes::grid && detector.anchors.empty()) {
    return invalid("this kind of box needs the model's 'anchors'; set them, or another 'box'");
  }
  if (!detector.layout.per_cell.empty() &&
      (layout.axes >= Axes::grid || uses_anchors(layout.box) || uses_priors(layout.box))) {
    return invalid(
        "'per_cell' is for rows without anchors or priors; remove it, or set another 'box'");
  }
  if (layout.activation == Activation::softmax && !layout.has(Column::scores)) {
    return invalid("a softmax needs 'scores' among the columns; set another 'activation'");
  }
  return {};
}

}  // namespace

Result<Table> table_of(const Detector& detector, const Values& outputs) {
  Table table{layout_of(detector, outputs), {}};
  Layout& layout = table.layout;
  if (detector.task != Task::detect && !layout.has(Column::extra))
    layout.columns.push_back(Column::extra);
  HYPS_CHECK(check_choices(detector, layout));
  const std::int64_t extra = extra_width(detector, outputs);
  if (detector.task == Task::segment && extra == 0) {
    return misfit(detector, "float32 boxes and mask prototypes", outputs);
  }
  const Selection selection = selection_of(detector, outputs);
  if (selection.empty())
    return misfit(detector, "other outputs, or their names in the key 'outputs'", outputs);
  // Without the shape of a grid, each anchor has its own rows.
  const bool has_anchor_axis = uses_anchors(layout.box) && layout.axes >= Axes::grid;
  if (uses_anchors(layout.box) && !has_anchor_axis && outputs[selection[0][0]].shape.size() > 3)
    return invalid("these outputs have the shape of grids; set 'axes: grid' or another 'box'");
  const std::size_t anchors = has_anchor_axis ? detector.anchors.size() : selection.size();
  if (anchors == 0 || anchors % selection.size() != 0) {
    return misfit(detector, "the same number of 'anchors' for each grid", outputs);
  }
  const Binder binder(layout, outputs, static_cast<std::int64_t>(anchors / selection.size()),
                      extra);
  for (const auto& indices : selection) {
    const auto level = binder.bind(indices);
    if (!level || (!table.levels.empty() &&
                   (*level)[Column::scores].width != table.levels[0][Column::scores].width)) {
      return misfit(detector, binder.describe(), outputs);
    }
    table.levels.push_back(*level);
  }
  std::ranges::stable_sort(table.levels, std::greater<>(), &Level::cells);
  return table;
}

Result<std::optional<std::int64_t>> classes_of(const Detector& detector, const Values& outputs) {
  HYPS_TRY(const Table table, table_of(detector, outputs));
  if (!table.layout.has(Column::scores)) return std::optional<std::int64_t>();
  // A background in first place has a class number and a label, and one in last place has neither.
  return {table.levels[0][Column::scores].width -
          (table.layout.background == Background::last ? 1 : 0)};
}

}  // namespace hyps::answer
