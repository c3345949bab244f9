#include "common/base/yaml/yaml_reader.hpp"

#include <yaml-cpp/eventhandler.h>

#include <algorithm>
#include <istream>
#include <map>
#include <streambuf>
#include <string>

namespace hyps {
namespace {

constexpr std::size_t kMaxYamlDepth = 64;
constexpr std::size_t kYamlNodeBytes = 600;
constexpr std::size_t kMaxYamlTreeBytes = std::size_t{64} << 20U;
// The scanner may look at a whole bracketed list before the parser sees its first item, and needs
// 250 bytes of memory for each byte that it looks ahead.
constexpr std::ptrdiff_t kMaxLookahead = std::ptrdiff_t{256} << 10U;

// Feeds the text to the parser and receives its events, without building anything.
class LimitChecker : public std::streambuf, public YAML::EventHandler {
 public:
  explicit LimitChecker(std::string_view text) : text_(text) {
    setg(text_.data(), text_.data(), text_.data());
    allow_lookahead();
  }

  void OnDocumentStart(const YAML::Mark& /*mark*/) override { anchored_bytes_.clear(); }
  void OnDocumentEnd() override {}
  void OnNull(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    OnScalar(mark, "", anchor, "");
  }
  void OnScalar(const YAML::Mark& mark, const std::string& /*tag*/, YAML::anchor_t anchor,
                const std::string& value) override {
    anchored_bytes_[anchor] = kYamlNodeBytes + value.size();
    charge(mark, anchored_bytes_[anchor]);
  }
  void OnAlias(const YAML::Mark& mark, YAML::anchor_t anchor) override {
    const auto bytes = anchored_bytes_.find(anchor);
    if (bytes == anchored_bytes_.end()) throw YAML::Exception(mark, "an anchor contains itself");
    charge(mark, bytes->second);
  }
  void OnSequenceStart(const YAML::Mark& mark, const std::string& /*tag*/, YAML::anchor_t anchor,
                       YAML::EmitterStyle::value /*style*/) override {
    if (open_.size() == kMaxYamlDepth) throw YAML::Exception(mark, "it is nested too deeply");
    open_.push_back({anchor, tree_bytes_});
    charge(mark, kYamlNodeBytes);
  }
  void OnSequenceEnd() override {
    anchored_bytes_[open_.back().anchor] = tree_bytes_ - open_.back().bytes_before;
    open_.pop_back();
  }
  void OnMapStart(const YAML::Mark& mark, const std::string& tag, YAML::anchor_t anchor,
                  YAML::EmitterStyle::value style) override {
    OnSequenceStart(mark, tag, anchor, style);
  }
  void OnMapEnd() override { OnSequenceEnd(); }

 protected:
  int_type underflow() override {
    if (gptr() == text_.data() + text_.size()) return traits_type::eof();
    throw YAML::Exception(latest_, "a value, comment or bracketed list exceeds 256 KB");
  }

 private:
  struct Collection {
    YAML::anchor_t anchor;
    std::size_t bytes_before;
  };

  void allow_lookahead() {
    setg(eback(), gptr(), gptr() + std::min(kMaxLookahead, text_.data() + text_.size() - gptr()));
  }

  void charge(const YAML::Mark& mark, std::size_t bytes) {
    tree_bytes_ += bytes;
    if (tree_bytes_ > kMaxYamlTreeBytes) throw YAML::Exception(mark, "it has too many values");
    latest_ = mark;
    allow_lookahead();
  }

  std::string text_;
  YAML::Mark latest_;
  std::vector<Collection> open_;
  std::map<YAML::anchor_t, std::size_t> anchored_bytes_;
  std::size_t tree_bytes_ = 0;
};

void check_yaml_limits(std::string_view text, bool only_first_document) {
  LimitChecker checker(text);
  std::istream stream(&checker);
  YAML::Parser parser(stream);
  while (parser.HandleNextDocument(checker) && !only_first_document) {
  }
}

}  // namespace

std::vector<YAML::Node> parse_yaml_documents(std::string_view text) {
  check_yaml_limits(text, false);
  return YAML::LoadAll(std::string(text));
}

YAML::Node parse_yaml_document(std::string_view text) {
  check_yaml_limits(text, true);
  return YAML::Load(std::string(text));
}

}  // namespace hyps
