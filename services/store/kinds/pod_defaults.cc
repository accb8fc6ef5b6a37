#include <algorithm>
#include <array>

#include "schemas/lib/base/ascii.h"
#include "services/common/kinds/admission/pod_resources.h"
#include "services/common/kinds/admission/values.h"
#include "services/store/kinds/pod_template.h"

namespace kubus::store::kinds {
namespace {

constexpr std::array<const char*, 3> kContainerLists = {"initContainers", "containers",
                                                        "ephemeralContainers"};

// Calls f(container) for the containers of a list.
template <class F>
void each_in(json::object& spec, const char* list, F f) {
  json::array* containers = array_at(spec, list);
  for (size_t i = 0; containers != nullptr && i < containers->size(); ++i) {
    if (json::object* container = (*containers)[i].if_object()) f(*container);
  }
}

// One part of a repository's path.
bool repository_part(std::string_view s) {
  return !s.empty() && is_lower_or_digit(s.front()) && is_lower_or_digit(s.back()) &&
         std::all_of(s.begin(), s.end(), [](char c) {
           return is_lower_or_digit(c) || c == '.' || c == '_' || c == '-';
         });
}

// Whether the name without tag and digest is valid. The first part may name a registry.
bool repository(std::string_view name) {
  size_t slash = name.find('/');
  std::string_view first = name.substr(0, slash);
  bool registry =
      slash != name.npos &&
      (first.find_first_of(".:") != first.npos || first == "localhost" ||
       std::any_of(first.begin(), first.end(), [](char c) { return c >= 'A' && c <= 'Z'; }));
  if (registry) name.remove_prefix(slash + 1);
  while (true) {
    slash = name.find('/');
    if (!repository_part(name.substr(0, slash))) return false;
    if (slash == name.npos) return true;
    name.remove_prefix(slash + 1);
  }
}

// A missing tag or "latest" means that the image is pulled each time. Invalid names are left to the
// runtime.
std::string_view pull_policy(std::string_view image) {
  size_t at = image.find('@');
  std::string_view name = image.substr(0, at);
  size_t slash = name.rfind('/');
  size_t colon = name.find(':', slash == name.npos ? 0 : slash);
  bool newest = colon == name.npos ? at == image.npos : name.substr(colon + 1) == "latest";
  return newest && repository(name.substr(0, colon)) ? "Always" : "IfNotPresent";
}

// A volume without a source is an empty directory.
void default_volume(json::object& volume) {
  bool source = std::any_of(volume.begin(), volume.end(), [](const auto& entry) {
    return entry.key() != "name" && !entry.value().is_null();
  });
  if (!source) volume["emptyDir"] = json::object();
  json::object* image = object_at(volume, "image");
  if (image != nullptr && text_in(*image, "pullPolicy").empty())
    (*image)["pullPolicy"] = pull_policy(text_in(*image, "reference"));
}

// Two names for one field, of which the newer one counts.
void default_account(json::object& spec) {
  std::string name(text_in(spec, "serviceAccountName"));
  if (name.empty()) name = text_in(spec, "serviceAccount");
  if (name.empty()) return;
  spec["serviceAccountName"] = name;
  spec["serviceAccount"] = name;
}

// The Pod's own requests: the containers' total, or else its limit.
void default_pod_requests(json::object& spec) {
  json::object* resources = object_at(spec, "resources");
  if (resources == nullptr || resources->empty()) return;
  json::object limits = object_in(*resources, "limits");
  std::map<std::string, Quantity> totals = total_requests(spec);
  for (const auto& [name, limit] : limits) {
    auto total = totals.find(std::string(name));
    default_to(make_object(*resources, "requests"), name,
               total == totals.end() ? limit : json::value(total->second.str()));
  }
}

void default_host_ports(json::object& container) {
  json::array* ports = array_at(container, "ports");
  if (ports == nullptr) return;
  for (json::value& v : *ports) {
    if (json::object* port = v.if_object();
        port != nullptr && number_in(*port, "hostPort") == 0 && has(*port, "containerPort")) {
      json::value number = (*port)["containerPort"];
      (*port)["hostPort"] = std::move(number);
    }
  }
}

}  // namespace

void default_pod_spec(json::object& spec) {
  for (const char* list : kContainerLists) {
    each_in(spec, list, [](json::object& container) {
      if (text_in(container, "imagePullPolicy").empty())
        container["imagePullPolicy"] = pull_policy(text_in(container, "image"));
    });
  }
  each_in(spec, "volumes", default_volume);
  default_account(spec);
  default_to(spec, "securityContext", json::object());
}

void default_pod(json::object& spec) {
  default_to(spec, "enableServiceLinks", true);
  // A negative period is a second: the container still gets its signal.
  if (number_in(spec, "terminationGracePeriodSeconds") < 0)
    spec["terminationGracePeriodSeconds"] = 1;
  for (const char* list : {"initContainers", "containers"}) {
    each_in(spec, list, default_requests);
    if (flag_in(spec, "hostNetwork")) each_in(spec, list, default_host_ports);
  }
  default_pod_requests(spec);
}

void default_new_pod_resources(json::object& spec) {
  json::object* own = object_at(spec, "resources");
  if (own == nullptr || own->empty()) return;
  const Amounts requests = pod_amounts(spec, "requests"), limits = pod_amounts(spec, "limits");
  for (const char* name : {"cpu", "memory"}) {
    if (!requests.contains(name)) continue;
    default_to(make_object(*own, "requests"), name, json::value(requests.at(name).str()));
    bool all_limited = limits.contains(name);
    for (const char* list : kContainerLists) {
      each_in(spec, list, [&](const json::object& container) {
        all_limited &= has(object_in(object_in(container, "resources"), "limits"), name);
      });
    }
    if (!all_limited) continue;
    const Quantity limit = std::max(requests.at(name), limits.at(name));
    default_to(make_object(*own, "limits"), name, json::value(limit.str()));
  }
}

}  // namespace kubus::store::kinds
