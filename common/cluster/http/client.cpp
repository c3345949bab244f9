#include "common/cluster/http/client.hpp"

#include <curl/curl.h>
#include <dlfcn.h>
#include <fmt/format.h>

#include <cerrno>
#include <system_error>
#include <utility>

#include "common/base/child_process.hpp"
#include "common/base/text.hpp"
#include "common/cluster/http/socket.hpp"

namespace hyps::http {
namespace {

// libcurl and its dependencies take megabytes, and most processes never make a request. So it is
// loaded by the first call, and not linked.
void* libcurl() {
  static void* const library = ::dlopen("libcurl.so.4", RTLD_NOW);
  if (library == nullptr) throw std::system_error(ELIBACC, std::generic_category(), "libcurl4");
  return library;
}
#define HYPS_CURL(name) \
  reinterpret_cast<decltype(&::curl_##name)>(::dlsym(libcurl(), "curl_" #name))

template <typename Value>
void set(CURL* easy, CURLoption option, Value value) {
  static const auto setopt = HYPS_CURL(easy_setopt);
  setopt(easy, option, value);
}

void set_for_any_host(CURL* easy) {
  set(easy, CURLOPT_CONNECTTIMEOUT, 15L);
  // The program curl reads these variables, but the library does not.
  const std::string file = environment("CURL_CA_BUNDLE", environment("SSL_CERT_FILE"));
  const std::string folder = environment("SSL_CERT_DIR");
  if (!file.empty()) set(easy, CURLOPT_CAINFO, file.c_str());
  if (!folder.empty()) set(easy, CURLOPT_CAPATH, folder.c_str());
  const std::string direct = environment("no_proxy", environment("NO_PROXY"));
  if (direct != "*") set(easy, CURLOPT_NOPROXY, ("localhost,127.0.0.0/8,::1," + direct).c_str());
}

void set_for_own_server(CURL* easy, const Identity& identity) {
  set(easy, CURLOPT_CONNECTTIMEOUT, 2L);
  set(easy, CURLOPT_PROXY, "");
  set(easy, CURLOPT_HTTP_VERSION, long{CURL_HTTP_VERSION_1_1});
  set(easy, CURLOPT_DNS_CACHE_TIMEOUT, 0L);  // A restarted container has another address.
  if (identity.certificate.empty()) return;
  set(easy, CURLOPT_SSLCERT, identity.certificate.c_str());
  set(easy, CURLOPT_SSLKEY, identity.key.c_str());
  set(easy, CURLOPT_CAINFO, identity.authority.c_str());
  set(easy, CURLOPT_CAPATH, nullptr);  // The system's authorities do not count.
  set(easy, CURLOPT_SSL_VERIFYHOST, 0L);
  set(easy, CURLOPT_SSL_SESSIONID_CACHE, 0L);  // Server refuses to resume a client's session.
  set(easy, CURLOPT_TLS13_CIPHERS, kCiphers);
}

// libcurl repeats a request if a reused connection dies, although the server may have executed it.
// It cannot rewind this source, so it fails instead.
std::size_t read_parts(char* into, std::size_t, std::size_t room, void* source) {
  for (std::string_view& part : *static_cast<std::vector<std::string_view>*>(source)) {
    const std::size_t count = part.copy(into, room);
    part.remove_prefix(count);
    if (count > 0) return count;
  }
  return 0;
}

std::size_t append_bytes(char* bytes, std::size_t, std::size_t count, void* text) {
  static_cast<std::string*>(text)->append(bytes, count);
  return count;
}

// libcurl's detailed messages can quote the URL, which may be a secret.
Error error_of(CURLcode code, const std::string& server) {
  const auto lost = [&](const char* what) { return Error{ErrorKind::disconnected, server + what}; };
  switch (code) {
    case CURLE_COULDNT_RESOLVE_HOST:
      return lost(" has an unknown host name");
    case CURLE_COULDNT_CONNECT:
      return lost(" cannot be reached");
    case CURLE_OPERATION_TIMEDOUT:
    case CURLE_GOT_NOTHING:
    case CURLE_SEND_FAIL_REWIND:
      return lost(" does not reply");
    case CURLE_FILESIZE_EXCEEDED:
      return lost(" sent an oversized reply");
    case CURLE_PEER_FAILED_VERIFICATION:
      return lost(" has a certificate that is not trusted");
    case CURLE_RANGE_ERROR:
      return {ErrorKind::unsupported, server + " cannot resume a download"};
    case CURLE_SSL_CERTPROBLEM:
    case CURLE_SSL_CACERT_BADFILE:
      return invalid("cannot read the certificate, the key or the authority for " + server);
    default:
      return {ErrorKind::disconnected,
              "the request to " + server + " failed: " + HYPS_CURL(easy_strerror)(code)};
  }
}

CURLcode transfer(CURLM* multi, CURL* easy, const Client::Call& call, const std::stop_token& stop,
                  Reply& reply) {
  const std::stop_callback wake(stop, [multi] { HYPS_CURL(multi_wakeup)(multi); });
  HYPS_CURL(multi_add_handle)(multi, easy);
  for (int running = 1; !stop.stop_requested();) {
    if (HYPS_CURL(multi_perform)(multi, &running) != CURLM_OK) return CURLE_FAILED_INIT;
    long status = 0;
    HYPS_CURL(easy_getinfo)(easy, CURLINFO_RESPONSE_CODE, &status);
    reply.status = static_cast<int>(status);
    if (call.on_body && status / 100 == 2 && !call.on_body(reply.text)) return CURLE_OK;
    if (reply.text.size() > call.max_reply_bytes) return CURLE_FILESIZE_EXCEEDED;
    if (const CURLMsg* done = HYPS_CURL(multi_info_read)(multi, &running)) return done->data.result;
    HYPS_CURL(multi_poll)(multi, nullptr, 0, 1000, nullptr);
  }
  return CURLE_ABORTED_BY_CALLBACK;
}

void read_headers(CURL* easy, Reply& reply) {
  const auto next = HYPS_CURL(easy_nextheader);
  for (int request = 0; curl_header* one = next(easy, CURLH_HEADER, request, nullptr); ++request) {
    for (; one != nullptr; one = next(easy, CURLH_HEADER, request, one))
      reply.headers[lower_case(one->name)] = one->value;
  }
}

}  // namespace

Client::Client(Address server, Identity identity)
    : server_(std::move(server)), identity_(std::move(identity)) {}

Result<Reply> Client::call(const Call& call) try {
  [[maybe_unused]] static const CURLcode started = HYPS_CURL(global_init)(CURL_GLOBAL_DEFAULT);
  std::shared_ptr<void> connections = std::exchange(connections_, nullptr);
  if (!connections) connections.reset(HYPS_CURL(multi_init)(), HYPS_CURL(multi_cleanup));
  Reply reply{0, ""};
  std::vector<std::string_view> unsent = call.body;
  // A header without a value suppresses libcurl's own.
  const auto append = HYPS_CURL(slist_append);
  const std::shared_ptr<curl_slist> headers(append(append(nullptr, "Expect:"), "Content-Type:"),
                                            HYPS_CURL(slist_free_all));
  for (const std::string& header : call.headers) append(headers.get(), header.c_str());
  CURL* const easy = HYPS_CURL(easy_init)();
  const std::shared_ptr<CURL> owner(easy, HYPS_CURL(easy_cleanup));

  std::string server = "the server";
  std::string url = call.target;
  if (server_) {
    const bool is_ipv6 = server_->host.find(':') != std::string::npos;
    server =
        fmt::format("{}:{}", is_ipv6 ? "[" + server_->host + "]" : server_->host, server_->port);
    url = (identity_.certificate.empty() ? "http://" : "https://") + server + url;
    set_for_own_server(easy, identity_);
  } else {
    set_for_any_host(easy);
  }
  set(easy, CURLOPT_URL, url.c_str());
  set(easy, CURLOPT_PROTOCOLS_STR, "http,https");
  set(easy, CURLOPT_USERAGENT, "hyps");
  set(easy, CURLOPT_HTTPHEADER, headers.get());
  set(easy, CURLOPT_NOSIGNAL, 1L);
  set(easy, CURLOPT_QUICK_EXIT, 1L);  // A call that ends does not wait for the DNS server.
  set(easy, CURLOPT_TIMEOUT_MS, long{call.timeout.count()});
  set(easy, CURLOPT_LOW_SPEED_LIMIT, long{call.timeout.count() == 0});
  set(easy, CURLOPT_LOW_SPEED_TIME, 60L);
  set(easy, CURLOPT_FOLLOWLOCATION, long{call.follows_redirects});
  set(easy, CURLOPT_MAXREDIRS, 50L);
  set(easy, CURLOPT_RESUME_FROM_LARGE, static_cast<curl_off_t>(call.resume_from));
  if (!call.on_body && call.method != Method::head)  // This refuses an announced size at once.
    set(easy, CURLOPT_MAXFILESIZE_LARGE, static_cast<curl_off_t>(call.max_reply_bytes));
  set(easy, CURLOPT_WRITEFUNCTION, &append_bytes);
  set(easy, CURLOPT_WRITEDATA, &reply.text);
  if (call.method == Method::head) set(easy, CURLOPT_NOBODY, 1L);
  if (call.method == Method::post) {
    curl_off_t bytes = 0;
    for (const std::string_view part : unsent) bytes += std::ssize(part);
    set(easy, CURLOPT_POST, 1L);
    set(easy, CURLOPT_POSTFIELDSIZE_LARGE, bytes);
    set(easy, CURLOPT_READFUNCTION, &read_parts);
    set(easy, CURLOPT_READDATA, &unsent);
  }

  const CURLcode code = transfer(connections.get(), easy, call, stop_.get_token(), reply);
  // libcurl 7.88 would send the next request on a connection whose reply was left unfinished.
  if (code == CURLE_OK && !call.on_body) connections_ = connections;
  was_reset_ = code == CURLE_SEND_ERROR || code == CURLE_RECV_ERROR;
  was_untrusted_ = code == CURLE_PEER_FAILED_VERIFICATION && reply.status < 400;
  if (code != CURLE_OK && reply.status < 400) return error_of(code, server);
  read_headers(easy, reply);
  return reply;
} catch (const std::system_error& error) {
  return Error{ErrorKind::io, error.what()};
}

Result<Reply> Client::post(const std::string& path, std::string_view body, Milliseconds timeout,
                           const OnBody& on_body) {
  return call({.method = Method::post,
               .target = path,
               .body = {body},
               .timeout = timeout,
               .on_body = on_body});
}

std::string percent_encoded(std::string_view text, std::string_view kept) {
  std::string encoded;
  for (const char& c : text) {
    const std::shared_ptr<char> escape(HYPS_CURL(easy_escape)(nullptr, &c, 1), HYPS_CURL(free));
    encoded += kept.find(c) == std::string_view::npos ? escape.get() : std::string_view(&c, 1);
  }
  return encoded;
}

std::string percent_decoded(const std::string& text) {
  int size = 0;
  const std::shared_ptr<char> bytes(HYPS_CURL(easy_unescape)(nullptr, text.c_str(), 0, &size),
                                    HYPS_CURL(free));
  return {bytes.get(), static_cast<std::size_t>(size)};
}

}  // namespace hyps::http
