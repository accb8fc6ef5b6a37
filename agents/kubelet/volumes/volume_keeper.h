// Maintains the directories of this node's kubus.io/local volumes: creates them and records that on
// the PersistentVolume, adapts their size to the capacity, and deletes them with it. Loop thread
// only.
#pragma once

#include <map>
#include <memory>
#include <set>
#include <string>

#include "agents/kubelet/volumes/deletion.h"
#include "agents/kubelet/volumes/persistent.h"
#include "bus/kit/client.h"
#include "bus/kit/informer.h"
#include "bus/kit/reconciler.h"
#include "bus/kit/recorder.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

class MoveMarks;

class VolumeKeeper {
 public:
  // `state_dir` "" : the node has no disk, and there are no directories. The others outlive it.
  VolumeKeeper(bus::Ports ports, kit::Client& client, kit::Recorder& recorder,
               const std::string& node, std::string state_dir, const kit::Informer* pods = nullptr);
  // Before start(). Marked directories are neither created nor deleted.
  void obey(MoveMarks& marks) { marks_ = &marks; }
  void use_fake_pool() { fake_pool_ = true; }
  void start();
  const kit::Informer& informer() const { return volumes_; }
  // Records the reason of a storage::Risk on the volume; "": it has none.
  void set_risk(const std::string& volume, std::string_view reason);
  // Returns the volume whose directory has that name; empty if there is none.
  Object volume_in(const std::string& directory) const;
  // Of the volumes in the directories with these names, starts deleting the one that has been kept
  // longest after its claim, unless a deletion is in progress. Returns false if no space is about
  // to become free: nothing is kept, or the control plane doesn't agree in time. Without it, the
  // files may be in use again.
  bool drop_kept(const std::set<std::string>& directories);

 private:
  enum class Deletion : uint8_t { kRunning, kDone, kPostponed };

  void on_volume(const kit::Informer::Change& change);
  void reconcile(kit::Pass& pass);
  void record_directory(kit::Pass& pass, const Object& volume);
  void record_risk(kit::Pass& pass, const Object& volume);
  void create(const Object& volume, const PersistentSource& source);
  void remove(const Object& volume);
  void delete_files(const Object& volume, int64_t restored_at);
  void end_deletion(const Object& volume, bus::Duration retry_after);
  void watch_use();
  VolumeUsers users() const;

  bus::Ports ports_;
  kit::Client& client_;
  kit::Recorder& recorder_;
  std::string state_dir_;
  const kit::Informer* pods_;  // of this node; null: none has finished
  MoveMarks* marks_ = nullptr;
  bool fake_pool_ = false;
  kit::Informer volumes_;
  kit::Reconciler reconciler_;
  std::map<std::string, Deletion> deletions_;  // by uid
  std::map<std::string, bool> creations_;      // by uid: whether it is done
  std::map<std::string, std::string> risks_;   // by uid, once it is measured
  std::string dropping_;                       // the volume that drop_kept() chose last
  bus::Instant dropping_since_;
  std::unique_ptr<bus::Timer> use_timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
