// `kubus top ingresses`: the requests of one minute.
#pragma once

#include <vector>

#include "cli/command/session.h"

namespace kubus::cli {

struct RouteTable {
  std::string ns;  // "": all, with a column for them
  std::vector<Object> routes;
  int64_t at_ns = 0;
  bool by_pod = false;  // a row for each rule and Pod
};

// If some nodes don't answer, it prints the figures of the others, and the error names them.
Status print_route_table(Session& session, const RouteTable& table);

}  // namespace kubus::cli
