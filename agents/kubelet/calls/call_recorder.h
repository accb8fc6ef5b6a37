// Passes the calls of each interval to the bus, the node's files and Prometheus. Loop thread only.
#pragma once

#include <map>
#include <memory>

#include "agents/kubelet/calls/call_metrics.h"
#include "bus/ports/ports.h"
#include "bus/subjects.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/kinds/request_files/files.h"

namespace kubus::kubelet {

class CallRecorder {
 public:
  CallRecorder(bus::Ports ports, bus::Subjects subjects, std::string node,
               requests::Appender files);
  // Keeps the unfinished minute, and removes the series.
  ~CallRecorder();

  void add(const Object& pod, const calls::Peer& peer, const calls::Tally& tally);
  // Ends the interval that began at `start`, in Unix seconds.
  void finish_interval(int64_t start);

 private:
  struct Workload {
    uint64_t revision = UINT64_MAX;  // the lowest of its Pods; for purges and readers' permissions
    calls::Figures figures;
  };
  using Workloads = std::map<requests::RouteName, Workload>;
  static std::vector<requests::Entries> take_entries(Workloads* from, requests::Series series);
  void publish(calls::Figures* figures);
  void write(std::vector<requests::Entries> entries);

  bus::Ports ports_;
  bus::Subjects subjects_;
  std::string node_, write_error_;
  std::shared_ptr<requests::Appender> files_;
  Workloads interval_, minute_;
  int64_t minute_start_ = 0;
  int writes_ = 0;  // that haven't finished
  CallMetrics metrics_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
