// Turns a message into the request that a notification service expects. Pure.
#pragma once

#include <memory>

#include "common/vision/types/camera_event.hpp"

namespace hyps::webhook {

struct Message {
  std::string title;
  std::string sentence;
  std::string id;
  std::string event;  // JSON.
  Blob jpeg = {};
};

struct Post {
  std::vector<std::string> headers;  // "Name: value", in ASCII.
  Blob body;
  std::string url = {};
  std::shared_ptr<const Post> without_picture = {};
};

// A format from a later release counts as plain.
Post post_of(Message message, const std::string& format, const std::string& url);

// The event's frame at the size of a phone, with the object's box. It is empty if that fails.
Blob small_picture(const CameraEvent& event);

}  // namespace hyps::webhook
