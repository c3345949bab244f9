// Connects the Router to Mosquitto 2.0 and 2.1.
#include <malloc.h>
#include <mosquitto.h>
#include <mqtt_protocol.h>

#include <chrono>
#include <future>

#pragma GCC visibility push(default)
#include <mosquitto_broker.h>
#include <mosquitto_plugin.h>
#pragma GCC visibility pop

#include "common/cluster/transport/mosquitto_properties.hpp"
#include "services/broker/router.hpp"
#include "services/broker/session_file.hpp"

namespace hyps::broker {
namespace {

// These two are new in 2.1.
constexpr int kEventClientOffline = 28;
constexpr int kPluginIgnores = 32;

struct Plugin {
  mosquitto_plugin_id_t* id;
  Options options;
  SessionFile file{options.session_file};
  Router router{options, file.sessions()};
  int no_objection = MOSQ_ERR_PLUGIN_DEFER;
  bool needs_default = false;  // See allow().
  bool can_write = true;
  std::optional<std::vector<bus::plugin::Session>> unsaved = {};
  std::future<bool> writing = {};  // It owns `file` until it is ready.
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

int check_access(Plugin& plugin, mosquitto_evt_acl_check& check) {
  const Client client = client_of(check.client);
  if (check.access == MOSQ_ACL_SUBSCRIBE)
    plugin.router.on_subscribe(client, check.topic, check.qos);
  if (check.access == MOSQ_ACL_UNSUBSCRIBE) plugin.router.on_unsubscribe(client, check.topic);
  const std::string_view payload(static_cast<const char*>(check.payload), check.payloadlen);
  if (check.access == MOSQ_ACL_READ && !plugin.router.may_read(client, check.topic, payload))
    return MOSQ_ERR_ACL_DENIED;
  return plugin.no_objection;
}

int take_message(Plugin& plugin, mosquitto_evt_message& in) {
  const std::span payload(static_cast<const std::byte*>(in.payload), in.payloadlen);
  bus::Message message{.topic = in.topic, .payload = {{}, payload}, .is_expendable = in.qos == 0};
  if (Router::needs_properties(message.topic)) bus::read_properties(in.properties, message);
  const std::string serial = plugin.router.on_message(client_of(in.client), message);
  if (serial.empty()) return MOSQ_ERR_SUCCESS;
  return mosquitto_property_add_string_pair(&in.properties, MQTT_PROP_USER_PROPERTY,
                                            bus::plugin::kSerialProperty, serial.c_str());
}

int disconnect(Plugin& plugin, mosquitto_evt_disconnect& event) {
  plugin.router.on_disconnect(client_of(event.client));
  return MOSQ_ERR_SUCCESS;
}

// A slow card must not stop the broker, so another thread writes.
void save_sessions(Plugin& plugin) {
  if (plugin.writing.valid()) {
    if (plugin.writing.wait_for(Milliseconds(0)) != std::future_status::ready) return;
    plugin.can_write = plugin.writing.get();
  }
  auto sessions = std::exchange(plugin.unsaved, std::nullopt);
  if (!sessions || plugin.options.session_file < 0) return;
  if (*sessions == plugin.file.sessions() && plugin.can_write) return;
  plugin.writing =
      std::async(std::launch::async, &SessionFile::write, &plugin.file, std::move(*sessions));
}

int tick(Plugin& plugin, mosquitto_evt_tick& /*event*/) {
  if (plugin.needs_default) {  // A reload has just ended, and may have added an access list.
    mosquitto_callback_unregister(plugin.id, MOSQ_EVT_ACL_CHECK, allow, nullptr);
    mosquitto_callback_register(plugin.id, MOSQ_EVT_ACL_CHECK, allow, nullptr, nullptr);
  }
  const auto steady = std::chrono::steady_clock::now().time_since_epoch();
  const auto day = std::chrono::floor<std::chrono::days>(std::chrono::seconds(std::time(nullptr)));
  auto effects = plugin.router.tick(std::chrono::duration_cast<Milliseconds>(steady), day.count(),
                                    plugin.options.is_file_lasting && plugin.can_write);
  for (const bus::Message& message : effects.messages) {
    mosquitto_broker_publish_copy(nullptr, message.topic.c_str(),
                                  static_cast<int>(message.payload.size()), message.payload.data(),
                                  message.is_expendable ? 0 : 1, message.retained,
                                  bus::make_properties(message));
  }
  if (effects.sessions) plugin.unsaved = std::move(effects.sessions);
  save_sessions(plugin);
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
  const auto read = bus::plugin::decode<broker::Options>(option_count == 1 ? options->value : "");
  if (!read) return MOSQ_ERR_INVAL;
  *userdata = broker::start(identifier, *read);
  return MOSQ_ERR_SUCCESS;
}

// Mosquitto still reports disconnections afterwards, so the plugin's state remains.
int mosquitto_plugin_cleanup(void* userdata, mosquitto_opt* /*options*/, int /*option_count*/) {
  auto* plugin = static_cast<hyps::broker::Plugin*>(userdata);
  if (plugin != nullptr && plugin->writing.valid()) plugin->writing.wait();
  return MOSQ_ERR_SUCCESS;
}
