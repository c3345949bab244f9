// Turns texts into SigLIP's tokens.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "common/base/result.hpp"

namespace hyps::cli {

// `model` is SentencePiece's file. Each list ends with the end token.
// Errors: invalid, also for a text without words; not_found, if SentencePiece is not installed.
Result<std::vector<std::vector<int>>> tokenise(const std::filesystem::path& model,
                                               const std::vector<std::string>& texts);

}  // namespace hyps::cli
