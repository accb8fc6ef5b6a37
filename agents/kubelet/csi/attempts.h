// One attempt to bring one Pod's use of a CSI volume to its desired state. All steps can be
// repeated. Loop thread only.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "agents/kubelet/csi/drivers.h"
#include "agents/kubelet/csi/node_reporter.h"
#include "agents/kubelet/csi/records.h"
#include "agents/kubelet/pods/tokens.h"
#include "bus/kit/recorder.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

// What attempts work with. They end silently when `owner` has ended.
struct CsiTools {
  bus::Ports ports;
  kit::Client& client;
  kit::Recorder& recorder;
  CsiPlugins& plugins;
  const CsiDrivers& drivers;
  const CsiNodeReporter& reporter;
  TokenCache& tokens;
  std::string node, state_dir;
  std::function<void()> report_in_use;  // CsiVolume::attached has changed
  Lifetime::Watch owner;
};

struct CsiOutcome {
  Status status;
  bool waits = false;   // the error only means that something isn't there yet
  bool repeat = false;  // the driver needs to publish the volume periodically
};

// For both, the volume and its use at `target` must exist until `done` is called, at once or later.

// Waits for the attachment, stages, publishes and expands, as far as that is still needed. Sets
// CsiUse::ready when containers can use the volume: a failed expansion doesn't prevent that.
void set_up(const CsiTools& tools, CsiVolume& volume, const std::string& target,
            std::function<void(CsiOutcome)> done);
// Unpublishes, and unstages after the last use. Never deletes files of the volume.
void tear_down(const CsiTools& tools, CsiVolume& volume, const std::string& target,
               std::function<void(CsiOutcome)> done);

}  // namespace kubus::kubelet
