#include "services/cli/cluster/versions.hpp"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>

#include "common/base/printable.hpp"
#include "common/base/shell_word.hpp"
#include "services/cli/cluster/deployed.hpp"
#include "services/cli/cluster/deployment.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {
namespace {

using VersionState = reply::Version::State;

std::string short_revision(const std::string& revision) { return revision.substr(0, 8); }

// The source and the options, as they follow `hyps deploy`, and then the commit.
std::string source_text(const std::string& name, const reply::Version& version) {
  reply::ModelDetails model;
  model.name = name;
  model.spec = version.spec;
  model.origin = version.origin;
  const auto deployed = deployed_as(model);
  if (!deployed) return {};
  SettingTexts options = given_settings(deployed->options);
  options.erase("file");
  const protocol::ModelOrigin& origin = deployed->origin;
  const std::string source =
      origin.fingerprint.empty() ? "(not recorded)" : shell_word(deployed->options.files.model);
  return source + as_options(options) +
         (origin.commit.empty() ? "" : " (commit " + origin.commit + ")");
}

const reply::Version* find_version(const reply::ModelDetails& model, VersionState state) {
  const auto found = std::ranges::find(model.versions, state, &reply::Version::state);
  return found == model.versions.end() ? nullptr : &*found;
}

}  // namespace

std::string versions_text(const reply::ModelDetails& model) {
  Table table({"REVISION", "STATE", "DEPLOYED", "FROM"});
  for (const reply::Version& version : model.versions) {
    const std::time_t time = version.unix_ms / 1000;
    table.add({version.revision.empty() ? "-" : short_revision(version.revision),
               enum_name(version.state),
               time == 0 ? "-" : fmt::format("{:%F %T}", fmt::localtime(time)),
               source_text(model.name, version)});
  }
  return table.text();
}

Status roll_back(Client& client, const std::string& name, int timeout_s) {
  HYPS_TRY(const auto model, reply::ask<reply::ModelDetails>(client, name));
  const bool is_updating = !model.replaces.empty();
  const reply::Version* target =
      find_version(model, is_updating ? VersionState::serving : VersionState::previous);
  if (target == nullptr) return Error{ErrorKind::not_found, name + " has no previous version"};
  HYPS_CHECK(
      client.request(protocol::Query{0, protocol::kRollBack, name + "/" + target->revision}));
  std::int64_t bytes = 0;
  for (const reply::File& file : model.files) bytes += static_cast<std::int64_t>(file.bytes);
  HYPS_TRY(const auto ready, wait_until_ready(client, name, timeout_s, bytes));
  fmt::print("{}{} serves revision {}{}, from {}\n", is_updating ? "The update is cancelled. " : "",
             name, short_revision(ready.revision), is_updating ? "" : " again",
             printable(source_text(name, *target)));
  return {};
}

}  // namespace hyps::cli
