// Calls to the file systems that Pods name. Any of them can hang for good, as a share does whose
// server is off. So they run on threads of their own, and only the Pods with such a path wait. Loop
// thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/result.h"

namespace kubus::kubelet {

class ForeignFiles {
 public:
  // Called after each job of a Pod. `late`: the Pod has got kTimeout because of that job.
  using OnEnd = std::function<void(const std::string& uid, bool late)>;

  ForeignFiles(bus::Ports ports, OnEnd on_end) : ports_(ports), on_end_(std::move(on_end)) {}

  // Runs a short job that uses these paths, after the Pod's earlier jobs; without paths, at once.
  // The job must own all that it uses. `done` gets its result, or kTimeout with the path that
  // doesn't answer: after ten seconds, or at once while an earlier job of the Pod or the path
  // hangs.
  void run(const std::string& uid, std::vector<std::string> paths, std::function<Status()> job,
           std::function<void(Status)> done);

 private:
  struct Progress;
  struct Call {
    std::string uid;
    std::shared_ptr<Progress> progress;
    std::function<void(Status)> done;  // empty: it has got kTimeout
    std::unique_ptr<bus::Timer> patience = {};
    std::set<std::string> refused = {};  // the uids of the Pods that have got kTimeout
  };

  void on_end(uint64_t number);

  bus::Ports ports_;
  OnEnd on_end_;
  std::map<uint64_t, Call> calls_;
  uint64_t numbers_ = 0;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
