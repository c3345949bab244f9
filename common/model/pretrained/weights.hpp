// A model's tensors, as the builder takes them. Every function may throw an Error.
#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/model/pretrained/pretrained.hpp"
#include "common/model/pretrained/safetensors.hpp"
#include "common/model/zoo/builder.hpp"

namespace hyps::pretrained {

class Weights final : public zoo::TrainedWeights {
 public:
  Weights(const std::vector<Blob>& files, Spill spill);

  cnn::Tensor get(const std::string& name, const cnn::Shape& shape) override;
  cnn::Tensor get_transposed(const std::string& name, std::int64_t rows,
                             std::int64_t columns) override;

  [[nodiscard]] bool has(const std::string& name) const { return tensors_.contains(name); }
  [[nodiscard]] const cnn::Shape& shape_of(const std::string& name, std::size_t rank) const;
  // In each tensor's name, replaces the first part of each pair with the second.
  void rename(const std::vector<std::pair<std::string, std::string>>& parts);
  // Appends axes of length 1, until the tensor has this many.
  void add_axes(const std::string& name, std::size_t rank);
  // Replaces a tensor with equal parts of its first axis.
  void split(const std::string& name, const std::vector<std::string>& parts);
  [[nodiscard]] std::vector<float> row(const std::string& matrix, std::int64_t index) const;
  // Inference does not need the tensors whose names have this prefix.
  void ignore(const std::string& prefix);
  void check_all_used() const;

 private:
  [[nodiscard]] const StoredTensor& find(const std::string& name) const;
  const StoredTensor& use(const std::string& name, const cnn::Shape& shape);
  [[nodiscard]] cnn::Tensor keep(cnn::Shape shape, std::vector<float> values) const;

  StoredTensors tensors_;
  std::set<std::string> used_;
  Spill spill_;
};

}  // namespace hyps::pretrained
