// Releases as users name them: by a revision or by a commit.
#pragma once

#include "cli/command/session.h"
#include "services/history/releases/listing.h"

namespace kubus::cli {

// Returns the releases of the query that have this name, newest first; with "", all of them.
// kNotFound: none has the name.
Result<releases::Listing> find_releases(Session& session, releases::Query query,
                                        const std::string& name);

// Returns the namespace of -n or of the context; "" if there is none, or with -A.
std::string searched_namespace(const Invocation& call);

}  // namespace kubus::cli
