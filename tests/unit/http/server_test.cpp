// As curl sees it.
#include "common/cluster/http/server.hpp"

#include <gmock/gmock.h>

#include "tests/support/program.hpp"

namespace hyps::http {
namespace {

using testing::HasSubstr;
using testing::StartsWith;

class Http : public testing::Test {
 protected:
  [[nodiscard]] std::string get(const std::string& path, std::vector<std::string> more = {}) const {
    more.insert(more.begin(), {"curl", "--silent", "--include", "--path-as-is"});
    more.push_back("http://127.0.0.1:" + std::to_string(port_) + path);
    return test::run_program(more).output;
  }
  static Reply answer(const std::string& path) {
    if (path != "/here") return {404, "not " + path + "\n"};
    return {200, std::string(100'000, 'x') + "\n", "text/html"};
  }

  const int port_ = free_port().value();
};

TEST_F(Http, AnswersWithStatusTypeAndText) {
  const auto server = Server::listen("127.0.0.1", port_, answer);
  ASSERT_TRUE(server.ok()) << server.error().message;
  const std::string here = get("/here?a=b");
  EXPECT_THAT(here, StartsWith("HTTP/1.1 200 OK\r\nContent-Type: text/html\r\n"));
  EXPECT_THAT(here, HasSubstr("\r\n\r\n" + std::string(100'000, 'x') + "\n"));
  EXPECT_THAT(get("/there"), StartsWith("HTTP/1.1 404 Not Found\r\n"));
  EXPECT_THAT(get("/there"), HasSubstr("not /there\n"));
}

TEST_F(Http, HasNoFilesAndTakesNothing) {
  const auto server = Server::listen("127.0.0.1", port_, answer);
  ASSERT_TRUE(server.ok()) << server.error().message;
  for (const char* path : {"/../../../../etc/passwd", "/CMakeLists.txt", "/"}) {
    EXPECT_THAT(get(path), StartsWith("HTTP/1.1 404 ")) << path;
  }
  EXPECT_THAT(get("/here", {"--data", "x"}), StartsWith("HTTP/1.1 405 "));
  EXPECT_THAT(get("/here", {"--request", "PUT"}), StartsWith("HTTP/1.1 405 "));
  const std::string head = get("/here", {"--head"});
  EXPECT_THAT(head, HasSubstr("Content-Length: 100001\r\n"));
  EXPECT_TRUE(head.ends_with("\r\n\r\n"));
}

TEST_F(Http, SaysWhyItDoesNotListen) {
  auto first = Server::listen("127.0.0.1", port_, answer);
  ASSERT_TRUE(first.ok()) << first.error().message;
  const auto second = Server::listen("127.0.0.1", port_, answer);
  ASSERT_FALSE(second.ok());
  EXPECT_THAT(second.error().message, HasSubstr(std::to_string(port_)));
  EXPECT_THAT(second.error().message, HasSubstr("Address already in use"));
  first->reset();
  EXPECT_TRUE(Server::listen("127.0.0.1", port_, answer).ok()) << "it is free at once";
}

}  // namespace
}  // namespace hyps::http
