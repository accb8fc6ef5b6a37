// A trial: a cluster that runs a backup beside the real one, without an effect outside itself.
#pragma once

#include <string>

#include "agents/machine/state/layout.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {

struct TrialFiles {
  std::string dir;

  explicit TrialFiles(const Layout& layout) : dir(layout.dir + "/trial") {}
  // Exists once the files of the claims are there, and Pods may start.
  std::string filled() const { return dir + "/filled"; }
  // While the trial runs, the network namespace of the machine is mounted here.
  std::string outside() const { return dir + "/outside"; }
  // Exists before any other file of a trial does.
  std::string marker() const { return dir + "/is-a-trial"; }
};

inline bool is_trial(const Layout& layout) {
  return exists(TrialFiles(layout).marker());
}

// On the loopback interface of a trial: the SOCKS proxy through which containerd pulls images.
inline constexpr uint16_t kPullRelayPort = 1080;

}  // namespace kubus::machine
