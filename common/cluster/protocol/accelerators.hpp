// Other people's inference servers (FORMAT.md, "Accelerators").
#pragma once

#include <string>
#include <vector>

#include "common/base/blob.hpp"
#include "common/base/result.hpp"
#include "common/cluster/protocol/fields.hpp"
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
  HYPS_FIELDS(Accelerator, name, address, model, known, fault, percent)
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
  HYPS_FIELDS(AcceleratorOrder, accelerator, deployment, is_host)
};
struct AcceleratorOrders {
  std::vector<AcceleratorOrder> all;
  HYPS_FIELDS(AcceleratorOrders, all)
};

// A worker that has reached the server, but is not its host, reports `starting`.
struct AcceleratorReport {
  std::string name;
  AcceleratorState state = AcceleratorState::starting;
  std::string problem = {};
  std::string format = {};  // The tensor format that the server gets.
  std::string advice = {};
  double test_ms = 0;  // How long its latest test took.
  HYPS_FIELDS(AcceleratorReport, name, ByName(state), problem, format, advice, test_ms)
};

// An image and a CPU worker's result for it.
struct AcceleratorSample {
  std::string name;
  Blob image;
  std::vector<int> region = {};  // It is empty, or x, y, width and height.
  std::string result = {};
  bool is_known = false;  // The operator has supplied the image.
  HYPS_FIELDS(AcceleratorSample, name, image, region, result, is_known)
};

}  // namespace hyps::protocol
