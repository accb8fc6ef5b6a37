#include "tests/sim/checkers/standby_rules.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>

#include "agents/kubelet/storage/moves/marks.h"
#include "schemas/bus/event_generated.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/common/kinds/storage/standbys.h"
#include "services/common/kinds/storage/storage.h"
#include "services/store/store.h"
#include "tests/sim/cluster/volumes.h"

namespace kubus::sim {
namespace {

using NodesOfVolumes = std::map<std::string, std::string>;

std::string live_folder(const Machine& machine) {
  return machine.directory + "/pool/volumes/";
}

std::string snapshot_folder(const Machine& machine, const std::string& id) {
  return machine.directory + "/pool/snapshots/" + id + "/";
}

// Returns one text if all volumes in the folder are from one instant.
std::set<std::string> rows_of_all(const std::string& folder, const NodesOfVolumes& volumes) {
  std::set<std::string> out;
  for (const auto& [volume, node] : volumes) out.insert(rows_in(folder + volume));
  return out;
}

std::set<std::string> names_in_folder(const std::string& folder) {
  std::set<std::string> out;
  std::error_code missing;
  for (const auto& entry : std::filesystem::directory_iterator(folder, missing))
    out.insert(entry.path().filename());
  return out;
}

}  // namespace

StandbyRules::StandbyRules(Cluster& cluster, Chronicle& chronicle, Story& story)
    : cluster_(cluster),
      chronicle_(chronicle),
      story_(story),
      ports_(cluster.outside("applications").ports()),
      revision_(chronicle.position().value()) {
  cluster_.on_containers = [this] { write(); };
  chronicle.listen([this](const kit::EventView& event, const Object&) {
    catch_up();
    if (event->revision() > revision_) on_event(event);
  });
}

StandbyRules::~StandbyRules() {
  cluster_.on_containers = nullptr;
}

// "orders-log" belongs to "orders".
StandbyRules::Application& StandbyRules::application_of(std::string_view claim) {
  return applications_[std::string(claim.substr(0, claim.find('-')))];
}

Machine& StandbyRules::machine_named(std::string_view name) const {
  return **std::ranges::find(cluster_.machines(), name, &Machine::name);
}

// ---- the store ----

// The chronicle can learn of a switch later than the kubelets do.
void StandbyRules::catch_up() {
  store::Store* store = cluster_.store();
  if (store == nullptr || store->state().committed().revision().value() <= revision_) return;
  while (revision_ < store->state().committed().revision().value()) {
    const Payload event = store->state().committed().event(Revision(revision_ + 1));
    on_event(kit::EventView::from(event, schema::builtin_registry()).value());
  }
  for (auto& [name, app] : applications_) {
    for (const auto& [volume, node] : app.nodes) {
      if (node != app.valid->name)
        story_.wrong("valid copy", fmt::format("{} is on \"{}\" without a switch", name, node));
    }
    check_valid_copy(name, app);
  }
}

void StandbyRules::on_event(const kit::EventView& event) {
  revision_ = event->revision();
  const std::string_view resource = event.builtin_resource();
  if (resource.find("volume") == resource.npos) return;
  const Object object = event.object().value();
  if (resource == "volumereverts") on_revert(object);
  if (resource == "volumestandbys" && standbys::Standby(object).state.differed_time != 0)
    story_.wrong("standbys", object.key().str() + " has differed from its source");
  if (resource == "volumestandbys" &&
      standbys::Standby(object).state.phase == standbys::Phase::kAhead)
    story_.wrong("standbys", object.key().str() + " is Ahead, but no disk has gone back in time");
  if (resource == "volumemoves") {
    const moves::Move move(object);
    if (move.phase == moves::kSucceeded && handled_.emplace(object.uid()).second) on_switch(move);
  }
  if (resource == "persistentvolumes" && !object.annotation(moves::kOldFilesOf)) {
    const std::string claim = storage::claim_key_of(object);
    const std::string node(object.label(storage::kHostname).value());
    Application& app = application_of(claim.substr(claim.find('/') + 1));
    app.nodes[std::string(object.name())] = event->type() == wire::EventType::Deleted ? "" : node;
    if (app.valid == nullptr) app.valid = &machine_named(node);
  }
}

void StandbyRules::on_revert(const Object& object) {
  const snapshots::Revert revert(object);
  if (revert.phase != snapshots::RevertPhase::kReverting || !handled_.emplace(object.uid()).second)
    return;
  const snapshots::Volume& first = revert.volumes.front();
  application_of(first.claim).reverts_to =
      rows_in(snapshot_folder(machine_named(revert.node), revert.snapshot_id) + first.name);
}

void StandbyRules::on_switch(const moves::Move& move) {
  const std::string& claim = move.volumes.front().claim;
  Application& app = application_of(claim);
  if (move.source != app.valid->name)
    story_.wrong("valid copy", claim + " is switched from the old files on " + move.source);
  app.valid = &machine_named(move.target);
  const std::set<std::string> found = rows_of_all(live_folder(*app.valid), app.nodes);
  const std::string what = fmt::format("{} is switched to {} on {}", claim, found, move.target);
  story_.log("standbys", what);
  if (found.size() != 1) return story_.wrong("one instant", what);
  const std::string& rows = *found.begin();
  if (std::ranges::count(app.versions, rows, &Version::rows) == 0)
    return story_.wrong("incomplete copy", what);
  if (move.failover) {
    check_failover(app, move, rows);
  } else if (rows != app.versions.back().rows) {
    story_.wrong("lost writes", what + " as planned, after " + app.versions.back().rows);
  }
  app.versions.push_back({rows, ports_.clock.wall_seconds()});
  app.reverts_to.reset();
  for (OldFiles& old : app.old_files) {
    if (old.machine == app.valid) old.power_offs = -1;
  }
}

void StandbyRules::check_failover(Application& app, const moves::Move& move,
                                  const std::string& rows) {
  const Machine& source = machine_named(move.source);
  app.old_files.push_back({&source, source.powered ? source.power_offs : -1, ""});
  const auto first_lost =
      std::ranges::find(app.versions.rbegin(), app.versions.rend(), rows, &Version::rows).base();
  if (first_lost == app.versions.end()) return;
  story_.count("failovers that lost writes");
  app.old_files.back().lost_rows = app.versions.back().rows;
  const int64_t announced = std::max(move.failover->not_before, move.copy.time);
  if (first_lost->time < announced) {
    story_.wrong("lost writes", fmt::format("{} is lost, but {} s older than announced",
                                            first_lost->rows, announced - first_lost->time));
  }
}

// ---- the files ----

void StandbyRules::check_valid_copy(const std::string& name, Application& app) {
  std::set<std::string> found = rows_of_all(live_folder(*app.valid), app.nodes);
  if (app.reverts_to && found.erase(*app.reverts_to) > 0 && found.empty()) {
    app.versions.push_back({*std::exchange(app.reverts_to, {}), ports_.clock.wall_seconds()});
    return story_.count("reverts");
  }
  if (found == std::set{app.versions.back().rows}) return;
  story_.wrong("valid copy", fmt::format("{} has {} on {}, but {} was acknowledged", name, found,
                                         app.valid->name, app.versions.back().rows));
}

void StandbyRules::write() {
  catch_up();
  for (const auto& machine : cluster_.machines()) {
    for (; machine->pool.losses > 0; --machine->pool.losses) story_.count("unsynced changes lost");
    for (const auto& [id, container] : machine->runtime->containers()) {
      if (container.state == kubelet::ContainerState::kRunning &&
          !machine->pool.frozen.contains(id))
        run_container(*machine, id, container.name);
    }
  }
}

// A container has the name of one of its claims.
void StandbyRules::run_container(Machine& machine, const std::string& id, const std::string& name) {
  constexpr uint64_t kWritesBetweenPauses = 80, kLongestPauseSeconds = 30;
  Application& app = application_of(name);
  const int64_t now = ports_.clock.wall_seconds();
  const std::string rows = fmt::format("write {}", ++writes_);
  if (const auto found = rows_of_all(live_folder(machine), app.nodes); found.size() != 1)
    story_.wrong("one instant", fmt::format("{} finds {} on {}", name, found, machine.name));
  if (&machine == app.valid) {
    check_valid_copy(name, app);
    if (now < app.idle_until) return;
    if (ports_.random.below(kWritesBetweenPauses) == 0)
      app.idle_until = now + static_cast<int64_t>(ports_.random.below(kLongestPauseSeconds));
    app.versions.push_back({rows, now});
    story_.count("writes to volumes");
  } else {
    const auto old = std::ranges::find_if(app.old_files, [&](const OldFiles& one) {
      return one.machine == &machine && one.power_offs == machine.power_offs;
    });
    if (old == app.old_files.end())
      return story_.wrong("old files", name + " starts on " + machine.name + " after a switch");
    old->lost_rows = rows;
    machine.superseded.insert(id);
    story_.count("writes to old files");
  }
  for (const auto& [volume, node] : app.nodes)
    machine.pool.commit(live_folder(machine) + volume, rows);
}

// ---- the end ----

bool StandbyRules::is_set_aside(const Application& app, const OldFiles& old) const {
  return std::ranges::any_of(chronicle_.all("localsnapshots"), [&](const Object& object) {
    const snapshots::Snapshot snapshot(object);
    return snapshot.reason == snapshots::Reason::kSetAside &&
           snapshot.phase == snapshots::Phase::kReady && snapshot.node == old.machine->name &&
           rows_of_all(snapshot_folder(*old.machine, snapshot.id), app.nodes) ==
               std::set{old.lost_rows};
  });
}

std::string StandbyRules::leftover_on(const Machine& machine) const {
  for (const auto& [directory, mark] : machine.marks) {
    if (mark.find(kubelet::kOutdatedMark) == mark.npos) return "the mark " + mark;
  }
  for (const auto& [id, container] : machine.runtime->containers()) {
    if (container.state == kubelet::ContainerState::kRunning && machine.superseded.contains(id))
      return "the old container " + container.name;
  }
  for (const std::string& name : names_in_folder(live_folder(machine))) {
    const Object volume =
        chronicle_.find({&schema::builtin_kind("", "persistentvolumes"), "", name});
    if (!volume || volume.label(storage::kHostname) != machine.name) return "the files of " + name;
  }
  return "";
}

std::string StandbyRules::untidy() const {
  constexpr size_t kMaxRounds = 3;  // the newest, its parent, and one that was compared
  for (const auto& machine : cluster_.machines()) {
    if (std::string what = leftover_on(*machine); !what.empty())
      return machine->name + " still has " + what;
  }
  for (const auto& [name, app] : applications_) {
    for (const OldFiles& old : app.old_files) {
      if (!old.lost_rows.empty() && !is_set_aside(app, old))
        return fmt::format("{} hasn't set {} of {} aside", old.machine->name, old.lost_rows, name);
    }
    const Object object = chronicle_.find({&standbys::kind(), "default", name});
    if (!object || standbys::Standby(object).state.phase != standbys::Phase::kCurrent)
      return name + " has no Current standby";
    const Machine& target = machine_named(standbys::Standby(object).target);
    for (const auto& [volume, node] : app.nodes) {
      const std::string folder = kubelet::folder_of_rounds(target.directory, volume);
      const std::set<std::string> rounds = names_in_folder(folder);
      auto rows_of = [&](const std::string& round) { return rows_in(folder + round); };
      if (std::ranges::count(rounds, app.versions.back().rows, rows_of) == 0)
        return "the standby of " + name + " lacks the last write";
      if (rounds.size() > kMaxRounds) return "the standby of " + name + " keeps old rounds";
    }
  }
  return "";
}

}  // namespace kubus::sim
