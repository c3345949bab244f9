#pragma once

#include <stop_token>

#include "common/base/result.hpp"
#include "common/vision/webhook/post.hpp"

namespace hyps::webhook {

// Sends the request once. An error of kind `invalid` would only be repeated. No error quotes the
// URL. REQUIRES: the URL has no control characters.
Status send(const Post& post, const std::stop_token& stop = {});

}  // namespace hyps::webhook
