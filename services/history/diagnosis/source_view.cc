#include "services/history/diagnosis/source_view.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/custom_kind.h"
#include "schemas/lib/schema/late_kinds.h"
#include "schemas/problems/v1/problems_generated.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/inquiry/points.h"

namespace kubus::diagnosis {

std::string selector_of(const Object& workload) {
  auto spec = codec::part_to_value(workload.kind(), workload.bytes(), "spec");
  boost::json::value selector = value_in(spec, "selector");
  if (selector.is_null()) return "";
  if (workload.kind().group.empty()) selector = boost::json::object{{"matchLabels", selector}};
  auto parsed = selectors::LabelSelector::from_value(selector);
  return parsed ? parsed->str() : "";
}

struct SourceView::Impl {
  // The answer to one list, with indexes.
  struct Listing {
    std::map<std::pair<std::string, std::string>, Object> objects;  // by namespace and name
    std::map<std::string, Objects, std::less<>> groups;             // see group_of()
  };
  using Query = std::tuple<uint16_t, std::string, std::string>;  // kind, namespace, labels

  // Returns what the object belongs to in its namespace: a uid, or the name of a Service.
  static std::string group_of(const Object& object) {
    if (object.kind().builtin_name() == "Event")
      return object.field("involvedObject.uid").value_or("");
    if (object.kind().builtin_name() != "EndpointSlice") return std::string(controller_uid(object));
    return std::string(object.label("kubernetes.io/service-name").value_or(""));
  }

  void note(const schema::KindInfo& kind, const Error& error) {
    // Problems only make a start more exact, and older clusters have none.
    if (kind.builtin_name() == "Problem" || kind.builtin_name() == "ClusterProblem") return;
    // Most claims have no standby, and older clusters and roles lack the kind.
    if (kind.builtin_name() == "VolumeStandby") return;
    // Older roles lack these kinds, and most clusters have no such objects.
    if (schema::is_late_gateway_kind(kind) && error.code == Code::kForbidden) return;
    // A cluster of an earlier release lacks this kind.
    if (kind.builtin_name() == "ClusterSettings" && error.code == Code::kNotFound) return;
    // A definition may have been deleted, and a kind may have been pruned from the history.
    if (is_custom(kind) && (error.code == Code::kNotFound || error.code == Code::kExpired)) return;
    if (error.code != Code::kForbidden) {
      if (status) status = error;
    } else if (std::ranges::count(denied, kind.number, &schema::KindInfo::number) == 0) {
      denied.push_back(&kind);
    }
  }

  // Returns a list of the whole kind that was read before and covers the namespace.
  const std::optional<Listing>* whole(const schema::KindInfo& kind, std::string_view ns) const {
    for (std::string_view scope : {std::string_view(), ns}) {
      auto at = listings.find({kind.number, std::string(scope), ""});
      if (at != listings.end() && (at->second || scope == ns)) return &at->second;
    }
    return nullptr;
  }

  // Returns at least the objects that match; null: unknown.
  const Listing* read(const schema::KindInfo& kind, std::string_view ns,
                      const std::string& labels) {
    if (const auto* known = whole(kind, ns)) return *known ? &**known : nullptr;
    auto [at, added] = listings.try_emplace({kind.number, std::string(ns), labels});
    if (!added || !status) return at->second ? &*at->second : nullptr;
    const char* fields = kind.builtin_name() == "Secret"  ? "type=kubernetes.io/tls"
                         : kind.builtin_name() == "Event" ? "type=Warning"
                                                          : "";
    auto objects =
        inquiry::read_objects(source, {&kind, std::string(ns), {}}, labels, fields, revision);
    if (!objects) {
      note(kind, objects.error());
      return nullptr;
    }
    Listing& out = at->second.emplace();
    for (const Object& object : *objects) {
      out.objects.emplace(std::pair(std::string(object.ns()), std::string(object.name())), object);
      out.groups[fmt::format("{}/{}", object.ns(), group_of(object))].push_back(object);
    }
    return &out;
  }

  std::optional<Objects> group(const schema::KindInfo& kind, std::string_view ns,
                               const std::string& labels, std::string_view name) {
    const Listing* listing = read(kind, ns, labels);
    if (!listing) return std::nullopt;
    auto at = listing->groups.find(fmt::format("{}/{}", ns, name));
    return at == listing->groups.end() ? Objects() : at->second;
  }

  std::optional<Objects> owned(const Object& workload, const Object& owner,
                               const schema::KindInfo& kind) {
    return group(kind, owner.ns(), whole(kind, owner.ns()) ? "" : selector_of(workload),
                 owner.uid());
  }

  inquiry::Source& source;
  Revision revision;
  Moment moment;
  std::vector<const schema::KindInfo*> denied = {};
  Status status = {};
  std::map<Query, std::optional<Listing>> listings = {};
  std::map<ObjectKey, std::optional<Object>> found = {};
  std::map<std::string, PodGroup, std::less<>> pod_groups = {};  // by the owner's uid
};

SourceView::SourceView(inquiry::Source& source, Revision revision, Moment moment)
    : impl_(std::make_unique<Impl>(Impl{source, revision, moment})) {}
SourceView::~SourceView() = default;

const std::vector<const schema::KindInfo*>& SourceView::denied() const {
  return impl_->denied;
}

const Status& SourceView::status() const {
  return impl_->status;
}

Moment& SourceView::moment() {
  return impl_->moment;
}

Object SourceView::earlier(const ObjectKey& key, int64_t time) {
  constexpr int64_t kSecondNs = 1'000'000'000;
  const auto then = inquiry::revision_of(impl_->source, {0, time * kSecondNs});
  if (!then || !*then) return {};
  const auto found =
      inquiry::read_objects(impl_->source, {key.kind, key.ns, {key.name}}, "", "", *then);
  return found ? found->front() : Object();
}

std::optional<Object> SourceView::find(const ObjectKey& key) {
  if (key.name.empty()) return Object();
  const auto* known = impl_->whole(*key.kind, key.ns);
  if (known && *known) {
    auto at = (*known)->objects.find({key.ns, key.name});
    if (at != (*known)->objects.end()) return at->second;
    if (key.kind->builtin_name() != "Secret") return Object();  // their list has only one type
  }
  auto [at, added] = impl_->found.try_emplace(key);
  if (!added || !impl_->status) return at->second;
  auto read =
      inquiry::read_objects(impl_->source, {key.kind, key.ns, {key.name}}, "", "", impl_->revision);
  if (read) {
    at->second = read->front();
  } else if (read.error().code == Code::kNotFound) {
    at->second = Object();
  } else {
    impl_->note(*key.kind, read.error());
  }
  return at->second;
}

std::optional<View::Objects> SourceView::list(const schema::KindInfo& kind, std::string_view ns,
                                              const selectors::LabelSelector& labels) {
  const Impl::Listing* listing = impl_->read(kind, ns, labels.str());
  if (!listing) return std::nullopt;
  Objects out;
  for (auto at = listing->objects.lower_bound({std::string(ns), ""});
       at != listing->objects.end() && (ns.empty() || at->first.first == ns); ++at) {
    if (labels.matches([&](std::string_view key) { return at->second.label(key); }))
      out.push_back(at->second);
  }
  return out;
}

View::Objects SourceView::dependents(const Object& owner, const schema::KindInfo& kind) {
  return impl_->owned(owner, owner, kind).value_or(Objects());
}

const PodGroup* SourceView::pods(const Object& workload, const Object& owner) {
  if (auto at = impl_->pod_groups.find(owner.uid()); at != impl_->pod_groups.end())
    return &at->second;
  auto owned = impl_->owned(workload, owner, schema::builtin_kind("", "Pod"));
  if (!owned) return nullptr;
  PodGroup& out = impl_->pod_groups[std::string(owner.uid())];
  for (const Object& pod : *owned) out.add(state_of(pod, impl_->moment));
  return &out;
}

std::optional<View::Objects> SourceView::slices(const Object& service) {
  return impl_->group(schema::builtin_kind("discovery.k8s.io", "EndpointSlice"), service.ns(),
                      fmt::format("kubernetes.io/service-name={}", service.name()), service.name());
}

// Problems tell which of possibly hundreds of kinds to read. The others are read for findings that
// are too new for a Problem, unless that takes many requests or fills the audit log with refusals.
View::Objects SourceView::custom_subjects(std::string_view ns) {
  constexpr size_t kMaxSearchedKinds = 64;
  const schema::Registry& kinds = impl_->source.kinds();
  Objects out;
  std::set<uint16_t> done;
  auto add = [&](const schema::KindInfo& kind) {
    if (schema::has_older_definition(kind)) return true;  // it is among subject_kinds()
    if ((!kind.namespaced && !ns.empty()) || !done.insert(kind.number).second) return true;
    auto all = list(kind, ns);
    if (all) std::ranges::copy_if(*all, std::back_inserter(out), may_have_finding);
    return all.has_value();
  };
  std::vector<const schema::KindInfo*> custom = kinds.kinds();
  std::erase_if(custom, [](const schema::KindInfo* k) { return !k->stored || !is_custom(*k); });
  if (custom.empty() && kinds.removed().empty()) return out;
  for (const char* resource : {"problems", "clusterproblems"}) {
    const schema::KindInfo& records = schema::builtin_kind("kubus.io", resource);
    if (!records.namespaced && !ns.empty()) continue;
    for (const Object& problem : list(records, ns).value_or(Objects())) {
      const auto* subject = get(spec_of(problem), &problems::v1::ProblemSpec::subject);
      const auto* kind =
          subject ? kind_of_owner(kinds, text_of(subject->api_version()), text_of(subject->kind()))
                  : nullptr;
      if (kind != nullptr && is_custom(*kind)) add(*kind);
    }
  }
  if (impl_->moment.patient || custom.size() > kMaxSearchedKinds) return out;
  size_t denied = impl_->denied.size();
  for (const schema::KindInfo* kind : custom) {
    if (!add(*kind) && impl_->denied.size() > denied) break;
  }
  impl_->denied.resize(denied);
  return out;
}

View::Objects SourceView::warnings(const Object& about) {
  return impl_->group(schema::builtin_kind("", "events"), about.ns(), "", about.uid())
      .value_or(Objects());
}

}  // namespace kubus::diagnosis
