#include "services/history/explanation/record/scene.h"

#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/kinds/admission/limits.h"
#include "services/common/kinds/admission/pod_resources.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/policy/policy.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/source_view.h"
#include "services/history/explanation/record/changes.h"
#include "services/history/undo/revert.h"

namespace kubus::explanation {
namespace {

namespace json = boost::json;

Object version_up_to(Reader& reader, const ObjectKey& key, uint64_t revision) {
  inquiry::Events one = reader.versions(key, 1, true, Revision(revision));
  return one.empty() || inquiry::is_pruned(one[0]) ? Object() : one[0].object().value_or(Object());
}

// Nodes write their status all the time.
bool differs_beside_status(const Object& then, const Object& now) {
  if (then.revision() == now.revision()) return false;
  return now.kind().builtin_resource() != "nodes" || !now.has_labels_of(then) ||
         codec::part_to_value(now.kind(), now.bytes(), "spec") !=
             codec::part_to_value(now.kind(), then.bytes(), "spec");
}

}  // namespace

bool Scene::revert(const Change& change) {
  const ObjectKey& key = change.object;
  if (change.type == Change::Type::kCreated) {
    reverted_[key] = {};
    return true;
  }
  Object before = version_up_to(reader_, key, change.revision - 1), now = get(key);
  if (!before) return false;
  if (change.type == Change::Type::kDeleted) {
    reverted_[key] = before;
    return true;
  }
  Object after = version_up_to(reader_, key, change.revision);
  if (!after || !now) return static_cast<bool>(after);
  inquiry::Reverted result =
      inquiry::revert(*key.kind->type, json_of(before), json_of(after), json_of(now));
  reverted_[key] =
      result.conflicts.empty() ? object_from(*key.kind, result.value.as_object()) : before;
  return true;
}

Object Scene::get(const ObjectKey& key) const {
  auto found = reverted_.find(key);
  return found == reverted_.end() ? reader_.get(key) : found->second;
}

std::vector<Object> Scene::list(const schema::KindInfo& kind, const std::string& ns) const {
  std::vector<Object> out = reader_.list(kind, ns, "", 0);
  std::erase_if(out, [&](const Object& object) { return reverted_.contains(object.key()); });
  for (const auto& [key, object] : reverted_) {
    if (object && *key.kind == kind && (!kind.namespaced || key.ns == ns)) out.push_back(object);
  }
  return out;
}

std::vector<Object> Scene::pods_among(std::vector<Object> present) const {
  std::erase_if(present, pods::is_finished);
  // A workload that shrinks drops its unplaced Pods first, then its newest.
  std::ranges::stable_sort(present, {}, [](const Object& pod) {
    return std::pair(pod.field("spec.nodeName").value_or("").empty(),
                     pod.meta().creation_timestamp().value_or(0));
  });
  for (const auto& [key, object] : reverted_) {
    bool has_pods = key.kind->group == "apps" || key.kind->group == "batch" ||
                    key.kind->builtin_resource() == "pods";
    Object now = has_pods ? reader_.get(key) : Object();
    if (!now) continue;
    int64_t left = object ? INT64_MAX : 0;
    if (object && replicas_of(object) < replicas_of(now)) left = replicas_of(object).value_or(left);
    json::array containers = array_in(object_in(new_pod(key), "spec"), "containers");
    json::array actual = array_in(object_in(Scene(reader_).new_pod(key), "spec"), "containers");
    auto resources = [](const json::value& one) { return value_in(one, "resources"); };
    bool resized = !std::ranges::equal(containers, actual, {}, resources, resources);
    auto selects = selection_of(now);
    for (Object& pod : present) {
      if (!pod || !selects(pod)) continue;
      if (left-- <= 0) {
        pod = {};
      } else if (resized) {
        json::object whole = json_of(pod);
        whole.erase("status");
        make_object(whole, "spec")["containers"] = containers;
        pod = object_from(pod.kind(), whole);
      }
    }
  }
  std::erase_if(present, [](const Object& pod) { return !pod; });
  return present;
}

json::object Scene::new_pod(const ObjectKey& workload) const {
  json::object whole = json_of(get(workload));
  if (whole.empty() || workload.kind->builtin_resource() == "pods") return whole;
  const json::object& spec = object_in(whole, "spec");
  const json::object& job = object_in(object_in(spec, "jobTemplate"), "spec");
  json::object pod = object_in(job.empty() ? spec : job, "template");
  make_object(pod, "metadata")["namespace"] = workload.ns;
  make_object(pod, "metadata")["generateName"] = workload.name + "-";
  for (const char* containers : {"initContainers", "containers"}) {
    for (json::value& container : make_array(make_object(pod, "spec"), containers))
      store::kinds::default_requests(container.as_object());
  }
  store::kinds::fill_limit_defaults(list(schema::builtin_kind("", "limitranges"), workload.ns),
                                    pod);
  return pod;
}

Repetition repeat(Reader& reader, const Check& check, std::vector<Change> changes) {
  return repeat(Scene(reader), check, std::move(changes));
}

Repetition repeat(const Scene& start, const Check& check, std::vector<Change> changes) {
  constexpr size_t kMaxRepetitions = 64;
  Repetition out;
  Reader& reader = start.reader();
  Scene scene = start;
  // What the reader may not read would count as absent.
  size_t refusals = reader.refusals();
  auto passes = [&](const Scene& state) {
    std::optional<bool> result = check.passes(state);
    return reader.refusals() == refusals ? result : std::nullopt;
  };
  std::optional<bool> now = passes(scene);
  out.known = now.has_value();
  out.fails = now == false;
  if (!out.fails) return out;
  std::ranges::sort(changes, std::greater<>(), &Change::revision);
  for (Change& change : changes) {
    if (out.cleared.size() == kMaxRepetitions || !scene.revert(change)) return out;
    std::optional<bool> result = passes(scene);
    if (!result) return out;
    if (*result) {
      Scene alone = start;
      out.heals = out.cleared.empty() || (alone.revert(change) && passes(alone) == true);
      out.breach = std::move(change);
      break;
    }
    out.cleared.push_back(std::move(change));
  }
  out.complete = true;
  return out;
}

std::vector<Change> changes_after(Reader& reader, const std::vector<ObjectKey>& keys,
                                  uint64_t revision) {
  std::vector<Change> out;
  for (const ObjectKey& key : std::set(keys.begin(), keys.end())) {
    for (Change& change : changes_of(reader, key)) {
      // Controllers count rollouts in annotations, and bind Pods.
      bool upkeep =
          change.by_cluster && change.type == Change::Type::kChanged &&
          std::ranges::all_of(change.fields, [](const inquiry::FieldChange& field) {
            return field.path.starts_with("metadata.annotations") || field.path == "spec.nodeName";
          });
      if (change.revision > revision && !upkeep) out.push_back(std::move(change));
    }
  }
  return out;
}

void add_changed(Reader& reader, const schema::KindInfo& kind, const std::string& ns,
                 uint64_t revision, uint64_t between, std::vector<ObjectKey>* out) {
  constexpr size_t kMaxChanged = 32;
  std::map<ObjectKey, Object> then;
  for (uint64_t at : {revision, between}) {
    if (at == 0) continue;
    for (const Object& object : reader.list(kind, ns, "", 0, Revision(at)))
      then.emplace(object.key(), at == revision ? object : Object());
  }
  std::multimap<uint64_t, ObjectKey, std::greater<>> changed;
  for (const Object& object : reader.list(kind, ns, "", 0)) {
    Object earlier = then[object.key()];
    then.erase(object.key());
    if (earlier ? differs_beside_status(earlier, object) : object.revision().value() > revision)
      changed.emplace(object.revision().value(), object.key());
  }
  for (const auto& deleted : then) changed.emplace(UINT64_MAX, deleted.first);
  size_t count = 0;
  for (const auto& one : changed) {
    if (count++ < kMaxChanged) out->push_back(one.second);
  }
}

Object object_from(const schema::KindInfo& kind, const json::object& value) {
  if (value.empty()) return {};
  auto bytes = codec::from_value(kind, value, nullptr);
  return bytes ? Object::from(kind, Payload(*std::move(bytes))).value_or(Object()) : Object();
}

std::optional<int64_t> replicas_of(const Object& workload) {
  json::object spec = object_in(json_of(workload), "spec");
  int64_t count = number_in(spec, "replicas", number_in(spec, "parallelism", -1));
  return count < 0 ? std::nullopt : std::optional(count);
}

std::function<bool(const Object&)> selection_of(const Object& object) {
  if (object.kind().builtin_resource() == "pods")
    return [object](const Object& pod) { return pod.key() == object.key(); };
  auto selector = selectors::LabelSelector::parse(diagnosis::selector_of(object));
  return [object, selector](const Object& pod) {
    return selector && !selector->everything() && pod.ns() == object.ns() &&
           policy::matches(*selector, pod);
  };
}

ObjectKey whole_of(Reader& reader, Object part) {
  auto read = [&](const ObjectKey& key) { return last_version_of(reader, key); };
  return diagnosis::workload_key(std::move(part), read, [&](const Object& object) {
    auto owner = controller_of(object, reader.kinds());
    return owner && !owner->kind->custom ? owner : std::nullopt;
  });
}

}  // namespace kubus::explanation
