// The networks of a project, as NetworkPolicies.
#include <algorithm>
#include <set>

#include "cli/compose/merge.h"
#include "cli/compose/service.h"
#include "cli/compose/values.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;

constexpr int kDnsPort = 53;

std::set<std::string> networks_of(const Node& service) {
  if (service.text_of("network_mode") == "none") return {};
  std::set<std::string> out;
  if (const Node* networks = service.find("networks")) {
    for (const auto& [name, settings] : as_map(*networks).members) out.insert(name);
  }
  if (out.empty()) out.insert("default");
  return out;
}

json::object label_in(const char* key, const char* relation, json::array values) {
  return {{"key", key}, {"operator", relation}, {"values", std::move(values)}};
}

json::object pods_where(json::array expressions) {
  return {{"podSelector", json::object{{"matchExpressions", std::move(expressions)}}}};
}

// The node's own DNS server is always reachable. This rule is for one in Pods, such as CoreDNS.
json::object dns_rule() {
  json::object system{
      {"matchLabels", json::object{{"kubernetes.io/metadata.name", "kube-system"}}}};
  json::array ports;
  for (const char* protocol : {"UDP", "TCP"})
    ports.push_back(json::object{{"port", kDnsPort}, {"protocol", protocol}});
  return {{"to", json::array{json::object{{"namespaceSelector", std::move(system)}}}},
          {"ports", std::move(ports)}};
}

// Pods that aren't part of the project reach all ports, and everybody reaches the published ones.
void open_to_outside(const Service& s, json::array* rules) {
  json::object others =
      pods_where({label_in(kProjectLabel, "NotIn", {json::value(s.project.name)})});
  others["namespaceSelector"] = json::object();
  rules->push_back(json::object{{"from", json::array{std::move(others)}}});
  json::array published;
  for (const json::value& port : s.ports) {
    if (port.as_object().contains("hostPort"))
      published.push_back(
          json::object{{"port", port.at("containerPort")}, {"protocol", port.at("protocol")}});
  }
  if (!published.empty()) rules->push_back(json::object{{"ports", std::move(published)}});
}

}  // namespace

bool is_internal(const Project& project, const Node& service) {
  if (service.text_of("network_mode") == "host") return false;
  std::set<std::string> networks = networks_of(service);
  return std::all_of(networks.begin(), networks.end(), [&](const std::string& name) {
    return is_true(member(member(project.root.find("networks"), name), "internal"));
  });
}

std::optional<json::object> network_policy(const Service& s) {
  if (s.pod.contains("hostNetwork")) return std::nullopt;
  std::set<std::string> own = networks_of(s.node), peers;
  const bool covers_runs = s.project.facts.format >= Format::kLikeDocker;
  bool strangers = false;
  for (const Node* services : {&s.project.services(), &s.project.inactive}) {
    for (const auto& [name, other] : services->members) {
      if (other.text_of("network_mode") == "host" ||
          other.text_of("network_mode").find(':') != std::string_view::npos)
        continue;
      std::set<std::string> theirs = networks_of(other);
      bool shares = std::any_of(own.begin(), own.end(), [&](const std::string& network) {
        return theirs.count(network) != 0;
      });
      if (shares) peers.insert(service_name(name));
      if (shares && covers_runs) peers.insert(one_off_label(service_name(name)));
      strangers |= !shares;
    }
  }
  bool internal = is_internal(s.project, s.node);
  if (!internal && !strangers) return std::nullopt;
  json::array types{"Ingress"}, ingress, egress;
  if (!peers.empty()) {
    json::array neighbours{
        pods_where({label_in(kProjectLabel, "In", {json::value(s.project.name)}),
                    label_in(kServiceLabel, "In", json::array(peers.begin(), peers.end()))})};
    ingress.push_back(json::object{{"from", neighbours}});
    egress = {json::object{{"to", neighbours}}, dns_rule()};
  }
  if (internal) types.emplace_back("Egress");
  if (!internal) open_to_outside(s, &ingress);
  json::object spec{{"podSelector", json::object{{"matchLabels", labels_of(s.project, s.name)}}},
                    {"policyTypes", std::move(types)}};
  if (covers_runs)
    spec["podSelector"] =
        pods_where({label_in(kProjectLabel, "In", {json::value(s.project.name)}),
                    label_in(kServiceLabel, "In",
                             {json::value(s.name), json::value(one_off_label(s.name))})})
            .at("podSelector");
  if (!ingress.empty()) spec["ingress"] = std::move(ingress);
  if (internal && !egress.empty()) spec["egress"] = std::move(egress);
  return json::object{{"apiVersion", "networking.k8s.io/v1"},
                      {"kind", "NetworkPolicy"},
                      {"metadata", {{"name", s.name}, {"labels", labels_of(s.project, s.name)}}},
                      {"spec", std::move(spec)}};
}

}  // namespace kubus::cli::compose
