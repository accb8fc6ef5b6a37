// Keeps the images of the Pods whose standby this node is. Loop thread only.
#pragma once

#include "agents/kubelet/workers/pod_workers.h"
#include "bus/kit/informer.h"

namespace kubus::kubelet {

class StandbyImages {
 public:
  // `standbys`: those whose copies this node keeps.
  StandbyImages(bus::Ports ports, const kit::Informer& standbys, PodWorkers& workers,
                const std::string& state_dir, std::function<bool()> is_disk_short);

  // Names the first missing image of the VolumeStandby; "" if the node has all. The cause is
  // that of the first failure.
  std::string obstacle(const std::string& uid) const;

 private:
  using Key = std::pair<std::string, std::string>;  // the VolumeStandby's uid, and the image
  struct Entry {
    std::string id, obstacle;
    bus::Instant due;
    int failures = 0;  // in a row
    bool is_busy = false;
  };
  void poll();
  void check(const Key& key, const Object& standby);
  void finish(const Key& key, const Result<Image>& image);

  bus::Ports ports_;
  const kit::Informer& standbys_;
  PodWorkers& workers_;
  std::string file_;  // has `kept_`, because the collector starts before the store answers
  std::set<std::string> kept_;
  std::function<bool()> is_disk_short_;
  std::map<Key, Entry> entries_;
  std::unique_ptr<bus::Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
