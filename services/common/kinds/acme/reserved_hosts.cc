#include "services/common/kinds/acme/reserved_hosts.h"

#include "schemas/lib/base/strings.h"
#include "services/common/kinds/acme/names.h"
#include "services/common/kinds/acme/tls_entries.h"

namespace kubus::acme {

HostOwners reserved_hosts(const std::vector<Object>& leases,
                          const std::vector<Object>& requesters) {
  std::map<std::string, std::set<std::string>> requested;  // by namespace
  for (const Object& object : requesters) {
    if (!requests_certificates(object)) continue;
    for (TlsEntry& entry : tls_entries_of(object))
      requested[std::string(object.ns())].merge(entry.hosts);
  }
  const std::string_view prefix = kReservationPrefix;
  HostOwners out;
  for (const Object& lease : leases) {
    if (lease.ns() != "kube-system" || !lease.name().starts_with(prefix)) continue;
    std::string ns(lease.name().substr(prefix.size()));
    for (const std::string& host : split(std::string(lease.annotation(kHosts).value_or("")), ',')) {
      if (requested[ns].contains(host)) out.emplace(host, ns);
    }
  }
  return out;
}

}  // namespace kubus::acme
