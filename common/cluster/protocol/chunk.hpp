// A part of a feature map, between the hub and workers, voters and clients.
#pragma once

#include <cstdint>
#include <string>

#include "common/base/blob.hpp"
#include "common/base/ids.hpp"
#include "common/cluster/protocol/fields.hpp"
#include "common/cluster/protocol/refs.hpp"

namespace hyps::protocol {

struct Chunk {
  std::uint64_t stream = 0;  // chosen by the sender, new for every sending
  TaskKey task;
  Epoch epoch = 0;
  std::string tensor;
  std::uint64_t offset = 0;
  std::uint64_t total = 0;
  Blob data;
  std::uint64_t raw_bytes = 0;  // 0: data is as it is; else compressed from so many
  // Of the tensor. size() + offset <= total.
  [[nodiscard]] std::uint64_t size() const { return raw_bytes != 0 ? raw_bytes : data.size(); }
  HYPS_FIELDS(Chunk, stream, task, epoch, tensor, offset, total, data, raw_bytes)
};

}  // namespace hyps::protocol
