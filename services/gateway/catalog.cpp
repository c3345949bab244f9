#include "services/gateway/catalog.hpp"

#include "common/cluster/runtime/process.hpp"
#include "common/plan/partition/bands.hpp"
#include "common/plan/partition/plan.hpp"
#include "common/vision/answer/labels.hpp"

namespace hyps::gateway {
namespace {

constexpr Milliseconds kQueryTimeout{3000};

// Empty if the list has no such file.
Result<std::string> download(client::Client& client, const Json& files, const char* name) {
  for (const Json& file : files) {
    if (file.at("name") != name) continue;
    const auto digest = Digest::from_hex(file.at("digest").get<std::string>());
    return client.download(
        {name, file.at("bytes").get<std::uint64_t>(), digest.value_or(Digest())});
  }
  return std::string();
}

// `hyps deploy` generates the file, with one setting per line.
std::string setting_in(const std::string& yaml, const std::string& key) {
  const std::size_t line = ("\n" + yaml).find("\n" + key + ": ");
  if (line == std::string::npos) return {};
  const std::size_t begin = line + key.size() + 2;
  return yaml.substr(begin, yaml.find('\n', begin) - begin);
}

std::vector<cnn::Value> whole_tensors(std::vector<cnn::Value> values) {
  std::erase_if(values, [](const auto& value) { return value.name == partition::kPictureTensor; });
  return partition::joined_bands(values);
}

Result<std::string> download_settings(client::Client& client, const Json& files) {
  HYPS_TRY(std::string yaml, download(client, files, "reading.yaml"));
  if (!yaml.empty()) return yaml;
  return download(client, files, "preprocess.yaml");
}

Error malformed(const std::string& model) {
  return {ErrorKind::corrupt, "the description of " + model + " is malformed; deploy it again"};
}

// The files include the settings for windows, and the second models' own files.
std::string deployment_of(const Json& reply) { return digest_of(dump(reply.at("files"))).hex(); }

Status read_tensors(client::Client& client, const Json& reply, Model& model) {
  HYPS_TRY(const auto plan, partition::plan_from_json(dump(reply.at("plan_json"))));
  HYPS_CHECK(partition::check(plan));
  model.inputs = whole_tensors(plan.partitions.front().outputs);
  model.outputs = whole_tensors(plan.partitions.back().inputs);
  if (model.inputs.empty()) {  // Tiles read the image themselves, so the plan omits the input.
    HYPS_TRY(const auto manifest, download(client, reply.at("ingest_files"), "manifest.json"));
    const Json input = parse_json(manifest).at("network_input");
    cnn::DType type = cnn::DType::f32;
    for (const cnn::DType integer : {cnn::DType::u8, cnn::DType::i32}) {
      if (input.at("type") == cnn::to_string(integer)) type = integer;
    }
    model.inputs.push_back({input.at("name"), type, input.at("shape").get<cnn::Shape>()});
  }
  return {};
}

Result<Model> read_model(client::Client& client, const Json& reply) {
  Model model;
  model.name = reply.at("name");
  model.deployment = deployment_of(reply);
  model.has_regions = reply.contains("windows") || reply.contains("then");
  if (!model.has_regions) HYPS_CHECK(read_tensors(client, reply, model));
  const Json& files = reply.at("files");
  HYPS_TRY(const std::string labels, download(client, files, "labels.txt"));
  model.labels = answer::parse_labels(labels);
  HYPS_TRY(const std::string yaml, download_settings(client, files));
  model.layout = setting_in(yaml, "detector");
  model.letterboxes = !model.has_regions && !reply.contains("fast") &&
                      setting_in(yaml, "resize") == "letterbox" &&
                      setting_in(yaml, "layout") == "nchw";
  model.task = setting_in(yaml, "task");
  if (const std::string shape = setting_in(yaml, "keypoints"); !shape.empty()) {
    parse_json(shape).get_to(model.keypoints);
  }
  if (const Json classes = parse_json_or_discard(setting_in(yaml, "classes")); classes.is_array())
    classes.get_to(model.classes);
  return model;
}

}  // namespace

Result<bool> is_detector(client::Client& client, const std::string& name) {
  HYPS_TRY(const Json reply, client.query("model", name));
  try {
    HYPS_TRY(const std::string yaml, download_settings(client, reply.at("files")));
    return !setting_in(yaml, "detector").empty();
  } catch (const Json::exception&) {
    return malformed(name);
  }
}

Result<Catalog::Entry> Catalog::fetch(const std::string& name, Entry old) {
  HYPS_TRY(const Json reply, client_.query("model", name, kQueryTimeout));
  try {
    Entry entry{text_in(reply, "revision"), nullptr, {}, runtime::now().steady};
    if (old.model && old.model->deployment == deployment_of(reply))
      entry.model = std::move(old.model);
    if (!entry.model && !reply.at("plan_json").is_null()) {
      HYPS_TRY(Model model, read_model(client_, reply));
      entry.model = std::make_shared<Model>(std::move(model));
    }
    if (entry.model && reply.value("available", false)) return entry;
    const std::string problem = reply.at("problem");
    entry.availability =
        Error{ErrorKind::disconnected,
              name + " is not available: " + (problem.empty() ? "no worker is online" : problem)};
    return entry;
  } catch (const Json::exception&) {
    return malformed(name);
  }
}

Result<Catalog::Entry> Catalog::lookup(const std::string& name, Milliseconds max_age) {
  std::unique_lock lock(mutex_);
  Entry old = entries_.contains(name) ? entries_[name] : Entry();
  if (old.model && old.availability && runtime::now().steady - old.fetched_at < max_age) return old;
  lock.unlock();
  auto entry = fetch(name, std::move(old));
  lock.lock();
  entries_.erase(name);
  if (entry) entries_[name] = *entry;
  return entry;
}

Result<std::shared_ptr<const Model>> Catalog::available(const std::string& name,
                                                        Milliseconds max_age) {
  HYPS_TRY(const Entry entry, lookup(name, max_age));
  HYPS_CHECK(entry.availability);
  return entry.model;
}

Result<std::vector<std::shared_ptr<const Model>>> Catalog::all() {
  std::unique_lock lock(mutex_);
  if (runtime::now().steady >= revisions_expire_) {
    lock.unlock();
    HYPS_TRY(const Json reply, client_.query("models", {}, kQueryTimeout));
    lock.lock();
    revisions_.clear();
    for (const Json& model : reply.at("models")) {
      if (!text_in(model, "plan").empty())
        revisions_[model.at("name")] = text_in(model, "revision");
    }
    revisions_expire_ = runtime::now().steady + kCacheTime;
    std::erase_if(entries_, [&](const auto& one) { return !revisions_.contains(one.first); });
  }
  std::map<std::string, std::shared_ptr<const Model>> current;  // Null where it may have changed.
  for (const auto& [name, revision] : revisions_) {
    const auto entry = entries_.find(name);
    const bool is_current =
        entry != entries_.end() && !revision.empty() && entry->second.revision == revision;
    current[name] = is_current ? entry->second.model : nullptr;
  }
  lock.unlock();
  std::vector<std::shared_ptr<const Model>> models;
  for (const auto& [name, model] : current) {
    if (model) {
      models.push_back(model);
      continue;
    }
    const auto entry = lookup(name, kCacheTime);
    if (!entry && entry.error().kind == ErrorKind::disconnected) return entry.error();
    if (entry && entry->model) models.push_back(entry->model);
  }
  return models;
}

}  // namespace hyps::gateway
