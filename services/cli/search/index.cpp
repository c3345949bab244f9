#include "services/cli/search/index.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <filesystem>
#include <fstream>
#include <numeric>
#include <optional>
#include <unordered_map>

#include "common/base/json.hpp"
#include "services/cli/output/result_file.hpp"
#include "services/cli/output/saved_records.hpp"

namespace hyps::cli {
namespace {

// A row has thousands of numbers, so parsing all of it would take ten times as long. Quotes within
// a string are escaped, so a key's text cannot occur there.
std::string_view after_key(std::string_view row, std::string_view key_and_opening) {
  const void* found =
      ::memmem(row.data(), row.size(), key_and_opening.data(), key_and_opening.size());
  if (found == nullptr) return {};
  return {static_cast<const char*>(found) + key_and_opening.size(), row.data() + row.size()};
}

// The string keeps its escapes.
std::string_view string_after(std::string_view row, std::string_view key_and_opening) {
  const std::string_view rest = after_key(row, key_and_opening);
  std::size_t end = 0;
  while (end < rest.size() && rest[end] != '"') end += rest[end] == '\\' ? 2U : 1U;
  return rest.substr(0, end);
}

std::string_view key_in(std::string_view row) { return string_after(row, R"("key":")"); }
std::string_view image_in(std::string_view row) { return string_after(row, R"("image":")"); }

std::string unescape(std::string_view escaped) {
  const Json text = parse_json_or_discard(fmt::format("\"{}\"", escaped));
  return text.is_string() ? text.get<std::string>() : std::string(escaped);
}

// The cosine of two unit vectors. Returns nothing if the numbers are not as many as the query's.
std::optional<float> dot(std::string_view numbers, std::span<const float> query) {
  const char* at = numbers.data();
  const char* const end = at + numbers.size();
  const float* const last = &query.back();
  float sum = 0;
  for (const float* factor = query.data(); factor <= last; ++factor) {
    float value = 0;
    const auto [next, error] = std::from_chars(at, end, value);
    if (error != std::errc() || next == end || *next != (factor == last ? ']' : ',')) return {};
    sum += *factor * value;
    at = next + 1;
  }
  return std::isfinite(sum) ? std::optional(sum) : std::nullopt;
}

}  // namespace

Status Index::scan(const Visit& visit) const {
  constexpr std::streamsize kMaxRowBytes = std::streamsize{16} << 20U;
  std::vector<char> chunk(std::size_t{1} << 20U);
  std::vector<char> line(kMaxRowBytes);
  std::ifstream in;
  in.rdbuf()->pubsetbuf(chunk.data(), std::ssize(chunk));
  in.open(path_, std::ios::binary);
  if (!in) return Error{ErrorKind::not_found, "cannot read " + path_};
  std::size_t number = 1;
  const auto damaged = [&] {
    return invalid(
        fmt::format("line {} of {} is no result of `hyps infer --save` in UTF-8", number, path_));
  };
  for (; in.getline(line.data(), kMaxRowBytes); ++number) {
    std::string_view row = line.data();
    if (row.starts_with(RecordReader::kByteOrderMark))
      row.remove_prefix(RecordReader::kByteOrderMark.size());
    row = row.substr(0, row.find_last_not_of(" \t\r") + 1);
    if (row.empty()) continue;
    std::string compact;
    // Another program has saved it, or the command is still writing it.
    if (!row.starts_with(R"({"key":")") || !row.ends_with('}') || in.eof()) {
      const Json parsed = parse_json_or_discard(row);
      if (!parsed.is_object()) return in.eof() && number > 1 ? Status() : damaged();
      row = compact = dump(parsed);
    }
    const Result<bool> goes_on = visit(row);
    if (!goes_on) return goes_on.error().about(fmt::format("line {} of {}", number, path_));
    if (!*goes_on) return {};
  }
  if (in.bad()) return Error{ErrorKind::io, "cannot read " + path_};
  return in.eof() ? Status() : damaged();
}

Result<Index> Index::open(std::string path) {
  const Error lacks_embeddings = invalid(
      path + " has no embeddings; save those of a model such as SigLIP or DINOv2 in a .jsonl file");
  if (ResultFile::is_csv(path)) return lacks_embeddings;
  Index index;
  index.path_ = std::move(path);
  Json first;
  HYPS_CHECK(index.scan([&first](std::string_view row) -> Result<bool> {
    first = parse_json_or_discard(row);
    return text_in(first, "state") != "done";
  }));
  if (!first.contains("embedding")) return lacks_embeddings;
  index.maker_ = first.value(kMakerKey, Json());
  index.revision_ = text_in(first, "revision");
  return index;
}

Result<Index::Query> Index::find(const std::string& photo, const Blob& data) const {
  const std::string ending = ResultFile::key_ending(data);
  const std::filesystem::path name = std::filesystem::path(photo).filename();
  Query query;
  HYPS_CHECK(scan([&](std::string_view row) -> Result<bool> {
    if (!key_in(row).ends_with(ending) ||
        std::filesystem::path(unescape(image_in(row))).filename() != name)
      return true;
    const Json parsed = parse_json_or_discard(row);
    if (!parsed.contains("embedding")) return true;
    for (const Json& value : parsed["embedding"]) {
      if (!value.is_number()) return invalid("its embedding is damaged");
      query.embedding.push_back(value.get<float>());
    }
    query.own_key = key_in(row);
    return false;
  }));
  return query;
}

Result<std::vector<Index::Match>> Index::search(const Query& query, std::size_t count) const {
  if (query.embedding.empty()) return invalid("the query has no embedding");
  std::unordered_map<std::string, Match> photos;
  HYPS_CHECK(scan([&](std::string_view row) -> Result<bool> {
    const std::string_view key = key_in(row);
    const std::string photo(key.empty() ? image_in(row) : ResultFile::photo_part(key));
    const std::string_view numbers = after_key(row, R"("embedding":[)");
    photos.erase(photo);
    if (numbers.empty() || (!key.empty() && key == query.own_key)) return true;
    const std::string_view revision = string_after(row, R"("revision":")");
    if (!revision.empty() && !revision_.empty() && revision != revision_)
      return invalid("it is from another revision of the model than the first row");
    const std::optional<float> score = dot(numbers, query.embedding);
    if (!score) {
      return invalid(fmt::format("its embedding does not have this model's {} numbers",
                                 query.embedding.size()));
    }
    photos[photo] = {std::string(image_in(row)), *score};
    return true;
  }));
  std::vector<Match> matches;
  matches.reserve(photos.size());
  for (auto& [photo, match] : photos) matches.push_back(std::move(match));
  const auto end = matches.begin() + static_cast<std::ptrdiff_t>(std::min(count, matches.size()));
  std::partial_sort(matches.begin(), end, matches.end(), [](const Match& a, const Match& b) {
    return a.score != b.score ? a.score > b.score : a.image < b.image;
  });
  matches.erase(end, matches.end());
  for (Match& match : matches) match.image = unescape(match.image);
  return matches;
}

}  // namespace hyps::cli
