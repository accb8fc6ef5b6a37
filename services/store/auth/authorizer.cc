#include "services/store/auth/authorizer.h"

#include <algorithm>
#include <array>

#include "schemas/core/v1/persistentvolume_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/token/join.h"
#include "schemas/lib/token/machine.h"
#include "schemas/lib/validation/validation.h"
#include "services/common/queues/names.h"
#include "services/store/auth/certificates.h"
#include "services/store/auth/outside.h"
#include "services/store/errors/errors.h"

namespace kubus::store {
namespace {

using wire::Permission;
using wire::Verb;

template <class T, size_t N>
bool one_of(const T& value, const std::array<T, N>& values) {
  return std::find(values.begin(), values.end(), value) != values.end();
}

bool needs(const Access& a, Permission permission) {
  return wire::info(a.verb).permission == permission;
}
// Reads current objects or follows their changes.
bool follows(const Access& a) {
  return needs(a, Permission::kRead) || needs(a, Permission::kFollow);
}
bool reads(const Access& a) {
  return follows(a) || needs(a, Permission::kHistory);
}

constexpr std::array<std::string_view, 4> kNodeReferences = {
    "configmaps", "secrets", "serviceaccounts", "persistentvolumeclaims"};

constexpr std::array kEventWrites = {Verb::Create, Verb::Patch, Verb::Update};
constexpr std::array kStatusWrites = {Verb::Update, Verb::Patch, Verb::Apply};

constexpr std::string_view kKubelet = "kubelet:", kProxy = "proxy:";

bool is(std::string_view actor, std::string_view role) {
  return actor == role ||
         (actor.starts_with(role) && actor.size() > role.size() && actor[role.size()] == ':');
}

std::string_view node_of_kubelet(std::string_view actor) {
  return actor.starts_with(kKubelet) ? actor.substr(kKubelet.size()) : "";
}

// The node for which an agent acts; "" : the actor is no node's agent.
std::string_view node_of_agent(std::string_view actor) {
  for (std::string_view role : {"kubelet", "proxy", "dns", "ingress", "network", "images"}) {
    if (actor != role && is(actor, role)) return actor.substr(role.size() + 1);
  }
  return "";
}

class FixedRoles final : public Authorizer {
 public:
  FixedRoles(const Roles& roles, std::optional<std::string> own_node)
      : roles_(roles), own_node_(std::move(own_node)) {}

  Status authorize(const Access& a, const View& view) const override {
    if (is_member(a.actor, view) && may(a, view)) return {};
    if (a.kind != nullptr) return forbidden(user_of(a), attributes_of(a));
    return Error(Code::kForbidden, "\"" + user_of(a) + "\" cannot " +
                                       std::string(wire::info(a.verb).name) + " the lane of the " +
                                       (a.node.empty() ? "cluster" : "node"));
  }

  bool may_impersonate(std::string_view actor) const override { return is(actor, "gateway"); }

  std::string_view node_of(std::string_view actor) const override { return node_of_kubelet(actor); }

 private:
  // Whether the actor is no agent of a machine that was removed from the cluster.
  bool is_member(std::string_view actor, const View& view) const {
    if (!own_node_) return true;
    std::string_view node = node_of_agent(actor);
    static const schema::KindInfo& kCredentials =
        schema::builtin_kind("kubus.io", "nodecredentials");
    return node.empty() || node == *own_node_ || view.find(kCredentials, "", node);
  }

  bool may(const Access& a, const View& view) const {
    if (needs(a, Permission::kAdminister)) return may_administer(a, view);
    if (wire::is_stream(a.subresource) && a.identity == nullptr && !is(a.actor, "cli") &&
        !is(a.actor, "admin"))
      return false;
    if (is(a.actor, "gateway")) return a.identity != nullptr ? may_user(a, view) : may_gateway(a);
    if (a.identity != nullptr) return false;
    if (a.actor == "store" || is(a.actor, "admin") || is(a.actor, "cli") ||
        is(a.actor, "controllers"))
      return true;
    if (is(a.actor, "scheduler")) return may_scheduler(a);
    if (is(a.actor, "cloud")) return may_cloud(a) || may_serve_queues(a, view);
    if (is(a.actor, "ingress")) return may_ingress(a, view);
    if (is(a.actor, "proxy")) return may_follow_services(a) || may_follow_policies(a);
    if (is(a.actor, "dns")) return may_follow_services(a);
    if (is(a.actor, "network"))
      return !a.past && follows(a) && a.kind && a.kind->resource == "nodes";
    if (is(a.actor, "images")) return may_serve_images(a);
    // Events of confidential kinds have no content, so following is enough.
    if (is(a.actor, "bridge")) return needs(a, Permission::kFollow);
    if (a.actor == "supervisor") return may_supervisor(a);
    if (a.actor == "stream") return may_stream(a);
    if (std::string_view user = outside_user(a.actor); !user.empty())
      return may_outside(a, user, view);
    if (std::string_view node = node_of_kubelet(a.actor); !node.empty())
      return may_kubelet(a, node, view);
    return false;
  }

  bool may_administer(const Access& a, const View& view) const {
    if (is(a.actor, "gateway")) return a.identity != nullptr && may_user(a, view);
    return a.identity == nullptr && (is(a.actor, "admin") || is(a.actor, "cli"));
  }

  bool may_user(const Access& a, const View& view) const {
    return reads_own_token(a) || roles_.allows(subject_of(*a.identity), attributes_of(a), view);
  }

  // A token for the control plane has the cluster's keys in its Secret, encrypted.
  static bool reads_own_token(const Access& a) {
    if (a.verb != Verb::Get || a.past || a.ns != "kube-system" || a.kind == nullptr) return false;
    std::string id = token::token_of_user(text_of(a.identity->user()));
    return !id.empty() && a.kind->resource == "secrets" && a.name == token::secret_name_of(id);
  }

  // A gateway follows lanes for authorized watchers, and reads confidential objects because their
  // events lack the content.
  static bool may_gateway(const Access& a) {
    return needs(a, Permission::kFollow) || a.verb == Verb::Get;
  }

  static bool may_scheduler(const Access& a) {
    if (a.kind == nullptr) return follows(a);
    if (a.kind->confidential) return false;
    if (reads(a)) return true;
    std::string_view r = a.kind->resource;
    if (r == "pods" && a.subresource == "binding") return a.verb == Verb::Create;
    if (r == "pods" && a.subresource == "eviction") return a.verb == Verb::Create;
    if (r == "pods" && a.subresource == "status") return true;
    if (r == "pods") return a.verb == Verb::Delete;
    if (r == "persistentvolumeclaims" || r == "persistentvolumes")
      return a.verb == Verb::Patch && a.subresource.empty();
    if (r == "events") return one_of(a.verb, kEventWrites);
    return r == "leases" && a.ns == "kube-system";
  }

  // Reports load balancers and machines, and creates volumes.
  static bool may_cloud(const Access& a) {
    if (a.kind == nullptr || a.past) return false;
    std::string_view r = a.kind->resource;
    if (r == "loadbalanceraddresses" || (r == "leases" && a.ns == "kube-system")) return true;
    if (r == "events") return one_of(a.verb, kEventWrites);
    if (r == "services" || r == "nodes")
      return follows(a) || a.verb == Verb::Patch || (r == "nodes" && a.verb == Verb::Delete);
    if (r == "persistentvolumes")
      return follows(a) || a.verb == Verb::Create || a.verb == Verb::Patch;
    return (r == "endpointslices" || r == "persistentvolumeclaims" || r == "storageclasses") &&
           follows(a);
  }

  // Gives each Queue a Secret with its credentials, and a Service to all of them. Events of Secrets
  // have no content.
  static bool may_serve_queues(const Access& a, const View& view) {
    if (a.kind == nullptr || a.past) return false;
    std::string_view r = a.kind->resource;
    bool writes = a.verb == Verb::Create || a.verb == Verb::Patch;
    if (r == "queues") return follows(a) || a.verb == Verb::Patch;
    if (r == "services" || r == "endpointslices") return writes && a.ns == "kube-system";
    if (r != "secrets" || !a.subresource.empty()) return false;
    if (needs(a, Permission::kFollow) || a.verb == Verb::Create) return true;
    if (a.verb == Verb::List) return a.label_selector == queues::kSecretLabel;
    Stored secret = view.find(*a.kind, a.ns, a.name);
    if (!secret) return a.verb == Verb::Get;
    return (a.verb == Verb::Get || writes) &&
           secret.object(*a.kind).label(queues::kSecretLabel).has_value();
  }

  static bool may_follow_services(const Access& a) {
    if (a.kind == nullptr || a.past || !follows(a)) return false;
    return a.kind->resource == "services" || a.kind->resource == "endpointslices";
  }

  // The Ingress controller, which also serves Gateways, reports addresses and problems, and reads
  // the Secrets of certificates.
  static bool may_ingress(const Access& a, const View& view) {
    if (may_follow_services(a)) return true;
    if (a.kind == nullptr || a.past) return false;
    std::string_view r = a.kind->resource;
    if (r == "ingresses" && a.subresource == "status") return a.verb == Verb::Patch;
    if (r == "ingresses" || r == "ingressclasses") return follows(a);
    if (a.kind->group == "gateway.networking.k8s.io") {
      bool writes = a.subresource == "status" && a.verb == Verb::Patch;
      return writes || follows(a);
    }
    if (r == "namespaces") return follows(a);
    // Each node that serves has a Lease, which the others delete when it expires.
    if (r == "leases") {
      constexpr std::string_view kPrefix = "ingress-";
      bool of_a_node = a.name.starts_with(kPrefix) &&
                       validation::check_ip(a.name.substr(kPrefix.size())).empty();
      return a.ns == "kube-system" && (follows(a) || of_a_node);
    }
    if (r == "events") return one_of(a.verb, kEventWrites);
    if (r != "secrets") return false;
    bool reads = a.verb == Verb::Get && a.subresource.empty();
    return needs(a, Permission::kFollow) || (reads && is_certificate(a.ns, a.name, view));
  }

  // A proxy enforces NetworkPolicies for the Pods of its node.
  static bool may_follow_policies(const Access& a) {
    std::string_view node = a.actor.substr(std::min(a.actor.size(), kProxy.size()));
    if (node.empty() || a.past || !follows(a)) return false;
    if (a.kind == nullptr) return a.node == node;
    std::string_view r = a.kind->resource;
    if (r == "pods" || r == "nodes") return a.verb == Verb::List && a.selected_node == node;
    return r == "networkpolicies" || r == "addresssets" || r == "loadbalanceraddresses";
  }

  // A node reports which images it has. The kind's rules limit what it can change.
  static bool may_serve_images(const Access& a) {
    if (!is_image(a) || a.past) return false;
    return follows(a) || a.verb == Verb::Patch;
  }
  static bool is_image(const Access& a) {
    return a.kind != nullptr && a.kind->group == "kubus.io" && a.kind->resource == "images";
  }

  // The supervisor writes the permissions of outside users and of machines that joined to the
  // configuration of the bus servers, and runs what Queues and NFS volumes need.
  static bool may_supervisor(const Access& a) {
    if (a.kind == nullptr || a.past || !follows(a)) return false;
    std::string_view r = a.kind->resource;
    if (r == "storageclasses" || r == "persistentvolumes") return true;
    return a.kind->group == "kubus.io" && (r == "users" || r == "nodecredentials" || r == "queues");
  }

  // The event stream copies the cluster's lane.
  static bool may_stream(const Access& a) {
    return a.kind == nullptr && a.node.empty() && follows(a);
  }

  // Node restriction: a kubelet can access its own Node and Lease, the Pods bound to it, and the
  // objects that these refer to.
  static bool may_kubelet(const Access& a, std::string_view node, const View& view) {
    if (a.kind == nullptr) return a.node == node && follows(a);
    if (node.empty() || a.past || a.kind->group == "metrics.k8s.io") return false;
    std::string_view r = a.kind->resource;
    if (r == "pods") return may_pods(a, node, view);
    if (r == "persistentvolumes") return may_volumes(a, node, view);
    if (r == "nodes") {
      bool own = a.name == node || (a.verb == Verb::List && a.selected_node == node);
      return own && a.verb != Verb::Delete && a.verb != Verb::DeleteCollection &&
             !needs(a, Permission::kHistory);
    }
    if (r == "leases") return a.ns == "kube-node-lease" && a.name == node;
    // To renew the machine's certificate. The kind's rules limit what it can change.
    if (r == "nodecredentials") return a.name == node && a.verb == Verb::Patch;
    if (r == "configmaps" && a.ns == token::kAuthorityNamespace && a.name == "kube-root-ca.crt")
      return a.verb == Verb::Get;
    if (r == "events") return one_of(a.verb, kEventWrites);
    if (r == "services") return follows(a);
    if (r == "namespaces" || r == "runtimeclasses" || is_image(a)) return a.verb == Verb::Get;
    bool token = r == "serviceaccounts" && a.subresource == "token" && a.verb == Verb::Create;
    bool refers = a.verb == Verb::Get && a.subresource.empty() && one_of(r, kNodeReferences);
    if (!token && !refers) return false;
    return view.refers(node, *a.kind, a.ns, a.name);
  }

  // A kubelet maintains the volumes on its own disk, and reads those whose claims its Pods use.
  static bool may_volumes(const Access& a, std::string_view node, const View& view) {
    static const schema::KindInfo& kClaims = schema::builtin_kind("", "persistentvolumeclaims");
    if (a.verb == Verb::List) return a.selected_node == node;
    bool patches = a.verb == Verb::Patch && a.subresource.empty();
    if (a.name.empty() || (a.verb != Verb::Get && !patches)) return false;
    Stored stored = view.find(*a.kind, a.ns, a.name);
    if (!stored) return true;
    Object volume = stored.object(*a.kind);
    if (volume.label("kubernetes.io/hostname") == node) return true;
    const auto* spec = volume.as<core::v1::PersistentVolume>()->spec();
    const auto* claim = spec ? spec->claim_ref() : nullptr;
    return !patches && claim &&
           view.refers(node, kClaims, text_of(claim->namespace_()), text_of(claim->name()));
  }

  static bool may_pods(const Access& a, std::string_view node, const View& view) {
    if (a.verb == Verb::List) return a.selected_node == node;
    bool known = a.verb == Verb::Get || a.verb == Verb::Delete ||
                 (a.subresource == "status" && one_of(a.verb, kStatusWrites));
    if (!known || a.name.empty()) return false;
    Stored pod = view.find(*a.kind, a.ns, a.name);
    return !pod || pod.object(*a.kind).field("spec.nodeName") == node;
  }

  const Roles& roles_;
  std::optional<std::string> own_node_;
};

}  // namespace

std::string user_of(const Access& a) {
  if (a.identity == nullptr) return std::string(a.actor);
  std::string_view user = text_of(a.identity->user());
  return user.empty() ? "system:anonymous" : std::string(user);
}

// Purges, audits and keys concern the whole cluster, whichever namespace they name.
Attributes attributes_of(const Access& a) {
  const wire::VerbInfo& verb = wire::info(a.verb);
  bool administers = verb.permission == Permission::kAdminister;
  Attributes out{administers ? verb.name : verb.listed_as};
  out.group = a.kind == nullptr ? "*" : std::string_view(a.kind->group);
  out.resource = a.kind == nullptr ? "*" : std::string_view(a.kind->resource);
  out.subresource = a.subresource;
  if (!administers) out.ns = a.ns;
  // The name of a new object isn't part of the access: rules for certain names don't permit it.
  if (a.verb != Verb::Create || !a.subresource.empty()) out.name = a.name;
  return out;
}

std::unique_ptr<Authorizer> create_authorizer(const Roles& roles,
                                              std::optional<std::string> own_node) {
  return std::make_unique<FixedRoles>(roles, std::move(own_node));
}

}  // namespace kubus::store
