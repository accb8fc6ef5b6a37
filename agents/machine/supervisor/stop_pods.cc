#include "agents/machine/supervisor/stop_pods.h"

#include <chrono>
#include <cstdio>
#include <thread>
#include <utility>

#include "agents/machine/containerd/leftovers.h"
#include "agents/machine/state/config.h"
#include "agents/machine/supervisor/background.h"
#include "agents/machine/supervisor/supervisor.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

// For a kubelet that is starting or waits for the controllers' answer, and for hooks and sidecars
// that end after the grace period.
constexpr std::chrono::seconds kMargin{15};
constexpr std::chrono::milliseconds kPoll{50};

// A standby may lack the last writes of a Pod that has just ended.
bool has_work_before_stop(const Layout& layout) {
  if (!agents::shims_of(layout.containerd()).empty()) return true;
  if (lock_owner(layout.lock()) == 0 || !exists(layout.kubelet() + "/standbys")) return false;
  const auto config = read_config(layout);
  return config && config->runtime_endpoint.empty();  // the Pods of another runtime keep running
}

}  // namespace

Status move_pods(const Layout& layout, int64_t seconds, StopRequest* request) {
  if (Status s = request->send_move(seconds); !s) return s;
  auto began = std::chrono::steady_clock::now(), deadline = began + kMargin;
  auto limit = began + std::chrono::seconds(seconds);
  bool moves = false, late = false;
  for (auto now = began; now < deadline && lock_owner(layout.lock()) != 0;
       now = std::chrono::steady_clock::now()) {
    MoveProgress progress = request->progress();
    if (progress == MoveProgress::kEnded)
      return late ? Error(Code::kTimeout, "some Pods aren't ready elsewhere in time") : Status();
    if (progress == MoveProgress::kMoving && !std::exchange(moves, true)) {
      deadline = limit + kMargin;
      std::printf("waiting up to %ld s for Pods to get ready on other nodes\n", seconds);
      std::fflush(stdout);
    }
    late |= progress == MoveProgress::kMoving && now >= limit;
    std::this_thread::sleep_for(kPoll);
  }
  if (lock_owner(layout.lock()) == 0) return {};  // another `down` came first
  return Error(Code::kTimeout, "the kubelet doesn't answer, so no Pods move");
}

Status stop_pods(const Layout& layout, int64_t seconds, StopRequest* request) {
  if (!has_work_before_stop(layout)) return {};
  if (Status s = request->send(seconds); !s) return s;
  if (!has_work_before_stop(layout)) return {};  // another `down` came first
  if (lock_owner(layout.lock()) == 0) {
    if (Status s = start_supervisor(layout); !s) return s;
  }
  auto deadline = std::chrono::steady_clock::now() + kMargin;
  bool answered = false, awaits_standbys = false;
  while (std::chrono::steady_clock::now() < deadline && lock_owner(layout.lock()) != 0) {
    std::optional<int64_t> running = request->answer();
    if (running == 0) return {};
    if (running && !std::exchange(answered, true)) {
      deadline = std::chrono::steady_clock::now() + std::chrono::seconds(seconds) + kMargin;
      if (*running > 0)
        std::printf("waiting up to %ld s for %ld Pod%s to end; --force kills them\n", seconds,
                    *running, *running == 1 ? "" : "s");
    }
    if (running == kAwaitsStandbys && !std::exchange(awaits_standbys, true))
      std::printf("waiting for the standbys to get the last writes\n");
    std::fflush(stdout);
    std::this_thread::sleep_for(kPoll);
  }
  return Error(Code::kTimeout,
               answered ? "some Pods haven't ended in time" : "the kubelet doesn't answer");
}

}  // namespace kubus::machine
