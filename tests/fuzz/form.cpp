// Multipart forms. The first line of the input is the Content-Type.
#include "common/cluster/http/form.hpp"

#include "services/gateway/http/deepstack.hpp"
#include "tests/fuzz/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace hyps;
  const auto [content_type, body] = fuzz::header_and_body(data, size);
  const auto form = http::parse_form(content_type, body);
  if (!fuzz::succeeded(form)) return 0;
  std::size_t bytes = 0;
  for (const auto& [name, value] : *form) {
    bytes += name.size() + value.size();
    fuzz::require(body.text().find(value.text()) != std::string::npos, "an invented value");
  }
  fuzz::require(bytes <= body.size(), "more bytes than were sent");
  const auto request = gateway::parse_detection_request(*form);
  if (!fuzz::succeeded(request)) return 0;
  fuzz::require(request->min_confidence >= 0 && request->min_confidence <= 1, "a bad confidence");
  return 0;
}
