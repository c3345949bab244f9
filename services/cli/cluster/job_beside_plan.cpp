#include "services/cli/cluster/job_beside_plan.hpp"

#include "common/base/file.hpp"
#include "common/plan/partition/plan.hpp"
#include "common/plan/partition/regions.hpp"
#include "common/plan/profile/node_times.hpp"
#include "common/plan/render/chart.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/cluster/devices.hpp"
#include "services/cli/models/cut_options.hpp"
#include "services/cli/output/measured.hpp"
#include "services/cli/output/predicted.hpp"

namespace hyps::cli {

namespace {

Result<partition::Plan> plan_of_job(Client& client, const reply::JobDetails& job) {
  if (job.plan.empty()) {
    return Error{ErrorKind::not_found, "the job has not started, so there is nothing to draw"};
  }
  HYPS_TRY(const auto model, reply::ask<reply::ModelDetails>(client, job.model));
  HYPS_TRY(auto plan, partition::plan_from_json(model.plan_json.dump()));
  if (model.plan != job.plan) {
    return Error{ErrorKind::not_found, "the model's plan has changed since this job ran"};
  }
  return plan;
}

}  // namespace

Result<std::string> forecast_of_job(Client& client, const reply::JobDetails& job,
                                    const std::string& model_file) {
  const auto plan = plan_of_job(client, job);
  auto devices = workers_there(client, job.model);
  // The planner makes no predictions for windows and crops.
  if (!plan || !devices || partition::has_regions(*plan)) return std::string();
  if (!model_file.empty()) {
    ModelFiles files;
    files.model = model_file;
    HYPS_TRY(Model model, load_model(files));
    if (keeps_int8_weights(model) && partition::digest_of(model.graph) != plan->model_digest) {
      files.widens_int8 = true;
      HYPS_TRY(model, load_model(files));
    }
    if (partition::digest_of(model.graph) != plan->model_digest) {
      return invalid(model_file + " is not the model that ran this job");
    }
    HYPS_CHECK(take_kept_profiles(client, model.graph, *devices));
    planning::take_map_parts(model.graph, *devices);
  }
  const std::string text = forecast_text(job.timeline, *plan, *devices);
  return text.empty() ? text : "\n" + text;
}

Status draw_job(Client& client, const reply::JobDetails& job, const std::string& file) {
  const auto known = plan_of_job(client, job);
  if (!known && job.spans.empty()) return known.error();
  if (!known || !job.story.empty() || job.votes > 0) {
    std::vector<planning::Bar> bars;
    for (const reply::Span& span : job.spans) {
      bars.push_back({span.partition + " " + span.worker, span.text,
                      static_cast<double>(span.from_ms) / 1000,
                      static_cast<double>(span.to_ms) / 1000, span.failure});
    }
    return write_file(file, planning::to_svg("Job " + job.job, job.story, bars));
  }
  const partition::Plan& plan = *known;
  const auto measured = measured_slots(job.timeline, plan);
  planning::Placement placement;
  for (const auto& slot : measured) placement.worker_of[slot.partition] = slot.worker;
  std::vector<planning::Lane> lanes{{"measured", measured}};
  if (const auto devices = workers_there(client, job.model);
      devices.ok() && !partition::has_regions(plan)) {
    auto predicted = planning::schedule_of(plan, placement, *devices, {});
    if (!predicted.empty()) lanes.push_back({"predicted", std::move(predicted)});
  }
  return write_file(file, planning::to_svg("Job " + job.job, lanes));
}

}  // namespace hyps::cli
