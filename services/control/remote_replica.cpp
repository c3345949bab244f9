#include "services/control/remote_replica.hpp"

#include <cereal/archives/portable_binary.hpp>
#include <cereal/types/string.hpp>
#include <cereal/types/utility.hpp>
#include <cereal/types/vector.hpp>
#include <mutex>
#include <sstream>

namespace hyps::control {
namespace {

constexpr int kGone = 410;  // The replica has no intact copy.
constexpr Milliseconds kWriteTimeout{30'000};
constexpr Milliseconds kReadTimeout{10'000};

using Locations = std::vector<std::string>;
using Puts = std::vector<std::pair<std::string, std::string>>;

template <typename... Fields>
std::string pack(const Fields&... fields) {
  std::ostringstream out;
  cereal::PortableBinaryOutputArchive archive(out);
  archive(fields...);
  return std::move(out).str();
}

template <typename... Fields>
Status unpack(std::string_view bytes, Fields&... fields) {
  try {
    std::istringstream in((std::string(bytes)));
    cereal::PortableBinaryInputArchive archive(in);
    archive(fields...);
    return {};
  } catch (const std::exception& error) {
    return invalid(std::string("a replica's message is malformed: ") + error.what());
  }
}

// Reads have their own connection, because they must not wait for a slow write.
class RemoteReplica final : public Replica {
 public:
  RemoteReplica(const http::Address& address, const http::Identity& identity)
      : writer_{{address, identity}, kWriteTimeout}, reader_{{address, identity}, kReadTimeout} {}

  Result<Locations> list(Stamp stamp) override {
    HYPS_TRY(const std::string reply, writer_.call("/v1/list", pack(stamp.term, stamp.serial)));
    Locations locations;
    HYPS_CHECK(unpack(reply, locations));
    return locations;
  }

  Result<ReplicaState> apply(Stamp stamp, store::Batch batch) override {
    Puts puts;
    for (const auto& [location, value] : batch.puts) puts.emplace_back(location, value.text());
    HYPS_TRY(const std::string reply,
             writer_.call("/v1/apply", pack(stamp.term, stamp.serial, batch.deletes, puts)));
    ReplicaState state;
    HYPS_CHECK(unpack(reply, state.free_bytes, state.has_consensus));
    return state;
  }

  Result<Blob> get(const std::string& location) override {
    HYPS_TRY(std::string value, reader_.call("/v1/get", location));
    return Blob::of(std::move(value));
  }

  Result<Digest> digest(const std::string& location) override {
    HYPS_TRY(const std::string hex, reader_.call("/v1/digest", location));
    return Digest::from_hex(hex).value_or(Digest());
  }

  void cancel() override {
    writer_.client.cancel();
    reader_.client.cancel();
  }

 private:
  struct Connection {
    Result<std::string> call(const char* path, std::string_view body) {
      const std::lock_guard lock(mutex);
      HYPS_TRY(http::Reply reply, client.post(path, body, timeout));
      if (reply.status == 200) return std::move(reply.text);
      return Error{reply.status == kGone ? ErrorKind::not_found : ErrorKind::io, reply.text};
    }
    http::Client client;
    const Milliseconds timeout;
    std::mutex mutex = {};
  };
  Connection writer_;
  Connection reader_;
};

Result<std::string> execute(Replica& replica, const std::string& path, std::string_view body) {
  Stamp stamp;
  if (path == "/v1/get") {
    HYPS_TRY(const Blob value, replica.get(std::string(body)));
    return std::string(value.text());
  }
  if (path == "/v1/digest") {
    HYPS_TRY(const Digest digest, replica.digest(std::string(body)));
    return digest.hex();
  }
  if (path == "/v1/list") {
    HYPS_CHECK(unpack(body, stamp.term, stamp.serial));
    HYPS_TRY(const Locations locations, replica.list(stamp));
    return pack(locations);
  }
  if (path != "/v1/apply") return invalid("unknown request " + path + "; upgrade this node");
  store::Batch batch;
  Puts puts;
  HYPS_CHECK(unpack(body, stamp.term, stamp.serial, batch.deletes, puts));
  for (auto& [location, value] : puts)
    batch.puts.emplace_back(location, Blob::of(std::move(value)));
  HYPS_TRY(const ReplicaState state, replica.apply(stamp, std::move(batch)));
  return pack(state.free_bytes, state.has_consensus);
}

}  // namespace

std::shared_ptr<Replica> make_remote_replica(const http::Address& address,
                                             const http::Identity& identity) {
  return std::make_shared<RemoteReplica>(address, identity);
}

http::Reply serve_replica(Replica& replica, const std::string& path, const Blob& body) {
  auto result = execute(replica, path, body.text());
  if (result) return {200, std::move(*result), "application/octet-stream"};
  const Error& error = result.error();
  const bool is_gone = error.kind == ErrorKind::not_found || error.kind == ErrorKind::corrupt;
  return {is_gone ? kGone : 500, error.message};
}

}  // namespace hyps::control
