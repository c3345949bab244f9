// A model's settings, as model.json and as each file of an earlier release.
#include "common/cluster/protocol/old_spec.hpp"
#include "tests/fuzz/check.hpp"

namespace hyps::fuzz {
namespace {

void check_round_trip(const Result<protocol::ModelSpec>& spec) {
  if (!succeeded(spec)) return;
  const std::string text = protocol::encode_spec(*spec);
  const auto again = protocol::decode_spec(text);
  require(again.ok(), "what was written cannot be read: " + text);
  require(protocol::encode_spec(*again) == text, "it changes when it is read again: " + text);
}

}  // namespace
}  // namespace hyps::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace hyps;
  const std::string text = fuzz::text_of(data, size);
  fuzz::check_round_trip(protocol::decode_spec(text));
  fuzz::check_round_trip(protocol::convert_spec({}, {.options = text, .replication = text}));
  for (const char* name : protocol::kOldSettingsFiles)
    fuzz::check_round_trip(protocol::convert_spec({{name, text}}));
  return 0;
}
