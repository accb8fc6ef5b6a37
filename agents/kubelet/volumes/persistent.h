// Persistent volumes on the node: where their data is, and how it becomes a directory that
// containers can mount.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"

namespace kubus::core::v1 {
struct NFSVolumeSource;
}

namespace kubus::kubelet {

struct PersistentSource {
  enum class Kind : uint8_t { kOwn, kLocal, kHostPath, kNfs, kDevice };
  Kind kind = Kind::kLocal;
  std::string path;            // on the node; kNfs: where it will be mounted
  std::string type;            // of a hostPath
  std::string exported;        // kNfs: "server:/path"
  std::string options;         // kNfs: mount options, "a,b"
  int64_t bytes = 0;           // kOwn: the capacity
  bool read_only = false;      // kNfs
  bool created = false;        // kOwn: the directory has existed, and is never created again
  std::string state_dir = {};  // for check_disk_of(); "": the volume's disk isn't checked
  std::optional<std::string> cloned_from = {};  // kOwn: see storage::kClonedFrom
  bool fake_pool = false;                       // see KubeletOptions
};

bool is_block(const Object& volume);
// Whether kubus.io/local has provisioned the volume.
bool is_own(const Object& volume);
// Returns the directory of such a volume in `state_dir`, which may have moved since spec.local.path
// was written. "" : that path names another directory, which the node neither creates nor deletes.
// A path in another cluster's state directory stands for the same name in this one.
std::string own_directory(const std::string& state_dir, const Object& volume);
// The same for a volume's name and spec.local.path.
std::string own_directory(const std::string& state_dir, std::string_view name,
                          const std::string& local_path);

// Has the files that are being restored: it follows the name of a volume's directory, or is in the
// directory if that is a mount point.
inline constexpr const char* kRestoringName = ".kubus-restoring";

// Where the data of a PersistentVolume is. `mount_point`: for file systems that must be mounted.
// kInvalid: an unsupported kind of volume.
Result<PersistentSource> source_of(const Object& volume, const std::string& state_dir,
                                   const std::string& mount_point);
PersistentSource source_of(const core::v1::NFSVolumeSource& nfs, const std::string& mount_point);

// Who owns the files of a volume.
struct VolumeGroup {
  int64_t id = 0;
  bool only_if_root_differs = false;
  bool applied = false;  // the Pod's containers may have set other modes since, which must stay
};

// Gives the files to the group, once for each Pod. `refusal`: see give_to_group().
Status apply_group(const std::string& dir, const VolumeGroup& group,
                   std::string* refusal = nullptr);

// See check_disk_of().
Status check_disk_of(const PersistentSource& source);

// Creates or mounts what is missing, and gives the files to the group; those of a hostPath and on
// NFS keep theirs. Does nothing twice. May block for long. kInvalid: the directory is lost, or
// its disk isn't mounted.
Status make_available(const PersistentSource& source, const std::optional<VolumeGroup>& group);

// Unmounts what is mounted in `dir`, and removes the mount points. Returns a descriptor of each
// mount: closing the last one waits for the server.
std::vector<int> unmount_persistent(const std::string& dir);

}  // namespace kubus::kubelet
