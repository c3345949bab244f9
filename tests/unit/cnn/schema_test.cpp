// What ONNX's own library says of the operators: attributes, their kinds, numbers of inputs. The
// only file that asks it; newer libraries know newer opsets.
#ifndef ONNX_ML
#define ONNX_ML 1
#define ONNX_NAMESPACE onnx
#endif
#include <onnx/defs/schema.h>

#include "fitting.hpp"

namespace hyps::cnn::testing {
namespace {

using ::onnx::AttributeProto;
using ::onnx::OpSchema;

int latest_known() {
  return ::onnx::OpSchemaRegistry::DomainToVersionRange::Instance().Map().at("").second;
}

// A case that the operator accepts in this opset, if there is one.
std::optional<Case> accepted_case(const Operator& op, int opset) {
  for (std::uint64_t seed = 0; seed < 300; ++seed) {
    Random random(seed);
    Case test{std::string(op.type), {}, {Tensor{}}, opset};
    make_inputs_fit(random, test);
    if (test.opset == opset && error_of(test).empty()) return test;
  }
  return std::nullopt;
}

Attribute of_another_kind(const OpSchema::Attribute& attribute) {
  if (attribute.type == AttributeProto::FLOAT) return std::int64_t{1};
  return 1.0F;
}

std::optional<Attribute> default_of(const OpSchema::Attribute& attribute) {
  const AttributeProto& value = attribute.default_value;
  switch (value.type()) {
    case AttributeProto::INT:
      return std::int64_t{value.i()};
    case AttributeProto::FLOAT:
      return value.f();
    case AttributeProto::STRING:
      return value.s();
    default:
      return std::nullopt;
  }
}

void check_attribute(const Case& fitting, const OpSchema::Attribute& attribute) {
  SCOPED_TRACE("attribute " + attribute.name);
  Case test = fitting;
  test.attributes[attribute.name] = of_another_kind(attribute);
  EXPECT_NE(error_of(test), "");
  test = fitting;
  test.attributes.erase(attribute.name);
  if (attribute.required) {
    EXPECT_NE(error_of(test), "") << "it is required";
  }
  const auto value = default_of(attribute);
  if (!value) return;
  const std::string without = error_of(test);
  test.attributes[attribute.name] = *value;
  EXPECT_EQ(error_of(test), without) << "its default changes nothing";
}

void check_inputs(const Case& fitting, const OpSchema& schema) {
  Case test = fitting;
  test.inputs.resize(static_cast<std::size_t>(schema.min_input()));
  if (!test.inputs.empty()) {
    test.inputs.pop_back();
    EXPECT_NE(error_of(test), "") << "too few inputs";
  }
  if (schema.max_input() > 100) return;  // any number
  test = fitting;
  test.inputs.resize(static_cast<std::size_t>(schema.max_input()) + 1, Tensor::floats({}, {1}));
  EXPECT_NE(error_of(test), "") << "too many inputs";
}

class Schema : public ::testing::TestWithParam<const Operator*> {};

TEST_P(Schema, AgreesWithOnnx) {
  const Operator& op = *GetParam();
  if (op.opset_min > latest_known()) GTEST_SKIP() << "it is younger than the installed library";
  int compared = 0;
  for (int opset = op.opset_min; opset <= std::min(op.opset_max, latest_known()); ++opset) {
    SCOPED_TRACE("opset " + std::to_string(opset));
    const OpSchema* schema = ::onnx::OpSchemaRegistry::Schema(std::string(op.type), opset, "");
    ASSERT_NE(schema, nullptr) << "there is no such operator";
    const auto fitting = accepted_case(op, opset);
    if (!fitting) continue;
    ++compared;
    check_inputs(*fitting, *schema);
    for (const auto& [name, attribute] : schema->attributes()) check_attribute(*fitting, attribute);
  }
  EXPECT_GT(compared, 0);
}

INSTANTIATE_TEST_SUITE_P(Operators, Schema, ::testing::ValuesIn(onnx_operators()),
                         [](const auto& op) { return std::string(op.param->type); });

}  // namespace
}  // namespace hyps::cnn::testing
