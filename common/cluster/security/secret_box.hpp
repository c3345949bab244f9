// Authenticated encryption with a shared secret.
#pragma once

#include <string>
#include <string_view>

#include "common/base/result.hpp"

namespace hyps::seal {

class SecretBox {
 public:
  explicit SecretBox(std::string_view secret);

  // The same name always gives the same pseudonym.
  [[nodiscard]] std::string pseudonym(std::string_view name) const;
  [[nodiscard]] std::string encrypt(std::string_view text) const;
  // Errors: corrupt, if the bytes were changed or encrypted with another secret.
  [[nodiscard]] Result<std::string> decrypt(std::string_view bytes) const;

 private:
  std::string name_key_;
  std::string value_key_;
};

}  // namespace hyps::seal
