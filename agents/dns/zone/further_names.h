// Names of a Service that no Service can have, such as my_db of a Compose file. Pure.
#pragma once

#include <string>
#include <vector>

#include "agents/dns/zone/records.h"

namespace kubus::dns {

// Gives the addresses of a Service to each valid name in its annotation kubus.io/dns-names, within
// its namespace. `records`: the Service's; they stay in order.
void add_further_names(const Object& service, const std::string& domain,
                       std::vector<Record>* records);

}  // namespace kubus::dns
