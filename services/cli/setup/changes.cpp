#include "services/cli/setup/changes.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/api/admin/recheck_job.hpp"
#include "common/vision/video/address.hpp"

namespace hyps::cli {
namespace {

// Each model follows its second models. Those that are part of a cycle are left out.
std::vector<std::string> in_order_of_use(std::map<std::string, PipelineOptions> models) {
  std::vector<std::string> names;
  const auto is_free = [&](const auto& model) {
    return std::ranges::none_of(model.second.crops(),
                                [&](const auto& crops) { return models.contains(crops.model); });
  };
  for (auto next = models.begin();
       (next = std::ranges::find_if(models, is_free)) != models.end();) {
    names.push_back(models.extract(next).key());
  }
  return names;
}

class ChangePlanner {
 public:
  ChangePlanner(const Cli& cli, Client& client, const Records& records,
                std::map<std::string, Deployed> deployed)
      : cli_(cli), client_(client), records_(records), deployed_(std::move(deployed)) {}

  Result<std::vector<Change>> plan(const Setup& setup, bool prunes) {
    std::map<std::string, PipelineOptions> wanted;
    for (const Setup::Model& model : setup.models) {
      wanted[model.options.name] = model.options.pipeline;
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
      if (const Status status = plan_model(*model); !status) {
        return status.error().about(model->place);
      }
    }
    HYPS_CHECK(plan_detector(setup));
    for (const Setup::Camera& camera : setup.cameras) HYPS_CHECK(plan_camera(camera));
    HYPS_CHECK(plan_accelerators(setup));
    for (const auto& [key, text] : records_.texts) written_.insert(key);
    if (written_.size() > std::max(kMaxRecords, records_.texts.size())) {
      return Error{
          ErrorKind::overloaded,
          fmt::format("this needs {} records, and the hub holds at most {}; use fewer cameras",
                      written_.size(), kMaxRecords)};
    }
    plan_removals(setup, wanted);
    for (const std::string& name : unready_) {
      changes_.push_back(
          {"get the model " + name + " ready", [&client = client_, name]() -> Status {
             HYPS_CHECK(wait_until_ready(client, name, kUntilKnown, 0));
             return {};
           }});
    }
    return std::move(changes_);
  }

 private:
  [[nodiscard]] Status check_available(const std::string& model) const {
    if (available_.contains(model)) return {};
    return invalid(fmt::format("there is no model '{}'; add it under `models`", model));
  }

  Status plan_model(const Setup::Model& source) {
    const DeployOptions& options = source.options;
    for (const auto& crops : options.pipeline.crops()) HYPS_CHECK(check_available(crops.model));
    const auto present = deployed_.find(options.name);
    const bool exists = present != deployed_.end();
    if (exists) {
      const reply::Model& actual = present->second.model;
      HYPS_TRY(const bool matches, present->second.matches(options, source.keys));
      if (matches && actual.state == protocol::ModelState::waiting)
        unready_.push_back(options.name);
      if (matches && (actual.state != protocol::ModelState::failed || !actual.replaces.empty()))
        return {};
    }
    written_.insert(kDefaultDetectorRecord);
    HYPS_TRY(const Model model, check_deployment(cli_, options));
    DeployedModel& facts = facts_[options.name];
    facts.name = options.name;
    facts.labels = model.reader.labels;
    facts.refuses_images = !model.preprocess.is_known;
    facts.layout = model.reader.detector ? "detector" : "";
    changes_.push_back({(exists ? "replace the model " : "deploy the model ") + options.name,
                        [&cli = cli_, options, place = source.place]() -> Status {
                          const auto deployed = deploy(cli, options);
                          return deployed ? Status() : deployed.error().about(place);
                        }});
    return {};
  }

  // A model that stays but has no plan yet is unknown.
  const DeployedModel* facts_of(const std::string& name) {
    if (!facts_.contains(name)) {
      const auto model = Catalog(client_).available(name);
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
    const DeployedModel* facts = facts_of(setup.detector);
    if (facts != nullptr && facts->layout.empty()) {
      return invalid(setup.detector_place + ": " + setup.detector + " is not a detector");
    }
    if (setup.detector == records_.default_detector) return {};
    changes_.push_back({"make " + setup.detector + " the default detector",
                        put(kDefaultDetectorRecord, dump(setup.detector))});
    return {};
  }

  Status complete(Camera& camera, const Setup::Camera& source) {
    const auto at = [&](const char* key, const Status& status) -> Status {
      if (status) return {};
      return status.error().about(source.places.at(source.places.contains(key) ? key : ""));
    };
    if (camera.model.empty() && available_.size() == 1) camera.model = *available_.begin();
    if (camera.model.empty()) return at("", invalid(camera.name + " needs a model"));
    HYPS_CHECK(at("model", check_available(camera.model)));
    const DeployedModel* model = facts_of(camera.model);
    if (model != nullptr) HYPS_CHECK(at("model", check_accepts_images(*model)));
    if (model != nullptr) HYPS_CHECK(at("only", tracking::check_only(camera, model->labels)));
    if (!camera.recheck.empty()) {
      HYPS_CHECK(at("recheck", check_available(camera.recheck)));
      if (const DeployedModel* large = facts_of(camera.recheck);
          model != nullptr && large != nullptr) {
        const auto labels = labels_for_recheck(*model, *large);
        if (!labels) return at("recheck", labels.error());
      }
    }
    if (!source.places.contains("motion")) {
      HYPS_TRY(camera.motion, model != nullptr ? Result<bool>(!model->layout.empty())
                                               : is_detector(client_, camera.model));
    }
    const auto present = records_.cameras.find(camera.name);
    // Someone may have turned it off since the file was written.
    if (present != records_.cameras.end() && !source.places.contains("enabled")) {
      camera.is_enabled = present->second.is_enabled;
    }
    if (present != records_.cameras.end()) {
      keep_certificate(present->second, camera);
      // An export of 0.7.0 leaves out a full picture.
      if (!source.places.contains("webhook_picture") && !camera.webhook.empty() &&
          camera.webhook == present->second.webhook)
        camera.notifications.picture = present->second.notifications.picture;
    }
    if (present == records_.cameras.end() || present->second.url != camera.url) {
      return at("address", camera_admin(cli_, client_).choose_gateway(camera));
    }
    if (video::is_local(camera.url) && camera.gateway.empty()) {
      camera.gateway = present->second.gateway;
    }
    return {};
  }

  Status plan_camera(const Setup::Camera& source) {
    Camera camera = source.definition;
    HYPS_CHECK(complete(camera, source));
    const bool exists = records_.cameras.contains(camera.name);
    const Camera before = exists ? records_.cameras.at(camera.name) : Camera();
    const auto keys = differences(before, camera);
    if (keys.empty()) return {};
    const auto patch = patch_for(before, camera);
    if (!patch) return patch.error().about(source.places.at(""));
    const bool is_damaged = !exists && records_.texts.contains(patch->key);
    written_.insert(patch->key);
    changes_.push_back(
        {exists ? fmt::format("change the camera {}: {}", camera.name, fmt::join(keys, ", "))
                : "add the camera " + camera.name,
         is_damaged ? put(patch->key, dump(patch->changes))
                    : std::bind_front(patch_record, std::ref(client_), *patch)});
    return {};
  }

  Status plan_accelerators(const Setup& setup) {
    auto surplus = records_.accelerators;
    for (const auto& [wanted, place] : setup.accelerators) {
      const auto present = surplus.extract(wanted.name);
      Status status = check_available(wanted.model);
      if (status && present && present.mapped() == wanted) continue;
      const auto image = status ? check_accelerator(client_, wanted) : status.error();
      if (!image) return image.error().about(place);
      changes_.push_back(
          {(present ? "change the accelerator " : "add the accelerator ") + wanted.name,
           std::bind_front(put_accelerator, std::ref(client_),
                           present ? present.mapped() : protocol::Accelerator(), wanted, *image)});
      written_.insert(std::string(protocol::kAcceleratorRecords) + wanted.name);
    }
    for (const auto& [name, accelerator] : surplus) {
      changes_.push_back({"remove the accelerator " + name,
                          std::bind_front(remove_accelerator, std::ref(client_), name), true});
    }
    return {};
  }

  void plan_removals(const Setup& setup, const std::map<std::string, PipelineOptions>& wanted) {
    for (const auto& entry : records_.cameras) {
      const auto is_it = [&](const auto& one) { return one.definition.name == entry.first; };
      if (std::ranges::any_of(setup.cameras, is_it)) continue;
      changes_.push_back(
          {"remove the camera " + entry.first, put(kCameraRecords + entry.first, ""), true});
    }
    std::map<std::string, PipelineOptions> surplus;
    for (const auto& [name, model] : deployed_) {
      if (!wanted.contains(name)) surplus[name] = model.options.pipeline;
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
    return std::bind_front(put_record, std::ref(client_), std::move(key), std::move(value));
  }

  const Cli& cli_;
  Client& client_;
  const Records& records_;
  const std::map<std::string, Deployed> deployed_;
  std::set<std::string> available_;  // The models that exist afterwards.
  std::map<std::string, DeployedModel> facts_;
  std::set<std::string> written_;  // The keys of records.
  Texts unready_;                  // These models stay, but do not work yet.
  std::vector<Change> changes_;
};

}  // namespace

Result<std::vector<Change>> plan_changes(const Cli& cli, Client& client, const Setup& setup,
                                         const Records& records, bool prunes) {
  HYPS_TRY(auto deployed, deployed_models(client));
  return ChangePlanner(cli, client, records, std::move(deployed)).plan(setup, prunes);
}

}  // namespace hyps::cli
