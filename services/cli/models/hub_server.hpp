// Requests to Hugging Face or its mirror, with the login and the settings of its own libraries.
#pragma once

#include <filesystem>
#include <functional>

#include "common/cluster/http/client.hpp"

namespace hyps::cli {

bool is_hub_offline();
// Where those libraries keep their downloads.
std::filesystem::path library_cache();

// Makes one request. Each error says what the user can do, and its kind is disconnected if
// repeating may help. A refusal is not_found, and a server that cannot resume gives unsupported.
Result<http::Reply> ask_server(http::Client::Call call);

// Repeats `attempt` while its error is disconnected, with growing pauses, and waits out a rate
// limit. An attempt that raises `progress` does not count.
Result<http::Reply> with_retries(const std::function<Result<http::Reply>()>& attempt,
                                 const std::uint64_t& progress = 0);

}  // namespace hyps::cli
