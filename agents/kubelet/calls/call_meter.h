// Measures the calls of the node's Pods while the cluster's setting measureCalls is on, and names
// their destinations. No Pod waits for it. Loop thread only.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>

#include "agents/kubelet/calls/call_recorder.h"
#include "agents/kubelet/calls/peer_names.h"
#include "agents/kubelet/calls/tap.h"
#include "agents/kubelet/cri/runtime.h"
#include "bus/kit/informer.h"

namespace kubus::kubelet {

// The functions of tap.h.
struct TapEdge {
  std::function<Result<std::unique_ptr<Tap>>()> open;
  std::function<Status()> remove;
};

class CallMeter {
 public:
  struct Options {
    TapEdge edge;
    std::string node, state_dir;
    uint64_t keep_bytes = 0;
    std::function<void(const std::string&)> report;  // gets the value of kept::kCallsAnnotation
  };
  CallMeter(bus::Ports ports, kit::Client& client, Options options);

  // Sets the present sandbox of a Pod; null: it has none.
  void observe(const Object& pod, const SandboxStatus* sandbox);
  // The Pod has ended. Its last calls still count.
  void release(const std::string& uid);

 private:
  struct Caller {
    Object pod;  // as it was first seen
    std::string sandbox = {};
    std::vector<std::string> addresses = {};
    bool has_ended = false;
    bool has_failed = false;  // the Tap can't watch it
  };
  struct Namespace {
    PeerNames names;
    std::deque<kit::Informer> informers;
  };
  // Exists while the setting is on.
  struct Measuring {
    std::optional<CallRecorder> recorder;         // set once the Tap is open
    std::map<std::string, Namespace> namespaces;  // of the callers
    bool has_watched = false;
    std::unique_ptr<bus::Timer> timer;
    Lifetime lifetime;
  };
  using Job = std::function<Status(std::unique_ptr<Tap>&)>;

  void follow_settings();
  void on_settings();
  void start();
  void stop();
  bool is_open() const { return measuring_ && measuring_->recorder; }
  // Runs the job on a worker, and `then` unless the setting has been turned off since.
  void run(Job job, std::function<void(const Status&)> then);
  PeerNames& names_in(const std::string& ns);
  void watch(const std::string& uid, const Caller& caller);
  void arm(bus::Duration delay);
  void drain();
  void record(const TapRow& row, int64_t now);
  void on_minute(int64_t now);

  bus::Ports ports_;
  kit::Client& client_;
  Options options_;
  kit::Informer settings_;
  std::map<std::string, Caller> callers_;  // by uid
  // Only workers use the Tap.
  std::shared_ptr<std::unique_ptr<Tap>> tap_ = std::make_shared<std::unique_ptr<Tap>>();
  std::unique_ptr<Measuring> measuring_;
  std::unique_ptr<bus::Timer> retry_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
