// The nodes of a DaemonSet, and its Pods for them. Pure.
#pragma once

#include <boost/json/object.hpp>
#include <string>

#include "schemas/lib/object.h"
#include "services/controllers/revisions/revisions.h"

namespace kubus::controllers::daemonset {

enum class Fit : uint8_t {
  kNone,  // no Pod may run there
  kKeep,  // an existing Pod stays: a taint NoSchedule rejects new ones only
  kRun,   // a Pod belongs there
};

// By nodeName, os, nodeSelector, required node affinity and tolerations of the set's template.
Fit fit_of(const Object& set, const Object& node);

// Returns the Pod for a node; the scheduler binds it there. `value`: the set as JSON.
boost::json::object pod_for(const Object& set, const boost::json::object& value,
                            const revisions::Version& version, const std::string& node,
                            const std::string& name);
// The node of a Pod, also before it is bound; "" : unknown.
std::string_view target_of(const Object& pod);

}  // namespace kubus::controllers::daemonset
