#include "services/hub/clients/user_queries.hpp"

#include <utility>

#include "common/bus/topics.hpp"
#include "services/hub/clients/history.hpp"
#include "services/hub/clients/parsed_question.hpp"
#include "services/hub/jobs/accept.hpp"
#include "services/hub/records/json_text.hpp"

namespace hyps::hub {

namespace {

// Below hyps/ a client's own topics only, and not the one where it is sent frames: nobody gets to
// write anywhere else in the hub's name.
bool is_reply_topic(const Config& config, const std::string& topic) {
  if (!is_answer_topic(config, topic)) return false;
  return !topic.starts_with("hyps/") || (topic.starts_with("hyps/c/") && !topic.ends_with("/in"));
}

// What keeps it from being answered at all; empty: nothing.
std::string fault_of(const Config& config, const UserQuery& query) {
  if (query.response_topic.empty()) return "a query needs an MQTT 5 response topic";
  if (!is_reply_topic(config, query.response_topic)) {
    return "this response topic is reserved; use hyps/c/NAME/reply, or one outside hyps/ and "
           "the Home Assistant prefix";
  }
  if (query.correlation.size() > kMaxCorrelationBytes) return "its correlation data is too long";
  return {};
}

std::string text_of(const Error& error) {
  JsonText text;
  text.open('{').key("error").add(error.message).key("kind").add(to_string(error.kind)).close('}');
  return text.take();
}

void publish(State& s, const UserQuery& query, std::string text) {
  s.effects.emplace_back(Publish{query.response_topic, std::move(text), false, query.correlation});
}

// Each piece says how many are left after it.
void publish_in_pieces(State& s, const UserQuery& query, const std::string& text,
                       std::size_t bytes) {
  std::size_t left = (text.size() + bytes - 1) / bytes;
  for (std::size_t at = 0; at < text.size(); at += bytes) {
    Publish piece{query.response_topic, text.substr(at, bytes), false, query.correlation};
    piece.properties = {{"left", std::to_string(--left)}};
    s.effects.emplace_back(std::move(piece));
  }
}

}  // namespace

void on_user_query(State& s, const UserQuery& query) {
  if (const std::string fault = fault_of(s.config, query); !fault.empty()) {
    ++s.dropped_frames;
    s.status_due = true;
    return s.log(Log::Level::warn, "query.dropped",
                 {{"response_topic", query.response_topic}, {"why", fault}});
  }
  if (query.history) {
    return read_history(s, *query.history, [&s, query](const Result<std::string>& page) {
      publish(s, query, page.ok() ? *page : text_of(page.error()));
    });
  }
  const auto parsed = parse_question(query.text);
  const std::size_t piece_bytes = parsed.ok() ? parsed->piece_bytes : 0;
  UserQuery asker{{}, query.response_topic, query.correlation};
  const Replier reply = [&s, asker, piece_bytes](const Result<std::string>& answer) {
    const std::string text = answer.ok() ? *answer : text_of(answer.error());
    if (piece_bytes == 0) return publish(s, asker, text);
    publish_in_pieces(s, asker, text, piece_bytes);
  };
  if (!parsed.ok()) return reply(parsed.error());
  answer_question(s, parsed->question, reply);
}

}  // namespace hyps::hub
