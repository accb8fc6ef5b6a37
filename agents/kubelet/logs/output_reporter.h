// Reports the last lines of failed containers to the store, where they outlive their Pods. A run
// that has ended is reported once, and a stalled one a few times. The store may skip a report. Loop
// thread only; accesses the disk.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "agents/kubelet/pods/model.h"
#include "bus/kit/client.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

class OutputReporter {
 public:
  OutputReporter(bus::Ports ports, kit::Client& client) : ports_(ports), client_(client) {}

  // Reports the failures that are new. `log_dir` has a directory for each container of the Pod.
  void update(const Object& pod, const ObservedPod& observed, const std::string& log_dir);
  // Reports the runs that are stalled: they aren't ready or, for init containers, don't end.
  // Returns when to call again; nullopt: at the Pod's next change.
  std::optional<bus::Duration> sample(const Object& pod, const DesiredPod& desired,
                                      const ObservedPod& observed, const PodMemory& memory,
                                      const std::string& log_dir);
  void remove(const std::string& uid) { seen_.erase(uid); }

 private:
  // Times are Unix seconds.
  struct Stall {
    std::string run;     // its id in the runtime
    bool ready = false;  // at the last call
    int64_t since = 0;
    std::optional<int64_t> due = {};  // of the next sample
  };
  // The output that the store accepted last.
  struct Recorded {
    size_t hash = 0;
    int64_t at = 0;
  };
  struct Seen {
    int64_t attempt = -1;
    Recorded end, sample;
    Stall stall;
  };
  // Reports the lines from that time on.
  void report(const Object& pod, const ContainerStatus& run, const std::string& log_dir,
              int64_t since_seconds);

  bus::Ports ports_;
  kit::Client& client_;
  std::map<std::string, std::map<std::string, Seen>> seen_;  // by Pod uid and container
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
