// Checks early replacements: a ReplicaSet never has fewer ready Pods because of one, and only Pods
// of Deployments that may surge get one.
#pragma once

#include <map>
#include <string>

#include "tests/sim/checkers/chronicle.h"

namespace kubus::sim {

class ReplacementRules {
 public:
  ReplacementRules(Cluster& cluster, Chronicle& chronicle, Story& story);
  ReplacementRules(const ReplacementRules&) = delete;

 private:
  using Times = std::map<std::string, int64_t, std::less<>>;  // by uid

  void on_event(const kit::EventView& event, const Object& before);
  void check_creation(const Object& pod);
  void check_deletion(const Object& pod);
  Object owner_of(const Object& object, const char* resource) const;
  // Whether the controllers may not have seen that change yet.
  bool is_recent(const Times& times, const Object& object) const;

  Cluster& cluster_;
  Chronicle& chronicle_;
  Story& story_;
  Times readiness_changed_, scaled_;
};

}  // namespace kubus::sim
