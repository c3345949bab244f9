#include "services/cli/cluster/passwords.hpp"

#include <sys/stat.h>

#include <nlohmann/json.hpp>

#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "services/cli/output/indented.hpp"

namespace hyps::cli {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(ClientPassword, role, models, password)

namespace {

constexpr const char* kPasswordsFile = "passwords.json";

}  // namespace

bool has_passwords(const std::filesystem::path& folder) {
  return std::filesystem::exists(folder / kPasswordsFile);
}

Result<ClientPasswords> read_passwords(const std::filesystem::path& folder) {
  const auto file = read_file(folder / kPasswordsFile, 4U << 20U);
  if (!file && file.error().kind == ErrorKind::not_found) return ClientPasswords();
  if (!file) return Error{file.error().kind, file.error().message + "; run the command with sudo"};
  try {
    return parse_json(file->text()).get<ClientPasswords>();
  } catch (const nlohmann::json::exception& error) {
    return Error{ErrorKind::corrupt, (folder / kPasswordsFile).string() + ": " + error.what()};
  }
}

Status write_passwords(const std::filesystem::path& folder, const ClientPasswords& passwords) {
  const mode_t mask = ::umask(S_IRWXG | S_IRWXO);
  Status written = write_file(folder / kPasswordsFile, indented(nlohmann::json(passwords)) + "\n");
  ::umask(mask);
  return written;
}

}  // namespace hyps::cli
