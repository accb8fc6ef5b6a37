#include "services/history/outline/outline.h"

#include <boost/json/monotonic_resource.hpp>
#include <boost/json/value.hpp>

#include "bus/pruned.h"
#include "schemas/bus/event_generated.h"
#include "schemas/guards/v1/guards_generated.h"
#include "schemas/lib/base/check.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/custom_kind.h"
#include "schemas/problems/v1/problems_generated.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/kinds/guards/guards.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/inquiry/own_names.h"
#include "services/history/inquiry/people.h"
#include "services/history/references/references.h"

namespace kubus::outline {
namespace {

using schema::builtin_kind;

bool has_tracks(const schema::KindInfo& kind) {
  if (kind.group.empty() && (kind.builtin_name() == "Node" || kind.builtin_name() == "Namespace"))
    return true;
  return diagnosis::is_workload(kind);
}

// Objects of these kinds are often parts of a workload.
bool may_be_part(const schema::KindInfo& kind) {
  return kind.builtin_name() == "Pod" || kind.builtin_name() == "ReplicaSet" ||
         kind.builtin_name() == "Job";
}

bool is_owned(const Object& object) {
  const auto* owners = object.meta().owner_references();
  return owners != nullptr && owners->size() > 0;
}

// Returns whether the object is no workload of its own: it has a controller, or is a Pod that only
// pulls an image, and so never runs.
bool is_part(const Object& object) {
  return !diagnosis::controller_uid(object).empty() ||
         (object.kind().builtin_name() == "Pod" &&
          object.annotation(containers::kDescribeImages) == "true");
}

// Users can write Problems too, with texts of any length.
std::string short_text(std::string_view text) {
  constexpr size_t kMaxBytes = 253;
  return printable(utf8_prefix(text, kMaxBytes));
}

template <class Problem>
Trouble::Step step_of(const Object& problem, Moment at, const schema::Registry& kinds) {
  Trouble::Step out{at, problem.key(), "", "", problem.meta().creation_timestamp().value_or(0)};
  const auto* spec = problem.as<Problem>()->spec();
  if (spec == nullptr) return out;
  out.reason = short_text(text_of(spec->reason()));
  out.impact = short_text(text_of(spec->impact()));
  out.start = spec->start().value_or(out.start);
  const auto* subject = spec->subject();
  const auto* kind =
      subject ? kind_of_owner(kinds, text_of(subject->api_version()), text_of(subject->kind()))
              : nullptr;
  if (kind == nullptr) return out;
  out.subject.kind = kind;
  out.subject.name = short_text(text_of(subject->name()));
  return out;
}

// Returns the workload of a part, as far as the part itself tells.
std::optional<ObjectKey> whole_of(const Object& part) {
  auto key = diagnosis::owner_key(part);
  if (!key || key->kind->builtin_name() != "ReplicaSet") return key;
  auto hash = part.label("pod-template-hash");
  if (!hash || !key->name.ends_with(*hash)) return key;
  key->name.resize(key->name.size() - std::min(key->name.size(), hash->size() + 1));
  key->kind = &builtin_kind("apps", "deployments");
  return key;
}

std::vector<ObjectKey> uses_of(const Object& workload) {
  std::vector<ObjectKey> out;
  // References depend only on the spec and the namespace.
  boost::json::monotonic_resource memory;
  boost::json::object value(&memory);
  value["metadata"].emplace_object()["namespace"] = workload.ns();
  value["spec"] = codec::part_to_value(workload.kind(), workload.bytes(), "spec", &memory);
  for (auto& reference : references::references_of(workload.kind(), value))
    out.push_back(std::move(reference.target));
  return out;
}

template <class Owner, class Step, class Successors>
void append_step(Owner owner, Step step, Successors* successors) {
  if (!owner->second.steps.empty()) successors->emplace_back(step.at.revision, owner);
  owner->second.steps.push_back(std::move(step));
}

// Keeps the steps that apply at the horizon, and later ones. Erases owners that have ended there.
template <class Owners, class Successors, class IsEnd>
void drop_steps_before(uint64_t horizon, Owners* owners, Successors* successors, IsEnd is_end) {
  for (; !successors->empty() && successors->front().first <= horizon; successors->pop_front()) {
    auto [revision, owner] = successors->front();
    auto& steps = owner->second.steps;
    steps.erase(steps.begin(), first_after(steps, horizon) - 1);
    if (steps.back().at.revision == revision && is_end(steps.back())) owners->erase(owner);
  }
}

void drop_changes_to(uint64_t revision, std::vector<uint64_t>* changes) {
  changes->erase(changes->begin(), std::ranges::upper_bound(*changes, revision));
  if (changes->size() < changes->capacity() / 4) changes->shrink_to_fit();
}

}  // namespace

const std::vector<const schema::KindInfo*>& workload_kinds() {
  static const auto kAll = [] {
    std::vector<const schema::KindInfo*> all;
    for (const schema::KindInfo* kind : schema::builtin_registry().kinds()) {
      if (kind->stored && diagnosis::is_workload(*kind)) all.push_back(kind);
    }
    return all;
  }();
  return kAll;
}

std::vector<const schema::KindInfo*> present_kinds() {
  std::vector<const schema::KindInfo*> all = workload_kinds();
  all.insert(all.end(),
             {&builtin_kind("", "nodes"), &builtin_kind("", "namespaces"),
              &builtin_kind("kubus.io", "problems"), &builtin_kind("kubus.io", "clusterproblems")});
  return all;
}

bool Outline::is_problem(const schema::KindInfo& kind) {
  return kind.group == "kubus.io" && kind.kind.ends_with("Problem");
}

bool Outline::needs(const schema::KindInfo& kind) {
  if (kind.builtin_name() == "Lease") return kind.group != "coordination.k8s.io";
  return kind.builtin_name() != "Event" || !kind.group.empty();
}

void Outline::add(const schema::KindInfo& kind, const Payload& bytes) {
  const auto& event = *flatbuffers::GetRoot<wire::Event>(bytes.data());
  bool tracked = has_tracks(kind);
  bool problem = is_problem(kind);
  inquiry::Author author = inquiry::author_of(text_of(event.actor()), text_of(event.user()));
  auto view =
      author != inquiry::Author::kSystem ? kit::EventView::from(bytes, kinds_) : std::nullopt;
  bool judges = kind.number == guards::kind().number && text_of(event.subresource()) == "status";
  if (!tracked && !problem && !judges && !view) return;
  ObjectKey key{&kind, string_of(event.namespace_()), string_of(event.name())};
  Moment at{event.revision(), event.time()};
  bool gone = event.type() == wire::EventType::Deleted;
  Object object;
  if (const auto* body = event.object(); body != nullptr && body->size() > 0)
    object = Object::trusted(kind, bytes.part({body->data(), body->size()}));
  if (tracked || problem) note_pruning(key, at.revision, bus::is_pruned(event), gone);
  auto* track = tracked ? add_step(key, at, object, gone) : nullptr;
  // Reading references is slow, and there can be very many Pods.
  if (track != nullptr && object && kind.namespaced && kind.builtin_name() != "Pod" &&
      std::exchange(track->second.generation, object.generation()) != object.generation())
    set_uses(track, uses_of(object));
  if (problem) add_trouble(key, at, object, gone);
  if (judges && object) add_revert(object, at);
  Authors by = author == inquiry::Author::kPerson ? kPeople : kPrograms;
  // An operator replaces its Pods and Jobs all the time, as the cluster's controllers do.
  if (by == kPrograms && object && may_be_part(kind) && is_owned(object)) return;
  if (view && inquiry::is_authored(*view)) {
    add_change({at, std::move(key), short_text(inquiry::author_name(*view)), nullptr,
                static_cast<uint8_t>(event.type()), 0, by, inquiry::is_internal(*view)},
               object);
  }
}

void Outline::add_present(const Object& object) {
  Moment at{object.revision().value()};
  if (is_problem(object.kind())) return add_trouble(object.key(), at, object, false);
  if (!is_part(object)) add_step(object.key(), at, object, false);
}

void Outline::note_pruning(const ObjectKey& key, uint64_t revision, bool pruned, bool gone) {
  bool follows_pruned = unknown_.erase(key) > 0;
  if (pruned || follows_pruned) pruned_[std::string(key.kind->resource)] = revision - 1;
  if (pruned && !gone) unknown_.insert(key);
}

Outline::Tracks::value_type* Outline::add_step(const ObjectKey& key, Moment at,
                                               const Object& object, bool gone) {
  auto found = tracks_.find(key);
  bool exists = found != tracks_.end() && found->second.steps.back().condition;
  bool part = object ? is_part(object) : !exists && may_be_part(*key.kind);
  if (gone || part) {
    if (!exists) return nullptr;
    append_step(found, Track::Step{at, 0, std::nullopt}, &track_steps_);
    found->second.generation = -1;
    set_uses(&*found, {});
    return nullptr;
  }
  if (found == tracks_.end()) found = tracks_.emplace(key, Track()).first;
  Track& track = found->second;
  Track::Step step{at, exists ? track.steps.back().created : at.time_ns / 1'000'000'000,
                   Condition()};
  if (object) {
    step.created = object.meta().creation_timestamp().value_or(step.created);
    step.condition = condition_of(object);
  }
  if (!exists || track.steps.back().condition != step.condition)
    append_step(found, step, &track_steps_);
  return &*found;
}

void Outline::set_uses(Tracks::value_type* track, std::vector<ObjectKey> uses) {
  for (const ObjectKey& used : track->second.uses) {
    auto users = users_.find(used);
    if (users == users_.end()) continue;
    users->second.erase(track->first);
    if (users->second.empty()) users_.erase(users);
  }
  for (const ObjectKey& used : uses) users_[used].insert(track->first);
  track->second.uses = std::move(uses);
}

void Outline::add_trouble(const ObjectKey& key, Moment at, const Object& object, bool gone) {
  if (gone) {
    if (auto found = troubles_.find(key); found != troubles_.end())
      append_step(found, Trouble::Step{at, {}, "", "", 0}, &trouble_steps_);
  } else if (object) {
    Trouble::Step step = key.kind->namespaced
                             ? step_of<problems::v1::Problem>(object, at, kinds_)
                             : step_of<problems::v1::ClusterProblem>(object, at, kinds_);
    append_step(troubles_.try_emplace(key).first, std::move(step), &trouble_steps_);
  }
}

// A Guard often reverts a release before its fault has lasted long enough to become a Problem.
void Outline::add_revert(const Object& guard, Moment at) {
  const auto* status = guard.as<guards::v1::Guard>()->status();
  if (status == nullptr || status->problem() == nullptr ||
      text_of(status->state()) != guards::kReverted)
    return;
  std::string_view name = text_of(status->problem()->name());
  const schema::KindInfo* kind = kinds_.by_user_word(take_until(&name, '/'));
  const int64_t created = guard.meta().creation_timestamp().value_or(0);
  const Moment released{static_cast<uint64_t>(status->first_revision().value_or(0)),
                        created * 1'000'000'000};
  if (kind == nullptr || name.empty() || released.revision == 0 || released.revision >= at.revision)
    return;
  ObjectKey subject{kind, std::string(guard.ns()), short_text(name)};
  // A Problem has the exact time and reason.
  for (const ObjectKey& key : {diagnosis::problem_key(subject), guard.key()}) {
    auto known = troubles_.find(key);
    if (known != troubles_.end() && known->second.steps.back().at.revision > released.revision)
      return;
  }
  auto trouble = troubles_.try_emplace(guard.key()).first;
  // This step lies in the past, so it has no place among the successors, which are in order.
  trouble->second.steps.push_back({released, std::move(subject), "ReleaseReverted",
                                   "It failed during a release, which a guard then reverted",
                                   created});
  append_step(trouble, Trouble::Step{at, {}, "", "", 0}, &trouble_steps_);
}

void Outline::add_change(Change change, const Object& object) {
  // A track that ended earlier could be forgotten before the change is.
  auto mark = [&](const ObjectKey& key) {
    auto found = tracks_.find(key);
    if (found == tracks_.end() || key.kind->builtin_name() == "Namespace") return;
    Track& track = found->second;
    if (!track.steps.back().condition && track.steps.back().at.revision != change.at.revision)
      return;
    std::vector<uint64_t>& marked = track.changes[change.by];
    if (!marked.empty() && marked.back() == change.at.revision) return;
    marked.push_back(change.at.revision);
    ++change.marks;
    if (change.row == nullptr) change.row = &found->first;
  };
  mark(change.object);
  if (auto whole = object ? whole_of(object) : std::nullopt) mark(*whole);
  if (auto users = users_.find(change.object);
      users != users_.end() && users->second.size() <= kMaxUsers)
    std::ranges::for_each(users->second, mark);
  Authors by = change.by;
  ChangeList& list = lists_[by];
  list.marks += change.marks;
  list.changes.push_back(std::move(change));
  drop_changes(by, 0);
}

// Drops the changes up to the horizon, and those in excess.
void Outline::drop_changes(Authors by, uint64_t horizon) {
  ChangeList& list = lists_[by];
  for (; !list.changes.empty(); list.changes.pop_front()) {
    const Change& first = list.changes.front();
    if (first.at.revision > horizon) {
      if (list.changes.size() <= max_changes_ && list.marks <= 2 * max_changes_) break;
      list.dropped = first.at.revision;
    }
    list.marks -= first.marks;
    list.stale_marks += first.marks;
  }
  if (list.stale_marks <= max_changes_) return;
  list.stale_marks = 0;
  for (auto& [key, track] : tracks_) drop_changes_to(kept_after(by), &track.changes[by]);
}

void Outline::forget_before(uint64_t horizon) {
  horizon_ = horizon;
  for (Authors by : {kPeople, kPrograms}) drop_changes(by, horizon);
  drop_steps_before(horizon, &tracks_, &track_steps_,
                    [](const Track::Step& step) { return !step.condition; });
  drop_steps_before(horizon, &troubles_, &trouble_steps_,
                    [](const Trouble::Step& step) { return step.subject.kind == nullptr; });
}

void Outline::keep_only(const std::function<bool(const ObjectKey&)>& exists) {
  KUBUS_CHECK(track_steps_.empty() && trouble_steps_.empty());
  for (auto track = tracks_.begin(); track != tracks_.end();) {
    bool stays = exists(track->first);
    if (!stays) set_uses(&*track, {});
    track = stays ? std::next(track) : tracks_.erase(track);
  }
  std::erase_if(troubles_, [&](const auto& one) { return !exists(one.first); });
  std::erase_if(unknown_, [&](const ObjectKey& key) { return !exists(key); });
}

}  // namespace kubus::outline
