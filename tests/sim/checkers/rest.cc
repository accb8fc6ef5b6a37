#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/controllers/owners.h"
#include "services/store/store.h"
#include "tests/sim/checkers/checkers.h"

namespace kubus::sim {
namespace {

// Late writes, such as the counts of repeated Events, may come during the grace period.
constexpr std::chrono::seconds kRestGrace(30), kRestTime(120);

bool renews_or_expires(const wire::Event& event) {
  std::string_view resource = text_of(event.resource());
  return (resource == "leases" && event.type() == wire::EventType::Modified) ||
         (resource == "events" && event.type() == wire::EventType::Deleted);
}

bool reports_node_status(const wire::Event& event) {
  return text_of(event.resource()) == "nodes" && text_of(event.subresource()) == "status" &&
         text_of(event.actor()).starts_with("kubelet:");
}

// Problems open and close when a state has lasted, which may be minutes after the last change.
bool writes_problem(const wire::Event& event) {
  return text_of(event.resource()).ends_with("problems") &&
         text_of(event.actor()).starts_with("controllers");
}

// A Problem's ending and its deletion are one request, which counts once.
bool records_ending(const Chronicle& chronicle, size_t index) {
  if (index + 1 == chronicle.events().size()) return false;
  const kit::EventView &mark = chronicle.events()[index], &next = chronicle.events()[index + 1];
  return next->type() == wire::EventType::Deleted && next->previous_object() == mark->revision() &&
         text_of(next->request_id()) == text_of(mark->request_id());
}

// Call it kRestTime after `written` was the latest revision.
void check_compacted(const Cluster& cluster, uint64_t written, Story& story) {
  const ClusterSpec& spec = cluster.spec();
  if (spec.keep_time > kRestTime / 4 || written <= spec.keep_revisions) return;
  story.count("compaction by age");
  uint64_t horizon = cluster.store()->state().committed().compacted().value();
  uint64_t leases = 0;  // with old changes, they don't count
  for (uint64_t r = horizon + 1; r <= written && spec.keep_days > 0; ++r) {
    Payload event = cluster.store()->state().committed().event(Revision(r));
    leases += text_of(flatbuffers::GetRoot<wire::Event>(event.data())->resource()) == "leases";
  }
  if (horizon + spec.keep_revisions + leases < written)
    story.wrong("retention", "compaction has stopped at revision " + std::to_string(horizon));
}

}  // namespace

std::string describe_write(const wire::Event& event) {
  std::string out = std::string(text_of(event.actor())) + " writes " + name_of(event);
  if (event.changed() == nullptr) return out;
  for (const auto* path : *event.changed()) out += " " + path->str();
  return out;
}

void watch_replica_sets(Chronicle& chronicle, Story& story) {
  auto allowed = std::make_shared<std::map<std::string, int>>();  // by the Deployment's uid
  chronicle.listen([&story, allowed](const kit::EventView& event, const Object& before) {
    std::string_view resource = text_of(event->resource());
    bool by_user =
        !text_of(event->actor()).starts_with("controllers") || !text_of(event->user()).empty();
    if (resource == "deployments" && by_user) ++(*allowed)[std::string(text_of(event->uid()))];
    if (before || resource != "replicasets") return;
    Object set = *event.object();
    if (--(*allowed)[std::string(controllers::controller_of(set).uid)] < 0)
      story.wrong("rest", set.key().str() + " is created, but its Deployment didn't change");
  });
}

void check_rest(Cluster& cluster, const Chronicle& chronicle, Story& story) {
  cluster.world.run_for(kRestGrace);
  size_t first = chronicle.events().size();
  cluster.world.run_for(kRestTime);
  std::set<std::string> reported;  // a node reports every five minutes, so once at most
  for (size_t i = first; i < chronicle.events().size(); ++i) {
    const wire::Event& event = chronicle.events()[i].event();
    if (renews_or_expires(event)) continue;
    if (reports_node_status(event) && reported.insert(name_of(event)).second) continue;
    if (writes_problem(event) && records_ending(chronicle, i)) continue;
    if (writes_problem(event) && reported.insert(name_of(event)).second) continue;
    return story.wrong("rest", describe_write(event));
  }
  if (std::string why = unsettled(chronicle); !why.empty()) story.wrong("rest", why);
  check_compacted(cluster, first, story);
  story.count("rest");
}

}  // namespace kubus::sim
