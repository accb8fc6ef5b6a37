// The parts of Deployments and ReplicaSets. An absent part reads as an empty table.
#pragma once

#include <array>

#include "schemas/apps/v1/apps_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/object.h"

namespace kubus::controllers::deployment {

template <class Table>
const Table& or_empty(const Table* table) {
  // A vtable without fields, and a table that refers to it.
  alignas(int32_t) static constexpr std::array<uint8_t, 8> kEmpty = {4, 0, 4, 0, 4, 0, 0, 0};
  return table != nullptr ? *table : *reinterpret_cast<const Table*>(&kEmpty[4]);
}

inline const apps::v1::DeploymentSpec& deployment_spec(const Object& deployment) {
  return or_empty(deployment.as<apps::v1::Deployment>()->spec());
}
inline const apps::v1::DeploymentStatus& deployment_status(const Object& deployment) {
  return or_empty(deployment.as<apps::v1::Deployment>()->status());
}
inline const apps::v1::ReplicaSetSpec& spec_of_set(const Object& set) {
  return or_empty(set.as<apps::v1::ReplicaSet>()->spec());
}
inline const apps::v1::ReplicaSetStatus& status_of_set(const Object& set) {
  return or_empty(set.as<apps::v1::ReplicaSet>()->status());
}

}  // namespace kubus::controllers::deployment
