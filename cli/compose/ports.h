// Checks that the ports that a Compose project publishes are free.
#pragma once

#include <boost/json/array.hpp>
#include <string>

#include "cli/command/session.h"
#include "cli/compose/translate.h"

namespace kubus::cli::compose {

// What decides whether a project gets its ports.
struct PortSurroundings {
  boost::json::array nodes, pods;  // all of the cluster
  std::string ns, project;
  bool remove_orphans = false;
  std::set<int64_t> ingress_ports = {};  // at which this machine serves Ingresses
};

// kConflict, with port, service and line: more Pods need a port than there are nodes, or this
// machine is a node and one of its programs listens on a port that the project doesn't have yet.
Status check_ports(const Translation& translation, const PortSurroundings& around);
// The same with the cluster's nodes and Pods, as far as the user may list them. From another
// machine, also if each node has another owner for a port.
Status check_ports(Session& session, const Translation& translation, PortSurroundings around);

}  // namespace kubus::cli::compose
