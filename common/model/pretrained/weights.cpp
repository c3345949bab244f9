#include "common/model/pretrained/weights.hpp"

#include <fmt/format.h>

#include <cstring>

#include "common/base/printable.hpp"
#include "common/model/onnx/widen.hpp"

namespace hyps::pretrained {
namespace {

constexpr std::size_t kMinSpilledBytes = std::size_t{64} << 10U;

std::vector<float> floats_of(const StoredTensor& tensor) {
  if (tensor.type == "F16") return onnx::widen_float16(tensor.bytes.bytes());
  if (tensor.type == "BF16") return onnx::widen_bfloat16(tensor.bytes.bytes());
  std::vector<float> values(tensor.bytes.size() / sizeof(float));
  std::memcpy(values.data(), tensor.bytes.data(), tensor.bytes.size());
  return values;
}

}  // namespace

Weights::Weights(const std::vector<Blob>& files, Spill spill) : spill_(std::move(spill)) {
  for (const Blob& file : files) {
    auto tensors = parse_safetensors(file);
    if (!tensors) throw Error(tensors.error());
    tensors_.merge(*tensors);
    if (!tensors->empty())
      throw invalid("two files hold the tensor " + printable(tensors->begin()->first));
  }
  rename({{"_orig_mod.", ""}});  // torch.compile wraps the model.
}

const StoredTensor& Weights::find(const std::string& name) const {
  const auto found = tensors_.find(name);
  if (found == tensors_.end())
    throw invalid(fmt::format("the weights lack {}, so they do not belong to config.json", name));
  const StoredTensor& tensor = found->second;
  if (!tensor.is_float()) {
    throw Error{ErrorKind::unsupported,
                fmt::format("{} has the type {}, but hyps reads only F32, F16 and BF16", name,
                            printable(tensor.type))};
  }
  if (tensor.bytes.empty()) throw invalid(name + " is empty");
  return tensor;
}

const cnn::Shape& Weights::shape_of(const std::string& name, std::size_t rank) const {
  const cnn::Shape& shape = find(name).shape;
  if (shape.size() != rank) throw invalid(fmt::format("{} should have {} axes", name, rank));
  return shape;
}

const StoredTensor& Weights::use(const std::string& name, const cnn::Shape& shape) {
  const StoredTensor& tensor = find(name);
  if (tensor.shape != shape) {
    throw invalid(fmt::format("{} has the shape {}, but config.json implies {}", name,
                              cnn::to_string(tensor.shape), cnn::to_string(shape)));
  }
  used_.insert(name);
  return tensor;
}

cnn::Tensor Weights::keep(cnn::Shape shape, std::vector<float> values) const {
  cnn::Tensor tensor = cnn::Tensor::floats(std::move(shape), std::move(values));
  if (tensor.data.size() < kMinSpilledBytes) return tensor;
  const Result<Blob> spilled = spill_(tensor.data);
  if (!spilled) throw Error(spilled.error());
  tensor.data = *spilled;
  return tensor;
}

cnn::Tensor Weights::get(const std::string& name, const cnn::Shape& shape) {
  const StoredTensor& tensor = use(name, shape);
  const bool is_aligned =
      reinterpret_cast<std::uintptr_t>(tensor.bytes.data()) % sizeof(float) == 0;
  if (tensor.type == "F32" && is_aligned) return {cnn::DType::f32, shape, tensor.bytes};
  return keep(shape, floats_of(tensor));
}

cnn::Tensor Weights::get_transposed(const std::string& name, std::int64_t rows,
                                    std::int64_t columns) {
  const std::vector<float> matrix = floats_of(use(name, {rows, columns}));
  const auto width = static_cast<std::size_t>(columns);
  std::vector<float> transposed;
  transposed.reserve(matrix.size());
  for (std::size_t column = 0; column < width; ++column) {
    for (std::size_t i = column; i < matrix.size(); i += width) transposed.push_back(matrix[i]);
  }
  return keep({columns, rows}, std::move(transposed));
}

void Weights::rename(const std::vector<std::pair<std::string, std::string>>& parts) {
  StoredTensors renamed;
  for (const auto& [stored, tensor] : tensors_) {
    std::string name = stored;
    for (const auto& [from, to] : parts) {
      if (const std::size_t at = name.find(from); at != std::string::npos)
        name.replace(at, from.size(), to);
    }
    if (!renamed.emplace(name, tensor).second)
      throw invalid("the weights hold the tensor " + printable(name) + " under two names");
  }
  tensors_ = std::move(renamed);
}

void Weights::add_axes(const std::string& name, std::size_t rank) {
  const std::size_t present = find(name).shape.size();
  tensors_.at(name).shape.resize(std::max(rank, present), 1);
}

void Weights::split(const std::string& name, const std::vector<std::string>& parts) {
  const StoredTensor whole = find(name);
  if (whole.shape.empty() || whole.shape[0] % std::ssize(parts) != 0)
    throw invalid(fmt::format("{} should have {} equal parts", name, parts.size()));
  tensors_.erase(name);
  const std::size_t bytes = whole.bytes.size() / parts.size();
  for (std::size_t i = 0; i < parts.size(); ++i) {
    StoredTensor& part = tensors_[parts[i]] = whole;
    part.shape[0] /= std::ssize(parts);
    part.bytes = whole.bytes.slice(i * bytes, bytes);
  }
}

std::vector<float> Weights::row(const std::string& matrix, std::int64_t index) const {
  const std::int64_t rows = shape_of(matrix, 2)[0];
  if (index < 0 || index >= rows) throw invalid(fmt::format("{} has no row {}", matrix, index));
  StoredTensor one = find(matrix);
  const std::size_t bytes = one.bytes.size() / static_cast<std::size_t>(rows);
  one.bytes = one.bytes.slice(static_cast<std::size_t>(index) * bytes, bytes);
  return floats_of(one);
}

void Weights::ignore(const std::string& prefix) {
  for (const auto& [name, tensor] : tensors_) {
    if (name.starts_with(prefix)) used_.insert(name);
  }
}

void Weights::check_all_used() const {
  for (const auto& [name, tensor] : tensors_) {
    if (used_.contains(name) || name.ends_with(".num_batches_tracked")) continue;
    throw Error{ErrorKind::unsupported,
                "the weights have " + printable(name) + ", for which hyps knows no layer"};
  }
}

}  // namespace hyps::pretrained
