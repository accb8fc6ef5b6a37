// What only a kind with a CustomResourceDefinition has.
#pragma once

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "schemas/lib/schema/registry.h"

namespace kubus::schema {

// A number that Registry::put() can replace while other threads read it.
template <class T>
class Latest {
 public:
  Latest() = default;
  Latest(const Latest& other) : value_(other.get()) {}
  T get() const { return value_.load(); }
  void set(T value) const { value_.store(value); }

 private:
  mutable std::atomic<T> value_{T()};
};

// Of one version.
struct CustomInfo {
  // JSON paths, such as ".spec.replicas".
  struct Scale {
    std::string spec_replicas, status_replicas, label_selector;
  };
  // Only the definition has its address.
  struct Webhook {
    std::vector<std::string> review_versions;
  };

  std::string list_kind;
  // Compiled schemas are valid until one of these two changes.
  std::string definition_uid;
  Latest<int64_t> definition_generation;
  Latest<Revision> revision;  // of the CustomKind
  // Equal if nothing else differs in any version of the kind; 0: unknown. Registry::put() then
  // updates these two in the KindInfos that it has, because it can never free one.
  size_t digest = 0;
  bool terminating = false;  // the definition is being deleted
  bool gone = false;         // the definition was deleted: only the history has objects
  bool deprecated = false;
  std::string deprecation_warning;  // "": the default text
  std::optional<Scale> scale;
  std::optional<Webhook> conversion;  // nullopt: versions differ only in their names
};

// Returns a kind that has the generic table, the names given here and the verbs of all custom
// kinds. With the number of a built-in kind, it has that kind's table.
KindInfo custom_kind(uint16_t number, std::string_view group, std::string_view version,
                     std::string_view resource, std::string_view kind, bool namespaced);

// The same for a kind that the registry doesn't know yet, from what an event says about it: enough
// to read its objects. Valid as long as the process. Thread-safe.
const KindInfo& sketched_kind(uint16_t number, std::string_view group, std::string_view version,
                              std::string_view resource, std::string_view kind, bool namespaced);

}  // namespace kubus::schema
