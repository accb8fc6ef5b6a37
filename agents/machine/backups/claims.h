// Where the files of claims are, and which claims are saved together. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <map>
#include <string>
#include <vector>

#include "agents/machine/backups/manifest.h"
#include "schemas/lib/object.h"
#include "services/common/kinds/backups/job.h"
#include "services/common/kinds/storage/pool_room.h"
#include "services/common/kinds/storage/provisioning.h"

namespace kubus::machine {

struct ClusterStorage {
  std::map<std::string, Object> volumes, nodes;  // by name
  std::vector<Object> claims, pods;

  // Returns the volume that the claim is bound to; an empty Object if there is none.
  Object volume_of(const Object& claim) const;
  // Returns the Pods on nodes that use the claim, and haven't finished.
  std::vector<Object> users_of(const Object& claim) const;
  // Returns the node that has the directory of a bound claim. kNotFound: no node, or several, fit
  // its volume. The node of a kubus.io/local volume needn't exist.
  Result<std::string> node_of(const Object& claim) const;
  // kUnavailable: it doesn't exist, or isn't Ready.
  Status check_node(const std::string& name) const;
  // See storage::check_pool_room(). The node must exist.
  Status check_pool(const std::string& node, const storage::PoolDemands& wanted) const;
};

// Returns why backups lack the files of such a volume; "" if they have them.
std::string reason_to_leave_out(const Object& volume);

struct LocalClaim {
  Object claim, volume;
};
// Returns `node` if the volume has no proof of being there, else "". A node can give itself the
// labels that a nodeAffinity selects; only kubus.io/local records the node by its name.
std::string unproven_node(const LocalClaim& local, const std::string& node);

// Claims of one node and namespace that a Pod uses together, if it has commands for backups or a
// claim in the pool.
struct ClaimGroup {
  std::string node;
  std::vector<LocalClaim> claims;
};
struct BackupPlan {
  std::vector<ClaimGroup> groups;
  std::vector<SavedClaim> others;  // with the reason why they can't be saved
};
BackupPlan plan_backup(const ClusterStorage& storage);

// Returns a Job for the directory of the claim's volume. The caller adds what the action needs.
backups::Job job_for(backups::Job::Action action, const LocalClaim& local);

using storage::moved_volume;

}  // namespace kubus::machine
