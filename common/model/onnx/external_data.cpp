#include "common/model/onnx/external_data.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <system_error>

#include "common/base/file.hpp"
#include "common/base/temporary_file.hpp"
#include "common/model/onnx/inline_weights.hpp"

namespace hyps::onnx {

namespace {

namespace fs = std::filesystem;

constexpr std::size_t kLargeHalvesBytes = std::size_t{32} << 10U;

Result<std::size_t> parse_size(const std::string& key, const std::string& text) {
  std::size_t value = 0;
  const char* end = text.data() + text.size();
  const auto [stop, code] = std::from_chars(text.data(), end, value);
  if (code != std::errc{} || stop != end) {
    return Error{ErrorKind::invalid, fmt::format("external data: {} is not a byte count", key)};
  }
  return value;
}

Error leaves_folder(const std::string& location) {
  return {ErrorKind::invalid,
          fmt::format("external data '{}' is outside the model's folder; put the file beside the "
                      "model",
                      location)};
}

Status check_location(const std::string& location) {
  const fs::path path(location);
  if (location.empty() || location.find('\0') != std::string::npos) {
    return Error{ErrorKind::invalid, "external data: the location is missing"};
  }
  const bool climbs =
      std::any_of(path.begin(), path.end(), [](const fs::path& part) { return part == ".."; });
  if (path.is_absolute() || climbs) return leaves_folder(location);
  return {};
}

bool is_inside(const fs::path& path, const fs::path& folder) {
  const auto [in_folder, in_path] =
      std::mismatch(folder.begin(), folder.end(), path.begin(), path.end());
  return in_folder == folder.end() && in_path != path.end();
}

// The real path of a location. Symbolic links may lead anywhere within the folder, not out of it.
// In Hugging Face's cache, however, the model and its data both link to one folder of blobs.
Result<fs::path> resolve(const fs::path& model, const std::string& location) {
  std::error_code code;
  const fs::path blobs = fs::canonical(model, code).parent_path();
  const fs::path model_folder = model.parent_path();
  const fs::path folder = fs::canonical(model_folder.empty() ? "." : model_folder, code);
  const fs::path path = code ? fs::path{} : fs::canonical(folder / location, code);
  if (code) {
    return Error{ErrorKind::not_found, fmt::format("external data '{}' cannot be opened in {}: {}",
                                                   location, folder.string(), code.message())};
  }
  const bool is_blob = blobs.filename() == "blobs" && path.parent_path() == blobs;
  if (!is_inside(path, folder) && !is_blob) return leaves_folder(location);
  if (!fs::is_regular_file(path, code)) {
    return Error{ErrorKind::invalid, fmt::format("external data '{}' is not a file", location)};
  }
  return path;
}

// A weight that is misaligned or has 16 bits cannot be used in place. Its copy goes to the disk if
// there is space, so that loading a large model takes little memory.
cnn::Tensor tensor_on_disk(const TensorForm& form, const Blob& data) {
  const bool is_plain =
      form.stored == TensorForm::Stored::plain && form.type != cnn::DType::boolean;
  if (is_plain && is_aligned(data, form.type)) return tensor_over(form, data);
  const auto copy = copy_to_disk((is_plain ? data : tensor_over(form, data).data).bytes());
  return copy ? cnn::Tensor{form.type, form.shape, *copy} : tensor_over(form, data);
}

}  // namespace

bool is_external(const ::onnx::TensorProto& proto) {
  return proto.data_location() == ::onnx::TensorProto::EXTERNAL;
}

Result<ExternalPlace> external_place(const ::onnx::TensorProto& proto) {
  ExternalPlace place;
  for (const auto& entry : proto.external_data()) {
    if (entry.key() == "location") place.location = entry.value();
    if (entry.key() == "offset") {
      HYPS_TRY(place.offset, parse_size("offset", entry.value()));
    }
    if (entry.key() == "length") {
      HYPS_TRY(place.length, parse_size("length", entry.value()));
    }
  }
  HYPS_CHECK(check_location(place.location));
  return place;
}

void set_external_place(::onnx::TensorProto& proto, const ExternalPlace& place) {
  const auto add_entry = [&proto](const char* key, const std::string& value) {
    auto& entry = *proto.add_external_data();
    entry.set_key(key);
    entry.set_value(value);
  };
  proto.set_data_location(::onnx::TensorProto::EXTERNAL);
  proto.clear_external_data();
  add_entry("location", place.location);
  add_entry("offset", std::to_string(place.offset));
  if (place.length) add_entry("length", std::to_string(*place.length));
}

Result<cnn::Tensor> ExternalFiles::tensor(const ::onnx::TensorProto& proto, bool is_weight) {
  HYPS_TRY(const TensorForm form, form_of(proto));
  HYPS_TRY(const ExternalPlace place, external_place(proto));
  HYPS_TRY(const Blob file, mapped(place.location));
  const std::size_t needed = form.bytes();
  if (place.length.value_or(needed) != needed) {
    return Error{ErrorKind::invalid,
                 fmt::format("external data '{}': length {} given, but shape {} of {} needs {}",
                             place.location, *place.length, cnn::to_string(form.shape),
                             cnn::to_string(form.type), needed)};
  }
  if (place.offset > file.size() || file.size() - place.offset < needed) {
    return Error{ErrorKind::invalid,
                 fmt::format("external data '{}': {} bytes at offset {} are outside the file of {} "
                             "bytes; it may be truncated",
                             place.location, needed, place.offset, file.size())};
  }
  const Blob data = file.slice(place.offset, needed);
  const bool is_large = form.stored == TensorForm::Stored::float16 && needed >= kLargeHalvesBytes;
  if (keep_fp16_ && is_weight && is_large && is_aligned(data, cnn::DType::f16))
    return {{cnn::DType::f16, form.shape, data}};
  const bool must_save_memory = file.size() >= kLargeFileBytes && needed >= kLargeWeightBytes;
  return must_save_memory ? tensor_on_disk(form, data) : tensor_over(form, data);
}

Result<Blob> ExternalFiles::mapped(const std::string& location) {
  if (const auto known = files_.find(location); known != files_.end()) return known->second;
  HYPS_TRY(const fs::path path,
           location == kOwnFile ? Result<fs::path>(model_) : resolve(model_, location));
  HYPS_TRY(Blob file, map_file(path));
  files_.emplace(location, file);
  return file;
}

}  // namespace hyps::onnx
