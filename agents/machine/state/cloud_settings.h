// Load balancers and the cloud provider of a cluster, as given to `kubus up`: in DIR/cloud.json.
#pragma once

#include <string>

#include "agents/machine/state/config.h"
#include "schemas/lib/options/options.h"

namespace kubus::machine {

struct CloudSettings {
  std::string load_balancer_range;  // addresses for Services of type LoadBalancer; "" : none
  std::string provider;  // name of the program on the bus that is the provider; "" : none
  bool any() const { return !load_balancer_range.empty() || !provider.empty(); }
  friend bool operator==(const CloudSettings&, const CloudSettings&) = default;
};

void declare_cloud_settings(Options* options);
// Returns the present settings with those that the options change. kBadRequest names the option
// that is wrong.
Result<CloudSettings> requested_cloud_settings(const OptionValues& options,
                                               const ClusterConfig& config, const Layout& layout);

// Nothing is set if the file is missing. kBadRequest: it is malformed.
Result<CloudSettings> read_cloud_settings(const Layout& layout);
Status write_cloud_settings(const Layout& layout, const CloudSettings& settings);

}  // namespace kubus::machine
