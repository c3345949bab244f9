#include "services/cli/models/hugging_face.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <openssl/evp.h>
#include <sys/file.h>
#include <unistd.h>

#include <fstream>
#include <nlohmann/json.hpp>
#include <regex>

#include "common/base/cache_folder.hpp"
#include "common/base/child_process.hpp"
#include "common/base/encoding.hpp"
#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/base/printable.hpp"
#include "common/base/private_folder.hpp"
#include "common/base/text.hpp"
#include "common/base/units.hpp"
#include "common/cluster/http/client.hpp"
#include "services/cli/output/progress.hpp"

namespace hyps::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kSha1Digits = 40;
constexpr std::size_t kSha256Digits = 64;

// Such a path needs no escapes in a URL, and cannot lead out of its folder.
bool is_plain_path(const std::string& path) {
  static const std::regex kPlain(R"(\w[\w.+=-]*(/\w[\w.+=-]*)*)");
  return path.size() <= 200 && std::regex_match(path, kPlain);
}

bool is_hex(const std::string& text, std::size_t digits) {
  return text.size() == digits && text.find_first_not_of("0123456789abcdef") == std::string::npos;
}

bool is_offline() {
  const std::string value = lower_case(environment("HF_HUB_OFFLINE"));
  return value == "1" || value == "on" || value == "yes" || value == "true";
}

Error offline() {
  return {ErrorKind::not_found, "it is not in the cache, and HF_HUB_OFFLINE is set"};
}

// The errors are not_found (the server refuses the request), disconnected, and those of the client.
Result<http::Reply> ask(http::Client::Call call) {
  std::string endpoint = environment("HF_ENDPOINT", "https://huggingface.co");
  if (endpoint.ends_with('/')) endpoint.pop_back();
  const std::string token = environment("HF_TOKEN");
  if (printable(token) != token) return invalid("the token has a character that no token has");
  if (!token.empty()) call.headers = {"Authorization: Bearer " + token};
  call.target = endpoint + "/" + call.target;
  call.follows_redirects = true;
  HYPS_TRY(http::Reply reply, http::Client().call(call));
  if (reply.status < 400) return reply;
  const bool is_refused = reply.status == 401 || reply.status == 403 || reply.status == 404;
  return Error{is_refused ? ErrorKind::not_found : ErrorKind::disconnected,
               fmt::format("the server replies with status {}", reply.status)};
}

// Continues `file` where it ends, or starts again if the server cannot do that.
Status continue_download(const std::string& path, const fs::path& file, std::uint64_t bytes) {
  Progress progress("downloading");
  std::error_code error;
  std::uint64_t size = fs::exists(file, error) ? fs::file_size(file, error) : 0;
  if (size > 0 && size >= bytes) return {};
  std::ofstream out(file, std::ios::binary | std::ios::app);
  const auto save = [&](std::string& part) {
    out << part << std::flush;
    progress.show(std::min(size += part.size(), bytes), bytes);
    part.clear();
    return out.good();
  };
  const auto reply = ask({.target = path, .resume_from = size, .on_body = save});
  if (!out) return Error{ErrorKind::io, "cannot write " + file.string() + "; is the disk full?"};
  if (reply) return {};
  const bool restarts =
      reply.error().kind == ErrorKind::unsupported && size > 0 && fs::remove(file, error);
  return restarts ? continue_download(path, file, bytes) : reply.error();
}

Error with_advice(Error error) {
  if (error.kind == ErrorKind::not_found)
    error.message += "; check the name, and set HF_TOKEN for a private or gated model";
  if (error.kind == ErrorKind::disconnected)
    error = {ErrorKind::io, error.message + "; repeat the command, and it continues"};
  return error;
}

// Git names a small file by the SHA-1 of a header and its content, and Git LFS by its SHA-256.
bool has_checksum(const fs::path& file, const std::string& checksum) {
  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> context(EVP_MD_CTX_new(),
                                                                   EVP_MD_CTX_free);
  const bool is_git = checksum.size() == kSha1Digits;
  EVP_DigestInit_ex(context.get(), is_git ? EVP_sha1() : EVP_sha256(), nullptr);
  std::error_code error;
  const std::string header = fmt::format("blob {}", fs::file_size(file, error));
  if (is_git) EVP_DigestUpdate(context.get(), header.c_str(), header.size() + 1);
  std::ifstream in(file, std::ios::binary);
  for (std::string piece(1U << 20U, '\0'); in.read(piece.data(), std::ssize(piece)).gcount() > 0;)
    EVP_DigestUpdate(context.get(), piece.data(), static_cast<std::size_t>(in.gcount()));
  std::vector<unsigned char> digest(checksum.size() / 2);
  EVP_DigestFinal_ex(context.get(), digest.data(), nullptr);
  return to_hex(digest) == checksum;
}

fs::path folder_of(const std::string& name) { return cache_folder("hugging-face") / name; }

Status create_cache(const fs::path& folder) {
  std::error_code error = create_private_folder(folder_of(""));  // A model may be private.
  if (!error) fs::create_directories(folder, error);
  if (!error) return {};
  return Error{ErrorKind::io,
               fmt::format("cannot create {}: {}; set XDG_CACHE_HOME to a writable folder",
                           folder.string(), error.message())};
}

}  // namespace

fs::path Repository::folder() const { return folder_of(name_) / commit_; }

Status Repository::read_listing(const std::string& json) try {
  const nlohmann::json listing = parse_json(json);
  commit_ = listing.at("sha").get<std::string>();
  if (!is_hex(commit_, kSha1Digits)) throw std::invalid_argument("commit");
  for (const nlohmann::json& file : listing.at("siblings")) {
    if (const auto path = file.at("rfilename").get<std::string>(); is_plain_path(path))
      files_.insert(path);
  }
  if (!listing.contains("tags")) return {};
  for (const nlohmann::json& tag : listing["tags"]) {
    const auto text = tag.get<std::string>();
    if (text.starts_with("license:")) licence_ = printable(text.substr(text.find(':') + 1, 100));
  }
  return {};
} catch (const std::exception&) {
  return Error{ErrorKind::io, "the server's reply is not a list of files; check HF_ENDPOINT"};
}

Result<Repository> Repository::open(const std::string& name, const std::string& revision) {
  if (!is_plain_path(name) || std::ranges::count(name, '/') != 1 || !is_plain_path(revision))
    return invalid("write hf:OWNER/NAME, or hf:OWNER/NAME@REVISION");
  const std::string escaped = std::regex_replace(revision, std::regex("/"), "%2F");
  const fs::path cached = folder_of(name) / "revisions" / escaped;
  Repository repository;
  repository.name_ = name;
  const auto known = read_text_file(cached, 16U << 20U);
  const bool is_known = known && repository.read_listing(*known);
  if (is_known && (is_offline() || revision == repository.commit_)) return repository;
  if (is_offline()) return offline();
  const auto listing =
      ask({.target = "api/models/" + name + "/revision/" + escaped, .max_reply_bytes = 16U << 20U});
  if (!listing && is_known && listing.error().kind == ErrorKind::disconnected) {
    fmt::print(stderr, "using the cached copy of {}: {}\n", name, listing.error().message);
    return repository;
  }
  if (!listing) return with_advice(listing.error());
  repository.files_.clear();
  HYPS_CHECK(repository.read_listing(listing->text));
  HYPS_CHECK(create_cache(cached.parent_path()));
  HYPS_CHECK(write_file(cached.parent_path() / repository.commit_, listing->text));
  repository.listing_ = listing->text;
  repository.listing_file_ = cached;
  return repository;
}

Status Repository::keep_for_offline_use() const {
  return listing_.empty() ? Status() : write_file(listing_file_, listing_);
}

Status Repository::fetch(const std::string& file) const {
  if (!files_.contains(file))
    return Error{ErrorKind::not_found, "the repository has no " + printable(file)};
  std::error_code error;
  if (fs::exists(folder() / file, error)) return {};
  const Status status = is_offline() ? offline() : download(file);
  return status ? status : status.error().about(file);
}

// A file gets its name only once it is verified and synced.
Status Repository::download(const std::string& file) const {
  const fs::path target = folder() / file;
  const fs::path partial = target.string() + ".part";
  HYPS_CHECK(create_cache(target.parent_path()));
  const Descriptor lock = Descriptor::for_writing(folder() / ".lock", O_CREAT, 0666);
  (void)::flock(lock.number(), LOCK_EX);  // Another command may be downloading it.
  std::error_code error;
  if (fs::exists(target, error)) return {};
  const std::string path = name_ + "/resolve/" + commit_ + "/" + file;
  auto head = ask({.method = http::Client::Method::head, .target = path});
  if (!head) return with_advice(head.error());
  // A large file is redirected, and only the redirect's own headers then describe it.
  const auto header = [&all = head->headers](const char* linked, const char* own) {
    return all[all.contains(linked) ? linked : own].substr(0, 200);
  };
  const std::string checksum =
      std::regex_replace(lower_case(header("x-linked-etag", "etag")), std::regex("^w/|\""), "");
  if (!is_hex(checksum, kSha1Digits) && !is_hex(checksum, kSha256Digits))
    return Error{ErrorKind::io, "the server gives no checksum for it; check HF_ENDPOINT"};
  const std::uint64_t bytes =
      std::strtoull(header("x-linked-size", "content-length").c_str(), nullptr, 10);
  if (bytes >= 1U << 20U)
    fmt::print(stderr, "downloading {}, {}\n", file,
               format_bytes(static_cast<std::int64_t>(bytes)));
  // What an earlier attempt has left may be damaged, so a mismatch earns a fresh start.
  for (int attempts = fs::exists(partial, error) ? 2 : 1; attempts > 0; --attempts) {
    if (const Status got = continue_download(path, partial, bytes); !got)
      return with_advice(got.error());
    if (has_checksum(partial, checksum)) {
      if (::fdatasync(Descriptor::for_writing(partial, 0, 0).number()) == 0)
        fs::rename(partial, target, error);
      if (fs::exists(target, error)) return {};
      return Error{ErrorKind::io,
                   "cannot store it in " + folder().string() + "; is the disk full?"};
    }
    fs::remove(partial, error);
  }
  return Error{ErrorKind::corrupt, "the download does not match its checksum; repeat the command"};
}

}  // namespace hyps::cli
