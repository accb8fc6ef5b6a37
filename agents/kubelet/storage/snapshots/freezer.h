// Stops the processes of containers for a moment, by the freezer of cgroups v1 or v2. Blocks.
//
// Invariant: no container stays frozen. A separate process thaws them after ten seconds, or as soon
// as this one dies. If both are killed, the next Freezer thaws them.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::kubelet {

class Freezer {
 public:
  // `list_file` names the cgroups while they may be frozen.
  explicit Freezer(std::string list_file);

  // `containers` are the runtime's ids; those that have ended don't count. kTimeout: they weren't
  // frozen for all of `work`.
  Status while_frozen(const std::set<std::string>& containers,
                      const std::function<Status()>& work) const;

 private:
  void thaw_listed() const;

  std::string list_file_;
};

}  // namespace kubus::kubelet
