// The user namespaces of Pods with hostUsers: false, and their ranges of the machine's IDs.
//
// A range belongs to the Pod whose directory a link in `claims` names. All kubelets of a machine
// share that directory, and a reboot empties it. The Pod's directory has its range too.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "agents/kubelet/cri/runtime.h"
#include "schemas/lib/base/result.h"
#include "schemas/lib/object.h"

namespace kubus::kubelet {

struct IdPool {
  std::string claims = "/run/kubus-user-ids";
  // Ranges that these files give to the machine's users are skipped.
  std::vector<std::string> delegations = {"/etc/subuid", "/etc/subgid"};
  // Above the IDs that useradd delegates and systemd gives to containers, and below 2^31.
  uint32_t first = 0x7000'0000, ranges = 4094;
};

bool has_own_users(const Object& pod);
// Returns kInvalid, with a remedy, unless that handler has user namespaces.
Status check_user_namespaces(const std::vector<RuntimeHandler>& handlers, const std::string& name);
// Adds the likely cause to the runtime's error for a sandbox with a user namespace.
std::string with_path_advice(const std::string& message);

// Returns the first ID of the Pod's range: the earlier one, unless another Pod has taken it since a
// reboot. Call before each new sandbox. kUnavailable: all ranges are taken.
Result<uint32_t> claim_ids(const std::string& pod_dir, const IdPool& pool = {});
// Returns the result of the last claim_ids(); never 0.
Result<uint32_t> ids_of(const std::string& pod_dir);
// Call once the Pod has no processes, before its directory is removed.
void release_ids(const std::string& pod_dir, const IdPool& pool = {});

}  // namespace kubus::kubelet
