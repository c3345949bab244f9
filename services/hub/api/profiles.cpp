#include "services/hub/api/profiles.hpp"

#include <nlohmann/json.hpp>

#include "common/base/json_text.hpp"
#include "services/hub/storage/keys.hpp"

namespace hyps::hub {

void on_keep_profile(Io& io, const Peer& peer, const protocol::KeepProfile& keep) {
  if (!is_valid_name(keep.worker.text) || !is_json_object(keep.profile)) {
    return io.refuse(
        peer, keep.request,
        {ErrorKind::invalid, "invalid worker profile: a worker name and JSON are required"});
  }
  store::Batch batch;
  batch.puts.emplace_back(profile_key(keep.worker), Blob::copy_of(std::string_view(keep.profile)));
  batch.puts.emplace_back(samples_key(keep.worker), Blob::copy_of(std::string_view(keep.samples)));
  batch.sync = true;
  io.persist(std::move(batch), [&io, peer, request = keep.request](const Status& written) {
    if (!written.ok()) return io.refuse(peer, request, written.error());
    io.confirm(peer, request, "{}");
  });
}

void answer_of_profile(Io& io, const Question& question, const Replier& reply) {
  const WorkerId worker(question.name);
  const bool wants_samples = question.what == "samples";
  io.read(wants_samples ? samples_key(worker) : profile_key(worker), [wants_samples, worker,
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
