// The Pod template of a Deployment, and the ReplicaSets of its versions. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <cstdint>
#include <string>

#include "schemas/lib/object.h"

namespace kubus::controllers::deployment {

inline constexpr std::string_view kHashLabel = "pod-template-hash";
inline constexpr std::string_view kRevision = "deployment.kubernetes.io/revision";
inline constexpr std::string_view kRevisionHistory = "deployment.kubernetes.io/revision-history";
inline constexpr std::string_view kDesired = "deployment.kubernetes.io/desired-replicas";
inline constexpr std::string_view kMaxReplicas = "deployment.kubernetes.io/max-replicas";

// Returns the Pod template without the hash label and the time of creation.
boost::json::object template_of(const boost::json::object& spec);
// Whether the templates of a ReplicaSet and a Deployment are equal, apart from these two.
bool has_template_of(const Object& set, const Object& deployment);
// The name of the set with that hash: "web-6c9f4b8d".
std::string set_name(const Object& deployment, const std::string& hash);

// Returns the ReplicaSet of the present template, ready to be created.
boost::json::object new_set(const Object& deployment, const boost::json::object& value,
                            const std::string& hash, int64_t replicas, int64_t max_pods,
                            int64_t revision);
// Whether a set inherits this annotation from its Deployment.
bool inherited(std::string_view annotation);

}  // namespace kubus::controllers::deployment
