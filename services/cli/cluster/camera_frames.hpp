// Records a minute of a camera, to calibrate a model on.
#pragma once

#include "services/cli/cluster/client_connection.hpp"

namespace hyps::cli {

// Returns one JPEG per second. This machine connects to the camera itself.
Result<std::vector<Blob>> record_camera(Client& client, const std::string& name,
                                        std::size_t count = 60);

}  // namespace hyps::cli
