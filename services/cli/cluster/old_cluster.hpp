// Clusters that are upgraded machine by machine, as long as a part of them runs 0.1.0.
#pragma once

#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/models/model_files.hpp"

namespace hyps::cli {

// As a model is read that nobody asked anything new of: what 0.1.0 made of its files.
Model as_of_0_1_0(Model model);

// The model's settings for its manager, without `jpeg`, which travels in the model's options.
std::string uploaded_reading(Model model);

// What the hub and the workers can do. A deployment reads it once.
struct Peers {
  reply::ClusterStatus hub;
  std::vector<reply::Worker> workers;

  static Result<Peers> of(Client& client);
  [[nodiscard]] bool take_large_models() const;
  // Errors: unsupported, if the hub is too old for this durability.
  [[nodiscard]] Status check_durability(const std::string& durability) const;
  // Errors: unsupported, if the hub or all safe workers are too old for windows and crops.
  [[nodiscard]] Status check_regions() const;
  // Leaves out the new defaults that the hub or a safe worker does not know, and says so.
  Status limit(Model& model) const;
};

}  // namespace hyps::cli
