// The phases of admission as stages of requests: mutation before validation, and the review of the
// final object. Each function does nothing unless a reviewer matches. It returns the denial, or
// waits for an answer (reviews.h).
#pragma once

#include "services/store/operation/draft.h"

namespace kubus::wire {
struct ConnectT;
}

namespace kubus::store {

// Phase Mutate for the object of a create or update, in `draft->now`.
Step mutate_object(Scope& s, Draft* draft);
// Phase Validate for a draft that mutate_object() has seen.
Step validate_object(Scope& s, Draft* draft);

// Both phases, for the other operations.
Step review_removal(Scope& s, const Draft& draft);
// For the creation of a subresource: a Binding, an Eviction or a TokenRequest.
Step review_body(Scope& s, json::value* body);
// Mutations change the container and the command.
Step review_connect(Scope& s, wire::ConnectT* options);

// Whether the rules of a reviewer match an operation on the scope's kind.
bool is_reviewed(const Scope& s, std::string_view operation);
// Whether this run will be rolled back, because an answer is missing.
bool is_provisional(const Scope& s);

}  // namespace kubus::store
