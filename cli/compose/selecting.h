// Parts of a translation and of its manifests. Pure.
#pragma once

#include <string>
#include <vector>

#include "cli/compose/translate.h"

namespace kubus::cli::compose {

// Returns the part of the translation that these services need, with or without the services that
// they depend on. The others become inactive, so start() leaves them alone. None named: all of it.
Translation only(Translation all, const std::vector<std::string>& services, bool dependencies);

// Returns the workload that runs the service, also as a guest; nullptr: there is none.
const Workload* find_workload(const Translation& translation, std::string_view service);

ObjectName name_of_manifest(const boost::json::object& manifest);
Format format_in(const boost::json::object& manifest);
void set_format(Format format, boost::json::object* manifest);

// Returns a workload with the Pod as its template, for the functions below.
boost::json::object as_workload(boost::json::object pod);
const boost::json::object& pod_template_of(const boost::json::object& workload);
boost::json::object& pod_template_in(boost::json::object& workload);
boost::json::object& pod_spec_in(boost::json::object& workload);
const boost::json::object& pod_spec_of(const boost::json::object& workload);
// Returns the sidecars and the other containers of a PodSpec.
boost::json::array all_containers(const boost::json::object& pod_spec);
// The same, to change them.
std::vector<boost::json::object*> containers_in(boost::json::object& pod_spec);
// Returns null if the workload has no such container.
boost::json::value container_named(const boost::json::object& workload, std::string_view name);
// Returns the status of a Pod's container, or null.
boost::json::value container_status(const boost::json::object& pod, std::string_view name);

struct MountedVolume {
  boost::json::value mount, volume;
  std::string claim() const;  // "": it is none
};
// Returns what a container of the workload mounts.
std::map<std::string, MountedVolume> volumes_by_path(const boost::json::object& workload,
                                                     std::string_view container);
// Returns the claims, ConfigMaps and Secrets that a workload reads.
std::set<ObjectName> sources_of(const boost::json::object& workload);

// Returns the value at a JSON pointer, or null.
boost::json::value value_at(const boost::json::value& in, std::string_view pointer);
// Returns the string at a JSON pointer as one printable line; "": there is none.
std::string line_at(const boost::json::value& in, std::string_view pointer);

}  // namespace kubus::cli::compose
