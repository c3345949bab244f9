#include "common/vision/image/resize.hpp"

#include <algorithm>

namespace hyps::image {

Resizer::Resizer(const Axis& x, const Axis& y, int channels, Filter filter, Direction first)
    : last_row_(y.source - 1),
      result_{static_cast<int>(x.count), static_cast<int>(y.count), channels, {}} {
  if (x.count == 0 || y.count == 0) return;
  // Every filter keeps the pixels then, and this one is the fastest.
  if (x.source == x.target && y.source == y.target) filter = Filter::nearest;
  const bool is_upright = first == Direction::horizontal;
  rows_ = taps_of(y, filter, is_upright ? Direction::vertical : Direction::horizontal);
  for (const Taps& taps : rows_) most_held_ = std::max(most_held_, taps.weights.size());
  const std::vector<Taps> columns = taps_of(x, filter, first);
  const auto pixel_bytes = static_cast<std::size_t>(channels);
  row_filter_ = interpolates(filter) ? make_interpolation(columns, x.source, pixel_bytes, first)
                                     : make_convolution(columns, pixel_bytes, first);
}

std::int64_t Resizer::held_bytes() const {
  if (rows_.empty()) return 0;
  return static_cast<std::int64_t>(most_held_ * row_filter_->held_row_bytes() +
                                   row_filter_->scratch_bytes());
}

std::uint8_t* Resizer::held_row(std::int64_t source) {
  const auto row = static_cast<std::size_t>(std::clamp<std::int64_t>(source, 0, last_row_));
  return held_.data() + row % most_held_ * row_filter_->held_row_bytes();
}

void Resizer::add(const std::uint8_t* row) {
  const std::int64_t source = added_++;
  if (finished_ == rows_.size() || source < std::min(rows_[finished_].first, last_row_)) return;
  if (held_.empty()) {
    held_.resize(most_held_ * row_filter_->held_row_bytes());
    result_.data.reserve(rows_.size() * line());
  }
  row_filter_->hold(row, held_row(source));
  while (finished_ < rows_.size() && (rows_[finished_].end() <= added_ || source == last_row_)) {
    finish_row();
  }
}

void Resizer::finish_row() {
  const Taps& taps = rows_[finished_];
  window_.clear();
  for (std::int64_t y = taps.first; y < taps.end(); ++y) window_.push_back(held_row(y));
  // Growing by one row zeroes it just before it is written, while it is in the cache.
  result_.data.resize((finished_ + 1) * line());
  row_filter_->combine(window_, taps.weights, result_.data.data() + finished_++ * line());
}

}  // namespace hyps::image
