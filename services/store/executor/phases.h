// The phases of admission as stages of requests: mutation before validation, and the review of the
// final object. Each function does nothing unless a reviewer matches. It returns the denial, or an
// error that ends this run of the operation if an answer is missing (admission/reviews.h).
#pragma once

#include "services/store/executor/write.h"

namespace kubus::wire {
struct ConnectT;
}

namespace kubus::store {

// Phase Mutate for the object of a create or update, in `draft->now`.
Status mutate_object(Scope& s, Draft* draft);
// Phase Validate for a draft that mutate_object() has seen.
Status validate_object(Scope& s, const Draft& draft);

// Both phases, for the other operations.
Status review_removal(Scope& s, const Draft& draft);
// For the creation of a subresource: a Binding, an Eviction or a TokenRequest.
Status review_body(Scope& s, json::value* body);
// Mutations change the container and the command.
Status review_connect(Scope& s, wire::ConnectT* options);

// Whether the rules of a reviewer match an operation on the scope's kind.
bool is_reviewed(const Scope& s, std::string_view operation);
// Whether the error only means that an answer is missing.
bool waits_for_review(const Error& error);

}  // namespace kubus::store
