#include "services/store/write/write.h"

#include <algorithm>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "services/store/admission/phases.h"
#include "services/store/admission/policies/policy_write.h"
#include "services/store/admission/without_phase.h"
#include "services/store/operation/access.h"
#include "services/store/operation/audit.h"
#include "services/store/write/cloud_nodes.h"
#include "services/store/write/confined.h"
#include "services/store/write/guest_identity.h"
#include "services/store/write/guest_pods.h"
#include "services/store/write/host_names.h"
#include "services/store/write/image_use.h"
#include "services/store/write/kind_table.h"
#include "services/store/write/lost_fields.h"
#include "services/store/write/moves.h"
#include "services/store/write/new_kinds.h"
#include "services/store/write/private_network.h"
#include "services/store/write/signers.h"
#include "services/store/write/snapshots.h"
#include "services/store/write/stages.h"

namespace kubus::store {
namespace {

Step check_given_version(Scope& s, Draft* draft) {
  if (draft->before)
    return check_preconditions(s, *draft->kind, draft->name, draft->before, &draft->now);
  // As in Kubernetes, only a create that stores its object refuses a resourceVersion.
  if (s.dry_run) make_object(draft->now.get_object(), "metadata").erase("resourceVersion");
  return {};
}

// Whether another operation of the request may be refused without the companion.
bool is_needed_at_once(const Scope& s, const kinds::Companion& companion) {
  if (s.atomic == nullptr || companion.kind->builtin_resource() != "serviceaccounts") return false;
  const auto& all = *s.atomic->operations();
  return std::any_of(all.begin(), all.end(), [&](const wire::Operation* op) {
    auto kind = kind_of(*op, s.env.ports.kinds);
    return kind && *kind != nullptr && (*kind)->builtin_resource() == "pods" &&
           text_of(op->namespace_()) == companion.ns;
  });
}

Step create_companions(Scope& s, Draft* created) {
  const json::object& object = created->now.get_object();
  for (kinds::Companion& c : kinds::companions(*s.kind, object, !s.env.cluster_ca.empty())) {
    std::string name = string_in(object_in(c.object, "metadata"), "name");
    if (s.find(*c.kind, c.ns, name)) continue;
    OutcomeData ignored;
    Scope inner{s.env, s.tx, s.caller, s.origin, s.op, c.kind, s.dry_run, s.memory, &ignored};
    inner.ns = c.ns;
    inner.name = name;
    inner.admission = s.admission;
    inner.same_numbers = s.same_numbers;
    // A controller creates it then, so that a webhook for it neither delays nor refuses its owner.
    if (is_reviewed(inner, "CREATE") && !is_needed_at_once(s, c)) continue;
    Draft draft(s.memory);
    draft.kind = c.kind;
    draft.ns = inner.ns;
    draft.now = json::value(std::move(c.object), s.memory);
    if (Step st = write_proposed(inner, &draft); !st) return st;
  }
  return {};
}

Step audit_violation(Scope& s, Draft* draft) {
  if (!draft->violation.empty() && !is_provisional(s))
    violation_recorder(s, draft->name)(draft->violation);
  return {};
}

// A stage, and the drafts that need it.
struct WriteStage {
  Step (*run)(Scope&, Draft*);
  bool (*applies)(const Draft&);
};
constexpr auto kAlways = [](const Draft&) { return true; };
constexpr auto kIfProposed = [](const Draft& d) { return d.proposed; };
constexpr auto kIfCreated = [](const Draft& d) { return d.type == ChangeType::kAdded; };
constexpr auto kIfUpdated = [](const Draft& d) { return d.proposed && !kIfCreated(d); };
constexpr auto kIfRemoved = [](const Draft& d) { return d.type == ChangeType::kDeleted; };
constexpr auto kUnlessRemoved = [](const Draft& d) { return !kIfRemoved(d); };
constexpr auto kIfChanged = [](const Draft& d) { return !d.unchanged; };

constexpr WriteStage kWriteStages[] = {
    // Input becomes a valid object.
    {check_given_version, kIfProposed},
    {mutate_object, kIfProposed},        // admission: policies, webhooks, subscribers
    {rename_pushed_images, kIfUpdated},  // before the rules compare the images
    {check_chosen_range, kIfProposed},
    {warn_of_lost_fields, kIfProposed},
    {apply_kind_rules, kIfProposed},
    {take_subscribers_patches, kIfProposed},  // which an earlier run has asked for
    {rename_pushed_images, kIfCreated},       // after the rules have added pull secrets
    {claim_name, kIfCreated},
    {prepare_join, kIfCreated},
    {fill_token_secret, kIfUpdated},
    {check_policy_write, kIfProposed},
    {check_guest_identity, kAlways},
    {prepare_cloud_node, kIfProposed},
    {check_private_network, kIfProposed},
    {check_image_use, kIfProposed},
    {check_host_names, kIfProposed},
    {check_upgrade_order, kIfProposed},
    {check_image_folder, kIfProposed},
    {check_settings_range, kIfUpdated},
    {keep_confinement, kIfUpdated},
    {record_owners, kIfProposed},
    {check_pod_ranges, kIfUpdated},
    {check_subscription, kIfProposed},
    {check_delegator, kAlways},
    {check_moves, kAlways},
    {check_snapshots, kAlways},
    {check_signers, kIfProposed},
    {add_warnings, kIfUpdated},  // also for one that is refused below

    // It gets its stored form. An update that takes the last finalizer becomes a removal.
    {encode_object, kUnlessRemoved},
    {encode_removal, kIfRemoved},

    // These judge it, and leave it as it is.
    {check_sizes, kIfChanged},
    {check_readable, kIfChanged},
    {check_members_know, kIfChanged},
    {check_grants, kIfChanged},
    {check_backup_hooks, kIfChanged},
    {check_lifting, kIfChanged},
    {check_confined, kIfChanged},
    {check_node_restriction, kIfChanged},
    {check_guest_pods, kIfChanged},
    {check_reverted_values, kIfChanged},
    {ask_subscribers, kIfChanged},   // admission: subscribers without a phase
    {validate_object, kIfProposed},  // admission: policies, webhooks, subscribers
    {charge_quotas, kIfChanged},
    {heed_brake, kIfChanged},  // last, so that it counts no write that the others refuse

    {find_running_subscriptions, kIfChanged},
    {emit, kIfChanged},

    // Other writes follow from it, each through this function.
    {update_aggregates, kIfChanged},
    {follow_definition, kIfChanged},
    {create_companions, kIfCreated},
    {end_access_of_server, kIfRemoved},
    {sign_for_guest, kIfCreated},
    {end_guest, kIfChanged},

    {add_warnings, kIfCreated},
    {warn_of_stopped_subscriptions, kIfChanged},
    {audit_violation, kIfProposed},
    {add_tickets, kIfCreated},
    {answer_write, kAlways},
};

}  // namespace

Step write_object(Scope& s, Draft* draft) {
  for (const WriteStage& stage : kWriteStages) {
    if (!stage.applies(*draft)) continue;
    if (Step step = stage.run(s, draft); !step) return step;
  }
  return {};
}

Step write_proposed(Scope& s, Draft* draft) {
  draft->proposed = true;
  if (!draft->before) draft->type = ChangeType::kAdded;
  return write_object(s, draft);
}

Step write_removal(Scope& s, Draft* draft) {
  draft->type = ChangeType::kDeleted;
  return write_object(s, draft);
}

}  // namespace kubus::store
