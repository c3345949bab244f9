// A file of saved embeddings, which is searched.
#include "services/cli/search/index.hpp"

#include <algorithm>

#include "common/base/file.hpp"
#include "tests/fuzz/check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace hyps;
  static const TemporaryFolder kFolder("hyps-fuzz");
  const std::string path = kFolder.path() / "index.jsonl";
  fuzz::require(write_file(path, fuzz::text_of(data, size)).ok(), "the file is not written");
  const auto index = cli::Index::open(path);
  if (!index) return 0;
  (void)index->find("a.jpg", Blob());
  const auto matches = index->search({{0.6F, 0.8F}}, 2);
  if (!matches) return 0;
  fuzz::require(matches->size() <= 2 &&
                    std::ranges::is_sorted(*matches, std::greater(), &cli::Index::Match::score),
                "the matches are too many, or out of order");
  return 0;
}
