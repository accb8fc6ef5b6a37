// The verbs that write, grant or open something. Each fills `s.out`. The caller undoes the changes
// of an operation that isn't done.
#pragma once

#include "services/store/operation/draft.h"

namespace kubus::store {

Step run_create(Scope& s);
Step run_update(Scope& s);
Step run_patch(Scope& s);
Step run_apply(Scope& s);
Step run_remove(Scope& s);
Step run_remove_collection(Scope& s);
Step run_connect(Scope& s);
Status run_rekey(Scope& s);
Status run_purge(Scope& s);

// Creates that store nothing.
Status run_token(Scope& s, const json::object& request);
Status run_review(Scope& s, json::object review);

struct RemoveOptions {
  std::optional<int64_t> grace_seconds;
  uint8_t propagation = 0;  // wire::Propagation
};
// Deletes a loaded object at once or marks it as terminating, depending on the options.
Step remove_gracefully(Scope& s, Draft* draft, const RemoveOptions& options);

// Runs the operation by its verb, also one that reads.
Step run_verb(Scope& s);

}  // namespace kubus::store
