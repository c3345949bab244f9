// A broker that asks for certificates, made by `hyps certs` as a user makes it, and its clients.
#pragma once

#include <fmt/format.h>
#include <mosquitto.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <set>

#include "common/cluster/messaging/access.hpp"
#include "common/cluster/security/certs.hpp"
#include "common/cluster/transport/bus.hpp"
#include "tests/support/mosquitto.hpp"
#include "tests/support/program.hpp"

namespace hyps::test {

class Guarded {
 public:
  Guarded() { certs({"init", "--broker-settings", source("deploy/mosquitto.conf")}); }
  // `hyps certs WORDS… --folder …`
  Outcome certs(std::vector<std::string> words) const {
    words.insert(words.begin(), "certs");
    words.insert(words.end(), {"--folder", folder().string()});
    return run_program(hyps_command(home_.path(), words));
  }
  void issue(const std::string& name, const std::vector<std::string>& more = {}) const {
    std::vector<std::string> words{"issue", name};
    words.insert(words.end(), more.begin(), more.end());
    const Outcome outcome = certs(words);
    if (outcome.code != 0) throw std::runtime_error(outcome.errors);
  }
  // The settings that were made, on free ports of the loopback and without the page.
  void start_broker(const std::string& more = {}) {
    std::string settings = text_of(folder() / "mosquitto.conf");
    settings.resize(settings.find("\n# The page"));
    replace(settings, "\nlistener 1883", fmt::format("\nlistener {} 127.0.0.1", services_));
    replace(settings, "\nlistener 8883", fmt::format("\nlistener {} 127.0.0.1", people_));
    broker_ = std::make_unique<Mosquitto>(settings + "\n" + more, people_);
    broker_->start();
  }
  void restart_broker() {
    broker_->kill();
    broker_->start();
  }

  // Once, by a program that ends; what it says when it is not let in.
  [[nodiscard]] Outcome publish(const std::filesystem::path& own, int port) const {
    std::vector<std::string> command{"mosquitto_pub",
                                     "-h",
                                     "127.0.0.1",
                                     "-p",
                                     std::to_string(port),
                                     "-t",
                                     "x",
                                     "-n",
                                     "-i",
                                     "once-" + own.stem().string(),
                                     "-q",
                                     "1",
                                     "--insecure",
                                     "--cafile",
                                     folder() / "ca.crt"};
    if (!own.empty()) {
      const std::string key = std::filesystem::path(own).replace_extension(".key");
      command.insert(command.end(), {"--cert", own, "--key", key});
    }
    return run_program(command);
  }

  [[nodiscard]] int services() const { return services_; }  // ports
  [[nodiscard]] int people() const { return people_; }
  [[nodiscard]] const std::filesystem::path& folder() const { return folder_.path(); }
  [[nodiscard]] std::string certificate(const std::string& name) const {
    return folder() / name / (name + ".crt");
  }
  [[nodiscard]] std::string log() const { return broker_->log(); }
  [[nodiscard]] pid_t broker_pid() const { return broker_->pid(); }

 private:
  static void replace(std::string& text, const std::string& what, const std::string& with) {
    text.replace(text.find(what), what.size(), with);
  }

  TemporaryFolder folder_{"hyps-guarded"};
  TemporaryFolder home_{"hyps-home"};
  int services_ = free_port().value();
  int people_ = free_port().value();
  std::unique_ptr<Mosquitto> broker_;
};

// Somebody with a certificate, or without (empty), who calls himself `id`.
class Guest {
 public:
  Guest(int port, const std::string& certificate, const std::string& id,
        const std::string& authority, const std::string& connection = {})
      : client_(mosquitto_new(id.c_str(), true, this), mosquitto_destroy) {
    const bus::Tls tls = bus::tls_of({authority, certificate, {}}, connection);
    const auto given = [](const std::string& file) {
      return file.empty() ? nullptr : file.c_str();
    };
    mosquitto_int_option(client_.get(), MOSQ_OPT_PROTOCOL_VERSION, MQTT_PROTOCOL_V5);
    mosquitto_tls_set(client_.get(), authority.c_str(), nullptr, given(tls.certificate),
                      given(tls.key), nullptr);
    mosquitto_tls_insecure_set(client_.get(), true);
    mosquitto_connect_callback_set(client_.get(), [](mosquitto*, void* self, int refused) {
      static_cast<Guest*>(self)->connected_ = refused == 0 ? 1 : -1;
    });
    mosquitto_disconnect_callback_set(
        client_.get(), [](mosquitto*, void* self, int) { ++static_cast<Guest*>(self)->losses_; });
    mosquitto_message_callback_set(client_.get(),
                                   [](mosquitto*, void* self, const mosquitto_message* message) {
                                     auto& guest = *static_cast<Guest*>(self);
                                     const std::lock_guard lock(guest.mutex_);
                                     guest.heard_.insert(message->topic);
                                   });
    mosquitto_connect(client_.get(), "127.0.0.1", port, 30);
    mosquitto_loop_start(client_.get());
  }
  ~Guest() {
    mosquitto_disconnect(client_.get());
    mosquitto_loop_stop(client_.get(), true);
  }
  Guest(const Guest&) = delete;
  Guest& operator=(const Guest&) = delete;

  // Whether the broker lets it in; it may need a moment to say so.
  bool is_in() {
    wait([&] { return connected_ != 0 || losses_ > 0; });
    return connected_ == 1;
  }
  [[nodiscard]] int losses() const { return losses_; }
  void subscribe(const std::string& filter) {
    mosquitto_subscribe(client_.get(), nullptr, filter.c_str(), 1);
  }
  void say(const std::string& topic) {
    mosquitto_publish(client_.get(), nullptr, topic.c_str(), 1, "x", 1, false);
  }
  bool hears(const std::string& topic) {
    return wait([&] { return heard().contains(topic); });
  }
  std::set<std::string> heard() {
    const std::lock_guard lock(mutex_);
    return heard_;
  }

  template <typename Condition>
  static bool wait(const Condition& condition) {
    for (int waited_ms = 0; waited_ms < 20'000 && !condition(); waited_ms += 5) {
      std::this_thread::sleep_for(std::chrono::milliseconds(5));
    }
    return condition();
  }

 private:
  std::atomic<int> connected_{0};
  std::atomic<int> losses_{0};
  std::mutex mutex_;
  std::set<std::string> heard_;
  std::unique_ptr<mosquitto, decltype(&mosquitto_destroy)> client_;
};

}  // namespace hyps::test
