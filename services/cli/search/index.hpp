// Reads the embeddings in a file of `hyps infer --save`, one row at a time.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/api/replies/json.hpp"
#include "common/base/blob.hpp"
#include "common/base/result.hpp"

namespace hyps::cli {

class Index {
 public:
  // The key of a row that says which model has made its embedding.
  static constexpr const char* kMakerKey = "made_by";

  struct Match {
    std::string image;
    float score = 0;  // The cosine.
  };
  struct Query {
    std::vector<float> embedding;
    std::string own_key = {};  // The row that it was taken from is no match.
  };

  // Errors: not_found; invalid, if the file has no embeddings.
  static Result<Index> open(std::string path);

  [[nodiscard]] const std::string& path() const { return path_; }
  // It is null if the first row does not say.
  [[nodiscard]] const Json& maker() const { return maker_; }

  // Takes the row of the photo with this file name and content. Without one, the query is empty.
  [[nodiscard]] Result<Query> find(const std::string& photo, const Blob& data) const;
  // The best comes first. Of several rows for one photo, the last counts.
  [[nodiscard]] Result<std::vector<Match>> search(const Query& query, std::size_t count) const;

 private:
  // It gets each row as compact JSON, and returns whether to go on.
  using Visit = std::function<Result<bool>(std::string_view)>;
  [[nodiscard]] Status scan(const Visit& visit) const;

  std::string path_;
  Json maker_;
  std::string revision_;
};

}  // namespace hyps::cli
