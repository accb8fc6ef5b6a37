#include "services/common/kinds/pods/eviction.h"

#include <boost/json/object.hpp>

#include "bus/kit/requests.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/core/v1/volume_generated.h"
#include "schemas/lib/object_meta.h"
#include "services/common/kinds/pods/pods.h"

namespace kubus::pods {
namespace {

bool has_empty_dir(const Object& pod) {
  for (const auto* volume :
       Elements(get(pod.as<core::v1::Pod>()->spec(), &core::v1::PodSpec::volumes))) {
    if (volume->empty_dir() != nullptr) return true;
  }
  return false;
}

}  // namespace

DrainDecision decide_drain(const Object& pod, const DrainRules& rules) {
  using Action = DrainDecision::Action;
  if (pod.annotation("kubernetes.io/config.mirror")) return {Action::kKeep};
  if (is_finished(pod)) return {};
  const auto* owner = get(controller_reference(pod), &meta::v1::OwnerReference::kind);
  if (owner != nullptr && owner->string_view() == "DaemonSet") {
    return {rules.ignore_daemonsets ? Action::kKeep : Action::kRefuse,
            "belongs to a DaemonSet (--ignore-daemonsets leaves it running)"};
  }
  if (owner == nullptr && !rules.force)
    return {Action::kRefuse, "has no controller that replaces it (--force evicts it)"};
  if (has_empty_dir(pod) && !rules.delete_emptydir_data)
    return {Action::kRefuse, "has data in an emptyDir volume (--delete-emptydir-data deletes it)"};
  return {};
}

Result<wire::RequestT> eviction_of(const Object& pod, int64_t grace_seconds) {
  namespace json = boost::json;
  json::object options{{"preconditions", json::object{{"uid", pod.uid()}}}};
  if (grace_seconds >= 0) options["gracePeriodSeconds"] = grace_seconds;
  json::object body{{"metadata", json::object{{"name", pod.name()}, {"namespace", pod.ns()}}},
                    {"deleteOptions", std::move(options)}};
  kit::WriteOptions write;
  write.subresource = "eviction";
  write.return_object = false;
  return kit::create_request(pod.kind(), pod.ns(), body, write);
}

}  // namespace kubus::pods
