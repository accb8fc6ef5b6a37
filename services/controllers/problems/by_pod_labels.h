// An index of workloads by the labels of their template for Pods. It is for the objects of one kind
// in one namespace. Pure.
#pragma once

#include <set>
#include <string>
#include <utility>
#include <vector>

#include "schemas/lib/object.h"
#include "schemas/lib/selectors/selectors.h"

namespace kubus::controllers::problems {

class ByPodLabels {
 public:
  struct Candidates {
    const selectors::LabelSelector::Requirement* term = nullptr;  // null: none is `key=value`
    std::vector<std::string_view> names;  // sorted; they include all objects with that label
  };

  void add(const Object& object);
  void remove(const Object& object);
  bool empty() const { return entries_.empty(); }
  // Chooses the term that the fewest objects have. The work is proportional to their number.
  Candidates find(const selectors::LabelSelector& selector) const;

 private:
  using Entries = std::set<std::pair<size_t, std::string>>;  // a label's hash, an object's name
  Entries entries_;
};

}  // namespace kubus::controllers::problems
