// hyps key: keys for the HTTP API.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "common/api/admin/records.hpp"
#include "services/cli/cluster/client_connection.hpp"
#include "services/cli/output/indented.hpp"
#include "services/cli/output/table.hpp"

namespace hyps::cli {
namespace {

struct KeyOptions {
  std::string name;
  std::vector<std::string> models;
};

Result<int> create_key(const Cli& cli, const KeyOptions& options) {
  if (!is_valid_name(options.name)) return invalid("a key's name is 1 to 64 of A-Z a-z 0-9 . _ -");
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const auto records, fetch_records(*client));
  if (records.keys.contains(options.name)) {
    return invalid("the key '" + options.name + "' exists; remove it first");
  }
  for (const std::string& model : options.models) HYPS_CHECK(client->check_model(model));
  const std::string secret = new_secret();
  const ApiKey key{hash_of_secret(secret), options.models};
  HYPS_CHECK(put_record(*client, kKeyRecords + options.name, dump(key)));
  fmt::print("{}\n", cli.json() ? nlohmann::json{{"key", secret}}.dump() : secret);
  fmt::print(stderr,
             "Save this key; it cannot be shown again. It takes effect within two seconds.\n");
  return kOk;
}

Result<int> list_keys(const Cli& cli) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const auto records, fetch_records(*client));
  Table table({"KEY", "MODELS"});
  auto all = nlohmann::json::array();
  for (const auto& [name, key] : records.keys) {
    table.add({name, key.models.empty() ? "all" : fmt::format("{}", fmt::join(key.models, ", "))});
    all.push_back({{"name", name}, {"models", key.models}});
  }
  fmt::print("{}", cli.json() ? indented(all) + "\n" : table.text());
  return kOk;
}

Result<int> remove_key(const Cli& cli, const std::string& name) {
  HYPS_TRY(const auto client, connect_client(cli, Milliseconds(5000)));
  HYPS_TRY(const auto records, fetch_records(*client));
  if (!records.keys.contains(name)) {
    return Error{ErrorKind::not_found, "no key is called '" + name + "'"};
  }
  HYPS_CHECK(put_record(*client, kKeyRecords + name, {}));
  fmt::print("{} is removed\n", name);
  return kOk;
}

}  // namespace

void add_key(Cli& cli) {
  auto options = std::make_shared<KeyOptions>();
  const Arguments verb = cli.add_verb("key", "Manage keys for the HTTP API and the metrics", true);
  verb.require_verb();
  verb.global_options();
  const Arguments adding = verb.verb("add", "Create a key and print it");
  adding.option("name", &options->name, "Name of the key").required();
  adding.option("--model", &options->models, "Restrict the key to this model (repeatable)")
      .one_at_a_time();
  cli.when_given(adding, [&cli, options] { return create_key(cli, *options); });
  cli.when_given(verb.verb("list", "List the keys and their models"),
                 [&cli] { return list_keys(cli); });
  const Arguments removing = verb.verb("remove", "Revoke a key");
  removing.option("name", &options->name, "Name of the key").required();
  cli.when_given(removing, [&cli, options] { return remove_key(cli, options->name); });
}

}  // namespace hyps::cli
