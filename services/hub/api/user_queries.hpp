// Queries as JSON, of anybody who may write on hyps/query (API.md).
#pragma once

#include "services/hub/api/api.hpp"

namespace hyps::hub {

// Errors: invalid (the query cannot be answered at all).
Status on_user_query(Api& api, const UserQuery& query);

// The reply of a hub that does not serve, if the query has a usable response topic.
std::optional<Publish> refuse_query(const Config& config, const UserQuery& query,
                                    const Error& error);

// The JSON that reports an error to the sender of a query.
std::string error_reply(const Error& error);

}  // namespace hyps::hub
