// Workers of one arithmetic() that differ in a bit are taken for liars. So whoever changes the bits
// changes what the engine calls its arithmetic, too.
#include <map>

#include "common/base/digest.hpp"
#include "common/model/zoo/zoo.hpp"
#include "graphs.hpp"

namespace hyps::engine::test {
namespace {

// Dense, grouped and depthwise convolutions, concatenations, residuals, poolings, matrix products;
// and what the scalar reference computes.
Digest digest_of_results() {
  std::string digests;
  const auto engine = make_onednn_engine(1);
  for (const char* name : {"mobilenet_v2", "shufflenet", "squeezenet1_1"}) {
    const cnn::Graph graph = zoo::make(name, 1).value();
    Random random(2);
    const auto outputs = run_with(*engine, graph, {random_tensor(random, graph.inputs[0].shape)});
    for (const cnn::Tensor& output : outputs) digests += digest_of(output.data.bytes()).hex();
  }
  Net net(3);
  const auto x = net.conv(net.input({1, 16, 9, 9}), {8, 16, 3, 3});
  net.output(
      net.add("Softmax", {net.add("Tanh", {net.add("InstanceNormalization",
                                                   {x, net.weight({8}), net.weight({8})})})}));
  const cnn::Graph graph = net.graph().value();
  const auto inputs = net.inputs();
  for (const auto& each : {make_onednn_engine(1), make_reference_engine()}) {
    digests += digest_of(run_with(*each, graph, inputs)[0].data.bytes()).hex();
  }
  return digest_of(digests);
}

TEST(Bits, AreThoseThatTheArithmeticIsKnownFor) {
  const std::string same = " oneDNN 2.6.3 cc 12.2.0 libc 2.36 cpu ";
  const std::string pi = "asimd XNNPACK 2024, oneDNN 3.7.2 cc 14.2.0 libc 2.41 cpu 0x41 ";
  // Each row is the output of a run. After raising the revision, replace all rows by those that you
  // can produce, and never relabel one.
  const std::map<std::string, std::string> known{
      {"avx2" + same + "GenuineIntel 6 85 r12", "b84e0b0f530b4fae9cd6633f339a52d4"},
      {"avx512_core" + same + "GenuineIntel 6 85 r12", "59cac0e9171b52a089f125ed0893f592"},
      {"sse41" + same + "GenuineIntel 6 85 r12", "e9c019a6b57f3500ad5efeb7be9e2988"},
      {"avx2 oneDNN 2.6.3 cc 16.2.0 libc 2.36 cpu AuthenticAMD 25 1 r12",
       "b84e0b0f530b4fae9cd6633f339a52d4"},
      // tests/arm_digests.sh produces these under emulation.
      {pi + "0xd08 r12", "da03ef6af31942cbb38d59ab736f638b"},
      {pi + "0xd0b r12", "da03ef6af31942cbb38d59ab736f638b"},
  };
  const std::string arithmetic = make_onednn_engine(1)->arithmetic();
  const std::string bits = digest_of_results().hex();
  const auto expected = known.find(arithmetic);
  const std::string row = "{\"" + arithmetic + "\", \"" + bits + "\"}";
  const std::string revision = arithmetic.substr(arithmetic.rfind(' '));
  ASSERT_FALSE(known.empty()) << "record " << row;
  for (const auto& [name, digest] : known) {
    ASSERT_TRUE(name.ends_with(revision)) << "the revision has changed; record " << row;
  }
  if (expected == known.end()) GTEST_SKIP() << "not known: " << row;
  EXPECT_EQ(bits, expected->second) << "the engine gives other bits than before: raise kRevision "
                                       "in common/model/engine/arithmetic.cpp";
}

}  // namespace
}  // namespace hyps::engine::test
