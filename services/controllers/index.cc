#include "services/controllers/index.h"

#include <algorithm>

#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/controllers/controller.h"
#include "services/controllers/owners.h"
#include "services/controllers/pods.h"

namespace kubus::controllers {
namespace {

std::string label_group(std::string_view scope, std::string_view key, std::string_view value) {
  std::string out;
  out.reserve(scope.size() + key.size() + value.size() + 2);
  return std::move(out.append(scope).append("/").append(key).append("=").append(value));
}

// Returns the groups of the required label that has the fewest entries, one for each of its values;
// none if the selector requires no value.
template <class Value>
std::vector<std::string> rarest_label(const Groups<Value>& groups, std::string_view scope,
                                      const selectors::LabelSelector& selector) {
  std::vector<std::string> out;
  size_t fewest = SIZE_MAX;
  for (const auto& requirement : selector.requirements()) {
    if (requirement.op != selectors::LabelSelector::Op::kIn) continue;
    std::vector<std::string> names;
    size_t entries = 0;
    for (const std::string& value : requirement.values) {
      std::string name = label_group(scope, requirement.key, value);
      if (!names.empty() && names.back() == name) continue;
      entries += groups.of(name).size();
      names.push_back(std::move(name));
    }
    if (entries >= fewest) continue;
    fewest = entries;
    out = std::move(names);
  }
  return out;
}

std::vector<Object> objects_in(const Groups<Object>::Group& group) {
  std::vector<Object> out;
  out.reserve(group.size());
  for (const auto* entry : group) out.push_back(entry->second);
  return out;
}

}  // namespace

// ---- objects ----

ObjectIndex::ObjectIndex(kit::Informer& informer)
    : informer_(informer), of_pods_(informer.options().kind->builtin_resource() == "pods") {
  informer.on_change([this](const kit::Informer::Change& c) { on_change(c.before, c.now); });
}

void ObjectIndex::on_change(const Object& before, const Object& now) {
  if (!before && !now) return;
  auto at = objects_.try_emplace(key_of(now ? now : before)).first;
  const Object& old = at->second;
  bool comes_or_goes = !old || !now;
  bool owner = comes_or_goes || controller_of(old).uid != controller_of(now).uid;
  bool node = of_pods_ && (comes_or_goes || node_of(old) != node_of(now));
  bool labels = of_pods_ && (comes_or_goes || !now.has_labels_of(old));
  auto put = [&](bool there) {
    if (owner) put_owner(*at, there);
    if (node) put_node(*at, there);
    if (labels) put_labels(*at, there);
  };
  if (old) put(false);
  if (!now) return void(objects_.erase(at));
  at->second = now;
  put(true);
}

void ObjectIndex::put_owner(const Entry& entry, bool there) {
  OwnerRef owner = controller_of(entry.second);
  (owner ? by_owner_ : orphans_)
      .put(std::string(owner ? owner.uid : entry.second.ns()), entry, there);
}

void ObjectIndex::put_node(const Entry& entry, bool there) {
  std::string node(node_of(entry.second));
  if (!node.empty()) by_node_.put(node, entry, there);
}

void ObjectIndex::put_labels(const Entry& entry, bool there) {
  const Object& object = entry.second;
  for (const auto* l : Elements(object.meta().labels()))
    by_label_.put(label_group(object.ns(), text_of(l->key()), text_of(l->value())), entry, there);
}

std::vector<Object> ObjectIndex::owned_by(std::string_view uid) const {
  return objects_in(by_owner_.of(std::string(uid)));
}

size_t ObjectIndex::count_of(std::string_view uid) const {
  return by_owner_.of(std::string(uid)).size();
}

std::vector<Object> ObjectIndex::on_node(std::string_view node) const {
  return objects_in(by_node_.of(std::string(node)));
}

bool ObjectIndex::any_on(std::string_view node) const {
  return !by_node_.of(std::string(node)).empty();
}

std::vector<Object> ObjectIndex::selected(std::string_view ns,
                                          const selectors::LabelSelector& selector) const {
  if (Candidates groups = candidates(ns, selector); !groups.empty())
    return matching(groups, selector);
  std::vector<Object> out;
  const auto& all = informer_.all();
  for (auto at = all.lower_bound({std::string(ns), ""}); at != all.end(); ++at) {
    if (at->first.first != ns) break;
    if (matches(selector, at->second)) out.push_back(at->second);
  }
  return out;
}

std::vector<Object> ObjectIndex::orphans(std::string_view ns,
                                         const selectors::LabelSelector& selector) const {
  const Group& all = orphans_.of(std::string(ns));
  if (all.empty()) return {};
  Candidates groups = candidates(ns, selector);
  size_t labelled = 0;
  for (const Group* group : groups) labelled += group->size();
  if (groups.empty() || all.size() < labelled) groups = {&all};
  std::vector<Object> out = matching(groups, selector);
  std::erase_if(out, [](const Object& object) { return bool(controller_of(object)); });
  return out;
}

ObjectIndex::Candidates ObjectIndex::candidates(std::string_view ns,
                                                const selectors::LabelSelector& selector) const {
  Candidates out;
  if (!of_pods_) return out;
  for (const std::string& name : rarest_label(by_label_, ns, selector))
    out.push_back(&by_label_.of(name));
  return out;
}

std::vector<Object> ObjectIndex::matching(const Candidates& groups,
                                          const selectors::LabelSelector& selector) const {
  std::vector<Object> out;
  for (const Group* group : groups) {
    for (const Entry* entry : *group) {
      if (matches(selector, entry->second)) out.push_back(entry->second);
    }
  }
  if (groups.size() > 1) std::ranges::sort(out, {}, &Object::name);
  return out;
}

bool ObjectIndex::matches(const selectors::LabelSelector& selector, const Object& object) const {
  ++inspected_;
  return selector.matches([&](std::string_view key) { return object.label(key); });
}

// ---- selectors ----

void SelectorIndex::put(const std::string& key, std::string_view scope,
                        selectors::LabelSelector selector) {
  erase(key);
  std::vector<std::string> names = rarest_label(groups_, scope, selector);
  if (names.empty()) names.emplace_back(scope);
  auto at = entries_.emplace(key, Listed{std::move(selector), std::move(names)}).first;
  for (const std::string& name : at->second.groups) groups_.put(name, *at, true);
}

void SelectorIndex::erase(const std::string& key) {
  auto at = entries_.find(key);
  if (at == entries_.end()) return;
  for (const std::string& name : at->second.groups) groups_.put(name, *at, false);
  entries_.erase(at);
}

const selectors::LabelSelector* SelectorIndex::find(const std::string& key) const {
  auto at = entries_.find(key);
  return at == entries_.end() ? nullptr : &at->second.selector;
}

std::vector<std::string> SelectorIndex::matching(std::string_view scope,
                                                 const Object& object) const {
  std::vector<std::string> out;
  if (entries_.empty()) return out;
  selectors::Lookup labels = [&](std::string_view key) { return object.label(key); };
  auto inspect = [&](const std::string& group) {
    for (const auto* entry : groups_.of(group)) {
      ++inspected_;
      if (entry->second.selector.matches(labels)) out.push_back(entry->first);
    }
  };
  inspect(std::string(scope));
  for (const auto* l : Elements(object.meta().labels()))
    inspect(label_group(scope, text_of(l->key()), text_of(l->value())));
  return out;
}

}  // namespace kubus::controllers
