// The YAML file of `hyps export` and `hyps apply` (docs/operate.md).
#pragma once

#include "services/cli/cluster/accelerators.hpp"
#include "services/cli/cluster/deployed.hpp"

namespace hyps::cli {

// Each part knows where it stands, as in "home.yaml, line 7".
struct Setup {
  struct Model {
    DeployOptions options;
    std::set<std::string> keys;  // Those that the file has.
    std::string place;
  };
  struct Camera {
    hyps::Camera definition;
    std::map<std::string, std::string> places;  // By the keys that it has; "" is its own.
  };
  struct Accelerator {
    protocol::Accelerator definition;
    std::string place;
  };
  std::vector<Model> models;
  std::vector<Accelerator> accelerators;
  std::vector<Camera> cameras;
  std::string detector;
  std::string detector_place;
};

// `name` is for errors. Secrets that the environment lacks come from the `present` cameras.
Result<Setup> parse_setup(const std::string& text, const std::string& name, const Records& present);

std::string setup_text(const std::map<std::string, Deployed>& models, const Records& records);

}  // namespace hyps::cli
