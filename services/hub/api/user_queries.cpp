#include "services/hub/api/user_queries.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/json_text.hpp"
#include "services/hub/api/history.hpp"
#include "services/hub/api/parsed_question.hpp"
#include "services/hub/api/queries.hpp"
#include "services/hub/jobs/results.hpp"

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

bool shows_images(const std::string& what) {
  return std::ranges::count(
             std::array{"picture", "pictures", "event_picture", "scene", "checkpoint", "channels"},
             what) > 0;
}

Publish reply_to(const UserQuery& query, std::string text) {
  return {.topic = query.response_topic,
          .payload = std::move(text),
          .correlation = query.correlation,
          .is_reply = true};
}

// Queries share the hub's thread with the jobs. Returns the rate that this one exceeds, or 0.
std::int64_t exceeded_rate(Api& api, const UserQuery& query) {
  constexpr std::int64_t kPerResponseTopic = 50;
  constexpr std::int64_t kInAll = 100;
  constexpr std::int64_t kPagesOfResults = 200;
  const Milliseconds now = api.state.now.steady;
  if (query.history)
    return api.queries_by_kind.take("history", kPagesOfResults, now) ? 0 : kPagesOfResults;
  if (!api.queries_by_topic.take(query.response_topic, kPerResponseTopic, now))
    return kPerResponseTopic;
  return api.queries_by_kind.take("other", kInAll, now) ? 0 : kInAll;
}

// Each piece says how many are left after it.
void publish_in_pieces(Io& io, const UserQuery& query, const std::string& text, std::size_t bytes) {
  constexpr std::size_t kMaxPieces = 8192;  // The bus and the broker each queue 20,000 messages.
  std::size_t left = (text.size() + bytes - 1) / bytes;
  if (left > kMaxPieces) {
    const Error error = invalid(
        fmt::format("the reply has {} bytes, which is more than {} pieces; raise piece_bytes",
                    text.size(), kMaxPieces));
    return publish_in_pieces(io, query, error_reply(error), bytes);
  }
  for (std::size_t at = 0; at < text.size(); at += bytes) {
    Publish piece = reply_to(query, text.substr(at, bytes));
    piece.properties = {{"left", std::to_string(--left)}};
    io.emit(std::move(piece));
  }
}

}  // namespace

std::string error_reply(const Error& error) {
  JsonText text;
  text.open('{').key("error").add(error.message).key("kind").add(to_string(error.kind)).close('}');
  return text.take();
}

std::optional<Publish> refuse_query(const Config& config, const UserQuery& query,
                                    const Error& error) {
  if (!fault_of(config, query).empty()) return std::nullopt;
  return reply_to(query, error_reply(error));
}

Status on_user_query(Api& api, const UserQuery& query) {
  if (const std::string fault = fault_of(api.state.config, query); !fault.empty())
    return invalid(fault);
  if (const std::int64_t rate = exceeded_rate(api, query); rate > 0) {
    const Error error{ErrorKind::overloaded,
                      fmt::format("more than {} queries per second; try again later", rate)};
    api.io.emit(reply_to(query, error_reply(error)));
    return {};
  }
  auto parsed = query.history ? ParsedQuestion() : parse_question(query.text);
  const std::size_t piece_bytes = parsed.ok() ? parsed->piece_bytes : 0;
  UserQuery asker{{}, query.response_topic, query.correlation};
  const Replier reply = [&io = api.io, asker, piece_bytes](const Result<std::string>& answer) {
    std::string text = answer.ok() ? *answer : error_reply(answer.error());
    if (piece_bytes == 0) return io.emit(reply_to(asker, std::move(text)));
    publish_in_pieces(io, asker, text, piece_bytes);
  };
  if (query.history) {
    read_history(api.state, api.io, *query.history, reply);
  } else if (parsed.ok() && query.is_public && shows_images(parsed->question.what)) {
    reply(Error{ErrorKind::unsupported,
                "only operators and guests may see pictures, and only operators feature maps, on a "
                "response topic below hyps/c/ and their own name"});
  } else if (parsed.ok()) {
    parsed->question.is_from_operator = query.is_from_operator;
    answer_question(api, parsed->question, reply);
  } else {
    reply(parsed.error());
  }
  return {};
}

}  // namespace hyps::hub
