#include "common/cluster/http/credentials.hpp"

#include <gtest/gtest.h>

namespace hyps::http {
namespace {

std::string key_with(const std::string& authorization, const std::string& api_key = "") {
  Request request;
  request.headers["authorization"] = authorization;
  if (!api_key.empty()) request.headers["x-api-key"] = api_key;
  return key_in(request);
}

TEST(Credentials, AreReadFromThreeKindsOfHeader) {
  EXPECT_EQ(key_with("bearer key"), "key");
  EXPECT_EQ(key_with("Basic YXBwOmE6Yg=="), "a:b");
  EXPECT_EQ(key_with("Basic YXBwOmE6Yg==", "key"), "key");
  for (const char* malformed : {"", "Bearer", "Basic ?", "Digest key"}) {
    EXPECT_EQ(key_with(malformed), "") << malformed;
  }
}

TEST(Credentials, MayBeAnAddressInANetwork) {
  EXPECT_TRUE(is_in_networks("192.168.1.255", "10.0.0.1,192.168.1.7/24"));
  EXPECT_TRUE(is_in_networks("10.0.0.1", "10.0.0.1"));
  EXPECT_TRUE(is_in_networks("255.0.0.1", "0.0.0.0/0"));
  EXPECT_FALSE(is_in_networks("192.168.2.0", "10.0.0.1,192.168.1.7/24"));
  EXPECT_FALSE(is_in_networks("10.0.0.0", "10.0.0.1"));
  EXPECT_FALSE(is_in_networks("10.0.0.1", ""));
  EXPECT_FALSE(is_in_networks("", "0.0.0.0/0"));
  for (const char* malformed : {"", "pi1", "10.0.0.1/", "10.0.0.1/33", "10.0.0.1/8x", "::1"}) {
    EXPECT_FALSE(is_network(malformed)) << malformed;
  }
}

}  // namespace
}  // namespace hyps::http
