#include "services/store/replication/disk.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <cstring>
#include <filesystem>

#include "services/common/host/os/files.h"

namespace kubus::store {
namespace {

struct OpenFile {
  OpenFile(const std::string& path, int flags)
      : fd(::open(path.c_str(), flags | O_CLOEXEC, 0600)) {}
  ~OpenFile() {
    if (fd >= 0) ::close(fd);
  }
  OpenFile(const OpenFile&) = delete;
  int fd;
};

Error io_error(const char* doing, const std::string& path) {
  Code code = errno == ENOENT ? Code::kNotFound : Code::kUnavailable;
  return Error(code, std::string(doing) + " " + path + ": " + std::strerror(errno));
}

bool write_all(int fd, uint64_t offset, std::span<const ByteView> parts) {
  std::vector<iovec> all;
  for (ByteView part : parts) {
    if (!part.empty()) all.push_back({const_cast<uint8_t*>(part.data()), part.size()});
  }
  for (size_t next = 0; next < all.size();) {
    int count = static_cast<int>(std::min<size_t>(all.size() - next, IOV_MAX));
    ssize_t written = ::pwritev(fd, &all[next], count, static_cast<off_t>(offset));
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return false;
    auto left = static_cast<size_t>(written);
    offset += left;
    while (next < all.size() && left >= all[next].iov_len) left -= all[next++].iov_len;
    if (left > 0)
      all[next] = {static_cast<char*>(all[next].iov_base) + left, all[next].iov_len - left};
  }
  return true;
}

class FileDisk : public Disk {
 public:
  explicit FileDisk(std::string directory) : directory_(std::move(directory)) {}

  Result<std::vector<std::string>> list() override {
    std::vector<std::string> names;
    std::error_code code;
    for (const auto& item : std::filesystem::directory_iterator(directory_, code))
      names.push_back(item.path().filename());
    if (code) return Error(Code::kUnavailable, "reading " + directory_ + ": " + code.message());
    std::ranges::sort(names);
    return names;
  }

  Result<Buffer> read(const std::string& name, uint64_t offset, size_t size) override {
    OpenFile file(path(name), O_RDONLY);
    struct stat facts {};
    if (file.fd < 0 || ::fstat(file.fd, &facts) != 0) return io_error("reading", path(name));
    auto end = static_cast<uint64_t>(facts.st_size);
    Buffer out(std::min<uint64_t>(size, end - std::min(offset, end)));
    for (size_t have = 0; have < out.size();) {
      ssize_t n =
          ::pread(file.fd, &out[have], out.size() - have, static_cast<off_t>(offset + have));
      if (n < 0 && errno == EINTR) continue;
      if (n <= 0) return io_error("reading", path(name));
      have += static_cast<size_t>(n);
    }
    return out;
  }

  Status write(const std::string& name, uint64_t offset, std::span<const ByteView> parts) override {
    OpenFile file(path(name), O_WRONLY | O_CREAT);
    if (file.fd < 0 || !write_all(file.fd, offset, parts) || ::fdatasync(file.fd) != 0)
      return io_error("writing", path(name));
    return offset == 0 ? sync_directory(directory_) : Status();
  }

  Status replace(const std::string& name, ByteView content) override {
    std::string next = path(name) + ".new";
    OpenFile file(next, O_WRONLY | O_CREAT | O_TRUNC);
    if (file.fd < 0 || !write_all(file.fd, 0, {&content, 1}) || ::fdatasync(file.fd) != 0 ||
        ::rename(next.c_str(), path(name).c_str()) != 0)
      return io_error("writing", next);
    return sync_directory(directory_);
  }

  Status remove(const std::string& name) override {
    if (::unlink(path(name).c_str()) == 0 || errno == ENOENT) return {};
    return io_error("removing", path(name));
  }

  std::string path(const std::string& name) const override { return directory_ + "/" + name; }

 private:
  std::string directory_;
};

}  // namespace

Result<std::shared_ptr<Disk>> open_disk(const std::string& directory) {
  if (Status s = make_durable_directory(directory); !s) return s.error();
  // A killed process may have renamed a file without a sync.
  if (Status s = sync_directory(directory); !s) return s.error();
  return std::shared_ptr<Disk>(std::make_shared<FileDisk>(directory));
}

}  // namespace kubus::store
