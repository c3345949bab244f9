// What a model has found in an image (docs/API.md, "Results").
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "common/vision/types/geometry.hpp"

namespace hyps {

inline constexpr int kMaxDetections = 1000;
using TrackId = std::uint64_t;  // From 1.
// The keys that the codec does not know, each with its JSON text. It writes them back unchanged.
using OtherKeys = std::vector<std::pair<std::string, std::string>>;

struct ImageSize {
  int width = 0;
  int height = 0;
  OtherKeys other = {};
  bool operator==(const ImageSize&) const = default;
  // It is safe to divide by them.
  [[nodiscard]] Point sides() const { return {std::fmax(width, 1), std::fmax(height, 1)}; }
};

struct FrameTimes {
  std::optional<double> time_s = {};  // Within its video.
  std::optional<std::int64_t> captured_unix_ms = {};
};

// A grid of width x height cells that is stretched over `box`.
struct Mask {
  Box box = {};
  int width = 0;
  int height = 0;
  std::vector<int> runs = {};  // Row-major, alternately outside and inside.
  OtherKeys other = {};
};

struct Keypoint {
  Point at;
  std::optional<double> confidence = {};
};

struct OrientedBox {
  Point centre = {};
  Point size = {};
  double radians = 0;  // Clockwise.
};

struct WindowCounts {
  std::string grid = {};
  int count = 0;  // Those that ran.
  Areas skipped = {};
  OtherKeys other = {};
};

struct CropCounts {
  std::size_t count = 0;
  std::size_t limit = 0;
  std::size_t omitted = 0;
  OtherKeys other = {};
};

struct Detection;

// Coordinates are pixels of the whole image, also in the results of second models.
struct ImageResult {
  enum class Kind : std::uint8_t { tensors, classes, boxes, segments, embedding, text };
  Kind kind = Kind::tensors;
  std::vector<Detection> detections;  // The classes, boxes or segments, best first.
  bool possibly_cut = false;          // A limit may have dropped boxes or segments.
  std::vector<double> embedding;
  std::string text;
  double text_score = 0;
  std::optional<ImageSize> picture;
  std::optional<std::vector<std::string>> outputs;  // The JSON text that describes each tensor.

  std::optional<WindowCounts> windows;
  std::map<std::string, CropCounts> crops;  // By second model.
  Areas known;  // Objects that need no crops. Only the steps of a plan see them.

  // The hub adds these three, and a camera the next two.
  std::optional<std::string> job;
  std::optional<std::string> model;
  std::optional<std::int64_t> latency_ms;
  FrameTimes times;
  bool reused = false;
  std::optional<std::string> summary;  // It stands for a result that was too large to store.
  OtherKeys other;

  [[nodiscard]] bool is(Kind wanted) const { return kind == wanted; }
  [[nodiscard]] Point sides() const { return picture ? picture->sides() : Point{1, 1}; }
};

using SecondResults = std::map<std::string, ImageResult>;  // By model.

// A class has no box. A segment has a mask instead, and its score is its share of the image.
struct Detection {
  int id = 0;        // Of its class.
  double score = 0;  // A model can return NaN.
  Box box = {};
  std::string label = {};
  std::vector<Keypoint> keypoints = {};
  std::optional<Mask> mask = {};
  std::optional<OrientedBox> oriented = {};
  SecondResults then = {};
  std::optional<double> probability = {};  // Of a class whose score is a logit.

  // A camera adds these.
  TrackId track = 0;
  std::optional<std::string> track_label = {};  // Once the track is confirmed.
  std::vector<std::string> zones = {};
  bool reused = false;  // It is a copy from the previous frame.
  OtherKeys other = {};

  [[nodiscard]] std::string name() const { return label.empty() ? std::to_string(id) : label; }
  [[nodiscard]] double score_or_zero() const { return std::isfinite(score) ? score : 0; }
  // What to show to people, and to compare with a threshold from 0 to 1.
  [[nodiscard]] double confidence() const { return probability.value_or(score); }
};

// Scales and then shifts all coordinates, and rounds them to a tenth of a pixel.
void transform(ImageResult& result, Point scale, Point shift);

// Only the text, the best class or the three best boxes, without masks and keypoints. Second models
// keep their text or their best class or box, down to `depth` levels.
ImageResult brief(const ImageResult& result, int depth);

// A second model's result in words: its text, its best label, or those of its boxes. It is empty
// for an embedding.
std::string summary_of(const ImageResult& result);

// Splits a label such as "tabby, tabby cat", and trims the parts.
std::set<std::string> names_in(const std::string& text);

}  // namespace hyps
