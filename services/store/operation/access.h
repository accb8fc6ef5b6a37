// What is checked before a verb runs: the kind of the operation, its names, and its permission.
#pragma once

#include "services/store/operation/scope.h"

namespace kubus::store {

struct Incoming;

// The kind that the operation is about; nullptr: a lane of no kind. kNotFound: an unknown resource.
Result<const schema::KindInfo*> kind_of(const wire::Operation& op, const schema::Registry& kinds);
// Checks that the operation has the names that its verb needs, and that the kind has that verb.
Status check_form(const Scope& s);
Status authorize(const Scope& s);
// Users need the permission to create, too, if an apply creates the object.
Status authorize_create(const Scope& s);
// Whether the operation connects to the logs or usage that a node keeps.
bool connects_to_kept(const Scope& s);
// The explanation for a Subscription gets this one stream, although all its requests are dry runs.
bool explainer_reads_figures(const Scope& s);
// Checks such an operation against the permission to read present logs or usage in `ns`; "": in all
// namespaces.
Status authorize_kept(const Scope& s, std::string_view ns);
// Whether the operation connects to a node for a step of a backup or restore.
bool connects_for_backup(const Scope& s);
// Whether it has a user's order about the backups of claims.
bool connects_for_user_backup(const Scope& s);
// Whether it asks for a stream to the target of a VolumeMove.
bool connects_for_move(const Scope& s);
Caller caller_of(const Incoming& incoming);
bool reads_past(const wire::Operation& op);
// Whether the operation can change the state. Reviews are created, but never stored.
bool changes_state(const wire::Operation& op, const schema::Registry& kinds);
bool has_write(const wire::Request& request, const schema::Registry& kinds);
// The revision that the store must have reached before the request can run.
Revision needed_revision(const wire::Request& request);

// Returns the namespace of a filtered lane, or "*" for all; "" if the operation is on no such lane.
// A filtered lane has the events of all kinds that the caller may watch.
std::string_view filtered_lane(const wire::Operation& op);

}  // namespace kubus::store
