#include "common/cluster/protocol/steps.hpp"

#include <gnu/libc-version.h>
#include <sys/utsname.h>

namespace hyps::protocol {

// The C library's version stands for the distribution, which supplies the image decoders.
std::string steps_fingerprint() {
  utsname system{};
  ::uname(&system);
  return std::string(kStepsRevision) + system.machine + "-" + gnu_get_libc_version();
}

std::string_view decoders_of(std::string_view fingerprint) {
  const std::size_t at = fingerprint.find(kStepsRevision);
  if (at == std::string_view::npos) return {};
  fingerprint.remove_prefix(at + kStepsRevision.size());
  return fingerprint.substr(0, fingerprint.find(' '));
}

}  // namespace hyps::protocol
