#include "tests/sim/workload/moves.h"

#include <algorithm>
#include <boost/json/array.hpp>

#include "schemas/bus/event_generated.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/lookup.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/standbys.h"
#include "services/common/kinds/storage/storage.h"
#include "tests/sim/checkers/standby_rules.h"
#include "tests/sim/checkers/volume_rules.h"

namespace kubus::sim {
namespace {

namespace json = boost::json;

// The runtime records mounts by the container's name, so each set of claims has its own.
void mount_claims(json::value& pod, const std::vector<std::string>& claims) {
  json::array volumes, mounts;
  for (const std::string& claim : claims) {
    volumes.push_back({{"name", claim}, {"persistentVolumeClaim", {{"claimName", claim}}}});
    mounts.push_back({{"name", claim}, {"mountPath", std::string(kClaimsPath) + claim}});
  }
  pod.at("spec").as_object()["volumes"] = std::move(volumes);
  json::object& container = pod.at("spec").at("containers").at(0).as_object();
  container["name"] = claims.back();
  container["volumeMounts"] = std::move(mounts);
  container.erase("readinessProbe");
}

template <class Rules>
class Databases : public User {
 public:
  Databases(Stage& stage, const Step& step)
      : User(stage, "user-databases", step), rules_(stage.cluster, stage.chronicle, stage.story) {
    deploy("statefulsets", stateful_set("orders", "web:1", step), {"orders", "orders-log"});
    deploy("deployments", deployment("photos", "web:1", step), {"photos"});
    start();
  }
  void stop() override {}  // the writes go on until the last move has ended
  void check_end() override {
    User::stop();
    for (int s = 0; s < 120 && !rules_.untidy().empty(); ++s)
      stage_.cluster.world.run_for(std::chrono::seconds(1));
    if (std::string why = rules_.untidy(); !why.empty()) stage_.story.wrong("volumes", why);
    rules_.write();
  }

 private:
  void act() override { rules_.write(); }

  void deploy(const char* resource, json::value workload, const std::vector<std::string>& claims) {
    auto check = [this](const Result<Object>& made) {
      if (!made) stage_.story.wrong("volumes", made.error().message);
    };
    json::object spec{{"accessModes", json::array{"ReadWriteOnce"}},
                      {"resources", {{"requests", {{"storage", "1Gi"}}}}}};
    const bool has_standby = stage_.cluster.spec().pools;
    if (has_standby) spec["storageClassName"] = storage::kSnapshotClass;
    for (const std::string& claim : claims) {
      json::object meta{{"name", claim}};
      if (has_standby && claim == claims.front())
        meta["annotations"].emplace_object()[standbys::kWanted] =
            stage_.cluster.spec().leases ? standbys::kAutomatic : "true";
      create("", "persistentvolumeclaims", "default", {{"metadata", meta}, {"spec", spec}}, check);
    }
    mount_claims(workload.at("spec").at("template"), claims);
    create("apps", resource, "default", workload, check);
  }

  Rules rules_;
};

class MoveUser : public User {
 public:
  MoveUser(Stage& stage, const Step& step) : User(stage, "user-moves", step) {
    stage.chronicle.listen([this](const kit::EventView& event, const Object& before) {
      if (before && &before.kind() == &moves::kind()) on_move(event, moves::Move(before));
    });
    ++owed_;  // the last move
    start();
  }
  void stop() override {
    User::stop();
    finish(0);
  }

 private:
  bool one_in(uint64_t n) { return ports_.random.below(n) == 0; }
  void within(uint64_t max_ms, std::function<void()> f) {
    timers_.push_back(
        ports_.clock.after(std::chrono::milliseconds(ports_.random.below(max_ms)), std::move(f)));
  }
  // `claim` "": of any claim.
  Object unfinished_move(std::string_view claim) const {
    for (const Object& object : stage_.chronicle.all("volumemoves")) {
      moves::Move move(object);
      if (!move.has_ended() && (claim.empty() || move.has_claim(claim))) return object;
    }
    return {};
  }

  void act() override {
    std::string claim = one_in(2) ? "photos" : one_in(2) ? "orders" : "orders-log";
    if (!unfinished_move(claim) || one_in(6)) order("move-" + std::to_string(++count_), claim);
  }

  void order(const std::string& name, const std::string& claim) {
    Object bound = stage_.chronicle.find(key("", "persistentvolumeclaims", "default", claim));
    Object volume =
        stage_.chronicle.find(key("", "persistentvolumes", "", storage::volume_of(bound)));
    if (!volume) return;  // the observer is in the middle of a switch
    std::vector<std::string> others;
    for (const auto& machine : stage_.cluster.machines()) {
      if (volume.label(storage::kHostname) != machine->name) others.push_back(machine->name);
    }
    json::object move = moves::new_move(claim, {others[ports_.random.below(others.size())]});
    move["metadata"].emplace_object()["name"] = name;
    json::object& spec = move["spec"].as_object();
    spec["force"] = true;  // for the visitors
    if (!stopped_ && one_in(4)) spec["maxPauseSeconds"] = 1 + ports_.random.below(10);
    create("kubus.io", "volumemoves", "default", move);
  }

  void on_move(const kit::EventView& event, const moves::Move& before) {
    if (event->type() == wire::EventType::Deleted)
      return stage_.story.count("moves deleted in " + before.phase);
    moves::Move move(*event.object());
    if (move.message != before.message) stage_.story.log(name_, move.message);
    if (move.phase == before.phase) return;
    if (before.has_ended()) stage_.story.wrong("moves", name_of(event.event()) + " begins again");
    if (move.phase == moves::kSucceeded) stage_.story.count("moves finished");
    if (move.phase == moves::kFailed) stage_.story.count("moves failed " + move.reason);
    if (move.phase == moves::kCopying && move.attempt > 1) stage_.story.count("moves retried");
    if (stopped_) return;
    if (one_in(10)) within(3000, [this, k = key_of(event.event())] { remove(k); });
    if (!move.is_active()) return;
    if (one_in(5)) within(5000, [this, move] { visit(move); });
    if (move.has_claim("photos") && one_in(3)) within(1000, [this] { delete_pods_by_force(); });
  }

  // A Pod that names its node passes by the scheduler, so only the kubelet can keep it out.
  void visit(const moves::Move& move) {
    if (stopped_) return;
    std::string name = "visitor-" + std::to_string(++count_);
    json::value pod = pod_template("visitor", "web:1", "1m");
    mount_claims(pod, {move.has_claim("photos") ? "photos" : "orders"});
    pod.at("metadata").as_object()["name"] = name;
    pod.at("spec").as_object()["nodeName"] = one_in(3) ? move.target : move.source;
    ++owed_;
    create("", "pods", "default", pod, [this, name](const Result<Object>& made) {
      if (made) stage_.story.count("visitors of moves");
      within(15'000, [this, name] { leave(name); });
    });
  }
  void leave(const std::string& name) {
    remove(key("", "pods", "default", name), [this, name](const Status& s) {
      s || s.error().code == Code::kNotFound ? void(--owed_) : leave(name);
    });
  }

  // Their containers go on for a while without an object.
  void delete_pods_by_force() {
    for (const Object& pod : stage_.chronicle.all("pods")) {
      if (pod.label("app") == "photos") client_.remove(pod.key(), 0, {}, [](const Status&) {});
    }
  }

  bool has_recovered() const {
    auto works = [](const Object& object) {
      const auto* node = object.as<core::v1::Node>();
      return status_of_condition(node->status(), "Ready") == "True" &&
             status_of_condition(node->status(), "MachineUnreachable") != "True" &&
             flatbuffers::VectorLength(node->spec()->taints()) == 0;
    };
    return under_way_ == 0 && owed_ == 1 && !unfinished_move("") &&
           std::ranges::all_of(stage_.chronicle.all("nodes"), works);
  }

  // Runs each second after the faults. All have connected again after `kReconnected` of them.
  void finish(int seconds) {
    constexpr int kReconnected = 5, kAllEnded = 150;
    Object last = stage_.chronicle.find({&moves::kind(), "default", "last"});
    if (last && moves::Move(last).has_ended()) {
      if (moves::Move move(last); move.phase != moves::kSucceeded)
        stage_.story.wrong("moves", "a move fails without a fault: " + move.message);
      --owed_;
      return;
    }
    if (Object open = unfinished_move(""); open && seconds > kAllEnded)
      stage_.story.wrong("moves", open.key().str() + " doesn't end: " + moves::Move(open).message);
    if (!last && seconds >= kReconnected && has_recovered())
      order("last", one_in(2) ? "photos" : "orders");
    timers_.push_back(
        ports_.clock.after(std::chrono::seconds(1), [this, seconds] { finish(seconds + 1); }));
  }

  int count_ = 0;
  std::vector<std::unique_ptr<bus::Timer>> timers_;
};

}  // namespace

std::unique_ptr<User> make_databases(Stage& stage, const Step& step) {
  return std::make_unique<Databases<VolumeRules>>(stage, step);
}

std::unique_ptr<User> make_databases_with_standbys(Stage& stage, const Step& step) {
  return std::make_unique<Databases<StandbyRules>>(stage, step);
}

std::unique_ptr<User> make_mover(Stage& stage, const Step& step) {
  return std::make_unique<MoveUser>(stage, step);
}

}  // namespace kubus::sim
