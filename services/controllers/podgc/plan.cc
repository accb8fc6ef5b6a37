#include "services/controllers/podgc/plan.h"

#include "schemas/core/v1/node_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/pods/pods.h"
#include "services/controllers/pods.h"

namespace kubus::controllers::podgc {
namespace {

constexpr std::string_view kOutOfService = "node.kubernetes.io/out-of-service";

bool is(const flatbuffers::String* s, std::string_view word) {
  return s && s->string_view() == word;
}

bool ready(const core::v1::Node& node) {
  return status_of_condition(node.status(), "Ready") == "True";
}

bool out_of_service(const core::v1::Node& node) {
  if (!node.spec() || !node.spec()->taints()) return false;
  for (const auto* t : *node.spec()->taints()) {
    if (is(t->key(), kOutOfService)) return true;
  }
  return false;
}

Finished::Entry entry_of(const Object& pod) {
  return {pod.meta().creation_timestamp().value_or(0), std::string(pod.ns()),
          std::string(pod.name())};
}

}  // namespace

Verdict decide(const Object& pod, const Object& node) {
  if (!pod.terminating()) return Verdict::kKeep;
  if (node_of(pod).empty()) return Verdict::kUnscheduled;
  if (!node) return Verdict::kKeep;
  const auto& n = *node.as<core::v1::Node>();
  return out_of_service(n) && !ready(n) ? Verdict::kOutOfService : Verdict::kKeep;
}

void Finished::put(const Object& pod) {
  if (pods::is_finished(pod)) pods_.insert(entry_of(pod));
}

void Finished::erase(const Object& pod) {
  if (pods::is_finished(pod)) pods_.erase(entry_of(pod));
}

}  // namespace kubus::controllers::podgc
