// From the bytes of an operation to the value that the stages change.
#pragma once

#include "schemas/lib/codec/codec.h"
#include "services/store/operation/scope.h"

namespace kubus::store {

// Returns the kind of a subresource's body, or the kind itself. kNotFound: unknown subresource.
Result<const schema::KindInfo*> body_kind(const schema::KindInfo& kind, std::string_view sub);
// Returns the operation's object as a value. kBadRequest: not a FlatBuffer of that kind.
// It calls judge(). A custom object is pruned and gets its defaults.
Result<json::value> decode_and_judge(Scope& s, const schema::KindInfo& kind);
// Returns the operation's patch, whether it is JSON text or a table.
Result<json::value> patch_in(const Scope& s, std::vector<codec::Problem>* problems);
// Returns the value in canonical form. Problems of strict decoding are for judge().
Result<json::value> canonical(Scope& s, const schema::KindInfo& kind, const json::value& value,
                              std::vector<codec::Problem>* problems);
// Applies the operation's fieldValidation: kBadRequest, warnings, or nothing.
Status judge(Scope& s, const std::vector<codec::Problem>& problems);

}  // namespace kubus::store
