// Parses multipart/form-data (RFC 7578).
#pragma once

#include <map>
#include <string>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"

namespace hyps::http {

using Form = std::map<std::string, Blob>;

// The values share the body's memory. Errors: invalid.
Result<Form> parse_form(const std::string& content_type, const Blob& body);

}  // namespace hyps::http
