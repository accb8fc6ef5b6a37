// Names every path of a node's pool. Pure. The names of folders end with a slash.
//
//   volumes/VOLUME             the files that Pods use
//   snapshots/ID/VOLUME        a read-only snapshot, beside snapshots/ID/record.json
//   standby/VOLUME/ROUND       a read-only snapshot that a standby's source has taken or sent
//   round-history              the names of the rounds that these files have been through
//   backup/VOLUME              the snapshot of a running backup
#pragma once

#include <string>

namespace kubus::pool {

class PoolLayout {
 public:
  // `kubelet` is the kubelet's state directory.
  explicit PoolLayout(const std::string& kubelet) : root_(kubelet + "/pool") {}

  // The mount point. It is a plain directory while the pool isn't mounted.
  const std::string& root() const { return root_; }
  // A file beside the pool, which exists if the sizes of its claims reserve no space.
  std::string limits_mark() const { return root_ + ".limits"; }

  std::string volumes() const { return root_ + "/volumes/"; }
  std::string volume(const std::string& name) const { return volumes() + name; }

  std::string snapshots() const { return root_ + "/snapshots/"; }
  std::string snapshot(const std::string& id) const { return snapshots() + id + "/"; }
  std::string record(const std::string& id) const { return snapshot(id) + "record.json"; }

  std::string rounds() const { return root_ + "/standby/"; }
  std::string rounds_of(const std::string& volume) const { return rounds() + volume + "/"; }
  std::string round_history() const { return root_ + "/round-history"; }

  std::string backups() const { return root_ + "/backup/"; }

 private:
  std::string root_;
};

}  // namespace kubus::pool
