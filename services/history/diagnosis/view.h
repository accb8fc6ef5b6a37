// One state of a cluster, as far as a diagnosis reads it. What a view can't read is unknown, and
// never counts as missing.
#pragma once

#include <optional>
#include <vector>

#include "schemas/lib/object.h"
#include "schemas/lib/selectors/selectors.h"
#include "services/history/diagnosis/pod_state.h"

namespace kubus::diagnosis {

class View {
 public:
  using Objects = std::vector<Object>;
  virtual ~View() = default;

  virtual Moment& moment() = 0;
  // Returns an empty Object if there is none; nullopt: unknown.
  virtual std::optional<Object> find(const ObjectKey& key) = 0;
  // `ns` "": all namespaces. Of Secrets only those of the type kubernetes.io/tls. nullopt: unknown.
  virtual std::optional<Objects> list(const schema::KindInfo& kind, std::string_view ns,
                                      const selectors::LabelSelector& labels = {}) = 0;
  // Returns the ReplicaSets of a Deployment, or the Jobs of a CronJob.
  virtual Objects dependents(const Object& owner, const schema::KindInfo& kind) = 0;
  // Returns the Pods that `owner` controls, which is `workload` or one of its dependents; nullptr:
  // unknown. Valid until the diagnosis ends.
  virtual const PodGroup* pods(const Object& workload, const Object& owner) = 0;
  // Returns the EndpointSlices of a Service; nullopt: unknown.
  virtual std::optional<Objects> slices(const Object& service) = 0;
  // Returns the objects of custom kinds that may have findings. `ns` as in list().
  virtual Objects custom_subjects(std::string_view /*ns*/) { return {}; }
  // Returns the object as it was at that time, in Unix seconds; empty: unknown.
  virtual Object earlier(const ObjectKey& /*key*/, int64_t /*time*/) { return {}; }
  // Returns the Events of the type Warning about an object.
  virtual Objects warnings(const Object& about) = 0;
};

}  // namespace kubus::diagnosis
