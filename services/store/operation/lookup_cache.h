// Caches objects that nearly every write needs and few change: namespaces, accounts, priority
// classes. An entry is valid until a write touches its kind. Loop thread only.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "schemas/lib/object.h"
#include "services/store/state/view.h"

namespace kubus::store {

class LookupCache {
 public:
  // `view` must be the latest state, including the open batch.
  std::optional<Object> get(const View& view, const ObjectKey& key);
  std::vector<Object> all(const View& view, const schema::KindInfo& kind);
  std::vector<Object> in(const View& view, const schema::KindInfo& kind, std::string_view ns);

  // An object of the kind was written, which may still be undone: nothing of the kind is cached
  // until the batch is closed.
  void on_write(const schema::KindInfo& kind);
  void on_closed() { moving_.clear(); }
  // Call after a lost batch: entries may come from it.
  void clear();

 private:
  struct Kept {
    std::map<std::pair<std::string, std::string>, std::optional<Object>> by_name;
    std::optional<std::vector<Object>> all;
    std::map<std::string, std::vector<Object>, std::less<>> by_namespace;
  };
  std::map<uint16_t, Kept> kinds_;  // by number
  std::set<uint16_t> moving_;
};

}  // namespace kubus::store
