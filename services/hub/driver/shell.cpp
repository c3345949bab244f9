#include "services/hub/driver/shell.hpp"

#include <utility>

#include "common/base/random.hpp"
#include "common/base/text.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/cluster/security/pseudonym.hpp"
#include "common/vision/webhook/curl.hpp"
#include "services/control/joining.hpp"
#include "services/hub/api/cameras.hpp"
#include "services/hub/api/home_assistant.hpp"
#include "services/hub/api/metrics.hpp"
#include "services/hub/driver/mirrored_topics.hpp"
#include "services/hub/storage/conversion.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/open_store.hpp"

namespace hyps::hub {

namespace {

constexpr std::size_t kQueuedEvents = 128;  // a chunk each, at most
constexpr int kStopMs = 2000;
constexpr Milliseconds kMaxBrokerSilence{2000};
constexpr Milliseconds kMaxServiceAbsence{3000};  // A crashed service restarts sooner.
constexpr const char* kVoterTopics = "hyps/v/";

bus::HostOptions host_options(const Config& config) {
  bus::HostOptions options;
  options.status_topic = bus::status_topic("hub", config.id);
  options.max_waiting = kQueuedEvents;
  options.tick = Rounds::kTick;
  options.goodbye_ms = kStopMs;
  options.arriving = Rounds::arriving(config);
  return options;
}

// Kept, for workers go on while the hub starts anew.
Result<std::string> alias_key_in(store::Store& store) {
  constexpr const char* kAliasKey = "aliases";
  const auto kept = store.get(kAliasKey);
  if (kept.ok()) return std::string(kept->text());
  if (kept.error().kind != ErrorKind::not_found) return kept.error();
  std::string made = seal::new_key();
  store::Batch batch;
  batch.puts.emplace_back(kAliasKey, Blob::of(made));
  HYPS_CHECK(store.write(batch));
  return made;
}

// Adds the claim to the store's list, and returns those before it. A full disk only costs that
// entry.
std::vector<std::string> remember_claim(store::Store& store, const std::string& claim) {
  constexpr std::size_t kMaxClaims = 64;
  const auto stored = store.get(kClaims);
  std::vector<std::string> earlier = split(stored ? std::string(stored->text()) : "", '\n');
  earlier.resize(std::min(earlier.size(), kMaxClaims));
  std::string text = claim;
  for (const std::string& one : earlier) text += "\n" + one;
  store::Batch batch;
  batch.puts.emplace_back(kClaims, Blob::of(std::move(text)));
  (void)store.write(batch);
  return earlier;
}

}  // namespace

Result<std::unique_ptr<Shell>> Shell::make(Config config, std::unique_ptr<bus::Bus> bus,
                                           std::unique_ptr<bus::Pulse> pulse,
                                           std::shared_ptr<store::Store> store,
                                           std::vector<InvariantViolation> violations) {
  HYPS_CHECK(convert_store(*store));
  HYPS_TRY(Restored restored, read_records(*store));
  restored.violations = std::move(violations);
  HYPS_TRY(std::string alias_key, alias_key_in(*store));
  HYPS_TRY(const std::string store_key, read_store_key(config));
  return std::unique_ptr<Shell>(new Shell(std::move(config), std::move(bus), std::move(pulse),
                                          std::move(store), std::move(restored),
                                          std::move(alias_key), store_key));
}

Shell::Shell(Config config, std::unique_ptr<bus::Bus> bus, std::unique_ptr<bus::Pulse> pulse,
             std::shared_ptr<store::Store> store, Restored restored, std::string alias_key,
             const std::string& secret)
    : config_(std::move(config)),
      host_(host_options(config_), std::move(bus)),
      store_(std::move(store)),
      compressor_(config_.compression, [this] { return host_.link_rates().sending; }),
      rounds_(config_, std::move(restored), random_number(), ports(std::move(alias_key))),
      session_(config_, host_),
      feed_(rounds_.state(), secret, std::bind_front(&Rounds::take, &rounds_)),
      followers_(rounds_.state(), host_, secret, std::bind_front(&Rounds::take, &rounds_),
                 [this] { watch_mirrored_topics(); }),
      claim_(config_.id + " " + std::to_string(random_number()) + " " + bus::kInputSession),
      earlier_claims_(remember_claim(*store_, claim_)),
      pulse_(std::move(pulse)),
      endpoint_(
          config_, [this](auto work) { host_.post(std::move(work)); },
          [this](const auto& path) { return reply_to(rounds_.state(), host_.load(), path); },
          [this] { return rounds_.client_records().all(); }) {}

Rounds::Ports Shell::ports(std::string alias_key) {
  return {.bus = host_,
          .inbox = host_.inbox(),
          .store = store_,
          .now = runtime::now,
          .encoder = std::bind_front(&bus::Compressor::encoder, &compressor_),
          .aside = [this](const char* kind, auto work) { aside(kind, std::move(work)); },
          .log = runtime::log,
          .alias_key = std::move(alias_key),
          .has_backlog = [this] { return host_.load().waiting > 0; },
          .forward = [this](const Publish& message) { followers_.forward(message); },
          .post =
              [stop = stop_.get_token()](const PostWebhook& alert) {
                return webhook::send(webhook::post_of({"hyps", alert.sentence, {}, alert.event},
                                                      alert.format, alert.url),
                                     stop);
              }};
}

Status Shell::run(const std::atomic<bool>& stopped, Control control) {
  control_ = std::move(control);
  manager_seen_at_ = voter_heard_at_ = runtime::now().steady;
  for (const auto role :
       {bus::Role::worker, bus::Role::manager, bus::Role::client, bus::Role::voter}) {
    host_.subscribe(bus::all_outboxes(role));
  }
  host_.subscribe(bus::kAllNamedClients);
  host_.subscribe(bus::kAllStatus);
  host_.subscribe(bus::kHubClaim);
  host_.subscribe(bus::plugin::kReportTopic);
  host_.subscribe(bus::plugin::kDroppedTopic);
  host_.subscribe(kEchoTopic);
  host_.subscribe(control::kJoinTopic);
  host_.subscribe(bus::kAllInputs);
  host_.subscribe(bus::kQueries);
  host_.subscribe(kGatewayHeartbeats);
  host_.subscribe(kCameraSwitches);
  if (!config_.home_assistant.empty()) {
    for (const std::string& topic : birth_topics(sensor_settings(config_))) host_.subscribe(topic);
    host_.subscribe(bridge_topic(sensor_settings(config_)));
    host_.subscribe(filter_of(sensor_settings(config_), "config"));
    host_.subscribe(filter_of(sensor_settings(config_), "switch"));
  }
  bus::Host::Handlers handlers;
  handlers.news = std::bind_front(&Rounds::take_news, &rounds_);
  handlers.hub = std::bind_front(&Shell::look_for_others, this);
  handlers.intercept = [this](const bus::Message& message) {
    heard_at_ = runtime::now().steady;
    if (message.topic.starts_with(kVoterTopics)) voter_heard_at_ = heard_at_;
    return restore_deleted(message) || take_claim(message) || take_join(message) ||
           take_report(message) || rounds_.take_echo(message) ||
           (bus::parse_input_topic(message.topic) && is_queued_by_broker(message)) ||
           redelivery_->take_live(message);
  };
  handlers.connected = [this] {
    announce(/*is_due=*/true);
    rounds_.connected();
  };
  handlers.disconnected = [this] {
    is_seated_ = false;
    reset_session();
    rounds_.disconnected();
  };
  handlers.tick = [this] {
    if (control_.is_over()) return host_.stop();
    announce(/*is_due=*/false);
    for (auto& [topic, command] : control_.take_forwarded())
      rounds_.take(ForeignMessage{topic, Blob::of(std::move(command.payload))});
    rounds_.tick();
    redelivery_->tick();
    feed_.tick();
    followers_.tick();
    endpoint_.open(runtime::now().steady);
  };
  handlers.end_round = [this] {
    rounds_.end();
    redelivery_->end_round();
    feed_.end_round();
    followers_.end_round();
  };
  reset_session();
  pulse_->start(bus::kAllBeats, [this](const std::string& topic, Blob frame) {
    rounds_.take_beat(topic, std::move(frame));
  });
  std::exception_ptr violation;
  try {
    host_.run(std::move(handlers), stopped);
  } catch (const InvariantViolation&) {
    violation = std::current_exception();
    // An image that causes violations would otherwise return for ever, as a new job each time.
    if (session_.get() != nullptr && !redelivery_->has_acknowledged() &&
        std::ssize(rounds_.state().violations) >= kMaxViolations)
      session_.get()->acknowledge();
  }
  stop_.request_stop();
  session_.close();
  followers_.close();
  control_.cancel();
  pulse_.reset();
  if (violation) std::rethrow_exception(violation);
  if (other_hub_.empty()) return {};
  return Error{ErrorKind::overloaded, "hub '" + other_hub_ + "' is already using this broker"};
}

control::Shortages Shell::shortages() {
  const State& s = rounds_.state();
  const Milliseconds now = runtime::now().steady;
  if (!s.managers.online.empty()) manager_seen_at_ = now;
  const Milliseconds limit = now - s.lag - kMaxServiceAbsence;
  return {.space = s.disk.is_full(),
          .manager = manager_seen_at_ < limit,
          .voter = !s.ballots.empty() && voter_heard_at_ < limit};
}

void Shell::announce(bool is_due) {
  const State& s = rounds_.state();
  // A hub that is merely late still receives messages.
  const bool is_broker_silent =
      std::min(s.lag, runtime::now().steady - heard_at_) > kMaxBrokerSilence;
  const auto nodes = std::make_shared<const bus::Announcement>(
      control_.tick(is_due || (s.io.is_connected() && !is_broker_silent), shortages()));
  const bool has_changed = *nodes != s.control;
  if (has_changed) rounds_.take(ControlChanged{nodes});
  if (!has_changed && !is_due) return;
  (void)host_.publish(
      {.topic = bus::kAnnouncementTopic, .payload = Blob::of(encode(*nodes)), .retained = true});
}

bool Shell::take_join(const bus::Message& message) {
  if (message.topic != control::kJoinTopic) return false;
  if (!message.retained && message.response_topic.starts_with(message.topic + "/")) {
    (void)host_.publish({message.response_topic, Blob::of(control_.join(message.payload.text()))});
  }
  return true;
}

bool Shell::take_report(const bus::Message& message) {
  if (message.topic != bus::plugin::kReportTopic) return false;
  rounds_.take(BrokerReported{{}, message.payload});
  return true;
}

// Two that come at once (seat.hpp) both hear the broker's order: the first one stays.
void Shell::look_for_others(const bus::PeerStatus& hub) {
  if (!other_hub_.empty()) return;
  const bool is_own = hub.peer.id == config_.id;
  if (is_seated_) {
    // The last will of an earlier process of this hub may arrive late.
    if (is_own && !hub.online) host_.publish_status(bus::kOnline);
  } else if (hub.online && !is_own && !control_.is_leader) {  // Otherwise, etcd has decided.
    other_hub_ = hub.peer.id;
    host_.stop();
  } else if (hub.online && is_own && !hub.retained) {
    is_seated_ = true;
    claim();
  }
}

void Shell::claim() {
  (void)host_.publish({.topic = bus::kHubClaim, .payload = Blob::of(claim_), .retained = true});
}

// Secured clients and other hubs find this one by its retained status, so it must not be deleted.
bool Shell::restore_deleted(const bus::Message& message) {
  if (!message.payload.empty() || message.topic != bus::status_topic("hub", config_.id))
    return false;
  if (is_seated_) host_.publish_status(bus::kOnline);
  return true;
}

// A claim that follows our own means that another process has taken over, unless a bridge has
// brought back that of a predecessor.
bool Shell::take_claim(const bus::Message& message) {
  if (message.topic != bus::kHubClaim) return false;
  const std::string_view text = message.payload.text();
  const std::string id(text.substr(0, text.find(' ')));
  if (text == claim_) {
    has_claimed_ = true;
    if (!message.retained) open_session();
  } else if (text.empty() || std::ranges::count(earlier_claims_, text) > 0) {
    if (has_claimed_ && is_seated_ && !message.retained) claim();
  } else if (has_claimed_ && is_valid_name(id)) {
    other_hub_ = id;
    host_.stop();
  }
  return true;
}

void Shell::reset_session() {
  if (redelivery_) redelivery_->release_held();
  session_.close();
  feed_.on_closed();
  redelivery_.emplace(rounds_.state(), claim_, std::bind_front(&Rounds::take, &rounds_));
}

void Shell::open_session() {
  if (session_.get() != nullptr) return;
  const auto on_connected = [this] {
    redelivery_->on_session_connected();
    feed_.on_connected(*session_.get(), random_number());
    watch_mirrored_topics();
  };
  const auto on_expendable = [this](bus::Message message) {
    // The main connection has the images and the statuses too.
    if (feed_.on_message(message) || bus::parse_input_topic(message.topic) ||
        message.topic.starts_with("hyps/hub/"))
      return;
    followers_.mirror(std::move(message));
  };
  redelivery_->attach(session_.open(
      {on_connected, std::bind_front(&Redelivery::on_batch, &*redelivery_), on_expendable}));
}

// Each subscription brings the retained messages again, which a new follower needs.
void Shell::watch_mirrored_topics() {
  if (session_.get() == nullptr) return;
  for (const std::string& filter : mirrored_filters(config_))
    control_.is_leader ? session_.get()->watch(filter) : session_.get()->unsubscribe(filter);
}

void Shell::aside(const char* kind, std::function<Event()> work) {
  aside_[kind].run([this, work = std::move(work)] {
    // A sync that fails because the term has ended may have been committed, so no job is refused.
    host_.post([this, news = work()] { control_.is_over() ? host_.stop() : rounds_.take(news); });
  });
}

}  // namespace hyps::hub
