// Files, in parts of kPartBytes (the last one shorter), between the hub and all others.
#pragma once

#include <cstdint>
#include <string>

#include "common/base/blob.hpp"
#include "common/base/digest.hpp"
#include "common/cluster/protocol/fields.hpp"

namespace hyps::protocol {

inline constexpr std::uint64_t kPartBytes = 256 * 1024;

struct PartPut {  // peer → hub; answered by PartStored or Refused
  Digest file;
  std::uint64_t bytes = 0;  // of the whole file
  std::uint64_t offset = 0;
  Blob data;
  HYPS_FIELDS(PartPut, file, bytes, offset, data)
};
struct PartStored {
  Digest file;
  std::uint64_t offset = 0;
  HYPS_FIELDS(PartStored, file, offset)
};
struct PartGet {  // peer → hub; answered by Part or Refused
  Digest file;
  std::uint64_t offset = 0;
  HYPS_FIELDS(PartGet, file, offset)
};
struct Part {
  Digest file;
  std::uint64_t offset = 0;
  Blob data;
  HYPS_FIELDS(Part, file, offset, data)
};
struct Refused {              // the answer to a Part*, Deploy, Query that cannot be done
  std::uint64_t request = 0;  // of Deploy, Remove or Query
  Digest file;                // of a Part*
  std::uint64_t offset = 0;
  std::string kind;  // to_string(ErrorKind)
  std::string message;
  HYPS_FIELDS(Refused, request, file, offset, kind, message)
};

}  // namespace hyps::protocol
