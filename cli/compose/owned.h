// Finds the objects of a Compose project in its cluster.
#pragma once

#include <string>
#include <vector>

#include "cli/command/session.h"
#include "cli/compose/translate.h"
#include "schemas/bus/envelope_generated.h"

namespace kubus::cli::compose {

struct Place {
  std::string project;  // the value of kProjectLabel
  std::string ns;
  std::set<ObjectName> external;  // never changed or deleted, whatever their labels
};

inline constexpr const char* kFieldManager = "kubus-compose";
inline constexpr const char* kWorkloads[][2] = {
    {"apps", "deployments"}, {"apps", "daemonsets"}, {"batch", "cronjobs"}, {"batch", "jobs"}};
// Other kinds whose objects can belong to one service.
inline constexpr const char* kPartsOfServices[][2] = {{"networking.k8s.io", "ingresses"},
                                                      {"", "services"},
                                                      {"networking.k8s.io", "networkpolicies"},
                                                      {"", "secrets"}};

std::string selector_of(const Place& place, const std::string& service = "");
ObjectKey key_in(const Place& place, const boost::json::object& manifest);
// An empty object has no fields.
boost::json::object fields_in(const Object& object);

// Whether the object has the project's label, so that `up` may change it.
bool is_ours(const Object& object, const Place& place);
// Whether `up` has set the field, such as "/f:spec/f:replicas"; "": any field.
bool was_applied(const Object& object, const std::string& field = "");
// Returns the objects that the project has created. The label alone doesn't show that, because
// `kubectl expose` copies it.
Result<std::vector<Object>> objects_of(Session& session, const schema::KindInfo& kind,
                                       const Place& place);
Result<std::vector<Object>> workloads_of(Session& session, const Place& place);

// Returns what the namespace's Pods and templates with these labels read.
Result<std::set<ObjectName>> sources_in_use(Session& session, const std::string& ns,
                                            const std::string& labels);

// Returns the request that applies a manifest with kFieldManager.
wire::RequestT apply_request(const Place& place, const boost::json::object& manifest);
// Returns the request that sets annotations of an object. null removes one.
wire::RequestT annotate_request(const ObjectKey& key, boost::json::object annotations);

std::vector<Object> pods_among(std::vector<Object> pods, std::string_view service);
// Returns the Pods of these services; none named: of all.
Result<std::vector<Object>> pods_of(Session& session, const Place& place,
                                    const std::vector<std::string>& services);

}  // namespace kubus::cli::compose
