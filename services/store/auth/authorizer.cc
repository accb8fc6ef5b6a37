#include "services/store/auth/authorizer.h"

#include <algorithm>
#include <array>

#include "bus/actors.h"
#include "bus/rehearsal_subjects.h"
#include "schemas/core/v1/persistentvolume_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/custom_kind.h"
#include "schemas/lib/token/join.h"
#include "schemas/lib/token/machine.h"
#include "schemas/lib/validation/validation.h"
#include "services/common/host/node/refusals/refused_rules.h"
#include "services/common/kinds/acme/names.h"
#include "services/common/kinds/kept/purges.h"
#include "services/common/kinds/pods/last_output.h"
#include "services/common/kinds/queues/names.h"
#include "services/common/kinds/releases/releases.h"
#include "services/common/kinds/storage/kept.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/standbys.h"
#include "services/store/auth/certificates.h"
#include "services/store/auth/guests.h"
#include "services/store/auth/node_restriction.h"
#include "services/store/auth/outside.h"
#include "services/store/auth/pod_certificates.h"
#include "services/store/errors/errors.h"
#include "services/store/state/batch.h"

namespace kubus::store {
namespace {

using wire::Permission;
using wire::Verb;

bool needs(const Access& a, Permission permission) {
  return wire::info(a.verb).permission == permission;
}
// Reads current objects or follows their changes.
bool follows(const Access& a) {
  return needs(a, Permission::kRead) || needs(a, Permission::kFollow);
}

constexpr std::array<std::string_view, 4> kNodeReferences = {
    "configmaps", "secrets", "serviceaccounts", "persistentvolumeclaims"};

constexpr std::array kStatusWrites = {Verb::Update, Verb::Patch, Verb::Apply};

bool is(std::string_view actor, std::string_view name) {
  return actor.substr(0, actor.find(':')) == name;
}

bool lane_permits(const bus::LaneId& lane, const Access& a) {
  if (!follows(a) || lane.resource.empty() != (a.kind == nullptr)) return false;
  if (a.kind == nullptr)
    return a.node ==
           (lane.node == bus::ActorInfo::kOwnNode ? bus::node_of_agent(a.actor) : lane.node);
  return a.kind->resource == lane.resource && a.kind->group == lane.group &&
         (lane.ns.empty() || lane.ns == a.ns) &&
         (!a.kind->confidential || needs(a, Permission::kFollow));
}

bool permit_applies(const bus::Permit& permit, const Access& a) {
  auto is_verb = [&](std::string_view verb) {
    return verb == "*" || verb == wire::info(a.verb).name || (verb == "read" && follows(a));
  };
  auto is_resource = [&](std::string_view text) {
    std::string_view sub = text.substr(std::min(text.size(), a.kind->resource.size() + 1));
    return text.substr(0, text.find('/')) == a.kind->resource &&
           (sub == "*" || sub == a.subresource);
  };
  return a.kind != nullptr && (permit.ns.empty() || permit.ns == a.ns) &&
         (permit.group.empty() ? a.kind->number < schema::kFirstCustomNumber
                               : permit.group == a.kind->group) &&
         std::ranges::any_of(permit.resources, is_resource) &&
         std::ranges::any_of(permit.verbs, is_verb);
}

// Whether the actor's row in the table permits the access.
bool row_permits(const bus::ActorInfo& row, const Access& a) {
  if (row.reach == bus::Reach::kEverything) return true;
  if (row.reach == bus::Reach::kFollow && needs(a, Permission::kFollow)) return true;
  if (row.reach == bus::Reach::kRead && (a.kind == nullptr || !a.kind->confidential) &&
      (follows(a) || (a.kind != nullptr && needs(a, Permission::kHistory))))
    return true;
  if (a.past) return false;
  return std::ranges::any_of(row.lanes, [&](const auto& l) { return lane_permits(l, a); }) ||
         std::ranges::any_of(row.permits, [&](const auto& p) { return permit_applies(p, a); });
}

// Whether the actor connects to a Pod's port with a permit that names pods/proxy itself.
bool dials_pod(const bus::ActorInfo& row, const Access& a) {
  return a.subresource == "proxy" && std::ranges::any_of(row.permits, [&](const bus::Permit& p) {
           return std::ranges::count(p.resources, "pods/proxy") > 0 && permit_applies(p, a);
         });
}

Attributes log_attributes(std::string_view ns) {
  Attributes out{"get"};
  out.resource = "pods";
  out.subresource = "log";
  out.ns = ns;
  return out;
}

class FixedRoles final : public Authorizer {
 public:
  FixedRoles(const Roles& roles, std::optional<std::string> own_node, RightsOfUser rights_of = {})
      : roles_(roles), own_node_(std::move(own_node)), rights_of_(std::move(rights_of)) {}

  Status authorize(const Access& a, const View& view) const override {
    if (is_member(a.actor, view) && may(a, view)) return {};
    if (a.kind != nullptr) return forbidden(user_of(a), attributes_of(a));
    return Error(Code::kForbidden,
                 "\"" + user_of(a) + "\"" + phrase::kCannot + std::string(wire::info(a.verb).name) +
                     (a.node.empty() ? " the whole cluster" : " the events of a node"));
  }

  bool may_impersonate(std::string_view actor) const override { return is(actor, "gateway"); }

  std::string_view node_of(std::string_view actor) const override {
    return is(actor, "kubelet") ? bus::node_of_agent(actor) : "";
  }

 private:
  friend bool store::may_kubelet(const Access& access, std::string_view node, const View& view);

  // Whether the actor is no agent of a machine that was removed from the cluster.
  bool is_member(std::string_view actor, const View& view) const {
    if (!own_node_) return true;
    std::string_view node = bus::node_of_agent(actor);
    static const schema::KindInfo& kCredentials =
        schema::builtin_kind("kubus.io", "nodecredentials");
    return node.empty() || node == *own_node_ || view.find(kCredentials, "", node);
  }

  // The table of kinds tells no more than the API's discovery, which is open to all who have a
  // name.
  bool reads_kinds(const Access& a) const {
    if (!schema::same_kind(a.kind, &custom_kinds()) || a.past || !follows(a)) return false;
    if (a.identity != nullptr) return may_impersonate(a.actor) && user_of(a) != "system:anonymous";
    return bus::find_actor(a.actor) != nullptr || !outside_user(a.actor).empty();
  }

  bool may(const Access& a, const View& view) const {
    if (reads_kinds(a)) return true;
    if (a.identity != nullptr) return may_impersonate(a.actor) && may_user(a, view);
    const bus::ActorInfo* row = bus::find_actor(a.actor);
    if (needs(a, Permission::kAdminister) || wire::is_stream(a.subresource))
      return row != nullptr && (row->role == bus::Role::kAdmin || dials_pod(*row, a));
    if (std::string_view user = outside_user(a.actor); !user.empty())
      return rights_of_ ? may_outside(a, rights_of_(user), view) : may_outside(a, user, view);
    if (row == nullptr) return false;
    if (row_permits(*row, a)) return true;
    // Reads confidential objects for authorized watchers, because their events lack the content.
    if (row->name == "gateway") return a.verb == Verb::Get;
    // run_list() removes the values of confidential kinds.
    if (row->name == bus::kRehearsalActor) return a.verb == Verb::List;
    if (a.kind == nullptr || a.past) return false;
    if (row->name == "kubelet") return may_kubelet(a, bus::node_of_agent(a.actor), view);
    if (row->name == "cloud") return may_serve_queues(a, view);
    if (row->name == acme::kActor) return is_acme_secret(a, view);
    if (row->name == "ingress") return may_ingress(a, view);
    // Publishes its WireGuard key. check_private_network() limits what it can change.
    if (row->name == "network") {
      return a.kind->builtin_resource() == "nodes" && a.verb == Verb::Patch &&
             a.subresource.empty() && a.name == bus::node_of_agent(a.actor);
    }
    return row->name == "proxy" && (lists_own_node(a) || reports_refusal(a));
  }

  bool may_user(const Access& a, const View& view) const {
    const Subject user = subject_of(*a.identity);
    if (may_guest(user, a, view)) return true;
    if (is_guest_token(user)) return false;
    // The answer to a write shows the output, too.
    if (a.kind == &pods::last_output_kind() && !roles_.allows(user, log_attributes(a.ns), view))
      return false;
    return reads_own_token(a) || roles_.allows(user, attributes_of(a), view) ||
           reads_own_release(user, a, view);
  }

  // A Release may lock its writer out, who must still learn that it was applied.
  static bool reads_own_release(const Subject& user, const Access& a, const View& view) {
    if (a.verb != Verb::Get || a.past || !schema::same_kind(a.kind, &releasing::kind()) ||
        a.name.size() > kMaxName || a.ns.size() > kMaxNs)
      return false;
    const Stored release = view.find(*a.kind, a.ns, a.name);
    return release && release.object(*a.kind).field("status.writer.name") == user.user;
  }

  // A token for the control plane has the cluster's keys in its Secret, encrypted.
  static bool reads_own_token(const Access& a) {
    if (a.verb != Verb::Get || a.past || a.ns != "kube-system" || a.kind == nullptr) return false;
    std::string id = token::token_of_user(text_of(a.identity->user()));
    return !id.empty() && a.kind->builtin_resource() == "secrets" &&
           a.name == token::secret_name_of(id);
  }

  // Gives each Queue a Secret with its credentials.
  static bool may_serve_queues(const Access& a, const View& view) {
    if (a.kind->builtin_resource() != "secrets" || !a.subresource.empty()) return false;
    if (a.verb == Verb::List) return a.label_selector == queues::kSecretLabel;
    Stored secret = view.find(*a.kind, a.ns, a.name);
    if (!secret) return a.verb == Verb::Get;
    return (a.verb == Verb::Get || a.verb == Verb::Patch) &&
           secret.object(*a.kind).label(queues::kSecretLabel).has_value();
  }

  static bool is_acme_secret(const Access& a, const View& view) {
    if (a.kind->builtin_resource() != "secrets" ||
        (a.verb != Verb::Patch && a.verb != Verb::Delete))
      return false;
    Stored secret = view.find(*a.kind, a.ns, a.name);
    return !secret || secret.object(*a.kind).label(acme::kMark).has_value();
  }

  // Reads the Secrets of certificates. Each node that serves has a Lease, which the others delete
  // when it expires.
  static bool may_ingress(const Access& a, const View& view) {
    constexpr std::string_view kPrefix = "ingress-";
    if (a.kind->builtin_resource() == "leases") {
      return a.ns == "kube-system" && a.name.starts_with(kPrefix) &&
             validation::check_ip(a.name.substr(kPrefix.size())).empty();
    }
    return a.kind->builtin_resource() == "secrets" && a.verb == Verb::Get &&
           a.subresource.empty() && is_certificate(a.ns, a.name, view);
  }

  static bool lists_own_node(const Access& a) {
    return (a.kind->builtin_resource() == "pods" || a.kind->builtin_resource() == "nodes") &&
           a.verb == Verb::List && a.selected_node == bus::node_of_agent(a.actor);
  }

  // The name of a node can have dots, and a uid has none.
  static bool reports_refusal(const Access& a) {
    std::string_view uid = a.name.substr(a.name.rfind('.') + 1);
    return a.kind->builtin_resource() == "events" &&
           (a.verb == Verb::Create || a.verb == Verb::Patch || a.verb == Verb::Delete) &&
           a.name == refusals::refusal_event_name(bus::node_of_agent(a.actor), uid);
  }

  static bool may_kubelet(const Access& a, std::string_view node, const View& view) {
    std::string_view r = a.kind->builtin_resource();
    if (r == "pods") return may_pods(a, node, view);
    if (r == "persistentvolumes") return may_volumes(a, node, view);
    if (r == "localsnapshots" || r == "volumereverts") return may_snapshots(a, node, view);
    if (r == "volumemoves") return may_moves(a, node, view);
    if (r == "volumestandbys") return may_standbys(a, node, view);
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
    if (kept::is_purges_object(r, a.ns, a.name)) return a.verb == Verb::Get;
    bool token = r == "serviceaccounts" && a.subresource == "token" && a.verb == Verb::Create;
    bool refers = a.verb == Verb::Get && a.subresource.empty() && is_among(kNodeReferences, r);
    if ((token || refers) && view.refers(node, *a.kind, a.ns, a.name)) return true;
    if (refers && r == "secrets" && is_pull_secret_of_standby(a, node, view)) return true;
    return may_mount_certificates(a, node, view) || may_mount_csi(a, node, view);
  }

  // A kubelet maintains the volumes on its own disk, and reads those whose claims its Pods use. It
  // deletes kept ones when the disk is full.
  static bool may_volumes(const Access& a, std::string_view node, const View& view) {
    static const schema::KindInfo& kClaims = schema::builtin_kind("", "persistentvolumeclaims");
    if (a.verb == Verb::List) return a.selected_node == node;
    bool patches = a.verb == Verb::Patch && a.subresource.empty();
    bool deletes = a.verb == Verb::Delete;
    if (a.name.empty() || (a.verb != Verb::Get && !patches && !deletes)) return false;
    Stored stored = view.find(*a.kind, a.ns, a.name);
    if (!stored) return !deletes;
    Object volume = stored.object(*a.kind);
    if (volume.label("kubernetes.io/hostname") == node) return !deletes || storage::is_kept(volume);
    const auto* spec = volume.as<core::v1::PersistentVolume>()->spec();
    const auto* claim = spec ? spec->claim_ref() : nullptr;
    return a.verb == Verb::Get && claim &&
           view.refers(node, kClaims, text_of(claim->namespace_()), text_of(claim->name()));
  }

  // Source and target read their move. check_moves() limits what the source can change.
  static bool may_moves(const Access& a, std::string_view node, const View& view) {
    if (a.verb == Verb::List) return a.selected_node == node;
    bool reports = a.verb == Verb::Patch && a.subresource == "status";
    if (a.name.empty() || (a.verb != Verb::Get && !reports)) return false;
    Stored stored = view.find(*a.kind, a.ns, a.name);
    if (!stored) return true;
    moves::Move move(stored.object(*a.kind));
    if (reports) return move.reporter() == node;
    return move.source == node || move.target == node;
  }

  static bool may_standbys(const Access& a, std::string_view node, const View& view) {
    if (a.verb == Verb::List) return a.selected_node == node;
    const bool reports = a.verb == Verb::Patch && a.subresource == "status";
    if (a.name.empty() || (a.verb != Verb::Get && !reports)) return false;
    Stored stored = view.find(*a.kind, a.ns, a.name);
    if (!stored) return true;
    const standbys::Standby standby(stored.object(*a.kind));
    return standby.source == node || (standby.target == node && !reports);
  }

  static bool is_pull_secret_of_standby(const Access& a, std::string_view node, const View& view) {
    return std::ranges::any_of(view.on_node(node, SIZE_MAX), [&](const View::Name& one) {
      if (one.kind != standbys::kind().number || one.ns != a.ns) return false;
      const Stored stored = view.find(standbys::kind(), one.ns, one.name);
      if (!stored) return false;
      const standbys::Standby standby(stored.object(standbys::kind()));
      return std::ranges::count(standby.pull_secrets, a.name) > 0;
    });
  }

  // A node reports on its snapshots and reverts, and creates and prunes snapshots.
  // check_snapshots() limits its writes.
  static bool may_snapshots(const Access& a, std::string_view node, const View& view) {
    if (a.verb == Verb::List) return a.selected_node == node;
    const bool is_snapshot = a.kind->builtin_resource() == "localsnapshots";
    if (a.verb == Verb::Create) return is_snapshot;
    const bool reports = a.verb == Verb::Patch && a.subresource == "status";
    const bool prunes = a.verb == Verb::Delete && is_snapshot;
    if (a.name.empty() || (a.verb != Verb::Get && !reports && !prunes)) return false;
    Stored stored = view.find(*a.kind, a.ns, a.name);
    return !stored || stored.object(*a.kind).field("spec.nodeName") == node;
  }

  static bool may_pods(const Access& a, std::string_view node, const View& view) {
    if (a.verb == Verb::List) return a.selected_node == node;
    bool known = a.verb == Verb::Get || a.verb == Verb::Delete ||
                 (a.subresource == "status" && is_among(kStatusWrites, a.verb));
    if (!known || a.name.empty()) return false;
    Stored pod = view.find(*a.kind, a.ns, a.name);
    return !pod || pod.object(*a.kind).field("spec.nodeName") == node;
  }

  const Roles& roles_;
  std::optional<std::string> own_node_;
  RightsOfUser rights_of_;
};

}  // namespace

bool may_kubelet(const Access& access, std::string_view node, const View& view) {
  return FixedRoles::may_kubelet(access, node, view);
}

std::string user_of(const Access& a) {
  if (a.identity == nullptr) return std::string(a.actor);
  std::string_view user = text_of(a.identity->user());
  return user.empty() ? "system:anonymous" : std::string(user);
}

// Purges, audits and keys concern the whole cluster, whichever namespace they name.
Attributes attributes_of(const Access& a) {
  const wire::VerbInfo& verb = wire::info(a.verb);
  bool administers = verb.permission == Permission::kAdminister;
  if (a.kind == &pods::last_output_kind() && !administers && !wire::is_write(a.verb))
    return log_attributes(a.ns);
  Attributes out{administers ? verb.name : verb.listed_as};
  out.group = a.kind == nullptr ? "*" : std::string_view(a.kind->group);
  out.resource = a.kind == nullptr ? "*" : std::string_view(a.kind->resource);
  out.subresource = a.subresource;
  if (!administers) out.ns = a.ns;
  // Staged manifests can have the Secrets of any namespace.
  if (schema::same_kind(a.kind, &releasing::staged_kind()) && !wire::is_write(a.verb)) out.ns = {};
  // A role in a namespace can permit reading the Namespace itself.
  bool reads = a.verb == Verb::Get || a.verb == Verb::History || needs(a, Permission::kFollow);
  if (reads && out.group.empty() && out.resource == "namespaces") out.ns = a.name;
  // The name of a new object isn't part of the access: rules for certain names don't permit it.
  if (a.verb != Verb::Create || !a.subresource.empty()) out.name = a.name;
  return out;
}

std::unique_ptr<Authorizer> create_authorizer(const Roles& roles,
                                              std::optional<std::string> own_node) {
  return std::make_unique<FixedRoles>(roles, std::move(own_node));
}

std::unique_ptr<Authorizer> create_authorizer_with(const Roles& roles, RightsOfUser rights_of) {
  return std::make_unique<FixedRoles>(roles, std::nullopt, std::move(rights_of));
}

}  // namespace kubus::store
