// Parts of a translation and of its manifests. Pure.
#pragma once

#include <string>
#include <vector>

#include "cli/compose/translate.h"

namespace kubus::cli::compose {

// Returns the part of the translation that these services need, with or without the services that
// they depend on. The others become inactive, so start() leaves them alone. None named: all of it.
Translation only(Translation all, const std::vector<std::string>& services, bool dependencies);

// Returns the claims that these services mount, and no other service does.
std::set<ObjectName> own_claims(const Translation& all, const std::vector<std::string>& services);

// Returns the workload that runs the service, also as a guest; nullptr: there is none.
const Workload* find_workload(const Translation& translation, std::string_view service);

const boost::json::object& pod_spec_of(const boost::json::object& workload);
// Returns the sidecars and the other containers of a PodSpec.
boost::json::array all_containers(const boost::json::object& pod_spec);
// Returns the claims, ConfigMaps and Secrets that a workload reads.
std::set<ObjectName> sources_of(const boost::json::object& workload);

// Returns the value at a JSON pointer, or null.
boost::json::value value_at(const boost::json::value& in, std::string_view pointer);
// Returns the string at a JSON pointer as one printable line; "": there is none.
std::string line_at(const boost::json::value& in, std::string_view pointer);

}  // namespace kubus::cli::compose
