// Limits on the content of a node's writes, as in Kubernetes' NodeRestriction: a node must not
// attract Pods, because it could then read their Secrets.
#pragma once

#include <boost/json/object.hpp>
#include <string_view>

#include "schemas/lib/base/result.h"
#include "schemas/lib/schema/registry.h"

namespace kubus::wire {
struct Identity;
}

namespace kubus::store {

struct Subject;

inline constexpr std::string_view kNodeUserPrefix = "system:node:";
// Returns NAME for the user system:node:NAME in the group system:nodes; "" for other users.
std::string_view node_of_user(const wire::Identity& user);
std::string_view node_of_user(const Subject& user);

// Whether the answer to the actor's write lacks the object: a LastOutput has the output of Pods on
// other nodes.
bool is_hidden_from(std::string_view actor, const schema::KindInfo& kind);

struct NodeWrite {
  std::string_view node;  // that writes
  const schema::KindInfo& kind;
  std::string_view name;
  const boost::json::object* before;  // null: a create
  const boost::json::object& after;
  bool of_status = false;  // the spec is unchanged, and `before` may lack it
  bool by_guest = false;
};

// Returns kForbidden if the write concerns another node, or changes a field that only the control
// plane may set: the taints, owners and reserved labels of its Node, the labels and claims of Pods.
// A guest also can't change finalizers, or the labels and annotations of kubus.io.
Status check_node_write(const NodeWrite& write);

struct Access;
class View;
// Permits a kubelet to read CSIDrivers, its VolumeAttachments and the Secrets that its Pods'
// volumes name for a node's calls; to maintain its CSINode; and to patch the status of its Pods'
// claims.
bool may_mount_csi(const Access& access, std::string_view node, const View& view);

}  // namespace kubus::store
