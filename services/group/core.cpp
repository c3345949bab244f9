#include "services/group/core.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "common/base/json.hpp"

namespace hyps::group {

using nlohmann::json;

namespace {

constexpr Milliseconds kLook{5000};  // at models and workers, while nothing is awaited
constexpr Milliseconds kLookOften{200};
constexpr Milliseconds kWorkers{1000};
constexpr Milliseconds kSilence{4000};  // of the hub, or about a job
constexpr Milliseconds kSilentOutputs{15'000};

}  // namespace

Effects Core::step(const Event& event, Now now) {
  now_ = now;
  // Replies to a former life may still be on their way.
  if (last_request_ == 0) last_request_ = static_cast<std::uint64_t>(now.unix_ms);
  effects_.clear();
  std::visit([this](const auto& e) { on(e); }, event);
  return std::exchange(effects_, {});
}

void Core::query(const std::string& what, const std::string& name) {
  asked_[++last_request_] = {what, name};
  publish(protocol::Query{last_request_, what, name});
  while (asked_.size() > kMostRemembered) asked_.erase(asked_.begin());
}

// What was on its way may be lost.
void Core::on(const Connected&) {
  asked_.clear();
  models_asked_ = workers_asked_ = Milliseconds(0);
  for (auto& [id, job] : jobs_) job.is_done ? fetch(id, job) : submit(id, job);
}

void Core::on(const Received& event) {
  if (const auto* refused = std::get_if<protocol::Refused>(&event.message)) {
    return on_refused(*refused);
  }
  const auto* reply = std::get_if<protocol::Reply>(&event.message);
  if (reply == nullptr) return;
  const auto asked = asked_.extract(reply->request);
  if (asked.empty()) return;
  const json said = parse_json_or_discard(reply->json);
  if (!said.is_object()) return;
  const auto& [what, name] = asked.mapped();
  if (what == "models") on_models(said);
  if (what == "workers") on_workers(said);
  if (what == "job") on_job(JobId(name), said);
}

void Core::on_refused(const protocol::Refused& refused) {
  const auto asked = asked_.extract(refused.request);
  if (asked.empty()) return;
  const auto& [what, name] = asked.mapped();
  const bool is_unknown = refused.kind == to_string(ErrorKind::not_found);
  const auto job = jobs_.find(JobId(name));
  if (what == "job" && job != jobs_.end() && is_unknown) submit(job->first, job->second);
  if (what == "output" && job != jobs_.end()) begin_again(job);
  const auto model = models_.find(ModelName(name));
  if (what != "deploy" || model == models_.end()) return;
  model->second.state = Model::State::unknown;
  if (!is_unknown) load_failed(model->second, refused.message);  // else its files have gone
}

void Core::on_workers(const json& reply) {
  const Workers workers = workers_of(reply, config_.arithmetic);
  if (workers.is_own_worker && !is_own_worker_) {
    log(Log::Level::error, "parent.is_self",
        {{"why",
          "the parent's broker is this cluster's own: set parent_host and parent_port to the "
          "parent cluster's broker"}});
  }
  is_own_worker_ = workers.is_own_worker;
  workers_told_ = now_.steady;
  standing_.see(workers.capacity, now_.steady);
}

void Core::on(const Tick&) {
  const bool is_loading = std::any_of(models_.begin(), models_.end(), [](const auto& entry) {
    return !entry.second.loading.empty();
  });
  if (now_.steady - models_asked_ >= (is_loading ? kLookOften : kLook)) {
    models_asked_ = now_.steady;
    query("models");
  }
  if (now_.steady - workers_asked_ >= kWorkers) {
    workers_asked_ = now_.steady;
    query("workers");
  }
  if (workers_told_ && now_.steady - *workers_told_ > kSilence) {
    standing_.see(std::nullopt, now_.steady);
  }
  for (auto& [id, job] : jobs_) {
    if (now_.steady - job.heard < (job.is_done ? kSilentOutputs : kSilence)) continue;
    if (job.is_done) {
      fetch(id, job);
    } else {
      job.heard = now_.steady;
      query("job", id.text);
    }
  }
}

void Core::log(Log::Level level, std::string_view event, runtime::Fields fields) {
  effects_.emplace_back(Log{level, std::string(event), std::move(fields)});
}

}  // namespace hyps::group
