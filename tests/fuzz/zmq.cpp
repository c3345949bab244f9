// Requests of Frigate's ZeroMQ detector. The input's first line is the header frame, and the rest
// is the tensor.
#include "common/vision/image/to_jpeg.hpp"
#include "services/gateway/zmq/frigate.hpp"
#include "tests/fuzz/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace hyps;
  namespace frigate = gateway::frigate;
  const auto [header, tensor] = fuzz::header_and_body(data, size);
  const std::vector frames{Blob::copy_of(header), tensor};
  const std::string file = text_in(frigate::header_of(frames), "model_name");
  if (fuzz::succeeded(frigate::detector_for(file, {"det"}))) {
    fuzz::require(file.starts_with("det"), "another model");
  }
  const auto image = frigate::image_of(frames);
  if (!fuzz::succeeded(image)) return 0;
  const auto levels =
      3 * static_cast<std::size_t>(image->width) * static_cast<std::size_t>(image->height);
  fuzz::require(levels > 0 && image->rgb.size() == levels && levels <= tensor.size(),
                "an image of another size");
  fuzz::require(image::to_full_chroma_jpeg(*image).ok(), "an image that cannot be encoded");
  return 0;
}
