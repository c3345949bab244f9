#include "common/vision/webhook/post.hpp"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "common/base/digest.hpp"
#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "common/vision/drawing/drawing.hpp"
#include "common/vision/image/shrink.hpp"
#include "common/vision/webhook/header_text.hpp"

namespace hyps::webhook {
namespace {

Post form_of(const char* text_field, const std::string& text, const char* file_field,
             const Blob& jpeg, std::string url) {
  const std::string boundary = digest_of(text).hex() + digest_of(jpeg.bytes()).hex();
  const std::string part = "--" + boundary + "\r\nContent-Disposition: form-data; name=";
  std::string body = fmt::format("{}\"{}\"\r\n\r\n{}\r\n", part, text_field, text);
  if (!jpeg.empty())
    body +=
        fmt::format("{}\"{}\"; filename=\"event.jpg\"\r\nContent-Type: image/jpeg\r\n\r\n{}\r\n",
                    part, file_field, jpeg.text());
  return {{"Content-Type: multipart/form-data; boundary=" + boundary},
          Blob::of(body + "--" + boundary + "--\r\n"),
          std::move(url)};
}

std::string chat_text(const Message& message, std::string_view markup) {
  std::string text;
  for (const char c : message.title + ": " + message.sentence) {
    if (markup.find(c) != std::string::npos) text += '\\';
    text += c;
    if (c == '@') text += "\u200b";
  }
  return text;
}

Post plain(const Message& message, const std::string& url) {
  Post post{{"Title: " + header_text(message.title),
             "Hyps-Event: " + parse_json(message.event).dump(-1, ' ', true)},
            message.jpeg,
            url};
  if (message.jpeg.empty()) {
    post.headers.emplace_back("Content-Type: text/plain; charset=utf-8");
    post.body = Blob::of(std::string(message.sentence));
  } else {
    post.headers.insert(post.headers.end(), {"Content-Type: image/jpeg",
                                             "Filename: " + header_text(message.id) + ".jpg",
                                             "Message: " + header_text(message.sentence)});
  }
  return post;
}

// The URL names the chat in its query, and may name either method.
Post telegram(const Message& message, const std::string& url) {
  const std::size_t query = std::min(url.find('?'), url.size());
  std::string bot = url.substr(0, query);
  if (bot.ends_with("/sendPhoto") || bot.ends_with("/sendMessage") || bot.ends_with('/'))
    bot.erase(bot.rfind('/'));
  const bool is_text = message.jpeg.empty();
  return form_of(is_text ? "text" : "caption", chat_text(message, ""), "photo", message.jpeg,
                 bot + (is_text ? "/sendMessage" : "/sendPhoto") + url.substr(query));
}

// Without wait=true, Discord reports success even if it fails to save the message.
std::string with_confirmation(const std::string& url) {
  const std::string address = url.substr(0, url.find('#'));
  const std::size_t query = std::min(address.find('?'), address.size());
  const std::string parameters = address.substr(query);
  if (parameters.starts_with("?wait=") || parameters.find("&wait=") != std::string::npos)
    return url;
  return address + (parameters.empty() ? "?wait=true" : "&wait=true");
}

Post discord(const Message& message, const std::string& url) {
  const std::string json = dump({{"content", chat_text(message, "\\*_~`|<>#[]-")},
                                 {"allowed_mentions", {{"parse", nlohmann::json::array()}}}});
  return form_of("payload_json", json, "files[0]", message.jpeg, with_confirmation(url));
}

Post gotify(const Message& message, const std::string& url) {
  constexpr int kPriority = 5;  // With the default of 0, Android shows no icon and makes no sound.
  return {{"Content-Type: application/json"},
          Blob::of(dump(
              {{"title", message.title}, {"message", message.sentence}, {"priority", kPriority}})),
          url};
}

}  // namespace

Post post_of(Message message, const std::string& format, const std::string& url) {
  static const std::map<std::string, decltype(&plain)> kFormats{
      {"telegram", telegram}, {"discord", discord}, {"gotify", gotify}};
  const auto render = kFormats.contains(format) ? kFormats.at(format) : plain;
  Post post = render(message, url);
  message.jpeg = {};
  if (Post text = render(message, url); text.body.text() != post.body.text())
    post.without_picture = std::make_shared<const Post>(std::move(text));
  return post;
}

Blob small_picture(const CameraEvent& event) {
  constexpr std::int64_t kSide = 640;
  auto small = image::shrink(event.jpeg, kSide, 32 << 20);
  auto picture = small ? image::decode(Blob::of(std::move(*small))) : small.error();
  if (!picture) return {};
  drawing::Mark mark{event.label};
  if (event.sighting.box) {
    const double scale = picture->width / event.sighting.picture.sides().x;
    const auto [x1, y1, x2, y2] = *event.sighting.box * Point{scale, scale};
    mark.outline = {{x1, y1}, {x2, y1}, {x2, y2}, {x1, y2}};
  }
  drawing::draw(*picture, {mark});
  auto jpeg = image::to_jpeg(*picture);
  return jpeg ? Blob::of(std::move(*jpeg)) : Blob();
}

}  // namespace hyps::webhook
