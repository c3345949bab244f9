// Router: the plugin's decisions about each message, without Mosquitto's types. It is pure.
#pragma once

#include "common/base/digest.hpp"
#include "services/broker/input_queue.hpp"
#include "services/broker/session_file.hpp"
#include "services/broker/subscribers.hpp"

namespace hyps::broker {

class Router {
 public:
  Router(Options options, const Saved& saved, Ticket last_on_disk = {}, std::int64_t stream = 1)
      : options_(std::move(options)),
        inputs_(options_, {saved.rules, last_on_disk, stream}),
        subscribers_(saved.sessions, options_) {}

  // Whether on_message() needs the properties of a message on this topic.
  static bool needs_properties(std::string_view topic);
  struct Routing {
    bool needs_queued_property = false;
    std::int64_t number = 0;  // Unless it is 0, on_released() must follow when the broker is done.
  };
  // The broker has received the message, whose payload is valid only during the call. It routes it
  // at once, or with QoS 2 when the publisher releases it.
  Routing on_message(const Client& sender, const bus::Message& message, int qos = 1);
  // The broker has freed the message, so every client that got it has acknowledged it.
  void on_released(std::int64_t routing) { subscribers_.confirm(routing); }
  // Returns false to withhold a message. True leaves the decision to the access list.
  bool may_read(const Client& client, std::string_view topic, std::string_view payload);
  // The gate has withheld a message, so may_read() is not called.
  void on_forbidden(const Client& client, std::string_view topic, std::string_view payload);
  [[nodiscard]] std::string_view keeper_of(std::string_view id) const {
    return subscribers_.user_of(id);
  }
  // Returns false to refuse the subscription.
  bool on_subscribe(const Client& client, const std::string& filter, int qos);
  void on_unsubscribe(const Client& client, const std::string& filter);
  void on_disconnect(const Client& client);

  struct Effects {
    std::vector<bus::Message> messages = {};
    std::vector<bus::Message> deliveries = {};  // They go only to the hub's session.
    std::optional<Saved> saved = {};            // What the file should hold.
  };
  Effects tick(Milliseconds steady, std::int64_t day, bool keeps_sessions);
  [[nodiscard]] Saved to_save() const { return {subscribers_.to_save(), inputs_.rules()}; }
  InputQueue& inputs() { return inputs_; }
  void set_access(std::string access) { access_ = std::move(access); }  // For the reports.

 private:
  // What the plugin has decided about the message that is being routed.
  enum class Fate : std::uint8_t { ordinary, expendable, result, queued, refused };
  // An image with QoS 2 that its publisher has not released yet.
  struct Unreleased {
    std::string topic;
    Fate fate;
    std::string sender;
    bool is_sender_gone;
    Digest digest;
  };

  Fate on_input(const bus::Message& image, const bus::InputTopic& input);
  Fate on_exact_input(const Client& sender, const bus::Message& image,
                      const bus::InputTopic& input);
  void on_release(std::string_view topic, const void* payload);
  void settle();

  const Options options_;
  InputQueue inputs_;
  Subscribers subscribers_;
  std::pair<std::string, std::string> hub_;  // Its client ID and user. Only its marks count.
  std::set<std::string, std::less<>> report_readers_;  // They have named that topic.
  std::map<const void*, Unreleased> unreleased_;       // By the address of the payload.
  std::string routed_topic_;
  const void* routed_payload_ = nullptr;
  Fate fate_ = Fate::ordinary;

  Effects effects_;
  std::int64_t refused_ = 0;
  std::int64_t dropped_ = 0;
  std::optional<bus::plugin::Report> reported_;
  Milliseconds next_report_{0};
  Milliseconds earliest_report_{0};
  bool owes_report_ = false;
  std::string access_;
};

}  // namespace hyps::broker
