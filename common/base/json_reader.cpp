#include "common/base/json_reader.hpp"

#include <boost/iterator/iterator_facade.hpp>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <utility>
#include <vector>

namespace hyps {
namespace {

using nlohmann::json;

// Receives the parser's events. The library's own filter takes quadratic time in a list of objects.
class TreeBuilder {
 public:
  TreeBuilder(json& root, const JsonOptions& options) : next_(&root), options_(options) {}

  // The parser's errors quote all text since the last token, and spell out each control character.
  void count(char letter) {
    token_bytes_ += static_cast<unsigned char>(letter) < ' ' ? 32 : 1;
    if (token_bytes_ > options_.max_token_bytes)
      refuse("a value, or the space before it, is too long");
  }

  bool null() { return add(nullptr); }
  bool boolean(bool value) { return add(value); }
  bool number_integer(json::number_integer_t value) { return add_token(value); }
  bool number_unsigned(json::number_unsigned_t value) { return add_token(value); }
  bool number_float(double value, const std::string& /*text*/) { return add_token(value); }
  bool string(std::string& value) { return add_token(value, kHeapBytes + value.size()); }
  static bool binary(json::binary_t& /*value*/) { return false; }
  bool start_object(std::size_t /*size*/) { return open(json::value_t::object); }
  bool start_array(std::size_t /*size*/) { return open(json::value_t::array); }
  bool end_object() { return end_array(); }
  bool end_array() {
    open_.pop_back();
    next_ = nullptr;
    return true;
  }

  bool key(std::string& name) {
    token_bytes_ = 0;
    next_ = nullptr;
    if (open_.back() == nullptr || (options_.keeps && !options_.keeps(open_.size(), name))) {
      return true;
    }
    charge(kKeyBytes + name.size());
    next_ = &(*open_.back())[name];
    return true;
  }

  static bool parse_error(std::size_t /*position*/, const std::string& /*token*/,
                          const json::exception& error) {
    constexpr std::size_t kMaxQuotedBytes = 300;
    const std::string_view what = error.what();
    refuse(std::string(what.substr(what.find(' ') + 1, kMaxQuotedBytes)));  // After the error's ID.
  }

 private:
  static constexpr std::size_t kHeapBytes = 64;
  static constexpr std::size_t kKeyBytes = 80;

  [[noreturn]] static void refuse(const std::string& why) { throw std::invalid_argument(why); }

  void charge(std::size_t bytes) {
    tree_bytes_ += bytes;
    if (tree_bytes_ > options_.max_tree_bytes) refuse("it has too many values");
  }

  // Returns null if the value is skipped.
  json* place_for_value(std::size_t heap_bytes) {
    const bool is_item = !open_.empty() && open_.back() != nullptr && open_.back()->is_array();
    if (!is_item && next_ == nullptr) return nullptr;
    charge(sizeof(json) + heap_bytes);
    return is_item ? &open_.back()->emplace_back() : std::exchange(next_, nullptr);
  }

  bool add(const auto& value, std::size_t heap_bytes = 0) {
    if (json* place = place_for_value(heap_bytes)) *place = value;
    return true;
  }

  bool add_token(const auto& value, std::size_t heap_bytes = 0) {
    token_bytes_ = 0;
    return add(value, heap_bytes);
  }

  bool open(json::value_t type) {
    if (open_.size() == kMaxJsonDepth) refuse("it is nested too deeply");
    json* place = place_for_value(kHeapBytes);
    if (place != nullptr) *place = json(type);
    open_.push_back(place);
    return true;
  }

  std::vector<json*> open_;  // The open lists and objects; null for those that are skipped.
  json* next_;               // Where the value of the latest key goes.
  const JsonOptions& options_;
  std::size_t tree_bytes_ = 0;
  std::size_t token_bytes_ = 0;
};

// Hands the text to the parser, and lets the builder count it.
class CountingIterator
    : public boost::iterator_facade<CountingIterator, const char, std::input_iterator_tag> {
 public:
  CountingIterator(const char* at, TreeBuilder& builder) : at_(at), builder_(&builder) {}

  void increment() { builder_->count(*at_++); }
  [[nodiscard]] bool equal(const CountingIterator& other) const { return at_ == other.at_; }
  [[nodiscard]] const char& dereference() const { return *at_; }

 private:
  const char* at_;
  TreeBuilder* builder_;
};

}  // namespace

Status read_json(std::string_view text, json& root, const JsonOptions& options) try {
  TreeBuilder builder(root, options);
  json::sax_parse(CountingIterator(text.data(), builder),
                  CountingIterator(text.data() + text.size(), builder), &builder);
  return {};
} catch (const std::invalid_argument& error) {
  return invalid(error.what());
}

}  // namespace hyps
