#include "common/plan/profile/measuring/probe.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <string>

#include "common/model/zoo/builder.hpp"

namespace hyps::profile {

namespace {

using zoo::Map;

constexpr double kMostElements = 3.3e6;  // of a map: VGG16's largest
constexpr double kMostProducts = 2e9;    // of a layer: VGG16's largest
constexpr double kMostWeights = 38e6;    // AlexNet's and VGG16's, but for the largest
constexpr int kMostLayers = 7;

class Author {
 public:
  explicit Author(std::uint64_t number)
      : number_(number),
        random_(number * 7919 + 1),
        side_(choose_side()),
        net_("probe", number + 1, side_) {}

  Result<cnn::Graph> write() {
    begin();
    const auto layers = random_.between(2, kMostLayers);
    for (std::int64_t i = 0; i < layers; ++i) add_layer();
    // Seven is coprime with the periods of the background load and of the cross-validation.
    if (number_ % 7 == 3) {
      decode();
    } else if (number_ % 7 == 5) {
      recur();
    } else if (one_in(2)) {
      end();
    }
    return net_.finish(x_);
  }

 private:
  bool one_in(std::uint64_t n) { return random_.below(n) == 0; }
  // As often between 8 and 16 as between 512 and 1024.
  std::int64_t between(std::int64_t low, std::int64_t high) {
    const double ratio = static_cast<double>(high) / static_cast<double>(low);
    return std::llround(static_cast<double>(low) * std::pow(ratio, random_.real()));
  }
  template <std::size_t N>
  std::int64_t any_of(const std::array<std::int64_t, N>& values) {
    return values[random_.below(N)];
  }
  std::string name() { return "n" + std::to_string(++named_); }

  std::int64_t choose_side() {
    constexpr std::array<std::int64_t, 8> kUsual{7, 14, 28, 56, 112, 224, 299, 416};
    return one_in(2) ? any_of(kUsual) : between(7, 448);
  }
  [[nodiscard]] double area() const { return static_cast<double>(side_ * side_); }

  // So many that map, weights and work stay within bounds.
  std::int64_t channels(double products_of_each, double weights_of_each) {
    const double most = std::min({2048.0, kMostElements / area(), kMostProducts / products_of_each,
                                  kMostWeights / weights_of_each});
    const std::int64_t many =
        between(8, std::max<std::int64_t>(9, static_cast<std::int64_t>(most)));
    if (one_in(8)) return many;  // most networks have multiples of 8 or more
    const std::int64_t unit = many >= 64 && !one_in(3) ? 32 : 8;
    return std::max<std::int64_t>(unit, many / unit * unit);
  }

  // What a picture goes through first.
  void begin() {
    const std::int64_t kernel = side_ < 16 ? 3 : any_of<4>({3, 3, 7, 11});
    const std::int64_t stride = side_ < 64 ? 1 : any_of<3>({1, 2, kernel > 7 ? 4 : 2});
    x_ = net_.input();
    convolve(kernel, stride, 1);
    follow();
  }

  void add_layer() {
    switch (random_.below(16)) {
      case 0:
      case 1:
        return pool();
      case 2:
        return residual();
      case 3:
        return beside();
      case 4:
        x_ = net_.relu(name(), net_.batch_norm(name(), x_));  // before a convolution, as DenseNet
        return;
      case 5:
        return function(1);
      case 6:
        return deal();
      case 7:
      case 8:
        convolve(any_of<3>({3, 3, 5}), any_of<3>({1, 1, 2}), x_.channels);
        return follow();
      case 9:
        return oblong();
      case 10:
      case 11:
      case 12:
        convolve(1, one_in(8) ? 2 : 1, 1);
        return follow();
      default:
        convolve(one_in(6) ? 5 : 3, one_in(5) ? 2 : 1, 1);
        return follow();
    }
  }

  void convolve(std::int64_t kernel, std::int64_t stride, std::int64_t groups) {
    zoo::Conv spec;
    spec.kernel = std::min(kernel, side_);
    spec.pad = one_in(8) ? 0 : spec.kernel / 2;
    spec.stride = side_ < 8 ? 1 : stride;
    spec.groups = groups;
    spec.bias = !one_in(3);
    side_ = (side_ + 2 * spec.pad - spec.kernel) / spec.stride + 1;
    const auto window = static_cast<double>(x_.channels * spec.kernel * spec.kernel);
    spec.channels = groups > 1 ? x_.channels : channels(window * area(), window);
    x_ = net_.conv(name(), x_, spec);
  }

  void oblong() {
    const std::int64_t length = std::min<std::int64_t>(any_of<3>({3, 5, 7}), side_ | 1);
    const auto window = static_cast<double>(x_.channels * length);
    const std::int64_t many = channels(window * area(), window);
    x_ = one_in(2) ? net_.conv(name(), x_, zoo::Oblong{many, 1, length})
                   : net_.conv(name(), x_, zoo::Oblong{many, length, 1});
    follow();
  }

  // What the engine computes along with a convolution.
  void follow() {
    if (one_in(3)) x_ = net_.batch_norm(name(), x_);
    if (!one_in(5)) function(4);
  }

  // Relu as often as the others together, times `relus`.
  void function(std::uint64_t relus) {
    switch (random_.below(3 + 3 * relus)) {
      case 0:
        x_ = net_.leaky_relu(name(), x_, 0.1F);
        return;
      case 1:
        x_ = net_.relu6(name(), x_);
        return;
      case 2:
        x_ = net_.sigmoid(name(), x_);
        return;
      default:
        x_ = net_.relu(name(), x_);
    }
  }

  void pool() {
    if (side_ < 4) return;
    zoo::Pool spec;
    spec.kernel = any_of<4>({2, 2, 3, 3});
    spec.stride = one_in(3) ? 1 : 2;
    spec.pad = spec.kernel == 3 && one_in(2) ? 1 : 0;
    side_ = (side_ + 2 * spec.pad - spec.kernel) / spec.stride + 1;
    x_ = one_in(3) ? net_.average_pool(name(), x_, spec) : net_.max_pool(name(), x_, spec);
  }

  // ResNet's shortcut; every other one is such that the engine cannot add in place.
  void residual() {
    const Map before = x_;
    const auto window = static_cast<double>(x_.channels * 9);
    const bool is_cheap = window * area() * static_cast<double>(x_.channels) < kMostProducts;
    const std::int64_t kernel = is_cheap ? 3 : 1;
    x_ = net_.conv(name(), x_, {.channels = x_.channels, .kernel = kernel, .pad = kernel / 2});
    if (one_in(2)) x_ = net_.relu(name(), x_);
    x_ = net_.relu(name(), net_.add(name(), x_, before));
  }

  // Inception's branches.
  void beside() {
    const Map before = x_;
    const auto window = static_cast<double>(x_.channels);
    const std::int64_t many = channels(9 * window * area(), 9 * window);
    const Map narrow = net_.relu(name(), net_.conv(name(), before, zoo::Conv{.channels = many}));
    const Map wide =
        net_.relu(name(), net_.conv(name(), before, {.channels = many, .kernel = 3, .pad = 1}));
    x_ = net_.concat(name(), {narrow, wide});
  }

  // ShuffleNet's.
  void deal() {
    if (x_.channels % 2 != 0) return;
    const auto [first, second] = net_.halves(name(), x_);
    const Map changed =
        net_.relu(name(), net_.conv(name(), second, zoo::Conv{.channels = second.channels}));
    x_ = net_.shuffle(name(), net_.concat(name(), {first, changed}), 2, side_);
  }

  // A decoder's transposed convolutions.
  void decode() {
    for (int i = 0; i < 2; ++i) {
      zoo::Conv spec;
      spec.stride = side_ > 112 || one_in(5) ? 1 : 2;
      spec.kernel = spec.stride == 1 ? 3 : any_of<4>({2, 2, 3, 4});
      spec.pad = spec.kernel > 2 ? 1 : 0;
      const auto window = static_cast<double>(x_.channels * spec.kernel * spec.kernel);
      const double products = window * area();
      side_ = (side_ - 1) * spec.stride + spec.kernel - 2 * spec.pad;
      spec.channels = channels(products, window);
      x_ = net_.conv_transpose(name(), x_, spec);
      follow();
    }
    x_ = net_.global_average_pool(name(), x_);
  }

  // Recurrent layers, on a sequence that a fully connected layer makes.
  void recur() {
    const std::int64_t steps = between(4, 64);
    const std::int64_t features = between(16, 256);
    x_ = net_.global_average_pool(name(), x_);
    x_ = net_.flatten(name(), x_, 1);
    x_ = net_.fully_connected(name(), x_, steps * features);
    x_ = net_.reshape(name(), x_, {steps, 1, features});
    x_.channels = features;
    for (int i = 0; i < 2; ++i) {
      const auto cell = static_cast<zoo::Cell>(random_.below(3));
      x_ = net_.recurrent(name(), x_, {cell, between(16, 384), one_in(2)});
    }
  }

  // A classifier's end, or a map of classes.
  void end() {
    if (one_in(4)) {
      x_ = net_.softmax(name(), x_);
    } else {
      std::int64_t pixels = side_ * side_;
      if (static_cast<double>(x_.channels) * area() > 30'000 || one_in(2)) {
        x_ = net_.global_average_pool(name(), x_);
        pixels = 1;
      }
      x_ = net_.flatten(name(), x_, pixels);
      for (std::int64_t i = random_.between(1, 3); i > 0; --i) {
        const auto most =
            static_cast<std::int64_t>(kMostWeights / static_cast<double>(x_.channels));
        x_ =
            net_.fully_connected(name(), x_, between(10, std::clamp<std::int64_t>(most, 11, 4096)));
        if (one_in(2)) x_ = net_.relu(name(), x_);
      }
      if (!one_in(3)) x_ = net_.softmax(name(), x_);
    }
    if (one_in(2)) x_ = net_.arg_max(name(), x_);
  }

  std::uint64_t number_;
  Random random_;
  std::int64_t side_;  // of the map now
  zoo::Builder net_;
  Map x_;
  int named_ = 0;
};

}  // namespace

Result<cnn::Graph> make_probe(std::uint64_t number) { return Author(number).write(); }

}  // namespace hyps::profile
