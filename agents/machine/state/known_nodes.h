// A copy of the NodeCredentials on disk. With it the bus server accepts the machines that joined as
// soon as it starts, before the store does.
#pragma once

#include <string>
#include <vector>

#include "agents/machine/state/disk.h"
#include "agents/machine/state/layout.h"
#include "schemas/lib/base/result.h"

namespace kubus::machine {

struct KnownNode {
  std::string name;
  std::string password_hash;
  bool ingress = false;
  friend bool operator==(const KnownNode&, const KnownNode&) = default;
};

// Empty if there is no file yet. kBadRequest if it is malformed.
Result<std::vector<KnownNode>> read_known_nodes(const Layout& layout);
Status write_known_nodes(const Layout& layout, const std::vector<KnownNode>& nodes,
                         Disk& disk = real_disk());

}  // namespace kubus::machine
