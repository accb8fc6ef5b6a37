#include "services/controllers/statefulset/status.h"

#include <algorithm>

#include "services/controllers/pods.h"
#include "services/controllers/revisions/revisions.h"
#include "services/controllers/values.h"

namespace kubus::controllers::statefulset {
namespace {

namespace json = boost::json;

struct MemberCounts {
  int64_t all = 0, ready = 0, available = 0, current = 0, updated = 0;
};

MemberCounts count_members(const StatusInput& in, int64_t now) {
  int64_t min_ready = int_in(object_in(in.value, "spec"), "minReadySeconds").value_or(0);
  MemberCounts out;
  for (const Object& p : in.pods) {
    ++out.all;
    bool finished = !active(p) && !p.terminating();
    out.ready += !finished && ready(p);
    out.available += !finished && available(p, min_ready, now);
    if (p.terminating()) continue;
    auto version = p.label(revisions::kPodLabel);
    out.current += version == in.current_revision;
    out.updated += version == in.update_revision;
  }
  return out;
}

bool is_complete(const StatusInput& in, const MemberCounts& c) {
  const json::object& spec = object_in(in.value, "spec");
  int64_t wanted = int_in(spec, "replicas").value_or(1);
  const json::object& strategy = object_in(spec, "updateStrategy");
  // Without Pods, nothing shows that the partition still holds the version back.
  if (wanted == 0 && int_in(object_in(strategy, "rollingUpdate"), "partition") > 0) return false;
  return text_in(strategy, "type") != "OnDelete" && c.all == wanted && c.updated == wanted &&
         c.ready == wanted;
}

}  // namespace

StatusOutput status_of(const StatusInput& in, int64_t now) {
  MemberCounts c = count_members(in, now);
  bool complete = is_complete(in, c);
  json::object status = {{"observedGeneration", in.set.generation()},
                         {"replicas", c.all},
                         {"readyReplicas", c.ready},
                         {"availableReplicas", c.available},
                         {"currentReplicas", complete ? c.updated : c.current},
                         {"updatedReplicas", c.updated},
                         {"currentRevision", complete ? in.update_revision : in.current_revision},
                         {"updateRevision", in.update_revision},
                         {"collisionCount", in.collisions}};
  StatusOutput out;
  auto changed = changed_members(object_in(in.value, "status"), status);
  if (changed.empty()) return out;
  out.urgent = std::any_of(changed.begin(), changed.end(), [](const std::string& member) {
    return member != "replicas" && member != "currentReplicas";
  });
  out.patch = json::serialize(json::object{{"status", std::move(status)}});
  return out;
}

}  // namespace kubus::controllers::statefulset
