// Binds Pods to nodes: follows Pods and Nodes, has the engine decide, and sends its decisions. One
// of several schedulers leads; the others keep their caches current and wait. Loop thread only.
#pragma once

#include <memory>
#include <optional>

#include "bus/kit/client.h"
#include "bus/kit/election.h"
#include "bus/kit/informer.h"
#include "bus/kit/recorder.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/scheduler/binder.h"
#include "services/scheduler/engine.h"
#include "services/scheduler/evictor.h"
#include "services/scheduler/preparer.h"
#include "services/scheduler/reporter.h"

namespace kubus::scheduler {

struct SchedulerOptions {
  kit::ClientOptions client;
  // Of the holder of the lease kube-system/kube-scheduler. Unique among running schedulers; a
  // restarted leader with the same identity leads again at once.
  std::string identity;
  bus::Duration lease_ttl = std::chrono::seconds(15);
  bool expects_no_rival = false;  // see kit::ElectionOptions
};

class Scheduler {
 public:
  Scheduler(bus::Ports ports, SchedulerOptions options, Profile profile = default_profile());
  Scheduler(const Scheduler&) = delete;

  bool leads() const { return fence_.has_value(); }
  const Engine& engine() const { return engine_; }

 private:
  void follow(const schema::KindInfo& kind);
  void on_pod(const kit::Informer::Change& change);
  void on_namespace(const kit::Informer::Change& change);
  void on_node(const kit::Informer::Change& change);
  void on_elected(const kit::Fence& fence);
  void on_lost();
  void on_progress();
  void on_turn();
  void on_answer(const Decision& decision, Binder::Outcome outcome);
  void on_prepared(const Decision& decision, const kit::Fence& fence, const Status& status);
  void on_preempted(const Decision& decision, bool done, Revision written);
  void request_head();
  void on_head(uint64_t epoch, const Result<kit::Answer>& answer);
  bool may_decide() const;
  void act(std::vector<Decision> decisions);
  void arm();

  bus::Ports ports_;
  kit::Client client_;
  kit::Informer pods_, nodes_, namespaces_;
  std::vector<std::unique_ptr<kit::Informer>> others_;  // of Engine::followed_kinds()
  kit::Recorder recorder_;
  Engine engine_;
  Preparer preparer_;
  Binder binder_;
  Evictor evictor_;
  Reporter reporter_;
  std::optional<kit::Fence> fence_;
  // The revision that the Pod cache must reach before deciding: the previous leader may have bound
  // Pods whose events haven't arrived yet.
  std::optional<Revision> head_;
  bool requesting_head_ = false;
  std::unique_ptr<bus::Timer> turn_, head_timer_;
  bus::Instant turn_at_;
  Lifetime lifetime_;
  kit::Election election_;  // destroyed first
};

}  // namespace kubus::scheduler
