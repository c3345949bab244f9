#include "common/api/admin/catalog.hpp"

#include "common/cluster/protocol/model_spec.hpp"
#include "common/cluster/runtime/process.hpp"
#include "common/plan/partition/bands.hpp"
#include "common/plan/partition/plan.hpp"
#include "common/vision/answer/labels.hpp"

namespace hyps {
namespace {

constexpr Milliseconds kQueryTimeout{3000};

// `hyps deploy` generates the text, with one setting per line.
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

Result<std::string> reading_of(const reply::ModelDetails& reply) {
  HYPS_TRY(protocol::ModelSpec spec, protocol::decode_spec(dump(reply.spec)));
  return std::move(spec.reading);
}

Status read_tensors(client::Client& client, const reply::ModelDetails& reply,
                    DeployedModel& model) {
  HYPS_TRY(const auto plan, partition::plan_from_json(dump(reply.plan_json)));
  HYPS_CHECK(partition::check(plan));
  model.inputs = whole_tensors(plan.partitions.front().outputs);
  model.outputs = whole_tensors(plan.partitions.back().inputs);
  if (model.inputs.empty()) {  // Tiles read the image themselves, so the plan omits the input.
    HYPS_TRY(const auto manifest, download(client, reply.ingest_files, "manifest.json"));
    const Json input = parse_json(manifest).at("network_input");
    cnn::DType type = cnn::DType::f32;
    for (const cnn::DType integer : {cnn::DType::u8, cnn::DType::i32}) {
      if (input.at("type") == cnn::to_string(integer)) type = integer;
    }
    model.inputs.push_back({input.at("name"), type, input.at("shape").get<cnn::Shape>()});
  }
  return {};
}

Result<DeployedModel> read_model(client::Client& client, const reply::ModelDetails& reply) {
  DeployedModel model;
  model.name = reply.name;
  model.deployment = reply.revision;
  model.has_regions = !reply.windows.empty() || !reply.then.empty();
  if (!model.has_regions) HYPS_CHECK(read_tensors(client, reply, model));
  const auto& files = reply.files;
  HYPS_TRY(const std::string labels, download(client, files, "labels.txt"));
  model.labels = answer::parse_labels(labels);
  HYPS_TRY(const std::string yaml, reading_of(reply));
  model.layout = setting_in(yaml, "detector");
  model.letterboxes = !model.has_regions && !reply.fast &&
                      setting_in(yaml, "resize") == "letterbox" &&
                      setting_in(yaml, "layout") == "nchw";
  model.refuses_images = setting_in(yaml, "preprocessing") == "unknown";
  model.task = setting_in(yaml, "task");
  if (const std::string shape = setting_in(yaml, "keypoints"); !shape.empty()) {
    parse_json(shape).get_to(model.keypoints);
  }
  if (const Json classes = parse_json_or_discard(setting_in(yaml, "classes")); classes.is_array())
    classes.get_to(model.classes);
  return model;
}

}  // namespace

Result<std::string> choose_model(client::Client& client, const std::string& given) {
  if (!given.empty()) {
    const Status known = client.check_model(given);  // Some roles may not ask.
    return known.ok() || client::is_refusal(known.error()) ? Result(given) : known.error();
  }
  const auto models = reply::list<reply::Model>(client);
  if (!models && client::is_refusal(models.error()))
    return Error{ErrorKind::unsupported, "this role may not list models; name one with --model"};
  if (!models) return models.error();
  if (models->size() == 1) return models->front().name;
  std::string names;
  for (const reply::Model& model : *models) names += " " + model.name;
  return invalid(names.empty() ? "no model is deployed; see hyps deploy"
                               : "several models are deployed; use --model with one of:" + names);
}

Result<std::string> download(client::Client& client, const std::vector<reply::File>& files,
                             const char* name) {
  const auto file = std::ranges::find(files, name, &reply::File::name);
  if (file == files.end()) return std::string();
  return client.download({name, file->bytes, Digest::from_hex(file->digest).value_or(Digest())});
}

Result<bool> is_detector(client::Client& client, const std::string& name) {
  HYPS_TRY(const auto model, reply::ask<reply::ModelDetails>(client, name));
  HYPS_TRY(const std::string yaml, reading_of(model));
  return !setting_in(yaml, "detector").empty();
}

Result<Catalog::Entry> Catalog::fetch(const std::string& name, Entry old) {
  HYPS_TRY(const auto reply, reply::ask<reply::ModelDetails>(client_, name, kQueryTimeout));
  try {
    Entry entry{reply.revision, nullptr, {}, runtime::now().steady};
    if (old.model && old.model->deployment == reply.revision) entry.model = std::move(old.model);
    if (!entry.model && !reply.plan_json.is_null()) {
      HYPS_TRY(DeployedModel model, read_model(client_, reply));
      entry.model = std::make_shared<DeployedModel>(std::move(model));
    }
    if (entry.model && reply.available) return entry;
    const std::string& problem = reply.problem;
    entry.availability =
        Error{ErrorKind::disconnected,
              name + " is not available: " + (problem.empty() ? "no worker is online" : problem)};
    return entry;
  } catch (const Json::exception&) {
    return Error{ErrorKind::corrupt,
                 "the description of " + name + " is malformed; deploy it again"};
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

Result<std::shared_ptr<const DeployedModel>> Catalog::available(const std::string& name,
                                                                Milliseconds max_age) {
  HYPS_TRY(const Entry entry, lookup(name, max_age));
  HYPS_CHECK(entry.availability);
  return entry.model;
}

Result<std::vector<std::shared_ptr<const DeployedModel>>> Catalog::all() {
  std::unique_lock lock(mutex_);
  if (runtime::now().steady >= revisions_expire_) {
    lock.unlock();
    HYPS_TRY(const auto listed, reply::list<reply::Model>(client_, {}, kQueryTimeout));
    lock.lock();
    revisions_.clear();
    for (const reply::Model& model : listed) {
      if (!model.plan.empty()) revisions_[model.name] = model.revision;
    }
    revisions_expire_ = runtime::now().steady + kCacheTime;
    std::erase_if(entries_, [&](const auto& one) { return !revisions_.contains(one.first); });
  }
  std::map<std::string, std::shared_ptr<const DeployedModel>>
      current;  // Null where it may have changed.
  for (const auto& [name, revision] : revisions_) {
    const auto entry = entries_.find(name);
    const bool is_current =
        entry != entries_.end() && !revision.empty() && entry->second.revision == revision;
    current[name] = is_current ? entry->second.model : nullptr;
  }
  lock.unlock();
  std::vector<std::shared_ptr<const DeployedModel>> models;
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

}  // namespace hyps
