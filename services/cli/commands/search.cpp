// hyps search: finds the photos of a saved run that match words or another photo.
#include <fmt/format.h>

#include <memory>

#include "common/base/file.hpp"
#include "common/base/text.hpp"
#include "common/plan/partition/partition.hpp"
#include "common/vision/answer/embedding.hpp"
#include "services/cli/cli.hpp"
#include "services/cli/models/local_run.hpp"
#include "services/cli/models/model_source.hpp"
#include "services/cli/models/text_encoder.hpp"
#include "services/cli/output/indented.hpp"
#include "services/cli/output/output_files.hpp"
#include "services/cli/output/table.hpp"
#include "services/cli/search/maker.hpp"
#include "services/cli/search/thumbnails.hpp"

namespace hyps::cli {
namespace {

struct SearchOptions {
  std::string index;
  std::string words;
  std::string like;
  std::string model;
  std::string page;
  int top = 10;
};

Result<Index::Query> query_of_words(const SearchOptions& options, const Index& index) {
  HYPS_TRY(const ModelFiles files, model_for(index, options.model));
  HYPS_TRY(const ModelSource source, find_model(files.model));
  const auto embedding = embed_texts(source.file.parent_path(), {options.words});
  if (!embedding) return embedding.error().about(files.model);
  return Index::Query{{embedding->f32().begin(), embedding->f32().end()}};
}

// The network runs in parts, because it may be too large for this machine.
Result<Index::Query> query_of_photo(const SearchOptions& options, const Index& index) {
  constexpr std::int64_t kPartParameters = 16'000'000;
  HYPS_TRY(const Blob photo, map_file(options.like));
  HYPS_TRY(Index::Query saved, index.find(options.like, photo));
  if (!saved.embedding.empty()) return saved;
  HYPS_TRY(const ModelFiles files, model_for(index, options.model));
  HYPS_TRY(const Model model, load_model(files));
  if (model.reader.task != answer::Task::embed)
    return invalid(files.model + " gives no embeddings");
  HYPS_TRY(const image::Ingested input, load_inputs(options.like, model));
  partition::Request request;
  request.model_name = model.name;
  request.threshold = {partition::Threshold::Unit::parameters, kPartParameters};
  // The whole digest would read all weights at once.
  request.model_digest.emplace().high = partition::structure_digest_of(model.graph);
  HYPS_TRY(const partition::Plan plan, partition::make_plan(model.graph, request));
  const auto engine = engine::make_onednn_engine(0);
  HYPS_TRY(const auto outputs, run_partitioned(model.graph, plan, input.tensors, *engine));
  const answer::Pooling pooling = model.reader.pooling;
  HYPS_TRY(const std::size_t output, answer::find_embedding(model.graph.outputs, pooling));
  HYPS_TRY(const auto embedding, answer::normalise_embedding(outputs[output], pooling));
  return Index::Query{{embedding.begin(), embedding.end()}};
}

void print_matches(const Cli& cli, const std::vector<Index::Match>& matches) {
  Json list = Json::array();
  Table table({"score", "image"});
  for (const Index::Match& match : matches) {
    constexpr double kPerScore = 1e6;
    const double score = std::round(match.score * kPerScore) / kPerScore;
    list.push_back({{"image", match.image}, {"score", score}});
    table.add({fmt::format("{:.3f}", score), match.image});
  }
  fmt::print("{}", cli.json() ? indented(list) + "\n" : table.text());
}

Result<int> run_search(const Cli& cli, const SearchOptions& options) {
  HYPS_CHECK(check_outputs({options.page}, {options.index, options.like}));
  HYPS_TRY(const Index index, Index::open(options.index));
  const bool has_words = options.like.empty();
  HYPS_TRY(const Index::Query query, (has_words ? query_of_words : query_of_photo)(options, index));
  HYPS_TRY(const auto matches, index.search(query, static_cast<std::size_t>(options.top)));
  print_matches(cli, matches);
  if (options.page.empty()) return kOk;
  const std::string title = has_words ? options.words : "Photos like " + options.like;
  HYPS_CHECK(write_file(options.page, page_of_thumbnails(title, index, matches)));
  return kOk;
}

}  // namespace

void add_search(Cli& cli) {
  auto options = std::make_shared<SearchOptions>();
  const Arguments verb =
      cli.add_verb("search", "Find saved photos by words or by another photo", true);
  verb.option("index", &options->index, "The .jsonl file of `hyps infer --save`, with embeddings")
      .required()
      .existing_path();
  verb.option("words", &options->words, "What the photos show, in quotes. This needs SigLIP");
  verb.option("--like", &options->like, "Find photos that resemble this one").existing_path();
  verb.option("--top", &options->top, "How many photos to list").between(1, 100'000).show_default();
  verb.option("--page", &options->page, "Also write their thumbnails to this .html file");
  verb.option("--model", &options->model,
              "The file, folder or hf:OWNER/NAME of the index's model [as the index says]");
  verb.check([options]() -> std::string {
    const std::string page = lower_case(options->page);
    if (!page.empty() && !page.ends_with(".html") && !page.ends_with(".htm"))
      return "the file of --page must end in .html";
    return options->words.empty() == options->like.empty() ? "give either words or --like PHOTO"
                                                           : "";
  });
  cli.when_given(verb, [&cli, options] { return run_search(cli, *options); });
}

}  // namespace hyps::cli
