// Constructs that current exporters write.
#include "tests/conformance/onnx/text_models.hpp"

namespace hyps::conformance {
namespace {

using testing::HasSubstr;

TEST(Exports, SinCosAndTrilu) {
  const auto graph = checked(load_text(R"((float[2,2] x) => (float y) {
    s = Sin(x)  c = Cos(x)  t = Trilu(c)  y = Add(s, t) })"));
  EXPECT_THAT(compute(graph, {0, 1, 1, 0}), is_near({1, 1.38177F, 0.84147F, 1}));
}

TEST(Exports, EmptyColumnsCrossPartitionsAndReachDetections) {
  const auto graph = checked(load_text(R"((float[2,2] x) => (float y)
    <float[2,2] w = {1, 0, 0, 1}, int64[2] parts = {2, 0}, int64 first = {0}> {
    a = MatMul(x, w)  b, none = Split<axis = 1>(a, parts)  scaled = Sigmoid(none)
    c = MatMul(b, w)  d = Concat<axis = 1>(c, none, scaled)  e = MatMul(d, w)
    scores = Gather<axis = 1>(e, first)  found = NonZero(scores)  rows = Transpose(found)
    boxes = GatherND(e, rows)  extra = GatherND(none, rows)
    y = Concat<axis = 1>(boxes, extra) })"));
  EXPECT_EQ(compute(graph, {0, 1, 2, 3}), (Floats{2, 3}));
  EXPECT_EQ(compute(graph, {0, 1, 0, 3}), Floats{});
  EXPECT_GT(test::expect_plans_equal_the_whole(graph, 20).partitions, 20);
}

TEST(Exports, LoopOfConstantsFolds) {
  const auto graph = checked(load_text(R"((float[4] x) => (float y)
    <int64 n = {3}, int64 start = {0}, float two = {2}> {
    empty = SequenceEmpty()
    total, sums = Loop(n, _, start, empty) <body = g (i, go, sum, list) => (go, next, more) {
      next = Add(sum, i)  more = SequenceInsert(list, next) }>
    indices = ConcatFromSequence<axis = 0, new_axis = 1>(sums)
    offset = CastLike(two, total)  moved = Sub(indices, offset)  y = Gather(x, moved) })"));
  EXPECT_EQ(graph.nodes.size(), 1U);
  EXPECT_EQ(compute(graph, {10, 11, 12, 13}), (Floats{12, 13, 11}));
}

TEST(Exports, IfAroundNms) {
  const auto graph = checked(load_text(R"((float[3] x) => (float y)
    <float[3,4] all = {0, 0, 4, 4, 0, 0, 4, 5, 8, 8, 9, 9}, int64 zero = {0}, int64 two = {2},
     int64[1] axis = {0}, int64[2] axes = {0, 1}, int64[1] most = {9}, float[1] iou = {0.5}> {
    found = NonZero(x)  rows = Transpose(found)
    boxes = GatherND(all, rows)  scores = GatherND(x, rows)
    shape = Shape(boxes)  size = ReduceProd<keepdims = 0>(shape)  nothing = Equal(size, zero)
    keep = If(nothing) <then_branch = a () => (int64 none) { none = Slice(axis, axis, axis) },
      else_branch = b () => (int64 kept) {
        offset = ReduceMax(boxes)  moved = Add(boxes, offset)
        b = Unsqueeze(moved, axis)  s = Unsqueeze(scores, axes)
        best = NonMaxSuppression(b, s, most, iou)  kept = Gather<axis = 1>(best, two) }>
    y = Gather(scores, keep) })"));
  EXPECT_EQ(compute(graph, {1, 2, 3}), (Floats{3, 2}));
  EXPECT_EQ(compute(graph, {1, 0, 0}), Floats{1});
  EXPECT_EQ(compute(graph, {0, 0, 0}), Floats{});
}

TEST(Exports, IfChoosesBetweenDifferentLengths) {
  const auto graph = checked(load_text(R"((float[1,1] x) => (float y) {
    c = Cast<to = 9>(x)
    y = If(c) <then_branch = a () => (float t) { t = Concat<axis = 1>(x, x) },
               else_branch = b () => (float t) { t = Cos(x) }> })"));
  EXPECT_EQ(compute(graph, {3}), (Floats{3, 3}));
  EXPECT_EQ(compute(graph, {0}), Floats{1});
}

TEST(Exports, CausalAttentionWithTwoHeads) {
  const auto graph = checked(load_text(R"((float[1,2,2] x) => (float y) {
    y = Attention<q_num_heads = 2, kv_num_heads = 2, is_causal = 1>(x, x, x) })",
                                       23));
  // The second token's scores are (0, 1) in the first head and (0, 0) in the second.
  EXPECT_THAT(compute(graph, {0, 4, 1, 0}), is_near({0, 4, 0.73106F, 2}));
}

TEST(Exports, BidirectionalLstmIsAForwardAndAReversedPass) {
  const std::string head = "(float[3,1,1] x, float[1,4,1] w, float[1,4,1] r) => (float y) {";
  const auto forward = checked(load_text(head + "y = LSTM(x, w, r) }"));
  const auto both = checked(load_text(head + R"(
    w2 = Concat<axis = 0>(w, w)  r2 = Concat<axis = 0>(r, r)
    y = LSTM<direction = "bidirectional">(x, w2, r2) })"));
  const Floats f = compute(forward, {1, -2, 3});
  const Floats b = compute(forward, {3, -2, 1});
  EXPECT_EQ(compute(both, {1, -2, 3}), (Floats{f[0], b[2], f[1], b[1], f[2], b[0]}));
}

TEST(Exports, GruResetsBeforeOrAfterItsLinearStep) {
  // Both gates are a half. The candidate is tanh(x + h / 2 + 1) or tanh(x + (h + 1) / 2).
  for (const int last : {0, 1}) {
    const auto graph = checked(load_text(R"((float[2,1,1] x) => (float y)
      <float[1,3,1] w = {0, 0, 1}, float[1,6] b = {0, 0, 0, 0, 0, 1}> {
      _, y = GRU<activations = ["Sigmoid", "Tanh"], linear_before_reset = )" +
                                         std::to_string(last) + ">(x, w, w, b) }"));
    float h = 0;
    for (const float x : {0.5F, -2.0F}) h = (h + std::tanh(x + h / 2 + (last == 1 ? 0.5F : 1))) / 2;
    EXPECT_THAT(compute(graph, {0.5F, -2}), is_near({h}));
  }
}

TEST(Exports, EinsumBroadcastsAndRefusesBadEquations) {
  const auto text = [](const std::string& equation) {
    return "(float[2,2] x) => (float y) <float[1,2] w = {1, 10}> { y = Einsum<equation = \"" +
           equation + "\">(x, w) }";
  };
  EXPECT_THAT(compute(checked(load_text(text("...i,...i"))), {1, 2, 3, 4}), is_near({21, 43}));
  EXPECT_THAT(compute(checked(load_text(text("ba,cb"))), {1, 2, 3, 4}), is_near({31, 42}));
  for (const char* bad :
       {"", "ij", "i,ij", "ij,ii", "ij,ij->k", "ij,ij->ii", "i1,ij", "......,ij"}) {
    EXPECT_THAT(refusal_of(text(bad)), HasSubstr("Einsum")) << bad;
  }
}

TEST(Exports, ControlFlowThatCannotBeFlattenedIsRefused) {
  const std::vector<std::pair<std::string, std::string>> cases{
      {"y = Loop(_, _, x) <body = g (i, c, v) => (c, v) {}>", "without long loops"},
      {"c = Cast<to = 9>(x)  y = Loop(n, c, x) <body = g (i, c, v) => (c, v) {}>",
       "the condition must be a constant"},
      {"y = Loop(n, _, x) <body = g (i, c) => (c) {}>", "3 inputs and 2 outputs"},
      {"y = Loop(n, _, x) <body = g (i, c, v) => (c, z) {}>", "'z' is used before"},
      {"y = If(x)", "must be a single bool"},
      {"y = SequenceConstruct(x)", "an output is a sequence"},
      {"s = SequenceConstruct(x)  y = Relu(s)", "is given a sequence"},
      {"s = SequenceConstruct(x)  y = SequenceAt(s, n)", "outside a sequence of length 1"},
      {"s = SequenceEmpty()  y = SequenceErase(s)", "outside a sequence of length 0"},
      {"y = SequenceAt(x, n)", "input 0 must be a sequence"}};
  for (const auto& [nodes, message] : cases) {
    EXPECT_THAT(refusal_of("(float[1] x) => (float y) <int64 n = {2}> {" + nodes + "}"),
                HasSubstr(message));
  }
}

}  // namespace
}  // namespace hyps::conformance
