// Asks a gateway with the user's rights: over the bus, or over HTTPS for a remote cluster.
#pragma once

#include "bus/kit/reports.h"
#include "cli/command/session.h"

namespace kubus::cli {

struct GatewayRoute {
  std::string_view name;  // the last part of its path
  kit::Report question, answer;
  std::string_view feature;  // for errors, as in "a release without `kubus plan`"
};

// Returns the answer's JSON. kNotFound: the cluster runs a release without this route.
Result<std::string> ask_gateway(Session& session, const Invocation& call, const GatewayRoute& route,
                                const boost::json::value& question);

}  // namespace kubus::cli
