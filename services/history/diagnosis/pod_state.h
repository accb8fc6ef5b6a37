// What one Pod's status shows, and the sum over the Pods of one owner. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "services/history/diagnosis/finding.h"

namespace kubus::diagnosis {

// The time of a diagnosis, in Unix seconds. Records when the result may change by itself.
struct Moment {
  int64_t now = 0;
  // False: what may still be a normal transient, such as a Pod that isn't ready yet, is reported.
  bool patient = true;
  std::optional<int64_t> next;

  bool reached(int64_t time);
  // Whether a state that began at `since` is no transient any more.
  bool lasted(int64_t since, int64_t seconds) { return !patient || reached(since + seconds); }
};

struct PodState {
  Object pod;
  bool live = false;     // neither finished nor terminating
  bool working = false;  // ready, and without a reason
  bool failed_recently = false;
  bool is_ready_again = false;  // it has restarted too often to count as working, but it serves
  int64_t crashed_at = 0;       // of a recent crash that is no reason; 0: there is none
  std::optional<Reason> reason;
  int64_t since = 0;
  std::string container, message;
  int ends = 0;  // how often the container has ended

  // Whether the two count alike in a PodGroup.
  bool counts_like(const PodState& other) const;
};

PodState state_of(const Object& pod, Moment& moment);

// The Pods of one owner. Adding and removing one takes logarithmic time.
struct PodGroup {
  // By creation time and name.
  using States = std::map<std::pair<int64_t, std::string>, PodState>;

  void add(const PodState& state);
  void remove(const PodState& state);  // one that was added

  int size = 0, live = 0, failed_recently = 0, ready_again = 0;
  int64_t last_creation = 0;  // of any Pod that was added
  States working, crashed;
  std::map<Reason, States> troubled;  // has no empty entries
};

}  // namespace kubus::diagnosis
