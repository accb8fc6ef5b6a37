#include "services/common/kinds/rollouts/progress.h"

#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"

namespace kubus::rollouts {
namespace {

int64_t max_unavailable(const boost::json::object& strategy, int64_t wanted, bool is_deployment) {
  if (text_in(strategy, "type") == "Recreate") return wanted;
  const boost::json::object& rolling = object_in(strategy, "rollingUpdate");
  auto pods = [&](const char* field, bool round_up, int64_t otherwise) {
    std::string_view percent = text_in(rolling, field);
    if (percent.empty()) return number_in(rolling, field, otherwise);
    return (leading_integer<int64_t>(percent) * wanted + (round_up ? 99 : 0)) / 100;
  };
  const int64_t stated = pods("maxUnavailable", !is_deployment, 1);
  // Without a surge, one Pod must make room.
  if (stated == 0 && pods("maxSurge", true, 0) == 0) return 1;
  return stated;
}

}  // namespace

int64_t Progress::old_pods() const {
  return std::max<int64_t>(0, existing - updated);
}

int64_t Progress::to_update() const {
  return std::max<int64_t>(0, wanted - partition);
}

int64_t Progress::to_delete() const {
  if (partition == 0) return old_pods();
  return std::max<int64_t>(0, existing - wanted);
}

// Neither hold keeps back missing Pods, except that a paused Deployment gets no first ReplicaSet.
bool Progress::waits_for_person() const {
  if (hold == Hold::kPause) return old_pods() > 0 || (existing == 0 && wanted > 0);
  return hold == Hold::kOnDelete && old_pods() > 0;
}

bool Progress::replaced() const {
  return observed && (waits_for_person() || (updated >= to_update() && to_delete() == 0));
}

bool Progress::finished() const {
  return replaced() && (waits_for_person() || available >= wanted);
}

Progress progress_of(const boost::json::object& workload) {
  const auto &spec = object_in(workload, "spec"), &status = object_in(workload, "status");
  const bool is_deployment = spec.contains("strategy");
  const auto& strategy = object_in(spec, is_deployment ? "strategy" : "updateStrategy");
  Progress out{
      .observed = number_in(status, "observedGeneration") >=
                  number_in(object_in(workload, "metadata"), "generation"),
      .wanted = number_in(spec, "replicas", number_in(status, "desiredNumberScheduled")),
      .existing = number_in(status, "replicas", number_in(status, "currentNumberScheduled")),
      .updated = number_in(status, "updatedReplicas", number_in(status, "updatedNumberScheduled")),
      .ready = number_in(status, "readyReplicas", number_in(status, "numberReady")),
      .available = number_in(status, "availableReplicas", number_in(status, "numberAvailable")),
      .partition = number_in(object_in(strategy, "rollingUpdate"), "partition")};
  out.min_available =
      std::max<int64_t>(0, out.wanted - max_unavailable(strategy, out.wanted, is_deployment));
  if (out.partition > 0) out.hold = Hold::kPartition;
  if (text_in(strategy, "type") == "OnDelete") out.hold = Hold::kOnDelete;
  if (flag_in(spec, "paused")) out.hold = Hold::kPause;
  return out;
}

}  // namespace kubus::rollouts
