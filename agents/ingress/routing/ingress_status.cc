#include "agents/ingress/routing/ingress_status.h"

#include <boost/json.hpp>

#include "schemas/core/v1/service_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/object_meta.h"
#include "schemas/networking/v1/networking_generated.h"
#include "services/common/kinds/requests/names.h"

namespace kubus::ingress {
namespace {

// Returns the addresses and the error in the status.
std::pair<std::set<std::string>, std::string> listed_in(const Object& ingress) {
  const auto* status = ingress.as<networking::v1::Ingress>()->status();
  const auto* balancer = status ? status->load_balancer() : nullptr;
  std::set<std::string> listed;
  std::string listed_error;
  for (const auto* entry : Elements(balancer ? balancer->ingress() : nullptr)) {
    if (entry->ip() != nullptr) listed.insert(string_of(entry->ip()));
    for (const auto* port : Elements(entry->ports())) listed_error = string_of(port->error());
  }
  return {listed, listed_error};
}

std::string balancer_patch(const std::set<std::string>& addresses, const std::string& error,
                           uint16_t http_port) {
  boost::json::array list;
  for (const std::string& address : addresses) list.push_back(boost::json::object{{"ip", address}});
  if (list.empty()) list.emplace_back(boost::json::object());
  if (!error.empty())
    list[0].as_object()["ports"].emplace_array().push_back(
        boost::json::object{{"port", http_port}, {"protocol", "TCP"}, {"error", error}});
  boost::json::object patch;
  patch["status"].emplace_object()["loadBalancer"].emplace_object()["ingress"] = std::move(list);
  return boost::json::serialize(patch);
}

}  // namespace

std::string ingress_status_patch(const Object& ingress, const Addresses& addresses,
                                 const std::set<Problem>& problems, uint16_t http_port) {
  if (!addresses.is_known()) return "";
  auto [listed, listed_error] = listed_in(ingress);
  // Nodes learn of a change one after the other, so only the first one decides about the error.
  std::string error = listed_error, name = namespaced_name(ingress);
  if (*addresses.serving.begin() == addresses.own) {
    error.clear();
    for (auto p = problems.lower_bound({name}); p != problems.end() && p->ingress == name; ++p) {
      if (p->refuses) error = std::string(requests::kRefusalPrefix) + p->reason;
      if (error.empty() && p->reason == requests::kHostConflict)
        error = requests::kHostConflictError;
    }
  }
  std::set<std::string> wanted = addresses.updated(listed, true);
  if (!addresses.shared.empty()) wanted = {addresses.shared};
  return wanted == listed && error == listed_error ? "" : balancer_patch(wanted, error, http_port);
}

std::string balancer_address(const Object& service) {
  if (!service) return "";
  const auto* balancer =
      get(service.as<core::v1::Service>()->status(), &core::v1::ServiceStatus::load_balancer);
  for (const auto* entry : Elements(get(balancer, &core::v1::LoadBalancerStatus::ingress))) {
    std::string address = ip::canonical(text_of(entry->ip()), ip::Family::kV4);
    if (!address.empty()) return address;
  }
  return "";
}

std::string no_proxy_status_patch(const Object& ingress, uint16_t http_port) {
  std::string error = std::string(requests::kRefusalPrefix) + kNoProxyReason;
  // The addresses stay: tools such as external-dns would delete their records.
  auto [listed, listed_error] = listed_in(ingress);
  return listed_error == error ? "" : balancer_patch(listed, error, http_port);
}

}  // namespace kubus::ingress
