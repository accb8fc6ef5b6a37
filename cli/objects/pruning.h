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

// Returns the deletions of --prune; none without that option. It searches the namespaces of the
// manifests that -l selects, and keeps the objects, namespaces and definitions of all manifests.
// Warns of objects that it spares because another manager applies them too.
Result<std::vector<ApplyStep>> deletions_of(Session& session, const Invocation& call,
                                            const std::vector<Manifest>& manifests);

// Sends one of these deletions. If the object has changed since, it is deleted only if --prune
// would still select it. Returns false if it is spared or gone.
Result<bool> send_deletion(Session& session, const Invocation& call, ApplyStep step);

}  // namespace kubus::cli
