#include "services/cli/models/text_encoder.hpp"

#include <fmt/format.h>

#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/model/engine/engine.hpp"
#include "common/model/engine/executor/weights.hpp"
#include "common/model/pretrained/text.hpp"
#include "services/cli/models/conversion.hpp"
#include "services/cli/models/tokenizer.hpp"

namespace hyps::cli {

Result<cnn::Tensor> embed_texts(const std::filesystem::path& folder,
                                const std::vector<std::string>& texts) {
  const auto config = read_config(folder);
  if (!config || !pretrained::reads_texts(*config))
    return invalid("it reads no text; use SigLIP, such as hf:google/siglip-base-patch16-224");
  if (std::error_code ignored; !std::filesystem::exists(folder / kTokenizerFile, ignored)) {
    return invalid(fmt::format(
        "it has no {}; save the tokenizer beside the model. hyps does not read that of SigLIP 2",
        kTokenizerFile));
  }
  HYPS_TRY(const auto tokens, tokenise(folder / kTokenizerFile, texts));
  HYPS_TRY(const std::vector<Blob> weights, map_weights(folder));
  const auto engine = engine::make_onednn_engine(0);
  const auto run = [&](const cnn::Graph& layer, std::vector<cnn::Tensor>& values) -> Status {
    HYPS_TRY(const auto executable, engine->compile(layer));
    for (cnn::Tensor& value : values) {
      HYPS_TRY(auto outputs, executable->run({value}));
      value = std::move(outputs.front());
    }
    // The pages that this layer has read would otherwise count as the command's memory.
    for (const Blob& file : weights) engine::give_back(file.bytes());
    return {};
  };
  return pretrained::embed_tokens(*config, weights, tokens, run);
}

Result<std::vector<std::string>> parse_classes(const std::string& list) {
  constexpr std::size_t kMaxClasses = 1000;
  std::vector<std::string> names;
  for (std::string name : split(list, ',')) {
    constexpr const char* kBlanks = " \t\r\n";
    name.erase(name.find_last_not_of(kBlanks) + 1).erase(0, name.find_first_not_of(kBlanks));
    if (name.empty()) continue;
    if (printable(name) != name || std::ranges::count(names, name) > 0) {
      return invalid(
          fmt::format("--classes has '{}' twice, or with a control character", printable(name)));
    }
    if (names.size() == kMaxClasses)
      return invalid(fmt::format("--classes takes at most {} names", kMaxClasses));
    names.push_back(std::move(name));
  }
  if (names.empty() && !list.empty()) return invalid("--classes needs names, as in 'a cat,a dog'");
  return names;
}

Result<cnn::Tensor> embed_classes(const std::filesystem::path& folder,
                                  std::vector<std::string> names) {
  for (std::string& name : names) name = fmt::format("This is a photo of {}.", name);
  auto embeddings = embed_texts(folder, names);
  if (!embeddings) return embeddings.error().about("--classes");
  return embeddings;
}

}  // namespace hyps::cli
