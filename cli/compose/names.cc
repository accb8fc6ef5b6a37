// The Services that give a service its names.
#include "cli/compose/service.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/containers/pod_options.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;

constexpr size_t kMaxServicePorts = 100;
constexpr int kDiscardPort = 9;

void annotate_object(json::object& object, const char* key, const std::string& value) {
  Service::part(Service::part(object, "metadata"), "annotations")[key] = value;
}

json::object service_object(const Service& s, const std::string& name) {
  json::object out = object_of(s, "v1", "Service", name);
  json::object& spec = Service::part(out, "spec");
  spec["publishNotReadyAddresses"] = true;
  spec["selector"] = labels_of(s.project, s.name);
  bool as_before = s.project.earlier_services.contains(s.name) && s.node.find("expose") == nullptr;
  if (s.exposed.empty() || s.exposed.size() > kMaxServicePorts || as_before) return out;
  json::array& ports = spec["ports"].emplace_array();
  for (const auto& [port, protocol] : s.exposed)
    ports.push_back({{"name", to_lower(protocol) + "-" + std::to_string(port)},
                     {"port", port},
                     {"protocol", protocol}});
  return out;
}

std::string address_name(const Service& s) {
  return compose_names::kAddressPrefix + s.name;
}

json::object address_service(const Service& s) {
  json::object out = service_object(s, address_name(s));
  annotate_object(out, containers::kAllPorts, "true");
  // The API gives no address to a Service without a port.
  Service::part(out, "spec").emplace("ports", json::array(1, json::object{{"port", kDiscardPort}}));
  return out;
}

// It is headless, so the name also leads to all ports where the annotations have no effect.
json::object name_service(const Service& s, const std::string& name) {
  json::object out = service_object(s, name);
  Service::part(out, "spec")["clusterIP"] = "None";
  if (has_fixed_address(s)) annotate_object(out, containers::kAddressFrom, address_name(s));
  return out;
}

}  // namespace

bool has_fixed_address(const Service& s) {
  const Node* mode = member(s.node.find("deploy"), "endpoint_mode");
  return !s.project.earlier_services.contains(s.name) && !s.pod.contains("hostNetwork") &&
         (mode == nullptr || mode->text != "dnsrr") &&
         address_name(s) == object_name(address_name(s));
}

void add_names(const Service& s, std::map<std::string, std::string>* owners, json::array* out) {
  std::string more;
  if (has_fixed_address(s)) out->emplace_back(address_service(s));
  for (const std::string& alias : std::set(s.aliases.begin(), s.aliases.end())) {
    auto [owner, fresh] = owners->emplace(service_name(alias), s.name);
    if (fresh) out->emplace_back(name_service(s, owner->first));
    if (owner->first != alias || owner->second != s.name) more += (more.empty() ? "" : ",") + alias;
  }
  json::object own = name_service(s, s.name);
  if (!more.empty()) annotate_object(own, containers::kDnsNames, more);
  out->emplace_back(std::move(own));
}

}  // namespace kubus::cli::compose
