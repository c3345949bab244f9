#include "common/model/onnx/parsed_size.hpp"

#include <fmt/format.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

#include <algorithm>

#include "common/base/units.hpp"

namespace hyps::onnx {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using Wire = google::protobuf::internal::WireFormatLite;

constexpr std::int64_t kMessageBytes = 200;
constexpr std::int64_t kStringBytes = 56;  // Also for a field that the schema does not know.

std::int64_t element_bytes(const FieldDescriptor& field) {
  const auto type = field.cpp_type();
  return type == FieldDescriptor::CPPTYPE_INT32 || type == FieldDescriptor::CPPTYPE_FLOAT ? 4 : 8;
}

Wire::WireType wire_type_of(const FieldDescriptor& field) {
  return Wire::WireTypeForFieldType(static_cast<Wire::FieldType>(field.type()));
}

// Leaves out the contents of strings and packed floats, which take what they take in the file.
class SizeEstimate {
 public:
  SizeEstimate(const Blob& bytes, std::int64_t limit)
      : bytes_(bytes.text()),
        stream_(reinterpret_cast<const std::uint8_t*>(bytes.data()),
                static_cast<int>(bytes.size())),
        left_(limit) {}

  // Returns false if the message is malformed or the limit is exceeded.
  bool add_message(const Descriptor& type, int length) {  // NOLINT(misc-no-recursion): bounded
    if (!stream_.IncrementRecursionDepth()) return false;
    const auto outer = stream_.PushLimit(length);
    while (stream_.BytesUntilLimit() > 0) {
      const std::uint32_t tag = stream_.ReadTag();
      const FieldDescriptor* field = type.FindFieldByNumber(Wire::GetTagFieldNumber(tag));
      if (field != nullptr && field->is_repeated()) last_list_ = field;
      if (!add_field(field, tag) || left_ < 0) return false;
    }
    stream_.PopLimit(outer);
    stream_.DecrementRecursionDepth();
    return true;
  }

  [[nodiscard]] bool exceeds_limit() const { return left_ < 0; }
  [[nodiscard]] std::string last_list() const {
    return last_list_ == nullptr ? "unknown" : std::string(last_list_->name());
  }

 private:
  bool add_field(const FieldDescriptor* field, std::uint32_t tag) {  // NOLINT(misc-no-recursion)
    const Wire::WireType wire = Wire::GetTagWireType(tag);
    if (wire == Wire::WIRETYPE_START_GROUP) return false;
    if (wire != Wire::WIRETYPE_LENGTH_DELIMITED) {
      // An unknown value of an enum is stored like an unknown field.
      const bool is_number = field != nullptr && wire == wire_type_of(*field) &&
                             field->cpp_type() != FieldDescriptor::CPPTYPE_ENUM;
      left_ -= is_number ? element_bytes(*field) : kStringBytes;
      return Wire::SkipField(&stream_, tag);
    }
    int length = 0;
    if (!stream_.ReadVarintSizeAsInt(&length) || length > stream_.BytesUntilLimit()) return false;
    if (field != nullptr && field->message_type() != nullptr) {
      left_ -= kMessageBytes;
      return add_message(*field->message_type(), length);
    }
    left_ -= kStringBytes;
    if (field != nullptr && field->is_repeated() && wire_type_of(*field) == Wire::WIRETYPE_VARINT) {
      const auto packed = bytes_.substr(static_cast<std::size_t>(stream_.CurrentPosition()),
                                        static_cast<std::size_t>(length));
      const auto ends_number = [](char byte) { return (byte & 0x80) == 0; };
      left_ -= element_bytes(*field) * std::ranges::count_if(packed, ends_number);
    }
    return stream_.Skip(length);
  }

  std::string_view bytes_;
  google::protobuf::io::CodedInputStream stream_;
  std::int64_t left_;
  const FieldDescriptor* last_list_ = nullptr;
};

}  // namespace

Result<bool> can_parse(const Blob& bytes, const Descriptor& type, std::int64_t allowance) {
  SizeEstimate estimate(bytes, allowance + 4 * std::ssize(bytes));
  if (estimate.add_message(type, static_cast<int>(bytes.size()))) return true;
  if (!estimate.exceeds_limit()) return false;
  return invalid(fmt::format(
      "it has too many entries, such as '{}': parsing them would exceed the limit of {} plus four "
      "times the file's size; export it again, with its tensors as raw data",
      estimate.last_list(), format_bytes(allowance)));
}

}  // namespace hyps::onnx
