// The processes of the machine agent. Each returns when it is told to end. The CLI has a hidden
// verb for each, by which the supervisors of all releases start it.
#pragma once

#include "agents/machine/state/layout.h"
#include "schemas/lib/base/result.h"

namespace kubus::machine {

// `report`: a pipe that receives the result of the start; 0: none.
Status supervise(const Layout& layout, int report);
Status keep_backups(const Layout& layout);
Status keep_machine(const Layout& layout);
Status keep_member(const Layout& layout);
// In a trial: connects its containerd to registries, as a SOCKS 5 proxy.
Status keep_pulls(const Layout& layout);
Status keep_user_backups(const Layout& layout);
// A worker of keep_user_backups(), which answers on descriptor 3. `order` is
// NAMESPACE/UID/CLAIM/ACTION/BACKUP/PATH.
Status serve_user_order(const Layout& layout, const std::string& order);
Status keep_users(const Layout& layout);
Status upgrade_machine(const Layout& layout);

}  // namespace kubus::machine
