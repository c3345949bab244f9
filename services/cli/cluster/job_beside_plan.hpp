// A job as it was, beside what the planner expects of the same workers.
#pragma once

#include <string>

#include "common/base/result.hpp"
#include "services/cli/cluster/client_connection.hpp"

namespace hyps::cli {

// Without the model's file the workers' speed tells; with it their profiles do. Empty: the model
// has another plan by now, or nobody is there.
Result<std::string> forecast_of_job(Client& client, const reply::JobDetails& job,
                                    const std::string& model_file);
// Who computed what when, into that file.
Status draw_job(Client& client, const reply::JobDetails& job, const std::string& file);

}  // namespace hyps::cli
