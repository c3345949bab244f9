// The input is a config.json, a zero byte and a safetensors file.
#include "common/model/pretrained/pretrained.hpp"

#include "common/model/pretrained/safetensors.hpp"
#include "tests/fuzz/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace hyps;
  const std::string text = fuzz::text_of(data, size);
  const std::size_t end = std::min(text.find('\0'), text.size());
  const Blob file = Blob::copy_of(std::string_view(text).substr(std::min(end + 1, text.size())));
  if (const auto tensors = pretrained::parse_safetensors(file)) {
    for (const auto& [name, tensor] : *tensors)
      fuzz::require(tensor.bytes.size() <= file.size(), "a tensor is larger than its file");
  }
  const auto graph = pretrained::build(text.substr(0, end), {file}, {1, 3, 4, 6},
                                       [](const Blob& bytes) -> Result<Blob> { return bytes; });
  fuzz::require(graph ? !graph->outputs.empty() : !graph.error().message.empty(),
                "there is neither a network nor a message");
  return 0;
}
