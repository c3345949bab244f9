#include "common/cluster/http/client.hpp"

#include <gmock/gmock.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <csignal>
#include <cstdlib>
#include <future>
#include <thread>

#include "common/base/descriptor.hpp"
#include "common/base/file.hpp"
#include "common/base/port.hpp"
#include "common/cluster/security/certs.hpp"

namespace hyps::http {
namespace {

constexpr Milliseconds kPatience{20'000};

class HttpClient : public testing::Test {
 protected:
  Address serve(Server::Handler handler, const Identity& identity = {}) {
    const Options options{.address = {"127.0.0.1", free_port().value()},
                          .max_body_bytes = 1U << 20U,
                          .timeout = kPatience,
                          .keep_alive = true,
                          .certificate = identity.certificate,
                          .key = identity.key,
                          .authority = identity.authority};
    servers_.push_back(Server::listen(options, std::move(handler)).value());
    return options.address;
  }
  static Reply echo(const Request& request) {
    const auto body = request.read_body([](std::size_t) { return true; });
    return {200, request.header("authorization") + std::string(body.value_or(Blob()).text())};
  }
  static std::string url_of(const Address& server) {
    return "http://127.0.0.1:" + std::to_string(server.port);
  }
  static std::string outcome(const Result<Reply>& reply) {
    return reply ? reply->text : reply.error().message;
  }

  std::vector<std::unique_ptr<Server>> servers_;
};

TEST_F(HttpClient, SendsABodyInPartsAndLimitsTheReply) {
  Client client(serve(echo), {});
  const std::string large(300'000, 'x');
  Client::Call call{.method = Client::Method::post, .target = "/", .body = {"a", "", large}};
  EXPECT_EQ(outcome(client.call(call)), "a" + large);
  call.max_reply_bytes = large.size();
  EXPECT_THAT(outcome(client.call(call)), testing::EndsWith("sent an oversized reply"));
  EXPECT_EQ(outcome(client.post("/", "", kPatience)), "");
}

// Sends `reply` for the first body "#" only, and closes the connection after any other. Returns the
// bodies that it got, with a | for the end of each connection.
std::string bodies_received(std::string_view reply, const std::function<void(Client&)>& use) {
  const Descriptor listener(::socket(AF_INET, SOCK_STREAM, 0));
  const int port = free_port().value();
  const int on = 1;
  ::setsockopt(listener.number(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  const sockaddr_in address{
      AF_INET, htons(static_cast<std::uint16_t>(port)), {htonl(INADDR_LOOPBACK)}, {}};
  EXPECT_EQ(::bind(listener.number(), reinterpret_cast<const sockaddr*>(&address), sizeof address),
            0);
  EXPECT_EQ(::listen(listener.number(), 4), 0);
  std::string bodies;
  std::jthread server([&] {
    for (int fd = 0; (fd = ::accept(listener.number(), nullptr, nullptr)) >= 0; bodies += '|') {
      const Descriptor connection(fd);
      for (char c = 0; ::recv(fd, &c, 1, 0) == 1;) {
        if (c != '#') continue;
        bodies += c;
        if (bodies.size() > 1) break;
        ::send(fd, reply.data(), reply.size(), MSG_NOSIGNAL);
      }
    }
  });
  {
    Client client({"127.0.0.1", port}, {});
    use(client);
  }
  ::shutdown(listener.number(), SHUT_RDWR);
  server.join();
  return bodies;
}

TEST_F(HttpClient, KeepsItsConnectionAndNeverSendsABodyTwice) {
  const auto post_twice = [](Client& client) {
    EXPECT_EQ(outcome(client.post("/", "#", kPatience)), "ok");
    const auto lost = client.post("/", "#", kPatience);
    EXPECT_TRUE(!lost && lost.error().kind == ErrorKind::disconnected);
  };
  EXPECT_THAT(bodies_received("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok", post_twice),
              testing::MatchesRegex("##[|]+"));
}

TEST_F(HttpClient, ClosesAConnectionWhoseReplyIsUnfinished) {
  const Client::Call post{
      .method = Client::Method::post, .target = "/", .body = {"#"}, .timeout = kPatience};
  Client::Call watch = post;
  watch.on_body = [](const std::string&) { return false; };
  Client::Call oversized = post;
  oversized.max_reply_bytes = 1;
  for (const Client::Call& first : {watch, oversized}) {
    const auto call_twice = [&](Client& client) {
      (void)client.call(first);
      (void)client.call(post);
    };
    EXPECT_EQ(bodies_received("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nok\r\n",
                              call_twice),
              "#|#|");
  }
}

TEST_F(HttpClient, EndsAtItsTimeoutOrWhenItIsCancelled) {
  std::promise<void> finished;
  Client client(serve([done = finished.get_future().share()](const Request&) {
                  done.wait();
                  return Reply{200, "late"};
                }),
                {});
  EXPECT_THAT(outcome(client.post("/", "", Milliseconds(50))), testing::EndsWith("does not reply"));
  auto call = std::async(std::launch::async, [&] { return client.post("/", "", 2 * kPatience); });
  EXPECT_EQ(call.wait_for(Milliseconds(50)), std::future_status::timeout);
  client.cancel();
  EXPECT_EQ(call.wait_for(kPatience), std::future_status::ready);
  finished.set_value();
  EXPECT_FALSE(call.get().ok());
  EXPECT_FALSE(client.post("/", "", kPatience).ok());
}

TEST_F(HttpClient, FollowsRedirectsOnRequestAndKeepsTheTokenFromOtherServers) {
  const std::string other = url_of(serve(echo));
  const std::string first = url_of(serve([other](const Request& request) {
    if (request.path == "/echo") return echo(request);
    const std::string location = request.path == "/away" ? other : "/echo";
    return Reply{
        .status = 302, .text = "moved", .headers = {{"Location", location}, {"X-Size", "7"}}};
  }));
  Client::Call call{.target = first + "/near", .headers = {"Authorization: token"}};
  EXPECT_EQ(outcome(Client().call(call)), "moved");
  call.follows_redirects = true;
  EXPECT_EQ(outcome(Client().call(call)), "token");
  call.target = first + "/away";
  auto reply = Client().call(call);
  ASSERT_EQ(outcome(reply), "");
  EXPECT_EQ(reply->headers["x-size"], "7");
}

TEST_F(HttpClient, ReadsNoFilesAndQuotesNoUrl) {
  const TemporaryFolder folder;
  const auto file = folder.path() / "s3cret";
  ASSERT_TRUE(write_file(file, std::string_view("text")).ok());
  for (const std::string& url :
       {"file://" + file.string(), url_of({"", free_port().value()}) + "/s3cret"}) {
    const auto reply = Client().call({.target = url});
    ASSERT_FALSE(reply.ok());
    EXPECT_THAT(reply.error().message, testing::Not(testing::HasSubstr("s3cret")));
  }
}

// NOLINTBEGIN(concurrency-mt-unsafe): the servers do not read the environment.
TEST_F(HttpClient, UsesAProxyOnlyForTheUrlsOfOtherHosts) {
  const Address server = serve([](const Request&) { return Reply{200, "server"}; });
  const Address proxy = serve([](const Request&) { return Reply{200, "proxy"}; });
  ::setenv("http_proxy", url_of(proxy).c_str(), 1);
  ::setenv("no_proxy", "other.invalid", 1);
  EXPECT_EQ(outcome(Client().call({.target = "http://models.invalid/"})), "proxy");
  EXPECT_EQ(outcome(Client().call({.target = url_of(server)})), "server");
  EXPECT_EQ(outcome(Client(server, {}).call({.target = "/"})), "server");
  ::unsetenv("http_proxy");
  ::unsetenv("no_proxy");
}
// NOLINTEND(concurrency-mt-unsafe)

TEST_F(HttpClient, SharesAnAuthorityWithItsServer) {
  (void)std::signal(SIGPIPE, SIG_IGN);
  const TemporaryFolder folder;
  const auto node_of = [&](const char* cluster) {
    auto authority = certs::Authority::create(folder.path() / cluster).value();
    EXPECT_TRUE(authority.issue({"node", certs::kControlNode}, 1).ok());
    const auto files = authority.folder() / "node";
    return Identity{files / "ca.crt", files / "node.crt", files / "node.key"};
  };
  const Identity own = node_of("own");
  const Identity foreign = node_of("foreign");
  const Address server = serve(echo, own);
  const auto post_as = [&](const Identity& identity) {
    return Client(server, identity).post("/", "hello", kPatience);
  };
  EXPECT_EQ(outcome(post_as(own)), "hello");
  EXPECT_THAT(outcome(post_as({foreign.authority, own.certificate, own.key})),
              testing::EndsWith("is not trusted"));
  EXPECT_FALSE(post_as({own.authority, foreign.certificate, foreign.key}).ok());
  EXPECT_THAT(outcome(post_as({own.authority, own.certificate, foreign.key})),
              testing::StartsWith("cannot read"));
}

TEST(PercentCoding, KeepsWhatAUrlAllows) {
  EXPECT_EQ(percent_encoded("p@ss wörd-~/", "/"), "p%40ss%20w%C3%B6rd-~/");
  EXPECT_EQ(percent_decoded("p%40ss+%c3%b6%zz%4"), "p@ss+ö%zz%4");
  EXPECT_EQ(percent_decoded(""), "");
}

}  // namespace
}  // namespace hyps::http
