// Custom kinds as the open batch defines them. The registry of the process gets a kind only when
// its definition is committed, and an atomic request can write a definition together with its
// objects.
#pragma once

#include <string_view>

#include "services/store/operation/scope.h"

namespace kubus::store {

// Whether the operation is on a CustomResourceDefinition.
bool is_on_definition(const wire::Operation& op);
// Whether the request is atomic, and other operations follow one on a definition.
bool may_define_own_kinds(const wire::Request& request);

// Returns a registry that has the kind of this definition as the view has it. That is the registry
// of the process unless the view is ahead of it. In the other one, only this kind is reliable.
const schema::Registry& kinds_defined_by(Environment& env, const View& view,
                                         std::string_view definition);

// Whether the kind came from that other registry.
bool is_uncommitted(const schema::KindInfo& kind);

// Returns the registry that has the other versions of the kind.
const schema::Registry& registry_of(const Scope& s, const schema::KindInfo& kind);

}  // namespace kubus::store
