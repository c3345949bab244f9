#include "services/control/node.hpp"

#include <algorithm>

#include "common/base/file.hpp"
#include "common/base/text.hpp"
#include "common/cluster/runtime/log.hpp"
#include "common/cluster/runtime/process.hpp"
#include "services/control/remote_replica.hpp"

namespace hyps::control {
namespace {

constexpr const char* kHealthPath = "/v1/health";
constexpr const char* kForwardPath =
    "/v1/forward";  // The body is a payload, a line break and a topic.
constexpr std::size_t kMaxForwarded = 256;
constexpr Milliseconds kMonitorPeriod{200};
constexpr Milliseconds kRequestTimeout{700};
// etcd does not reply while it syncs its database, which it may do this many times in a row.
constexpr int kSyncsInARow = 6;
constexpr Milliseconds kStartAllowance{30'000};  // For loading the ledger.
constexpr Milliseconds kTickAllowance{1000};
constexpr std::size_t kMaxJoiners = 8;
constexpr int kImpaired = 507;                   // The reply's text names the shortages.
constexpr std::int64_t kSpaceToLead = 64 << 20;  // Beyond the hub's reserve.

Milliseconds now() { return runtime::now().steady; }

}  // namespace

Result<std::unique_ptr<Node>> Node::start(Options options, Membership membership,
                                          std::shared_ptr<store::Store> store,
                                          const std::atomic<bool>& stopped) {
  HYPS_CHECK(find_etcd());
  // A member that forgot its votes and its log could make etcd lose commits.
  if (membership.has_etcd_data && !EtcdProcess::has_data(options.folder)) {
    return Error{ErrorKind::corrupt, "etcd's data in " + options.folder.string() +
                                         " is missing; join this node again with an empty store"};
  }
  HYPS_TRY(auto identity, issue_identity(options.folder / "tls", membership));
  HYPS_CHECK(write_file(options.folder / kNameFile, membership.self.name));
  std::error_code ignored;  // A request from before this start may have been given up long ago.
  std::filesystem::remove(options.folder / kDissolveFile, ignored);
  std::unique_ptr<Node> node(
      new Node(std::move(options), std::move(membership), std::move(identity), std::move(store)));
  HYPS_CHECK(node->listen());
  node->publish({});
  node->monitor_ = std::jthread(std::bind_front(&Node::monitor, node.get()), std::cref(stopped));
  return node;
}

Node::Node(Options options, Membership membership, http::Identity identity,
           std::shared_ptr<store::Store> store)
    : options_(std::move(options)),
      membership_(std::move(membership)),
      identity_(std::move(identity)),
      store_(std::move(store)),
      replica_(std::make_shared<LocalReplica>(store_)),
      process_(std::make_shared<EtcdProcess>(options_.folder, membership_, identity_,
                                             options_.election_timeout)),
      etcd_({"127.0.0.1", membership_.self.port}, identity_, 2 * options_.election_timeout) {}

Status Node::listen() {
  const http::Options options{
      .address = {listening_address(membership_.self), membership_.self.replica_address().port},
      .max_connections = 32,
      .max_body_bytes = 2U << 30U,
      .timeout = Milliseconds(30'000),
      .keep_alive = true,
      .certificate = identity_.certificate,
      .key = identity_.key,
      .authority = identity_.authority};
  HYPS_TRY(server_, http::Server::listen(options, [this](const http::Request& request) {
             const Blob body = request.read_body([](std::size_t) { return true; }).value_or(Blob());
             if (request.path == kForwardPath) {
               const std::string text(body.text());
               forward(text.substr(text.rfind('\n') + 1), text.substr(0, text.rfind('\n')));
               return http::Reply{200, {}};
             }
             if (request.path != kHealthPath) return serve_replica(*replica_, request.path, body);
             if (now() >= healthy_until_.load()) return http::Reply{503, {}};
             const std::lock_guard lock(mutex_);
             return http::Reply{lacks_.any() ? kImpaired : 200, lacks_.text()};
           }));
  return {};
}

std::shared_ptr<ReplicatedStore> Node::leader_store() const {
  const std::lock_guard lock(mutex_);
  return leader_store_ && !leader_store_->has_ended() ? leader_store_ : nullptr;
}

bus::Announcement Node::tick(bool is_serving, bool has_broker, Shortages lacks) {
  has_broker_ = has_broker;
  const Milliseconds until = now() + kTickAllowance;
  if (is_serving) healthy_until_ = has_broker ? until : std::min(until, healthy_until_.load());
  const std::lock_guard lock(mutex_);
  lacks_ = lacks;
  bus::Announcement report = report_;
  if (!is_serving && report.is_from_leader()) report.leader = report.problem = "";
  return report;
}

JoinReply Node::admit(const Peer& joiner) {
  const std::lock_guard lock(mutex_);
  if (joiners_.size() >= kMaxJoiners) joiners_.clear();
  Joiner& entry = joiners_.try_emplace(joiner.incarnation, Joiner{joiner}).first->second;
  entry.is_waiting = true;
  return entry.reply;
}

void Node::forward(const std::string& topic, const std::string& payload) {
  const std::string word = lower_case(payload);
  if (word != "on" && word != "off") return;
  const std::lock_guard lock(mutex_);
  // An OFF outlasts an election. A late ON could undo a newer OFF.
  forwarded_[topic] = {word, now() + std::chrono::seconds(word == "off" ? 30 : 2)};
  if (forwarded_.size() > kMaxForwarded) forwarded_.erase(topic);
}

Node::ForwardedByTopic Node::take_forwarded() {
  const std::lock_guard lock(mutex_);
  std::erase_if(forwarded_, [](const auto& one) {
    if (now() < one.second.deadline) return false;
    runtime::log_warn("switch.ignored",
                      {{"topic", one.first}, {"why", "no leader took it; send it to the leader"}});
    return true;
  });
  return std::exchange(forwarded_, {});
}

void Node::send_forwarded(http::Client& leader) {
  ForwardedByTopic left = take_forwarded();
  for (auto one = left.begin(); one != left.end(); one = left.erase(one)) {
    const auto reply =
        leader.post(kForwardPath, one->second.payload + "\n" + one->first, kRequestTimeout);
    if (!reply || reply->status != 200) break;
  }
  const std::lock_guard lock(mutex_);
  forwarded_.merge(left);
}

void Node::publish(bus::Announcement report) {
  report.cluster = membership_.cluster;
  report.node = membership_.self.name;
  const bool is_standby = !report.is_from_leader();
  if (std::exchange(is_standby_, is_standby) != is_standby) {
    (void)write_file(options_.folder / kStandbyFile, is_standby ? "1\n" : "0\n");
  }
  const std::lock_guard lock(mutex_);
  report_ = std::move(report);
}

const Peer* Node::etcd_leader() const {
  const auto found = std::ranges::find(roster_.peers, health_.leader, &Peer::etcd_id);
  return health_.leader.empty() || found == roster_.peers.end() ? nullptr : &*found;
}

Election::Observation Node::observe() {
  using Leader = Election::Leader;
  const auto health = etcd_.health();
  if (!health) return {};
  health_ = *health;
  if (!membership_.has_etcd_data) {
    membership_.has_etcd_data = true;
    membership_.has_etcd_data = write_membership(*store_, membership_).ok();
  }
  if (term_ && health_.leader == health_.self) return {Leader::self};
  if (const auto text = etcd_.get(kRosterKey, /*is_local=*/true)) {
    if (auto roster = decode_roster(*text)) roster_ = std::move(*roster);
  }
  if (health_.leader.empty()) return {Leader::none};
  if (health_.leader == health_.self) return {Leader::self};
  const Peer* leader = etcd_leader();
  if (leader == nullptr || health_.is_learner || roster_.is_dissolved) return {Leader::other, true};
  http::Client& hub =
      hubs_.try_emplace(leader->incarnation, leader->replica_address(), identity_).first->second;
  const auto reply = hub.post(kHealthPath, {}, kRequestTimeout);
  if (reply) send_forwarded(hub);
  const bool lacks_space = store_->free_bytes() < options_.disk_reserve_bytes + kSpaceToLead;
  const std::lock_guard lock(mutex_);
  return {Leader::other,
          reply && reply->status == 200,
          has_broker_,
          health_.leader,
          Shortages::parse(reply && reply->status == kImpaired ? reply->text : ""),
          {lacks_space, lacks_.manager, lacks_.voter}};
}

// After an outage, etcd's connections may recover seconds later than the hubs'. A read through the
// leader shows that they work in both directions.
void Node::check_consensus(Election::Leader leader, bool lacks_quorum) {
  using Leader = Election::Leader;
  if (leader == Leader::self) confirmed_leader_ = health_.self;
  if (leader == Leader::none || lacks_quorum) confirmed_leader_.clear();
  if (leader == Leader::other && confirmed_leader_ != health_.leader && !health_.is_learner) {
    confirmed_leader_ = etcd_.get(kRosterKey) ? health_.leader : "";
  }
  replica_->set_consensus(!confirmed_leader_.empty());
}

// The first copy is spread over several calls, so that the node keeps watching the leader.
void Node::update_mirror() {
  constexpr Milliseconds kMaxDuration{500};
  constexpr Milliseconds kPeriod{3000};
  constexpr Milliseconds kRetryDelay{10'000};
  for (const Milliseconds end = now() + kMaxDuration; now() >= mirror_due_ && now() < end;) {
    const auto is_current = mirror_->step(etcd_, seal::SecretBox(membership_.ledger_secret));
    if (!is_current.ok()) {
      runtime::log_warn("ledger.not_mirrored", {{"why", is_current.error().message}});
      mirror_due_ = now() + kRetryDelay;
    } else if (*is_current) {
      mirror_due_ = now() + kPeriod;
      const std::lock_guard lock(mutex_);
      mirrored_records_ = mirror_->texts_below(options_.mirrored_prefix);
    }
  }
}

std::map<std::string, std::string> Node::mirrored_records() const {
  const std::lock_guard lock(mutex_);
  return mirrored_records_;
}

void Node::take_over(const std::string& why) {
  const Peer* leader = etcd_leader();
  if (leader == nullptr) return;
  const Status asked =
      Etcd(leader->etcd_address(), identity_, kRequestTimeout).transfer_leadership(health_.self);
  runtime::log_warn(
      "control.taking_over",
      {{"from", leader->name}, {"why", why}, {"error", asked ? "" : asked.error().message}});
}

Result<std::unique_ptr<Term>> Node::begin_term() {
  return Term::begin({options_, membership_, identity_, store_, replica_, mirror_,
                      [process = process_] { return process->written_bytes(); }});
}

void Node::lead() {
  if (!term_) {
    // After a failed attempt, the allowance runs out, so that another node tries. It includes the
    // syncs of both nodes that commit the term, because a takeover would only repeat them.
    if (healthy_until_.load() == Milliseconds(0)) {
      healthy_until_ = now() + kStartAllowance + 2 * kSyncsInARow * options_.election_timeout;
    }
    auto term = begin_term();
    if (!term) return runtime::log_warn("control.not_leading", {{"why", term.error().message}});
    term_ = std::move(*term);
    runtime::log_info("control.leading", {{"term", std::to_string(term_->report().term)}});
  }
  std::unique_lock lock(mutex_);
  std::vector<Peer> waiting;
  for (auto& [incarnation, joiner] : joiners_) {
    if (std::exchange(joiner.is_waiting, false)) waiting.push_back(joiner.peer);
  }
  lock.unlock();
  for (const Peer& peer : waiting) {
    JoinReply reply = term_->admit(peer);
    const std::lock_guard replying(mutex_);
    joiners_.insert_or_assign(peer.incarnation, Joiner{peer, std::move(reply), false});
  }
  term_->maintain();
  publish(term_->report());
  lock.lock();
  leader_store_ = term_->store();
  mirrored_records_.clear();
}

void Node::resign() {
  healthy_until_ = Milliseconds(0);
  if (!term_) return;
  term_->store()->end();
  runtime::log_warn("control.resigned");
  const auto ended = std::move(term_);
  const std::lock_guard lock(mutex_);
  leader_store_.reset();
  joiners_.clear();
}

// The hub must not serve meanwhile, so this runs in a term of its own, which it never sees.
void Node::dissolve(const Election::Decision& decision, bool is_forced) {
  resign();
  Status status;
  if (decision.leads) {
    healthy_until_ = Milliseconds::max();
    const auto term = begin_term();
    status = term ? (*term)->dissolve(is_forced) : term.error();
    is_dissolved_ = status.ok();
  } else if (health_.is_learner) {
    status = invalid("this node has never had a vote; use the first control node");
  } else if (!decision.lacks_quorum) {
    take_over("this node is to become the only hub");
  } else if (is_forced) {
    process_->drop_other_members();
  } else {
    status = invalid("the other control nodes cannot be reached; start one, or use --force");
  }
  if (status) return;
  report_problem(options_, "control.not_dissolved", status.error());
  std::error_code ignored;
  std::filesystem::remove(options_.folder / kDissolveFile, ignored);
}

void Node::monitor(const std::stop_token& stop, const std::atomic<bool>& hub_stopped) {
  Election election(now(), kSyncsInARow * options_.election_timeout);
  AccessSync access(options_.access);
  for (; !stop.stop_requested() && !is_dissolved_; std::this_thread::sleep_for(kMonitorPeriod)) {
    if (const Status running = process_->keep_running(); !running) {
      runtime::log_error("control.etcd_failed", {{"why", running.error().message}});
    }
    const Election::Observation seen = observe();
    Election::Decision decision = election.step(seen, now());
    check_consensus(seen.leader, decision.lacks_quorum);
    const bool is_retired = roster_.is_dissolved && roster_.leader != membership_.self.name;
    decision.leads = decision.leads && !is_retired;
    if (!decision.leads || (term_ && term_->store()->has_ended())) resign();
    const auto request = read_file(options_.folder / kDissolveFile, 16);
    if (!is_retired && (request || roster_.is_dissolved)) {
      dissolve(decision, request && request->text().starts_with("force"));
    } else if (decision.leads) {
      if (term_ || (seen.leader == Election::Leader::self && !hub_stopped)) lead();
    } else if (decision.takes_over) {
      take_over(seen.other_lacks.any() ? "it lacks: " + seen.other_lacks.text()
                                       : "its hub or its broker does not respond");
    }
    if (!confirmed_leader_.empty() && seen.leader != Election::Leader::unknown) {
      access.step(etcd_, now());
    }
    if (term_) continue;
    // A slow disk makes etcd miss requests, so the last known leader counts until the timeout.
    const bool knows_leader = health_.leader != health_.self;
    auto report =
        report_as_follower(roster_, knows_leader ? health_.leader : "none", decision.lacks_quorum);
    if (decision.lacks_quorum && seen.leader == Election::Leader::unknown && !is_retired) {
      report.problem = "has no working etcd; see " + options_.folder.string() +
                       "/etcd.log.1, or join it again if it has been replaced";
    }
    publish(std::move(report));
    // etcd does not let a learner watch.
    if (seen.other_is_healthy && !health_.is_learner) update_mirror();
  }
  resign();
  publish({});
  process_->stop();
}

}  // namespace hyps::control
