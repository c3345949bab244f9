#include "common/cluster/messaging/input_feed.hpp"

#include "common/base/encoding.hpp"

namespace hyps::bus::plugin {
namespace {

struct InputHeader {
  std::string topic;
  std::string response_topic;
  std::string correlation;  // In hexadecimal.
  std::vector<std::pair<std::string, std::string>> properties;
  bool is_retained = false;
  bool has_waited = false;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(InputHeader, topic, response_topic, correlation,
                                                properties, is_retained, has_waited)

}  // namespace

Blob encode_input(const Input& input) {
  const Message& message = input.message;
  std::string record =
      encode(InputHeader{message.topic, message.response_topic, to_hex(message.correlation),
                         message.properties, message.published_retained, input.has_waited});
  record.reserve(record.size() + 1 + message.payload.size());
  record.append("\n").append(message.payload.text());
  return Blob::of(std::move(record));
}

std::optional<Input> decode_input(const Blob& record) {
  const std::size_t end = record.text().find('\n');
  if (end == std::string_view::npos) return std::nullopt;
  auto header = decode<InputHeader>(record.text().substr(0, end));
  if (!header) return std::nullopt;
  return Input{{.topic = std::move(header->topic),
                .payload = record.slice(end + 1, record.size() - end - 1),
                .response_topic = std::move(header->response_topic),
                .correlation = from_hex(header->correlation),
                .properties = std::move(header->properties),
                .published_retained = header->is_retained},
               header->has_waited};
}

}  // namespace hyps::bus::plugin
