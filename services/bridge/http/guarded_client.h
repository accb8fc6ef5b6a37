// The HTTP client of Subscriptions. It connects only to addresses that the Network permits, finds
// Services by their names, and follows redirects. It marks answers from inside the cluster.
// Loop thread only.
#pragma once

#include <memory>
#include <string>

#include "services/bridge/http/http_client.h"
#include "services/bridge/http/network.h"
#include "services/common/net/proxies/proxies.h"

namespace boost::asio {
class io_context;
}

namespace kubus::bridge {

// `network` must outlive the client. `ca_pem`: the authorities to trust; "" for the system's.
// Returns kInvalid if `ca_pem` has no certificate. Local addresses never use `proxies`. `ns`: of
// the Subscription.
Result<std::unique_ptr<HttpClient>> make_guarded_client(boost::asio::io_context& loop,
                                                        const Network& network,
                                                        const std::string& ca_pem,
                                                        http::Proxies proxies = {},
                                                        std::string ns = {});

}  // namespace kubus::bridge
