#include "services/cli/setup/setup_file.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <yaml-cpp/yaml.h>

#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/vision/video/address.hpp"
#include "services/cli/setup/secrets.hpp"

namespace hyps::cli {
namespace {

class SetupReader {
 public:
  SetupReader(std::string name, const gateway::Records& present)
      : name_(std::move(name)), present_(present) {}

  [[nodiscard]] std::string place_of(const YAML::Mark& mark) const {
    return fmt::format("{}, line {}", name_, std::max(mark.line, 0) + 1);
  }

  [[nodiscard]] Result<Setup> read(const YAML::Node& root) const {
    Setup setup;
    HYPS_TRY(const Entries sections, entries_of({"the file", root, place_of(root.Mark())},
                                                {"models", "cameras", "detector", "accelerators"}));
    for (const Entry& section : sections) {
      if (section.key == "detector") {
        HYPS_TRY(setup.detector, text_of(section));
        setup.detector_place = section.place;
        continue;
      }
      HYPS_TRY(const Entries entries, entries_of(section));
      for (const Entry& entry : entries) {
        if (section.key == "accelerators") {
          HYPS_CHECK(read_accelerator(entry, setup.accelerators.emplace_back()));
          continue;
        }
        HYPS_CHECK(section.key == "models" ? read_model(entry, setup.models.emplace_back())
                                           : read_camera(entry, setup.cameras.emplace_back()));
      }
    }
    return setup;
  }

 private:
  struct Entry {
    std::string key;
    YAML::Node value;
    std::string place;
  };
  using Entries = std::vector<Entry>;
  using Texts = std::vector<std::string>;

  // With `keys`, only those are allowed, in any letter case and with - or a space for _.
  [[nodiscard]] Result<Entries> entries_of(const Entry& parent, const Texts& keys = {}) const {
    if (parent.value.IsNull()) return Entries();
    if (!parent.value.IsMap()) {
      return invalid(
          fmt::format("{}: {} needs lines of the form `NAME: VALUE`, with a space after "
                      "the colon and without dashes",
                      parent.place, parent.key));
    }
    Entries entries;
    for (const auto& pair : parent.value) {
      Entry entry{pair.first.Scalar(), pair.second, place_of(pair.first.Mark())};
      if (!keys.empty()) {
        entry.key = lower_case(entry.key);
        std::ranges::replace_if(
            entry.key, [](char c) { return c == '-' || c == ' '; }, '_');
        if (std::ranges::count(keys, entry.key) == 0) {
          return invalid(fmt::format("{}: {} has no key '{}'; check the indentation, or use {}",
                                     entry.place, parent.key, entry.key, fmt::join(keys, ", ")));
        }
      }
      if (std::ranges::count(entries, entry.key, &Entry::key) > 0) {
        return invalid(fmt::format("{}: '{}' occurs twice", entry.place, entry.key));
      }
      entries.push_back(std::move(entry));
    }
    return entries;
  }

  // A value, a list of values, or a list of such lists.
  static Result<Texts> texts_in(const Entry& entry) {
    Texts texts;
    const auto add = [&](const YAML::Node& node) {
      if (node.IsScalar()) texts.push_back(node.Scalar());
      return node.IsScalar();
    };
    const auto add_item = [&](const YAML::Node& item) {
      return item.IsSequence() ? std::all_of(item.begin(), item.end(), add) : add(item);
    };
    const YAML::Node& value = entry.value;
    if (value.IsSequence() ? std::all_of(value.begin(), value.end(), add_item) : add(value)) {
      return texts;
    }
    return invalid(fmt::format("{}: {} needs a value or a list", entry.place, entry.key));
  }

  static Result<std::string> text_of(const Entry& entry) {
    HYPS_TRY(const Texts texts, texts_in(entry));
    return fmt::format("{}", fmt::join(texts, ","));
  }

  Status read_model(const Entry& entry, Setup::Model& model) const {
    model.place = entry.place;
    model.options.name = model.options.files.model = entry.key;
    HYPS_TRY(const Entries settings, entries_of(entry, model_keys()));
    for (const Entry& setting : settings) {
      HYPS_TRY(const Texts values, texts_in(setting));
      const Status status = set_option(model.options, setting.key, values);
      if (!status) return status.error().about(setting.place);
    }
    return {};
  }

  Status read_accelerator(const Entry& entry, Setup::Accelerator& accelerator) const {
    HYPS_TRY(const Entries settings, entries_of(entry, {"address", "model", "known"}));
    std::map<std::string, std::string> texts;
    for (const Entry& setting : settings) {
      HYPS_TRY(texts[setting.key], text_of(setting));
    }
    if (texts["model"].empty()) return invalid(entry.place + ": " + entry.key + " needs a model");
    if (!texts["known"].empty()) texts["known"] = std::filesystem::absolute(texts["known"]);
    accelerator = {{entry.key, texts["address"], texts["model"], texts["known"]}, entry.place};
    const Status status = check(accelerator.definition);
    return status ? status : status.error().about(entry.place);
  }

  // The camera is checked after each step, so that an error names the line that caused it.
  static Status set(gateway::Camera& camera, const Entry& entry, const std::string& key,
                    const std::string& prefix, const Secrets& secrets) {
    HYPS_TRY(const std::string text, text_of(entry));
    const auto expanded = with_secrets(text, secrets);
    Status status = expanded ? set_setting(camera, key, prefix + *expanded) : expanded.error();
    if (status) status = check(camera);
    return status ? status : invalid(entry.place + ": " + status.error().message);
  }

  Status read_camera(const Entry& entry, Setup::Camera& camera) const {
    gateway::Camera& definition = camera.definition = new_camera(entry.key);
    definition.url = "/";  // It stands in until the address is read.
    if (const Status status = check(definition); !status) return status.error().about(entry.place);
    Secrets secrets;
    if (const auto known = present_.cameras.find(entry.key); known != present_.cameras.end()) {
      SettingTexts texts = texts_of(known->second);
      secrets = hide_secrets(entry.key, texts);
      definition.url = known->second.url;
      definition.asks_for_mjpeg = known->second.asks_for_mjpeg;
    }
    Texts keys;
    for (const CameraSetting& setting : camera_settings()) keys.emplace_back(setting.key);
    HYPS_TRY(const Entries settings, entries_of(entry, keys));
    camera.places[""] = entry.place;
    for (const Entry& setting : settings) {
      camera.places[setting.key] = setting.place;
      const auto index = std::ranges::find(keys, setting.key) - keys.begin();
      if (!camera_settings().at(static_cast<std::size_t>(index)).is_collection) {
        HYPS_CHECK(set(definition, setting, setting.key, "", secrets));
        continue;
      }
      HYPS_TRY(const Entries members, entries_of(setting));
      for (const Entry& member : members) {
        HYPS_CHECK(set(definition, member, setting.key, member.key + "=", secrets));
      }
    }
    if (camera.places.contains("address")) return {};
    return invalid(fmt::format("{}: {} needs an address", entry.place, entry.key));
  }

  const std::string name_;
  const gateway::Records& present_;
};

void write_camera(const gateway::Camera& camera, YAML::Emitter& out) {
  SettingTexts texts = texts_of(camera);
  hide_secrets(camera.name, texts);
  SettingTexts usual = texts_of(new_camera(camera.name));
  usual.erase("motion");  // Its default depends on the model.
  out << YAML::Key << camera.name << YAML::Value << YAML::BeginMap;
  for (const CameraSetting& setting : camera_settings()) {
    const std::string key = setting.key;
    if (!setting.is_collection) {
      if (texts[key] == usual[key]) continue;
      out << YAML::Key << key << YAML::Value << texts[key];
      if (key == "address" && texts[key].starts_with('$')) {
        out << YAML::Comment(video::redacted(camera.url));
      }
      continue;
    }
    SettingTexts members;
    for (const auto& [name, text] : texts) {
      if (name.starts_with(key + ".")) members[name.substr(key.size() + 1)] = text;
    }
    if (!members.empty()) out << YAML::Key << key << YAML::Value << members;
  }
  out << YAML::EndMap;
}

void write_model(const std::string& name, const Deployed& model, YAML::Emitter& out) {
  out << YAML::Key << name << YAML::Value << YAML::BeginMap;
  for (const std::string& key : model_keys()) {
    const auto values = model.settings.find(key);
    if (values == model.settings.end()) continue;
    out << YAML::Key << key << YAML::Value;
    if (values->second.size() == 1) {
      out << values->second.front();
    } else {
      out << YAML::Flow << values->second;
    }
    if (key == "file" && model.fingerprint.empty()) {
      out << YAML::Comment("A guess; the file and further options were not recorded.");
    } else if (std::error_code ignored; key == "file" && values->second.front().starts_with('/') &&
                                        !std::filesystem::exists(values->second.front(), ignored)) {
      out << YAML::Comment("This machine has no such file.");
    }
  }
  out << YAML::EndMap;
}

}  // namespace

Result<Setup> parse_setup(const std::string& text, const std::string& name,
                          const gateway::Records& present) {
  const SetupReader reader(name, present);
  try {
    const std::vector<YAML::Node> documents = YAML::LoadAll(text);
    if (documents.empty() || documents[0].IsNull()) {
      return invalid(name + " is empty; `hyps export` prints an example");
    }
    if (documents.size() > 1 && !documents[1].IsNull()) {
      return invalid(reader.place_of(documents[1].Mark()) +
                     ": a second document begins; remove ---");
    }
    return reader.read(documents[0]);
  } catch (const YAML::Exception& error) {
    return invalid(fmt::format("{}: {}; indent with spaces, and quote values that have : or #",
                               reader.place_of(error.mark), error.msg));
  }
}

std::string setup_text(const std::map<std::string, Deployed>& models,
                       const Accelerators& accelerators, const gateway::Records& records) {
  YAML::Emitter out;
  out << YAML::BeginMap << YAML::Key << "models" << YAML::Value << YAML::BeginMap;
  for (const auto& [name, model] : models) write_model(name, model, out);
  out << YAML::EndMap;
  if (models.contains(records.default_detector)) {
    out << YAML::Key << "detector" << YAML::Value << records.default_detector;
  }
  std::map<std::string, SettingTexts> servers;
  for (const auto& [name, one] : accelerators) {
    servers[name] = {{"address", one.address}, {"model", one.model}};
    if (!one.known.empty()) servers[name]["known"] = one.known;
  }
  if (!servers.empty()) out << YAML::Key << "accelerators" << YAML::Value << servers;
  out << YAML::Key << "cameras" << YAML::Value << YAML::BeginMap;
  for (const auto& [name, camera] : records.cameras) write_camera(camera, out);
  out << YAML::EndMap << YAML::EndMap;
  return std::string(out.c_str()) + "\n";
}

}  // namespace hyps::cli
