#include "common/model/engine/cores.hpp"

namespace hyps::engine {

Cores::Claim::Claim(Cores& cores) : cores_(cores) {
  for (unsigned half = 0; half < 2 && !half_; ++half) {
    if ((cores_.claimed_.fetch_or(1U << half) & (1U << half)) == 0) half_ = half;
  }
}

Cores::Claim::~Claim() {
  if (half_) cores_.claimed_.fetch_and(~(1U << *half_));
}

Pool& Cores::Claim::pool() {
  constexpr unsigned kBoth = 0b11;
  if (!half_ || cores_.claimed_.load(std::memory_order_relaxed) != kBoth) return cores_.all_;
  std::optional<Pool>& own = cores_.halves_.at(*half_);
  return own ? *own : own.emplace((cores_.lanes() + (*half_ == 0 ? 1 : 0)) / 2);
}

}  // namespace hyps::engine
