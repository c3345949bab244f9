#include "services/cli/local/up_ports.hpp"

#include <fmt/format.h>

#include <fstream>
#include <set>

#include "common/base/file.hpp"
#include "common/base/port.hpp"
#include "services/cli/local/taken_port.hpp"

namespace hyps::cli {
namespace {

class PortPicker {
 public:
  explicit PortPicker(const Ports& wanted)
      : wanted_{wanted.broker, wanted.page, wanted.metrics, wanted.http} {}

  Result<Ports> pick(const Ports& wanted) {
    Ports ports;
    HYPS_TRY(ports.broker, pick(wanted.broker, "--port"));
    HYPS_TRY(ports.page, pick(wanted.page, "--page-port"));
    HYPS_TRY(ports.metrics, pick(wanted.metrics, "--metrics-port"));
    HYPS_TRY(ports.http, pick(wanted.http, "--http-port"));
    HYPS_TRY(ports.control, pick_free(3));
    return ports;
  }

 private:
  Result<int> pick(int wanted, const char* option) {
    if (wanted == 0) return pick_free(1);
    HYPS_CHECK(
        check_port(wanted, "127.0.0.1", fmt::format("omit {} to use any free port", option)));
    return wanted;
  }

  Result<int> pick_free(int count) {
    for (;;) {
      HYPS_TRY(const int first, free_port(count));
      if (wanted_.lower_bound(first) == wanted_.lower_bound(first + count)) return first;
    }
  }

  std::set<int> wanted_;
};

}  // namespace

Result<std::vector<Ports>> choose_ports(const Ports& wanted, int nodes,
                                        const std::filesystem::path& folder) {
  const std::filesystem::path file = folder / "ports";
  std::vector<Ports> all;
  std::ifstream kept(file);
  for (Ports one; kept >> one.broker >> one.page >> one.metrics >> one.http >> one.control;) {
    all.push_back(one);
  }
  if (!all.empty()) {
    if (std::ssize(all) == nodes && (wanted.broker == 0 || wanted.broker == all[0].broker))
      return all;
    return invalid(fmt::format("{} belongs to a cluster with --control-nodes {} --port {}",
                               folder.string(), all.size(), all[0].broker));
  }
  PortPicker picker(wanted);
  std::string text;
  while (std::ssize(all) < nodes) {
    HYPS_TRY(const Ports one, picker.pick(all.empty() ? wanted : Ports()));
    text +=
        fmt::format("{} {} {} {} {}\n", one.broker, one.page, one.metrics, one.http, one.control);
    all.push_back(one);
  }
  if (nodes > 1) HYPS_CHECK(write_file(file, text));
  return all;
}

}  // namespace hyps::cli
