// --prune: finds the objects that were applied earlier and that the manifests no longer have.
#pragma once

#include <vector>

#include "cli/objects/applying.h"

namespace kubus::selectors {
class LabelSelector;
}

namespace kubus::cli {

// --prune, --all and --prune-allowlist.
void add_prune_options(Options* options);
// `selector`: that of -l. kBadRequest: the options contradict each other, or nothing limits them.
Status check_prune_options(const Invocation& call, const selectors::LabelSelector& selector);

// Returns whether --prune may delete the object: the manager has applied it, it has no owner, and
// it isn't terminating.
bool is_prunable(const Object& object, std::string_view field_manager);

// Returns the deletions of --prune; none without that option. It searches the namespaces of the
// manifests that -l selects, and keeps the objects of all manifests.
Result<std::vector<ApplyStep>> deletions_of(Session& session, const Invocation& call,
                                            const std::vector<Manifest>& manifests);

}  // namespace kubus::cli
