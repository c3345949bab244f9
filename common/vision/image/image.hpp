// Images to network inputs: decode (JPEG, PNG, WebP, PPM) and preprocess. The only folder that
// includes libjpeg, libpng or libwebp. Pure functions; the same image and settings give the same
// bits everywhere.
#pragma once

#include <array>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/model/cnn/region.hpp"
#include "common/vision/image/placement.hpp"

namespace hyps::image {

struct Image {
  int width = 0;
  int height = 0;
  std::vector<std::uint8_t> rgb;  // interleaved, width * height * 3
  int orientation = 1;            // EXIF's, 1 to 8: how it is to be turned to be seen upright
};

inline constexpr std::int64_t kMaxPixels = 64'000'000;
inline constexpr std::int64_t kMaxSide = 65'500;

inline constexpr std::int64_t kNoLimit = std::numeric_limits<std::int64_t>::max();

// The whole picture, as it is stored. `most_bytes`: of memory, for the pixels and for what decoding
// them needs. Errors: invalid (no image, truncated, larger than kMaxPixels, kMaxSide or the memory:
// told from the header, before memory is taken), io (no temporary file where one is needed).
Result<Image> decode(const Blob& bytes, std::int64_t most_bytes = kNoLimit);
// Errors: invalid (a side of none, or above kMaxSide).
Result<std::string> to_jpeg(const Image& image);
// As a viewer shows it: what boxes of a detector that is given pictures upright are drawn on.
Result<Image> decode_upright(const Blob& bytes, std::int64_t most_bytes = kNoLimit);
bool looks_like_image(const Blob& bytes);  // by its magic number

// The small YAML beside a model; README.md documents each key. Unknown keys are errors.
struct Preprocess {
  enum class Resize { none, stretch, shorter_side, letterbox };
  Resize resize = Resize::shorter_side;
  // Of the shorter side, or of both for stretch; 0: the model's own; none: 8/7 of that, as
  // ImageNet's 256 is of 224.
  std::optional<int> size;
  bool center_crop = true;   // to the model's input size
  bool bgr = false;          // channel order
  bool gray = false;         // one channel: ITU-R 601 luma
  float scale = 1.0F / 255;  // y = (x * scale - mean) / deviation, per channel in channel order
  std::vector<float> mean{0.485F, 0.456F, 0.406F};  // one value, or one per channel
  std::vector<float> deviation{0.229F, 0.224F, 0.225F};
  bool channels_last = false;  // NHWC instead of NCHW
  // Of letterbox: the colour around the picture, one value or one per channel in channel order, and
  // whether the picture lies in the upper left corner instead of in the middle.
  std::vector<std::uint8_t> pad{114};
  bool in_corner = false;
  bool upright = false;  // turned as the file's EXIF block says; else taken as it is stored
  // Of the side that follows from the other one, and of half a pixel that center_crop leaves away.
  enum class Rounding { nearest, down, torchvision };
  Rounding rounding = Rounding::nearest;
  bool scales_jpeg = false;  // A large JPEG is decoded at a half, a quarter or an eighth.
  // Pillow's filters, in the order of its numbers, and OpenCV's INTER_LINEAR.
  enum class Filter { nearest, lanczos, bilinear, bicubic, box, hamming, opencv };
  Filter filter = Filter::bilinear;
  // If it is positive, the input takes each image's proportions. The shorter side then becomes
  // `size`, unless the longer one would exceed this.
  int max_size = 0;
  int bits = 0;          // The depth of 16-bit samples whose file declares none, or 0 if unknown.
  bool is_known = true;  // Otherwise, the model takes only tensors.
};
constexpr auto enum_names(Preprocess::Filter /*unused*/) {
  return std::array{"nearest", "lanczos", "bilinear", "bicubic", "box", "hamming", "opencv"};
}
// What is usual for a model with these inputs: ImageNet's, in the layout that the shape of the one
// picture among them shows; grey where it has one channel. An extent may be open (negative).
Preprocess usual_preprocess(const std::vector<cnn::Value>& inputs);
// What the text does not say is as in `usual`.
Result<Preprocess> parse_preprocess(const std::string& yaml, const Preprocess& usual = {});
std::string to_yaml(const Preprocess& preprocess);
// Whether workers without the `picture` capability can preprocess an image this way.
bool is_basic(const Preprocess& preprocess);

// REQUIRES nothing of the image: any size works. `input` is the model's input ([1,C,H,W] or
// [1,H,W,C]); an error if the settings cannot give that shape.
Result<cnn::Tensor> preprocess(const Image& image, const Preprocess& settings,
                               const cnn::Value& input);
// The same of a file, as its rows are decoded: the picture is never in memory as a whole, but for a
// few kinds of files (README.md). Errors and `most_bytes` as of decode().
struct Prepared {
  cnn::Tensor tensor;
  Placement placement;
};
// `part`: only these rows and columns of it; empty: all. REQUIRES: none if settings.channels_last.
Result<Prepared> preprocess(const Blob& file, const Preprocess& settings, const cnn::Value& input,
                            std::int64_t most_bytes = kNoLimit, const cnn::Region& part = {});
// Where preprocess() puts a picture of these sides, as it is seen: those of a picture that is
// turned by a quarter are swapped. REQUIRES: it succeeds.
Placement placement_in(int width, int height, const Preprocess& settings, const cnn::Value& input);
// The same of a file, of which only the header is read. Errors: invalid, as preprocess() has them.
Result<Placement> placement_in(const Blob& file, const Preprocess& settings,
                               const cnn::Value& input);

// The shape of a model's input that leaves its height or width open (negative), where the settings
// say what the picture becomes: its own size, or `size`. nullopt where they do not.
std::optional<cnn::Shape> shape_of_picture(const Image& image, const Preprocess& settings,
                                           const cnn::Shape& open);

// The ingest partition: the model's inputs, in order, each of its type and shape, or an error. An
// image is decoded and preprocessed, an ONNX TensorProto or .npy taken as it is; they are a model's
// only input. An .npz has an array for each input, by name. `most_bytes` as of decode().
// (TensorProto parsing is passed in, because ONNX lives in its own folder.)
struct Ingested {
  std::vector<cnn::Tensor> tensors;
  Placement placement;  // of tensors that were sent: they are the picture
};
using TensorParser = Result<cnn::Tensor> (*)(const Blob&);
Result<Ingested> ingest(const Blob& payload, const Preprocess& settings,
                        const std::vector<cnn::Value>& inputs, TensorParser parse_tensor_proto,
                        std::int64_t most_bytes = kNoLimit);
// Of what that gives for a model's only input, a part: a range for each axis from the third on.
Result<cnn::Tensor> ingest_part(const Blob& payload, const Preprocess& settings,
                                const cnn::Value& input, const cnn::Region& part,
                                TensorParser parse_tensor_proto,
                                std::int64_t most_bytes = kNoLimit);
// And where it lies. Of an image no more than the header is looked at.
Result<Placement> find_picture(const Blob& payload, const Preprocess& settings,
                               const cnn::Value& input, TensorParser parse_tensor_proto,
                               std::int64_t most_bytes = kNoLimit);

}  // namespace hyps::image
