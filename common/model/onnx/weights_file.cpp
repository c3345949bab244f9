#include "common/model/onnx/weights_file.hpp"

#include <unistd.h>

#include <array>
#include <system_error>

#include "common/base/half.hpp"
#include "common/model/cnn/fp16.hpp"

namespace hyps::onnx {

namespace {

std::filesystem::path temporary_beside(const std::filesystem::path& path) {
  return path.string() + ".tmp" + std::to_string(::getpid());
}

std::vector<std::byte> to_fp16(std::span<const std::byte> fp32) {
  std::vector<float> values(fp32.size() / sizeof(float));
  std::memcpy(values.data(), fp32.data(), fp32.size());
  std::vector<std::byte> fp16(values.size() * kHalfBytes);
  if (narrow(values, fp16)) return fp16;
  for (float& value : values) value = nearest_half(value);
  narrow(values, fp16);
  return fp16;
}

}  // namespace

WeightsFile::WeightsFile(std::filesystem::path path)
    : path_(std::move(path)),
      temporary_(temporary_beside(path_)),
      stream_(temporary_, std::ios::binary | std::ios::trunc) {}

WeightsFile::~WeightsFile() {
  std::error_code ignored;
  if (!temporary_.empty()) std::filesystem::remove(temporary_, ignored);
}

Result<std::size_t> WeightsFile::append(const cnn::Tensor& tensor, bool as_fp16) {
  static constexpr std::array<char, weight_alignment> zeros{};
  const std::size_t gap = (weight_alignment - size_ % weight_alignment) % weight_alignment;
  const std::size_t offset = size_ + gap;
  stream_.write(zeros.data(), static_cast<std::streamsize>(gap));
  size_ = offset;
  cnn::for_each_chunk(tensor, [&](std::span<const std::byte> chunk) {
    const auto converted = as_fp16 ? to_fp16(chunk) : std::vector<std::byte>();
    if (as_fp16) chunk = converted;
    stream_.write(reinterpret_cast<const char*>(chunk.data()), std::ssize(chunk));
    size_ += chunk.size();
  });
  if (!stream_) return failed();
  return offset;
}

Status WeightsFile::finish() {
  stream_.close();
  if (!stream_) return failed();
  std::error_code code;
  std::filesystem::rename(temporary_, path_, code);
  if (code) return failed();
  temporary_.clear();
  return {};
}

Error WeightsFile::failed() const {
  return {ErrorKind::io,
          "cannot write " + path_.string() +
              "; check that the folder exists and is writable, and that the disk is not full"};
}

}  // namespace hyps::onnx
