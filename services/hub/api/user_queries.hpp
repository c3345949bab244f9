// Queries as JSON, of anybody who may write on hyps/query (API.md).
#pragma once

#include "services/hub/api/api.hpp"

namespace hyps::hub {

// Errors: invalid (the query cannot be answered at all).
Status on_user_query(const Api& api, const UserQuery& query);

}  // namespace hyps::hub
