#include "services/worker/accelerators/examiner.hpp"

#include <numeric>
#include <utility>

namespace hyps::accelerators {
namespace {

constexpr Milliseconds kKnownPeriod{5000};
constexpr Milliseconds kMinPause{1000};
constexpr Milliseconds kMaxPause{8000};
constexpr Milliseconds kFailureMemory{60'000};
constexpr std::size_t kRecentSamples = 8;
constexpr std::ptrdiff_t kMaxDifferences = 4;
// Quantisation moves scores more than swapped colours do, so one image cannot choose between them.
constexpr int kComparisons = 16;

}  // namespace

Examiner::Examiner(std::size_t formats, double confident, SamplePtr known)
    : formats_(formats), confident_(confident), known_(std::move(known)) {}

void Examiner::take(SamplePtr sample) {
  const bool is_conclusive = answer::is_conclusive(sample->expected, confident_);
  if (sample->given.is_known) known_is_empty_ = !is_conclusive;
  // An image from a camera may be a borderline case, so the next one gets a chance too.
  const bool needs_known = !known_ || (!has_served_ && !passes_ && !known_->given.is_known);
  if (is_conclusive && (sample->given.is_known || needs_known)) {
    known_ = std::move(sample);
    next_test_ = {};
  } else if (passes_) {
    pending_ = std::move(sample);
  }
}

void Examiner::fail(const std::string& problem, Milliseconds now) {
  const bool is_repeated = now - std::exchange(failed_at_, now) < kFailureMemory;
  pause_ = std::clamp(is_repeated ? 2 * pause_ : kMinPause, kMinPause, kMaxPause);
  passes_ = false;
  failure_ = problem;
  pending_.reset();
  next_test_ = now + pause_;
}

std::vector<std::size_t> Examiner::formats_to_try() const {
  std::vector<std::size_t> formats;
  if (!passes_) {
    formats.resize(formats_);
    std::iota(formats.begin(), formats.end(), 0);
    std::swap(formats.front(), formats[format().value_or(0)]);
    return formats;
  }
  for (const auto& [index, error] : errors_) {
    if (index == format() || (pending_ && comparisons_ < kComparisons)) formats.push_back(index);
  }
  return formats;
}

std::optional<Examiner::Test> Examiner::next_test(Milliseconds now) {
  if (!pending_ && now < next_test_) return std::nullopt;
  Test test{pending_ ? pending_ : known_, formats_to_try()};
  if (!pending_) next_test_ = now + kKnownPeriod;
  pending_.reset();
  return test;
}

void Examiner::conclude(const Test& test, const Outcomes& outcomes, Milliseconds now) {
  if (!test.sample) return failure_.clear();
  // A wrong format explains less than a wrong result does.
  constexpr double kRefusal = 3;
  constexpr double kBadReply = 2;
  std::map<std::size_t, answer::Agreement> agreements;
  answer::Agreement closest{"", HUGE_VAL};
  std::map<std::size_t, double> passed;
  for (std::size_t i = 0; i < outcomes.size(); ++i) {
    const auto& found = outcomes[i];
    const answer::Agreement agreement =
        found ? answer::compare_builds(test.sample->expected, *found, confident_)
              : answer::Agreement{found.error().message,
                                  found.error().kind == ErrorKind::invalid ? kRefusal : kBadReply};
    if (!found && passes_) return fail(agreement.difference, now);
    if (agreement.error < closest.error) closest = agreement;
    if (agreement.difference.empty()) passed[test.formats[i]] = agreement.error;
    agreements[test.formats[i]] = agreement;
  }
  if (test.sample != known_) {
    const std::string difference = agreements[format().value_or(0)].difference;
    const bool is_conclusive = answer::is_conclusive(test.sample->expected, confident_);
    if (is_conclusive || !difference.empty()) note_sample(difference);
    if (!is_conclusive || agreements.size() != errors_.size()) return;
    for (const auto& [index, agreement] : agreements) errors_[index] += agreement.error;
    ++comparisons_;
  } else if (passed.empty()) {
    fail(closest.difference, now);
  } else if (!passes_ && test.formats.size() == formats_) {
    if (const auto best = format(); !best || !passed.contains(*best)) {
      errors_ = std::move(passed);
      comparisons_ = 0;
      differences_.clear();
    }
    passes_ = has_served_ = true;
    failure_.clear();
  }
}

void Examiner::note_sample(const std::string& difference) {
  differences_.push_back(difference);
  if (differences_.size() > kRecentSamples) differences_.pop_front();
}

std::optional<std::size_t> Examiner::format() const {
  if (errors_.empty()) return std::nullopt;
  return std::ranges::min_element(errors_, {}, [](const auto& one) { return one.second; })->first;
}

std::string Examiner::problem() const {
  if (!failure_.empty()) return failure_;
  if (!known_ && known_is_empty_) return "the model finds no clear object in the known image";
  const auto differs = [](const std::string& difference) { return !difference.empty(); };
  if (std::ranges::count_if(differences_, differs) <= kMaxDifferences) return {};
  return *std::find_if(differences_.rbegin(), differences_.rend(), differs);
}

protocol::AcceleratorState Examiner::state() const {
  if (!problem().empty() && (known_ || !failure_.empty())) {
    return protocol::AcceleratorState::set_aside;
  }
  return passes_ ? protocol::AcceleratorState::serving : protocol::AcceleratorState::trial;
}

}  // namespace hyps::accelerators
