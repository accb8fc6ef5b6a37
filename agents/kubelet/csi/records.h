// The CSI volumes of this node, and their records on disk. A record is written before a plugin is
// called, so whatever a plugin may have done is reverted, also after a restart.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "bus/ports/ports.h"
#include "services/common/kinds/storage/csi.h"

namespace kubus::kubelet {

// One Pod's use of a volume.
struct CsiUse {
  // ---- in the record ----
  std::string uid, name;      // of the Pod, and of the volume in it
  std::string claim, volume;  // names of the objects; "" : an inline volume
  bool may_be_published = false;
  bool mount_point = false;  // the plugin has mounted the target, and it was ready
  // ---- in memory ----
  bool ready = false;
  Object pod;             // empty: not known since the restart
  bool released = false;  // the Pod has ended
  Status error;           // of the last attempt
  bool waits = false;     // the error only means that something isn't there yet
  std::string reported;   // the last error that was passed on
  int failures = 0;
  bus::Instant since;               // when a container first needed it
  std::optional<bus::Instant> due;  // the next attempt
  std::vector<std::function<void(Result<std::string>)>> waiters;
};

// Paths are relative to the kubelet's directory, and begin with a slash.
struct CsiVolume {
  // ---- in the record ----
  storage::CsiHandle handle;
  std::string staging;    // "" : an inline volume
  bool attached = false;  // it is listed in the Node's status.volumesInUse
  bool may_be_staged = false;
  int64_t bytes = 0;                   // the size of its file system on this node; 0: unknown
  std::map<std::string, CsiUse> uses;  // by target path
  // ---- in memory ----
  bool staged = false, busy = false;
  std::unique_ptr<bus::Timer> timer, ending;  // for the next attempt, and the present one
};

// Writes the record durably, or removes it if the volume has no uses.
Status save_record(const std::string& state_dir, const CsiVolume& volume);
// Returns the volumes of all records. Logs damaged ones.
std::vector<CsiVolume> read_records(const std::string& state_dir, bus::Log& log);

}  // namespace kubus::kubelet
