// Permissions. The executor checks them before every operation; the bus vouches for the actor.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "schemas/bus/verbs.h"
#include "schemas/lib/base/result.h"
#include "services/store/auth/roles.h"
#include "services/store/state/view.h"

namespace kubus::store {

struct Access {
  std::string_view actor;
  const wire::Identity* identity = nullptr;  // for whom the actor speaks; null: for itself
  // Byte streams need the permission of another verb: Get for logs, Create for commands.
  wire::Verb verb = wire::Verb::Get;
  const schema::KindInfo* kind = nullptr;  // null: the lane of the cluster or of a node
  std::string_view ns, name, subresource;
  std::string_view node;            // a node's lane
  std::string_view selected_node;   // lists: the node to which a field selector restricts them
  std::string_view label_selector;  // lists
  bool past = false;                // reads history
};

class Authorizer {
 public:
  virtual ~Authorizer() = default;
  // Returns kForbidden, with a message for the user, if the access is not permitted.
  virtual Status authorize(const Access& access, const View& view) const = 0;
  virtual bool may_impersonate(std::string_view actor) const = 0;
  // The node whose kubelet the actor is; "" : it is no kubelet.
  virtual std::string_view node_of(std::string_view actor) const = 0;
};

// The caller's name in answers, events and the audit.
std::string user_of(const Access& access);

// The access in the words of rules.
Attributes attributes_of(const Access& access);

// Node restriction: a kubelet can access its own Node and Lease, the Pods bound to it, and the
// objects that these refer to. The access must have a kind, and be a present read or a write.
bool may_kubelet(const Access& access, std::string_view node, const View& view);

// Components have fixed roles. Users and service accounts for whom a gateway speaks have `roles`,
// which must outlive the result; the group system:masters may do everything. An actor "user:NAME"
// has the rights that the User of that name lists (bus/grants.h).
//
// With `own_node`, the agents of other nodes may act only while their NodeCredential exists.
std::unique_ptr<Authorizer> create_authorizer(const Roles& roles,
                                              std::optional<std::string> own_node = {});

}  // namespace kubus::store
