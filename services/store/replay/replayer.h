// Serves the history as if it were the present, from a restored state and with the store's own
// readers. Events are published again, byte for byte and in the same order, under the name of a
// replay. Nothing can be written. Loop thread only.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "bus/kit/past_clock.h"
#include "services/history/records/file/file.h"
#include "services/history/replay/control.h"
#include "services/history/replay/player.h"
#include "services/store/allocator/allocator.h"
#include "services/store/auth/authorizer.h"
#include "services/store/auth/credentials.h"
#include "services/store/executor/executor.h"
#include "services/store/intake/intake.h"
#include "services/store/replay/programs.h"
#include "services/store/state/state.h"

namespace kubus::store {

struct ReplayerOptions {
  std::string name;  // of the replay; its cluster is "replay.<name>"
  ClusterName home;  // the cluster of the administrator who controls it
  replay::PlayerOptions play;
  bool standing = false;  // readers are pinned to `play.to`; nothing is published
  bool waits = false;     // paused until an outside program follows
  // The rights of outside programs on a bus of the replay's own. Otherwise `home` has their Users.
  std::vector<std::string> may;
  archive::FileHeader file;           // says what the state lacks
  RecordedNodes* recorded = nullptr;  // needed if the file has attachments; must outlive the replay
  QueueLimits queues;
  ExecutorOptions executor;
};

class Replayer {
 public:
  using OnEnd = std::function<void(Status)>;

  // `state` must hold everything up to `play.to`, and nothing may write to it. kExpired,
  // kBadRequest: it lacks a part of that range.
  static Result<std::unique_ptr<Replayer>> open(bus::Ports ports, ReplayerOptions options,
                                                std::unique_ptr<State> state, OnEnd on_end);
  Replayer(const Replayer&) = delete;
  ~Replayer();

  replay::Player& player() { return *player_; }
  State& state() { return *state_; }
  // The replayed time, in Unix nanoseconds.
  int64_t now_ns() const;

 private:
  Replayer(bus::Ports ports, ReplayerOptions options, std::unique_ptr<State> state,
           std::unique_ptr<ClusterAllocator> allocator, OnEnd on_end);
  void serve();
  void on_request(const bus::Message& message);
  bool publish(const kit::EventView& event);
  void on_seek(Revision position);
  void on_end(Status status);
  void touch(const Published& change);
  void tell_heads();
  void on_heads_timeout();
  void move_clock_to(Revision position);
  void on_clock_timeout();

  kit::PastClock clock_;
  bus::Ports ports_;
  ReplayerOptions options_;
  bus::Subjects subjects_;
  OnEnd on_end_;
  std::unique_ptr<State> state_;
  Credentials credentials_{ports_.clock, {}, {}};
  Roles roles_;
  PresentRights rights_;
  std::unique_ptr<Authorizer> authorizer_;
  std::unique_ptr<ClusterAllocator> allocator_;
  Replier replier_;
  std::unique_ptr<Intake> intake_;
  std::unique_ptr<Executor> executor_;
  std::unique_ptr<replay::Source> source_;
  std::unique_ptr<replay::Player> player_;
  std::unique_ptr<replay::Control> control_;
  std::unique_ptr<FollowerWait> follower_wait_;
  std::unique_ptr<bus::Subscription> requests_;
  std::map<std::string, std::pair<Lane, Revision>> moved_;  // since the last heads
  std::unique_ptr<bus::Timer> heads_timer_, clock_timer_;
};

}  // namespace kubus::store
