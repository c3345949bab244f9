#include "common/vision/answer/outdated.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <vector>

#include "common/vision/answer/detector.hpp"
#include "common/vision/image/image.hpp"

namespace hyps::answer {
namespace {

// Releases 0.4.0 to 0.7.0 listed every key that the user's files left out, even if the family or
// the input's type determines it. Grey inputs have no `channels` there, and integers no `scale`.
bool was_guessed(const std::string& guesses, const Said& said) {
  const bool has_family = said.detector ? said.detector->family != Family::finished &&
                                              said.detector->family != Family::ssd
                                        : said.task == Task::text;
  return !has_family &&
         (guesses.find("resize, channels, scale, mean, deviation") != std::string::npos ||
          guesses.find("resize, scale, mean, deviation") != std::string::npos);
}

bool resizes_with_opencv(const Said& said) {
  if (!said.detector) return said.task == Task::text;
  return usual_preprocess(*said.detector, {}).filter == image::Preprocess::Filter::opencv;
}

}  // namespace

std::string redeployment_advice(const std::string& model, const std::string& reading,
                                const std::string& guesses, bool is_fast) {
  using image::Preprocess;
  if (reading.find("\nfilter: ") != std::string::npos) return {};  // Earlier releases lack the key.
  const auto stored = image::parse_preprocess(reading);
  const auto said = parse_detector(reading, {});
  if (!stored || !said) return {};
  const bool stretches = stored->resize == Preprocess::Resize::stretch;
  std::vector<std::string> reasons;
  if (was_guessed(guesses, *said))
    reasons.emplace_back("its preprocessing was a guess, which --preprocess replaces");
  if (stored->scales_jpeg && !is_fast) reasons.emplace_back("it decodes JPEGs at a reduced size");
  if (resizes_with_opencv(*said) && stored->resize != Preprocess::Resize::none)
    reasons.emplace_back("it does not resize with OpenCV's filter, as its family does");
  if (stretches && said->detector && said->detector->family == Family::detr)
    reasons.emplace_back("it stretches images, whereas DETR keeps their proportions");
  if (stretches && stored->center_crop && !stored->size)
    reasons.emplace_back("'resize: stretch' crops away the edges of its images");
  // The files of Transformers and timm give this combination.
  if (!said->detector && stored->center_crop && stored->size.value_or(0) > 0 &&
      stored->rounding != Preprocess::Rounding::nearest)
    reasons.emplace_back("it resizes bilinearly, whichever filter its library uses");
  if (reasons.empty()) return {};
  return fmt::format(
      "The model {} keeps the preprocessing of an earlier release: {}. Run `hyps deploy` for it "
      "again to get the answers of its own library.",
      model, fmt::join(reasons, "; "));
}

}  // namespace hyps::answer
