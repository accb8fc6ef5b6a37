// The one table of references: the objects that an object names, and what it needs them for. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "schemas/lib/object.h"
#include "schemas/lib/schema/registry.h"

namespace kubus::references {

enum class Use : uint8_t {
  kEnvironment,  // read when a container starts
  kFiles,        // mounted
  kImages,       // credentials for a registry
  kStorage,
  kAdmission,  // needed to create a Pod
  kRouting,
  kOperator,  // a custom object names it; only its operator knows what for
};

struct Reference {
  ObjectKey target;
  Use use = Use::kEnvironment;
  std::vector<std::string> keys;  // of a ConfigMap or Secret; empty: all
  bool optional = false;          // the holder works without the target
};

// Returns the references of a Pod, a workload's Pod template, a claim, an Ingress or an
// HTTPRoute. A target may occur several times. Owners are no references.
//
// Those of a custom object are found by the names of its fields: `issuerRef: {name, kind, group}`,
// `passwordSecretRef: {name, key}`, `secretName`. Their targets are of `kinds`.
std::vector<Reference> references_of(const schema::KindInfo& kind,
                                     const boost::json::object& object,
                                     const schema::Registry& kinds = schema::builtin_registry());

// Returns the spec of a Pod, or of a workload's Pod template; empty for other kinds.
const boost::json::object& pod_spec_of(const schema::KindInfo& kind,
                                       const boost::json::object& object);

}  // namespace kubus::references
