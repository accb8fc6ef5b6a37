#include "services/controllers/problems/cached_view.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/machine_ports/owners.h"
#include "services/common/kinds/subscriptions/problems.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/diagnosis/diagnose.h"

namespace kubus::controllers::problems {
namespace {

std::string object_topic(const schema::KindInfo& kind, std::string_view ns, std::string_view name) {
  return fmt::format("{}/{}/{}", kind.number, ns, name);
}

std::string label_topic(const schema::KindInfo& kind, std::string_view ns, std::string_view key,
                        std::string_view value) {
  return fmt::format("labels/{}/{}/{}={}", kind.number, ns, key, value);
}

std::string selector_topic(std::string_view ns, const selectors::LabelSelector& selector) {
  std::string out = fmt::format("selector/{}/", ns);
  for (const auto& term : selector.requirements()) {
    out += fmt::format("{} {}", term.key, static_cast<int>(term.op));
    for (const std::string& value : term.values) out += " " + value;
    out += ",";
  }
  return out;
}

std::string deadlines_topic(std::string_view ns) {
  return fmt::format("deadlines/{}", ns);
}

std::string slices_topic(std::string_view ns, std::string_view service) {
  return fmt::format("slices/{}/{}", ns, service);
}

std::string warnings_topic(std::string_view ns, std::string_view uid) {
  return fmt::format("warnings/{}/{}", ns, uid);
}

// With the namespace, because anybody can name an owner in another one. "" for no owner.
std::string owner_topic(std::string_view ns, std::string_view uid) {
  return uid.empty() ? "" : fmt::format("owner/{}/{}", ns, uid);
}

constexpr const char* kPortConflictsTopic = "port conflicts";

// Returns the group that the object belongs to; "" : none.
std::string group_topic(const Object& object) {
  if (!object) return "";
  if (object.kind().builtin_name() == "Event")
    return warnings_topic(object.ns(), object.field("involvedObject.uid").value_or(""));
  if (object.kind().builtin_name() == "Node" &&
      !machine_ports::Record::of(object).conflicts().empty())
    return kPortConflictsTopic;
  if (object.kind().builtin_name() != "EndpointSlice")
    return owner_topic(object.ns(), diagnosis::controller_uid(object));
  return slices_topic(object.ns(), object.label("kubernetes.io/service-name").value_or(""));
}

// Readers of selected() use the metadata and the spec.
bool changes_selection(const kit::Informer::Change& c) {
  return !c.before || !c.now || c.before.generation() != c.now.generation() ||
         !same_lifecycle(c.before, c.now) || !c.before.has_labels_of(c.now);
}

// A ReplicaSet or Job of another workload has no finding of its own until it terminates.
bool is_sound_part(const Object& object) {
  return !object || (!object.terminating() && !diagnosis::controller_uid(object).empty());
}

}  // namespace

bus::Duration time_until(bus::Clock& clock, int64_t second) {
  constexpr int64_t kMaxSeconds = 60, kSecond = 1'000'000'000;
  int64_t now = clock.wall_ns();
  int64_t seconds = std::clamp<int64_t>(second - now / kSecond, 1, kMaxSeconds);
  return std::chrono::nanoseconds(seconds * kSecond - now % kSecond);
}

CachedView::CachedView(Shared& shared, OnDirty on_dirty)
    : shared_(shared),
      on_dirty_(std::move(on_dirty)),
      pod_index_(shared.informers.index("", "pods")),
      alarms_(shared, [this](const ObjectKey& route) { on_dirty_(route, {}); }),
      call_alarms_(shared, [this](const ObjectKey& workload) { on_dirty_(workload, {}); }) {
  for (const schema::KindInfo* kind : diagnosis::subject_kinds()) {
    bool partly = kind->confidential || kind->builtin_name() == "ConfigMap";
    kit::Informer& informer = partly ? shared.informers.metadata(kind->group, kind->resource)
                                     : shared.informers.of(kind->group, kind->resource);
    follow(informer, !kind->confidential);
  }
  follow(shared.informers.of("kubus.io", "guards"), true);
  follow(shared.informers.of("kubus.io", "standingguards"), true);
  follow(shared.informers.of("kubus.io", "volumemoves"), true);
  follow(shared.informers.of("kubus.io", "volumestandbys"), false);
  follow(shared.informers.of("discovery.k8s.io", "endpointslices"), false);
  follow(shared.informers.of("storage.k8s.io", "storageclasses"), false);
  follow(shared.informers.of("gateway.networking.k8s.io", "gatewayclasses"), false);
  follow(shared.informers.of("networking.k8s.io", "ingressclasses"), false);
  for (const char* resource : {"problems", "clusterproblems"}) {
    kit::Informer& informer = shared.informers.of("kubus.io", resource);
    informers_[informer.options().kind->number] = &informer;
  }
  follow_part(schema::builtin_kind("", "secrets"), "", "type=kubernetes.io/tls");
  // The cluster's CA, and the reports of backups.
  follow_part(schema::builtin_kind("", "configmaps"), "kube-system", "");
  follow_part(schema::builtin_kind("kubus.io", "nodecredentials"), "", "");
}

void CachedView::follow(kit::Informer& informer, bool subjects) {
  informers_[informer.options().kind->number] = &informer;
  informer.on_change([this, subjects](const kit::Informer::Change& c) { on_object(c, subjects); });
}

void CachedView::follow_part(const schema::KindInfo& kind, std::string ns, std::string fields) {
  auto& informer = parts_[kind.number] = std::make_unique<kit::Informer>(
      shared_.ports, shared_.client,
      kit::InformerOptions{
          .kind = &kind, .ns = std::move(ns), .field_selector = std::move(fields)});
  informer->on_change([this](const kit::Informer::Change& c) {
    if (const Object& any = c.now ? c.now : c.before) on_dirty_(any.key(), revision_of(c));
  });
  informer->start();
}

std::vector<kit::Informer*> CachedView::informers() const {
  std::vector<kit::Informer*> out;
  for (const auto& [number, informer] : informers_) out.push_back(informer);
  return out;
}

// ---- changes ----

void CachedView::on_object(const kit::Informer::Change& change, bool subjects) {
  const Object& any = change.now ? change.now : change.before;
  if (!any) return;
  const schema::KindInfo& kind = any.kind();
  Revision revision = revision_of(change);
  on_pod_labels(change);
  if (kind.builtin_name() == "Pod") {
    count_deadline(change.now, 1, revision);
    count_deadline(change.before, -1, revision);
    on_pod(key_of(any), change.now, revision);
    return arm_pod_timer();
  }
  if (!change.now && readers_.contains(object_topic(kind, any.ns(), any.name()))) {
    constexpr size_t kMaxDeletions = 256;
    deletions_.emplace_front(any.key(), shared_.ports.clock.wall_seconds());
    if (deletions_.size() > kMaxDeletions) deletions_.pop_back();
  }
  notify(object_topic(kind, any.ns(), any.name()), revision);
  if (std::string topic = group_topic(change.before); !topic.empty()) {
    groups_[topic].erase(std::string(any.name()));
    if (groups_[topic].empty()) groups_.erase(topic);
    notify(topic, revision);
  }
  if (std::string topic = group_topic(change.now); !topic.empty()) {
    groups_[topic][std::string(any.name())] = change.now;
    notify(topic, revision);
  }
  if (is_sound_part(change.before) && is_sound_part(change.now)) return;
  // The metadata of a ConfigMap shows only a deletion.
  if (subjects && (kind.builtin_name() != "ConfigMap" || any.terminating() ||
                   (change.before && change.before.terminating())))
    on_dirty_(any.key(), revision);
}

void CachedView::on_pod_labels(const kit::Informer::Change& change) {
  const Object& any = change.now ? change.now : change.before;
  if ((readers_.empty() && by_labels_.empty()) || !changes_selection(change)) return;
  if (any.kind().builtin_name() == "Pod") {
    for (const Object* pod : {&change.before, &change.now}) {
      if (!*pod) continue;
      for (const std::string& topic : pod_selectors_.matching(pod->ns(), *pod))
        notify(topic, revision_of(change));
    }
    return;
  }
  if (auto index = by_labels_.find({any.kind().number, std::string(any.ns())});
      index != by_labels_.end()) {
    if (change.before) index->second.remove(change.before);
    if (change.now) index->second.add(change.now);
    if (index->second.empty()) by_labels_.erase(index);
  }
  for (const Object* object : {&change.before, &change.now}) {
    const auto* metadata = *object ? diagnosis::pod_metadata_of(*object) : nullptr;
    for (const auto* label : Elements(get(metadata, &meta::v1::ObjectMeta::labels)))
      notify(label_topic(any.kind(), any.ns(), text_of(label->key()), text_of(label->value())),
             revision_of(change));
  }
}

void CachedView::count_deadline(const Object& pod, int change, Revision revision) {
  if (!pod || !pod.terminating()) return;
  int64_t deadline = pod.meta().deletion_timestamp().value_or(0);
  auto [entry, is_new] = deadlines_.try_emplace({std::string(pod.ns()), deadline}, 0);
  bool is_gone = (entry->second += change) == 0;
  if (is_gone) deadlines_.erase(entry);
  if (is_new || is_gone) notify(deadlines_topic(pod.ns()), revision);
}

void CachedView::count(const std::string& owner, const diagnosis::PodState& state, bool add) {
  if (owner.empty()) return;
  auto group = pod_groups_.try_emplace(owner).first;
  add ? group->second.add(state) : group->second.remove(state);
  if (group->second.size == 0) pod_groups_.erase(group);
}

void CachedView::on_pod(const std::string& key, const Object& pod, Revision revision) {
  PodEntry after;
  if (pod) {
    diagnosis::Moment moment{.now = shared_.ports.clock.wall_seconds()};
    after.state = diagnosis::state_of(pod, moment);
    after.next = moment.next;
  }
  auto entry = pods_.try_emplace(key).first;
  PodEntry before = std::exchange(entry->second, after);
  if (!pod) pods_.erase(entry);
  if (before.next != after.next) {
    if (before.next) due_.erase({*before.next, key});
    if (after.next) due_.emplace(*after.next, key);
  }
  bool same = before.state.pod && pod && before.state.counts_like(after.state) &&
              same_lifecycle(before.state.pod, pod);
  for (const diagnosis::PodState* state : {&before.state, &after.state}) {
    if (!state->pod) continue;
    std::string owner = group_topic(state->pod);
    count(owner, *state, state == &after.state);
    if (!owner.empty() && !same) notify(owner, revision);
    // A Pod that outlasts its owner is a subject itself.
    if ((state->reason || state->crashed_at != 0) && (owner.empty() || state->pod.terminating()))
      on_dirty_(state->pod.key(), revision);
  }
}

void CachedView::arm_pod_timer() {
  if (due_.empty() || (armed_for_ && *armed_for_ <= due_.begin()->first)) return;
  armed_for_ = due_.begin()->first;
  pod_timer_ = shared_.ports.clock.after(time_until(shared_.ports.clock, *armed_for_),
                                         [this] { on_pod_timeout(); });
}

void CachedView::on_pod_timeout() {
  armed_for_.reset();
  int64_t now = shared_.ports.clock.wall_seconds();
  std::vector<std::string> keys;
  for (auto at = due_.begin(); at != due_.end() && at->first <= now; ++at)
    keys.push_back(at->second);
  for (const std::string& key : keys) on_pod(key, Object(pods_.at(key).state.pod), Revision());
  arm_pod_timer();
}

void CachedView::notify(const std::string& topic, Revision revision) {
  auto at = readers_.find(topic);
  if (at == readers_.end()) return;
  for (const ObjectKey& reader : at->second) on_dirty_(reader, revision);
}

// ---- reads ----

Object CachedView::begin(const ObjectKey& subject) {
  if (auto read = topics_.extract(subject)) {
    for (const std::string& topic : read.mapped()) {
      readers_[topic].erase(subject);
      if (!readers_[topic].empty()) continue;
      readers_.erase(topic);
      pod_selectors_.erase(topic);
    }
  }
  subject_ = subject;
  moment_ = {.now = shared_.ports.clock.wall_seconds()};
  complete_ = true;
  return lookup(subject);
}

void CachedView::subscribe(std::string topic) {
  if (readers_[topic].insert(subject_).second) topics_[subject_].push_back(std::move(topic));
}

Object CachedView::lookup(const ObjectKey& key) {
  if (auto part = parts_.find(key.kind->number); part != parts_.end()) {
    complete_ = complete_ && part->second->synced();
    if (Object whole = part->second->find(key.ns, key.name)) return whole;
  }
  const auto& custom = shared_.informers.custom();
  if (auto at = custom.find(key.kind->number); at != custom.end())
    return at->second->find(key.ns, key.name);
  auto informer = informers_.find(key.kind->number);
  return informer == informers_.end() ? Object() : informer->second->find(key.ns, key.name);
}

std::optional<Object> CachedView::find(const ObjectKey& key) {
  if (!informers_.contains(key.kind->number)) return std::nullopt;
  subscribe(object_topic(*key.kind, key.ns, key.name));
  return lookup(key);
}

int64_t CachedView::deleted_at(const ObjectKey& key) {
  auto found = std::ranges::find(deletions_, key, &std::pair<ObjectKey, int64_t>::first);
  return found == deletions_.end() ? 0 : found->second;
}

std::optional<diagnosis::BadRequests> CachedView::bad_requests(const Object& route) {
  auto alarm = alarms_.of(route);
  if (!alarm) return std::nullopt;
  return diagnosis::BadRequests{static_cast<size_t>(alarm->signal), alarm->since};
}

std::optional<int64_t> CachedView::failing_calls(const Object& workload) {
  const auto& alarm = call_alarms_.of(workload).alarm();
  if (!alarm) return std::nullopt;
  return alarm->since;
}

diagnosis::View::Objects CachedView::nodes_with_port_conflicts() {
  return members(kPortConflictsTopic);
}

std::optional<int64_t> CachedView::dead_sender(const Object& subscription) {
  constexpr int64_t kMaxSilence = 60;
  constexpr const char* kTopic = "sender";
  bus::Clock& clock = shared_.ports.clock;
  auto silence = [this, &clock] { return (clock.now() - sender_heard_) / std::chrono::seconds(1); };
  if (!sender_lease_) {
    sender_heard_ = clock.now();
    sender_lease_ = std::make_unique<kit::Informer>(
        shared_.ports, shared_.client,
        kit::InformerOptions{
            .kind = &schema::builtin_kind("coordination.k8s.io", "leases"),
            .ns = "kube-system",
            .field_selector = fmt::format("metadata.name={}", subscriptions::kSenderLease)});
    sender_lease_->on_change([this, &clock, silence](const kit::Informer::Change& c) {
      if (silence() >= kMaxSilence) notify(kTopic, revision_of(c));
      sender_heard_ = clock.now();
    });
    sender_lease_->start();
  }
  subscribe(kTopic);
  // The sender runs only while there are Subscriptions.
  const int64_t since = std::max(moment_.now - silence(), diagnosis::creation_of(subscription));
  return moment_.reached(since + kMaxSilence) ? std::optional(since) : std::nullopt;
}

// With the indexes, the diagnosis of one subject needs no list.
std::optional<diagnosis::View::Objects> CachedView::list(const schema::KindInfo&, std::string_view,
                                                         const selectors::LabelSelector&) {
  return std::nullopt;
}

diagnosis::View::Objects CachedView::selected_pods(std::string_view ns,
                                                   const selectors::LabelSelector& selector) {
  std::string topic = selector_topic(ns, selector);
  pod_selectors_.put(topic, ns, selector);
  subscribe(std::move(topic));
  return pod_index_.selected(ns, selector);
}

std::optional<diagnosis::View::Objects> CachedView::selected(
    const schema::KindInfo& kind, std::string_view ns, const selectors::LabelSelector& selector) {
  if (kind.builtin_name() == "Pod") return selected_pods(ns, selector);
  const kit::Informer& informer = *informers_.at(kind.number);
  auto [index, is_new] = by_labels_.try_emplace({kind.number, std::string(ns)});
  if (is_new) {
    const auto& all = informer.all();
    for (auto at = all.lower_bound(std::pair(std::string(ns), std::string()));
         at != all.end() && at->first.first == ns; ++at)
      index->second.add(at->second);
  }
  auto [term, names] = index->second.find(selector);
  if (index->second.empty()) by_labels_.erase(index);
  if (term == nullptr) return std::nullopt;
  subscribe(label_topic(kind, ns, term->key, term->values.front()));
  Objects out;
  for (std::string_view name : names) {
    if (Object one = informer.find(ns, name); one && diagnosis::selects_pods_of(selector, one))
      out.push_back(std::move(one));
  }
  return out;
}

int64_t CachedView::last_deadline(std::string_view ns) {
  subscribe(deadlines_topic(ns));
  auto last = deadlines_.upper_bound({std::string(ns), INT64_MAX});
  return last != deadlines_.begin() && (--last)->first.first == ns ? last->first.second : 0;
}

diagnosis::View::Objects CachedView::members(const std::string& topic) {
  subscribe(topic);
  Objects out;
  if (auto at = groups_.find(topic); at != groups_.end()) {
    for (const auto& [name, object] : at->second) out.push_back(object);
  }
  return out;
}

diagnosis::View::Objects CachedView::dependents(const Object& owner, const schema::KindInfo& kind) {
  Objects out = members(owner_topic(owner.ns(), owner.uid()));
  std::erase_if(out, [&](const Object& o) { return o.kind() != kind; });
  return out;
}

const diagnosis::PodGroup* CachedView::pods(const Object&, const Object& owner) {
  static const diagnosis::PodGroup kNone;
  std::string topic = owner_topic(owner.ns(), owner.uid());
  auto at = pod_groups_.find(topic);
  subscribe(std::move(topic));
  return at == pod_groups_.end() ? &kNone : &at->second;
}

std::optional<diagnosis::View::Objects> CachedView::slices(const Object& service) {
  return members(slices_topic(service.ns(), service.name()));
}

diagnosis::View::Objects CachedView::warnings(const Object& about) {
  if (!warnings_) {
    warnings_ = std::make_unique<kit::Informer>(
        shared_.ports, shared_.client,
        kit::InformerOptions{.kind = &schema::builtin_kind("", "events"),
                             .field_selector = "type=Warning"});
    warnings_->on_change([this](const kit::Informer::Change& c) { on_object(c, false); });
    warnings_->start();
  }
  complete_ = complete_ && warnings_->synced();
  return members(warnings_topic(about.ns(), about.uid()));
}

}  // namespace kubus::controllers::problems
