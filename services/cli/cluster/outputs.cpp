#include "services/cli/cluster/outputs.hpp"

#include <fmt/format.h>

#include <cctype>
#include <filesystem>
#include <set>

#include "common/api/replies/json.hpp"
#include "common/base/file.hpp"
#include "common/model/cnn/graph.hpp"
#include "common/model/cnn/limits.hpp"
#include "common/model/cnn/npy.hpp"
#include "common/plan/partition/plan.hpp"
#include "common/vision/types/codec.hpp"
#include "services/cli/cluster/drawn.hpp"
#include "services/cli/output/indented.hpp"
#include "services/cli/output/lists.hpp"
#include "services/cli/output/output_files.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {

namespace {

Result<cnn::DType> type_named(const std::string& name) {
  using cnn::DType;
  for (const DType type :
       {DType::f32, DType::i64, DType::i32, DType::u8, DType::boolean, DType::f16, DType::i8}) {
    if (name == cnn::to_string(type)) return type;
  }
  return Error{ErrorKind::corrupt, "'" + name + "' is an unknown tensor type"};
}

// The answer's list of outputs.
Result<std::vector<reply::Output>> outputs_of(const reply::JobDetails& reply,
                                              const std::string& job) {
  const protocol::JobState state = reply.state;
  if (state == protocol::JobState::failed) {
    return Error{ErrorKind::invalid, "job " + job + " failed: " + reply.error};
  }
  if (state != protocol::JobState::done) {
    return Error{ErrorKind::invalid,
                 "job " + job + " is not finished yet, it is " + enum_name(state)};
  }
  HYPS_TRY(auto raw, reply::read<reply::RawResult>(reply.answer));
  if (!raw.accelerators.empty()) {
    return invalid("an accelerator computed job " + job +
                   ", so it has no raw outputs; send its image with --keep-outputs");
  }
  return std::move(raw.outputs);
}

Result<cnn::Tensor> fetch(Client& client, const std::string& job, const reply::Output& output) {
  HYPS_TRY(const cnn::DType type, type_named(output.type));
  const std::string fault = cnn::shape_fault(output.shape, type);
  if (!fault.empty()) return Error{ErrorKind::corrupt, output.name + ": " + fault};
  const auto bytes = static_cast<std::size_t>(cnn::Value{output.name, type, output.shape}.bytes());
  HYPS_TRY(const Blob data, client.output(job, output.name, bytes));
  if (data.size() == bytes) return cnn::Tensor{type, output.shape, data};
  return Error{ErrorKind::corrupt, fmt::format("'{}' of job {} has {} bytes and should have {}",
                                               output.name, job, data.size(), bytes)};
}

// NumPy's header has a space between the extents, and that of cnn::to_npy() has none.
bool is_own_npy(std::string_view file) {
  constexpr std::size_t kMaxHeaderBytes = 256;
  const std::string_view head = file.substr(0, kMaxHeaderBytes);
  const std::size_t begin = head.find('(', head.find(", 'fortran_order': False, 'shape': ("));
  const std::size_t end = head.find("), }", begin);
  if (!file.starts_with("\x93NUMPY") || end == head.npos) return false;
  const std::string_view extents = head.substr(begin, end - begin);
  return extents.find(' ') == extents.npos && std::ranges::count(extents, ',') >= 2;
}

// With fewer than two dimensions, the headers are alike. Such a file counts as an earlier output if
// it has the tensor's shape, and another of these files is certainly one.
template <typename Tensors>
Result<Texts> npy_files(const Texts& stems, const Tensors& tensors,
                        const std::filesystem::path& folder) {
  Texts files = file_names(stems);
  for (std::string& file : files) file = folder / (file + ".npy");
  const bool is_written_before = std::ranges::any_of(files, [](const std::string& file) {
    const auto content = map_file(file);
    return content && is_own_npy(content->text());
  });
  for (std::size_t i = 0; i < files.size(); ++i) {
    const auto is_own = [&](std::string_view content) {
      if (is_own_npy(content)) return true;
      if (!is_written_before || tensors[i].shape.size() >= 2) return false;
      const auto old = cnn::parse_npy(Blob::copy_of(content));
      return old && old->shape == tensors[i].shape;
    };
    HYPS_CHECK(check_derived_output(files[i], is_own));
  }
  return files;
}

}  // namespace

std::vector<std::string> file_names(const std::vector<std::string>& tensors) {
  std::set<std::string> taken;
  std::vector<std::string> names;
  for (const std::string& tensor : tensors) {
    constexpr std::size_t kLongest = 200;
    std::string stem = tensor.substr(0, kLongest);
    for (char& c : stem) {
      const bool plain = std::isalnum(static_cast<unsigned char>(c)) != 0 && (c & 0x80) == 0;
      if (!plain && c != '.' && c != '_' && c != '-') c = '_';
    }
    if (stem.empty() || stem[0] == '.') stem.insert(0, "_");
    std::string name = stem;
    for (int number = 2; !taken.insert(name).second; ++number) {
      name = fmt::format("{}_{}", stem, number);
    }
    names.push_back(name);
  }
  return names;
}

Result<int> get_outputs(const Cli& cli, Client& client, const std::string& job,
                        const std::string& folder) {
  HYPS_TRY(const auto reply, reply::ask<reply::JobDetails>(client, job));
  HYPS_TRY(const auto outputs, outputs_of(reply, job));
  if (outputs.empty()) {
    return invalid("job " + job +
                   " ran on windows or crops, which keep no tensors; `hyps describe job " + job +
                   " -o json` has its result");
  }
  HYPS_CHECK(make_folder(folder));
  std::vector<std::string> tensors;
  for (const reply::Output& output : outputs) tensors.push_back(output.name);
  HYPS_TRY(const Texts files, npy_files(tensors, outputs, folder));
  Table table({"OUTPUT", "TYPE", "SHAPE", "FILE"});
  Json written = Json::array();
  for (std::size_t i = 0; i < outputs.size(); ++i) {
    const reply::Output& output = outputs[i];
    const std::string& file = files[i];
    HYPS_TRY(const cnn::Tensor tensor, fetch(client, job, output));
    if (digest_of(tensor.data.bytes()).hex() != output.digest) {
      fmt::print(stderr,
                 "{} was recomputed with another processor or plan, so its last bits differ "
                 "from the result's digest\n",
                 std::filesystem::path(file).filename().string());
    }
    HYPS_CHECK(write_file(file, cnn::to_npy(tensor)));
    table.add({output.name, output.type, cnn::to_string(output.shape), file});
    written.push_back(
        {{"name", output.name}, {"type", output.type}, {"shape", output.shape}, {"file", file}});
  }
  fmt::print("{}", cli.json() ? indented(written) + "\n" : table.text());
  return kOk;
}

Result<int> get_checkpoints(const Cli& cli, Client& client, const std::string& job,
                            const std::string& folder) {
  HYPS_TRY(auto all, reply::list<reply::Checkpoint>(client, job));
  Texts stems;
  for (const reply::Checkpoint& one : all) stems.push_back(one.partition + "-" + one.tensor);
  HYPS_TRY(const Texts files, folder.empty() ? Texts() : npy_files(stems, all, folder));
  for (std::size_t i = 0; !folder.empty() && i < all.size(); ++i) {
    reply::Checkpoint& one = all[i];
    if (!one.kept) continue;
    HYPS_CHECK(make_folder(folder));
    HYPS_TRY(const cnn::DType type, type_named(one.type));
    HYPS_TRY(const Blob data, client.output(job, one.tensor, one.bytes));
    // An output of variable length arrives without its padding.
    const cnn::Shape flat{static_cast<std::int64_t>(data.size() / cnn::size_of(type))};
    one.file = files[i];
    HYPS_CHECK(write_file(one.file,
                          cnn::to_npy({type, data.size() == one.bytes ? one.shape : flat, data})));
  }
  fmt::print("{}",
             cli.json() ? indented(Json{{reply::Checkpoint::kList, all}}) + "\n" : shown(all));
  flush_output();
  if (!cli.json() &&
      std::ranges::count(all, partition::kPictureTensor, &reply::Checkpoint::tensor) > 0) {
    fmt::print(stderr, "{} records the image's size, and its place in the network's input.\n",
               partition::kPictureTensor);
  }
  if (all.empty()) {
    fmt::print(stderr,
               "The job has stored no feature map. That needs durability, and either a split model "
               "or `hyps infer --keep-outputs`.\n");
  } else if (!folder.empty() && !std::ranges::all_of(all, &reply::Checkpoint::kept)) {
    fmt::print(stderr,
               "Some data has been deleted. `hyps infer --keep-outputs` keeps all of it for the "
               "latest jobs (keep_feature_maps).\n");
  }
  return folder.empty() || std::ranges::any_of(all, &reply::Checkpoint::kept) ? kOk : kNotFound;
}

Result<int> draw_output(const Cli& cli, Client& client, const std::string& job,
                        const std::string& folder) {
  constexpr std::size_t kMostBytes = 16U << 20U;  // what a hub takes
  HYPS_TRY(const auto reply, reply::ask<reply::JobDetails>(client, job));
  HYPS_CHECK(outputs_of(reply, job));
  HYPS_TRY(const Blob picture, client.output(job, partition::kImageTensor, kMostBytes));
  const std::string file =
      (std::filesystem::path(folder) / (file_names({job})[0] + ".jpg")).string();
  HYPS_TRY(const ImageResult result, read_result(reply.answer));
  HYPS_CHECK(write_drawn(picture, result, file));
  fmt::print("{}\n", cli.json() ? indented(Json{{"file", file}}) : file);
  return kOk;
}

}  // namespace hyps::cli
