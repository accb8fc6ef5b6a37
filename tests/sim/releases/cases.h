// Generates guarded releases whose truth is known. A case depends only on its seed. Times are
// seconds after the first command.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace kubus::sim {

// One version of the application, and the command that releases it.
struct Version {
  enum class Migration : uint8_t { kNone, kSucceeds, kIsAwaited, kFails };

  int at = 0;
  bool guarded = true;
  bool image_exists = true;
  std::optional<int> crashes_after = {};
  int ready_after = 0;    // 0: it has no readiness probe
  int listens_after = 0;  // until then it refuses connections
  int failing_percent = 0;
  bool wrong_port = false;     // of its Service
  bool exceeds_quota = false;  // no Pod of it is admitted
  // kIsAwaited: the program crashes until the Job has succeeded.
  Migration migration = Migration::kNone;
  int migration_seconds = 0;
  bool paused = false;

  bool is_harmful() const {
    return !image_exists || crashes_after || failing_percent > 0 || wrong_port || exceeds_quota ||
           migration == Migration::kFails;
  }
};

struct LeaderChange {
  int at = 0;
  int down_seconds = 0;
  bool has_standby = false;
};

struct ReleaseCase {
  enum class Shape : uint8_t { kRolling, kRecreate, kStatefulSet, kOnDelete };

  std::string kind;
  uint64_t seed = 0;
  Shape shape = Shape::kRolling;
  int replicas = 1;
  bool configured = false;   // each command also changes a ConfigMap that the Pods read
  bool tight_quota = false;  // it has no room for a surge, and Pods end slowly
  int requests_per_second = 0;
  int background_percent = 0;  // of the requests fail in all versions
  int watch_seconds = 0;
  bool canary = false;
  bool sends_tests = false;
  std::vector<Version> versions;  // the first is healthy, and runs before the commands
  // When a person resumes the Deployment, or deletes the Pods of a workload with OnDelete.
  std::optional<int> person_at;
  std::optional<LeaderChange> leader_change;
};

ReleaseCase release_case(uint64_t seed);
std::string describe(const ReleaseCase& one);

}  // namespace kubus::sim
