// The Node object of this machine. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string>
#include <vector>

#include "agents/kubelet/cri/runtime.h"
#include "agents/kubelet/devices/device_manager.h"
#include "agents/kubelet/node/machine.h"
#include "agents/kubelet/node/thresholds.h"
#include "schemas/lib/object.h"
#include "services/common/kinds/nodes/absence.h"
#include "services/common/kinds/nodes/shutdown.h"

namespace kubus::kubelet {

struct PoolReport {
  int64_t bytes = 0;                      // 0: the node has no usable pool
  std::string reason = {}, message = {};  // of kPoolCondition; "": nothing is wrong
  bool sizes_are_limits = false;
  bool operator==(const PoolReport&) const = default;
};

struct NodeReport {
  std::string name, address, version;  // version: the kubelet's
  Machine machine;
  RuntimeVersion runtime;
  std::string stream_endpoint, stream_key;  // of the byte stream server; empty: none
  std::string volumes_dir;                  // contains the directories of its volumes; "" : none
  Pressure pressure;
  DeviceCounts devices;       // of device plugins
  std::vector<Image> images;  // all; the status lists the largest
  bool ready = false;
  std::string why_not;            // the reason if not ready
  std::string ipv6_address = {};  // of the node; "" : none
  int64_t keep_hours = 0;         // for past logs and usage
  bool moves_volumes = false, holds_leases = false;
  nodes::Labels labels = {};
  std::vector<nodes::Taint> taints = {};
  std::optional<std::vector<RuntimeHandler>> handlers = {};  // not set: not known yet
  std::string allowed_sysctls = {};                          // separated by commas
  std::string images_port = {};                              // of the image server; "": none
  nodes::Shutdown shutdown = nodes::Shutdown::kNone;
  std::string measure_calls = {};                  // see kept::kCallsAnnotation; "": not known yet
  std::optional<PoolReport> pool = {};             // not set: not known yet
  std::optional<std::string> port_listeners = {};  // see machine_ports::kListeners
  std::optional<nodes::Absence> absence = {};
};

// The object to register with: labels, taints and status. The store assigns the Pod network.
boost::json::object new_node(const NodeReport& report, int64_t now_seconds);

// Returns the merge patch that brings the Node's status up to date with `report`; "" if it is, and
// its heartbeat is younger than `heartbeat_seconds`.
std::string node_status_patch(const Object& node, const NodeReport& report, int64_t now_seconds,
                              int64_t heartbeat_seconds);

// Returns the merge patch for the annotations with the addresses of the byte stream server and of
// the volumes, or for the label with the operating system, or for the labels and taints that
// differ from those of the last report; "" if they are right.
std::string node_metadata_patch(const Object& node, const NodeReport& report);

// Returns the seconds since the kubelet last wrote the status; INT64_MAX if it never did.
int64_t age_of_heartbeat(const Object& node, int64_t now_seconds);
// Whether the Node's Ready condition is True.
bool is_ready(const Object& node);
// The ranges of the Node's Pods as CRI takes them: separated by commas.
std::string pod_cidr_of(const Object& node);

}  // namespace kubus::kubelet
