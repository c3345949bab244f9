#include "services/hub/driver/redelivery.hpp"

namespace hyps::hub {
namespace {

constexpr Milliseconds kSessionTimeout{3000};
constexpr std::size_t kMessageOverhead = 1024;

Digest identity_of(const bus::Message& message) {
  std::string text = digest_of(message.payload.bytes()).hex();
  const auto add = [&](const std::string& part) { text.append(part).push_back('\0'); };
  add(message.topic);
  add(message.response_topic);
  for (const auto& [key, value] : message.properties) {
    add(key);
    add(value);
  }
  add(message.correlation);
  return digest_of(text);
}

std::string_view session_in(std::string_view claim) { return claim.substr(claim.rfind(' ') + 1); }

}  // namespace

Redelivery::Redelivery(const State& state, std::string claim,
                       std::function<void(const Event&)> take)
    : s_(state), claim_(std::move(claim)), take_(std::move(take)) {}

// In the backlog, an image for an unknown model counts, because its refusal is an outcome too.
bool Redelivery::is_kept(const bus::Message& message) const {
  if (message.is_expendable || message.retained) return false;
  const auto input = bus::parse_input_topic(message.topic);
  if (!input || message.property("durability") == "none") return false;
  const protocol::ModelRecord* model = s_.models.find(input->model);
  return model == nullptr ? is_catching_up_ : model->spec.is_durable();
}

// ---- Pairing the copies -------------------------------------------------------------------------

bool Redelivery::take_live(const bus::Message& message) {
  constexpr std::size_t kMaxHeldBytes = 16U << 20U;
  if (!is_kept(message)) return false;
  held_.push_back(message);
  held_bytes_ += message.payload.size() + kMessageOverhead;
  if (session_ != nullptr) bytes_after_claim_ += message.payload.size() + kMessageOverhead;
  release_held(is_catching_up_ && s_.session.advice.empty() ? kMaxHeldBytes : 0);
  return true;
}

void Redelivery::release_held(std::size_t bytes_to_keep) {
  while (held_bytes_ > bytes_to_keep) {
    bus::Message message = std::move(held_.front());
    held_.pop_front();
    held_bytes_ -= message.payload.size() + kMessageOverhead;
    take_first_copy(std::move(message), Copy::live);
  }
}

// Equal messages are told apart only by their number, which is enough to give each one job.
void Redelivery::take_first_copy(bus::Message message, Copy copy) {
  constexpr std::size_t kMaxUnpaired = 50'000;  // More than the broker queues.
  if (unpaired_.size() >= kMaxUnpaired) unpaired_.clear();
  const auto entry = unpaired_.try_emplace(identity_of(message)).first;
  auto& [balance, live_at] = entry->second;
  const bool is_first = (balance += static_cast<int>(copy)) * static_cast<int>(copy) > 0;
  if (copy == Copy::live) live_at = s_.now.steady;
  if (balance == 0) {
    paired_until_ = std::max(paired_until_, live_at);
    unpaired_.erase(entry);
  }
  if (!is_first) return;
  parse_input(std::move(message), is_catching_up_ && (copy == Copy::session || has_backlog_),
              take_);
}

// ---- The session --------------------------------------------------------------------------------

void Redelivery::on_session_connected() {
  subscribed_.clear();
  follow_models();
  session_->unsubscribe(bus::kAllInputs);  // The leader of another term has left it.
  session_->subscribe(bus::kHubStatuses);
  session_->subscribe(bus::kHubClaim);
}

void Redelivery::follow_models() {
  for (const auto& [name, model] : s_.models) {
    if (model.spec.is_durable() && subscribed_.insert(name).second)
      session_->subscribe(inputs_of(name));
  }
}

void Redelivery::on_batch(std::vector<bus::Message> batch) {
  batches_.add();
  std::set<ModelName> unwanted;
  for (bus::Message& message : batch) {
    if (message.topic == bus::kHubClaim) {
      take_claim(message);
    } else if (const auto input = bus::parse_input_topic(message.topic)) {
      const protocol::ModelRecord* model = s_.models.find(input->model);
      if (model == nullptr || !model->spec.is_durable()) unwanted.insert(input->model);
      if (!other_hub_.empty()) continue;
      has_backlog_ = true;
      if (is_kept(message)) take_first_copy(std::move(message), Copy::session);
    } else if (message.topic == bus::status_topic("hub", other_hub_) &&
               message.payload.text() == bus::kOffline) {
      other_hub_.clear();
    }
  }
  // MQTT cannot list the subscriptions that earlier processes have left.
  for (const ModelName& model : unwanted) {
    subscribed_.erase(model);
    session_->unsubscribe(inputs_of(model));
  }
}

// Our claim was queued behind the backlog, unless the queue was full. Subscribing brings a retained
// copy behind that.
void Redelivery::take_claim(const bus::Message& message) {
  constexpr Milliseconds kOverflowShown{3'600'000};
  const std::string_view claim = message.payload.text();
  if (!is_catching_up_) return;
  if (claim != claim_) {
    const bool reads_session = session_in(claim) == session_in(claim_);
    other_hub_ = reads_session ? "" : claim.substr(0, claim.find(' '));
    return;
  }
  SessionChanged state{.overflow_shown_until = s_.session.overflow_shown_until};
  if (message.retained && has_backlog_) state.overflow_shown_until = s_.now.steady + kOverflowShown;
  take_(state);
  other_hub_.clear();
  // What is still unpaired from before the claim must not be paired with later, equal images.
  release_held(message.retained ? 0 : bytes_after_claim_);
  std::erase_if(unpaired_, [](const auto& entry) { return entry.second.balance < 0; });
  release_held();
  is_catching_up_ = false;
}

void Redelivery::end_round() {
  if (session_ == nullptr || !batches_.end_round(s_.io, *session_)) return;
  heard_at_ = s_.now.steady;
  has_acknowledged_ = true;
}

// A live copy that never gets its twin would swallow the session's copy of a later, equal image.
// Both connections keep the broker's order, so it is forgotten once a later one is paired, or in
// time.
void Redelivery::expire_live_copies() {
  constexpr Milliseconds kPeriod{1000};
  constexpr Milliseconds kMaxDelay{60'000};
  if (is_catching_up_ || batches_.awaits_sync() || s_.now.steady < next_expiry_) return;
  next_expiry_ = s_.now.steady + kPeriod;
  const bool is_idle = s_.silence_since(heard_at_.value_or(s_.now.steady)) > kMaxDelay;
  std::erase_if(unpaired_, [&](const auto& entry) {
    const auto& [balance, live_at] = entry.second;
    return balance > 0 &&
           (live_at < paired_until_ || (is_idle && s_.silence_since(live_at) > kMaxDelay));
  });
}

void Redelivery::tick() {
  expire_live_copies();
  SessionChanged state = s_.session;
  if (state.overflow_shown_until < s_.now.steady) state.overflow_shown_until.reset();
  if (session_ != nullptr) follow_models();
  const bool is_silent =
      is_catching_up_ && !batches_.awaits_sync() && s_.io.is_connected() &&
      s_.silence_since(heard_at_.emplace(heard_at_.value_or(s_.now.steady))) > kSessionTimeout;
  if (is_silent) {
    heard_at_ = s_.now.steady;
    // A full queue may have dropped the retained claim too.
    if (session_ != nullptr) session_->subscribe(bus::kHubClaim);
    state.advice = kNoSessionAdvice;
    release_held();
  }
  if (state != s_.session) take_(state);
}

}  // namespace hyps::hub
