// The last Pod that worked. What it started with can't be the cause of a later problem.
#pragma once

#include <optional>
#include <vector>

#include "services/history/explanation/record/reader.h"

namespace kubus::explanation {

struct Witness {
  Object pod;
  uint64_t created = 0;  // the revision of its creation; 0: unknown
  uint64_t started = 0;  // the last revision before the containers that worked read their inputs
  uint64_t failed =
      0;  // the revision that shows that they crashed or became unready; 0: they didn't
  int64_t failed_ns = 0;
  std::optional<int> exit_code = {};  // of that crash
};

// Returns the Pod that started last among those that worked. `failure_seconds`: how long the
// failing container runs before it ends. A Pod that was ready for about that time proves nothing.
std::optional<Witness> witness_among(Reader& reader, std::vector<Object> pods,
                                     std::optional<int64_t> failure_seconds);

// Returns how long the container of the finding ran before it last ended.
std::optional<int64_t> failure_seconds_of(const diagnosis::Finding& finding);

bool was_never_ready(const Object& pod);

// The last try that the finding shows to have failed. Times are Unix seconds.
struct Attempt {
  int64_t started = 0;  // when its container read its inputs; 0: none did
  int64_t failed = 0;   // if that isn't on record, the earliest time that it can be
  int64_t retried = 0;  // the start of a later run, which hasn't ended; 0: there is none
};
Attempt last_attempt_of(const diagnosis::Finding& finding, int64_t now);

// What a workload's status says about its Pods. A list of Pods scans their entire namespace, and
// this often saves it. Neither is set if the status doesn't tell.
struct Readiness {
  bool none = false, all = false;
};
Readiness readiness_of(const Object& workload);

// Returns some of the Pods that a workload had at a revision; 0: all, at Options::at. May return
// none if none was ready, and later versions of them.
std::vector<Object> some_pods_of(Reader& reader, const Object& workload, Revision at);

// Returns the last Pod that a Service sent traffic to.
std::optional<Witness> last_backend_of(Reader& reader, const ObjectKey& service);

// Returns the revision at which a Pod was created; 0: unknown.
uint64_t creation_of(Reader& reader, const Object& pod);

}  // namespace kubus::explanation
