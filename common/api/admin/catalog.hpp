// The hub's models, cached for a second by default. Thread-safe.
#pragma once

#include <memory>
#include <mutex>

#include "common/api/admin/deployed_model.hpp"
#include "common/api/replies/replies.hpp"
#include "common/cluster/client/client.hpp"

namespace hyps {

// The given model if it exists, or else the only one that is deployed.
Result<std::string> choose_model(client::Client& client, const std::string& given);
// It is empty if the list has no such file.
Result<std::string> download(client::Client& client, const std::vector<reply::File>& files,
                             const char* name);
// This also works for a model that has no plan yet.
Result<bool> is_detector(client::Client& client, const std::string& name);

class Catalog {
 public:
  static constexpr Milliseconds kCacheTime{1000};

  explicit Catalog(client::Client& client) : client_(client) {}

  // The models that have a plan. This takes one query, unless a model is new or has changed.
  Result<std::vector<std::shared_ptr<const DeployedModel>>> all();
  // Errors: not_found; disconnected, if the hub is away or no worker can run the model.
  Result<std::shared_ptr<const DeployedModel>> available(const std::string& name,
                                                         Milliseconds max_age = kCacheTime);

 private:
  struct Entry {
    std::string revision;  // It identifies the files in the list of models.
    std::shared_ptr<const DeployedModel> model;
    Status availability;
    Milliseconds fetched_at{0};
  };
  Result<Entry> lookup(const std::string& name, Milliseconds max_age);
  Result<Entry> fetch(const std::string& name, Entry old);

  client::Client& client_;
  std::mutex mutex_;  // Guards the rest. It is not held during a query.
  std::map<std::string, Entry> entries_;
  std::map<std::string, std::string> revisions_;  // Of the models that have a plan.
  Milliseconds revisions_expire_{0};
};

}  // namespace hyps
