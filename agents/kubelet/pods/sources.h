// The sources of environment variables and volume files: fields of the Pod, resources of a
// container, ConfigMaps and Secrets. Pure.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "agents/kubelet/pods/references.h"
#include "schemas/lib/base/result.h"

namespace kubus::core::v1 {
struct Container;
struct ObjectFieldSelector;
struct ResourceFieldSelector;
}  // namespace kubus::core::v1

namespace kubus::kubelet {

// Facts about a Pod that only the node knows.
struct PodFacts {
  std::string pod_ip, host_ip, node;
  int64_t cpu_milli = 0, memory_bytes = 0;              // that the node offers to Pods
  std::string second_pod_ip = {}, second_host_ip = {};  // with dual stack
};

// Returns the contents of a ConfigMap or Secret by key.
std::map<std::string, std::string> contents_of(const Object& source);

// Returns the contents of the object that `lookup` finds. If it doesn't exist: kNotFound, or
// nothing if `optional`.
Result<std::map<std::string, std::string>> look_up(const Lookup& lookup, const RefKey& key,
                                                   bool optional);
// `ConfigMap "x"`, for error messages.
std::string described(const RefKey& key);

// Returns the text of a field: "metadata.name", "metadata.labels['x']", "status.podIP", …;
// `metadata.labels` and `metadata.annotations` give one line for each entry. kInvalid: the field
// isn't available.
Result<std::string> field_text(const Object& pod, const PodFacts& facts,
                               const core::v1::ObjectFieldSelector& selector);
// Returns a resource such as "limits.cpu" in units of the divisor, rounded up. A limit that isn't
// set is the Pod's limit or else the node's capacity, a request 0. `own`: the container that the
// selector belongs to, if there is one.
Result<std::string> resource_text(const Object& pod, const PodFacts& facts,
                                  const core::v1::Container* own,
                                  const core::v1::ResourceFieldSelector& selector);

}  // namespace kubus::kubelet
