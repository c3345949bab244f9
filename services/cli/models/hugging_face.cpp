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
#include "common/base/descriptor.hpp"
#include "common/base/encoding.hpp"
#include "common/base/file.hpp"
#include "common/base/json.hpp"
#include "common/base/printable.hpp"
#include "common/base/private_folder.hpp"
#include "common/base/text.hpp"
#include "common/base/units.hpp"
#include "services/cli/models/hub_server.hpp"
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

Error offline() {
  return {ErrorKind::not_found, "it is not in the cache, and HF_HUB_OFFLINE is set"};
}

Error no_space(const fs::path& file, std::uint64_t needed) {
  std::error_code error;
  const fs::path folder = file.parent_path();
  return {ErrorKind::overloaded,
          fmt::format("it needs {} of space, but {} has only {} free; make room, or set "
                      "XDG_CACHE_HOME to a folder on another disk",
                      format_bytes(static_cast<std::int64_t>(needed)), folder.string(),
                      format_bytes(static_cast<std::int64_t>(fs::space(folder, error).available)))};
}

// Continues `file` where it ends, or starts again if the server cannot do that.
Result<http::Reply> continue_download(const std::string& path, const fs::path& file,
                                      std::uint64_t bytes, std::uint64_t& largest_size) {
  Progress progress("downloading");
  std::error_code error;
  std::uint64_t size = fs::exists(file, error) ? fs::file_size(file, error) : 0;
  if (size > 0 && size >= bytes) return http::Reply();
  if (fs::space(file.parent_path(), error).available < bytes - size)
    return no_space(file, bytes - size);
  std::ofstream out(file, std::ios::binary | std::ios::app);
  if (!out) return Error{ErrorKind::io, "cannot write " + file.string()};
  const auto save = [&](std::string& part) {
    out << part << std::flush;
    largest_size = std::max(largest_size, size += part.size());
    progress.show(std::min(size, bytes), bytes);
    part.clear();
    return out.good();
  };
  auto reply = ask_server({.target = path, .resume_from = size, .on_body = save});
  out.close();
  if (!out) {
    fs::remove(file, error);
    return no_space(file, bytes);
  }
  const bool restarts =
      !reply && reply.error().kind == ErrorKind::unsupported && size > 0 && fs::remove(file, error);
  return restarts ? continue_download(path, file, bytes, largest_size) : reply;
}

// Both names then take the space of one file, unless they are on different disks.
bool link_or_copy(const fs::path& from, const fs::path& to) {
  std::error_code error;
  const fs::path source = fs::canonical(from, error);
  if (error) return false;
  fs::create_hard_link(source, to, error);
  if (!error) return true;
  const fs::path partial = to.string() + ".part";
  if (fs::copy_file(source, partial, fs::copy_options::overwrite_existing, error))
    fs::rename(partial, to, error);
  fs::remove(partial, error);
  return fs::exists(to, error);
}

fs::path library_folder_of(const std::string& name) {
  return library_cache() / ("models--" + std::regex_replace(name, std::regex("/"), "--"));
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

// A file gets its name only once it is verified and synced.
Status download_verified(const std::string& path, std::uint64_t bytes, const fs::path& blob) {
  const fs::path partial = blob.string() + ".part";
  std::error_code error;
  // What an earlier command has left may be damaged, so a mismatch earns a fresh start.
  for (int attempts = fs::exists(partial, error) ? 2 : 1; attempts > 0; --attempts) {
    std::uint64_t size = 0;
    HYPS_CHECK(with_retries([&] { return continue_download(path, partial, bytes, size); }, size));
    if (has_checksum(partial, blob.filename())) {
      if (::fdatasync(Descriptor::for_writing(partial, 0, 0).number()) == 0)
        fs::rename(partial, blob, error);
      if (fs::exists(blob, error)) return {};
      fs::remove(partial, error);
      return no_space(blob, bytes);
    }
    fs::remove(partial, error);
  }
  return Error{ErrorKind::corrupt, "the download does not match its checksum; repeat the command"};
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

bool Repository::read_library_cache(const std::string& revision) {
  const fs::path library = library_folder_of(name_);
  const auto named = read_text_file(library / "refs" / revision, kSha256Digits);
  commit_ = named ? named->substr(0, kSha1Digits) : revision;
  if (!is_hex(commit_, kSha1Digits)) return false;
  const fs::path snapshot = library / "snapshots" / commit_;
  std::error_code error;
  for (fs::recursive_directory_iterator at(snapshot, error), end; !error && at != end;
       at.increment(error)) {
    const std::string path = at->path().lexically_relative(snapshot);
    if (is_plain_path(path)) files_.insert(path);
  }
  return !files_.empty();
}

Result<Repository> Repository::open(const std::string& name, const std::string& revision) {
  if (!is_plain_path(name) || std::ranges::count(name, '/') != 1 || !is_plain_path(revision))
    return invalid("write hf:OWNER/NAME, or hf:OWNER/NAME@REVISION");
  const std::string escaped = std::regex_replace(revision, std::regex("/"), "%2F");
  const fs::path listing_file = folder_of(name) / "revisions" / escaped;
  Repository cached;
  cached.name_ = name;
  Repository current = cached;
  const auto known = read_text_file(listing_file, 16U << 20U);
  const bool is_listed = known && cached.read_listing(*known);
  if (is_listed && revision == cached.commit_) return cached;
  const bool is_cached = is_listed || cached.read_library_cache(revision);
  if (is_hub_offline()) return is_cached ? Result(cached) : offline();
  const auto ask = [&] {
    return ask_server(
        {.target = "api/models/" + name + "/revision/" + escaped, .max_reply_bytes = 16U << 20U});
  };
  const auto listing = is_cached ? ask() : with_retries(ask);
  const Status read = listing ? current.read_listing(listing->text) : listing.error();
  if (!read && !is_cached) return read.error();
  if (!read) {
    fmt::print(stderr, "using the cached copy of {}: {}\n", name, read.error().message);
    return cached;
  }
  HYPS_CHECK(create_cache(listing_file.parent_path()));
  HYPS_CHECK(write_file(listing_file.parent_path() / current.commit_, listing->text));
  current.listing_ = listing->text;
  current.listing_file_ = listing_file;
  return current;
}

Status Repository::keep_for_offline_use() const {
  return listing_.empty() ? Status() : write_file(listing_file_, listing_);
}

Status Repository::fetch(const std::string& file) const {
  if (!files_.contains(file))
    return Error{ErrorKind::not_found, "the repository has no " + printable(file)};
  std::error_code error;
  if (fs::exists(folder() / file, error)) return {};
  const Status status = download(file);
  return status ? status : status.error().about(file);
}

Status Repository::download(const std::string& file) const {
  const fs::path target = folder() / file;
  const fs::path blobs = folder_of(name_) / "blobs";
  HYPS_CHECK(create_cache(target.parent_path()));
  HYPS_CHECK(create_cache(blobs));
  const Descriptor lock = Descriptor::for_writing(blobs / ".lock", O_CREAT, 0666);
  (void)::flock(lock.number(), LOCK_EX);  // Another command may be downloading it.
  std::error_code error;
  const fs::path library = library_folder_of(name_);
  if (fs::exists(target, error) || link_or_copy(library / "snapshots" / commit_ / file, target))
    return {};
  if (is_hub_offline()) return offline();
  const std::string path = name_ + "/resolve/" + commit_ + "/" + file;
  const auto ask = [&] {
    return ask_server({.method = http::Client::Method::head, .target = path});
  };
  HYPS_TRY(http::Reply head, with_retries(ask));
  // A large file is redirected, and only the redirect's own headers then describe it.
  const auto header = [&all = head.headers](const char* linked, const char* own) {
    return all[all.contains(linked) ? linked : own].substr(0, 200);
  };
  const std::string checksum =
      std::regex_replace(lower_case(header("x-linked-etag", "etag")), std::regex("^w/|\""), "");
  if (!is_hex(checksum, kSha1Digits) && !is_hex(checksum, kSha256Digits))
    return Error{ErrorKind::io, "the server gives no checksum for it; check HF_ENDPOINT"};
  const fs::path blob = blobs / checksum;
  if (link_or_copy(blob, target) || link_or_copy(library / "blobs" / checksum, target)) return {};
  const std::uint64_t bytes =
      std::strtoull(header("x-linked-size", "content-length").c_str(), nullptr, 10);
  if (bytes >= 1U << 20U)
    fmt::print(stderr, "downloading {}, {}\n", file,
               format_bytes(static_cast<std::int64_t>(bytes)));
  HYPS_CHECK(download_verified(path, bytes, blob));
  return link_or_copy(blob, target) ? Status() : no_space(target, bytes);
}

}  // namespace hyps::cli
