// --prune: finds the objects that were applied earlier and that the manifests no longer have.
#pragma once

#include <vector>

#include "cli/apply/applying.h"
#include "services/history/inquiry/data_loss.h"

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
// Warns of objects that it spares because another manager applies them too, because they or
// their claims are marked to be kept, or because they are configuration that is still needed.
Result<std::vector<ApplyStep>> deletions_of(Session& session, const Invocation& call,
                                            const std::vector<Manifest>& manifests);

// Returns what the steps do to existing objects, for inquiry::data_losses().
std::vector<inquiry::ProposedWrite> proposals_of(const std::vector<ApplyStep>& steps);
// A Guard can't revert the deletion of a claim, a volume or a Queue. So in the `transaction` of
// the steps, this replaces such deletions with the mark for which the Guard deletes an object when
// it keeps the command. Returns the refusal of one of these deletions.
Status postpone_deletions_of_data(Session& session, const std::string& guard,
                                  std::vector<ApplyStep>* steps, wire::RequestT* transaction);

// Sends one of these deletions. If the object has changed since, it is deleted only if --prune
// would still select it. Returns false if it is spared or gone.
Result<bool> send_deletion(Session& session, const Invocation& call, ApplyStep step);

}  // namespace kubus::cli
