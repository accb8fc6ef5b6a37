// Reports the last lines of failed containers to the store, where they outlive their Pods. Each run
// is reported once, and the store may skip it. Loop thread only; accesses the disk.
#pragma once

#include <map>
#include <string>

#include "agents/kubelet/pods/model.h"
#include "bus/kit/client.h"
#include "bus/ports/ports.h"

namespace kubus::kubelet {

class OutputReporter {
 public:
  OutputReporter(bus::Ports ports, kit::Client& client) : ports_(ports), client_(client) {}

  // Reports the failures that are new. `log_dir` has a directory for each container of the Pod.
  void update(const Object& pod, const ObservedPod& observed, const std::string& log_dir);
  void remove(const std::string& uid) { seen_.erase(uid); }

 private:
  struct Seen {
    int64_t attempt = -1;
    size_t hash = 0;  // of the output that the store accepted last
    int64_t recorded_at = 0;
  };
  void report(const Object& pod, const ContainerStatus& run, const std::string& output);

  bus::Ports ports_;
  kit::Client& client_;
  std::map<std::string, std::map<std::string, Seen>> seen_;  // by Pod uid and container
};

}  // namespace kubus::kubelet
