#include "common/model/pretrained/safetensors.hpp"

#include <cstring>
#include <nlohmann/json.hpp>

#include "common/base/json.hpp"
#include "common/base/printable.hpp"
#include "common/model/onnx/foreign_formats.hpp"

namespace hyps::pretrained {
namespace {

constexpr std::uint64_t kMaxHeaderBytes = 8U << 20U;
constexpr std::uint64_t kMaxElements = std::uint64_t{1} << 32U;

bool is_list_of_counts(const nlohmann::json& list) {
  return list.is_array() && std::ranges::all_of(list, [](const nlohmann::json& item) {
           return item.is_number_unsigned();
         });
}

Result<StoredTensor> read_entry(const nlohmann::json& entry, const Blob& data) {
  if (!entry.is_object() || !entry.contains("dtype") || !entry["dtype"].is_string() ||
      !entry.contains("shape") || !is_list_of_counts(entry["shape"]) ||
      !entry.contains("data_offsets") || !is_list_of_counts(entry["data_offsets"]) ||
      entry["data_offsets"].size() != 2)
    return invalid("its entry is malformed");
  StoredTensor tensor{entry["dtype"].get<std::string>(), {}, {}};
  std::uint64_t elements = 1;
  for (const nlohmann::json& item : entry["shape"]) {
    const auto extent = item.get<std::uint64_t>();
    elements *= extent;  // It can overflow only if the extent is refused.
    if (extent >= kMaxElements || elements >= kMaxElements)
      return invalid("it has too many elements");
    tensor.shape.push_back(static_cast<std::int64_t>(extent));
  }
  const auto begin = entry["data_offsets"][0].get<std::uint64_t>();
  const auto end = entry["data_offsets"][1].get<std::uint64_t>();
  if (begin > end || end > data.size())
    return invalid("it lies outside the file, which may be truncated");
  if (tensor.is_float() && end - begin != elements * (tensor.type == "F32" ? 4 : 2))
    return invalid("its size does not match its shape");
  tensor.bytes = data.slice(begin, end - begin);
  return tensor;
}

}  // namespace

Result<StoredTensors> parse_safetensors(const Blob& file) {
  const Error malformed =
      invalid("the weights are not in the safetensors format, or truncated; download them again");
  HYPS_CHECK(onnx::refuse_lfs_pointer(file.text()));
  std::uint64_t length = 0;  // It is little-endian, like every processor that hyps runs on.
  if (file.size() < sizeof(length)) return malformed;
  std::memcpy(&length, file.data(), sizeof(length));
  if (length > kMaxHeaderBytes || length > file.size() - sizeof(length)) return malformed;
  const nlohmann::json header = parse_json_or_discard(file.text().substr(sizeof(length), length));
  if (!header.is_object()) return malformed;
  const std::size_t begin = sizeof(length) + length;
  const Blob data = file.slice(begin, file.size() - begin);
  StoredTensors tensors;
  for (const auto& [name, entry] : header.items()) {
    if (name == "__metadata__") continue;
    auto tensor = read_entry(entry, data);
    if (!tensor) return tensor.error().about("the tensor " + printable(name));
    tensors[name] = std::move(*tensor);
  }
  return tensors;
}

}  // namespace hyps::pretrained
