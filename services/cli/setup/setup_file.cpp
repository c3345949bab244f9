#include "services/cli/setup/setup_file.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <yaml-cpp/yaml.h>

#include <list>

#include "common/base/printable.hpp"
#include "common/base/text.hpp"
#include "common/base/yaml/yaml_reader.hpp"
#include "common/base/yaml/yaml_text.hpp"
#include "common/vision/video/address.hpp"
#include "services/cli/setup/secrets.hpp"

namespace hyps::cli {
namespace {

class SetupReader {
 public:
  SetupReader(std::string name, const Records& present)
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

  // With `keys`, only those are allowed, in any letter case and with - or a space for _. Keys that
  // begin with x- then hold anchors, as in a compose file.
  [[nodiscard]] Result<Entries> entries_of(const Entry& parent, const Texts& keys = {}) const {
    Entries entries;
    std::set<std::string> seen;
    std::list<YAML::Node> maps{parent.value};  // Earlier ones override those that they merge.
    for (; !maps.empty(); maps.pop_front()) {
      const YAML::Node& map = maps.front();
      if (!map.IsMap() && !map.IsNull()) {
        return invalid(
            fmt::format("{}: {} needs lines of the form `NAME: VALUE`, with a space after "
                        "the colon and without dashes",
                        parent.place, parent.key));
      }
      std::set<std::string> own;
      for (const auto& pair : map) {
        Entry entry{pair.first.Scalar(), pair.second, place_of(pair.first.Mark())};
        const bool is_list = entry.value.IsSequence() && entry.value.size() > 0;
        if (entry.key == "<<" && (is_list ? entry.value[0] : entry.value).IsMap()) {
          maps.splice(++maps.begin(),
                      is_list ? std::list<YAML::Node>(entry.value.begin(), entry.value.end())
                              : std::list{entry.value});
          continue;
        }
        if (!keys.empty()) {
          if (entry.key.starts_with("x-")) continue;
          entry.key = lower_case(entry.key);
          for (char& c : entry.key) c = c == '-' || c == ' ' ? '_' : c;
          if (std::ranges::count(keys, entry.key) == 0) {
            return invalid(fmt::format("{}: {} has no key '{}'; check the indentation, or use {}",
                                       entry.place, parent.key, entry.key, fmt::join(keys, ", ")));
          }
        }
        if (!own.insert(entry.key).second)
          return invalid(fmt::format("{}: '{}' occurs twice", entry.place, entry.key));
        if (seen.insert(entry.key).second) entries.push_back(entry);
      }
    }
    return entries;
  }

  [[nodiscard]] Result<Entries> settings_in(const Entry& parent, const SettingTable& table) const {
    Texts keys(table.size());
    std::ranges::transform(table, keys.begin(), &Setting::key);
    return entries_of(parent, keys);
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

  Status read_settings(const Entry& entry, const SettingTable& table) const {
    HYPS_TRY(const Entries settings, settings_in(entry, table));
    for (const Entry& setting : settings) {
      HYPS_TRY(const Texts values, texts_in(setting));
      const Status status = set_values(row_of(table, setting.key), values);
      if (!status) return status.error().about(setting.place);
    }
    return {};
  }

  Status read_model(const Entry& entry, Setup::Model& model) const {
    model.place = entry.place;
    model.options.name = model.options.files.model = entry.key;
    HYPS_TRY(const Entries settings, settings_in(entry, settings_of(model.options)));
    for (const Entry& setting : settings) model.keys.insert(setting.key);
    return read_settings(entry, settings_of(model.options));
  }

  Status read_accelerator(const Entry& entry, Setup::Accelerator& accelerator) const {
    auto& [definition, place] = accelerator = {{entry.key, "", ""}, entry.place};
    HYPS_CHECK(read_settings(entry, settings_of(definition)));
    const Status status =
        definition.model.empty() ? invalid(entry.key + " needs a model") : check(definition);
    return status ? status : status.error().about(place);
  }

  // The camera is checked after each step, so that an error names the line that caused it.
  static Status set(Camera& camera, const Entry& entry, const Setting& row, Camera before) {
    const Setting present = row_of(settings_of(before), row.key);
    HYPS_TRY(const std::string text, text_of(entry));
    // An export of 0.5.0 has not escaped its texts.
    const auto value =
        present.texts() == Texts{text} ? text : without_variables(text, present, before);
    Status status =
        value ? row.set((row.is_collection() ? entry.key + "=" : "") + *value) : value.error();
    if (status) status = check(camera);
    return status ? status : invalid(entry.place + ": " + status.error().message);
  }

  Status read_camera(const Entry& entry, Setup::Camera& camera) const {
    Camera present =
        present_.cameras.contains(entry.key) ? present_.cameras.at(entry.key) : Camera();
    Camera& definition = camera.definition = new_camera(entry.key);
    // This stands until the address is read.
    definition.url = present.url.empty() || present.url == video::kMqttAddress ? "/" : present.url;
    definition.asks_for_mjpeg = present.asks_for_mjpeg;
    if (const Status status = check(definition); !status) return status.error().about(entry.place);
    const SettingTable table = settings_of(definition);
    HYPS_TRY(const Entries settings, settings_in(entry, table));
    // Other settings name the shapes, or override a default that the address has set.
    std::vector<const Entry*> ordered;
    for (const Entry& setting : settings) ordered.push_back(&setting);
    std::stable_partition(ordered.begin(), ordered.end(), [](const Entry* one) {
      return one->key == "address" || one->key == "zones" || one->key == "lines" ||
             one->key == "masks";
    });
    camera.places[""] = entry.place;
    for (const Entry* next : ordered) {
      const Entry& setting = *next;
      camera.places[setting.key] = setting.place;
      const Setting& row = row_of(table, setting.key);
      HYPS_TRY(const Entries values, row.is_collection() ? entries_of(setting) : Entries{setting});
      for (const Entry& value : values) {
        // A zone without area, from 0.4.0, is accepted only while it stays unchanged.
        if (row.key == "zones") definition.zones.insert(present.zones.extract(value.key));
        HYPS_CHECK(set(definition, value, row, present));
      }
    }
    if (camera.places.contains("address")) return {};
    return invalid(fmt::format("{}: {} needs an address", entry.place, entry.key));
  }

  const std::string name_;
  const Records& present_;
};

// Every reader of YAML gives the result the setting's own type.
std::string yaml_value(const Setting& row, const std::string& text) {
  const bool is_text = row.holds<std::string, Texts, std::set<std::string>>() ||
                       text.find_first_not_of("0123456789.") != std::string::npos;
  return is_text && !row.holds<bool, int, double, tracking::Thresholds>() ? yaml_text(text) : text;
}

// One entry of a mapping, whose own entries are the `lines`.
std::string mapping(const std::string& key, const std::string& lines) {
  std::string text = yaml_text(key) + (lines.empty() ? ": {}\n" : ":\n");
  for (const std::string& line : split(lines, '\n')) {
    if (!line.empty()) text += "  " + line + "\n";
  }
  return text;
}

std::string camera_lines(Camera camera, const Records& records) {
  Camera usual = new_camera(camera.name);
  usual.motion = !camera.motion;  // Its default depends on the model, so it is always written.
  if (camera.url == video::kMqttAddress) usual.confirm = 1;
  if (!camera.webhook.empty()) usual.notifications.picture.clear();  // It is always written too.
  const SettingTexts defaults = texts_of(settings_of(usual));
  std::string lines;
  for (const Setting& row : settings_of(camera)) {
    if (row.texts() == defaults.at(row.key)) continue;
    if (row.is_collection()) {
      std::string members;
      for (const std::string& text : row.texts()) {
        const std::size_t equals = text.find('=');
        members += fmt::format("{}: {}\n", yaml_text(text.substr(0, equals)),
                               yaml_value(row, text.substr(equals + 1)));
      }
      lines += mapping(row.key, members);
      continue;
    }
    const std::string text = with_variables(row, row.texts()[0], camera.name, records.cameras);
    lines += row.key + ": " + yaml_value(row, text);
    if (row.key == "address" && text.starts_with('$'))
      lines += "  # " + printable(video::redacted(camera.url));
    lines += "\n";
  }
  return lines;
}

std::string model_lines(Deployed model) {
  const SettingTexts given = given_settings(model.options);
  std::string lines;
  for (const Setting& row : settings_of(model.options)) {
    const std::string& key = row.key;
    const auto values = given.find(key);
    if (values == given.end()) continue;
    Texts written;
    for (const std::string& text : values->second) {
      const bool needs_quotes =
          values->second.size() > 1 && text.find_first_of(",[]{}?") != std::string::npos;
      written.push_back(needs_quotes ? yaml_quoted(text) : yaml_value(row, text));
    }
    lines += written.size() == 1 ? fmt::format("{}: {}", key, written.front())
                                 : fmt::format("{}: [{}]", key, fmt::join(written, ", "));
    if (key == "file" && model.origin.fingerprint.empty()) {
      lines += "  # A guess; the file and further options were not recorded.";
    } else if (std::error_code ignored; key == "file" && values->second.front().starts_with('/') &&
                                        !std::filesystem::exists(values->second.front(), ignored)) {
      lines += "  # This machine has no such file.";
    }
    lines += "\n";
  }
  return lines;
}

std::string accelerator_lines(protocol::Accelerator accelerator) {
  std::string lines;
  for (const Setting& row : settings_of(accelerator)) {
    if (!row.texts()[0].empty()) lines += row.key + ": " + yaml_value(row, row.texts()[0]) + "\n";
  }
  return lines;
}

}  // namespace

Result<Setup> parse_setup(const std::string& text, const std::string& name,
                          const Records& present) {
  const SetupReader reader(name, present);
  try {
    const std::vector<YAML::Node> documents = parse_yaml_documents(text);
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

std::string setup_text(const std::map<std::string, Deployed>& models, const Records& records) {
  std::string deployed;
  for (const auto& [name, model] : models) deployed += mapping(name, model_lines(model));
  std::string text = mapping("models", deployed);
  if (models.contains(records.default_detector)) {
    text += "detector: " + yaml_text(records.default_detector) + "\n";
  }
  std::string servers;
  for (const auto& [name, one] : records.accelerators)
    servers += mapping(name, accelerator_lines(one));
  if (!servers.empty()) text += mapping("accelerators", servers);
  std::string cameras;
  for (const auto& [name, camera] : records.cameras)
    cameras += mapping(name, camera_lines(camera, records));
  return text + mapping("cameras", cameras);
}

}  // namespace hyps::cli
