// The credentials file of an external user.
#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <vector>

#include "agents/machine/state/config.h"
#include "bus/grants.h"

namespace kubus::machine {

// Returns cluster, actor, servers, user and password, as bus/host reads them; prefix, requests and
// replies: the subjects of the API; lanes, admissions and providers with their subjects; stream:
// name and consumers of the event stream, if the user has the right; may: the rights. `ca_pem`: the
// cluster's CA, for bus servers with TLS.
boost::json::object credentials_of(const ClusterConfig& config, const std::string& name,
                                   const std::string& password, const std::vector<std::string>& may,
                                   const std::string& ca_pem);

}  // namespace kubus::machine
