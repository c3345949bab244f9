#include "common/model/pretrained/text.hpp"

#include <fmt/format.h>

#include <cmath>
#include <numeric>

#include "common/base/json.hpp"
#include "common/model/pretrained/architectures.hpp"

namespace hyps::pretrained {
namespace {

constexpr const char* kTokenTable = "text_model.embeddings.token_embedding.weight";
constexpr const char* kPositionTable = "text_model.embeddings.position_embedding.weight";

// The end token also fills the remaining places.
cnn::Tensor look_up(std::vector<int> tokens, const Weights& weights) {
  tokens.resize(static_cast<std::size_t>(weights.shape_of(kPositionTable, 2)[0]), tokens.back());
  std::vector<float> values;
  for (std::size_t place = 0; place < tokens.size(); ++place) {
    const auto token = weights.row(kTokenTable, tokens[place]);
    const auto position = weights.row(kPositionTable, static_cast<std::int64_t>(place));
    if (token.size() != position.size()) throw invalid("the text's embeddings differ in width");
    std::ranges::transform(token, position, std::back_inserter(values), std::plus());
  }
  const cnn::Shape shape{1, std::ssize(tokens), std::ssize(values) / std::ssize(tokens)};
  return cnn::Tensor::floats(shape, std::move(values));
}

// Turns each text's embedded tokens into its vector.
void encode(const Config& config, Weights& weights, const RunLayer& run,
            std::vector<cnn::Tensor>& values) {
  const cnn::Shape shape = values.front().shape;
  const zoo::Map x{"tokens", shape[2]};
  const std::int64_t layers = config.count("num_hidden_layers", 12);
  for (std::int64_t i = 0; i <= layers; ++i) {
    zoo::Builder builder("text", {x.name, cnn::DType::f32, shape}, weights);
    const Source s{config, weights, builder, shape, "", {}};
    const auto head = [&] {
      const zoo::Map last = builder.slice("last", x, 1, shape[1] - 1, shape[1]);
      return s.linear("text_model.head", siglip_norm(s, "text_model.final_layer_norm", last));
    };
    const auto graph = builder.finish_folded(
        {i < layers ? siglip_layer(s, fmt::format("text_model.encoder.layers.{}.", i), x)
                    : head()});
    if (!graph) throw Error(graph.error());
    if (const Status ran = run(*graph, values); !ran) throw Error(ran.error());
  }
}

}  // namespace

bool reads_texts(std::string_view config) {
  const nlohmann::json values = parse_json_or_discard(config);
  return values.contains("architectures") &&
         values["architectures"] == nlohmann::json::array({"SiglipModel"});
}

Result<cnn::Tensor> embed_tokens(std::string_view config, const std::vector<Blob>& safetensors,
                                 const std::vector<std::vector<int>>& texts,
                                 const RunLayer& run) try {
  constexpr std::size_t kTextsAtOnce = 128;
  const nlohmann::json settings = parse_json_or_discard(config);
  Weights weights(safetensors, [](const Blob& bytes) -> Result<Blob> { return bytes; });
  const std::int64_t length = weights.shape_of(kPositionTable, 2)[0];
  for (const std::vector<int>& tokens : texts) {
    if (tokens.empty() || std::ssize(tokens) > length) {
      return invalid(fmt::format("a text has {} tokens, but the model reads at most {}",
                                 tokens.size(), length));
    }
  }
  std::vector<float> rows;
  for (std::size_t begin = 0; begin < texts.size(); begin += kTextsAtOnce) {
    std::vector<cnn::Tensor> values;
    for (std::size_t i = begin; i < std::min(begin + kTextsAtOnce, texts.size()); ++i)
      values.push_back(look_up(texts[i], weights));
    encode(Config(settings).section("text_config"), weights, run, values);
    for (const cnn::Tensor& vector : values) {
      const auto all = vector.f32();
      const float norm = std::sqrt(std::inner_product(all.begin(), all.end(), all.begin(), 0.0F));
      for (const float value : all) rows.push_back(value / norm);
    }
  }
  if (rows.empty()) return invalid("there is no text");
  const cnn::Shape shape{std::ssize(texts), std::ssize(rows) / std::ssize(texts)};
  return cnn::Tensor::floats(shape, std::move(rows));
} catch (const Error& error) {
  return error;
}

}  // namespace hyps::pretrained
