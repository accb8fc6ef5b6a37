// Built-in kinds that are younger than CustomResourceDefinitions in Kubus.
#pragma once

#include "schemas/lib/schema/registry.h"

namespace kubus::schema {

// Whether this is GRPCRoute or BackendTLSPolicy, with any number. Stores of 0.3.0 lack these kinds.
inline bool is_late_gateway_kind(const KindInfo& kind) {
  return (kind.resource == "grpcroutes" || kind.resource == "backendtlspolicies") &&
         kind.group == "gateway.networking.k8s.io";
}

// Whether the cluster had the kind's definition before the kind was built in. Such a kind keeps its
// custom number, and its objects keep the table CustomObject.
inline bool has_older_definition(const KindInfo& kind) {
  return kind.number >= kFirstCustomNumber && is_late_gateway_kind(kind);
}

// Returns the built-in kind in place of one with an older definition, and any other kind unchanged.
inline const KindInfo& as_builtin(const KindInfo& kind) {
  return has_older_definition(kind) ? builtin_kind(kind.group, kind.resource) : kind;
}

// Whether a custom kind may have had the kind's names first. Then those names keep their meaning:
// `guards` stays the custom kind, and the built-in one is `guards.kubus.io`.
inline bool yields_to_custom_kinds(const KindInfo& kind) {
  if (is_late_gateway_kind(kind)) return !kind.custom;
  constexpr uint16_t kGuard = 191;  // all later kinds have higher numbers
  return kind.number >= kGuard && kind.number < kFirstCustomNumber;
}

}  // namespace kubus::schema
