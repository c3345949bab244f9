#include "common/vision/answer/families.hpp"

#include <algorithm>

namespace hyps::answer {
namespace {

using Values = std::vector<cnn::Value>;
using Fit = image::Preprocess::Resize;

enum class Range { zero_to_one, zero_to_255, minus_one_to_one, imagenet, caffe };

struct Pixels {
  Fit resize = Fit::letterbox;
  Range range = Range::zero_to_one;
  bool bgr = false;
  bool in_corner = false;
  std::uint8_t pad = 114;
  image::Preprocess::Filter filter = image::Preprocess::Filter::opencv;
};

struct Preset {
  Family family;
  const char* name;
  Release since;
  Selection (*select)(const Values&);
  Layout layout;
  Pixels pixels = {};
  bool fractions = false;
  float iou = Detector().iou;
};

const std::vector<Preset>& presets() {
  using enum Column;
  using enum BoxCoding;
  using enum Family;
  using enum Release;
  const std::vector with_objectness{box, objectness, scores};
  constexpr Pixels kStretched{Fit::stretch};
  constexpr auto kPillow = image::Preprocess::Filter::bilinear;
  constexpr Pixels kImageNet{.resize = Fit::stretch, .range = Range::imagenet, .filter = kPillow};
  constexpr Pixels kImageNetBgr{Fit::stretch, Range::imagenet, true};
  constexpr Pixels kBytesInCorner{Fit::letterbox, Range::zero_to_255, true, true};
  const auto grids = [&](BoxCoding coding, Activation activation) {
    return Layout{
        .axes = Axes::grid, .columns = with_objectness, .box = coding, .activation = activation};
  };
  // clang-format off
  static const std::vector<Preset> kPresets{
    {yolov2, "yolov2", v0_2, select_each, grids(anchors_in_cells, Activation::softmax), kStretched},
    {yolov3, "yolov3", v0_2, select_each, grids(anchors_exp, Activation::sigmoid), {.pad = 127}},
    {yolov5, "yolov5", v0_2, select_only, {.columns = with_objectness}},
    {yolov8, "yolov8", v0_2, select_only, {.axes = Axes::either}},
    {yolox, "yolox", v0_2, select_only, {.columns = with_objectness, .box = cell_offsets},
     kBytesInCorner},
    {ssd, "ssd", v0_2, select_ssd, {.box = corners, .background = Background::first},
     {Fit::stretch, Range::minus_one_to_one}, true},
    {finished, "finished", v0_2, select_finished,
     {.columns = {box, score, class_id}, .box = corners}},
    {rtdetr, "rtdetr", v0_3, select_rtdetr,
     {.activation = Activation::sigmoid, .per_box = PerBox::all}, {.filter = kPillow}, true, 1},
    {detr, "detr", v0_3, select_queries,
     {.activation = Activation::softmax, .background = Background::last},
     {Fit::stretch, Range::imagenet, false, false, /*pad=*/0, kPillow}, true, 1},
    {yunet, "yunet", v0_3, select_yunet,
     {.columns = {scores, objectness, box, extra}, .box = cell_offsets,
      .objectness = Objectness::geometric_mean}, kBytesInCorner, false, 0.3F},
    {yolov5_grids, "yolov5_grids", v0_4, select_each, grids(anchors_squared, Activation::sigmoid)},
    {yolov7_grids, "yolov7_grids", v0_4, select_each, grids(anchors_squared, Activation::sigmoid)},
    {yolov8_grids, "yolov8_grids", v0_4, select_each,
     {.axes = Axes::grid, .box = distances, .activation = Activation::sigmoid, .bins = 16}},
    {rfdetr, "rfdetr", v0_4, select_rfdetr,
     {.activation = Activation::sigmoid, .per_box = PerBox::all}, kImageNet, true, 1},
    {nanodet, "nanodet", v0_4, select_nanodet,
     {.columns = {scores, box}, .box = distances, .bins = 8}, kImageNetBgr},
    {nanodet_plus, "nanodet_plus", v0_4, select_only,
     {.columns = {scores, box}, .box = distances_from_corner, .bins = 8}, kImageNetBgr},
    {ssd_priors, "ssd_priors", v0_4, select_ssd,
     {.box = prior_offsets, .background = Background::first,
      .priors = {{10, 16, 24}, {32, 48}, {64, 96}, {128, 192, 256}}},
     {Fit::stretch, Range::minus_one_to_one}},
    {yolov5_rows, "yolov5_rows", v0_5, select_each,
     {.columns = with_objectness, .box = anchors_squared, .activation = Activation::sigmoid}},
    {retinaface, "retinaface", v0_5, select_retinaface,
     {.box = unclipped_prior_offsets, .background = Background::first,
      .priors = {{16, 32}, {64, 128}, {256, 512}}},
     {Fit::letterbox, Range::caffe, true, true}},
    {scrfd, "scrfd", v0_5, select_scrfd, {.box = distances_from_corner, .per_cell = {2}},
     {Fit::letterbox, Range::minus_one_to_one, false, true, 0}},
    {blazeface, "blazeface", v0_5, select_blazeface,
     {.columns = {box, extra, score}, .box = pixel_offsets, .activation = Activation::sigmoid,
      .per_cell = {2, 6}},
     {Fit::letterbox, Range::minus_one_to_one, false, false, 0}, false, 0.3F},
  };
  // clang-format on
  return kPresets;
}

const Preset& preset_of(Family family) {
  return *std::ranges::find(presets(), family, &Preset::family);
}

// The anchors that each family was trained with on COCO, and YOLOv2's on VOC.
std::vector<Anchor> usual_anchors(Family family, const Values& outputs) {
  if (family == Family::yolov2) {
    constexpr std::int64_t kCocoChannels = 425;
    if (outputs.empty() || outputs[0].shape.size() != 4 ||
        std::max(outputs[0].shape[1], outputs[0].shape[3]) != kCocoChannels) {
      return {{1.08F, 1.19F}, {3.42F, 4.41F}, {6.63F, 11.38F}, {9.42F, 5.11F}, {16.62F, 10.52F}};
    }
    return {{0.57273F, 0.677385F},
            {1.87446F, 2.06253F},
            {3.33843F, 5.47434F},
            {7.88282F, 3.52778F},
            {9.77052F, 9.16828F}};
  }
  if (!uses_anchors(preset_of(family).layout.box)) return {};
  if (outputs.size() == 2) return {{10, 14}, {23, 27}, {37, 58}, {81, 82}, {135, 169}, {344, 319}};
  if (outputs.size() != 3 && (family != Family::yolov5_rows || outputs.size() != 1)) return {};
  if (family == Family::yolov7_grids) {
    return {{12, 16},  {19, 36},   {40, 28},   {36, 75},  {76, 55},
            {72, 146}, {142, 110}, {192, 243}, {459, 401}};
  }
  return {{10, 13},  {16, 30},  {33, 23},   {30, 61},  {62, 45},
          {59, 119}, {116, 90}, {156, 198}, {373, 326}};
}

Layout completed(Layout layout, const Layout& defaults) {
  const auto fill = [&]<typename Choice>(Choice Layout::*member) {
    if (layout.*member == Choice()) layout.*member = defaults.*member;
  };
  fill(&Layout::axes);
  fill(&Layout::columns);
  fill(&Layout::box);
  fill(&Layout::activation);
  fill(&Layout::background);
  fill(&Layout::objectness);
  fill(&Layout::per_box);
  fill(&Layout::bins);
  fill(&Layout::strides);
  fill(&Layout::priors);
  fill(&Layout::per_cell);
  return layout;
}

// Some families have several forms, which differ in their outputs.
Layout family_layout(const Detector& detector, const Values& outputs,
                     const std::vector<std::size_t>& level) {
  using enum Column;
  Layout layout = preset_of(detector.family).layout;
  if (detector.family == Family::rtdetr && level.size() == 1) return {};
  if ((detector.family == Family::retinaface || detector.family == Family::scrfd) &&
      level.size() == 3)
    layout.columns = {box, scores, extra};
  if (detector.family != Family::finished || detector.task != Task::detect) return layout;
  if (level.size() == 2) layout.columns = {box, score};
  if (level.size() == 1 && !outputs[level[0]].shape.empty() &&
      outputs[level[0]].shape.back() == 7) {
    const bool is_named = name_contains(outputs[level[0]], {"classid_score_x1y1x2y2"});
    layout.columns = finished_orders(7)[is_named ? 2 : 0];
  }
  return layout;
}

// Before release 0.4.0, settings had a `box` that most families ignored, usually "centre". Stored
// ones must keep their meaning, so those families obey such a `box` only together with `columns`.
bool ignores_old_box(const Detector& detector) {
  using enum Family;
  constexpr std::array kIgnoring{yolov2, yolov3, yolov5, yolov8, yolox, yunet};
  return detector.layout.columns.empty() && std::ranges::count(kIgnoring, detector.family) > 0;
}

}  // namespace

const char* to_string(Family family) { return preset_of(family).name; }

Release first_release_of(Family family) { return preset_of(family).since; }

std::vector<Family> all_families() {
  std::vector<Family> families;
  for (const Preset& preset : presets()) families.push_back(preset.family);
  return families;
}

std::vector<std::vector<Column>> finished_orders(std::int64_t columns) {
  using enum Column;
  if (columns == 6) return {{box, score, class_id}, {class_id, score, box}, {box, class_id, score}};
  if (columns != 7) return {};
  return {
      {batch, box, class_id, score}, {batch, box, score, class_id}, {batch, class_id, score, box}};
}

Selection selection_of(const Detector& detector, const Values& outputs) {
  if (!detector.layout.outputs.empty()) return select_named(outputs, detector.layout.outputs);
  const bool has_prototypes = detector.task == Task::segment && outputs.size() == 2;
  return has_prototypes ? select_each({outputs[0]}) : preset_of(detector.family).select(outputs);
}

Layout layout_of(const Detector& detector, const Values& outputs) {
  const Selection selection = selection_of(detector, outputs);
  const auto level = selection.empty() ? std::vector<std::size_t>() : selection[0];
  Layout stated = detector.layout;
  const bool is_rtdetr_row =
      detector.family == Family::rtdetr && level.size() == 1 && stated.columns.empty();
  if (is_absolute(stated.box) && (ignores_old_box(detector) || is_rtdetr_row))
    stated.box = BoxCoding::usual;
  return completed(completed(stated, family_layout(detector, outputs, level)),
                   {{},
                    Axes::boxes_first,
                    {Column::box, Column::scores},
                    BoxCoding::centre,
                    Activation::none,
                    Background::none,
                    Objectness::product,
                    PerBox::best,
                    1,
                    {8, 16, 32, 64}});
}

BoxCoding written_box(const Detector& detector) {
  if (detector.layout.box != BoxCoding::usual) return detector.layout.box;
  const BoxCoding usual = preset_of(detector.family).layout.box;
  return usual == BoxCoding::usual || ignores_old_box(detector) ? BoxCoding::centre : usual;
}

bool has_new_layout(const Detector& detector) {
  const Family family = detector.family;
  const Layout& layout = detector.layout;
  const bool has_old_columns = family == Family::finished && layout.has(Column::class_id) &&
                               !layout.has(Column::objectness) && !layout.has(Column::extra);
  const bool had_tasks =
      family == Family::yolov8 || family == Family::finished || family == Family::yunet;
  const Layout old{.columns = has_old_columns ? layout.columns : std::vector<Column>(),
                   .box = is_absolute(layout.box) ? layout.box : BoxCoding::usual};
  return first_release_of(family) > Release::v0_3 || layout != old ||
         (detector.task != Task::detect && !had_tasks);
}

Detector usual_detector(Family family, const Values& outputs) {
  Detector detector;
  detector.family = family;
  detector.fractions = preset_of(family).fractions;
  detector.iou = preset_of(family).iou;
  detector.anchors = usual_anchors(family, outputs);
  if (family == Family::yunet) {
    detector.task = Task::pose;
    detector.keypoints = {5, 2};
    detector.score = 0.6F;
  }
  if (family == Family::retinaface || family == Family::scrfd || family == Family::blazeface) {
    const Selection selection = preset_of(family).select(outputs);
    if (!selection.empty() && selection[0].size() == 3) {
      const std::int64_t values = family == Family::blazeface
                                      ? outputs[selection[0][0]].shape.back() - 4
                                      : outputs[selection[0][2]].shape.back();
      detector.task = Task::pose;
      detector.keypoints = {static_cast<int>(values / 2), 2};
    }
    detector.score = 0.5F;
  }
  const auto is_tensorflow = [](const cnn::Value& output) {
    return output.name.starts_with("detection_boxes");
  };
  if (family == Family::finished && std::ranges::any_of(outputs, is_tensorflow)) {
    detector.layout.box = BoxCoding::rows_first;
    detector.fractions = true;
  }
  return detector;
}

image::Preprocess usual_preprocess(const Detector& detector, const image::Preprocess& of_inputs) {
  const Pixels& pixels = preset_of(detector.family).pixels;
  image::Preprocess usual = of_inputs;
  usual.center_crop = false;
  usual.size = 0;
  usual.resize = detector.fractions && !pixels.in_corner ? Fit::stretch : pixels.resize;
  usual.bgr = pixels.bgr && !usual.gray;
  usual.pad = {pixels.pad};
  usual.filter = pixels.filter;
  usual.in_corner = pixels.in_corner;
  if (pixels.in_corner) usual.rounding = image::Preprocess::Rounding::down;
  if (pixels.range == Range::caffe && !usual.gray) {
    usual.scale = 1;
    usual.mean = {104, 117, 123};
    usual.deviation = {1};
  } else if (pixels.range != Range::imagenet) {
    const bool is_signed = pixels.range == Range::minus_one_to_one;
    if (pixels.range != Range::zero_to_one) usual.scale = 1;
    usual.mean = {is_signed ? 127.0F : 0.0F};
    usual.deviation = {is_signed ? 128.0F : 1.0F};
  } else if (usual.bgr) {
    std::ranges::reverse(usual.mean);
    std::ranges::reverse(usual.deviation);
  }
  return usual;
}

}  // namespace hyps::answer
