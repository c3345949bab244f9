#include "services/hub/workers/profiles.hpp"

#include <nlohmann/json.hpp>

#include "services/hub/events.hpp"
#include "services/hub/jobs/job.hpp"
#include "services/hub/models/models.hpp"
#include "services/hub/records/keys.hpp"

namespace hyps::hub {

void on_keep_profile(State& s, const Peer& peer, const protocol::KeepProfile& keep) {
  if (!is_valid_name(keep.worker.text) || !nlohmann::json::accept(keep.profile)) {
    return refuse(
        s, peer, keep.request,
        {ErrorKind::invalid, "invalid worker profile: a worker name and JSON are required"});
  }
  store::Batch batch;
  batch.puts.emplace_back(profile_key(keep.worker), Blob::copy_of(std::string_view(keep.profile)));
  batch.puts.emplace_back(samples_key(keep.worker), Blob::copy_of(std::string_view(keep.samples)));
  batch.sync = true;
  s.persist(std::move(batch), [&s, peer, request = keep.request](const Status& written) {
    if (!written.ok()) return refuse(s, peer, request, written.error());
    s.confirm(peer, request, "{}");
  });
}

void answer_of_profile(State& s, const Question& question, const Replier& reply) {
  const WorkerId worker(question.name);
  const bool wants_samples = question.what == "samples";
  s.read(wants_samples ? samples_key(worker) : profile_key(worker), [wants_samples, worker,
                                                                     reply](const Result<Blob>&
                                                                                record) {
    if (!record.ok()) {
      return reply(Error{record.error().kind, "no profile of '" + worker.text + "' is kept here"});
    }
    const std::string text(record->text());
    reply(wants_samples ? dump(nlohmann::json(text)) : text);
  });
}

}  // namespace hyps::hub
