#include "services/scheduler/bound_pod.h"

#include "bus/kit/projection.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/strings.h"

namespace kubus::scheduler {

std::function<Object(const Object&)> pod_trimmer() {
  // clang-format off
  auto bound = kit::Projection::only(schema::builtin_kind("", "pods"), {
      "metadata.name", "metadata.namespace", "metadata.uid", "metadata.resourceVersion",
      "metadata.deletionTimestamp", "metadata.labels", "metadata.ownerReferences.kind",
      "metadata.ownerReferences.uid", "metadata.ownerReferences.controller",
      "spec.nodeName", "spec.priority", "spec.hostNetwork", "spec.overhead",
      "spec.terminationGracePeriodSeconds",
      "spec.resources.requests", "spec.affinity.podAffinity", "spec.affinity.podAntiAffinity",
      "spec.containers.name", "spec.containers.resources.requests", "spec.containers.ports",
      "spec.initContainers.name", "spec.initContainers.resources.requests",
      "spec.initContainers.ports", "spec.initContainers.restartPolicy",
      "spec.volumes.name", "spec.volumes.persistentVolumeClaim", "spec.volumes.ephemeral",
      "spec.volumes.hostPath",
      "status.phase", "status.startTime", "status.conditions.type", "status.conditions.reason",
      "status.allocatedResources",
      "status.containerStatuses.name", "status.containerStatuses.allocatedResources",
      "status.initContainerStatuses.name", "status.initContainerStatuses.allocatedResources"});
  // clang-format on
  return [bound](const Object& pod) {
    const auto* spec = pod.as<core::v1::Pod>()->spec();
    if (spec && !text_of(spec->node_name()).empty()) return bound(pod);
    return Object::trusted(pod.kind(), Payload::copy_of(pod.bytes()));
  };
}

}  // namespace kubus::scheduler
