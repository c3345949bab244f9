// Processor time that storing feature maps takes, encrypted and not. Each is deleted when eight
// newer ones are there, as those of jobs are.
#include <ctime>

#include "common/base/file.hpp"
#include "common/base/random.hpp"
#include "common/cluster/store/store.hpp"
#include "tests/bench/support/report.hpp"

namespace {

using namespace hyps;

double processor_ms() { return 1000.0 * static_cast<double>(std::clock()) / CLOCKS_PER_SEC; }

class Writer {
 public:
  Writer(const std::string& key, std::size_t bytes) : map_(bytes, '\0') {
    auto store = store::open_rocksdb(folder_.path() / "db", {key, true, {}});
    if (!store.ok()) bench::fail(store.error().message);
    store_ = std::move(*store);
    Random random(1);
    for (char& byte : map_) byte = static_cast<char>(random.next());
  }
  // Of one map, the work of RocksDB's threads included.
  double write(int maps) {
    constexpr int kKept = 8;
    const double begin = processor_ms();
    for (int i = 0; i < maps; ++i, ++written_) {
      store::Batch batch;
      batch.puts.emplace_back(std::to_string(written_), Blob::copy_of(map_));
      batch.deletes = {std::to_string(written_ - kKept)};
      if (!store_->write(batch).ok()) bench::fail("a feature map cannot be written");
    }
    return (processor_ms() - begin) / maps;
  }

 private:
  TemporaryFolder folder_{"hyps-bench"};
  std::string map_;
  std::unique_ptr<store::Store> store_;
  int written_ = 0;
};

}  // namespace

int main(int argc, char** argv) {
  const Arguments arguments("The processor time that an encrypted store takes");
  bench::Options options;
  options.add_to(arguments);
  if (const auto exit_code = arguments.parse(argc, argv)) return *exit_code;
  return bench::run([&] {
    bench::Report report("encryption", options);
    for (const auto& [name, bytes, maps] :
         {std::tuple{"a feature map of 4 MB", 4'000'000, 50}, {"one of 1 KB", 1'000, 5'000}}) {
      Writer encrypted(std::string(store::kKeyBytes, 'k'), static_cast<std::size_t>(bytes));
      Writer readable("", static_cast<std::size_t>(bytes));
      bench::Samples a;
      bench::Samples b;
      for (int round = 0; round < options.rounds; ++round) {
        a.push_back(encrypted.write(maps));
        b.push_back(readable.write(maps));
      }
      report.add({.name = name,
                  .unit = "ms of processor time",
                  .a = {"encrypted", a},
                  .b = bench::Side{"readable", b}});
    }
    return report.finish();
  });
}
