// The records that releases up to 0.7.0 stored: as they are, and as the body of a frame.
#include "services/hub/storage/format_1.hpp"
#include "tests/fuzz/check.hpp"

namespace hyps::fuzz {
namespace {

Blob frame_of(const Blob& body) {
  constexpr unsigned kByteBits = 8;
  std::string frame = "HYPS";
  const std::uint64_t checksum = checksum_of(body.bytes());
  for (unsigned byte = 0; byte < sizeof checksum; ++byte)
    frame += static_cast<char>(checksum >> (byte * kByteBits));
  return Blob::of(frame.append(body.text()));
}

void convert_twice(const Blob& record) {
  using namespace hub::format_1;
  for (const auto convert : {convert_plan, convert_worker, convert_job}) {
    const auto converted = convert(record);
    if (!succeeded(converted)) continue;
    const auto again = convert(*converted);
    require(again.ok(), "a converted record cannot be read: " + std::string(converted->text()));
    require(again->text() == converted->text(),
            "a second conversion changes the record: " + std::string(converted->text()));
  }
}

}  // namespace
}  // namespace hyps::fuzz

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace hyps;
  const Blob input = Blob::of(fuzz::text_of(data, size));
  fuzz::convert_twice(input);
  fuzz::convert_twice(fuzz::frame_of(input));
  return 0;
}
