// From a Pod and the objects of its CSI volume to paths and to the arguments of calls. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>

#include "agents/kubelet/cri/csi_plugins.h"
#include "agents/kubelet/pods/references.h"
#include "agents/kubelet/volumes/persistent.h"
#include "services/common/kinds/storage/csi.h"

namespace kubus::kubelet {

struct CsiSource {
  Object pod;
  std::string name;      // of the volume in the Pod
  Object claim, volume;  // empty: an inline volume
  Object driver;         // the CSIDriver; empty: there is none
};

// These three need only `pod`, `name` and `volume`. The paths are those of Kubernetes, which some
// drivers parse, relative to the kubelet's directory.
storage::CsiHandle handle_of(const CsiSource& source);
std::string staging_path_of(const CsiSource& source);  // "" : an inline volume
std::string target_path_of(const CsiSource& source);

// Returns kInvalid if the driver's volumeLifecycleModes exclude the volume.
Status check_lifecycle(const CsiSource& source);
// Returns the arguments that all calls share, without paths and secrets.
CsiRequest request_of(const CsiSource& source, const CsiCapabilities& plugin);
// Adds the Pod's name, uid and ServiceAccount if the driver has podInfoOnMount.
void add_pod_info(const CsiSource& source, CsiMap* context);
// Returns the Secret of the call, if the volume names one.
std::optional<ObjectKey> secret_of(const CsiSource& source, CsiCall call);
// Returns the group that the kubelet must give the files to, by the driver's fsGroupPolicy.
std::optional<VolumeGroup> group_for_files(const CsiSource& source, const CsiCapabilities& plugin);

// ---- expansion ----
// Whether the resizer has expanded the volume, and the claim waits for a node to finish.
bool waits_for_node(const Object& claim);
// Returns the merge patch of the claim's status after the node has tried to reach that size; empty
// if the status says that already.
boost::json::object expansion_patch(const Object& claim, const std::string& size,
                                    const Status& result, int64_t now_seconds);

}  // namespace kubus::kubelet
