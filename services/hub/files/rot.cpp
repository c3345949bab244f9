#include "services/hub/files/rot.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "common/cluster/protocol/linked_files.hpp"
#include "services/hub/files/files.hpp"

namespace hyps::hub {

namespace {

const protocol::BundleRef* damaged_bundle(const State& s, const PlanState& plan) {
  const auto at = std::find_if(plan.bundles.begin(), plan.bundles.end(), [&](const auto& bundle) {
    return s.files.first_missing(bundle.files) != nullptr;
  });
  return at == plan.bundles.end() ? nullptr : &*at;
}

}  // namespace

std::string owner_of(const State& s, const Digest& digest) {
  const auto find = [&](const std::vector<protocol::FileRef>& files) {
    return std::find_if(files.begin(), files.end(),
                        [&](const auto& file) { return file.digest == digest; });
  };
  for (const auto* models : {&s.models.current(), &s.models.successors()}) {
    for (const auto& [name, model] : *models) {
      const auto file = find(model.files);
      if (file != model.files.end()) return file->name + " of " + name.text;
    }
  }
  for (const auto& [name, model] : s.models) {
    for (const protocol::EarlierVersion& version : model.earlier) {
      const auto file = find(version.files);
      if (file != version.files.end()) return file->name + " of the previous " + name.text;
    }
  }
  for (const auto& [id, plan] : s.plans) {
    for (const auto& bundle : plan.bundles) {
      if (find(bundle.files) == bundle.files.end()) continue;
      return "bundle " + bundle.partition.text + " of " + plan.model.text;
    }
  }
  return {};
}

void lose_file(State& s, const Digest& file, const std::string& why) {
  s.io.log(Log::Level::error, "file.damaged",
           {{"file", file.hex()}, {"what", owner_of(s, file)}, {"why", why}});
  delete_file(s, file);
  s.due.snapshot = s.due.status = true;
}

void on_part_unreadable(State& s, const Digest& digest, const Error& error) {
  // Anything else may pass: whoever asked asks again.
  const bool gone = error.kind == ErrorKind::corrupt || error.kind == ErrorKind::not_found;
  if (gone && s.files.is_verified(digest)) lose_file(s, digest, error.message);
}

void on_part_not_sent(State& s, const PartNotSent& event) {
  on_part_unreadable(s, event.file, event.error);
  note_lack(s, event.peer, event.file);
  s.io.send(event.peer, protocol::Refused{0, event.file, event.offset, to_string(event.error.kind),
                                          event.error.message});
}

void note_lack(State& s, const Peer& peer, const Digest& file) {
  if (peer.role != bus::Role::worker || s.files.contains(file)) return;
  const WorkerId id(peer.id);
  // Only what is referred to: a worker cannot make this grow.
  if (s.workers.contains(id) && !owner_of(s, file).empty()) s.workers.note_missing(id, file);
}

void on_file_whole(State& s, const Digest& file) {
  const bool referred = !owner_of(s, file).empty();
  s.workers.forget_missing(file);
  if (referred) s.due.snapshot = s.due.status = s.due.schedule = true;
}

std::vector<PlanId> damaged_plans(const State& s) {
  std::vector<PlanId> damaged;
  for (const auto& [name, model] : s.models) {
    const auto* plan = s.plans.find(model.plan);
    if (plan == nullptr || s.files.first_missing(model.files) != nullptr) continue;
    if (damaged_bundle(s, *plan) != nullptr) damaged.push_back(model.plan);
  }
  return damaged;
}

std::string damage_of(const State& s, const protocol::ModelRecord& model) {
  const auto* own = s.files.first_missing(model.files);
  const auto* plan = s.plans.find(model.plan);
  const auto* bundle = plan == nullptr ? nullptr : damaged_bundle(s, *plan);
  if (own != nullptr && !model.spec.then.empty() && protocol::is_linked(own->name)) {
    return "a stored file of one of its second models is damaged; deploy that model again";
  }
  if (own != nullptr) {
    return fmt::format(
        "its stored file {} is damaged: run `hyps deploy` again with the same files{}", own->name,
        bundle == nullptr ? "; jobs continue meanwhile" : "; jobs may wait until then");
  }
  if (bundle == nullptr) return {};
  return fmt::format("the stored bundle of {} is damaged; a manager will rebuild it",
                     bundle->partition.text);
}

}  // namespace hyps::hub
