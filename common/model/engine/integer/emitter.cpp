#include "common/model/engine/integer/emitter.hpp"

#include <algorithm>
#include <cmath>

#include "common/model/engine/executor/maps.hpp"
#include "common/model/engine/integer/convolution.hpp"
#include "common/model/engine/integer/dynamic.hpp"
#include "common/model/engine/integer/fused.hpp"
#include "common/model/engine/integer/softmax.hpp"
#include "common/model/engine/native/kernels.hpp"
#include "common/model/engine/xnnpack/kernels.hpp"

namespace hyps::engine {
namespace {

void look_up(const cnn::QuantiseKernel& kernel, std::vector<float>& values) {
  for (float& value : values) {
    const int index = kernel.input.level_of(value) - cnn::Quantiser::kLowest;
    value = kernel.values[static_cast<std::size_t>(index)];
  }
}

// Calls `use` for each range of channels that lies within one part of each list.
template <typename Use>
void for_common_ranges(const std::vector<Levels>& left, const std::vector<Levels>& right, Use use) {
  std::int64_t left_begin = 0;
  for (const Levels& a : left) {
    std::int64_t right_begin = 0;
    for (const Levels& b : right) {
      const std::int64_t begin = std::max(left_begin, right_begin);
      const std::int64_t count =
          std::min(left_begin + a.channels, right_begin + b.channels) - begin;
      if (count > 0)
        use(begin, a.part(begin - left_begin, count), b.part(begin - right_begin, count));
      right_begin += b.channels;
    }
    left_begin += a.channels;
  }
}

std::function<float(float, float)> arithmetic_of(cnn::BinaryKernel::Function function) {
  using Function = cnn::BinaryKernel::Function;
  if (function == Function::add) return std::plus();
  if (function == Function::subtract) return std::minus();
  if (function == Function::multiply) return std::multiplies();
  return nullptr;
}

}  // namespace

bool IntegerEmitter::emit(const Group& group) {
  if (absorbed_.contains(&group.head)) return true;
  if (const auto* dynamic = std::get_if<cnn::DynamicKernel>(&group.head.kernel)) {
    emit_dynamic(builder_, group, *dynamic, library_);
    return true;
  }
  return group.absorbed.empty() &&
         std::visit([&](const auto& kernel) { return emit(group.head, kernel); },
                    group.head.kernel);
}

std::string IntegerEmitter::absorb_tables(std::string value, std::vector<float>& values) {
  while (const Operation* next = readers_.only<cnn::QuantiseKernel>(value)) {
    if (!builder_.is_floats(next->outputs[0])) break;
    look_up(std::get<cnn::QuantiseKernel>(next->kernel), values);
    absorbed_.insert(next);
    value = next->outputs[0];
  }
  return value;
}

bool IntegerEmitter::has_levels(const std::vector<std::string>& values) const {
  return std::ranges::all_of(values, [&](const auto& value) { return maps_.contains(value); });
}

bool IntegerEmitter::emit(const Operation& op, const cnn::IntegerConvKernel& kernel) {
  std::vector<float> values = kernel.output.values();
  const std::string result = absorb_tables(op.outputs[0], values);
  // The lookup that the next convolution needs is done while the results are in the cache.
  auto next = readers_.convolution_input(result);
  if (next && (values == next->values() || !is_lossless(values, *next))) next.reset();
  if (builder_.graph().may_skip_rounding && library_ == Int8Library::onednn && !next &&
      suits_fused(builder_, op)) {
    emit_fused(op, result, std::move(values));
    return true;
  }
  const Levels x = to_levels(op.inputs[0], kernel.input);
  Levels y = new_levels(builder_, builder_.shape(op.outputs[0]), std::move(values));
  if (emit_with_residual(op, x, y, result)) return true;
  const auto epilogue_for = [&](const cnn::Range& channels) {
    const Levels part = y.part(channels.begin, channels.size());
    return next ? std::vector{requantising(part, part, *next)} : std::vector<PixelOp>();
  };
  add_level_convolution(builder_, op, x, y, epilogue_for, library_);
  if (next) y.values = next->values();
  define(result, {y});
  return true;
}

std::optional<IntegerEmitter::Sum> IntegerEmitter::sum_after(const std::string& value) const {
  const Operation* sum = readers_.only<cnn::BinaryKernel>(value);
  const auto quantiser = sum == nullptr ? std::nullopt : rounding_of_pairs(*sum);
  if (!quantiser ||
      std::get<cnn::BinaryKernel>(sum->kernel).function != cnn::BinaryKernel::Function::add)
    return std::nullopt;
  const auto residual = maps_.find(sum->inputs[sum->inputs[0] == value ? 1 : 0]);
  if (residual == maps_.end() || residual->second.size() != 1) return std::nullopt;
  return Sum{sum, residual->second[0], *quantiser};
}

bool IntegerEmitter::may_overwrite(const Sum& sum, const Operation& conv) const {
  // The program is an array, so earlier operations have lower addresses.
  const auto is_done = [&](const Operation* reader) {
    return reader != nullptr && (reader <= &conv || reader == sum.op || absorbed_.contains(reader));
  };
  return std::ranges::all_of(maps_, [&](const auto& map) {
    return std::ranges::count(map.second, sum.residual.buffer, &Levels::buffer) == 0 ||
           std::ranges::all_of(readers_.of(map.first), is_done);
  });
}

void IntegerEmitter::emit_fused(const Operation& conv, const std::string& result,
                                std::vector<float> values) {
  const auto& kernel = std::get<cnn::IntegerConvKernel>(conv.kernel);
  const auto known = maps_.find(conv.inputs[0]);
  const bool is_one_map = known != maps_.end() && known->second.size() == 1;
  const Levels x =
      as_unsigned(builder_, is_one_map ? known->second[0] : to_levels(conv.inputs[0], kernel.input),
                  kernel.input);
  auto sum = values == kernel.output.values() ? sum_after(result) : std::nullopt;
  const auto residual = sum ? linear_form(with_halves_swapped(sum->residual.values)) : std::nullopt;
  if (sum && residual && sum->residual.stride == sum->residual.channels &&
      sum->residual.buffer != x.buffer && may_overwrite(*sum, conv)) {
    add_fused(builder_, conv, x, sum->residual, FusedSum{*residual, sum->quantiser});
    absorbed_.insert(sum->op);
    sum->residual.values = with_halves_swapped(sum->quantiser.values());
    return define(sum->op->outputs[0], {sum->residual});
  }
  const Levels y =
      new_levels(builder_, builder_.shape(conv.outputs[0]), with_halves_swapped(std::move(values)));
  add_fused(builder_, conv, x, y, std::nullopt);
  define(result, {y});
}

bool IntegerEmitter::emit_with_residual(const Operation& conv, const Levels& x, Levels y,
                                        const std::string& result) {
  const auto sum = sum_after(result);
  if (!sum) return false;
  const cnn::Quantiser& quantiser = sum->quantiser;
  const Levels& residual = sum->residual;
  const auto epilogue_for = [&](const cnn::Range& channels) {
    const Levels own = y.part(channels.begin, channels.size());
    const Levels other = residual.part(channels.begin, channels.size());
    const auto by_vectors = adding_to(own, other, quantiser);
    return std::vector{by_vectors ? *by_vectors
                                  : combining(builder_, own, own, other, std::plus(), quantiser)};
  };
  add_level_convolution(builder_, conv, x, y, epilogue_for, library_);
  absorbed_.insert(sum->op);
  y.values = quantiser.values();
  define(sum->op->outputs[0], {y});
  return true;
}

std::optional<cnn::Quantiser> IntegerEmitter::rounding_of_pairs(const Operation& op) const {
  constexpr std::int64_t kMinElements = 1 << 12;  // Fewer do not pay for a table of 64 KB.
  if (op.inputs.size() != 2 || builder_.shape(op.inputs[0]) != builder_.shape(op.inputs[1]) ||
      cnn::element_count(builder_.shape(op.outputs[0])) < kMinElements) {
    return std::nullopt;
  }
  return readers_.rounding(op.outputs[0]);
}

bool IntegerEmitter::emit(const Operation& op, const cnn::QuantiseKernel& kernel) {
  const std::string& x = op.inputs[0];
  const cnn::Shape& shape = builder_.shape(x);
  if (cnn::element_count(shape) == 0) return false;
  if (builder_.value(x).type == cnn::DType::u8) {
    const Levels levels = new_levels(builder_, shape, kernel.values);
    add_unpacking(builder_, levels, builder_.bytes_of(x), shape[0]);
    define(op.outputs[0], {levels});
    return true;
  }
  if (builder_.value(op.outputs[0]).type == cnn::DType::u8) {
    const Levels levels = to_levels(x, kernel.input);
    add_packing(builder_, builder_.define_bytes(op.outputs[0]), levels, shape[0]);
    return true;
  }
  if (!builder_.is_floats(x)) return false;
  cnn::QuantiseKernel all = kernel;
  const std::string result = absorb_tables(op.outputs[0], all.values);
  // A channels-last result is probably on its way to a convolution.
  const bool stays_integer =
      maps_.contains(x) || (shape.size() == 4 && (readers_.convolution_input(result) ||
                                                  pixels_of(builder_.place(x).desc)));
  if (!stays_integer) {
    Group mapping{op, {}, {}, {}};
    mapping.head.outputs = {result};
    return emit_native(builder_, mapping, all);
  }
  Parts parts = maps_.contains(x) ? maps_.at(x) : Parts{to_levels(x, kernel.input)};
  for (Levels& part : parts) look_up(all, part.values);
  define(result, std::move(parts));
  return true;
}

bool IntegerEmitter::emit(const Operation& op, const cnn::ConcatKernel& kernel) {
  const cnn::Shape& shape = builder_.shape(op.outputs[0]);
  const auto quantiser = readers_.rounding(op.outputs[0]);
  const auto is_map = [&](const std::string& input) { return maps_.contains(input); };
  const auto can_be_map = [&](const std::string& input) {
    return is_map(input) || (quantiser && builder_.is_floats(input));
  };
  if (std::ranges::none_of(op.inputs, is_map) || !std::ranges::all_of(op.inputs, can_be_map))
    return false;
  const auto parts_of = [&](const std::string& input) {
    return is_map(input) ? maps_.at(input) : Parts{to_levels(input, quantiser.value())};
  };
  Parts parts;
  if (kernel.axis == 1) {
    for (const auto& input : op.inputs)
      std::ranges::copy(parts_of(input), std::back_inserter(parts));
  } else if (kernel.axis == 2 && shape[0] == 1 && quantiser) {
    parts = {new_levels(builder_, shape, quantiser->values())};
    Levels rest = parts[0];
    for (const std::string& input : op.inputs) {
      rest.pixels = cnn::element_count(builder_.shape(input)) / rest.channels;
      for_common_ranges({rest}, parts_of(input), [&](auto, const Levels& to, const Levels& from) {
        add_pixel_op(builder_, requantising(to, from, *quantiser));
      });
      rest.offset += rest.pixels * rest.stride;
    }
  } else {
    return false;
  }
  define(op.outputs[0], std::move(parts));
  return true;
}

bool IntegerEmitter::emit(const Operation& op, const cnn::ViewKernel& /*kernel*/) {
  const std::string& x = op.inputs[0];
  if (!maps_.contains(x)) return false;
  if (!keeps_channels(builder_.shape(x), builder_.shape(op.outputs[0])))
    return move_groups_to_pixels(op);
  define(op.outputs[0], maps_.at(x));
  return true;
}

bool IntegerEmitter::move_groups_to_pixels(const Operation& reshape) {
  const Parts& parts = maps_.at(reshape.inputs[0]);
  const cnn::Shape& shape = builder_.shape(reshape.outputs[0]);
  const Operation* transpose = readers_.only<cnn::StridedKernel>(reshape.outputs[0]);
  if (transpose == nullptr || builder_.graph().nodes[transpose->node].op != "Transpose" ||
      parts.size() != 1 || shape.size() != 4 || shape[0] != 1 ||
      builder_.shape(reshape.inputs[0]) != cnn::Shape{1, shape[1] * shape[2], shape[3]}) {
    return false;
  }
  const auto& axes = std::get<cnn::StridedKernel>(transpose->kernel).outputs[0];
  if (axes[0].source != 0 || axes[1].source != 2 || axes[2].source != 1) return false;
  const Levels y = new_levels(builder_, builder_.shape(transpose->outputs[0]), parts[0].values);
  Levels rows = y;
  rows.pixels = shape[3];
  for (std::int64_t group = 0; group < shape[1]; ++group, rows.offset += rows.pixels * y.stride) {
    add_pixel_op(builder_, copying(rows.map(), parts[0].part(group * shape[2], shape[2]).map()));
  }
  absorbed_.insert(transpose);
  define(transpose->outputs[0], {y});
  return true;
}

bool IntegerEmitter::emit(const Operation& op, const cnn::ReduceKernel& /*kernel*/) {
  const auto x = maps_.find(op.inputs[0]);
  if (x == maps_.end() || x->second.size() != 1) return false;
  const auto softmax = find_softmax(readers_, op, x->second[0]);
  if (!softmax) return false;
  const Levels y = new_levels(builder_, builder_.shape(op.inputs[0]), softmax->output.values());
  add_softmax(builder_, y, to_levels(op.inputs[0], softmax->input), *softmax);
  absorbed_.insert(softmax->followers.begin(), softmax->followers.end());
  define(softmax->followers.back()->outputs[0], {y});
  return true;
}

bool IntegerEmitter::emit(const Operation& op, const cnn::BinaryKernel& kernel) {
  const auto quantiser = rounding_of_pairs(op);
  const auto combine = arithmetic_of(kernel.function);
  if (!quantiser || !combine || !has_levels(op.inputs)) return false;
  const Levels y = new_levels(builder_, builder_.shape(op.outputs[0]), quantiser->values());
  for_common_ranges(maps_.at(op.inputs[0]), maps_.at(op.inputs[1]),
                    [&](std::int64_t begin, const Levels& a, const Levels& b) {
                      const Levels part = y.part(begin, a.channels);
                      add_pixel_op(builder_, combining(builder_, part, a, b, combine, *quantiser));
                    });
  define(op.outputs[0], {y});
  return true;
}

bool IntegerEmitter::emit(const Operation& op, const cnn::ResizeKernel& kernel) {
  const std::string& x = op.inputs[0];
  if (!maps_.contains(x) || !is_nearest(kernel) || !builder_.is_floats(op.outputs[0])) return false;
  cnn::Shape shape = builder_.shape(op.outputs[0]);
  Parts parts;
  for (const Levels& part : maps_.at(x)) {
    shape[1] = part.channels;
    parts.push_back(new_levels(builder_, shape, part.values));
    add_pixel_op(builder_, nearest(parts.back().map(), part.map(), builder_.shape(x), kernel));
  }
  define(op.outputs[0], std::move(parts));
  return true;
}

bool IntegerEmitter::emit(const Operation& op, const cnn::PoolKernel& kernel) {
  const std::string& x = op.inputs[0];
  cnn::Shape shape = builder_.shape(op.outputs[0]);
  const auto has_nan = [](const Levels& part) {
    return std::ranges::any_of(part.values, [](float value) { return std::isnan(value); });
  };
  if (!maps_.contains(x) || !builder_.is_floats(op.outputs[0]) ||
      !pools_levels(kernel, builder_.shape(x), shape) ||
      std::ranges::any_of(maps_.at(x), has_nan)) {
    return false;
  }
  Parts parts;
  for (const Levels& part : maps_.at(x)) {
    const Levels ordered = sorted(builder_, part);
    shape[1] = part.channels;
    parts.push_back(new_levels(builder_, shape, ordered.values));
    add_pooling(builder_, kernel, ordered.map(), builder_.shape(x), parts.back().map(), shape);
  }
  define(op.outputs[0], std::move(parts));
  return true;
}

bool IntegerEmitter::emit(const Operation& op, const cnn::StridedKernel& /*kernel*/) {
  const auto selections = channel_parts(builder_.graph(), op);
  const auto has_elements = [&](const std::string& output) { return builder_.is_floats(output); };
  if (!maps_.contains(op.inputs[0]) || selections.size() != op.outputs.size() ||
      !std::ranges::all_of(op.outputs, has_elements)) {
    return false;
  }
  for (const auto& [output, selection] : selections) {
    Parts parts;
    std::int64_t begin = selection.begin;  // relative to the next part
    for (const Levels& part : maps_.at(op.inputs[0])) {
      const std::int64_t first = std::max<std::int64_t>(begin, 0);
      const std::int64_t end = std::min(begin + builder_.shape(output)[1], part.channels);
      if (first < end) parts.push_back(part.part(first, end - first));
      begin -= part.channels;
    }
    define(output, std::move(parts));
  }
  return true;
}

void IntegerEmitter::define(const std::string& value, Parts parts) {
  maps_[value] = std::move(parts);
  builder_.defer(value, [this, value] {
    const bool is_output =
        std::ranges::count(builder_.graph().outputs, value, &cnn::Value::name) > 0;
    return is_output && builder_.shape(value)[0] == 1 ? to_plain_floats(value) : to_floats(value);
  });
}

// Transposing the bytes moves a quarter of the memory that transposing the floats would.
Place IntegerEmitter::to_plain_floats(const std::string& value) {
  const Desc layout = plain_desc(builder_.shape(value));
  Place floats{builder_.scratch(layout.get_size()), layout};
  std::size_t offset = 0;
  for (const Levels& part : maps_.at(value)) {
    const cnn::Shape column{part.pixels * part.channels, 1, 1, 1};
    Levels packed = new_levels(builder_, column, part.values);
    add_packing(builder_, packed.buffer, part, 1);
    // Packing flips the sign bit of each level.
    packed.values = with_halves_swapped(packed.values);
    add_dequantising(builder_, {floats.buffer, channels_last(column), offset}, packed);
    offset += static_cast<std::size_t>(packed.pixels) * sizeof(float);
  }
  return floats;
}

Place IntegerEmitter::to_floats(const std::string& value) {
  cnn::Shape shape = builder_.shape(value);
  const Desc layout = channels_last(shape);
  Place floats{builder_.scratch(layout.get_size()), layout};
  std::int64_t begin = 0;
  for (const Levels& part : maps_.at(value)) {
    shape[1] = part.channels;
    add_dequantising(builder_, channels_of(floats, begin, shape), part);
    begin += part.channels;
  }
  return floats;
}

Levels IntegerEmitter::to_levels(const std::string& value, const cnn::Quantiser& quantiser) {
  const auto known = maps_.find(value);
  if (known != maps_.end() && known->second.size() == 1 &&
      known->second[0].values == quantiser.values()) {
    return known->second[0];
  }
  Levels levels = new_levels(builder_, builder_.shape(value), quantiser.values());
  if (known == maps_.end()) {
    const Place floats = builder_.place(value);
    if (is_plain(floats.desc) && !pixels_of(floats.desc)) {
      add_quantising_planes(builder_, levels, floats, builder_.shape(value)[0], quantiser);
    } else {
      add_quantising(builder_, levels, place_last(builder_, value), quantiser);
    }
    return levels;
  }
  bool keeps_values = true;
  for_common_ranges({levels}, known->second, [&](auto, const Levels& to, const Levels& from) {
    add_pixel_op(builder_, requantising(to, from, quantiser));
    keeps_values = keeps_values && is_lossless(from.values, quantiser);
  });
  if (keeps_values) known->second = {levels};  // Further readers need no lookup.
  return levels;
}

}  // namespace hyps::engine
