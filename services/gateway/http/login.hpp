// Connects to the broker as a user of the dashboard.
#pragma once

#include "common/api/admin/cameras.hpp"
#include "common/cluster/runtime/config.hpp"

namespace hyps::gateway {

Error not_an_operator();

// Connects with the user's name and password, which `broker` holds, and sends a query on the topic
// of commands. Errors: unsupported, if the user is no operator; disconnected.
Status check_operator(const runtime::BrokerConfig& broker);

// Sends a request with the credentials in `broker`, and returns the reply's JSON.
Result<std::string> request_as(const runtime::BrokerConfig& broker,
                               const protocol::Message& message);

// Changes a camera with the credentials in `broker`, and returns the report.
using CameraChange = std::function<Result<CameraAdmin::Report>(const CameraAdmin&)>;
Result<std::string> change_camera(const runtime::BrokerConfig& broker, const CameraChange& change);

}  // namespace hyps::gateway
