#include "agents/images/blob_store.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <openssl/evp.h>
#include <unistd.h>

#include <filesystem>

#include "agents/images/description.h"
#include "agents/images/layers.h"
#include "schemas/lib/base/hex.h"
#include "services/common/host/image/sha256.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/images/servers.h"
#include "services/common/kinds/registry/protocol.h"

namespace kubus::images {
namespace {

namespace fs = std::filesystem;

constexpr std::chrono::minutes kIdleUploadTime(15), kPushTime(120), kUnnamedTime(24 * 60);
constexpr int64_t kMaxFolderFiles = 50'000, kMaxFolderUploads = 200;
// The last sync of a large layer would otherwise stall all other uploads, and the store's journal.
constexpr int64_t kSyncBytes = 16 << 20;

std::vector<fs::path> entries_of(const fs::path& dir) {
  std::vector<fs::path> out;
  std::error_code code;
  for (fs::directory_iterator at(dir, code), end; !code && at != end; at.increment(code))
    out.push_back(at->path());
  return out;
}

bool is_younger(const std::string& file, std::chrono::minutes age) {
  std::error_code missing;
  auto written = fs::last_write_time(file, missing);
  return !missing && fs::file_time_type::clock::now() - written < age;
}

// A blob without a mark stays longer, so a failure does no harm.
void set_mark(const std::string& file) {
  (void)write_in_place(file, "");
}

void clear_marks(const std::string& blob) {
  for (const char* mark : {".new", ".old", ".used"}) ::unlink((blob + mark).c_str());
}

void remove_blob(const std::string& blob) {
  clear_marks(blob);
  for (const char* mark : {".checked", kUnpackedMark}) ::unlink((blob + mark).c_str());
  ::unlink(blob.c_str());
}

void remove_unless_used(const std::string& blob, std::chrono::minutes within) {
  if (!is_younger(blob + ".new", within) && !is_younger(blob + ".used", within)) remove_blob(blob);
}

// Stops where the kubelet would warn, well before it evicts Pods.
Status check_free_space(const std::string& dir) {
  constexpr uintmax_t kEnough = uintmax_t{20} << 30;
  std::error_code unknown;
  fs::space_info disk = fs::space(dir, unknown);
  if (unknown || disk.available > std::min(disk.capacity / 10, kEnough)) return {};
  return Error(Code::kInternal,
               fmt::format("its disk is nearly full; free some space, or label the node {}=false",
                           pushed::kKeeperLabel));
}

}  // namespace

BlobStore::Usage BlobStore::measure(const std::string& folder) {
  Usage out;
  for (const fs::path& file : entries_of(dir_of(folder))) {
    std::error_code missing;
    if (uintmax_t size = fs::file_size(file, missing); !missing)
      out.bytes += static_cast<int64_t>(size);
    out.files += file.has_extension() ? 0 : 1;
    out.uploads += file.extension() == ".upload" ? 1 : 0;
  }
  bytes_[folder] = out.bytes;
  return out;
}

Status BlobStore::start(const std::string& folder, const std::string& file) {
  for (const std::string& dir : {root_, dir_of(folder)}) {
    if (Status s = exists(dir) ? Status() : make_durable_directory(dir); !s) return s;
  }
  if (Usage used = measure(folder);
      used.files >= kMaxFolderFiles || used.uploads >= kMaxFolderUploads) {
    return Error(Code::kTooManyRequests,
                 fmt::format("a namespace can have up to {} blobs and {} unfinished uploads",
                             kMaxFolderFiles, kMaxFolderUploads));
  }
  if (Status s = write_in_place(file, "", {.mode = kSecretMode}); !s) return s;
  Upload& upload = uploads_[file] = {{EVP_MD_CTX_new(), EVP_MD_CTX_free}};
  EVP_DigestInit(upload.hash.get(), EVP_sha256());
  return {};
}

Result<Blob> BlobStore::write(const Piece& piece) {
  std::string file = fmt::format("{}/{}.upload", dir_of(piece.folder), piece.upload);
  if (Status s = piece.starts ? start(piece.folder, file) : Status(); !s) return s.error();
  auto upload = uploads_.find(file);
  if (upload == uploads_.end())
    return refusal(Code::kNotFound, "BLOB_UPLOAD_UNKNOWN", "the upload has ended; push again");
  if (int64_t size = upload->second.size; piece.offset.value_or(size) != size)
    return refusal(Code::kConflict, kRangeInvalid, fmt::format("the next byte must be {}", size));
  Result<Blob> out = append(piece, file, upload->second);
  if (!out || piece.ends) cancel(piece.folder, piece.upload);
  return out;
}

Status BlobStore::make_room(const Piece& piece) {
  int64_t most = piece.max_folder - std::ssize(piece.bytes);
  if (piece.bytes.empty() || bytes_[piece.folder] <= most || measure(piece.folder).bytes <= most)
    return {};
  for (fs::path& file : entries_of(dir_of(piece.folder))) {
    if (file.extension() == ".old") remove_unless_used(file.replace_extension(), kIdleUploadTime);
  }
  if (measure(piece.folder).bytes <= most) return {};
  return over_limit(kNamespaceLimit, piece.max_folder);
}

Result<Blob> BlobStore::append(const Piece& piece, const std::string& file, Upload& upload) {
  upload.size += std::ssize(piece.bytes);
  if (upload.size > piece.max_blob) return over_limit(kImageLimit, piece.max_blob);
  if (Status s = make_room(piece); !s) return s.error();
  if (Status s = check_free_space(root_); !s) return s.error();
  bytes_[piece.folder] += std::ssize(piece.bytes);
  EVP_DigestUpdate(upload.hash.get(), piece.bytes.data(), piece.bytes.size());
  bool syncs = piece.ends || upload.size - upload.synced >= kSyncBytes;
  if (syncs) upload.synced = upload.size;
  int fd = ::open(file.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC);
  bool written = fd >= 0 && write_all(fd, piece.bytes) && (!syncs || ::fdatasync(fd) == 0);
  Status status = written ? Status() : errno_error("cannot write the blob");
  if (fd >= 0) ::close(fd);
  if (!status) return status.error();
  return piece.ends ? finish(piece, file, upload) : Blob{upload.size};
}

Result<Blob> BlobStore::finish(const Piece& piece, const std::string& file, const Upload& upload) {
  unsigned char hash[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  EVP_DigestFinal(upload.hash.get(), hash, &size);
  std::string digest = "sha256:" + to_hex({hash, size});
  if (!piece.digest.empty() && piece.digest != digest) {
    return refusal(Code::kBadRequest, "DIGEST_INVALID",
                   fmt::format("the content has the digest {}, not {}", digest, piece.digest));
  }
  std::string dir = dir_of(piece.folder), blob = blob_file(dir, digest);
  bool is_new = !exists(blob);
  if (::rename(file.c_str(), blob.c_str()) != 0) return errno_error("cannot keep the blob");
  set_mark(blob + ".checked");
  ::unlink((blob + kUnpackedMark).c_str());  // the earlier file may have been damaged
  if (is_new) set_mark(blob + ".new");
  if (Status s = sync_directory(dir); !s) return s.error();
  return use(piece.folder, digest);
}

void BlobStore::cancel(const std::string& folder, const std::string& upload) {
  std::string file = fmt::format("{}/{}.upload", dir_of(folder), upload);
  uploads_.erase(file);
  ::unlink(file.c_str());
}

Result<Blob> BlobStore::use(const std::string& folder, const std::string& digest) {
  std::string blob = blob_file(dir_of(folder), digest);
  std::error_code missing;
  uintmax_t size = fs::file_size(blob, missing);
  if (missing) return refusal(Code::kNotFound, "BLOB_UNKNOWN", "the namespace has no " + digest);
  set_mark(blob + ".used");
  return Blob{static_cast<int64_t>(size), digest};
}

bool BlobStore::hold(const pushed::Image& image) {
  std::string dir = dir_of(image.folder);
  auto found = describe(dir, image.digest);
  if (!found || found->blobs != image.blobs || found->size != image.size) return false;
  for (const std::string& digest : image.blobs) clear_marks(blob_file(dir, digest));
  return true;
}

void BlobStore::sweep(const std::set<std::string>& named) {
  for (const fs::path& dir : entries_of(root_)) {
    if (!pushed::is_folder(dir.filename().string())) continue;
    for (const fs::path& path : entries_of(dir)) {
      const std::string& file = path.native();
      if (path.extension() == ".upload" &&
          (!uploads_.contains(file) || !is_younger(file, kIdleUploadTime)))
        cancel(dir.filename(), path.stem());
      if (!pushed::is_digest("sha256:" + path.filename().string())) continue;
      if (named.contains(file)) {
        clear_marks(file);
      } else if (!exists(file + ".old")) {
        set_mark(file + ".old");
      } else if (exists(file + ".new") || !is_younger(file + ".old", kUnnamedTime)) {
        remove_unless_used(file, kPushTime);
      }
    }
    if (::rmdir(dir.c_str()) == 0) bytes_.erase(dir.filename());
  }
}

std::vector<std::string> drop_damaged(const std::set<std::string>& blobs) {
  constexpr uintmax_t kMaxHashedBytes = 1 << 30;
  std::vector<std::string> out;
  uintmax_t hashed = 0;
  for (const std::string& blob : blobs) {
    std::error_code missing;
    uintmax_t size = fs::file_size(blob, missing);
    std::string mark = blob + ".checked";
    if (missing || hashed >= kMaxHashedBytes ||
        (is_younger(mark, std::chrono::hours(24)) &&
         fs::last_write_time(blob, missing) <= fs::last_write_time(mark, missing)))
      continue;
    hashed += size;
    set_mark(mark);
    // A failure to read proves no damage.
    auto hash = agents::sha256_of_file(blob);
    if (hash && !blob.ends_with(*hash)) remove_blob(out.emplace_back(blob));
  }
  return out;
}

}  // namespace kubus::images
