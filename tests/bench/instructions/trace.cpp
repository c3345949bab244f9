// A QEMU plugin that records what a single-threaded program does between marks: the blocks of
// instructions that it executes, and the bytes that pass simulated caches. A mark is a system call
// that no kernel has; its argument says what to do. cost.py describes the output.
#include <array>
#include <cinttypes>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <string_view>
#include <utility>
#include <vector>

using std::uint64_t;

// The declarations of QEMU's qemu-plugin.h, version 1 of its interface, which Debian does not
// package.
extern "C" {
struct qemu_plugin_tb;
struct qemu_plugin_insn;
using OnCall = void(uint64_t plugin, unsigned cpu, std::int64_t number, uint64_t, uint64_t,
                    uint64_t, uint64_t, uint64_t, uint64_t, uint64_t, uint64_t);
using OnAccess = void(unsigned cpu, std::uint32_t info, uint64_t address, void* data);

std::size_t qemu_plugin_tb_n_insns(const qemu_plugin_tb* block);
qemu_plugin_insn* qemu_plugin_tb_get_insn(const qemu_plugin_tb* block, std::size_t index);
const void* qemu_plugin_insn_data(const qemu_plugin_insn* instruction);
bool qemu_plugin_mem_is_store(std::uint32_t info);
void qemu_plugin_reset(uint64_t plugin, void (*done)(uint64_t));
void qemu_plugin_register_vcpu_syscall_cb(uint64_t plugin, OnCall* called);
void qemu_plugin_register_vcpu_tb_trans_cb(uint64_t plugin,
                                           void (*translated)(uint64_t, qemu_plugin_tb*));
void qemu_plugin_register_vcpu_tb_exec_inline(qemu_plugin_tb* block, int operation, void* counter,
                                              uint64_t amount);
void qemu_plugin_register_vcpu_mem_cb(qemu_plugin_insn* instruction, OnAccess* accessed, int flags,
                                      int kinds, void* data);

int qemu_plugin_version = 1;
}

namespace qemu_trace {
namespace {

enum { kAddU64 = 0, kNoRegisters = 0, kLoadsAndStores = 3 };
enum { kMark = 10001, kPrint = 2 };  // As in instructions_bench.cpp.
constexpr uint64_t kLineBytes = 64;
constexpr uint64_t kPageLines = 64;

// Each mark ends an interval, and kPrint prints the latest one.
struct Count {
  uint64_t running = 0;
  uint64_t latest = 0;
  void end_interval() { latest = std::exchange(running, 0); }
};

// A write-back cache with LRU replacement. An entry is a line's number times two, plus one if the
// line is dirty. Each set is ordered from the most recent entry to the least recent.
struct Cache {
  uint64_t sets = 0;
  uint64_t ways = 0;
  Count moved = {};  // Lines read from and written to the next level.
  std::array<uint64_t, 32768> entries = {};

  // Makes the line the most recent of its set. Returns false on a miss, and then sets `evicted`.
  bool use(uint64_t index, uint64_t line, bool dirty, uint64_t& evicted) {
    uint64_t* set = &entries[(index & (sets - 1)) * ways];
    uint64_t way = 0;
    while (way < ways - 1 && set[way] >> 1 != line) ++way;
    evicted = set[way];
    const bool hit = evicted >> 1 == line;
    for (; way > 0; --way) set[way] = set[way - 1];
    set[0] = (hit ? evicted : line << 1) | (dirty ? 1 : 0);
    return hit;
  }
};

struct Block {
  std::vector<std::uint32_t> instructions;
  Count runs;
};

Cache first_level{256, 2};
// Each is simulated as if it were the only one behind the first level: 256 KB, 1 MB and 2 MB.
std::array<Cache, 3> outer{{{256, 16}, {1024, 16}, {2048, 16}}};
std::deque<Block> blocks;  // QEMU holds their addresses.

void use_outer(uint64_t line, bool is_write_back) {
  // These caches are indexed by physical addresses, and the kernel scatters pages.
  const uint64_t page = line / kPageLines * 0x9E3779B97F4A7C15U >> 40;
  for (Cache& cache : outer) {
    uint64_t evicted = 0;
    if (cache.use(page * kPageLines + line % kPageLines, line, is_write_back, evicted)) continue;
    cache.moved.running += (is_write_back ? 0 : 1) + (evicted & 1);
  }
}

void on_access(unsigned /*cpu*/, std::uint32_t info, uint64_t address, void* /*data*/) {
  const uint64_t line = address / kLineBytes;
  uint64_t evicted = 0;
  if (first_level.use(line, line, qemu_plugin_mem_is_store(info), evicted)) return;
  if ((evicted & 1) != 0) use_outer(evicted >> 1, true);
  use_outer(line, false);
}

void on_block(uint64_t /*plugin*/, qemu_plugin_tb* translated) {
  Block& block = blocks.emplace_back();
  qemu_plugin_register_vcpu_tb_exec_inline(translated, kAddU64, &block.runs.running, 1);
  for (std::size_t i = 0; i < qemu_plugin_tb_n_insns(translated); ++i) {
    qemu_plugin_insn* instruction = qemu_plugin_tb_get_insn(translated, i);
    std::uint32_t& word = block.instructions.emplace_back();
    std::memcpy(&word, qemu_plugin_insn_data(instruction), sizeof(word));
    const bool loads_or_stores = (word & 0x0A000000) == 0x08000000;
    if (!loads_or_stores) continue;
    qemu_plugin_register_vcpu_mem_cb(instruction, on_access, kNoRegisters, kLoadsAndStores,
                                     nullptr);
  }
}

void print() {
  for (const Cache& cache : outer) std::printf("%" PRIu64 "\t", cache.moved.latest * kLineBytes);
  for (const Block& block : blocks) {
    if (block.runs.latest == 0) continue;
    std::printf(" %" PRIu64 ":", block.runs.latest);
    for (const std::uint32_t word : block.instructions) std::printf("%08" PRIx32, word);
  }
  std::printf("\n");
  std::fflush(stdout);
}

void instrument(uint64_t plugin);

void on_call(uint64_t plugin, unsigned /*cpu*/, std::int64_t number, uint64_t mark, uint64_t,
             uint64_t, uint64_t, uint64_t, uint64_t, uint64_t, uint64_t) {
  if (number != kMark) return;
  if (mark == kPrint) return print();
  // Loading the model precedes the first mark, and is not instrumented.
  static bool is_instrumented = false;
  if (!std::exchange(is_instrumented, true)) qemu_plugin_reset(plugin, instrument);
  for (Block& block : blocks) block.runs.end_interval();
  for (Cache& cache : outer) cache.moved.end_interval();
}

void instrument(uint64_t plugin) {
  qemu_plugin_register_vcpu_tb_trans_cb(plugin, on_block);
  qemu_plugin_register_vcpu_syscall_cb(plugin, on_call);
}

}  // namespace

extern "C" int qemu_plugin_install(uint64_t plugin, const void* /*info*/, int /*count*/,
                                   char** /*arguments*/) {
  const char* cpu = std::getenv("QEMU_CPU");  // NOLINT(concurrency-mt-unsafe): nothing sets it
  if (cpu != nullptr && std::string_view(cpu) == "cortex-a76") first_level.ways = 4;
  qemu_plugin_register_vcpu_syscall_cb(plugin, on_call);
  return 0;
}

}  // namespace qemu_trace
