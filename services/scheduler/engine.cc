#include "services/scheduler/engine.h"

#include <algorithm>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/pods/pods.h"

namespace kubus::scheduler {
namespace {

std::string_view node_of(const Object& pod) {
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  return spec ? text_of(spec->node_name()) : std::string_view();
}

bool is_ours(const Object& pod) {
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  return schedules(spec ? text_of(spec->scheduler_name()) : std::string_view());
}

bool has_gates(const Object& pod) {
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  return spec && spec->scheduling_gates() && spec->scheduling_gates()->size() > 0;
}

bool is_free(const Object& pod) {
  return pod && !pod.terminating() && node_of(pod).empty() && !pods::is_finished(pod) &&
         is_ours(pod);
}

std::vector<const Snapshot::Entry*> terminating_among(std::vector<const Snapshot::Entry*> pods) {
  std::erase_if(pods, [](const Snapshot::Entry* p) { return !p->second.pod.terminating; });
  return pods;
}

std::vector<const PartCompiler*> compilers_of(const Profile& profile, const FairShares& shares) {
  std::vector<const PartCompiler*> out = profile.part_compilers();
  out.push_back(&shares);
  return out;
}

}  // namespace

std::string key_of(const Object& pod) {
  std::string out(pod.ns());
  out += '/';
  out += pod.name();
  return out;
}

bool needs_node(const Object& pod) {
  return is_free(pod) && !has_gates(pod);
}

bool gated(const Object& pod) {
  return is_free(pod) && has_gates(pod);
}

Engine::Engine(bus::Random& random, Profile profile, size_t names)
    : profile_(std::move(profile)),
      demands_(compilers_of(profile_, shares_)),
      planner_(snapshot_, profile_, random),
      reservations_(profile_),
      min_names_(names),
      max_names_(names) {
  for (const Profile::Entry& e : profile_.plugins) {
    for (const schema::KindInfo* kind : e.plugin->follows())
      followers_[kind].push_back(e.plugin.get());
  }
}

std::vector<const schema::KindInfo*> Engine::followed_kinds() const {
  std::vector<const schema::KindInfo*> out{&Budgets::kind()};
  for (const auto& [kind, plugins] : followers_) out.push_back(kind);
  return out;
}

// ---- changes ----

void Engine::on_node(const Object& before, const Object& now, Revision revision, bus::Instant at) {
  notify_plugins(before, now, revision, at);
  on_change(now ? snapshot_.set_node(now) : snapshot_.remove_node(before.name()), revision, at);
  if (!now) requeue_nominated(before.name(), revision);
  if (snapshot_.names().size() > max_names_) drop_unused_names(at);
}

void Engine::on_namespace(const Object& before, const Object& now, bus::Instant at) {
  PodGroups& pod_groups = snapshot_.pod_groups();
  bool changed = now ? pod_groups.set_namespace(now) : pod_groups.remove_namespace(before.name());
  changed |= shares_.set_namespace((now ? now : before).name(), now);
  if (changed) recompile_all(at);
}

void Engine::on_object(const Object& before, const Object& now, Revision revision,
                       bus::Instant at) {
  if (&(now ? now : before).kind() == &Budgets::kind())
    now ? budgets_.set(now) : budgets_.remove(before);
  switches_.on_object(before, now);
  notify_plugins(before, now, revision, at);
}

void Engine::notify_plugins(const Object& before, const Object& now, Revision revision,
                            bus::Instant at) {
  if (followers_.empty()) return;
  auto followers = followers_.find(&(now ? now : before).kind());
  if (followers == followers_.end()) return;
  bool changed = false;
  for (Plugin* plugin : followers->second) {
    uint64_t version = plugin->version();
    plugin->on_object(before, now);
    changed |= plugin->version() != version;
  }
  if (changed) on_claims_change(revision, at);
}

void Engine::on_pod(const Object& before, const Object& now, Revision revision, bus::Instant at) {
  notify_plugins(before, now, revision, at);
  std::string key = key_of(now ? now : before);
  if (before && now && before.uid() != now.uid()) {
    queue_.remove(key, at);
    drop_nomination(key, revision, at);
  }
  bool occupies = now && !node_of(now).empty() && !pods::is_finished(now);
  auto assumed = assumed_.find(key);
  if (assumed != assumed_.end()) {
    // It counts on the chosen node until its own event shows where it is.
    if (now && !occupies && assumed->second == now.uid() && !pods::is_finished(now)) {
      return enqueue(key, now, revision);
    }
    bool same = now && assumed->second == now.uid();
    assumed_.erase(assumed);
    const Assignment* reserved = reservations_.find(key);
    bool bound = same && occupies && reserved && reserved->node == node_of(now);
    end_reservation(key, bound, revision, at);
  }
  if (needs_node(now)) {
    enqueue(key, now, revision);
    follow_nomination(key, now);
  } else {
    queue_.remove(key, at);
    drop_nomination(key, revision, at);
  }
  if (occupies) {
    count(key, now, revision, at);
  } else if (snapshot_.has_pod(key)) {
    if (auto victim = evicting_.find(key); victim != evicting_.end()) end_eviction(victim);
    // The room of a victim belongs to the Pod that is nominated for it.
    if (before && shares_.is_any_confined() && !nominations_.any_on(node_of(before)))
      shares_.keep_room(before, load_of(before, snapshot_.names()).amounts, at);
    on_change(snapshot_.remove_pod(key), revision, at);
  }
  if (snapshot_.names().size() > max_names_) drop_unused_names(at);
}

void Engine::enqueue(const std::string& key, const Object& pod, Revision revision) {
  PodGroupPtr group = snapshot_.pod_groups().find_group(pod);
  DemandPtr demand = demand_of(pod, *group);
  queue_.put(key, pod, std::move(demand), revision, std::move(group));
}

// Adopts the nomination in the Pod's status, unless a later decision isn't written yet.
void Engine::follow_nomination(const std::string& key, const Object& pod) {
  const auto* status = pod.as<core::v1::Pod>()->status();
  std::string_view node = status ? text_of(status->nominated_node_name()) : std::string_view();
  auto written = preempting_.find(key);
  if (written != preempting_.end()) {
    bool seen = written->second && pod.revision() >= written->second;
    if (!seen && node != nominations_.node_of(key)) return;
    preempting_.erase(written);
  }
  if (!node.empty()) {
    nominations_.set(key, pod, node);
  } else {
    nominations_.drop(key);
  }
}

void Engine::drop_nomination(const std::string& key, Revision revision, bus::Instant at) {
  preempting_.erase(key);
  if (!nominations_.node_of(key).empty()) on_change(nominations_.drop(key), revision, at);
}

void Engine::count(const std::string& key, const Object& pod, Revision revision, bus::Instant at) {
  PlacedPod placed = placed_pod_of(pod, snapshot_.names(), snapshot_.pod_groups());
  auto evicting = evicting_.find(key);
  if (evicting != evicting_.end()) {
    if (placed.terminating || evicting->second.uid != placed.uid) {
      end_eviction(evicting);
    } else {
      placed.terminating = true;
    }
  }
  on_change(snapshot_.place(key, node_of(pod), std::move(placed)), revision, at);
}

void Engine::binding_failed(const std::string& key, std::string_view uid, bus::Instant at) {
  auto assumed = assumed_.find(key);
  if (assumed == assumed_.end() || assumed->second != uid) return;
  assumed_.erase(assumed);
  queue_.failed(key, at);
  end_reservation(key, false, {}, at);
  on_change(snapshot_.remove_pod(key), {}, at);
}

void Engine::preemption_failed(const Decision& d, bus::Instant at) {
  for (const Victim& v : d.victims) {
    auto evicting = evicting_.find(v.key);
    if (evicting == evicting_.end() || evicting->second.uid != v.uid) continue;
    end_eviction(evicting);
    snapshot_.set_terminating(v.key, false);
  }
  if (preempting_.erase(d.key) == 0) return;
  on_change(nominations_.drop(d.key), {}, at);
  queue_.failed(d.key, at);
}

void Engine::preempted(const Decision& d, Revision written) {
  auto at = preempting_.find(d.key);
  if (at != preempting_.end()) at->second = written;
}

// ---- deciding ----

std::vector<Decision> Engine::decide(size_t max, bus::Instant at) {
  std::vector<Decision> out;
  while (out.size() < max) {
    auto candidate = queue_.take(at);
    if (!candidate) break;
    if (!needs_node(candidate->pod)) {
      queue_.remove(candidate->key, at);
      continue;
    }
    refresh_demand(&*candidate);
    Decision d{.key = candidate->key,
               .pod = candidate->pod,
               .causes = std::move(candidate->causes),
               .attempts = candidate->attempts};
    count_nominations(*candidate->demand);
    if (auto row = find_node(*candidate)) {
      if (!assume(*candidate, *row, &d, at)) queue_.failed(d.key, at);
      out.push_back(std::move(d));
    } else {
      refuse(*candidate, &d, &out, at);
    }
  }
  return out;
}

// The priority of a confined Pod gives it no room that was freed for another Pod.
void Engine::count_nominations(const Demand& demand) {
  nominations_.count_from(shares_.is_confined(demand) ? INT32_MIN : demand.priority);
}

// Since the Pod was queued, others may have arrived whose terms select it.
void Engine::refresh_demand(Candidate* c) {
  if (!c->group ||
      snapshot_.pod_groups().term_matches(*c->group).size() == c->demand->term_matches.size())
    return;
  c->demand = demand_of(c->pod, *c->group);
  queue_.set_demand(c->key, c->demand);
}

// Returns the node that the Pod is nominated for if it fits there, else the best one.
std::optional<Row> Engine::find_node(const Candidate& c) {
  SiblingsId siblings = siblings_id_of(c.pod);
  if (nominations_.empty()) return planner_.place(c.demand, siblings);
  Nominations::Exclusion exclusion(nominations_, c.key);
  std::string nominated = nominations_.node_of(c.key);
  auto row = nominated.empty() ? std::nullopt : snapshot_.find(snapshot_.names().find(nominated));
  if (row && planner_.blocked_on(c.demand, *row) == kNoChange) return row;
  return planner_.place(c.demand, siblings);
}

// false: the room is kept for another Pod, or a plugin couldn't reserve what the Pod claims there.
bool Engine::assume(const Candidate& c, Row row, Decision* d, bus::Instant at) {
  if (nominations_.node_of(c.key).empty() && shares_.needs_kept_room(snapshot_, row, c, at)) {
    d->message =
        "the room is kept for a few seconds, for the replacement of another namespace's Pod";
    return false;
  }
  Status reserved = reservations_.reserve(c.key, {c.pod, c.demand, snapshot_.name(row)});
  if (!reserved) {
    d->message = reserved.error().message;
    return false;
  }
  d->node = snapshot_.name(row);
  shares_.release_room(d->node, c.pod.ns());
  preempting_.erase(d->key);
  Change left = nominations_.drop(d->key);
  PlacedPod pod{.load = c.demand->load,
                .pod_group = c.group,
                .siblings = siblings_id_of(c.pod),
                .priority = c.demand->priority,
                .uid = std::string(c.pod.uid()),
                .daemon = is_daemon(c.pod),
                .stateless = is_stateless(c.pod)};
  Change came = snapshot_.place(d->key, d->node, std::move(pod));
  assumed_[d->key] = d->pod.uid();
  queue_.placed(d->key, at);
  if (left.kinds != kNoChange && left.row != row) on_change(left, {}, at);
  on_change(came, {}, at);
  return true;
}

void Engine::refuse(const Candidate& c, Decision* d, std::vector<Decision>* out, bus::Instant at) {
  Refusal refusal;
  std::string nominated = nominations_.node_of(c.key);
  {
    Nominations::Exclusion exclusion(nominations_, c.key);
    refusal = planner_.explain(c.demand);
    preempt(c, &refusal, d);
  }
  d->message = std::move(refusal.message);
  auto others = queue_.refused(d->key, refusal.retry_on, d->message, at);
  out->push_back(*d);
  auto left = nominated.empty() || !d->nominated.empty()
                  ? std::nullopt
                  : snapshot_.find(snapshot_.names().find(nominated));
  if (left) on_change({*left, kResourcesFreed | kPortsFreed | kPodRemoved, c.group}, {}, at);
  for (Candidate& o : others) {
    out->push_back({.key = o.key,
                    .pod = o.pod,
                    .message = d->message,
                    .causes = d->causes,
                    .attempts = o.attempts,
                    .tried = false,
                    .nominated = nominations_.node_of(o.key)});
  }
}

std::vector<const Snapshot::Entry*> Engine::yielding_to(const Candidate& c, Row row,
                                                        Yielding which) const {
  return yielding_to_standby(snapshot_, row, which, c.pod.ns(), c.demand->priority,
                             [this](std::string_view ns) { return shares_.is_confined(ns); });
}

// Whether victims of the Pod still run on the node that it is nominated for.
bool Engine::victims_are_terminating(const Candidate& c) const {
  std::string node = nominations_.node_of(c.key);
  auto row = node.empty() ? std::nullopt : snapshot_.find(snapshot_.names().find(node));
  if (!row || !snapshot_.facts(*row).present) return false;
  if (switches_.has_displaced(c.pod) &&
      !terminating_among(yielding_to(c, *row, Yielding::kAlsoConfined)).empty())
    return true;
  const auto& pods_on = snapshot_.pods_on(*row);
  return std::any_of(pods_on.begin(), pods_on.end(), [&](const Snapshot::Entry* p) {
    const PlacedPod& pod = p->second.pod;
    return pod.terminating && !pod.nominated &&
           (pod.priority < c.demand->priority || shares_.may_yield(pod, c));
  });
}

std::optional<Preemption> Engine::find_victims_of_switch(const Candidate& c) {
  if (!switches_.has_displaced(c.pod)) return std::nullopt;
  for (const Yielding which : {Yielding::kStateless, Yielding::kAlsoConfined}) {
    auto found =
        planner_.preempt(c.demand, budgets_, [&](Row row) { return yielding_to(c, row, which); });
    if (!found) continue;
    // Their room counts as free, so a further deletion must shorten their grace periods.
    std::ranges::copy(terminating_among(yielding_to(c, found->row, which)),
                      std::back_inserter(found->victims.pods));
    return found;
  }
  return std::nullopt;
}

// The surplus of confined namespaces yields first, so their priorities can't turn a preemption
// against a neighbour. A confined Pod's priority counts only within its namespace.
std::optional<Preemption> Engine::find_victims(const Candidate& c, Refusal* refusal, Decision* d) {
  if (!c.demand->preempts) return std::nullopt;
  if (auto found = find_victims_of_switch(c)) {
    d->precedence = Precedence::kStandby;
    return found;
  }
  if (shares_.is_any_confined()) {
    auto found = planner_.preempt(c.demand, budgets_,
                                  [&](Row row) { return shares_.surplus_on(snapshot_, row, c); });
    if (found) {
      d->precedence = Precedence::kFairShare;
      return found;
    }
  }
  if (snapshot_.lowest_priority() >= c.demand->priority) return std::nullopt;
  const bool is_confined = shares_.is_confined(*c.demand);
  auto found = planner_.preempt(c.demand, budgets_, [&](Row row) {
    std::vector<const Snapshot::Entry*> lower;
    for (const Snapshot::Entry* p : snapshot_.pods_on(row)) {
      const PlacedPod& pod = p->second.pod;
      if (pod.nominated || pod.priority >= c.demand->priority) continue;
      if (!is_confined || (pod.pod_group && pod.pod_group->ns == c.pod.ns())) lower.push_back(p);
    }
    return lower;
  });
  if (!found) refusal->message += phrase::kPreemption + planner_.why_no_preemption(c.demand);
  return found;
}

void Engine::preempt(const Candidate& c, Refusal* refusal, Decision* d) {
  if (victims_are_terminating(c)) {
    d->nominated = nominations_.node_of(c.key);
    return;
  }
  int32_t priority = shares_.is_confined(*c.demand) ? INT32_MIN : c.demand->priority;
  auto found = find_victims(c, refusal, d);
  if (!found) {
    preempting_.erase(c.key);
    nominations_.drop(c.key);
    return;
  }
  d->nominated = snapshot_.name(found->row);
  d->preempts = true;
  for (const Snapshot::Entry* p : found->victims.pods) {
    d->victims.push_back({p->first, p->second.pod.uid});
    if (!p->second.pod.terminating) begin_eviction(*p);
  }
  std::sort(d->victims.begin(), d->victims.end(),
            [](const Victim& a, const Victim& b) { return a.key < b.key; });
  for (const std::string& other : nominations_.on(d->nominated)) {
    if (other == c.key || nominations_.priority_of(other) >= priority) continue;
    preempting_.erase(other);
    nominations_.drop(other);
    queue_.requeue(other, {});
  }
  nominations_.drop(c.key);
  nominations_.set(c.key, c.pod, d->nominated);
  preempting_.emplace(c.key, Revision());
}

void Engine::begin_eviction(const Snapshot::Entry& pod) {
  evicting_[pod.first] = {pod.first, pod.second.pod.uid};
  budgets_.begin_eviction(pod);
  snapshot_.set_terminating(pod.first, true);
}

void Engine::end_eviction(std::map<std::string, Victim>::iterator victim) {
  budgets_.end_eviction(victim->first);
  evicting_.erase(victim);
}

// ---- waking Pods that wait ----

void Engine::on_change(const Change& change, Revision revision, bus::Instant at) {
  queue_.wake(change.kinds, revision, at, [&](const DemandPtr& demand) {
    bool nominated =
        change.row < snapshot_.rows() && nominations_.any_on(snapshot_.name(change.row));
    if (nominated || demand->depends_on_pods()) count_nominations(*demand);
    if (!demand->depends_on_pods()) return planner_.blocked_on(demand, change.row);
    // Other nodes of the topology domain may fit now too.
    bool by_pods = !(change.kinds & ~(kResourcesFreed | kPortsFreed | kPodAdded | kPodRemoved));
    bool concerned = !by_pods || !change.pod_group ||
                     InterPodRules::concerns(snapshot_.pod_groups(), *demand, *change.pod_group);
    if (concerned) return planner_.blocked_everywhere(demand);
    if (!(change.kinds & (kResourcesFreed | kPortsFreed)))
      return ChangeSet{kPodAdded | kPodRemoved};
    ChangeSet needs = planner_.blocked_by_node(*demand, change.row);
    return needs != kNoChange ? needs | kPodAdded | kPodRemoved
                              : planner_.blocked_everywhere(demand);
  });
  if (change.kinds != kNoChange && !nominations_.empty() && change.row < snapshot_.rows())
    requeue_nominated(snapshot_.name(change.row), revision);
}

void Engine::on_claims_change(Revision revision, bus::Instant at) {
  queue_.wake(kClaims, revision, at, [&](const DemandPtr& demand) {
    count_nominations(*demand);
    ChangeSet needs = planner_.blocked_everywhere(demand);
    // A Pod that waits for something else now is tried again, to report that.
    bool same =
        needs == kNoChange || queue_.waits_because(*demand, planner_.explain(demand).message);
    return same ? needs : ChangeSet{kNoChange};
  });
}

void Engine::end_reservation(const std::string& key, bool bound, Revision revision,
                             bus::Instant at) {
  if (reservations_.end(key, bound)) on_claims_change(revision, at);
}

// Requeues the Pods nominated for the node that fit there now, or have no victims there any more.
void Engine::requeue_nominated(std::string_view node, Revision revision) {
  auto row = snapshot_.find(snapshot_.names().find(node));
  for (const std::string& pod : nominations_.on(node)) {
    const Candidate* c = queue_.waiting(pod);
    if (!c) continue;
    if (victims_are_terminating(*c)) {
      count_nominations(*c->demand);
      Nominations::Exclusion exclusion(nominations_, pod);
      if (!row || planner_.blocked_on(c->demand, *row) != kNoChange) continue;
    }
    queue_.requeue(pod, revision);
  }
}

DemandPtr Engine::demand_of(const Object& pod, const PodGroup& group) {
  return demands_.of(pod, group, snapshot_.names(), snapshot_.pod_groups());
}

void Engine::recompile_all(bus::Instant at) {
  planner_.reset();
  queue_.recompile(
      [this](const Object& pod) { return demand_of(pod, *snapshot_.pod_groups().find_group(pod)); },
      at);
}

void Engine::drop_unused_names(bus::Instant at) {
  planner_.reset();
  snapshot_.drop_unused_names();
  demands_.clear();
  recompile_all(at);
  max_names_ = std::max(min_names_, 2 * snapshot_.names().size());
}

}  // namespace kubus::scheduler
