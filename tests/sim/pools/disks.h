// A machine's disk: its kubelet's state directory, with a real pool in a file. All functions block,
// and throw if the system refuses something.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "schemas/lib/base/result.h"

namespace kubus::sim::pools {

// Gives the process mounts of its own, with an empty /dev/shm for the disks. So they all end with
// the process. The error says what this machine lacks. Call it before the first thread starts.
Status enter_own_mounts();

// Creates the smallest pool that Kubus accepts, and mounts it.
void create_pool(const std::string& disk);
// Unmounts everything, and takes back what the pool hasn't made durable.
void cut_power(const std::string& disk);
// Replaces `image` by what a power cut would leave of the disk now.
void take_image(const std::string& disk, const std::string& image);

enum class ImagePart : uint8_t { kMachine, kPool };
// The disk must have no mounts.
void restore_image(const std::string& image, const std::string& disk, ImagePart part);

struct Subvolume {
  enum class Sort : uint8_t { kLive, kSnapshot, kRound, kOther };
  Sort sort = Sort::kOther;
  std::string path;
  std::string volume;  // whose files it has
  std::string id;      // of the snapshot or round
};
// Returns those of the mounted pool, oldest first.
std::vector<Subvolume> list_subvolumes(const std::string& disk);

// The space that synced files take together.
class Extents {
 public:
  void add_file(const std::string& path);
  void add_folder(const std::string& path);
  int64_t bytes() const;

 private:
  std::map<uint64_t, int64_t> lengths_;  // by their address in the pool
};

}  // namespace kubus::sim::pools
