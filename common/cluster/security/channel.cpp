#include "common/cluster/security/channel.hpp"

#include <openssl/crypto.h>
#include <openssl/evp.h>

#include <new>

#include "common/base/memory.hpp"
#include "common/cluster/security/packet.hpp"

namespace hyps::seal {

namespace {

constexpr std::size_t kCipherKeyBytes = 32;
constexpr std::size_t kNonceBytes = 12;
constexpr std::size_t kLaneAt = 4 + 8;
constexpr std::size_t kNumberAt = kLaneAt + 1;

using Context = std::unique_ptr<EVP_CIPHER_CTX, decltype(&EVP_CIPHER_CTX_free)>;

const unsigned char* raw(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

// As in TLS 1.3 (RFC 8446, 5.3): the first nonce with the packet's number added without carry; the
// lane, a number of its own, stands before that.
std::string nonce(const std::string& keys, std::string_view head) {
  std::string bytes = keys.substr(kCipherKeyBytes, kNonceBytes);
  for (std::size_t i = kLaneAt; i < kSealedHeadBytes; ++i) {
    char& byte = bytes[i - kLaneAt];
    byte = static_cast<char>(byte ^ head[i]);
  }
  return bytes;
}

struct Sizes {
  std::string_view head;
  std::string_view topic;
};

// Begins to encrypt or decrypt, with what is only guarded against change.
Context begun(const EVP_CIPHER* cipher, const std::string& keys, const Sizes& guarded,
              bool encrypts) {
  Context context(EVP_CIPHER_CTX_new(), &EVP_CIPHER_CTX_free);
  if (!context) throw std::bad_alloc();
  const std::string first = nonce(keys, guarded.head);
  int ignored = 0;
  const bool is_ready = EVP_CipherInit_ex2(context.get(), cipher, raw(keys), raw(first),
                                           encrypts ? 1 : 0, nullptr) == 1 &&
                        EVP_CipherUpdate(context.get(), nullptr, &ignored, raw(guarded.head),
                                         static_cast<int>(guarded.head.size())) == 1 &&
                        EVP_CipherUpdate(context.get(), nullptr, &ignored, raw(guarded.topic),
                                         static_cast<int>(guarded.topic.size())) == 1;
  if (!is_ready) throw std::bad_alloc();  // nothing else fails here
  return context;
}

}  // namespace

struct Channel::Cipher {
  EVP_CIPHER* cipher;
  explicit Cipher(const std::string& name) : cipher(EVP_CIPHER_fetch(nullptr, name.c_str(), "")) {}
  ~Cipher() { EVP_CIPHER_free(cipher); }
  Cipher(const Cipher&) = delete;
  Cipher& operator=(const Cipher&) = delete;
};

Result<std::shared_ptr<Channel>> Channel::make(std::uint64_t id, Keys keys) {
  auto cipher = std::make_unique<Cipher>(keys.cipher);
  const bool fits = cipher->cipher != nullptr && keys.sending.size() == kKeyBytes &&
                    keys.receiving.size() == kKeyBytes &&
                    EVP_CIPHER_get_key_length(cipher->cipher) == int{kCipherKeyBytes} &&
                    EVP_CIPHER_get_iv_length(cipher->cipher) == int{kNonceBytes};
  if (!fits)
    return Error{ErrorKind::unsupported, "no cipher for end-to-end encryption: " + keys.cipher};
  return std::shared_ptr<Channel>(new Channel(id, std::move(keys), std::move(cipher)));
}

Channel::Channel(std::uint64_t id, Keys keys, std::unique_ptr<Cipher> cipher)
    : id_(id), keys_(std::move(keys)), cipher_(std::move(cipher)) {}

Channel::~Channel() {
  for (const std::string* key : {&keys_.sending, &keys_.receiving}) {
    OPENSSL_cleanse(const_cast<char*>(key->data()), key->size());
  }
}

Blob Channel::seal(Lane lane, std::string_view topic, const Blob& message) {
  std::string head(kSealedMagic);
  append_number(head, id_);
  head += static_cast<char>(lane);
  append_number(head, sealed_[static_cast<std::size_t>(lane)]++);
  const std::size_t size = kSealedHeadBytes + message.size() + kTagBytes;
  records_ += message.size() / kRecordBytes + 1;
  const auto packet = untouched_bytes(size);
  std::memcpy(packet.get(), head.data(), head.size());
  auto* out = reinterpret_cast<unsigned char*>(packet.get()) + kSealedHeadBytes;
  const Context context = begun(cipher_->cipher, keys_.sending, {head, topic}, true);
  int written = 0;
  const bool is_sealed = EVP_EncryptUpdate(context.get(), out, &written, raw(message.text()),
                                           static_cast<int>(message.size())) == 1 &&
                         EVP_EncryptFinal_ex(context.get(), out + written, &written) == 1 &&
                         EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_GET_TAG, int{kTagBytes},
                                             out + message.size()) == 1;
  if (!is_sealed) throw std::bad_alloc();
  return {packet, {packet.get(), size}};
}

Result<Blob> Channel::open(std::string_view topic, const Blob& packet) {
  const std::string_view bytes = packet.text();
  const Error not_ours{ErrorKind::corrupt, "the packet failed authentication"};
  if (channel_of(bytes) != id_) return not_ours;
  const auto lane = static_cast<std::uint8_t>(bytes[kLaneAt]);
  if (lane >= kLanes) return not_ours;
  const std::uint64_t number = number_at(bytes, kNumberAt);
  if (number < opened_[lane]) return Error{ErrorKind::invalid, "duplicate or replayed packet"};
  const std::size_t size = packet.size() - kSealedHeadBytes - kTagBytes;
  const auto message = untouched_bytes(size);
  auto* out = reinterpret_cast<unsigned char*>(message.get());
  const Context context =
      begun(cipher_->cipher, keys_.receiving, {bytes.substr(0, kSealedHeadBytes), topic}, false);
  std::string tag(bytes.substr(kSealedHeadBytes + size));
  int written = 0;
  const bool is_whole =
      EVP_CIPHER_CTX_ctrl(context.get(), EVP_CTRL_AEAD_SET_TAG, int{kTagBytes}, tag.data()) == 1 &&
      EVP_DecryptUpdate(context.get(), out, &written, raw(bytes.substr(kSealedHeadBytes)),
                        static_cast<int>(size)) == 1 &&
      EVP_DecryptFinal_ex(context.get(), out + written, &written) == 1;
  if (!is_whole) return not_ours;
  opened_[lane] = number + 1;
  records_ += size / kRecordBytes + 1;
  return Blob(message, {message.get(), size});
}

}  // namespace hyps::seal
