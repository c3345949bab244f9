// Connects the Router to Mosquitto 2.0 and 2.1.
#include <malloc.h>
#include <mosquitto.h>
#include <mqtt_protocol.h>
#include <openssl/x509.h>

#include <chrono>
#include <future>
#include <memory>

#pragma GCC visibility push(default)
#include <mosquitto_broker.h>
#include <mosquitto_plugin.h>
#pragma GCC visibility pop

#include "common/base/random.hpp"
#include "common/cluster/messaging/topics.hpp"
#include "common/cluster/security/certs.hpp"
#include "common/cluster/transport/mosquitto_properties.hpp"
#include "services/broker/gate.hpp"
#include "services/broker/plugin/released.hpp"
#include "services/broker/plugin_file.hpp"
#include "services/broker/router.hpp"

namespace hyps::broker {
namespace {

// These two are new in 2.1.
constexpr int kEventClientOffline = 28;
constexpr int kPluginIgnores = 32;

struct Plugin {
  mosquitto_plugin_id_t* id;
  Options options;
  SessionFile file{options.session_file};
  Spool spool{options.spool_file};
  // The random part tells this process's tickets from those of every other broker.
  Router router{options, file.saved(), spool.last(),
                spool.last().stream + 1 + static_cast<std::int64_t>(random_number() >> 20U)};
  std::optional<Gate> gate = {};
  std::vector<std::string> expelled = {};  // Client IDs.
  Milliseconds next_policy_check{0};
  int no_objection = MOSQ_ERR_PLUGIN_DEFER;
  bool needs_default = false;  // See allow().
  bool can_write = true;
  bool can_read_policy = true;
  std::optional<Saved> unsaved = {};
  std::future<bool> writing = {};         // It owns `file` until it is ready.
  std::future<SpoolState> spooling = {};  // Likewise, it owns `spool`.

  // Mosquitto has started without the sessions that the router needs.
  [[nodiscard]] bool is_only_gate() const { return !options.has_sessions; }
};

std::string_view text_or_empty(const char* text) { return text == nullptr ? "" : text; }

Client client_of(const mosquitto* client) {
  return {text_or_empty(mosquitto_client_id(client)),
          text_or_empty(mosquitto_client_username(client)),
          mosquitto_client_address(client) == nullptr ? nullptr : client,
          mosquitto_client_clean_session(client),
          mosquitto_client_protocol_version(client) == 5,
          mosquitto_client_sub_count(client) > 0};
}

// Mosquitto 2.0 denies whatever all checks have deferred, and asks them in the order of their
// registration. This one stays last, so that only a broker without an access list reaches it.
int allow(int /*event*/, void* /*data*/, void* /*plugin*/) { return MOSQ_ERR_SUCCESS; }

const char* access_of(const certs::Policy& policy) {
  if (policy.users.contains(certs::kAnonymous)) return "anonymous";
  return policy.passwords == certs::Passwords::plain ? "closed" : "certificates";
}

// A policy that cannot be read leaves the previous one in force.
void read_policy(Plugin& plugin, Gate& gate) {
  auto policy = certs::current_policy(plugin.options.access_folder, plugin.options.received_policy);
  const bool was_readable = std::exchange(plugin.can_read_policy, policy.ok());
  if (!policy) {
    if (was_readable)
      mosquitto_log_printf(MOSQ_LOG_ERR, "hyps: %s", policy.error().message.c_str());
    return;
  }
  plugin.router.set_access(access_of(*policy));
  for (std::string& id : gate.set_policy(std::move(*policy)))
    plugin.expelled.push_back(std::move(id));
}

Credentials credentials_of(const mosquitto_evt_basic_auth& login) {
  const std::unique_ptr<X509, void (*)(X509*)> certificate(
      static_cast<X509*>(mosquitto_client_certificate(login.client)), X509_free);
  if (certificate) {
    certs::Subject subject = certs::subject_of(*certificate);
    return {.user = std::move(subject.name), .serial = std::move(subject.serial)};
  }
  const std::string_view password = text_or_empty(login.password);
  return {std::string(text_or_empty(login.username)),
          password.empty() ? "" : certs::hash_of_password(password)};
}

int log_in(Plugin& plugin, mosquitto_evt_basic_auth& login) {
  const Client client = client_of(login.client);
  if (!plugin.gate) return MOSQ_ERR_AUTH;
  if (client.connection == nullptr) return MOSQ_ERR_SUCCESS;  // A reload checks restored sessions.
  read_policy(plugin, *plugin.gate);                          // A new password works at once.
  const auto user =
      plugin.gate->admit(client, credentials_of(login), plugin.router.keeper_of(client.id));
  return user ? mosquitto_set_username(login.client, user->c_str()) : MOSQ_ERR_AUTH;
}

int check_write(const Gate& gate, const Client& client, const std::string& topic) {
  if (gate.may_write(client, topic)) return MOSQ_ERR_SUCCESS;
  // MQTT 3.1.1 cannot refuse a message, and would acknowledge the image. This ends the connection.
  return !client.is_mqtt5 && bus::parse_input_topic(topic) ? MOSQ_ERR_AUTH : MOSQ_ERR_ACL_DENIED;
}

int check_access(Plugin& plugin, mosquitto_evt_acl_check& check) {
  const Client client = client_of(check.client);
  if (plugin.gate && check.access == MOSQ_ACL_WRITE)
    return check_write(*plugin.gate, client, check.topic);
  if (check.access == MOSQ_ACL_SUBSCRIBE && !plugin.is_only_gate() &&
      !plugin.router.on_subscribe(client, check.topic, check.qos)) {
    mosquitto_log_printf(MOSQ_LOG_WARNING,
                         "hyps: a persistent subscription to results was refused, because it is "
                         "shared or exceeds the limits in docs/promises.md");
    return MOSQ_ERR_ACL_DENIED;
  }
  if (check.access == MOSQ_ACL_UNSUBSCRIBE) plugin.router.on_unsubscribe(client, check.topic);
  const std::string_view payload(static_cast<const char*>(check.payload), check.payloadlen);
  if (check.access != MOSQ_ACL_READ) return plugin.no_objection;
  if (plugin.gate && client.id != kStatisticsClient &&
      !plugin.gate->may_read(client.user, check.topic)) {
    plugin.router.on_forbidden(client, check.topic, payload);
    return MOSQ_ERR_ACL_DENIED;
  }
  return plugin.is_only_gate() || plugin.router.may_read(client, check.topic, payload)
             ? plugin.no_objection
             : MOSQ_ERR_ACL_DENIED;
}

int take_message(Plugin& plugin, mosquitto_evt_message& in) {
  const std::span payload(static_cast<const std::byte*>(in.payload), in.payloadlen);
  bus::Message message{
      .topic = in.topic, .payload = {{}, payload}, .published_retained = in.retain};
  if (Router::needs_properties(message.topic)) bus::read_properties(in.properties, message);
  const auto add = [&](const std::string& key, const std::string& value) {
    return mosquitto_property_add_string_pair(&in.properties, MQTT_PROP_USER_PROPERTY, key.c_str(),
                                              value.c_str());
  };
  const Client sender = client_of(in.client);
  if (const auto stamp = plugin.gate ? plugin.gate->stamp(sender.user, message) : std::nullopt) {
    if (const int code = add(stamp->first, stamp->second); code != MOSQ_ERR_SUCCESS) return code;
    message.properties.push_back(*stamp);
  }
  if (plugin.is_only_gate()) return MOSQ_ERR_SUCCESS;
  const Router::Routing routing = plugin.router.on_message(sender, message, in.qos);
  if (routing.number != 0) watch_payload(in.payload, routing.number);
  return routing.needs_queued_property ? add(bus::plugin::kQueuedProperty, "1") : MOSQ_ERR_SUCCESS;
}

void confirm_results(Plugin& plugin) {
  for (const std::int64_t routing : take_released()) plugin.router.on_released(routing);
}

int disconnect(Plugin& plugin, mosquitto_evt_disconnect& event) {
  const Client client = client_of(event.client);
  if (plugin.gate) plugin.gate->leave(client);
  confirm_results(plugin);
  plugin.router.on_disconnect(client);
  return MOSQ_ERR_SUCCESS;
}

// A slow card must not stop the broker, so other threads write the two files.
template <typename T>
bool is_busy(const std::future<T>& work) {
  return work.valid() && work.wait_for(Milliseconds(0)) != std::future_status::ready;
}

void save_sessions(Plugin& plugin) {
  if (plugin.writing.valid()) plugin.can_write = plugin.writing.get();
  auto saved = std::exchange(plugin.unsaved, std::nullopt);
  if (!saved || plugin.options.session_file < 0) return;
  if (*saved == plugin.file.saved() && plugin.can_write) return;
  plugin.writing =
      std::async(std::launch::async, &SessionFile::write, &plugin.file, std::move(*saved));
}

void spool_images(Plugin& plugin, bool is_stopping) {
  InputQueue& inputs = plugin.router.inputs();
  if (plugin.spooling.valid()) inputs.on_spooled(plugin.spooling.get());
  if (auto work = inputs.spool_work(is_stopping))
    plugin.spooling = std::async(std::launch::async, &Spool::run, &plugin.spool, std::move(*work));
}

void publish(const char* client, const bus::Message& message) {
  mosquitto_broker_publish_copy(client, message.topic.c_str(),
                                static_cast<int>(message.payload.size()), message.payload.data(),
                                message.is_expendable ? 0 : 1, message.retained,
                                bus::make_properties(message));
}

void enforce_policy(Plugin& plugin, Gate& gate, Milliseconds now) {
  if (now >= plugin.next_policy_check) {
    plugin.next_policy_check = now + Milliseconds(1000);
    read_policy(plugin, gate);
  }
  for (const std::string& id : std::exchange(plugin.expelled, {}))
    mosquitto_kick_client_by_clientid(id.c_str(), /*with_will=*/true);
}

int tick(Plugin& plugin, mosquitto_evt_tick& /*event*/) {
  if (plugin.needs_default) {  // A reload has just ended, and may have added an access list.
    mosquitto_callback_unregister(plugin.id, MOSQ_EVT_ACL_CHECK, allow, nullptr);
    mosquitto_callback_register(plugin.id, MOSQ_EVT_ACL_CHECK, allow, nullptr, nullptr);
  }
  const auto steady =
      std::chrono::duration_cast<Milliseconds>(std::chrono::steady_clock::now().time_since_epoch());
  if (plugin.gate) enforce_policy(plugin, *plugin.gate, steady);
  if (plugin.is_only_gate()) return MOSQ_ERR_SUCCESS;
  const auto day = std::chrono::floor<std::chrono::days>(std::chrono::seconds(std::time(nullptr)));
  confirm_results(plugin);
  if (!is_busy(plugin.spooling)) spool_images(plugin, /*is_stopping=*/false);
  auto effects =
      plugin.router.tick(steady, day.count(), plugin.options.is_file_lasting && plugin.can_write);
  for (const bus::Message& message : effects.messages) publish(nullptr, message);
  for (const bus::Message& message : effects.deliveries) publish(bus::kInputSession, message);
  if (effects.saved) plugin.unsaved = std::move(effects.saved);
  if (!is_busy(plugin.writing)) save_sessions(plugin);
  return MOSQ_ERR_SUCCESS;
}

// Returns false if this Mosquitto lacks the event.
template <typename Event, int (*kHandle)(Plugin&, Event&)>
bool listen(Plugin& plugin, int event) {
  const auto call = [](int, void* data, void* self) -> int {
    try {
      return kHandle(*static_cast<Plugin*>(self), *static_cast<Event*>(data));
    } catch (const std::exception& error) {  // It is out of memory or threads.
      mosquitto_log_printf(MOSQ_LOG_ERR, "hyps: %s", error.what());
      return MOSQ_ERR_NOMEM;
    }
  };
  return mosquitto_callback_register(plugin.id, event, call, nullptr, &plugin) == MOSQ_ERR_SUCCESS;
}

bool is_preloaded() {
  void* memory = mosquitto_malloc(1);
  watch_payload(memory, 0);
  mosquitto_free(memory);
  return !take_released().empty();
}

void stop(Plugin& plugin) {
  plugin.unsaved = plugin.router.to_save();
  save_sessions(plugin);
  spool_images(plugin, /*is_stopping=*/true);
  if (plugin.writing.valid()) plugin.writing.wait();
  if (!plugin.spooling.valid()) return;
  if (const std::string problem = plugin.spooling.get().problem; !problem.empty())
    mosquitto_log_printf(MOSQ_LOG_ERR, "hyps: waiting images are lost: %s", problem.c_str());
}

Plugin* start(mosquitto_plugin_id_t* id, const Options& options) {
  // By default, freed images would stay in the heap, and count towards the container's limit.
  ::mallopt(M_MMAP_THRESHOLD, 2 << 20);  // NOLINT(concurrency-mt-unsafe): there is one thread.
  ::mallopt(M_TRIM_THRESHOLD, 4 << 20);  // NOLINT(concurrency-mt-unsafe)
  auto* plugin = new Plugin{id, options};
  listen<mosquitto_evt_acl_check, check_access>(*plugin, MOSQ_EVT_ACL_CHECK);
  listen<mosquitto_evt_message, take_message>(*plugin, MOSQ_EVT_MESSAGE);
  listen<mosquitto_evt_tick, tick>(*plugin, MOSQ_EVT_TICK);
  listen<mosquitto_evt_disconnect, disconnect>(*plugin, MOSQ_EVT_DISCONNECT);
  const bool is_2_1 = listen<mosquitto_evt_disconnect, disconnect>(*plugin, kEventClientOffline);
  if (!options.access_folder.empty()) {
    read_policy(*plugin, plugin->gate.emplace());
    listen<mosquitto_evt_basic_auth, log_in>(*plugin, MOSQ_EVT_BASIC_AUTH);
    plugin->no_objection = MOSQ_ERR_SUCCESS;
    return plugin;
  }
  // What another plugin defers must still be denied.
  if (options.has_other_plugins) return plugin;
  if (is_2_1) plugin->no_objection = kPluginIgnores;
  plugin->needs_default = !is_2_1;
  return plugin;
}

}  // namespace
}  // namespace hyps::broker

int mosquitto_plugin_version(int /*supported_version_count*/, const int* /*supported_versions*/) {
  return 5;
}

int mosquitto_plugin_init(mosquitto_plugin_id_t* identifier, void** userdata,
                          mosquitto_opt* options, int option_count) {
  using namespace hyps;
  broker::Options settings;
  std::string access_folder;
  for (const mosquitto_opt& option : std::span(options, static_cast<std::size_t>(option_count))) {
    if (std::string("plugin_opt_") + option.key == broker::kAccessSetting) {
      access_folder = option.value;
    } else if (const auto read = bus::plugin::decode<broker::Options>(option.value)) {
      settings = *read;
    } else {
      return MOSQ_ERR_INVAL;
    }
  }
  if (option_count == 0) return MOSQ_ERR_INVAL;
  if (settings.has_sessions && !broker::is_preloaded()) {
    mosquitto_log_printf(MOSQ_LOG_ERR, "hyps: the plugin needs LD_PRELOAD, which was ignored");
    return MOSQ_ERR_INVAL;
  }
  settings.access_folder = access_folder;
  *userdata = broker::start(identifier, settings);
  return MOSQ_ERR_SUCCESS;
}

// Mosquitto still reports disconnections afterwards, so the plugin's state remains.
int mosquitto_plugin_cleanup(void* userdata, mosquitto_opt* /*options*/, int /*option_count*/) {
  auto* plugin = static_cast<hyps::broker::Plugin*>(userdata);
  if (plugin != nullptr) hyps::broker::stop(*plugin);
  return MOSQ_ERR_SUCCESS;
}
