// Compares the Pod templates of workloads with those of their versions.
#pragma once

#include <boost/json/object.hpp>

#include "schemas/lib/base/json_fields.h"

namespace kubus::diagnosis {

// Returns the Pod template of a workload, ReplicaSet or ControllerRevision, in a comparable form.
inline boost::json::object template_in(const boost::json::object& object) {
  const boost::json::object& holder = object.contains("data") ? object_in(object, "data") : object;
  boost::json::object out = object_in(object_in(holder, "spec"), "template");
  out.erase("$patch");
  boost::json::object& meta = make_object(out, "metadata");
  meta.erase("creationTimestamp");
  make_object(meta, "labels").erase("pod-template-hash");
  return out;
}

}  // namespace kubus::diagnosis
