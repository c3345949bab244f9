// Other people's inference servers (FORMAT.md, "Accelerators"). The hub and the workers exchange
// these values as JSON in PutRecord.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.hpp"
#include "common/cluster/protocol/client.hpp"
#include "common/cluster/protocol/states.hpp"

namespace hyps::protocol {

inline constexpr const char* kAcceleratorIsa = "accelerator";  // In its WorkerInfo.
inline constexpr std::string_view kAcceleratorRecords = "accelerator/";
inline constexpr std::string_view kKnownImageRecords = "known-image/";
inline constexpr std::size_t kMaxSampleBytes = 4U << 20U;  // The largest test image.

struct Accelerator {
  std::string name;
  std::string address;
  std::string model;
  std::string known = {};  // The path from which its known image was read, if it has one.
  std::string fault = {};  // What `hyps chaos` simulates: kill, pause or slow.
  int percent = 100;       // Its speed while it is slow.
  bool operator==(const Accelerator&) const = default;
};
std::string to_text(const Accelerator& accelerator);
// Errors: invalid.
Result<Accelerator> parse_accelerator(std::string_view text);
Status check(const Accelerator& accelerator);

struct ServerAddress {
  bool is_zmq = false;  // Otherwise, it speaks KServe v2.
  std::string host;
  int port = 0;
  std::string model;  // As the server calls it.
};
// Errors: invalid.
Result<ServerAddress> server_of(const Accelerator& accelerator);

// The hub tells each safe worker which servers it should try to reach, and which it should use.
struct AcceleratorOrder {
  Accelerator accelerator;
  std::string deployment;  // It changes with the model's files.
  bool is_host = false;
  bool operator==(const AcceleratorOrder&) const = default;
};
using AcceleratorOrders = std::vector<AcceleratorOrder>;
PutRecord to_record(const AcceleratorOrders& orders);
std::optional<AcceleratorOrders> orders_in(const PutRecord& record);

// A worker that has reached the server, but is not its host, reports `starting`.
struct AcceleratorReport {
  std::string name;
  AcceleratorState state = AcceleratorState::starting;
  std::string problem = {};
  std::string format = {};  // The tensor format that the server gets.
  std::string advice = {};
  double test_ms = 0;  // How long its latest test took. Hosts before 0.6.0 do not say.
  bool operator==(const AcceleratorReport&) const = default;
};
PutRecord to_record(const AcceleratorReport& report);
std::optional<AcceleratorReport> report_in(const PutRecord& record);

// An image and a CPU worker's result for it.
struct AcceleratorSample {
  std::string name;
  Blob image;
  std::optional<std::array<int, 4>> region = {};  // x, y, width and height.
  std::string result = {};
  bool is_known = false;  // The operator has supplied the image.
};
PutRecord to_record(const AcceleratorSample& sample);
std::optional<AcceleratorSample> sample_in(const PutRecord& record);

}  // namespace hyps::protocol
