// The text of a question that somebody has published (API.md, "Queries").
#pragma once

#include "services/hub/api/queries.hpp"

namespace hyps::hub {

struct ParsedQuestion {
  Question question;
  std::size_t piece_bytes = 0;  // 0: the reply is one message
};

Result<ParsedQuestion> parse_question(const Blob& text);

}  // namespace hyps::hub
