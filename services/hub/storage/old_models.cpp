#include "services/hub/storage/old_models.hpp"

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "common/base/json.hpp"
#include "common/base/json_text.hpp"
#include "common/cluster/protocol/file_parts.hpp"
#include "common/cluster/protocol/linked_files.hpp"
#include "common/cluster/protocol/model_origin.hpp"
#include "services/hub/storage/format_1.hpp"
#include "services/hub/storage/keys.hpp"
#include "services/hub/storage/records.hpp"

namespace hyps::hub {
namespace {

using FileList = std::vector<protocol::FileRef>;
using format_1::OldModel;

// `hyps deploy` left a client record for each model under this prefix.
constexpr const char* kDeploymentRecords = "o/deployment/";

FileList files_under(const std::string& prefix, const FileList& files) {
  FileList found;
  for (const protocol::FileRef& file : files) {
    if (file.name.starts_with(prefix)) found.emplace_back(file).name.erase(0, prefix.size());
  }
  return found;
}

FileList without_references(FileList files) {
  std::erase_if(files, [](const auto& file) { return file.name.starts_with("known-"); });
  return files;
}

// Whether an option that the deployment's record has says more than the converted settings do.
bool adds_to_spec(const std::string& key, const nlohmann::json& all, protocol::ModelSpec spec) {
  if (key == "strategy" || key == "pin" || key == "forbid" || key == "tiers")
    return all.contains("workers") || all.contains("plan");
  if (key == "objective") return spec.fast;
  if (key == "quorum") return spec.quorum == 0;
  if (key == "replica_mode") return spec.replicas == 1;
  return key == "windows" || std::ranges::count(rows_of(spec), key, &protocol::SpecRow::key) == 0;
}

class ModelConverter {
 public:
  explicit ModelConverter(store::Store& store) : store_(store) {}

  Status run() {
    for (const char* prefix : {kModels, kSuccessors}) {
      HYPS_TRY(const auto keys, keys_with(prefix));
      for (const std::string& key : keys) {
        const Result<Blob> record = store_.get(key);
        auto old = record ? format_1::read_model(*record) : record.error();
        if (!old && old.error().kind != ErrorKind::corrupt) return old.error();
        if (old && !old->is_converted) models_[key] = std::move(*old);
      }
    }
    for (const auto& [key, old] : models_) {
      HYPS_TRY(protocol::ModelRecord model, convert(old));
      if (!model.files.empty()) model.former_revision = revision_of(old.record.files).hex();
      HYPS_TRY(model.origin, origin_of(old, model.spec));
      batch_.puts.emplace_back(key, encode_model(model));
      batch_.sync = true;
      HYPS_CHECK(store_.write(std::exchange(batch_, {})));
    }
    HYPS_TRY(const auto records, keys_with(kDeploymentRecords));
    for (const std::string& key : records) HYPS_CHECK(store_.write({{}, {key}, {}}));
    return {};
  }

 private:
  Result<std::vector<std::string>> keys_with(const char* prefix) const {
    std::vector<std::string> keys;
    HYPS_CHECK(store_.scan_keys(prefix, [&](std::string_view key) {
      keys.emplace_back(key);
      return true;
    }));
    return keys;
  }

  // A value that is absent or damaged gives the empty text.
  Result<std::string> text_at(const std::string& key) const {
    const Result<Blob> value = store_.get(key);
    if (value) return std::string(value->text());
    const ErrorKind kind = value.error().kind;
    if (kind == ErrorKind::not_found || kind == ErrorKind::corrupt) return std::string();
    return value.error();
  }

  Result<std::string> content_of(const protocol::FileRef& file) const {
    std::string content;
    for (std::uint64_t offset = 0; offset < file.bytes; offset += protocol::kPartBytes) {
      HYPS_TRY(const std::string part, text_at(file_part_key(file.digest, offset)));
      content += part;
    }
    return content;
  }

  protocol::FileRef add_spec_file(const std::string& text) {
    protocol::FileRef file = protocol::spec_file(text);
    for (std::size_t offset = 0; offset < text.size(); offset += protocol::kPartBytes) {
      batch_.puts.emplace_back(file_part_key(file.digest, offset),
                               Blob::of(text.substr(offset, protocol::kPartBytes)));
    }
    batch_.puts.emplace_back(file_key(file.digest), encode_file({file.bytes, true}));
    return file;
  }

  // The copy of a second model must be converted as that model is, or the hub would link it again.
  OldModel second_model(const std::string& then, FileList files) const {
    OldModel second;
    const auto stored = models_.find(model_key(ModelName(then.substr(0, then.find(':')))));
    if (stored != models_.end() && without_references(stored->second.record.files) == files)
      second.settings = stored->second.settings;
    second.record.files = std::move(files);
    return second;
  }

  Result<protocol::ModelRecord> convert(const OldModel& old) {
    protocol::ModelRecord model = old.record;
    model.files.clear();
    protocol::OldFiles texts;
    bool is_whole = true;
    for (const protocol::FileRef& file : old.record.files) {
      if (std::ranges::count(protocol::kOldSettingsFiles, file.name) > 0) {
        HYPS_TRY(std::string text, content_of(file));
        is_whole = is_whole && digest_of(text) == file.digest;
        if (is_whole) texts[file.name] = std::move(text);
      } else if (!protocol::is_linked(file.name)) {
        model.files.push_back(file);
      }
    }
    const auto spec = convert_spec(texts, old.settings);
    if (spec) model.spec = *spec;
    if (old.record.files.empty()) return model;  // It has failed, and lost its files.
    model.files.push_back(spec && is_whole ? add_spec_file(encode_spec(*spec))
                                           : protocol::spec_file("never stored"));
    for (std::size_t i = 0; i < model.spec.then.size(); ++i) {
      const std::string prefix = protocol::linked_prefix(i);
      HYPS_TRY(const protocol::ModelRecord second,
               convert(second_model(model.spec.then[i], files_under(prefix, old.record.files))));
      for (const auto& file : second.files) model.files.emplace_back(file).name.insert(0, prefix);
    }
    return model;
  }

  Result<std::string> origin_of(const OldModel& old, const protocol::ModelSpec& spec) const {
    FileList own = old.record.files;
    std::erase_if(own, [](const auto& file) { return protocol::is_linked(file.name); });
    HYPS_TRY(const std::string text, text_at(kDeploymentRecords + old.record.name.text));
    nlohmann::json record = parse_json_or_discard(text);
    // The record may be about another deployment under this name.
    if (record.is_object() && record["revision"] == revision_of(own).hex()) {
      const nlohmann::json& settings = record["settings"];
      nlohmann::json arguments = nlohmann::json::object();
      if (!spec.windows.empty()) arguments["windows"] = {""};  // The model's YAML has set them.
      for (const auto& entry : settings.items()) {
        if (adds_to_spec(entry.key(), settings, spec)) arguments[entry.key()] = entry.value();
      }
      return dump(nlohmann::json{{"arguments", arguments}, {"fingerprint", record["fingerprint"]}});
    }
    const auto yaml = std::ranges::find(own, "preprocess.yaml", &protocol::FileRef::name);
    if (yaml == own.end()) return std::string();
    HYPS_TRY(const std::string content, content_of(*yaml));
    HYPS_TRY(const auto plain, protocol::convert_spec({{yaml->name, content}}));
    return dump(protocol::ModelOrigin{.former_reading = plain.reading});
  }

  store::Store& store_;
  std::map<std::string, OldModel> models_;  // The key is that of the record.
  store::Batch batch_;                      // It collects the writes of one model.
};

}  // namespace

Status convert_models(store::Store& store) { return ModelConverter(store).run(); }

}  // namespace hyps::hub
