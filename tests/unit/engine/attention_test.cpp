#include "common/model/cnn/attention.hpp"

#include <gtest/gtest.h>

#include <cmath>
#include <functional>

#include "tests/unit/engine/graphs.hpp"

namespace hyps::engine::test {
namespace {

// Two heads of 27 x 27 tokens have just over 4 MB of scores, and a last block that is not full.
constexpr std::int64_t kSide = 27;
constexpr std::int64_t kTokens = kSide * kSide;
constexpr std::size_t kScoreBytes = 2 * kTokens * kTokens * sizeof(float);

class AttentionNet : public Net {
 public:
  AttentionNet() : Net(7) {}

  std::string tokens() { return input({1, 2, kTokens, 6}); }
  std::string number(float value) { return constant(cnn::Tensor::floats({}, {value})); }
  std::string reshape(const std::string& x, const Ints& shape) {
    return add("Reshape", {x, constant(cnn::Tensor::integers({std::ssize(shape)}, shape))});
  }
  std::string swap(const std::string& x) {
    return add("Transpose", {x}, {{"perm", Ints{0, 1, 3, 2}}});
  }
  std::string scores() {
    const std::string queries = tokens();
    return add("MatMul", {queries, swap(tokens())});
  }
  std::string softmax(const std::string& x) { return add("Softmax", {x}); }
  std::string attend(const std::string& x) { return add("MatMul", {softmax(x), tokens()}); }
};

struct Export {
  const char* name;
  std::function<std::string(AttentionNet&)> build;
};

const std::vector<Export>& exports() {
  using N = AttentionNet;
  static const std::vector<Export> kExports{
      {"Scaled",
       [](N& n) {
         return n.attend(n.add("Div", {n.scores(), n.number(3)}));
       }},
      {"Biased",
       [](N& n) {
         const std::string scaled = n.add("Mul", {n.number(0.5F), n.scores()});
         const std::string biased = n.add("Add", {n.weight({2, kTokens, kTokens}), scaled});
         return n.attend(n.add("Sub", {biased, n.input({kTokens})}));
       }},
      {"MaskedRowsBecomeZeros",
       [](N& n) {
         const std::string hidden = n.add("Less", {n.input({kTokens, 1}), n.number(0)});
         const std::string p =
             n.softmax(n.add("Where", {hidden, n.number(-HUGE_VALF), n.scores()}));
         return n.add("MatMul",
                      {n.add("Where", {n.add("IsNaN", {p}), n.number(0), p}), n.tokens()});
       }},
      {"MaskedKeys",
       [](N& n) {
         const std::string seen = n.add("Less", {n.input({kTokens}), n.number(0)});
         return n.attend(n.add("Where", {seen, n.scores(), n.number(-1e4F)}));
       }},
      {"RelativePositions",
       [](N& n) {
         const std::string bias = n.add(
             "Add", {n.input({2, kSide, kSide, kSide, 1}), n.input({2, kSide, kSide, 1, kSide})});
         return n.attend(n.add("Add", {n.scores(), n.reshape(bias, {1, 2, kTokens, kTokens})}));
       }},
      {"Reshaped",
       [](N& n) {
         const std::string p = n.softmax(n.reshape(n.scores(), {2 * kTokens, kTokens}));
         return n.add("MatMul", {n.reshape(p, {1, 2, kTokens, kTokens}), n.input({kTokens, 5})});
       }},
      {"Transposed",
       [](N& n) {
         return n.add("MatMul", {n.input({1, 2, 5, kTokens}), n.swap(n.softmax(n.scores()))});
       }},
      {"Einsum",
       [](N& n) {
         const std::string s = n.add("Einsum", {n.input({1, 2, 6, kTokens}), n.tokens()},
                                     {{"equation", std::string("b h d i, b h j d -> b h i j")}});
         return n.add("Einsum", {n.tokens(), n.softmax(s)},
                      {{"equation", std::string("...jd,...ij->...di")}});
       }},
  };
  return kExports;
}

class ExportedAttention : public testing::TestWithParam<std::size_t> {};

TEST_P(ExportedAttention, IsComputedInBlocks) {
  AttentionNet net;
  net.output(exports()[GetParam()].build(net));
  const cnn::Graph graph = net.graph().value();
  const auto inputs = net.inputs();
  const auto engine = make_onednn_engine(3);
  EXPECT_LT(engine->compile(graph).value()->footprint().activations, kScoreBytes / 4);
  expect_like_reference(*engine, graph, inputs);
  EXPECT_TRUE(
      same_bits(run_with(*engine, graph, inputs), run_with(*make_onednn_engine(1), graph, inputs)));
}

INSTANTIATE_TEST_SUITE_P(All, ExportedAttention, testing::Range<std::size_t>(0, exports().size()),
                         [](const auto& test) { return exports()[test.param].name; });

TEST(Attention, IsComputedWholeIfItsProbabilitiesAreNeeded) {
  AttentionNet net;
  const std::string probabilities = net.softmax(net.scores());
  net.output(net.add("MatMul", {probabilities, net.tokens()}));
  net.output(probabilities);
  const cnn::Graph graph = net.graph().value();
  EXPECT_TRUE(cnn::find_attentions(graph).empty());
  expect_like_reference(*make_onednn_engine(2), graph, net.inputs());
}

}  // namespace
}  // namespace hyps::engine::test
