#include "services/cli/search/maker.hpp"

#include <fmt/format.h>

#include "common/base/file_digest.hpp"
#include "common/base/printable.hpp"
#include "common/cluster/protocol/model_origin.hpp"
#include "services/cli/models/conversion.hpp"
#include "services/cli/models/model_source.hpp"

namespace hyps::cli {
namespace {

struct Maker : reply::Base {
  std::string file{};  // A model from Hugging Face is named with its commit.
  std::string digest{};
  std::string preprocess{};
  Texts input{};
  HYPS_KEYS(file, digest, reply::kIfSet, preprocess, input)
};

}  // namespace

Result<std::string> digest_of_model(const std::string& model) {
  HYPS_TRY(const ModelSource source, find_model(model));
  const std::filesystem::path folder = source.file.parent_path();
  Texts names{kConfigFile, kProcessorFile, kCombinedProcessorFile};
  for (const char* ending : {".yaml", ".yml"}) names.push_back(source.file.stem() += ending);
  if (source.has_safetensors) {
    HYPS_TRY(const auto weights, weight_files_in(folder));
    names.insert(names.end(), weights.begin(), weights.end());
  } else {
    HYPS_TRY(const auto weights, onnx::external_files(source.file));
    names.push_back(source.file.filename());
    names.insert(names.end(), weights.begin(), weights.end());
  }
  std::string digests;
  for (const std::string& name : names) {
    const auto digest = FileDigester(folder / name).whole();
    if (!digest && digest.error().kind != ErrorKind::not_found) return digest.error();
    if (digest) digests += digest->hex();
  }
  return digest_of(digests).hex();
}

Json maker_of(const reply::ModelDetails& model) {
  const auto version = std::ranges::find(model.versions, model.revision, &reply::Version::revision);
  if (version == model.versions.end()) return nullptr;
  auto origin = reply::read<protocol::ModelOrigin>(version->origin);
  if (!origin || origin->digest.empty()) return nullptr;
  const auto argument = [&](const char* key) {
    return origin->arguments[key].empty() ? "" : origin->arguments[key].front();
  };
  Maker maker{
      {}, argument("file"), origin->digest, argument("preprocess"), origin->arguments["input"]};
  if (!origin->commit.empty())
    maker.file = maker.file.substr(0, maker.file.find('@')) + "@" + origin->commit;
  return maker;
}

Result<ModelFiles> model_for(const Index& index, const std::string& named) {
  const auto maker = reply::read<Maker>(index.maker());
  ModelFiles files;
  files.model = named;
  if (!maker || maker->file.empty()) {
    if (named.empty())
      return invalid(index.path() + " does not say which model has made it; name it with --model");
    fmt::print(stderr, "{} does not name its model, so hyps cannot check that\n", index.path());
    return files;
  }
  files.preprocess = maker->preprocess;
  files.inputs = maker->input;
  if (named.empty()) files.model = maker->file;
  if (names_repository(files.model) && files.model == maker->file) return files;
  const auto digest = digest_of_model(files.model);
  if (!digest && named.empty()) {
    return Error{digest.error().kind,
                 digest.error().message + "; if the index's model has moved, name it with --model"};
  }
  if (!digest) return digest.error();
  if (*digest == maker->digest) return files;
  return invalid(fmt::format(
      "{} is from another revision or model than {}, so their embeddings cannot be compared. Name "
      "the model that made it with --model, or save a new index",
      index.path(), printable(files.model)));
}

}  // namespace hyps::cli
