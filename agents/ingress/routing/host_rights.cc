#include "agents/ingress/routing/host_rights.h"

#include "schemas/lib/base/json_fields.h"
#include "services/common/kinds/acme/names.h"
#include "services/common/kinds/settings/cluster_settings.h"

namespace kubus::ingress {

HostRights HostRights::of(const Object& settings, const std::vector<Object>& leases,
                          const std::vector<Object>& objects) {
  HostRights out{acme::reserved_hosts(leases, objects)};
  out.owners = hosts::Owners(settings, out.reserved, objects);
  out.is_exclusive = settings && flag_in(settings::spec_of(settings), "exclusiveHosts");
  if (out.is_exclusive) out.reserved = out.owners.certificate_owners();
  return out;
}

std::string HostRights::refusal(const std::string& host, const Object& object,
                                std::string_view gateway_ns) const {
  if (is_exclusive) return conflict(host, object, gateway_ns);
  const auto owner = reserved.find(host);
  if (owner == reserved.end() || owner->second == object.ns() || owner->second == gateway_ns)
    return "";
  return "another namespace serves " + host + ", and has reserved it with " + acme::kMark +
         "; choose another host";
}

std::string HostRights::conflict(const std::string& host, const Object& object,
                                 std::string_view gateway_ns) const {
  const std::string name = host.empty() || host.starts_with('.') ? "*" + host : host;
  return owners.admits(name, object, gateway_ns) ? "" : owners.refusal(name, object.ns());
}

}  // namespace kubus::ingress
