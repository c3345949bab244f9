#include "services/cli/output/run_summary.hpp"

#include <fmt/format.h>

#include "common/api/replies/story.hpp"
#include "services/cli/output/findings.hpp"

namespace hyps::cli {

void RunSummary::add(const ImageResult& result) {
  ++done_;
  omitted_.possibly_cut = omitted_.possibly_cut || lacks_objects(result);
  for (const auto& [model, counts] : result.crops) omitted_.crops[model].omitted += counts.omitted;
  for (const Detection& found : result.detections) {
    ++labels_[name_of(found)];
    if (result.is(ImageResult::Kind::classes)) break;
  }
}

std::string RunSummary::progress(std::size_t earlier, std::size_t expected, Milliseconds now) {
  const std::size_t count = done_ + failures_.count();
  expected = std::max(expected, count);
  samples_.emplace_back(now, count);
  while (now - samples_.front().first > std::chrono::minutes(2)) samples_.pop_front();
  const auto [since, before] = samples_.front();
  std::string line = fmt::format("{} of {}", earlier + count, earlier + expected);
  if (count == before || now == since) return line;
  const double per_ms =
      static_cast<double>(count - before) / static_cast<double>((now - since).count());
  return fmt::format(
      "{}, {:.2f} images/s, {} left", line, per_ms * 1000,
      reply::duration_text(std::llround(static_cast<double>(expected - count) / per_ms)));
}

std::string RunSummary::text(Milliseconds now) const {
  constexpr std::size_t kMaxLabels = 20;
  std::string out = fmt::format("{} image{} done in {}", done_, done_ == 1 ? "" : "s",
                                reply::duration_text((now - began_).count()));
  std::multimap<std::size_t, std::string, std::greater<>> by_count;
  for (const auto& [label, count] : labels_) by_count.emplace(count, label);
  std::size_t shown = 0;
  for (auto at = by_count.begin(); at != by_count.end() && shown < kMaxLabels; ++at)
    out += fmt::format("{} {} {}", shown++ == 0 ? ":" : ",", at->first, at->second);
  if (shown < labels_.size()) out += fmt::format(" and {} other labels", labels_.size() - shown);
  if (failures_.count() == 0) return out + "\n";
  return fmt::format("{}\n{} failed:\n{}", out, failures_.count(), failures_.lines());
}

std::string RunSummary::limits_notice() const { return cli::limits_notice({omitted_}); }

}  // namespace hyps::cli
