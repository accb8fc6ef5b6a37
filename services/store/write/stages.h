// The stages that this folder adds to a write. write.cc has their order. Each takes the draft as
// the stages before it have left it.
#pragma once

#include "services/store/kinds/kinds.h"
#include "services/store/operation/draft.h"

namespace kubus::store {

// ---- rules.cc ----

// Fills defaults, validates and allocates, by the kind and the subresource. Afterwards `now` is the
// object itself, and of a write of the status only its metadata and status.
Step apply_kind_rules(Scope& s, Draft* draft);
// Applies the patches of subscribers without a phase, and then the kind's rules again.
Step take_subscribers_patches(Scope& s, Draft* draft);
// Sets the name of a new object. kAlreadyExists: it is in use.
Step claim_name(Scope& s, Draft* draft);
// Makes the writer the owner of what it changed. Afterwards `now` is whole.
Step record_owners(Scope& s, Draft* draft);
bool has_all_rights(const Scope& s);
// kForbidden: the writer can't give or end a Node's order to upgrade. Drops the order of an undo.
Step check_upgrade_order(Scope& s, Draft* draft);
// kInvalid: the new loadBalancerRange of the settings doesn't fit the cluster's ranges.
Step check_settings_range(Scope& s, Draft* draft);
// Keeps a PushedImage from the blobs of an earlier namespace with the same name.
Step check_image_folder(Scope& s, Draft* draft);
// kInvalid: the list of added Pod ranges can't change in this way.
Step check_pod_ranges(Scope& s, Draft* draft);
Step check_subscription(Scope& s, Draft* draft);
// For Guards, StandingGuards and Releases, which act with the rights of their writers.
Step check_delegator(Scope& s, Draft* draft);
// kForbidden: the write brings back what a standing guard has reverted. Needs the encoded object.
Step check_reverted_values(Scope& s, Draft* draft);
Step add_warnings(Scope& s, Draft* draft);

// ---- approval.cc, token_secret.cc ----

// The rules of subresource approval.
Status admit_approval(Scope& s, kinds::Context& ctx, const json::object& old, json::object& now);
// Adds a token, the CA and the namespace to the draft if it is such a Secret and its account
// exists. Only for changes of an existing object: the answer to a create would show the token to a
// client that can't read Secrets. A controller sends the first change.
Step fill_token_secret(Scope& s, Draft* draft);

// ---- encode.cc ----

// Sets `bytes` and `unchanged`. A change that ends a deletion becomes the removal.
Step encode_object(Scope& s, Draft* draft);
// Releases the addresses and ports of the object, and encodes its last state.
Step encode_removal(Scope& s, Draft* draft);
// Overwrites metadata.resourceVersion of an encoded object that has one.
void set_revision(const schema::KindInfo& kind, Revision revision, Buffer* bytes);
// Fills the outcome with the object, or its scale.
Step answer_write(Scope& s, Draft* draft);

// ---- guards.cc ----

// kTooLarge: the object is too large; kInvalid: a name is too long.
Step check_sizes(Scope& s, Draft* draft);
Step check_readable(Scope& s, Draft* draft);
Step check_grants(Scope& s, Draft* draft);
Step check_backup_hooks(Scope& s, Draft* draft);
Step check_node_restriction(Scope& s, Draft* draft);
Step charge_quotas(Scope& s, Draft* draft);
Step heed_brake(Scope& s, Draft* draft);

// ---- emit.cc ----

// Adds the change to the batch, and sets `revision`.
Step emit(Scope& s, Draft* draft);

// ---- stopped_subscriptions.cc ----

// Sets `subscriptions`.
Step find_running_subscriptions(Scope& s, Draft* draft);
// Adds warnings for those that can't run any longer. Names only what the caller may read.
Step warn_of_stopped_subscriptions(Scope& s, Draft* draft);

// ---- tickets.cc ----

// Notes the store's history among the keys of a new NodeCredential. A dry run loses its
// certificate, which would be valid without using up the token.
Step prepare_join(Scope& s, Draft* created);
// Adds a machine's tickets for the bus to the answer that creates its NodeCredential. They aren't
// stored.
Step add_tickets(Scope& s, Draft* created);

// ---- aggregate.cc ----

// ClusterRoles with an aggregation rule have the rules of the ClusterRoles that it selects. They
// follow in the request that changes one of these, so no reader sees them out of step.
Step update_aggregates(Scope& s, Draft* written);

}  // namespace kubus::store
