// Finds the watchers that an event may concern, without checking the others. Watchers with equal
// filters form a group. A group is filed under its namespace and one condition of its filter: a
// name, a field's value, a label's values or a label's key. Loop thread only.
#pragma once

#include <list>
#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "services/gateway/watch/filter.h"

namespace kubus::gateway {

class WatchListener;

class WatchIndex {
 public:
  struct Group {
    WatchFilter filter;
    std::list<WatchListener*> listeners;
    std::vector<std::string> keys;  // under which it is filed
    std::string field;              // of these keys, if any
    uint64_t last_search = 0;       // that found it
  };
  using Groups = std::map<WatchFilter::Identity, Group>;

  // Adds the listener until the returned token is destroyed. The index must outlive the token.
  std::shared_ptr<void> add(const WatchFilter& filter, WatchListener* listener);

  // Returns each group that may select the object before or after the event, once. Valid until the
  // next call or change of the index.
  const std::vector<Group*>& candidates(const wire::Event& event, const Object& object);
  const Groups& groups() const { return groups_; }

 private:
  void file(Group* group);
  void unfile(Group* group);
  void search(std::string_view ns, const wire::Event& event, const Object& object);
  void collect(std::string_view ns, char type, std::string_view key, std::string_view value);

  Groups groups_;
  std::unordered_map<std::string, std::vector<Group*>> filed_;
  std::map<std::string, size_t> fields_;  // the number of groups that are filed under each field
  uint64_t searches_ = 0;
  std::string key_;  // reused by all searches
  std::vector<Group*> found_;
};

}  // namespace kubus::gateway
