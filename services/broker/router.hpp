// Router: the plugin's decisions about each message, without Mosquitto's types. It is pure.
#pragma once

#include "services/broker/input_queue.hpp"
#include "services/broker/subscribers.hpp"

namespace hyps::broker {

class Router {
 public:
  Router(Options options, const std::vector<bus::plugin::Session>& restored)
      : options_(std::move(options)),
        inputs_(options_),
        subscribers_(restored, !options_.access_folder.empty()) {}

  // Whether on_message() needs the properties of a message on this topic.
  static bool needs_properties(std::string_view topic);
  // The broker is about to route the message, whose payload is valid only during the call. Returns
  // the value of its kSerialProperty, or an empty string if it needs none.
  std::string on_message(const Client& sender, const bus::Message& message);
  // Returns false to withhold a message. True leaves the decision to the access list.
  bool may_read(const Client& client, std::string_view topic, std::string_view payload);
  // The gate has withheld a message, so may_read() is not called.
  void on_forbidden(const Client& client, std::string_view topic, std::string_view payload);
  [[nodiscard]] std::string_view keeper_of(std::string_view id) const {
    return subscribers_.user_of(id);
  }
  void on_subscribe(const Client& client, const std::string& filter, int qos);
  void on_unsubscribe(const Client& client, const std::string& filter);
  void on_disconnect(const Client& client);

  struct Effects {
    std::vector<bus::Message> messages = {};
    std::optional<std::vector<bus::plugin::Session>> sessions = {};  // What the file should hold.
  };
  Effects tick(Milliseconds steady, std::int64_t day, bool keeps_sessions);
  void set_access(std::string access) { access_ = std::move(access); }  // For the reports.

 private:
  // The broker's counts of its messages. It publishes them each second, if they have changed.
  struct Statistics {
    std::int64_t stored = 0;
    std::int64_t stored_bytes = 0;
    std::int64_t retained = 0;
    std::int64_t dropped = 0;
    std::int64_t samples = 0;
    bool is_new = false;
  };

  std::string on_input(const bus::Message& image, const bus::InputTopic& input);
  void take_statistic(std::string_view topic, std::string_view payload);
  void settle();

  const Options options_;
  InputQueue inputs_;
  Subscribers subscribers_;
  Statistics statistics_;
  std::pair<std::string, std::string> hub_;  // Its client ID and user. Only its marks count.
  std::set<std::string, std::less<>> report_readers_;  // They have named that topic.
  // The message that is being routed, if the plugin decides who gets it.
  std::string routed_topic_;
  const void* routed_payload_ = nullptr;
  bool is_result_ = false;
  bool is_expendable_ = false;
  bool is_refused_ = false;
  bool is_only_for_session_ = false;

  Effects effects_;
  std::int64_t refused_ = 0;
  std::optional<bus::plugin::Report> reported_;
  Milliseconds next_report_{0};
  bool owes_report_ = false;
  std::string access_;
};

}  // namespace hyps::broker
