// `kubus logs ingress/NAME`: the access logs of all nodes, merged by time.
#pragma once

#include "cli/command/session.h"
#include "schemas/bus/envelope_generated.h"

namespace kubus::cli {

// `route` nullopt: the requests that matched no rule. Uses follow, since, tail_lines and
// limit_bytes of the options. A node that fails doesn't stop the others: the error names each.
Status print_access_log(Session& session, const std::optional<ObjectKey>& route,
                        const wire::ConnectT& options, int64_t until_ns);

}  // namespace kubus::cli
