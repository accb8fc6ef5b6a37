// One fault at a time, and what it may cost the applications with leases.
#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "services/common/kinds/storage/standbys.h"
#include "tests/sim/faults/outages.h"
#include "tests/sim/workload/moves.h"

namespace kubus::sim {
namespace {

using std::chrono::seconds;

constexpr seconds kMaxFailover{30}, kMaxPause{5}, kMaxArming{120};
// The fault outlasts a failover, and the time after it shows a late one.
constexpr seconds kFaultLasts{32}, kEpisodeLasts{38};

enum class Victim : uint8_t { kSource, kStandby, kNone };

struct Plot {
  Outage outage;
  Victim victim;
  bool is_death = false;  // the applications on the victim must fail over
};

constexpr std::array<Plot, 10> kPlots{{{Outage::kPowerCut, Victim::kSource, true},
                                       {Outage::kUnplugged, Victim::kSource, true},
                                       {Outage::kPoolFails, Victim::kSource, true},
                                       {Outage::kPowerCut, Victim::kStandby, true},
                                       {Outage::kUnplugged, Victim::kStandby, true},
                                       {Outage::kCutFromPeer, Victim::kStandby},
                                       {Outage::kKubeletStopped, Victim::kSource},
                                       {Outage::kKubeletStopped, Victim::kStandby},
                                       {Outage::kMajorityLost, Victim::kNone},
                                       {Outage::kBusLost, Victim::kNone}}};

class Episode : public User {
 public:
  Episode(Stage& stage, const Step& step) : User(stage, "user-episode", step) {
    // No clock that jumps back may precede the namespace; see Failovers in the README.
    stage.cluster.world.jump_wall_clock(std::chrono::hours(12));
    start();
  }
  bool delays_faults() const override { return !stopped_; }

 private:
  enum class Phase : uint8_t { kArming, kWaiting, kFault };

  struct Application {
    std::string name;
    Machine *source, *standby;
    bool must_fail_over = false;
    std::string container = {};  // its machine and id
    bus::Instant served_at = {};
    bus::Duration longest_pause = {};
  };

  void act() override {
    const bus::Duration time = ports_.clock.now() - began_;
    if (phase_ == Phase::kArming && are_armed()) return choose();
    if (phase_ == Phase::kArming && time > kMaxArming) wrong("the claims don't get Armed");
    if (phase_ != Phase::kFault) return;
    for (Application& app : applications_)
      app.must_fail_over ? watch_failover(app) : watch_pause(app);
    if (time > kEpisodeLasts) finish();
  }

  bool are_armed() const {
    const std::vector<Object> all = stage_.chronicle.all("volumestandbys");
    return all.size() == 2 && std::ranges::all_of(all, [](const Object& one) {
             return standbys::Standby(one).state.automatic.state == standbys::Automatic::kArmed;
           });
  }

  void choose() {
    if (ports_.random.below(static_cast<uint64_t>(step_.number("one-in", 1))) != 0) return stop();
    for (const Object& object : stage_.chronicle.all("volumestandbys")) {
      const standbys::Standby standby(object);
      applications_.push_back({std::string(object.name()), &stage_.cluster.machine(standby.source),
                               &stage_.cluster.machine(standby.target)});
    }
    plot_ = kPlots.at(ports_.random.below(kPlots.size()));
    const Application& aim = applications_[ports_.random.below(applications_.size())];
    Machine* victim = plot_.victim == Victim::kStandby ? aim.standby : aim.source;
    const Machine* peer = victim == aim.source ? aim.standby : aim.source;
    // Slow rounds suspend the automatic failover, so only the others get an import.
    const bool imports = ports_.random.below(2) == 0;
    for (Application& app : applications_) {
      app.must_fail_over = plot_.is_death && app.source == victim;
      if (imports && !app.must_fail_over)
        outages_.begin(Outage::kImport, *app.source, *app.standby, kFaultLasts);
    }
    phase_ = Phase::kWaiting;
    delays_.add(standbys::kLeasedRoundSeconds * 1000, [=, this] { strike(*victim, *peer); });
  }

  void strike(Machine& victim, const Machine& peer) {
    phase_ = Phase::kFault;
    began_ = ports_.clock.now();
    for (Application& app : applications_) {
      app.container = server_on(*app.source, app);
      app.served_at = began_;
    }
    outages_.begin(plot_.outage, victim, peer, kFaultLasts);
  }

  // Returns the id of the container that serves there; "" if none does.
  static std::string server_on(const Machine& machine, const Application& app) {
    for (const auto& [id, container] : machine.runtime->containers()) {
      if (container.name.starts_with(app.name) && machine.serves(container)) return id;
    }
    return "";
  }

  void watch_failover(Application& app) {
    const bus::Duration time = ports_.clock.now() - began_;
    if (app.longest_pause > bus::Duration()) return;
    if (time > kMaxFailover) return wrong(app.name + " isn't failed over in time");
    if (!server_on(*app.standby, app).empty()) app.longest_pause = time;
  }

  void watch_pause(Application& app) {
    const std::string server = server_on(*app.source, app);
    if (!server.empty() && server != app.container) return wrong(app.name + " has restarted");
    if (!server.empty()) app.served_at = ports_.clock.now();
    app.longest_pause = std::max(app.longest_pause, ports_.clock.now() - app.served_at);
    if (app.longest_pause > kMaxPause) wrong(app.name + " pauses too long");
  }

  void finish() {
    constexpr seconds kStep{5};
    for (const Application& app : applications_) {
      const bus::Duration pause = app.longest_pause;
      if (app.must_fail_over) {
        stage_.story.count(
            fmt::format("episode: failover within {} s", (pause / kStep + 1) * kStep.count()));
      } else {
        stage_.story.count(pause > bus::Duration() ? "episode: a pause" : "episode: no pause");
      }
    }
    const auto failovers = std::ranges::count(applications_, true, &Application::must_fail_over);
    if (std::ssize(stage_.chronicle.all("volumemoves")) != failovers) wrong("a needless failover");
    stop();
  }

  void wrong(const std::string& what) {
    stage_.story.wrong("episode", phase_ == Phase::kFault
                                      ? fmt::format("{}: {}", name_of(plot_.outage), what)
                                      : what);
    stop();
  }

  Outages outages_{stage_.cluster, stage_.story};
  Delays delays_{ports_};
  Phase phase_ = Phase::kArming;
  bus::Instant began_ = ports_.clock.now();
  Plot plot_{};
  std::vector<Application> applications_;
};

}  // namespace

std::unique_ptr<User> make_episode(Stage& stage, const Step& step) {
  return std::make_unique<Episode>(stage, step);
}

}  // namespace kubus::sim
