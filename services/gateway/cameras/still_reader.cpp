#include "services/gateway/cameras/still_reader.hpp"

#include "common/cluster/runtime/process.hpp"
#include "common/vision/image/shrink.hpp"
#include "common/vision/types/codec.hpp"

namespace hyps::gateway {
namespace {

// Events and rechecks need an upright JPEG, in the result's coordinates.
Blob to_frame(reply::Still& still, int max_side) {
  auto jpeg = image::shrink(Blob::of(std::move(still.image)), max_side, 64 << 20);
  if (!jpeg) return {};
  auto result = read_result(still.outcome);
  const ImageSize size = result ? result->picture.value_or(ImageSize()) : ImageSize();
  if (const std::int64_t longest = std::max(size.width, size.height); longest > max_side) {
    const auto scaled = [&](std::int64_t side) {
      return static_cast<int>(side * max_side / longest);
    };
    const double scale = max_side / static_cast<double>(longest);
    transform(*result, {scale, scale}, {0, 0});
    result->picture = {scaled(size.width), scaled(size.height)};
    still.outcome = parse_json(to_json_text(*result));
  }
  return Blob::of(std::move(*jpeg));
}

}  // namespace

std::optional<Monitor::Outcome> StillReader::next() {
  if (!client_.is_hub_online()) return std::nullopt;
  auto still = reply::ask<reply::Still>(client_, camera_.name + "/" + job_, Milliseconds(2000));
  if (!still || !still->outcome.is_object()) return std::nullopt;
  job_ = text_in(still->outcome, "job");
  const Now now = runtime::now();
  // Results can overtake each other, but the tracker's time must not step back.
  captured_s_ =
      std::max(captured_s_, static_cast<double>(now.steady.count() - still->age_ms) / 1000);
  Blob jpeg = to_frame(*still, camera_.max_side);
  return Monitor::Outcome{
      still->outcome,
      Sampler::Sent{
          JobId(job_), std::move(jpeg), {captured_s_, now.unix_ms - still->age_ms}, {captured_s_}}};
}

}  // namespace hyps::gateway
