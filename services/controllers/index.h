// Indexes that find the objects of an owner, a node or a selector, and the selectors of an object,
// without reading all of them. Loop thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "bus/kit/informer.h"
#include "schemas/lib/object.h"
#include "schemas/lib/selectors/selectors.h"

namespace kubus::controllers {

// Values by key, in groups that are sorted by key.
template <class Value>
class Groups {
 public:
  using Entry = std::pair<const std::string, Value>;
  struct ByKey {
    bool operator()(const Entry* a, const Entry* b) const { return a->first < b->first; }
  };
  using Group = std::set<const Entry*, ByKey>;

  // The entry must stay in its place while it is in a group.
  void put(const std::string& name, const Entry& entry, bool there) {
    auto at = groups_.try_emplace(name).first;
    there ? void(at->second.insert(&entry)) : void(at->second.erase(&entry));
    if (at->second.empty()) groups_.erase(at);
  }
  const Group& of(const std::string& name) const {
    static const Group kEmpty;
    auto at = groups_.find(name);
    return at == groups_.end() ? kEmpty : at->second;
  }

 private:
  std::unordered_map<std::string, Group> groups_;
};

// The objects of an informer, sorted by their key. Construct it before the handlers that use it.
class ObjectIndex {
 public:
  explicit ObjectIndex(kit::Informer& informer);
  ObjectIndex(const ObjectIndex&) = delete;

  // By the uid of their controller.
  std::vector<Object> owned_by(std::string_view uid) const;
  size_t count_of(std::string_view uid) const;
  // Returns the matching objects of a namespace. Of Pods it reads only those that have the rarest
  // label that the selector requires.
  std::vector<Object> selected(std::string_view ns, const selectors::LabelSelector& selector) const;
  // The same of objects without a controller.
  std::vector<Object> orphans(std::string_view ns, const selectors::LabelSelector& selector) const;
  // Pods only.
  std::vector<Object> on_node(std::string_view node) const;
  bool any_on(std::string_view node) const;

  // How many objects were matched against a selector.
  uint64_t inspected() const { return inspected_; }

 private:
  using Entry = Groups<Object>::Entry;
  using Group = Groups<Object>::Group;
  using Candidates = std::vector<const Group*>;

  void on_change(const Object& before, const Object& now);
  void put_owner(const Entry& entry, bool there);
  void put_node(const Entry& entry, bool there);
  void put_labels(const Entry& entry, bool there);
  // Returns the smallest groups that contain all matching objects; none if no label narrows them.
  Candidates candidates(std::string_view ns, const selectors::LabelSelector& selector) const;
  std::vector<Object> matching(const Candidates& groups,
                               const selectors::LabelSelector& selector) const;
  bool matches(const selectors::LabelSelector& selector, const Object& object) const;

  const kit::Informer& informer_;
  bool of_pods_;
  std::unordered_map<std::string, Object> objects_;
  Groups<Object> by_owner_, orphans_, by_node_, by_label_;
  mutable uint64_t inspected_ = 0;
};

// Label selectors by key. Each is listed under one of the labels that it requires.
class SelectorIndex {
 public:
  // Adds or replaces a selector for the objects of `scope`, which usually is a namespace.
  void put(const std::string& key, std::string_view scope, selectors::LabelSelector selector);
  void erase(const std::string& key);
  // Null if there is none. Valid until the key is put or erased.
  const selectors::LabelSelector* find(const std::string& key) const;
  bool empty() const { return entries_.empty(); }
  // Returns the keys of the scope's selectors that match the object.
  std::vector<std::string> matching(std::string_view scope, const Object& object) const;

  // How many selectors were matched against an object.
  uint64_t inspected() const { return inspected_; }

 private:
  struct Listed {
    selectors::LabelSelector selector;
    std::vector<std::string> groups;
  };

  std::unordered_map<std::string, Listed> entries_;
  Groups<Listed> groups_;
  mutable uint64_t inspected_ = 0;
};

}  // namespace kubus::controllers
