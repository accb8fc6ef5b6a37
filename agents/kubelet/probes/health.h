// The health of one run of a container: derives from probe results whether it has started, is
// ready, or must be killed. Pure: the caller passes the time (nanoseconds of any one clock) and the
// results.
//
// A container is seldom ready at once, but often long before the next period. So until the first
// success, probes over the network are also tried early, after 100 ms, 200 ms and so on, and the
// first regular try is a second later. Failures of early tries don't count.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "agents/kubelet/probes/check.h"

namespace kubus::kubelet {

enum class ProbeKind : uint8_t { kStartup, kLiveness, kReadiness };
// "Liveness"
const char* name_of(ProbeKind kind);

class Health {
 public:
  // What was known about this run before this process started; it holds until a probe contradicts
  // it.
  struct Before {
    bool started = false, ready = false;
  };
  struct Kill {
    ProbeKind probe = ProbeKind::kLiveness;
    std::optional<int64_t> grace;
  };

  // `age`: how long it has been running.
  Health(Probes probes, int64_t now, int64_t age, Before before);

  bool started() const { return started_; }
  bool ready() const { return started_ && ready_; }
  const std::optional<Kill>& kill() const { return kill_; }

  // Returns the probes to start now, and the time of the next one; nullopt: none before a result
  // arrives.
  std::vector<ProbeKind> due(int64_t now) const;
  std::optional<int64_t> next_due() const;
  const Probe& probe(ProbeKind kind) const { return *of(kind).probe; }
  void begin(ProbeKind kind, int64_t now);
  // Whether the current or last try of that probe is an early one.
  bool is_early(ProbeKind kind) const { return of(kind).early; }
  // Takes the result of the current try. Returns true if started(), ready() or kill() have changed.
  bool answer(ProbeKind kind, bool good);
  // Ends the current try without a result.
  void discard(ProbeKind kind) { of(kind).under_way = false; }
  // The container is being stopped: startup and liveness probes end.
  void set_ending() { ending_ = true; }

 private:
  struct Track {
    std::unique_ptr<const Probe> probe;  // null: the container has none
    int64_t due = 0, regular = 0;        // the next try, and the next regular one
    int hurried = 0;                     // early tries so far
    bool early = false;
    bool under_way = false;
    bool last = false;  // the last result
    int streak = 0;     // of equal results
  };
  Track& of(ProbeKind kind) { return tracks_[static_cast<size_t>(kind)]; }
  const Track& of(ProbeKind kind) const { return tracks_[static_cast<size_t>(kind)]; }
  bool wanted(ProbeKind kind) const;
  bool hurries(ProbeKind kind) const;
  bool turn(ProbeKind kind, bool good);

  std::array<Track, 3> tracks_;
  bool started_ = false, ready_ = false, was_ready_ = false, ending_ = false;
  std::optional<Kill> kill_;
};

}  // namespace kubus::kubelet
