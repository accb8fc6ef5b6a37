// What verbs that change existing objects share.
#pragma once

#include <boost/json/fwd.hpp>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/command/session.h"
#include "cli/objects/resources.h"

namespace kubus::cli {

// Returns the keys that the arguments select, in order. Doesn't check that named objects exist.
// kBadRequest: there are no names, no selector and no --all.
Result<std::vector<ObjectKey>> selected_keys(Session& session, const Invocation& call);
void add_all_option(Options* options);

// Calls `attempt` again while it fails with kConflict, up to ten times: somebody else changed the
// object between its read and its write. `attempt` must read the object itself.
Status retry_on_conflict(const std::function<Status()>& attempt);

// Reads the object and sends the merge patch that `change` returns, on the condition that nobody
// changed the object meanwhile; retries otherwise. "" : there is nothing to change. Returns whether
// it sent a patch.
Result<bool> change_object(Session& session, const ObjectKey& key,
                           const std::function<Result<std::string>(const Object&)>& change);

// `key=value` sets, `key-` removes.
struct KeyChange {
  std::string key;
  std::optional<std::string> value;
};
std::optional<KeyChange> parse_key_change(const std::string& word);

// The verbs that change metadata.labels and metadata.annotations. `done`: "labeled".
void add_metadata_options(Options* options);
Status change_metadata(const Invocation& call, const std::string& field, const std::string& done);

// `kubus cordon` and `kubus uncordon`.
void add_node_options(Options* options);
Status set_unschedulable(Session& session, const std::string& node, bool on);
Status run_cordon(const Invocation& call, bool on);

// The arguments of a verb that works on nodes only, as if "nodes" stood before them.
Invocation for_nodes(const Invocation& call, const std::vector<std::string>& names);

}  // namespace kubus::cli
