// Deletes objects whose owners are gone. For owners with the finalizer foregroundDeletion it
// deletes the dependents first; for those with the finalizer orphan it removes the owner
// references. Never deletes because of an owner of an unknown kind. Loop thread only.
#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "bus/kit/kind_follower.h"
#include "bus/kit/reconciler.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/custom_kind.h"
#include "schemas/lib/schema/late_kinds.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/controllers/controller.h"
#include "services/controllers/gc/graph.h"
#include "services/controllers/owners.h"
#include "services/controllers/values.h"

namespace kubus::controllers::gc {
namespace {

namespace json = boost::json;

constexpr size_t kMaxOperations = 64;  // per request; other clients wait for it in the store
constexpr size_t kRequestsPerPass = 4;
constexpr size_t kMaxAbsent = 100'000;
constexpr bus::Duration kRetryDelay = std::chrono::seconds(1);
constexpr std::string_view kDependentsOf = "of ";  // prefix of a key: all dependents of that uid

// Whether the owner with that uid must wait for the dependent.
bool blocks(const Object& dependent, std::string_view owner_uid) {
  const auto* refs = dependent.meta().owner_references();
  return refs && std::any_of(refs->begin(), refs->end(), [&](const auto* r) {
           return text_of(r->uid()) == owner_uid && r->block_owner_deletion().value_or(false);
         });
}

// "deployments.apps/default/web"
ObjectKey key_in(std::string_view name, const schema::Registry& kinds) {
  size_t ns = name.find('/'), object = name.find('/', ns + 1), group = name.find('.');
  bool core = group > ns;
  const auto* kind = kinds.by_resource(core ? "" : name.substr(group + 1, ns - group - 1),
                                       name.substr(0, core ? ns : group));
  return {kind, std::string(name.substr(ns + 1, object - ns - 1)),
          std::string(name.substr(object + 1))};
}

// References may name any version of the owner's kind. Null: unknown.
const schema::KindInfo* owner_kind(const meta::v1::OwnerReference& reference,
                                   const schema::Registry& kinds) {
  return kind_of_owner(kinds, text_of(reference.api_version()), text_of(reference.kind()));
}

// The write fails if the object changed meanwhile.
kit::WriteOptions preconditions_of(const Object& object) {
  kit::WriteOptions options;
  options.uid = object.uid();
  options.revision = object.revision();
  return options;
}

std::unique_ptr<wire::OperationT> unlink_operation(const Object& object,
                                                   const std::vector<std::string>& uids) {
  auto request =
      kit::merge_patch_request(object.key(), release_patch(object, uids), preconditions_of(object));
  return std::move(request.operations.front());
}

std::unique_ptr<wire::OperationT> delete_operation(const Object& object, bool foreground) {
  auto request = kit::delete_request(object.key(), std::nullopt, preconditions_of(object));
  request.operations.front()->propagation =
      has_finalizer(object, kOrphan)                     ? wire::Propagation::Orphan
      : foreground || has_finalizer(object, kForeground) ? wire::Propagation::Foreground
                                                         : wire::Propagation::Background;
  return std::move(request.operations.front());
}

std::map<uint16_t, kit::Informer*> by_kind(Shared& shared) {
  std::map<uint16_t, kit::Informer*> out;
  for (kit::Informer* i : shared.informers.all_kinds()) out[i->options().kind->number] = i;
  return out;
}

}  // namespace

class GarbageCollector : public Controller {
 public:
  explicit GarbageCollector(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override { reconciler_.set_fence(fence); }

 private:
  void on_change(const kit::Informer::Change& change);
  bool needs_pass(const Object& object) const;
  void wake(const ObjectKey& key, Revision revision);
  void wake_dependents(std::string_view uid, Revision revision);
  void reconcile(kit::Pass& pass);
  void reconcile_dependents(kit::Pass& pass, std::string_view owner_uid);
  // Returns the operation that the object's owners require; nullptr: none, or an owner is being
  // looked up first.
  std::unique_ptr<wire::OperationT> operation_for(const Object& object);
  Owner state_of(const Object& object, const ObjectKey& owner, std::string_view uid);
  void look_up(const Object& object, const std::string& uid);
  void on_found(const ObjectKey& dependent, const std::string& uid, const Result<Object>& found);
  void orphan_dependents(kit::Pass& pass, const Object& owner);
  void await_dependents(kit::Pass& pass, const Object& owner);
  bool waits_for(const Object& object, const Object& owner) const;
  void drop_finalizer(kit::Pass& pass, const Object& object, std::string_view name);
  Object find(const ObjectKey& key) const;
  bool is_aggregated(std::string_view api_version) const;

  bus::Ports ports_;
  kit::Client& client_;
  Informers& informers_;
  kit::Informer& api_services_;
  std::map<uint16_t, kit::Informer*> kinds_;  // the built-in ones, by number
  Graph graph_;
  kit::Recorder recorder_;
  std::set<std::string> absent_;  // uids that the store didn't find
  std::set<std::string> looking_up_;
  std::set<std::string, std::less<>> of_unknown_kinds_;  // uids of owners
  kit::Reconciler reconciler_;
  Lifetime lifetime_;
};

GarbageCollector::GarbageCollector(Shared& shared)
    : ports_(shared.ports),
      client_(shared.client),
      informers_(shared.informers),
      api_services_(shared.informers.of("apiregistration.k8s.io", "apiservices")),
      kinds_(by_kind(shared)),
      recorder_(shared.ports, shared.client, {.component = "garbage-collector-controller"}),
      reconciler_(shared.ports, shared.client, {.name = "gc", .at_once = kMaxOperations},
                  shared.informers.all_kinds(), [this](kit::Pass& pass) { reconcile(pass); }) {
  for (auto& [kind, informer] : kinds_) {
    informer->on_change([this](const kit::Informer::Change& c) { on_change(c); });
  }
  informers_.follow_custom(reconciler_, [this](const kit::Informer::Change& c) { on_change(c); });
  informers_.kinds().on_change([this](uint16_t) {
    for (const std::string& uid : std::exchange(of_unknown_kinds_, {})) wake_dependents(uid, {});
  });
}

// ---- events ----

void GarbageCollector::on_change(const kit::Informer::Change& change) {
  if (!change.before && !change.now) return;
  Revision revision = revision_of(change);
  graph_.on_change(change.before, change.now);
  bool replaced = change.now && change.before && change.now.uid() != change.before.uid();
  bool relevant = change.now && (!change.before || replaced || change.now.terminating() ||
                                 owners_of(change.before) != owners_of(change.now));
  if (relevant && needs_pass(change.now)) wake(change.now.key(), revision);
  if (change.now && change.now.terminating() && has_finalizer(change.now, kForeground))
    wake_dependents(change.now.uid(), revision);
  if (!change.before) return;
  if (!change.now || replaced) wake_dependents(change.before.uid(), revision);
  // A waiting owner is checked again whenever a dependent is deleted or drops its reference.
  for (std::string_view owner : owners_of(change.before)) {
    if (const ObjectKey* key = graph_.terminating(owner)) wake(*key, revision);
    if (graph_.has_dependents(owner)) continue;
    of_unknown_kinds_.erase(std::string(owner));
    absent_.erase(std::string(owner));
  }
}

// An owner that the cache shows wakes its dependents when it terminates or is deleted.
bool GarbageCollector::needs_pass(const Object& object) const {
  if (object.terminating())
    return has_finalizer(object, kOrphan) || has_finalizer(object, kForeground);
  return has_any(object.meta().owner_references(), [&](const auto* r) {
    const auto* kind = owner_kind(*r, ports_.kinds);
    if (kind == nullptr) return true;
    Object owner =
        find({kind, kind->namespaced ? std::string(object.ns()) : "", string_of(r->name())});
    return !owner || owner.uid() != text_of(r->uid()) || owner.terminating();
  });
}

void GarbageCollector::wake(const ObjectKey& key, Revision revision) {
  reconciler_.add(key.kind->qualified_resource() + "/" + key.ns + "/" + key.name, revision);
}

// Reconciles all dependents of an owner in one pass.
void GarbageCollector::wake_dependents(std::string_view uid, Revision revision) {
  if (graph_.has_dependents(uid))
    reconciler_.add(std::string(kDependentsOf) + std::string(uid), revision);
}

Object GarbageCollector::find(const ObjectKey& key) const {
  if (key.kind == nullptr) return {};
  if (auto at = kinds_.find(schema::as_builtin(*key.kind).number); at != kinds_.end())
    return at->second->find(key.ns, key.name);
  auto at = informers_.custom().find(key.kind->number);
  return at == informers_.custom().end() ? Object() : at->second->find(key.ns, key.name);
}

// The store lacks the objects of such a version, even if a definition has or had their kind.
bool GarbageCollector::is_aggregated(std::string_view api_version) const {
  size_t slash = api_version.find('/');
  if (slash == std::string_view::npos) return false;
  std::string name(api_version.substr(slash + 1));
  name.append(".").append(api_version.substr(0, slash));
  Object found = api_services_.find("", name);
  if (!found) return false;
  json::value spec = codec::part_to_value(found.kind(), found.bytes(), "spec");
  return value_in(spec, "service").is_object();
}

// ---- actions ----

void GarbageCollector::reconcile(kit::Pass& pass) {
  if (pass.key().starts_with(kDependentsOf))
    return reconcile_dependents(pass, std::string_view(pass.key()).substr(kDependentsOf.size()));
  Object object = find(key_in(pass.key(), ports_.kinds));
  if (!object) return;
  if (!object.terminating()) {
    wire::RequestT request;
    if (auto action = operation_for(object)) request.operations.push_back(std::move(action));
    return pass.send(std::move(request));
  }
  if (has_finalizer(object, kOrphan)) return orphan_dependents(pass, object);
  if (has_finalizer(object, kForeground)) return await_dependents(pass, object);
}

void GarbageCollector::reconcile_dependents(kit::Pass& pass, std::string_view owner_uid) {
  wire::RequestT request;
  size_t requests = 0;
  for (const ObjectKey& key : graph_.dependents(owner_uid)) {
    Object d = find(key);
    if (!d || d.terminating()) continue;
    auto action = operation_for(d);
    if (!action) continue;
    request.operations.push_back(std::move(action));
    if (request.operations.size() < kMaxOperations) continue;
    pass.send(std::exchange(request, {}));
    if (++requests == kRequestsPerPass) return pass.again_after({});  // after the caches show these
  }
  pass.send(std::move(request));
}

std::unique_ptr<wire::OperationT> GarbageCollector::operation_for(const Object& object) {
  const auto* refs = object.meta().owner_references();
  if (!refs) return nullptr;
  std::vector<OwnerLink> links;
  for (const auto* r : *refs) {
    const auto* kind = owner_kind(*r, ports_.kinds);
    std::string uid(text_of(r->uid()));
    bool stored = kind != nullptr && (kind->custom ? !is_aggregated(text_of(r->api_version()))
                                                   : kinds_.contains(kind->number));
    if (!stored) {
      of_unknown_kinds_.insert(uid);
      links.push_back({uid, Owner::kPresent});  // an unknown kind: keep the object
      continue;
    }
    ObjectKey owner{kind, kind->namespaced ? std::string(object.ns()) : "",
                    std::string(text_of(r->name()))};
    links.push_back({uid, state_of(object, owner, uid)});
  }
  Verdict verdict = decide(links, graph_.has_dependents(object.uid()));
  if (verdict.action == Verdict::Action::kUnlink) return unlink_operation(object, verdict.uids);
  if (verdict.action == Verdict::Action::kDelete)
    return delete_operation(object, verdict.foreground);
  if (verdict.action == Verdict::Action::kLookUp) {
    for (const std::string& uid : verdict.uids) look_up(object, uid);
  }
  return nullptr;
}

Owner GarbageCollector::state_of(const Object& object, const ObjectKey& owner,
                                 std::string_view uid) {
  Object found = find(owner);
  if (found && found.uid() == uid) {
    bool waits = found.terminating() && has_finalizer(found, kForeground);
    return waits ? Owner::kWaiting : Owner::kPresent;
  }
  // An object outside namespaces can't have an owner inside one.
  if (graph_.knows(uid) || (owner.kind->namespaced && owner.ns.empty())) {
    recorder_.warning(object, "OwnerRefInvalidNamespace",
                      "ownerReference to " + owner.str() + ", uid " + std::string(uid) +
                          ", refers to an object with another name or namespace");
    return Owner::kPresent;
  }
  return absent_.count(std::string(uid)) ? Owner::kAbsent : Owner::kUnknown;
}

// Looks up an owner in the store: that a cache lacks it is no proof.
void GarbageCollector::look_up(const Object& object, const std::string& uid) {
  const auto* refs = object.meta().owner_references();
  for (const auto* r : *refs) {
    if (text_of(r->uid()) != uid) continue;
    const auto* kind = owner_kind(*r, ports_.kinds);
    if (kind == nullptr || !looking_up_.insert(uid).second) continue;
    ObjectKey owner{kind, kind->namespaced ? std::string(object.ns()) : "",
                    std::string(text_of(r->name()))};
    client_.get(owner, lifetime_.bind([this, dependent = object.key(), uid](Result<Object> found) {
      on_found(dependent, uid, found);
    }));
  }
}

void GarbageCollector::on_found(const ObjectKey& dependent, const std::string& uid,
                                const Result<Object>& found) {
  looking_up_.erase(uid);
  bool absent = found ? found->uid() != uid : found.error().code == Code::kNotFound;
  if (absent) {
    if (absent_.size() >= kMaxAbsent) absent_.clear();
    if (graph_.has_dependents(uid)) absent_.insert(uid);
    wake_dependents(uid, {});
  } else {
    // It exists, or the store couldn't answer: retry with a newer cache.
    auto timer = std::make_shared<std::unique_ptr<bus::Timer>>();
    *timer = ports_.clock.after(kRetryDelay, [this, dependent, timer, watch = lifetime_.watch()] {
      if (!watch.ended()) wake(dependent, {});
      timer->reset();
    });
  }
}

void GarbageCollector::orphan_dependents(kit::Pass& pass, const Object& owner) {
  wire::RequestT request;
  for (const ObjectKey& key : graph_.dependents(owner.uid())) {
    Object d = find(key);
    if (!d) continue;
    request.operations.push_back(unlink_operation(d, {std::string(owner.uid())}));
    if (request.operations.size() < kMaxOperations) continue;
    return pass.send(std::move(request));  // each change wakes the owner again
  }
  if (request.operations.empty()) return drop_finalizer(pass, owner, kOrphan);
  pass.send(std::move(request));
}

void GarbageCollector::await_dependents(kit::Pass& pass, const Object& owner) {
  for (const ObjectKey& key : graph_.dependents(owner.uid())) {
    Object d = find(key);
    // Its deletion wakes this owner again.
    if (d && blocks(d, owner.uid()) && !waits_for(d, owner)) return;
  }
  drop_finalizer(pass, owner, kForeground);
}

// Owners can own each other; waiting in a cycle would never end.
bool GarbageCollector::waits_for(const Object& object, const Object& owner) const {
  std::set<std::string, std::less<>> seen;
  std::vector<Object> next{object};
  while (!next.empty()) {
    Object at = std::move(next.back());
    next.pop_back();
    if (at.uid() == owner.uid()) return true;
    if (!at.terminating() || !has_finalizer(at, kForeground)) continue;
    if (!seen.emplace(at.uid()).second) continue;
    for (const ObjectKey& key : graph_.dependents(at.uid())) {
      Object d = find(key);
      if (d && blocks(d, at.uid())) next.push_back(std::move(d));
    }
  }
  return false;
}

void GarbageCollector::drop_finalizer(kit::Pass& pass, const Object& object,
                                      std::string_view name) {
  json::array left;
  for (const auto* f : *object.meta().finalizers()) {
    if (f->string_view() != name) left.emplace_back(f->string_view());
  }
  pass.merge_patch(
      object.key(),
      json::serialize(json::object{{"metadata", json::object{{"finalizers", std::move(left)}}}}),
      "", object.uid(), object.revision());
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<GarbageCollector>(shared);
}

}  // namespace kubus::controllers::gc
