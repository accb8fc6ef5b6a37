// What the node has left of its resources, and what Pods use of them, as a port. The adapter reads
// the kernel.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace kubus::kubelet {

// In the order in which shortages are handled.
enum class Signal : uint8_t {
  kMemory,
  kNodeDisk,  // the file system with the kubelet's state: logs, emptyDirs, and usually claims
  kNodeInodes,
  kImageDisk,  // the file system with images and the containers' own files
  kImageInodes,
  kPids,
};
constexpr size_t kSignals = 6;

struct Gauge {
  int64_t available = 0;
  int64_t total = 0;  // 0: it can't be read
};

struct Readings {
  std::array<Gauge, kSignals> gauges;
  bool one_disk = true;  // images and the kubelet's state are in the same file system
  Gauge& of(Signal s) { return gauges[static_cast<size_t>(s)]; }
  const Gauge& of(Signal s) const { return gauges[static_cast<size_t>(s)]; }
  // Whether the signal is about the file system with the kubelet's state.
  bool is_of_node_disk(Signal s) const {
    bool of_images = s == Signal::kImageDisk || s == Signal::kImageInodes;
    return s == Signal::kNodeDisk || s == Signal::kNodeInodes || (of_images && one_disk);
  }
};

struct FileUse {
  int64_t bytes = 0, inodes = 0;
};

struct VolumeDirectory {
  std::string name, path;
  bool deletable = false;  // the node deletes its files with its PersistentVolume
};

// A file system with persistent volumes.
struct VolumeDisk {
  std::string mount_point;
  bool is_node_disk = false;  // Signal::kNodeDisk measures it
  Gauge bytes, inodes;
  std::vector<VolumeDirectory> volumes;
};

struct VolumeDisks {
  std::vector<VolumeDisk> mounted = {};
  std::set<std::string> missing = {};  // mount points
};

class Gauges {
 public:
  virtual ~Gauges() = default;
  // `image_dir`: a directory in the file system of the images; "" : unknown.
  virtual Readings read(const std::string& image_dir) = 0;

  // The following may take long; call them on a worker thread.
  virtual VolumeDisks volume_disks() { return {}; }
  // What is below `dir`, without other file systems mounted there.
  virtual FileUse files_below(const std::string& dir) = 0;
  // Returns the number of tasks of each container, by its id in the runtime.
  virtual std::map<std::string, int64_t> tasks() = 0;
};

std::unique_ptr<Gauges> make_gauges(const std::string& state_dir);

Gauge read_memory();
// Leaves the gauges as they are if the file system of `dir` can't be read.
void read_disk(const std::string& dir, Gauge* bytes, Gauge* inodes);

}  // namespace kubus::kubelet
