// The broker's file of waiting images, and the records in it.
#include "services/broker/spool.hpp"

#include "common/base/descriptor.hpp"
#include "common/cluster/security/envelope.hpp"
#include "tests/fuzz/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace hyps;
  const std::string bytes = fuzz::text_of(data, size);
  (void)bus::plugin::decode_input(Blob::copy_of(bytes));
  fuzz::require(!seal::open_envelope("secret", bytes).ok(), "a forged envelope opens");
  const Descriptor file = Descriptor::in_memory(bytes);
  broker::Spool spool(file.number());
  const broker::SpoolState state = spool.run({.reads = true});
  broker::Ticket previous;
  for (const broker::QueuedImage& image : state.read) {
    fuzz::require(std::exchange(previous, image.ticket) < image.ticket, "the tickets do not rise");
    (void)bus::plugin::decode_input(image.record);
  }
  fuzz::require(previous == state.last, "the queue would wait for an image that is not there");
  return 0;
}
