// Keeps the logs of Pods where collectors read them: ROOT/pods/NS_NAME_UID/CONTAINER/N.log, and
// links to these files in ROOT/containers. Collectors mount only ROOT, so the files are there, and
// the Pod's own log directory is a link to them. Loop thread only; accesses the disk.
#pragma once

#include <map>
#include <string>

#include "agents/kubelet/pods/model.h"
#include "bus/ports/ports.h"

namespace kubus::kubelet {

class PublicLogs {
 public:
  // `root`: "/var/log"; "" : logs stay in the Pods' own directories.
  PublicLogs(bus::Log& log, std::string root) : log_(log), root_(std::move(root)) {}

  // Updates the Pod's directory and the links of its containers. `own`: the directory that the
  // runtime writes to. If ROOT can't be used, the Pod runs all the same, with its logs in `own`.
  void update(const DesiredPod& pod, const ObservedPod& observed, const std::string& own);
  // Removes the logs and links of a Pod.
  void remove(const std::string& uid);

 private:
  struct Pod {
    bool is_public = false;
    std::map<std::string, std::string> links;  // by container id
  };

  bus::Log& log_;
  std::string root_;
  std::map<std::string, Pod> pods_;  // by uid
};

}  // namespace kubus::kubelet
