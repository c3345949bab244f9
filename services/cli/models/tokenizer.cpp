#include "services/cli/models/tokenizer.hpp"

#include <fmt/format.h>
#include <utf8proc.h>

#include <array>
#include <fstream>
#include <iterator>
#include <sstream>

#include "common/base/child_process.hpp"
#include "common/base/file.hpp"
#include "common/base/printable.hpp"
#include "common/base/utf8.hpp"

namespace hyps::cli {
namespace {

// SigLIP was trained on lower case without punctuation. The result is one line.
Result<std::string> canonical_text(std::string_view text) {
  constexpr std::u32string_view kPunctuation = UR"(!"#$%&'()*+,-./:;<=>?@[\]^_`{|}~)";
  std::string plain;
  while (!text.empty()) {
    const auto letter = take_code_point(text);
    if (!letter) return invalid("the text is not in UTF-8");
    if (kPunctuation.contains(*letter)) continue;
    std::array<utf8proc_uint8_t, 4> bytes{};
    const auto lower = utf8proc_tolower(std::max<utf8proc_int32_t>(' ', static_cast<int>(*letter)));
    plain.append(bytes.begin(), bytes.begin() + utf8proc_encode_char(lower, bytes.data()));
  }
  return plain;
}

}  // namespace

// Debian 12's library has its own copy of protobuf, and crashes beside that of ONNX.
Result<std::vector<std::vector<int>>> tokenise(const std::filesystem::path& model,
                                               const std::vector<std::string>& texts) {
  const auto program = find_program("spm_encode");
  if (!program)
    return Error{ErrorKind::not_found, "texts need SentencePiece: sudo apt install sentencepiece"};
  std::string lines;
  for (const std::string& text : texts) {
    HYPS_TRY(const std::string line, canonical_text(text));
    lines += line + "\n";
  }
  const TemporaryFolder folder("hyps-tokens");
  HYPS_CHECK(write_file(folder.path() / "texts", lines));
  HYPS_TRY(ChildProcess encoder,
           ChildProcess::start(
               {.words = {*program, "--model=" + std::filesystem::absolute(model).string(),
                          "--input=texts", "--output=tokens", "--output_format=id",
                          "--extra_options=eos"},
                .folder = folder.path()}));
  if (encoder.wait().value_or(ChildProcess::Exit()).code != 0)
    return invalid("SentencePiece cannot read " + model.string());
  std::ifstream output(folder.path() / "tokens");
  std::vector<std::vector<int>> tokens;
  for (const std::string& text : texts) {
    std::string line;
    std::getline(output, line);
    std::istringstream numbers(line);
    tokens.emplace_back(std::istream_iterator<int>(numbers), std::istream_iterator<int>());
    if (tokens.back().size() < 2) return invalid(fmt::format("'{}' has no words", printable(text)));
  }
  return tokens;
}

}  // namespace hyps::cli
