#include "services/cli/setup/changes.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/vision/video/address.hpp"
#include "services/cli/cluster/choose_gateway.hpp"
#include "services/cli/models/networks.hpp"
#include "services/cli/setup/camera_settings.hpp"
#include "services/gateway/cameras/recheck_job.hpp"

namespace hyps::cli {
namespace {

std::vector<std::string> second_models_in(const ModelSettings& settings) {
  std::vector<std::string> names;
  if (!settings.contains("then")) return names;
  for (const std::string& then : settings.at("then")) {
    names.push_back(bundle::parse_then(then, 0).model);
  }
  return names;
}

// Each model follows its second models. Those that are part of a cycle are left out.
std::vector<std::string> in_order_of_use(std::map<std::string, ModelSettings> models) {
  std::vector<std::string> names;
  const auto is_free = [&](const auto& model) {
    return std::ranges::none_of(second_models_in(model.second),
                                [&](const std::string& name) { return models.contains(name); });
  };
  for (auto next = models.begin();
       (next = std::ranges::find_if(models, is_free)) != models.end();) {
    names.push_back(models.extract(next).key());
  }
  return names;
}

// Without the files, or without a record of them, only the options can be compared.
bool is_deployed_as(const Deployed& deployed, const DeployOptions& options) {
  ModelSettings wanted = settings_of(options);
  if (deployed.fingerprint.empty()) {
    const std::filesystem::path file = options.files.model;
    if (file.stem() == options.name || file == options.name)
      wanted["file"] = deployed.settings.at("file");
    return wanted == deployed.settings;
  }
  return std::filesystem::exists(options.files.model)
             ? fingerprint_of(options) == deployed.fingerprint
             : wanted == deployed.settings;
}

class ChangePlanner {
 public:
  ChangePlanner(const Cli& cli, Client& client, const gateway::Records& records,
                std::map<std::string, Deployed> deployed)
      : cli_(cli), client_(client), records_(records), deployed_(std::move(deployed)) {}

  Result<std::vector<Change>> plan(const Setup& setup, bool prunes) {
    std::map<std::string, ModelSettings> wanted;
    for (const Setup::Model& model : setup.models) {
      wanted[model.options.name] = settings_of(model.options);
      available_.insert(model.options.name);
    }
    for (const auto& [name, model] : deployed_) {
      if (!prunes) available_.insert(name);
    }
    const std::vector<std::string> order = in_order_of_use(wanted);
    for (const Setup::Model& model : setup.models) {
      if (std::ranges::count(order, model.options.name) > 0) continue;
      return invalid(model.place + ": its second models use each other; remove one `then`");
    }
    for (const std::string& name : order) {
      const auto model =
          std::ranges::find(setup.models, name, [](const auto& one) { return one.options.name; });
      if (const Status status = plan_model(model->options, model->place); !status) {
        return status.error().about(model->place);
      }
    }
    HYPS_CHECK(plan_detector(setup));
    for (const Setup::Camera& camera : setup.cameras) HYPS_CHECK(plan_camera(camera));
    HYPS_CHECK(plan_accelerators(setup));
    plan_removals(setup, wanted);
    return std::move(changes_);
  }

 private:
  [[nodiscard]] Status check_available(const std::string& model) const {
    if (available_.contains(model)) return {};
    return invalid(fmt::format("there is no model '{}'; add it under `models`", model));
  }

  Status plan_model(const DeployOptions& options, const std::string& place) {
    for (const std::string& second : second_models_in(settings_of(options))) {
      HYPS_CHECK(check_available(second));
    }
    const auto present = deployed_.find(options.name);
    const bool exists = present != deployed_.end();
    if (exists && is_deployed_as(present->second, options)) return {};
    HYPS_TRY(const Model model, check_deployment(client_, options));
    gateway::Model& facts = facts_[options.name];
    facts.name = options.name;
    facts.labels = model.reader.labels;
    facts.layout = model.reader.detector ? "detector" : "";
    changes_.push_back({(exists ? "replace the model " : "deploy the model ") + options.name,
                        [&cli = cli_, options, place]() -> Status {
                          const auto deployed = deploy(cli, options);
                          return deployed ? Status() : deployed.error().about(place);
                        }});
    return {};
  }

  // A model that stays but has no plan yet is unknown.
  const gateway::Model* facts_of(const std::string& name) {
    if (!facts_.contains(name)) {
      const auto model = gateway::Catalog(client_).available(name);
      if (!model) return nullptr;
      facts_[name] = **model;
    }
    return &facts_[name];
  }

  Status plan_detector(const Setup& setup) {
    if (setup.detector.empty()) return {};
    if (const Status status = check_available(setup.detector); !status) {
      return status.error().about(setup.detector_place);
    }
    const gateway::Model* facts = facts_of(setup.detector);
    if (facts != nullptr && facts->layout.empty()) {
      return invalid(setup.detector_place + ": " + setup.detector + " is not a detector");
    }
    if (setup.detector == records_.default_detector) return {};
    changes_.push_back({"make " + setup.detector + " the default detector",
                        put(gateway::kDefaultDetectorRecord, dump(setup.detector))});
    return {};
  }

  Status complete(gateway::Camera& camera, const Setup::Camera& source) {
    const auto at = [&](const char* key, const Status& status) -> Status {
      if (status) return {};
      return status.error().about(source.places.at(source.places.contains(key) ? key : ""));
    };
    if (camera.model.empty() && available_.size() == 1) camera.model = *available_.begin();
    if (camera.model.empty()) return at("", invalid(camera.name + " needs a model"));
    HYPS_CHECK(at("model", check_available(camera.model)));
    const gateway::Model* model = facts_of(camera.model);
    if (model != nullptr) HYPS_CHECK(at("only", tracking::check_only(camera, model->labels)));
    if (!camera.recheck.empty()) {
      HYPS_CHECK(at("recheck", check_available(camera.recheck)));
      if (const gateway::Model* large = facts_of(camera.recheck);
          model != nullptr && large != nullptr) {
        const auto labels = gateway::labels_for_recheck(*model, *large);
        if (!labels) return at("recheck", labels.error());
      }
    }
    if (!source.places.contains("motion")) {
      HYPS_TRY(camera.motion, model != nullptr ? Result<bool>(!model->layout.empty())
                                               : gateway::is_detector(client_, camera.model));
    }
    const auto present = records_.cameras.find(camera.name);
    // Someone may have turned it off since the file was written.
    if (present != records_.cameras.end() && !source.places.contains("enabled")) {
      camera.is_enabled = present->second.is_enabled;
    }
    if (present == records_.cameras.end() || present->second.url != camera.url) {
      return at("address", choose_gateway(cli_, camera));
    }
    if (video::is_local(camera.url) && camera.gateway.empty()) {
      camera.gateway = present->second.gateway;
    }
    return {};
  }

  Status plan_camera(const Setup::Camera& source) {
    gateway::Camera camera = source.definition;
    HYPS_CHECK(complete(camera, source));
    std::string summary = "add the camera " + camera.name;
    if (const auto present = records_.cameras.find(camera.name);
        present != records_.cameras.end()) {
      const auto keys = differences(texts_of(present->second), texts_of(camera));
      if (keys.empty()) return {};
      summary = fmt::format("change the camera {}: {}", camera.name, fmt::join(keys, ", "));
    }
    camera.revision = random_name();
    if (const Status status = check(camera); !status)
      return status.error().about(source.places.at(""));
    changes_.push_back({summary, put(gateway::kCameraRecords + camera.name, dump(camera))});
    return {};
  }

  Status plan_accelerators(const Setup& setup) {
    HYPS_TRY(Accelerators surplus, fetch_accelerators(client_));
    for (const auto& [wanted, place] : setup.accelerators) {
      const auto present = surplus.extract(wanted.name);
      Status status = check_available(wanted.model);
      if (status && present && present.mapped() == wanted) continue;
      const auto image = status ? check_accelerator(client_, wanted) : status.error();
      if (!image) return image.error().about(place);
      changes_.push_back(
          {(present ? "change the accelerator " : "add the accelerator ") + wanted.name,
           [&client = client_, one = wanted, jpeg = *image] {
             return put_accelerator(client, one, jpeg);
           }});
    }
    for (const auto& [name, accelerator] : surplus) {
      changes_.push_back({"remove the accelerator " + name,
                          put(std::string(protocol::kAcceleratorRecords) + name, ""), true});
    }
    return {};
  }

  void plan_removals(const Setup& setup, const std::map<std::string, ModelSettings>& wanted) {
    for (const auto& entry : records_.cameras) {
      const auto is_it = [&](const auto& one) { return one.definition.name == entry.first; };
      if (std::ranges::any_of(setup.cameras, is_it)) continue;
      changes_.push_back({"remove the camera " + entry.first,
                          put(gateway::kCameraRecords + entry.first, ""), true});
    }
    std::map<std::string, ModelSettings> surplus;
    for (const auto& [name, model] : deployed_) {
      if (!wanted.contains(name)) surplus[name] = model.settings;
    }
    std::vector<std::string> names = in_order_of_use(surplus);
    std::ranges::reverse(names);
    for (const std::string& name : names) {
      changes_.push_back({"remove the model " + name,
                          [&client = client_, name] { return remove_model(client, name, true); },
                          true});
    }
  }

  [[nodiscard]] std::function<Status()> put(std::string key, std::string value) const {
    return [&client = client_,
            record = protocol::PutRecord{0, std::move(key), std::move(value)}]() -> Status {
      HYPS_CHECK(client.request(record));
      return {};
    };
  }

  const Cli& cli_;
  Client& client_;
  const gateway::Records& records_;
  const std::map<std::string, Deployed> deployed_;
  std::set<std::string> available_;  // The models that exist afterwards.
  std::map<std::string, gateway::Model> facts_;
  std::vector<Change> changes_;
};

}  // namespace

Result<std::vector<Change>> plan_changes(const Cli& cli, Client& client, const Setup& setup,
                                         const gateway::Records& records, bool prunes) {
  HYPS_TRY(auto deployed, deployed_models(client));
  return ChangePlanner(cli, client, records, std::move(deployed)).plan(setup, prunes);
}

}  // namespace hyps::cli
