#include "common/plan/planning/runs.hpp"

#include <algorithm>
#include <limits>

#include "common/plan/planning/tuning.hpp"

namespace hyps::planning {

namespace {

constexpr double kInfinite = std::numeric_limits<double>::infinity();
constexpr double kRounding = 1e-9;          // of a cost: less is no difference
constexpr int kMostPricingRounds = 100;     //
constexpr std::size_t kMostHopeless = 20;   // times as many steps until something is found
constexpr std::size_t kMostBranches = 256;  // looked at after each run

class RunSearch {
 public:
  RunSearch(const Network& network, const Crew& crew, std::size_t most_steps)
      : network_(network),
        crew_(crew),
        most_steps_(most_steps),
        prices_(crew.size(), 0),
        used_(crew.size(), 0) {
    for (std::size_t d = 0; d < crew.size(); ++d) add_device(d);
    for (std::size_t i = 0; i < size(); ++i) needs_last_.push_back(first_reader_of_last(i));
    find_readers_of_others();
    device_of_.assign(size(), 0);
  }

  std::optional<Runs> run() {
    bound_s_ = price();
    if (bound_s_ == kInfinite) return std::nullopt;
    improve_prices();
    steps_ = 0;
    visit(0, 0, 0, 0);
    if (best_.runs.empty()) return std::nullopt;
    best_.at_least_s = was_stopped_ ? std::min(bound_s_, best_.cost_s) : best_.cost_s;
    return std::move(best_);
  }

 private:
  struct Branch {
    double bound_s = 0;
    std::size_t end = 0;
    std::size_t device = 0;
  };

  [[nodiscard]] std::size_t size() const { return network_.size(); }

  void add_device(std::size_t d) {
    std::vector<double> before{0};
    std::vector<std::size_t> stop(size(), size());
    for (std::size_t i = 0; i < size(); ++i) {
      const double layer_s = crew_.layer_s[d][i];
      before.push_back(before.back() + (layer_s == kInfinite ? 0 : layer_s));
    }
    for (std::size_t i = size(); i-- > 0;) {
      if (i + 1 < size()) stop[i] = stop[i + 1];
      if (crew_.layer_s[d][i] == kInfinite) stop[i] = i;
    }
    before_s_.push_back(std::move(before));
    stop_.push_back(std::move(stop));
    // Devices that send alike are one sender.
    std::size_t sender = 0;
    while (sender < senders_.size() && !send_alike(senders_[sender], d)) ++sender;
    if (sender == senders_.size()) senders_.push_back(d);
    sender_of_.push_back(sender);
  }
  [[nodiscard]] bool send_alike(std::size_t a, std::size_t b) const {
    return crew_.sending_s[a] == crew_.sending_s[b] &&
           (crew_.forbidden.empty() || crew_.forbidden[a] == crew_.forbidden[b]);
  }
  // The first layer from i on that reads what was made just before i.
  [[nodiscard]] std::size_t first_reader_of_last(std::size_t i) const {
    for (std::size_t reader = i; i > 0 && reader < size(); ++reader) {
      const auto& makers = network_.makers[reader];
      if (std::find(makers.begin(), makers.end(), i - 1) != makers.end()) return reader;
    }
    return size();
  }
  void find_readers_of_others() {
    needs_others_.assign(size(), size());
    for (std::size_t reader = 0; reader < size(); ++reader) {
      for (const std::size_t maker : network_.makers[reader]) {
        for (std::size_t i = maker + 2; i <= reader; ++i) {
          needs_others_[i] = std::min(needs_others_[i], reader);
        }
      }
    }
  }
  [[nodiscard]] bool may_pass(std::size_t from, std::size_t to) const {
    return crew_.forbidden.empty() || !crew_.forbidden[from][to];
  }
  [[nodiscard]] std::size_t longest_end(std::size_t begin, std::size_t device) const {
    return std::min(stop_[device][begin], begin + network_.stretches[begin].size());
  }
  [[nodiscard]] double computing_s(std::size_t begin, std::size_t end, std::size_t device) const {
    return before_s_[device][end] - before_s_[device][begin];
  }
  // By who made the last map.
  [[nodiscard]] double& after(std::size_t begin, std::size_t device) {
    return after_s_[begin * crew_.size() + device];
  }

  // What the layers from each one on cost at least, by who made the last map, at these prices of
  // memory. Returns the bound that follows for all of them.
  double price() {
    after_s_.assign((size() + 1) * crew_.size(), kInfinite);
    for (std::size_t device = 0; device < crew_.size(); ++device) after(size(), device) = 0;
    for (std::size_t begin = size(); begin-- > 0;) {
      std::vector<double> sent_s(senders_.size(), kInfinite);  // by who sends it
      for (std::size_t device = 0; device < crew_.size(); ++device) {
        const std::size_t longest = longest_end(begin, device);
        for (std::size_t end = begin + 1; end <= longest; ++end) {
          const auto& stretch = network_.stretches[begin][end - begin - 1];
          if (stretch.memory_bytes > crew_.memory_bytes[device]) break;
          const double rest_s =
              prices_[device] * static_cast<double>(stretch.memory_bytes) + after(end, device);
          const double ordered_s = crew_.hop_s[device] + computing_s(begin, end, device) + rest_s;
          const bool reads_last = end > needs_last_[begin];
          for (std::size_t s = 0; s < senders_.size(); ++s) {
            if (reads_last && !may_pass(senders_[s], device)) continue;
            const double moving_s =
                static_cast<double>(stretch.taken_bytes) * crew_.passing_s(senders_[s], device);
            sent_s[s] = std::min(sent_s[s], moving_s + ordered_s);
          }
          if (reads_last && !may_pass(device, device)) continue;
          after(begin, device) =
              std::min(after(begin, device), cost_of(begin, end, device, device) + rest_s);
        }
      }
      for (std::size_t device = 0; device < crew_.size(); ++device) {
        after(begin, device) = std::min(after(begin, device), sent_s[sender_of_[device]]);
      }
    }
    return after(0, 0) - worth_of_memory();
  }
  [[nodiscard]] double worth_of_memory() const {
    double worth_s = 0;
    for (std::size_t d = 0; d < crew_.size(); ++d) {
      worth_s += prices_[d] * static_cast<double>(crew_.memory_bytes[d]);
    }
    return worth_s;
  }

  // The least dear way at these prices; `holds`: within all that devices have, if it gets there.
  std::vector<Run> follow_prices(bool holds) {
    std::vector<Run> runs;
    std::size_t from = 0;
    while (runs.empty() || runs.back().end < size()) {
      const std::size_t begin = runs.empty() ? 0 : runs.back().end;
      const std::vector<Branch> next = branches(begin, from, 0, holds);
      if (next.empty()) break;
      runs.push_back({begin, next.front().end, next.front().device});
      from = next.front().device;
      if (holds) take(runs.back());
    }
    if (!holds) return runs;
    double cost_s = 0;
    from = 0;
    for (const Run& run : runs) {
      cost_s += cost_of(run.begin, run.end, from, run.device);
      used_[run.device] -= memory_of(run);
      from = run.device;
    }
    const bool is_whole = !runs.empty() && runs.back().end == size();
    if (is_whole && (best_.runs.empty() || cost_s < best_.cost_s)) best_ = {runs, cost_s, 0};
    return runs;
  }

  // Subgradient steps: devices that would hold too much become dearer, others cheaper.
  void improve_prices() {
    const auto n = static_cast<double>(size());
    const double steps = n * n / 2 * static_cast<double>(crew_.size() * senders_.size());
    const int rounds =
        static_cast<int>(std::min<double>(kMostPricingRounds, tuning::kMaxPricingSteps / steps));
    std::vector<double> best = prices_;
    double stride = 1;
    for (int round = 0; round < rounds; ++round) {
      std::vector<double> lack(crew_.size(), 0);
      for (const Run& run : follow_prices(false)) {
        lack[run.device] += static_cast<double>(memory_of(run));
      }
      follow_prices(true);
      double square = 0;
      for (std::size_t d = 0; d < crew_.size(); ++d) {
        lack[d] -= static_cast<double>(crew_.memory_bytes[d]);
        if (lack[d] < 0 && prices_[d] == 0) lack[d] = 0;
        square += lack[d] * lack[d];
      }
      const double apart_s = (best_.runs.empty() ? 1.5 * bound_s_ : best_.cost_s) - bound_s_;
      if (square == 0 || apart_s <= bound_s_ * kRounding) break;
      for (std::size_t d = 0; d < crew_.size(); ++d) {
        prices_[d] = std::max(0.0, prices_[d] + stride * apart_s / square * lack[d]);
      }
      const double bound_s = price();
      if (bound_s > bound_s_) {
        bound_s_ = bound_s;
        best = prices_;
      } else {
        stride *= tuning::kPricingStride;
      }
    }
    prices_ = best;
    price();
  }

  // What may come after the layers before `begin`, which cost so much, prices included: by the
  // least that all of it costs then. `holds`: within the memory that is left, and by the links.
  std::vector<Branch> branches(std::size_t begin, std::size_t from, double spent_s, bool holds) {
    std::vector<Branch> list;
    for (std::size_t device = 0; device < crew_.size(); ++device) {
      const std::int64_t room = crew_.memory_bytes[device] - (holds ? used_[device] : 0);
      const std::size_t longest = longest_end(begin, device);
      for (std::size_t end = begin + 1; end <= longest; ++end) {
        const auto& stretch = network_.stretches[begin][end - begin - 1];
        if (stretch.memory_bytes > room) break;
        if (holds ? !may_take(end - 1, begin, device)
                  : end > needs_last_[begin] && !may_pass(from, device)) {
          break;
        }
        const double bound_s = spent_s + cost_of(begin, end, from, device) +
                               prices_[device] * static_cast<double>(stretch.memory_bytes) +
                               after(end, device);
        if (bound_s < kInfinite) list.push_back({bound_s, end, device});
      }
    }
    steps_ += list.size() + 1;
    const auto by_bound = [](const Branch& a, const Branch& b) { return a.bound_s < b.bound_s; };
    const std::size_t kept = std::min(list.size(), kMostBranches);
    std::partial_sort(list.begin(), list.begin() + static_cast<std::ptrdiff_t>(kept), list.end(),
                      by_bound);
    return list;
  }
  // Whether a run on `device` that begins there may have this layer: who made what it reads.
  [[nodiscard]] bool may_take(std::size_t layer, std::size_t begin, std::size_t device) const {
    if (crew_.forbidden.empty()) return true;
    const auto& makers = network_.makers[layer];
    return std::all_of(makers.begin(), makers.end(), [&](std::size_t maker) {
      return maker >= begin || may_pass(device_of_[maker], device);
    });
  }
  [[nodiscard]] double cost_of(std::size_t begin, std::size_t end, std::size_t from,
                               std::size_t device) const {
    const auto& stretch = network_.stretches[begin][end - begin - 1];
    const double hop_s = crew_.hop_s[device];
    // The hub stores what stays, too.
    const double byte_s = from == device ? crew_.sending_s[from] : crew_.passing_s(from, device);
    const double moving_s = hop_s + static_cast<double>(stretch.taken_bytes) * byte_s;
    const double layers_s = computing_s(begin, end, device);
    const bool goes_on = begin > 0 && from == device && end <= needs_others_[begin];
    if (!goes_on) return moving_s + layers_s;
    const bool is_small = stretch.taken_bytes <= kSmallBytes;
    return std::max(layers_s + hop_s * tuning::kChainedHop, is_small ? 0 : moving_s);
  }

  [[nodiscard]] std::int64_t memory_of(const Run& run) const {
    return network_.stretches[run.begin][run.end - run.begin - 1].memory_bytes;
  }
  void take(const Run& run) {
    used_[run.device] += memory_of(run);
    std::fill(device_of_.begin() + static_cast<std::ptrdiff_t>(run.begin),
              device_of_.begin() + static_cast<std::ptrdiff_t>(run.end), run.device);
  }

  void visit(std::size_t begin, std::size_t from, double cost_s, double priced_s) {
    if (begin == size()) {
      if (best_.runs.empty() || cost_s < best_.cost_s) best_ = {path_, cost_s, 0};
      return;
    }
    const double worth_s = worth_of_memory();
    std::vector<Branch> list = branches(begin, from, cost_s + priced_s, true);
    if (list.size() > kMostBranches) {
      list.resize(kMostBranches);
      was_stopped_ = true;
    }
    for (const Branch& next : list) {
      const bool is_worse =
          !best_.runs.empty() && next.bound_s - worth_s >= best_.cost_s * (1 - kRounding);
      if (is_worse) return;
      const std::size_t most = most_steps_ * (best_.runs.empty() ? kMostHopeless : 1);
      if (steps_ > most) {
        was_stopped_ = true;
        return;
      }
      path_.push_back({begin, next.end, next.device});
      take(path_.back());
      const std::int64_t bytes = memory_of(path_.back());
      visit(next.end, next.device, cost_s + cost_of(begin, next.end, from, next.device),
            priced_s + prices_[next.device] * static_cast<double>(bytes));
      used_[next.device] -= bytes;
      path_.pop_back();
    }
  }

  const Network& network_;
  const Crew& crew_;
  const std::size_t most_steps_;
  std::vector<std::vector<double>> before_s_;   // [device][layer]: all layers before it
  std::vector<std::vector<std::size_t>> stop_;  // [device][layer]: the next it may not have
  std::vector<std::size_t> needs_last_;    // [begin]: the first to read what was made just before
  std::vector<std::size_t> needs_others_;  // and to read what was made before that
  std::vector<std::size_t> senders_;       // one device of each kind
  std::vector<std::size_t> sender_of_;
  std::vector<double> prices_;  // of a byte of each device
  std::vector<double> after_s_;
  double bound_s_ = 0;
  // Of the search.
  std::vector<std::int64_t> used_;
  std::vector<std::size_t> device_of_;  // by layer
  std::vector<Run> path_;
  Runs best_;
  std::size_t steps_ = 0;
  bool was_stopped_ = false;
};

}  // namespace

std::optional<Runs> best_runs(const Network& network, const Crew& crew, std::size_t most_steps) {
  if (network.size() == 0 || crew.size() == 0) return std::nullopt;
  return RunSearch(network, crew, most_steps).run();
}

}  // namespace hyps::planning
