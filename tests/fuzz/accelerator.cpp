// The replies of inference servers, through the real clients. One that begins with H is HTTP.
#include "tests/fuzz/check.hpp"
#include "tests/support/scripted_server.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace hyps;
  const std::string reply = fuzz::text_of(data, size);
  const auto result = test::infer_with_reply(!reply.starts_with('H'), reply);
  fuzz::require(!result || result->detections.size() <= 20,
                "there are more boxes than a reply holds");
  return 0;
}
