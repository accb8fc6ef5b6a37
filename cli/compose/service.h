// A service while it is translated, and the functions that translate its fields. Private to this
// folder.
#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/compose/project.h"
#include "cli/compose/translate.h"

namespace kubus::cli::compose {

struct Service {
  const Project& project;
  Report& report;
  const Node& node;
  std::string name;  // of its objects

  boost::json::object container = {}, pod = {};  // a Container and a PodSpec
  boost::json::array volumes = {}, mounts = {}, ports = {};
  boost::json::object annotations = {};
  std::map<std::string, std::string> environment = {};
  std::vector<std::string> aliases = {};  // further DNS names
  std::vector<PublishedPort> published = {};
  bool writes = false;  // to files that outlive its Pods
  std::optional<Build> build = {};

  void add_alias(const Node& at, const std::string& alias);
  // Adds a value to an annotation that is a list.
  void annotate(const char* key, const std::string& value);
  // Reports an error unless `broken_rule`, the result of one of the API's checks, is empty.
  bool check(const Node& at, const std::string& what, const std::string& broken_rule);

  // Returns the object at that path of `in`, created if it is missing.
  static boost::json::object& part(boost::json::object& in, std::string_view name) {
    boost::json::value& value = in[name];
    return value.is_object() ? value.as_object() : value.emplace_object();
  }
};

// A field of a service. Without a function it has no effect: `reason` says why, and "" that nobody
// misses it.
struct Field {
  std::string_view name;
  void (*translate)(Service& service, const Node& value) = nullptr;
  std::string_view reason = {};
};

// The fields of each topic, in the order in which they are translated.
const std::vector<Field>& container_fields();
const std::vector<Field>& storage_fields();
const std::vector<Field>& network_fields();

// The fields that translate.cc reads, because they decide about the workload.
void set_resources(Service& service, const Node& resources);
void set_build(Service& service, const Node& build);

boost::json::object labels_of(const Project& project, const std::string& service);

// Whether a definition has `external: true`, or the older `external: {name: …}`.
bool is_external(const Node& definition);
// Whether the service has only `internal` networks, or none.
bool is_internal(const Project& project, const Node& service);
// Returns the policy that separates the service from other networks; nullopt: it needs none.
std::optional<boost::json::object> network_policy(const Service& service);

// Returns the manifests of the project's volumes, and of the configs and secrets that services use.
// Adds the names of the volumes that are no claims to `unclaimed`.
boost::json::array storage_objects(const Project& project, Report* report,
                                   std::set<std::string>* unclaimed);

}  // namespace kubus::cli::compose
