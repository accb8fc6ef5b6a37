#include "agents/kubelet/node/gauges.h"

#include <sys/stat.h>
#include <sys/statvfs.h>

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>

#include "agents/kubelet/node/volume_disks.h"
#include "agents/kubelet/volumes/disk_use.h"
#include "services/common/host/os/files.h"
#include "services/common/host/system/cgroups.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;

int64_t number_in_file(const char* path) {
  std::ifstream in(path);
  int64_t out = 0;
  in >> out;
  return out;
}

// In "0.50 0.40 0.30 2/345 6789" the number of threads is 345.
int64_t threads() {
  std::ifstream in("/proc/loadavg");
  std::string skipped, running;
  in >> skipped >> skipped >> skipped >> running;
  size_t slash = running.find('/');
  int64_t out = 0;
  if (slash != std::string::npos) std::istringstream(running.substr(slash + 1)) >> out;
  return out;
}

bool same_disk(const std::string& a, const std::string& b) {
  struct stat x {
  }, y{};
  return ::stat(a.c_str(), &x) != 0 || ::stat(b.c_str(), &y) != 0 || x.st_dev == y.st_dev;
}

class KernelGauges final : public Gauges {
 public:
  explicit KernelGauges(std::string state_dir) : state_dir_(std::move(state_dir)) {}

  Readings read(const std::string& image_dir) override {
    Readings out;
    out.of(Signal::kMemory) = read_memory();
    int64_t pids = number_in_file("/proc/sys/kernel/pid_max");
    out.of(Signal::kPids) = {std::max<int64_t>(pids - threads(), 0), pids};
    read_disk(state_dir_, &out.of(Signal::kNodeDisk), &out.of(Signal::kNodeInodes));
    read_disk(image_dir, &out.of(Signal::kImageDisk), &out.of(Signal::kImageInodes));
    out.one_disk = same_disk(state_dir_, image_dir);
    return out;
  }

  VolumeDisks volume_disks() override { return survey_volume_disks(state_dir_); }

  FileUse files_below(const std::string& dir) override {
    TreeSize size = size_below(dir);
    return {size.bytes, size.inodes};
  }

  std::map<std::string, int64_t> tasks() override {
    std::map<std::string, int64_t> out;
    std::error_code code;
    for (fs::directory_iterator at("/proc", code), end; !code && at != end; at.increment(code)) {
      if (!std::isdigit(static_cast<unsigned char>(at->path().filename().c_str()[0]))) continue;
      std::ifstream in(at->path() / "cgroup");
      std::string id = container_id_in(std::string(std::istreambuf_iterator<char>(in), {}));
      struct stat tasks {};
      if (!id.empty() && ::stat((at->path() / "task").c_str(), &tasks) == 0)
        out[id] += static_cast<int64_t>(tasks.st_nlink) - 2;
    }
    return out;
  }

 private:
  std::string state_dir_;
};

}  // namespace

std::unique_ptr<Gauges> make_gauges(const std::string& state_dir) {
  return std::make_unique<KernelGauges>(state_dir);
}

void read_disk(const std::string& dir, Gauge* bytes, Gauge* inodes) {
  struct statvfs disk {};
  if (dir.empty() || ::statvfs(dir.c_str(), &disk) != 0) return;
  auto block = static_cast<int64_t>(disk.f_frsize);
  *bytes = {static_cast<int64_t>(disk.f_bavail) * block,
            static_cast<int64_t>(disk.f_blocks) * block};
  *inodes = {static_cast<int64_t>(disk.f_favail), static_cast<int64_t>(disk.f_files)};
}

Gauge read_memory() {
  Gauge out;
  for (const std::string& line : read_lines("/proc/meminfo")) {
    std::istringstream words(line);
    std::string name;
    int64_t kib = 0;
    words >> name >> kib;
    if (name == "MemTotal:") out.total = kib * 1024;
    if (name == "MemAvailable:") out.available = kib * 1024;
  }
  return out;
}

}  // namespace kubus::kubelet
