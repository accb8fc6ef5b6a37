// Deletes the content of terminating Namespaces and then finalizes them; restores the objects that
// every Namespace has. Loop thread only.
#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "bus/kit/kind_follower.h"
#include "bus/kit/reconciler.h"
#include "bus/kit/requests.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/custom_kind.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/controllers/controller.h"
#include "services/controllers/problems/ending.h"
#include "services/controllers/values.h"

namespace kubus::controllers::namespaces {
namespace {

namespace json = boost::json;

constexpr bus::Duration kRetryDelay = std::chrono::milliseconds(200);
constexpr size_t kMaxLists = 128;  // in one request
// Other clients wait for each request in the store. Events are cheap to delete.
constexpr uint32_t kObjectsPerRequest = 64, kEventsPerRequest = 256;
// A pass reads all content, so it waits this long for each object that the last one found.
constexpr bus::Duration kWaitPerObject = std::chrono::milliseconds(1),
                        kMaxContentWait = std::chrono::seconds(1);
constexpr bus::Duration kCompanionDelay = std::chrono::milliseconds(50);
constexpr const char* kFinalizer = "kubernetes";
// The objects that the store creates in every Namespace. It also sets the content of the second
// one.
constexpr const char* kAccount = "default";
constexpr const char* kAuthority = "kube-root-ca.crt";

std::vector<kit::Informer*> namespaced(std::vector<kit::Informer*> all) {
  std::erase_if(all, [](kit::Informer* i) { return !i->options().kind->namespaced; });
  return all;
}

std::vector<kit::Informer*> with(std::vector<kit::Informer*> all, kit::Informer* one) {
  all.push_back(one);
  return all;
}

// Returns whether the lists are empty, and no lane has changed after `known`.
bool shows_nothing(const Result<kit::Answer>& answer, Revision known) {
  if (!answer) return false;
  const auto* outcomes = answer->reply().outcomes();
  return std::all_of(outcomes->begin(), outcomes->end(), [&](const wire::Outcome* o) {
    // A kind may have gone, and during an upgrade the store may not know one yet.
    if (Status read = kit::status_of(*o); !read) return read.error().code == Code::kNotFound;
    return Elements(o->items()).empty() && Revision(o->head()) <= known;
  });
}

// Returns where a deletion continues; "" : nowhere.
std::string token_in(const Result<kit::Answer>& answer) {
  return answer ? string_of(answer->outcome().continue_token()) : "";
}

json::object condition(const char* type, bool on, const char* reason, const std::string& message,
                       const json::array& before, int64_t now) {
  std::string status = on ? "True" : "False";
  json::object out = {{"type", type}, {"status", status}, {"reason", reason}, {"message", message}};
  out["lastTransitionTime"] = time_text(now);
  for (const json::value& v : before) {
    const json::object& c = v.as_object();
    if (text_in(c, "type") == type && text_in(c, "status") == status) {
      out["lastTransitionTime"] = text_in(c, "lastTransitionTime");
    }
  }
  return out;
}

}  // namespace

class Namespaces : public Controller {
 public:
  explicit Namespaces(Shared& shared);
  void set_fence(std::optional<kit::Fence> fence) override { reconciler_.set_fence(fence); }

 private:
  // The remaining objects of one kind.
  struct Content {
    const schema::KindInfo* kind;
    size_t objects = 0, terminating = 0;
    std::map<std::string, size_t> finalizers;  // of terminating ones
  };

  struct Pace {
    bus::Duration wait{};   // for more changes of the content
    bus::Instant answered;  // the last deletion
  };

  void on_content(const kit::Informer::Change& change);
  void wake(std::string_view name, Revision revision);
  void reconcile(kit::Pass& pass);
  void await_companions(const std::string& name);
  void complete(kit::Pass& pass);
  std::vector<Content> content_of(std::string_view ns) const;
  void confirm_empty(const Object& object);
  std::vector<kit::Informer*> all_kinds() const;
  void on_confirmed(const std::string& name, const std::string& uid, bool empty);
  void empty(kit::Pass& pass, const std::vector<Content>& content);
  void end_problems(kit::Pass& pass, const schema::KindInfo& kind) const;
  void remove_all(kit::Pass& pass, const schema::KindInfo& kind, const std::string& token);
  void report(kit::Pass& pass, const Object& object, const std::vector<Content>& content);
  void finalize(kit::Pass& pass, const Object& object, const std::string& token = "");
  std::optional<wire::RequestT> events_request(const Object& object, bool last) const;

  bus::Ports ports_;
  kit::Client& client_;
  Informers& informers_;
  kit::Informer& namespaces_;
  kit::Informer& accounts_;
  kit::Informer& maps_;
  std::vector<kit::Informer*> kinds_;  // the built-in namespaced ones
  kit::Reconciler reconciler_;
  std::set<std::string> confirming_,
      confirmed_;  // uids of Namespaces: the store has no more content
  std::map<std::string, Pace, std::less<>> paces_;                   // by name
  std::map<std::string, std::unique_ptr<bus::Timer>> retry_timers_;  // by name
  Lifetime lifetime_;
};

Namespaces::Namespaces(Shared& shared)
    : ports_(shared.ports),
      client_(shared.client),
      informers_(shared.informers),
      namespaces_(shared.informers.of("", "namespaces")),
      accounts_(shared.informers.metadata("", "serviceaccounts")),
      maps_(shared.informers.metadata("", "configmaps")),
      kinds_(namespaced(shared.informers.all_kinds())),
      reconciler_(shared.ports, shared.client, {.name = "namespace"}, with(kinds_, &namespaces_),
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  namespaces_.on_change([this](const kit::Informer::Change& c) {
    // The events of its default objects arrive later, on other lanes.
    bool fresh = c.now && !c.before && c.event;
    if (c.now && !fresh) wake(c.now.name(), revision_of(c));
    if (fresh) await_companions(std::string(c.now.name()));
    if (!c.now && c.before) {
      confirmed_.erase(std::string(c.before.uid()));
      retry_timers_.erase(std::string(c.before.name()));
      paces_.erase(std::string(c.before.name()));
    }
  });
  for (kit::Informer* kind : kinds_) {
    kind->on_change([this](const kit::Informer::Change& c) { on_content(c); });
  }
  informers_.follow_custom(reconciler_, [this](const kit::Informer::Change& c) { on_content(c); });
}

std::vector<kit::Informer*> Namespaces::all_kinds() const {
  std::vector<kit::Informer*> out = kinds_;
  for (const auto& [number, informer] : informers_.custom()) out.push_back(informer.get());
  return namespaced(std::move(out));
}

// An object was deleted, lost a finalizer, or was created at the last moment.
void Namespaces::on_content(const kit::Informer::Change& change) {
  const Object& any = change.now ? change.now : change.before;
  if (!any || (change.now && change.before && same_lifecycle(change.before, change.now))) return;
  Object ns = namespaces_.find("", any.ns());
  if (!ns) return;
  if (!change.before && any.ns() == "kube-system" && any.name() == kAuthority) {
    for (const auto& [key, each] : namespaces_.all())
      reconciler_.add(key.second, revision_of(change));
  }
  bool companion = !change.now && (any.name() == kAccount || any.name() == kAuthority);
  if (ns.terminating() || companion) wake(any.ns(), revision_of(change));
}

void Namespaces::wake(std::string_view name, Revision revision) {
  reconciler_.add(std::string(name), revision, value_or_empty(paces_, name).wait);
}

void Namespaces::reconcile(kit::Pass& pass) {
  Object object = namespaces_.find("", pass.key());
  if (!object) return;
  if (!object.terminating()) {
    paces_.erase(pass.key());
    return complete(pass);
  }
  std::vector<Content> content = content_of(pass.key());
  size_t objects = 0;
  for (const Content& content_of_kind : content) objects += content_of_kind.objects;
  paces_[pass.key()].wait = std::min<bus::Duration>(kMaxContentWait, kWaitPerObject * objects);
  bool confirmed = confirmed_.count(std::string(object.uid())) > 0;
  if (content.empty()) return confirmed ? finalize(pass, object) : confirm_empty(object);
  empty(pass, content);
  report(pass, object, content);
}

// Restores the default objects.
// The store leaves them out if a webhook or a policy reviews them.
void Namespaces::await_companions(const std::string& name) {
  retry_timers_[name] = ports_.clock.after(kCompanionDelay, [this, name] {
    if (!accounts_.find(name, kAccount) || !maps_.find(name, kAuthority)) reconciler_.add(name);
    retry_timers_.erase(retry_timers_.find(name));
  });
}

void Namespaces::complete(kit::Pass& pass) {
  auto restore = [&](const kit::Informer& informer, const char* name) {
    if (informer.find(pass.key(), name)) return;
    pass.create(*informer.options().kind, pass.key(),
                json::object{{"metadata", json::object{{"name", name}}}});
  };
  restore(accounts_, kAccount);
  // A cluster without an authority publishes none.
  bool published = maps_.find("kube-system", kAuthority) || maps_.find("default", kAuthority);
  if (published) restore(maps_, kAuthority);
}

// Confirms with the store that nothing is left: caches may be behind. The result is final, as the
// store creates nothing in a terminating Namespace.
void Namespaces::confirm_empty(const Object& object) {
  std::string name(object.name()), uid(object.uid());
  if (!confirming_.insert(uid).second) return;
  // The first request asks for kinds that this process doesn't know yet.
  Revision known = informers_.kinds().informer().position();
  std::vector<wire::RequestT> requests;
  requests.push_back(kit::request_for(wire::Verb::Heads, {&custom_kinds(), "", ""}));
  size_t lists = 0;
  for (const kit::Informer* informer : all_kinds()) {
    if (lists++ % kMaxLists == 0) requests.emplace_back();
    auto one = kit::request_for(wire::Verb::List, {informer->options().kind, name, ""});
    one.operations.front()->limit = 1;
    requests.back().operations.push_back(std::move(one.operations.front()));
  }
  struct Tally {
    size_t left;
    bool empty = true;
  };
  auto tally = std::make_shared<Tally>(Tally{requests.size()});
  for (wire::RequestT& request : requests) {
    request.min_revision = object.revision().value();
    client_.call(std::move(request),
                 lifetime_.bind([this, name, uid, known, tally](const Result<kit::Answer>& answer) {
                   tally->empty = tally->empty && shows_nothing(answer, known);
                   if (--tally->left == 0) on_confirmed(name, uid, tally->empty);
                 }));
  }
}

void Namespaces::on_confirmed(const std::string& name, const std::string& uid, bool empty) {
  confirming_.erase(uid);
  if (empty) {
    confirmed_.insert(uid);
    return reconciler_.add(name);
  }
  retry_timers_[name] = ports_.clock.after(kRetryDelay, [this, name] { reconciler_.add(name); });
}

std::vector<Namespaces::Content> Namespaces::content_of(std::string_view ns) const {
  std::vector<Content> out;
  for (const kit::Informer* informer : all_kinds()) {
    Content content_of_kind{informer->options().kind, 0, 0, {}};
    const auto& all = informer->all();
    for (auto at = all.lower_bound({std::string(ns), ""}); at != all.end(); ++at) {
      if (at->first.first != ns) break;
      ++content_of_kind.objects;
      if (!at->second.terminating()) continue;
      ++content_of_kind.terminating;
      const auto* finalizers = at->second.meta().finalizers();
      if (!finalizers) continue;
      for (const auto* f : *finalizers) ++content_of_kind.finalizers[f->str()];
    }
    if (content_of_kind.objects > 0) out.push_back(std::move(content_of_kind));
  }
  return out;
}

// Pods end first: until then, they may need what else is there.
void Namespaces::empty(kit::Pass& pass, const std::vector<Content>& content) {
  bool pods = std::any_of(content.begin(), content.end(),
                          [](const Content& c) { return c.kind->builtin_name() == "Pod"; });
  // The caches may not show the last deletions yet.
  const Pace& pace = paces_[pass.key()];
  bus::Duration left = pace.answered + pace.wait - ports_.clock.now();
  for (const Content& content_of_kind : content) {
    if (pods && content_of_kind.kind->builtin_name() != "Pod") continue;
    if (content_of_kind.terminating == content_of_kind.objects) continue;
    if (left > bus::Duration(0)) return pass.again_after(left);
    if (content_of_kind.kind->builtin_name() == "Problem") {
      end_problems(pass, *content_of_kind.kind);
    } else {
      remove_all(pass, *content_of_kind.kind, "");
    }
  }
}

void Namespaces::end_problems(kit::Pass& pass, const schema::KindInfo& kind) const {
  for (const kit::Informer* informer : all_kinds()) {
    if (*informer->options().kind != kind) continue;
    const auto& all = informer->all();
    size_t ended = 0;
    for (auto at = all.lower_bound({pass.key(), ""});
         at != all.end() && at->first.first == pass.key() && ended < kObjectsPerRequest; ++at) {
      if (at->second.terminating()) continue;
      problems::end_problem(pass, at->second, subscriptions::Ending::kDeleted);
      ++ended;
    }
  }
}

// Each request deletes a page of the collection. The next one continues behind `token`, so that
// objects that wait for finalizers don't keep the others alive.
void Namespaces::remove_all(kit::Pass& pass, const schema::KindInfo& kind,
                            const std::string& token) {
  auto request = kit::request_for(wire::Verb::DeleteCollection, {&kind, pass.key(), ""});
  request.operations.front()->propagation = wire::Propagation::Background;
  request.operations.front()->limit = kObjectsPerRequest;
  request.operations.front()->continue_token = token;
  pass.send(std::move(request), [this, &pass, &kind](const Result<kit::Answer>& answer) {
    if (auto pace = paces_.find(pass.key()); pace != paces_.end())
      pace->second.answered = ports_.clock.now();
    if (std::string rest = token_in(answer); !rest.empty()) remove_all(pass, kind, rest);
  });
}

void Namespaces::report(kit::Pass& pass, const Object& object,
                        const std::vector<Content>& content) {
  std::string kinds, finalizers;
  for (const Content& content_of_kind : content) {
    kinds += (kinds.empty() ? "" : ", ") + content_of_kind.kind->qualified_resource() + " has " +
             std::to_string(content_of_kind.objects) + " resource instances";
    for (const auto& [name, count] : content_of_kind.finalizers) {
      finalizers += (finalizers.empty() ? "" : ", ") + name + " in " + std::to_string(count) +
                    " resource instances";
    }
  }
  json::value whole = codec::to_value(object.kind(), object.bytes());
  json::array before = array_in(object_in(whole.as_object(), "status"), "conditions");
  int64_t now = ports_.clock.wall_seconds();
  json::array conditions;
  auto add_passed = [&](const char* type, const char* reason, const char* message) {
    conditions.push_back(condition(type, false, reason, message, before, now));
  };
  add_passed("NamespaceDeletionDiscoveryFailure", "ResourcesDiscovered",
             "All resources successfully discovered");
  add_passed("NamespaceDeletionGroupVersionParsingFailure", "ParsedGroupVersions",
             "All legacy kube types successfully parsed");
  add_passed("NamespaceDeletionContentFailure", "ContentDeleted",
             "All content successfully deleted, may be waiting on finalization");
  conditions.push_back(condition("NamespaceContentRemaining", true, "SomeResourcesRemain",
                                 "Some resources are remaining: " + kinds, before, now));
  conditions.push_back(condition(
      "NamespaceFinalizersRemaining", !finalizers.empty(),
      finalizers.empty() ? "ContentHasNoFinalizers" : "SomeFinalizersRemain",
      finalizers.empty() ? "All content-preserving finalizers finished"
                         : "Some content in the namespace has finalizers remaining: " + finalizers,
      before, now));
  if (conditions == before) return;
  pass.merge_patch(object.key(),
                   json::serialize(json::object{
                       {"status", json::object{{"conditions", std::move(conditions)}}}}),
                   "status", object.uid());
}

// Events aren't cached here, and a namespace can have several for each Pod.
void Namespaces::finalize(kit::Pass& pass, const Object& object, const std::string& token) {
  auto request = events_request(object, false);
  if (!request) return;
  request->operations.front()->limit = kEventsPerRequest;
  request->operations.front()->continue_token = token;
  pass.send(*std::move(request), [this, &pass, object](const Result<kit::Answer>& answer) {
    if (!answer || !kit::status_of(answer->outcome(0)) || !kit::status_of(answer->outcome(1)))
      return;
    if (std::string rest = token_in(answer); !rest.empty()) return finalize(pass, object, rest);
    if (auto last = events_request(object, true)) pass.send(*std::move(last));
  });
}

// Returns an atomic request that deletes Events, and fails for another Namespace of that name. The
// last one also removes the finalizer, so no Event outlives its namespace.
std::optional<wire::RequestT> Namespaces::events_request(const Object& object, bool last) const {
  json::value whole = codec::to_value(object.kind(), object.bytes());
  json::array kept = array_in(object_in(whole.as_object(), "spec"), "finalizers");
  if (last) kept.erase(std::remove(kept.begin(), kept.end(), json::value(kFinalizer)), kept.end());
  whole.as_object()["spec"] = json::object{{"finalizers", std::move(kept)}};
  auto bytes = codec::from_value(object.kind(), whole, nullptr);
  if (!bytes) {
    ports_.log.error("namespace " + std::string(object.name()) + ": " + bytes.error().message);
    return std::nullopt;
  }
  auto update = kit::request_for(wire::Verb::Update, object.key());
  update.operations.front()->subresource = "finalize";
  update.operations.front()->object = *std::move(bytes);
  update.operations.front()->precondition_uid = object.uid();
  const schema::KindInfo& events = schema::builtin_kind("", "events");
  auto request =
      kit::request_for(wire::Verb::DeleteCollection, {&events, std::string(object.name()), ""});
  request.operations.push_back(std::move(update.operations.front()));
  request.atomic = true;
  return request;
}

std::unique_ptr<Controller> create(Shared& shared) {
  return std::make_unique<Namespaces>(shared);
}

}  // namespace kubus::controllers::namespaces
