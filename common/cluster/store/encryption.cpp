#include "common/cluster/store/encryption.hpp"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <rocksdb/env_encryption.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <fstream>
#include <utility>

#include "common/cluster/store/store.hpp"

namespace hyps::store {

namespace {

constexpr std::size_t kBlockBytes = 16;  // of AES
using Block = std::array<unsigned char, kBlockBytes>;

// What a file begins with; stores have it on their disks.
constexpr std::array<char, 8> kMark{'h', 'y', 'p', 's', 'A', 'E', 'S', '1'};
struct Header {
  std::array<char, 8> mark = kMark;
  std::array<unsigned char, 8> key_name{};
  Block first_counter{};
};
static_assert(sizeof(Header) == 2 * kBlockBytes);

rocksdb::Status failed() { return rocksdb::Status::Aborted("OpenSSL's AES-256 failed"); }

struct FreeContext {
  void operator()(EVP_CIPHER_CTX* context) const { ::EVP_CIPHER_CTX_free(context); }
};

unsigned char* bytes_of(char* data) { return reinterpret_cast<unsigned char*>(data); }

// The counter `blocks` later: a number of 128 bits, its highest byte first.
Block advance(Block counter, std::uint64_t blocks) {
  for (std::size_t i = kBlockBytes; i > 0 && blocks > 0; --i) {
    blocks += counter[i - 1];
    counter[i - 1] = static_cast<unsigned char>(blocks & 0xffU);
    blocks >>= 8U;
  }
  return counter;
}

// Of one file. Several threads read it at a time. In this mode to decrypt is to encrypt again.
class Stream final : public rocksdb::BlockAccessCipherStream {
 public:
  Stream(std::string key, const Block& first) : key_(std::move(key)), first_(first) {}
  std::size_t BlockSize() override { return kBlockBytes; }
  rocksdb::Status Encrypt(std::uint64_t offset, char* data, std::size_t size) override {
    constexpr std::size_t kMost = 1U << 30U;  // that OpenSSL takes at a time
    const std::unique_ptr<EVP_CIPHER_CTX, FreeContext> context(::EVP_CIPHER_CTX_new());
    const Block counter = advance(first_, offset / kBlockBytes);
    if (!context || ::EVP_EncryptInit_ex(context.get(), ::EVP_aes_256_ctr(), nullptr,
                                         bytes_of(key_.data()), counter.data()) != 1) {
      return failed();
    }
    const auto apply = [&](unsigned char* bytes, std::size_t count) {
      int done = 0;
      return ::EVP_EncryptUpdate(context.get(), bytes, &done, bytes, static_cast<int>(count)) == 1;
    };
    Block passed_over{};
    bool is_good = apply(passed_over.data(), offset % kBlockBytes);
    while (is_good && size > 0) {
      const std::size_t count = std::min(size, kMost);
      is_good = apply(bytes_of(data), count);
      data += count;
      size -= count;
    }
    return is_good ? rocksdb::Status::OK() : failed();
  }
  rocksdb::Status Decrypt(std::uint64_t offset, char* data, std::size_t size) override {
    return Encrypt(offset, data, size);
  }

 protected:
  void AllocateScratch(std::string& /*scratch*/) override {}
  rocksdb::Status EncryptBlock(std::uint64_t block, char* data, char* /*scratch*/) override {
    return Encrypt(block * kBlockBytes, data, kBlockBytes);
  }
  rocksdb::Status DecryptBlock(std::uint64_t block, char* data, char* scratch) override {
    return EncryptBlock(block, data, scratch);
  }

 private:
  std::string key_;
  const Block first_;
};

class Provider final : public rocksdb::EncryptionProvider {
 public:
  Provider(std::string key, const std::array<unsigned char, 8>& key_name)
      : key_(std::move(key)), key_name_(key_name) {}
  const char* Name() const override { return "hyps"; }
  std::size_t GetPrefixLength() const override { return sizeof(Header); }
  rocksdb::Status CreateNewPrefix(const std::string& /*file*/, char* prefix,
                                  std::size_t size) const override {
    Header header;
    header.key_name = key_name_;
    // Not RAND_bytes: it keeps state per thread, and RocksDB's threads outlive OpenSSL's cleanup.
    if (size != sizeof(header) || ::getentropy(header.first_counter.data(), kBlockBytes) != 0) {
      return failed();
    }
    std::memcpy(prefix, &header, sizeof(header));
    return rocksdb::Status::OK();
  }
  rocksdb::Status CreateCipherStream(
      const std::string& file, const rocksdb::EnvOptions& /*options*/, rocksdb::Slice& prefix,
      std::unique_ptr<rocksdb::BlockAccessCipherStream>* stream) override {
    Header header;
    if (prefix.size() < sizeof(header)) return rocksdb::Status::Corruption(file, "is truncated");
    std::memcpy(&header, prefix.data(), sizeof(header));
    if (header.mark != kMark || header.key_name != key_name_) {
      return rocksdb::Status::Corruption(file, "is not encrypted with this key");
    }
    *stream = std::make_unique<Stream>(key_, header.first_counter);
    return rocksdb::Status::OK();
  }
  rocksdb::Status AddCipher(const std::string& /*name*/, const char* /*key*/, std::size_t /*size*/,
                            bool /*for_write*/) override {
    return rocksdb::Status::NotSupported("only one key is supported");
  }

 private:
  const std::string key_;
  const std::array<unsigned char, 8> key_name_;
};

}  // namespace

Result<std::unique_ptr<rocksdb::Env>> make_encrypted_env(const std::string& key) {
  if (key.size() != kKeyBytes) {
    return invalid("a store's key must have " + std::to_string(kKeyBytes) +
                   " bytes, but this one has " + std::to_string(key.size()));
  }
  // Tells keys apart, and nothing about them.
  constexpr std::string_view kPurpose = "name of a hyps store's key";
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  if (::HMAC(::EVP_sha256(), key.data(), static_cast<int>(key.size()),
             reinterpret_cast<const unsigned char*>(kPurpose.data()), kPurpose.size(),
             digest.data(), nullptr) == nullptr) {
    return Error{ErrorKind::io, "OpenSSL's SHA-256 failed"};
  }
  std::array<unsigned char, 8> key_name{};
  std::copy_n(digest.begin(), key_name.size(), key_name.begin());
  return std::unique_ptr<rocksdb::Env>(
      rocksdb::NewEncryptedEnv(rocksdb::Env::Default(), std::make_shared<Provider>(key, key_name)));
}

bool is_encrypted_file(const std::filesystem::path& file) {
  std::array<char, kMark.size()> mark{};
  std::ifstream(file, std::ios::binary).read(mark.data(), mark.size());
  return mark == kMark;
}

bool has_torn_header(const std::filesystem::path& file) {
  std::array<char, sizeof(Header)> head{};
  const auto size = static_cast<std::size_t>(
      std::ifstream(file, std::ios::binary).read(head.data(), head.size()).gcount());
  return size > 0 && size < head.size() &&
         std::memcmp(head.data(), kMark.data(), std::min(size, kMark.size())) == 0;
}

}  // namespace hyps::store
