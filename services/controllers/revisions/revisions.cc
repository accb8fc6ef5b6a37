#include "services/controllers/revisions/revisions.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>
#include <map>
#include <set>

#include "schemas/lib/codec/codec.h"
#include "schemas/lib/patch/fieldset.h"
#include "services/controllers/owners.h"
#include "services/controllers/template_hash.h"
#include "services/controllers/values.h"

namespace kubus::controllers::revisions {
namespace {

namespace json = boost::json;

// The Pods of a StatefulSet have the name of their revision in a label.
size_t max_revision_name(const Object& owner) {
  return owner.kind().builtin_name() == "StatefulSet" ? 63 : 253;
}

// Equal objects get equal texts, and kubectl compares the texts.
json::value sorted(const json::value& value) {
  if (value.is_array()) {
    json::array out;
    for (const json::value& v : value.get_array()) out.push_back(sorted(v));
    return out;
  }
  if (!value.is_object()) return value;
  std::map<std::string_view, const json::value*> members;
  for (const auto& m : value.get_object()) members[m.key()] = &m.value();
  json::object out;
  for (const auto& [key, v] : members) out[key] = sorted(*v);
  return out;
}

// A strategic merge patch that restores the template.
json::value data_of(const json::object& spec) {
  json::object pod_template = object_in(spec, "template");
  json::object meta = object_in(pod_template, "metadata");
  meta.erase("creationTimestamp");
  pod_template["metadata"] = std::move(meta);
  pod_template["$patch"] = "replace";
  return sorted(json::object{{"spec", json::object{{"template", std::move(pod_template)}}}});
}

Version version_of(const Object& object) {
  json::value whole =
      codec::to_value(object.kind(), object.bytes(), {}, patch::FieldsForm::kOpaque);
  json::object& o = whole.as_object();
  return {object, o["data"], int_in(o, "revision").value_or(0)};
}

}  // namespace

json::object Version::pod_template() const {
  if (!data.is_object()) return {};
  json::object out = object_in(object_in(data.get_object(), "spec"), "template");
  out.erase("$patch");
  return out;
}

History::History(const Object& owner, const json::object& value,
                 const std::vector<Object>& revisions)
    : owner_(owner), value_(value), data_(data_of(object_in(value, "spec"))) {
  for (const Object& r : revisions) versions_.push_back(version_of(r));
  std::sort(versions_.begin(), versions_.end(), [](const Version& a, const Version& b) {
    return std::make_pair(a.number, a.object.name()) < std::make_pair(b.number, b.object.name());
  });
  // Earlier releases created revisions whose names are too long for any Pod.
  for (const Version& v : versions_) {
    bool usable = !v.object.terminating() && v.object.name().size() <= max_revision_name(owner);
    if (usable && v.data == data_) present_ = &v;
  }
}

const Version* History::find(std::string_view name) const {
  if (name.size() > max_revision_name(owner_)) return nullptr;
  auto at = std::find_if(versions_.begin(), versions_.end(),
                         [&](const Version& v) { return v.object.name() == name; });
  return at == versions_.end() ? nullptr : &*at;
}

Changes History::update(const std::function<bool(const std::string&)>& taken,
                        int64_t* collisions) const {
  Changes out;
  int64_t newest = versions_.empty() ? 0 : versions_.back().number;
  if (present_) {
    if (present_ == &versions_.back()) return out;
    out.renumber = present_->object;
    out.number = newest + 1;
    return out;
  }
  std::string text = json::serialize(data_);
  for (;; ++*collisions) {
    out.create = new_revision(template_hash(text, *collisions), newest + 1);
    if (!taken(std::string(text_in(object_in(*out.create, "metadata"), "name")))) return out;
  }
}

json::object History::new_revision(const std::string& hash, int64_t number) const {
  const json::object& pod_template = object_in(object_in(value_, "spec"), "template");
  json::object labels = object_in(object_in(pod_template, "metadata"), "labels");
  labels[kPodLabel] = hash;
  labels[kHashLabel] = hash;
  json::object annotations = object_in(object_in(value_, "metadata"), "annotations");
  annotations.erase("kubectl.kubernetes.io/last-applied-configuration");
  std::string prefix(owner_.name().substr(0, max_revision_name(owner_) - hash.size() - 1));
  return {{"metadata", json::object{{"name", prefix + "-" + hash},
                                    {"labels", std::move(labels)},
                                    {"annotations", std::move(annotations)},
                                    {"ownerReferences", json::array{controller_ref(owner_)}}}},
          {"data", data_},
          {"revision", number}};
}

std::vector<Object> History::expired(const std::vector<Object>& pods, const Version* kept) const {
  // The new number of a rollback follows from the others, and its write may have to be repeated.
  if (present_ && present_ != &versions_.back()) return {};
  std::set<std::string_view> labels;
  for (const Object& p : pods) labels.insert(p.label(kPodLabel).value_or(""));
  auto limit =
      static_cast<size_t>(int_in(object_in(value_, "spec"), "revisionHistoryLimit").value_or(10));
  std::vector<Object> out;
  for (const Version& v : versions_) {
    bool used = &v == present_ || &v == kept || v.object.terminating() ||
                labels.contains(v.name()) || labels.contains(v.hash());
    if (!used) out.push_back(v.object);
    // In a DaemonSet, the old versions that Pods still have count toward the limit.
    bool old = &v != present_ && !v.object.terminating();
    if (used && old && limit > 0 && owner_.kind().builtin_name() == "DaemonSet") --limit;
  }
  out.resize(out.size() > limit ? out.size() - limit : 0);
  return out;
}

std::string collisions_patch(const json::object& value, int64_t collisions) {
  if (int_in(object_in(value, "status"), "collisionCount").value_or(0) == collisions) return "";
  return json::serialize(json::object{{"status", json::object{{"collisionCount", collisions}}}});
}

void send(kit::Pass& pass, const Object& owner, const Changes& changes) {
  const auto& kind = schema::builtin_kind("apps", "controllerrevisions");
  if (changes.create) pass.create(kind, owner.ns(), *changes.create);
  if (const Object& r = changes.renumber) {
    pass.merge_patch(r.key(), json::serialize(json::object{{"revision", changes.number}}), "",
                     r.uid(), r.revision());
  }
  for (const Object& r : changes.remove) pass.remove(r.key(), r.uid());
}

}  // namespace kubus::controllers::revisions
