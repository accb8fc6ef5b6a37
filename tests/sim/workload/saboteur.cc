// Causes the faults that leases must survive. Independent faults rarely meet in the few seconds
// that matter, so most are aimed at one pair, and some wait for a step of the protocol.
#include <array>
#include <boost/json/serialize.hpp>

#include "agents/kubelet/storage/standbys/leases/pair_call.h"
#include "services/common/kinds/storage/snapshots.h"
#include "tests/sim/faults/outages.h"
#include "tests/sim/workload/moves.h"
#include "tests/sim/workload/switcher.h"

namespace kubus::sim {
namespace {

// Each keeps a source from renewing its lease and from getting a waiver, with one of each list.
constexpr std::array kSilences{Outage::kPowerCut,      Outage::kUnplugged,     Outage::kUnplugged,
                               Outage::kKubeletPaused, Outage::kKubeletKilled, Outage::kPoolFails,
                               Outage::kFrozen};
constexpr std::array kBusCuts{Outage::kCutFromBus, Outage::kMuteOnBus, Outage::kDeafOnBus};

class Saboteur : public Switcher {
 public:
  Saboteur(Stage& stage, const Step& step) : Switcher(stage, step) {
    rarity_ = one_in(4) ? 2 : 20;
    stage.cluster.on_request = std::bind_front(&Saboteur::on_request, this);
    stage.chronicle.listen([this](const kit::EventView& event, const Object& before) {
      if (!stopped_ && before) on_change(event.object().value(), before);
    });
    delays_.add(standbys::kLeasedRoundSeconds * 1000, [this] { open(); });
  }
  ~Saboteur() override { stage_.cluster.on_request = nullptr; }

  void stop() override {
    stage_.cluster.on_request = nullptr;
    outages_.end_all();
    Switcher::stop();
  }

 private:
  struct Pair {
    standbys::Standby standby;
    Machine &source, &target;
    const std::string& claim() const { return standby.volumes.front().claim; }
  };

  template <class T>
  const T::value_type& any_of(const T& all) {
    return all[ports_.random.below(all.size())];
  }
  bus::Duration between(uint64_t min_ms, uint64_t max_ms) {
    return std::chrono::milliseconds(min_ms + ports_.random.below(max_ms - min_ms));
  }
  // Shorter than a lease, about as long, or long enough for a failover.
  bus::Duration any_length() {
    return one_in(3) ? between(0, 8000) : one_in(2) ? between(8000, 20'000) : long_enough();
  }
  bus::Duration long_enough() { return between(18'000, 35'000); }

  // Calls `f` with a pair that has a target, if there is one. `source` "": with any.
  void with_pair(const std::string& source, const std::function<void(const Pair&)>& f) {
    std::vector<standbys::Standby> all;
    for (const Object& object : stage_.chronicle.all("volumestandbys")) {
      standbys::Standby one(object);
      if (!one.target.empty() && (source.empty() || one.source == source)) all.push_back(one);
    }
    if (all.empty()) return;
    const standbys::Standby& one = any_of(all);
    f({one, stage_.cluster.machine(one.source), stage_.cluster.machine(one.target)});
  }

  // A lease survives a frozen machine or a wrong wall clock, but not both.
  void begin(Outage outage, Machine& machine, const Machine& peer, bus::Duration length) {
    if (outage == Outage::kFrozen && !freezes_) outage = Outage::kKubeletPaused;
    if (outage == Outage::kClockJump && freezes_) return;
    outages_.begin(outage, machine, peer, length);
  }

  // ---- at random times ----

  // The first fault comes early, so that the run has time for its consequences.
  void open() {
    with_pair("", [this](const Pair& pair) {
      if (one_in(6)) return void(delays_renewal_ = true);
      if (one_in(5)) return revert(pair);
      silence_source(pair);
    });
  }

  void act() override {
    with_pair("", [this](const Pair& pair) {
      if (one_in(5)) return administer(pair);
      const auto outage = static_cast<Outage>(ports_.random.below(kOutages));
      if (one_in(3)) return begin(outage, pair.target, pair.source, any_length());
      begin(outage, pair.source, pair.target, any_length());
    });
  }

  void silence_source(const Pair& pair) {
    if (one_in(3)) {
      begin(any_of(kBusCuts), pair.source, pair.target, long_enough());
      if (one_in(3)) return begin(Outage::kMuteToPeer, pair.target, pair.source, long_enough());
      begin(one_in(2) ? Outage::kCutFromPeer : Outage::kMuteToPeer, pair.source, pair.target,
            long_enough());
    } else {
      begin(any_of(kSilences), pair.source, pair.target, long_enough());
    }
    if (one_in(4)) delays_.add(12'000, [=, this] { hurry(pair); });
    // The source's Pods may have to start while nobody renews their lease.
    if (one_in(5)) delays_.add(15'000, [=, this] { restart_pods(pair.source); });
  }

  // A person doesn't wait for the lease's end, of which a standby that restarts has no record.
  void hurry(const Pair& pair) {
    if (one_in(2)) begin(Outage::kKubeletKilled, pair.target, pair.source, between(0, 1000));
    fail_over(pair.claim(), pair.standby, !one_in(3));
  }

  void restart_pods(Machine& machine) {
    stage_.story.log("faults", "the sandboxes on " + machine.name + " break");
    stage_.story.count("broken sandboxes");
    machine.runtime->break_sandbox();
  }

  // A snapshot may have to be taken first.
  void revert(const Pair& pair) {
    snapshot_or_revert(pair.claim(), pair.standby);
    if (stage_.chronicle.all("localsnapshots").empty())
      delays_.add(4000, [=, this] { snapshot_or_revert(pair.claim(), pair.standby); });
  }

  void administer(const Pair& pair) {
    switch (ports_.random.below(5)) {
      case 0:
        return fail_over(pair.claim(), pair.standby, one_in(2));
      case 1:
        return order("volumemoves", moves::new_move(pair.claim(), {pair.standby.target}));
      case 2:
        return revert(pair);
      case 3:
        return restart_pods(pair.source);
      default:
        return make_manual(pair.claim());
    }
  }

  void make_manual(const std::string& claim) {
    stage_.story.count("claims made manual for a while");
    ++owed_;
    annotate(claim, "true", [this, claim] {
      lasting_.add(15'000,
                   [this, claim] { annotate(claim, standbys::kAutomatic, [this] { --owed_; }); });
    });
  }

  void annotate(const std::string& claim, std::string_view value,
                const std::function<void()>& done) {
    boost::json::object change;
    change["metadata"].emplace_object()["annotations"].emplace_object()[standbys::kWanted] = value;
    patch(key("", "persistentvolumeclaims", "default", claim), boost::json::serialize(change), {},
          [=, this](const Result<Object>& written) {
            if (written) return done();
            lasting_.add(1000, [=, this] { annotate(claim, value, done); });
          });
  }

  // ---- at steps of the protocol ----

  // The renewal arrives after the waiver that the following slow round causes.
  bus::Duration on_request(Machine& asker, const std::string& subject) {
    const auto call = kubelet::PairCall::of_text(subject);
    if (!call || call->kind != kubelet::PairCall::Kind::kRenew ||
        !std::exchange(delays_renewal_, false))
      return {};
    stage_.story.count("delayed renewals");
    const bus::Duration delay = between(3000, 10'000);
    with_pair(asker.name, [&](const Pair& pair) {
      begin(Outage::kImport, pair.source, pair.target, delay);
      delays_.add_exactly(
          delay, [=, this] { begin(Outage::kUnplugged, pair.source, pair.target, long_enough()); });
    });
    return delay;
  }

  void on_change(const Object& now, const Object& before) {
    if (now.kind() == standbys::kind())
      on_standby(standbys::Standby(now), standbys::Standby(before));
    if (now.kind().resource == "volumereverts")
      on_revert(snapshots::Revert(now), snapshots::Revert(before));
  }

  // The source returns while the failover is decided.
  void on_standby(const standbys::Standby& now, const standbys::Standby& before) {
    const standbys::Automatic state = now.state.automatic.state;
    if (now.state.automatic != before.state.automatic)
      stage_.story.log(name_, now.volumes.front().claim + " is " + std::string(name_of(state)) +
                                  ": " + now.state.automatic.message);
    if (before.state.failover.empty() && !now.state.failover.empty() && one_in(3))
      delay_switch(now);
    if (state == before.state.automatic.state) return;
    if (state != standbys::Automatic::kOff)
      stage_.story.count("status " + std::string(name_of(state)));
    if (state == standbys::Automatic::kDue && one_in(6)) bring_back(now.source, 1000);
  }

  // The source returns between the promotion and the switch, and has time to request a waiver.
  void delay_switch(const standbys::Standby& standby) {
    begin(Outage::kControllersPaused, stage_.cluster.machine(standby.target),
          stage_.cluster.machine(standby.source), between(2000, 6000));
    bring_back(standby.source, 2000);
  }

  void bring_back(const std::string& node, uint64_t max_ms) {
    stage_.story.count("sources that return in a failover");
    delays_.add(max_ms, [this, node] { outages_.end_on(stage_.cluster.machine(node)); });
  }

  // The standby doesn't get the reverted files in time, or the source dies after its report.
  void on_revert(const snapshots::Revert& now, const snapshots::Revert& before) {
    if (now.phase == before.phase) return;
    with_pair(now.node, [&](const Pair& pair) {
      if (now.phase == snapshots::RevertPhase::kStopped && one_in(2))
        begin(one_in(2) ? Outage::kImport : Outage::kCutFromPeer, pair.source, pair.target,
              any_length());
      if (now.phase == snapshots::RevertPhase::kSucceeded && !one_in(3)) silence_source(pair);
    });
  }

  std::string unfinished() const override {
    for (const Object& object : stage_.chronicle.all("volumestandbys")) {
      const standbys::AutomaticState automatic = standbys::Standby(object).state.automatic;
      if (automatic.state != standbys::Automatic::kArmed)
        return object.key().str() + " isn't Armed: " + automatic.message;
    }
    return Switcher::unfinished();
  }

  Outages outages_{stage_.cluster, stage_.story};
  Delays lasting_{ports_};  // they go on after stop()
  bool freezes_ = one_in(2), delays_renewal_ = false;
};

}  // namespace

std::unique_ptr<User> make_saboteur(Stage& stage, const Step& step) {
  return std::make_unique<Saboteur>(stage, step);
}

}  // namespace kubus::sim
