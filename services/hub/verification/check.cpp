#include "services/hub/verification/check.hpp"

#include <algorithm>

#include "common/cluster/protocol/steps.hpp"
#include "common/cluster/voting/audit.hpp"
#include "common/vision/answer/agreement.hpp"
#include "common/vision/types/codec.hpp"

namespace hyps::hub {
namespace {

constexpr std::uint32_t kCheckQuorum = 2;
constexpr std::size_t kMaxCheckVotes = 3;
// Checks are on by default for every network, so their tolerance is this many times that of the
// votes of replicas.
constexpr std::uint32_t kCheckSlack = 10;

const Blob& result_of(const Check::Vote& vote) { return vote.data.begin()->second; }

bool are_beyond_rounding(const Check::Vote& a, const Check::Vote& b) {
  return voting::likeness_of_answers(result_of(a), result_of(b)) == voting::Likeness::beyond;
}

// Two processors must agree as closely as an accelerator must agree with one of them.
bool have_similar_results(const Check::Vote& a, const Check::Vote& b) {
  const auto first = parse_result(result_of(a).text());
  const auto second = parse_result(result_of(b).text());
  if (!first || !second || first->kind != second->kind) return false;
  if (first->is(ImageResult::Kind::tensors)) return !are_beyond_rounding(a, b);
  return answer::compare_builds(*first, *second).difference.empty();
}

}  // namespace

// Only fp32 tensors can be compared with a tolerance.
bool needs_exact_votes(const partition::Partition& step) {
  if (step.kind != partition::Kind::ingest) return !partition::has_layers(step.kind);
  return std::ranges::any_of(step.outputs, [](auto& one) { return one.type != cnn::DType::f32; });
}

bool depends_on_decoders(const partition::Partition& step) {
  return has_tensor(step.inputs, partition::kImageTensor);
}

Check::Check(protocol::TaskKey key, const partition::Partition& step, Vote original)
    : is_exact_(needs_exact_votes(step)),
      decodes_(depends_on_decoders(step)),
      returns_result_(!is_exact_ && step.outputs.size() == 1 &&
                      step.outputs[0].type == cnn::DType::u8 && step.outputs[0].shape.empty()),
      ballot_{.task = std::move(key), .quorum = kCheckQuorum, .votes = {}, .slack = kCheckSlack} {
  add(std::move(original));
}

bool Check::add(Vote vote) {
  protocol::Vote cast{vote.worker, next_epoch(),
                      is_exact_ || returns_result_ ? "exact" : vote.fingerprint, true,
                      vote.outputs};
  // The voter knows only tensors, so a similar result of another processor counts as an equal one.
  int similar = 0;
  for (std::size_t i = 0; returns_result_ && i < votes_.size(); ++i) {
    const bool is_similar = vote.fingerprint == votes_[i].fingerprint
                                ? vote.outputs == votes_[i].outputs
                                : have_similar_results(votes_[i], vote);
    if (is_similar) cast.outputs = ballot_.votes[i].outputs;
    similar += is_similar ? 1 : 0;
  }
  votes_.push_back(std::move(vote));
  ballot_.votes.push_back(std::move(cast));
  ballot_.number = votes_.size();
  ballot_.outstanding = votes_.size() < kMaxCheckVotes ? 1 : 0;
  return similar < 2;
}

Check::Proof Check::proof_against(const WorkerId& loser, const protocol::Verdict& verdict) const {
  const auto accused = std::ranges::find(votes_, loser, &Vote::worker);
  if (accused == votes_.end()) return Proof::none;
  const auto any_member = [&](const auto& holds) {
    return std::ranges::any_of(votes_, [&](const Vote& vote) {
      return std::ranges::count(verdict.members, vote.worker) > 0 && holds(vote);
    });
  };
  const auto is_alike = [&](const Vote& vote) { return vote.fingerprint == accused->fingerprint; };
  const auto decodes_alike = [&](const Vote& vote) {
    return protocol::decoders_of(vote.fingerprint) == protocol::decoders_of(accused->fingerprint);
  };
  const auto is_close = [&](const Vote& vote) { return !are_beyond_rounding(vote, *accused); };
  // Untrusted workers must not be able to outvote the safe zone.
  if (accused->is_safe && !any_member(std::mem_fn(&Vote::is_safe))) return Proof::none;
  if (any_member(is_alike)) return Proof::certain;
  if (decodes_ && !any_member(decodes_alike)) return Proof::none;
  // Rounding alone can tip a box over a threshold, but hardly in two images in a row.
  return returns_result_ && any_member(is_close) ? Proof::if_repeated : Proof::certain;
}

}  // namespace hyps::hub
