// Plays the application in each container that mounts a claim at kClaimsPath + its name: it reads
// the number of its last write from the mounted directory, and writes the next. Checks that no two
// containers use different copies, and that each finds the last acknowledged write.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "tests/sim/checkers/chronicle.h"

namespace kubus::sim {

inline constexpr std::string_view kClaimsPath = "/claims/";

class VolumeRules {
 public:
  VolumeRules(Cluster& cluster, Chronicle& chronicle, Story& story);
  ~VolumeRules() { cluster_.on_containers = nullptr; }

  // Lets each running container write once. That also happens at each start and stop.
  void write();
  // Returns "" if each machine has the directories of its volumes, no others, and no open marks.
  std::string untidy() const;

 private:
  void write_to(const std::string& claim, const Machine& machine, const std::string& directory);

  Cluster& cluster_;
  Chronicle& chronicle_;
  Story& story_;
  std::map<std::string, std::string> acknowledged_;  // the file's content, by claim
  size_t writes_ = 0;
};

}  // namespace kubus::sim
