// Records the results of backups in the cluster, where the diagnosis turns them into Problems: a
// ConfigMap for each machine with a schedule, one while the last backup by hand has failed, and one
// for each machine that has found damage at a destination.
#pragma once

#include <boost/json/object.hpp>
#include <memory>
#include <string>

#include "agents/machine/backups/schedule.h"
#include "agents/machine/session/session.h"
#include "services/common/kinds/backups/consistency.h"

namespace kubus::machine {

// Connects as a component. The history shows its writes as the cluster's own, and `kubus undo last`
// passes over them.
Result<std::unique_ptr<Session>> open_as_cluster(const Layout& layout);

// After a success it also deletes the reports of machines that have left the control plane.
Status report_schedule(const Layout& layout, const BackupSchedule& schedule,
                       const LastBackup& last);
// Deletes the reports of this machine's schedule and of the backup by hand.
Status withdraw_reports(const Layout& layout);
// For a backup with volumes outside a schedule. `error` "": it has worked.
Status report_single_backup(const Layout& layout, const std::string& error);
// Reports the problems in this machine's ledgers, or that there are none.
Status report_damage(const Layout& layout);
// Sets or removes the claim's backups::kChangedAnnotation. Prints a warning if that fails.
void report_consistency(const Layout& layout, const Object& claim,
                        const backups::Consistency& consistency);
// Sets the annotations of a ConfigMap in kube-system that is no report.
Status announce(const Layout& layout, const std::string& name, boost::json::object annotations);
// Merges these annotations into those of the namespace kube-system.
Status annotate_system(const Layout& layout, boost::json::object annotations);

}  // namespace kubus::machine
