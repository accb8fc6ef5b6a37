// The Pod templates of workloads: how to compare them, and which Pods a new one leaves.
#pragma once

#include <boost/json/object.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/object.h"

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

// Whether the workload's failing Pods can stay when it gets another template, until they are
// deleted. A StatefulSet waits for them, and the strategy OnDelete replaces none.
inline bool keeps_failing_pods(const Object& workload) {
  std::string_view resource = workload.kind().builtin_resource();
  if (resource != "daemonsets") return resource == "statefulsets";
  boost::json::value spec = codec::part_to_value(workload.kind(), workload.bytes(), "spec");
  return text_in(object_in(spec, "updateStrategy"), "type") == "OnDelete";
}

}  // namespace kubus::diagnosis
