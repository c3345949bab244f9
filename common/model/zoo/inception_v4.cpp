// Inception v4: Szegedy et al. 2017, for 299x299 pictures.
#include "common/model/zoo/topologies.hpp"

namespace hyps::zoo {

namespace {

// A convolution, its batch norm and a ReLU; without padding, as the paper's "V".
Map step(Builder& net, const std::string& name, const Map& x, Conv spec) {
  spec.bias = false;
  const Map y = net.batch_norm(name + ".bn", net.conv(name, x, spec), 1e-3F);
  return net.relu(name + ".relu", y);
}

Map same(Builder& net, const std::string& name, const Map& x, const Oblong& spec) {
  return net.relu(name + ".relu", net.batch_norm(name + ".bn", net.conv(name, x, spec), 1e-3F));
}

Map averaged(Builder& net, const std::string& name, const Map& x, std::int64_t channels) {
  const Map pool = net.average_pool(name + ".pool", x, {.kernel = 3, .stride = 1, .pad = 1});
  return step(net, name + ".pool_proj", pool, {.channels = channels});
}

constexpr Pool kHalf{.kernel = 3, .stride = 2};

// Figure 3.
Map stem(Builder& net) {
  Map x = step(net, "conv1", net.input(), {.channels = 32, .kernel = 3, .stride = 2});
  x = step(net, "conv2", x, {.channels = 32, .kernel = 3});
  x = step(net, "conv3", x, {.channels = 64, .kernel = 3, .pad = 1});
  x = net.concat("mixed3", {net.max_pool("pool3", x, kHalf),
                            step(net, "conv4", x, {.channels = 96, .kernel = 3, .stride = 2})});
  Map left = step(net, "mixed4.left1", x, {.channels = 64});
  left = step(net, "mixed4.left2", left, {.channels = 96, .kernel = 3});
  Map right = step(net, "mixed4.right1", x, {.channels = 64});
  right = same(net, "mixed4.right2", right, {64, 1, 7});
  right = same(net, "mixed4.right3", right, {64, 7, 1});
  right = step(net, "mixed4.right4", right, {.channels = 96, .kernel = 3});
  x = net.concat("mixed4", {left, right});
  const Map half = step(net, "conv5", x, {.channels = 192, .kernel = 3, .stride = 2});
  return net.concat("mixed5", {half, net.max_pool("pool5", x, kHalf)});
}

// Figure 4.
Map block_a(Builder& net, const std::string& name, const Map& x) {
  const Map one = step(net, name + ".1x1", x, {.channels = 96});
  Map three = step(net, name + ".3x3_1", x, {.channels = 64});
  three = step(net, name + ".3x3_2", three, {.channels = 96, .kernel = 3, .pad = 1});
  Map twice = step(net, name + ".3x3dbl_1", x, {.channels = 64});
  twice = step(net, name + ".3x3dbl_2", twice, {.channels = 96, .kernel = 3, .pad = 1});
  twice = step(net, name + ".3x3dbl_3", twice, {.channels = 96, .kernel = 3, .pad = 1});
  return net.concat(name, {one, three, twice, averaged(net, name, x, 96)});
}

// Figure 7, with the widths of table 1.
Map shrink_a(Builder& net, const std::string& name, const Map& x) {
  const Map three = step(net, name + ".3x3", x, {.channels = 384, .kernel = 3, .stride = 2});
  Map twice = step(net, name + ".3x3dbl_1", x, {.channels = 192});
  twice = step(net, name + ".3x3dbl_2", twice, {.channels = 224, .kernel = 3, .pad = 1});
  twice = step(net, name + ".3x3dbl_3", twice, {.channels = 256, .kernel = 3, .stride = 2});
  return net.concat(name, {three, twice, net.max_pool(name + ".pool", x, kHalf)});
}

// Figure 5.
Map block_b(Builder& net, const std::string& name, const Map& x) {
  const Map one = step(net, name + ".1x1", x, {.channels = 384});
  Map seven = step(net, name + ".7x7_1", x, {.channels = 192});
  seven = same(net, name + ".7x7_2", seven, {224, 1, 7});
  seven = same(net, name + ".7x7_3", seven, {256, 7, 1});
  Map twice = step(net, name + ".7x7dbl_1", x, {.channels = 192});
  twice = same(net, name + ".7x7dbl_2", twice, {192, 7, 1});
  twice = same(net, name + ".7x7dbl_3", twice, {224, 1, 7});
  twice = same(net, name + ".7x7dbl_4", twice, {224, 7, 1});
  twice = same(net, name + ".7x7dbl_5", twice, {256, 1, 7});
  return net.concat(name, {one, seven, twice, averaged(net, name, x, 128)});
}

// Figure 8.
Map shrink_b(Builder& net, const std::string& name, const Map& x) {
  Map three = step(net, name + ".3x3_1", x, {.channels = 192});
  three = step(net, name + ".3x3_2", three, {.channels = 192, .kernel = 3, .stride = 2});
  Map seven = step(net, name + ".7x7x3_1", x, {.channels = 256});
  seven = same(net, name + ".7x7x3_2", seven, {256, 1, 7});
  seven = same(net, name + ".7x7x3_3", seven, {320, 7, 1});
  seven = step(net, name + ".7x7x3_4", seven, {.channels = 320, .kernel = 3, .stride = 2});
  return net.concat(name, {three, seven, net.max_pool(name + ".pool", x, kHalf)});
}

// Figure 6.
Map block_c(Builder& net, const std::string& name, const Map& x) {
  const Map one = step(net, name + ".1x1", x, {.channels = 256});
  const Map three = step(net, name + ".3x3_1", x, {.channels = 384});
  Map twice = step(net, name + ".3x3dbl_1", x, {.channels = 384});
  twice = same(net, name + ".3x3dbl_2", twice, {448, 3, 1});
  twice = same(net, name + ".3x3dbl_3", twice, {512, 1, 3});
  return net.concat(
      name, {one, same(net, name + ".3x3_2a", three, {256, 1, 3}),
             same(net, name + ".3x3_2b", three, {256, 3, 1}),
             same(net, name + ".3x3dbl_4a", twice, {256, 1, 3}),
             same(net, name + ".3x3dbl_4b", twice, {256, 3, 1}), averaged(net, name, x, 256)});
}

}  // namespace

Map inception_v4(Builder& net) {
  Map x = stem(net);
  for (int i = 1; i <= 4; ++i) x = block_a(net, "a" + std::to_string(i), x);
  x = shrink_a(net, "shrink_a", x);
  for (int i = 1; i <= 7; ++i) x = block_b(net, "b" + std::to_string(i), x);
  x = shrink_b(net, "shrink_b", x);
  for (int i = 1; i <= 3; ++i) x = block_c(net, "c" + std::to_string(i), x);
  x = net.flatten("flatten", net.global_average_pool("pool", x), 1);
  return net.fully_connected("fc", x, 1000, Gain::linear);
}

}  // namespace hyps::zoo
