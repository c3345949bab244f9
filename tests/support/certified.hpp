// An authority of the test's own: whoever is asked for has a certificate.
#pragma once

#include <fmt/format.h>

#include "common/base/file.hpp"
#include "common/cluster/security/certs.hpp"

namespace hyps::test {

class Certified {
 public:
  // The certificate's file; its key and the authority's certificate lie beside it.
  std::string of(const std::string& name, const std::string& kind = "user", int days = 10,
                 const std::vector<std::string>& connections = {}) {
    if (!authority_.identities().contains(name) || days != 10) {
      const Status issued = authority_.issue({name, kind, connections}, days);
      if (!issued.ok()) throw std::runtime_error(issued.error().message);
    }
    return folder_.path() / name / (name + ".crt");
  }
  // Lines for a listener that takes nobody else.
  std::string broker_settings() {
    const std::filesystem::path own = of("broker", certs::kBroker);
    return fmt::format(
        "cafile {0}/ca.crt\ncertfile {0}/broker.crt\nkeyfile {0}/broker.key\n"
        "require_certificate true\nuse_identity_as_username true\n"
        "tls_version tlsv1.3\n",
        own.parent_path().string());
  }
  [[nodiscard]] const std::filesystem::path& folder() const { return folder_.path(); }

 private:
  TemporaryFolder folder_{"hyps-certs"};
  certs::Authority authority_ = std::move(certs::Authority::create(folder_.path())).value();
};

}  // namespace hyps::test
