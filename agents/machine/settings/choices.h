// What commands on a machine of the control plane do with the shared settings. Blocks.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "agents/machine/backups/schedule.h"
#include "agents/machine/session/session.h"
#include "agents/machine/setup/preflight.h"

namespace kubus::machine {

// Waits some seconds until the ClusterSettings have what root has chosen on this machine. Returns a
// sentence for the user if they don't yet; "": they do.
std::string await_shared_settings(const Layout& layout);

// kForbidden: the store would refuse these settings because of a guest. Passes if the store doesn't
// answer, because a restart may be the remedy.
Status check_against_guests(const Layout& layout, const ClusterConfig& running,
                            const ClusterConfig& next);

// Sets or ends this machine's schedule, whose destination becomes the machine's. `name` "": it
// keeps its name.
Status choose_backup_schedule(const Layout& layout, const std::optional<BackupSchedule>& schedule,
                              const std::string& name);
// The machine then follows the cluster's schedule with that name. If there is none, its own
// schedule gets the name.
Status define_backup_destination(Session& session, const std::string& name,
                                 const std::string& destination);

// Returns the settings that aren't in force on all machines. A refusal is a Problem instead.
std::vector<Finding> settings_not_in_force(Session& session);

}  // namespace kubus::machine
