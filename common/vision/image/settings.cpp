// Preprocess from and to YAML. Each key is one row of a table: how it is read, how it is written.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cmath>
#include <functional>

#include "common/base/enum_names.hpp"
#include "common/vision/image/image.hpp"
#include "common/vision/image/kinds.hpp"
#include "common/vision/image/yaml.hpp"

namespace hyps::image {
namespace {

constexpr int kMaxSize = 8192;

Status read_resize(const std::string& key, const YAML::Node& node, Preprocess& out) {
  HYPS_TRY(const std::string word,
           choice(key, node, {"shorter_side", "stretch", "none", "letterbox"}));
  out.resize = word == "none"        ? Preprocess::Resize::none
               : word == "stretch"   ? Preprocess::Resize::stretch
               : word == "letterbox" ? Preprocess::Resize::letterbox
                                     : Preprocess::Resize::shorter_side;
  return {};
}

auto integer_reader(auto Preprocess::*member, int least, int most) {
  return [=](const std::string& key, const YAML::Node& node, Preprocess& out) -> Status {
    int value = -1;
    if (!YAML::convert<int>::decode(node, value) || value < least || value > most) {
      return wrong(key, node, fmt::format("a whole number from {} to {}", least, most));
    }
    out.*member = value;
    return {};
  };
}

Status read_filter(const std::string& key, const YAML::Node& node, Preprocess& out) {
  constexpr auto kNames = enum_names(Preprocess::Filter());
  HYPS_TRY(const std::string word, choice(key, node, {kNames.begin(), kNames.end()}));
  out.filter = enum_named<Preprocess::Filter>(word);
  return {};
}

Status read_channels(const std::string& key, const YAML::Node& node, Preprocess& out) {
  HYPS_TRY(const std::string word, choice(key, node, {"rgb", "bgr", "gray"}));
  out.bgr = word == "bgr";
  out.gray = word == "gray";
  return {};
}

Status read_scale(const std::string& key, const YAML::Node& node, Preprocess& out) {
  const auto value = number(node);
  if (!value) return wrong(key, node, "a number or a fraction such as 1/255");
  out.scale = *value;
  return {};
}

Status read_mean(const std::string& key, const YAML::Node& node, Preprocess& out) {
  const auto values = numbers(node);
  if (!values) return wrong(key, node, "a number or a list of up to three");
  out.mean = *values;
  return {};
}

Status read_deviation(const std::string& key, const YAML::Node& node, Preprocess& out) {
  const auto values = numbers(node);
  const auto is_zero = [](float value) { return value == 0; };
  if (!values || std::any_of(values->begin(), values->end(), is_zero)) {
    return wrong(key, node, "a number or a list of up to three, none of them 0");
  }
  out.deviation = *values;
  return {};
}

Status read_pad(const std::string& key, const YAML::Node& node, Preprocess& out) {
  const auto values = numbers(node);
  const auto is_pixel = [](float value) {
    return value >= 0 && value <= 255 && value == std::floor(value);
  };
  if (!values || !std::all_of(values->begin(), values->end(), is_pixel)) {
    return wrong(key, node, "a whole number from 0 to 255, or a list of three");
  }
  out.pad.assign(values->begin(), values->end());
  return {};
}

Status read_rounding(const std::string& key, const YAML::Node& node, Preprocess& out) {
  HYPS_TRY(const std::string word, choice(key, node, {"nearest", "down", "torchvision"}));
  out.rounding = word == "down"          ? Preprocess::Rounding::down
                 : word == "torchvision" ? Preprocess::Rounding::torchvision
                                         : Preprocess::Rounding::nearest;
  return {};
}

// Kinds are defaults, which common/vision/answer applies before these keys.
Status read_preprocessing(const std::string& key, const YAML::Node& node, Preprocess& out) {
  std::vector<std::string> names = preprocess_kind_names();
  names.emplace_back("unknown");
  HYPS_TRY(const std::string word, choice(key, node, names));
  out.is_known = word != "unknown";
  return {};
}

// The key takes one of `words`, and `on` is the one that sets the flag.
auto flag_reader(bool Preprocess::*flag, const std::vector<std::string>& words, const char* on) {
  return [=](const std::string& key, const YAML::Node& node, Preprocess& out) -> Status {
    HYPS_TRY(const std::string word, choice(key, node, words));
    out.*flag = word == on;
    return {};
  };
}

struct Key {
  const char* name;
  std::function<Status(const std::string&, const YAML::Node&, Preprocess&)> read;
};

Status read_entry(const YAML::Node& name, const YAML::Node& value, Preprocess& out) {
  static const Key keys[] = {
      {"resize", read_resize},
      {"size", integer_reader(&Preprocess::size, 0, kMaxSize)},
      {"max_size", integer_reader(&Preprocess::max_size, 0, kMaxSize)},
      {"filter", read_filter},
      {"bits", integer_reader(&Preprocess::bits, 8, 16)},
      {"center_crop", flag_reader(&Preprocess::center_crop, {"true", "false"}, "true")},
      {"channels", read_channels},
      {"scale", read_scale},
      {"mean", read_mean},
      {"deviation", read_deviation},
      {"layout", flag_reader(&Preprocess::channels_last, {"nchw", "nhwc"}, "nhwc")},
      {"pad", read_pad},
      {"place", flag_reader(&Preprocess::in_corner, {"middle", "corner"}, "corner")},
      {"orientation", flag_reader(&Preprocess::upright, {"exif", "ignore"}, "exif")},
      {"rounding", read_rounding},
      {"jpeg", flag_reader(&Preprocess::scales_jpeg, {"full", "scaled"}, "scaled")},
      {"preprocessing", read_preprocessing},
  };
  const std::string key = name.IsScalar() ? name.Scalar() : "";
  std::vector<std::string> known;
  for (const Key& each : keys) {
    if (key == each.name) return each.read(key, value, out);
    known.emplace_back(each.name);
  }
  for (const char* of_answers : kAnswerKeys) {
    if (key == of_answers) return {};
    known.emplace_back(of_answers);
  }
  return Error{ErrorKind::invalid, fmt::format("preprocess line {}: unknown key '{}'; known are {}",
                                               name.Mark().line + 1, key, fmt::join(known, ", "))};
}

// ImageNet's means are those of three colours; a gray picture has none unless they are given.
void take_usual_means(Preprocess& settings) {
  settings.mean = settings.gray ? std::vector<float>{0} : Preprocess{}.mean;
  settings.deviation = settings.gray ? std::vector<float>{1} : Preprocess{}.deviation;
}

Result<Preprocess> read_all(const YAML::Node& root, const Preprocess& usual) {
  Preprocess out = usual;
  if (root.IsNull()) return out;
  if (const YAML::Node channels = root["channels"]; channels.IsDefined()) {
    HYPS_CHECK(read_channels("channels", channels, out));
    if (out.gray != usual.gray) take_usual_means(out);
  }
  for (const auto& entry : root) HYPS_CHECK(read_entry(entry.first, entry.second, out));
  const std::size_t channel_count = out.gray ? 1 : 3;
  for (const auto* list : {&out.mean, &out.deviation}) {
    if (list->size() != 1 && list->size() != channel_count) {
      return Error{ErrorKind::invalid,
                   fmt::format("preprocess: mean and deviation need 1 or {} numbers, not {}",
                               channel_count, list->size())};
    }
  }
  if (out.pad.size() != 1 && out.pad.size() != channel_count) {
    return Error{ErrorKind::invalid, fmt::format("preprocess: pad needs 1 or {} numbers, not {}",
                                                 channel_count, out.pad.size())};
  }
  return out;
}

}  // namespace

Preprocess usual_preprocess(const std::vector<cnn::Value>& inputs) {
  Preprocess usual;
  if (inputs.size() != 1 || inputs[0].shape.size() != 4) return usual;
  const cnn::Shape& shape = inputs[0].shape;
  const auto are_channels = [](std::int64_t extent) { return extent == 1 || extent == 3; };
  usual.channels_last = !are_channels(shape[1]) && are_channels(shape[3]);
  usual.gray = shape[usual.channels_last ? 3 : 1] == 1;
  take_usual_means(usual);
  return usual;
}

Result<Preprocess> parse_preprocess(const std::string& yaml, const Preprocess& usual) {
  return parse_yaml(yaml, [&usual](const YAML::Node& root) { return read_all(root, usual); });
}

bool is_basic(const Preprocess& preprocess) {
  return preprocess.resize != Preprocess::Resize::letterbox && !preprocess.upright &&
         preprocess.rounding == Preprocess::Rounding::nearest;
}

std::string to_yaml(const Preprocess& settings) {
  const bool pads = settings.resize == Preprocess::Resize::letterbox;
  const char* resize = pads                                             ? "letterbox"
                       : settings.resize == Preprocess::Resize::none    ? "none"
                       : settings.resize == Preprocess::Resize::stretch ? "stretch"
                                                                        : "shorter_side";
  const std::string padding =
      pads ? fmt::format("pad: [{}]\nplace: {}\n", fmt::join(settings.pad, ", "),
                         settings.in_corner ? "corner" : "middle")
           : "";
  const std::string turning = settings.upright ? "orientation: exif\n" : "";
  const char* rounding = settings.rounding == Preprocess::Rounding::down ? "rounding: down\n"
                         : settings.rounding == Preprocess::Rounding::torchvision
                             ? "rounding: torchvision\n"
                             : "";
  const std::string size = settings.size ? fmt::format("size: {}\n", *settings.size) : "";
  std::string more = fmt::format("filter: {}\n", enum_name(settings.filter));
  if (settings.max_size > 0) more += fmt::format("max_size: {}\n", settings.max_size);
  if (settings.bits > 0) more += fmt::format("bits: {}\n", settings.bits);
  if (!settings.is_known) more += "preprocessing: unknown\n";
  return fmt::format(
      "resize: {}\n{}center_crop: {}\nchannels: {}\nscale: {}\nmean: [{}]\n"
      "deviation: [{}]\nlayout: {}\n{}{}{}{}{}",
      resize, size, settings.center_crop,
      settings.gray  ? "gray"
      : settings.bgr ? "bgr"
                     : "rgb",
      settings.scale, fmt::join(settings.mean, ", "), fmt::join(settings.deviation, ", "),
      settings.channels_last ? "nhwc" : "nchw", padding, turning, rounding,
      settings.scales_jpeg ? "jpeg: scaled\n" : "", more);
}

}  // namespace hyps::image
