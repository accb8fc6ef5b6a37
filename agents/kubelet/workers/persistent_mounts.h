// Makes the persistent volumes of Pods available on this node: from a claim to its volume to a
// directory, with a view in the Pod's directory for backup agents. Mounts on a worker thread. Loop
// thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "agents/kubelet/pods/reference_cache.h"
#include "agents/kubelet/volumes/foreign_files.h"
#include "agents/kubelet/volumes/persistent.h"
#include "agents/kubelet/workers/configs.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::kubelet {

// Returns the name of the claim's PersistentVolume, or why a Pod can't use it. `claim` may be
// empty. Pure.
Result<std::string> usable_volume(const Object& pod, const storage::PodClaim& used,
                                  const Object& claim);

class CsiVolumes;
class MoveMarks;

class PersistentMounts {
 public:
  using Paths = std::map<std::string, std::string>;  // on the node, by the Pod's name of the volume

  // `references`, `files`, `csi` and `identity` outlive it. `csi` null: the node has no CSI
  // plugins.
  PersistentMounts(bus::Ports ports, ReferenceCache& references, ForeignFiles& files,
                   CsiVolumes* csi, const Identity& identity)
      : ports_(ports), references_(references), files_(files), csi_(csi), identity_(identity) {}

  void obey(const MoveMarks& marks) { marks_ = &marks; }
  void use_fake_pool() { fake_pool_ = true; }
  // Returns why a move keeps the Pod from one of its claims, which must be in `references`.
  Status check_marks(const Object& pod) const;
  // The Pod's claims must be in `references`. Calls back at once or later; errors name the volume.
  void mount(const Object& pod, std::function<void(Result<Paths>)> done);
  // Only creates the views in the directory of a Pod that may be running already; its files keep
  // their owners. Errors: a volume couldn't be looked up, or doesn't answer.
  void show(const Object& pod, std::function<void(Status)> done);
  // Nothing of the Pod runs any more. False: a CSI plugin still has one of its volumes.
  bool unmount(const std::string& uid);
  // Calls back, at once or later, with the directories of a running Pod's claims, by the claim's
  // name. Block devices have none, and an error gives none at all.
  void locate_claims(const Object& pod, std::function<void(const Paths&)> done);

 private:
  // The volumes of one Pod, while they are looked up.
  struct Request {
    Object pod;
    std::vector<std::pair<std::string, std::string>> claimed;  // PersistentVolumes, by volume
    std::vector<std::pair<std::string, PersistentSource>> sources;
    std::vector<std::pair<std::string, Object>> of_plugins;  // an empty Object: an inline volume
    Paths ready;
    std::function<void(Result<Paths>)> done;
  };
  struct Mounted {
    Paths paths;
    std::vector<std::pair<std::string, Object>> of_plugins;
    std::vector<std::string> directories;  // those that are on this node's disks
  };
  // Reads the claims first, which look_up() needs in `references_`.
  void fetch_and_look_up(const std::shared_ptr<Request>& request, std::function<void(Status)> done);
  void look_up(const std::shared_ptr<Request>& request, std::function<void(Status)> done);
  Status look_up_claims(Request* request) const;
  Status look_up_volumes(Request* request) const;
  void prepare(const std::shared_ptr<Request>& request);
  void make_source_available(const std::shared_ptr<Request>& request);
  void create_views(const Request& request, std::function<void(Status)> done);
  void mount_csi(const std::shared_ptr<Request>& request);
  void finish(const std::shared_ptr<Request>& shared);
  Paths directories_of_claims(const Request& request) const;
  std::string mount_point(const Object& pod, const std::string& volume) const;
  std::string mounts_dir(const std::string& uid) const {
    return identity_.state_dir + "/mounts/" + uid;
  }

  bus::Ports ports_;
  ReferenceCache& references_;
  ForeignFiles& files_;
  CsiVolumes* csi_;
  const MoveMarks* marks_ = nullptr;
  bool fake_pool_ = false;
  const Identity& identity_;
  std::map<std::string, std::optional<Mounted>> pods_;  // by uid; nullopt: not all is mounted yet
  std::map<std::string, std::optional<Paths>> claim_paths_;  // by uid; nullopt: not found yet
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
