#include "services/rehearsal/report/record.h"

#include "schemas/batch/v1/batch_generated.h"
#include "schemas/bus/event_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/discovery/v1/discovery_generated.h"
#include "services/common/host/node/pod_network/guest_network.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/storage/kept.h"
#include "services/controllers/pods.h"
#include "services/history/diagnosis/checks.h"

namespace kubus::rehearsal {
namespace {

Object object_of(const kit::EventView& event) {
  if (auto whole = event.object()) return *std::move(whole);
  const auto* bytes = event->metadata();
  if (bytes == nullptr) return {};
  return Object::from(*event.kind(), event.payload().part({bytes->data(), bytes->size()}))
      .value_or(Object());
}

bool bears_on_permissions(const schema::KindInfo& kind) {
  std::string_view resource = kind.builtin_resource();
  return kind.group == "rbac.authorization.k8s.io" || resource == "users" ||
         resource == "subscriptions" || resource == "customresourcedefinitions";
}

bool lacks_room(const Object& pod) {
  return pod && diagnosis::condition_in(pod.as<core::v1::Pod>()->status(), "PodScheduled",
                                        "False") != nullptr;
}

void add_slice(const Object& slice, int64_t time_ns, int sign, Record* record) {
  int ready = record->backends_in(slice);
  auto service = ready > 0 ? slice.label("kubernetes.io/service-name") : std::nullopt;
  if (!service) return;
  auto& steps = record->backends[{&schema::builtin_kind("", "services"), std::string(slice.ns()),
                                  std::string(*service)}];
  if (steps.empty() || steps.back().time_ns != time_ns) steps.push_back({time_ns, 0});
  steps.back().added += sign * ready;
}

void add_problem(const Object& previous, const Object& now, int64_t time_ns, Record* record) {
  auto [at, fresh] = record->problems.try_emplace((now ? now : previous).key());
  ProblemHistory& history = at->second;
  if (fresh) history.before = previous;
  if (fresh || !previous) history.opened_ns = time_ns;
  if (!now) history.open_ns += time_ns - history.opened_ns;
  if (now) history.written.push_back(now);
  history.now = now;
}

}  // namespace

int ready_endpoints(const Object& slice) {
  return Record().backends_in(slice);
}

void Record::lose(const std::string& node, const std::vector<Object>& slices, int64_t time_ns) {
  for (const Object& slice : slices) add_slice(slice, time_ns, -1, this);
  lost_node = node;
  lost_ns = time_ns;
  for (const Object& slice : slices) add_slice(slice, time_ns, 1, this);
}

int Record::backends_in(const Object& slice) const {
  if (!slice || pod_network::is_guest_dns_slice(slice)) return 0;
  int out = 0;
  for (const auto* endpoint : Elements(slice.as<discovery::v1::EndpointSlice>()->endpoints())) {
    // The store's own endpoints have no node.
    if (!lost_node.empty() && text_of(endpoint->node_name()) == lost_node) continue;
    if (get(endpoint->conditions(), &discovery::v1::EndpointConditions::ready).value_or(true))
      ++out;
  }
  return out;
}

bool Span::was_expiring() const {
  std::string_view resource = first ? first.kind().builtin_resource() : "";
  if (resource == "persistentvolumes") return storage::is_kept(first);
  if (resource != "jobs") return false;
  const auto* job = first.as<batch::v1::Job>();
  return get(job->spec(), &batch::v1::JobSpec::ttl_seconds_after_finished).has_value() &&
         (diagnosis::condition_in(job->status(), "Complete", "True") != nullptr ||
          diagnosis::condition_in(job->status(), "Failed", "True") != nullptr);
}

void Record::add(const kit::EventView& event, const Object& previous) {
  revision = event.revision();
  std::string_view resource = event.builtin_resource();
  if (event.kind() == nullptr || resource == "events" || resource == "leases") return;
  Object object = object_of(event);
  if (!object) return;
  bool deleted = event->type() == wire::EventType::Deleted;
  changed_permissions = changed_permissions || bears_on_permissions(object.kind());
  if (resource == "endpointslices") {
    add_slice(previous, event->time(), -1, this);
    if (!deleted) add_slice(object, event->time(), 1, this);
    return;
  }
  if (resource == "problems" || resource == "clusterproblems")
    return add_problem(previous, deleted ? Object() : object, event->time(), this);
  if (resource == "pods" && (lacks_room(previous) || lacks_room(object))) met_scarcity = true;
  auto [at, fresh] = spans.try_emplace({object.key(), std::string(object.uid())});
  Span& span = at->second;
  if (fresh) span.first = previous;
  if (resource == "pods") {
    auto is_bound = [](const Object& pod) { return pod && !controllers::node_of(pod).empty(); };
    if (is_bound(object) && !is_bound(previous)) span.bound_at = event.revision();
    if (!span.ended_at && (deleted || pods::is_finished(object))) span.ended_at = event.revision();
  }
  span.last = std::move(object);
  span.deleted = deleted;
}

std::vector<const Span*> Record::of(const schema::KindInfo& kind) const {
  std::vector<const Span*> out;
  for (auto at = spans.lower_bound({{&kind, "", ""}, ""});
       at != spans.end() && at->first.first.kind->number == kind.number; ++at)
    out.push_back(&at->second);
  return out;
}

}  // namespace kubus::rehearsal
