#include "tests/sim/checkers/standby_rules.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>

#include "agents/kubelet/storage/moves/marks.h"
#include "agents/kubelet/storage/standbys/leases/pair_call.h"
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
  cluster_.check_servers = [this] {
    catch_up();
    check_servers();
  };
  cluster_.on_answer = std::bind_front(&StandbyRules::on_answer, this);
  chronicle.listen([this](const kit::EventView& event, const Object&) {
    catch_up();
    if (event->revision() > revision_) on_event(event);
  });
}

StandbyRules::~StandbyRules() {
  cluster_.on_containers = nullptr;
  cluster_.check_servers = [] {};
  cluster_.on_answer = nullptr;
}

// "orders-log" belongs to "orders".
StandbyRules::Application& StandbyRules::application_of(std::string_view claim) {
  return applications_[std::string(claim.substr(0, claim.find('-')))];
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
  if (resource == "volumestandbys") on_standby(object);
  if (resource == "volumemoves") {
    const moves::Move move(object);
    if (move.phase == moves::kSucceeded && handled_.emplace(object.uid()).second) on_switch(move);
  }
  if (resource == "persistentvolumes" && !object.annotation(moves::kOldFilesOf)) {
    const std::string claim = storage::claim_key_of(object);
    const std::string node(object.label(storage::kHostname).value());
    Application& app = application_of(claim.substr(claim.find('/') + 1));
    app.nodes[std::string(object.name())] = event->type() == wire::EventType::Deleted ? "" : node;
    if (app.valid == nullptr) app.valid = &cluster_.machine(node);
  }
}

void StandbyRules::on_standby(const Object& object) {
  const standbys::Standby standby(object);
  if (standby.state.differed_time != 0)
    story_.wrong("standbys", object.key().str() + " has differed from its source");
  if (standby.state.phase == standbys::Phase::kAhead)
    story_.wrong("standbys", object.key().str() + " is Ahead, but no disk has gone back in time");
  const std::string uid(object.uid());
  if (!standby.is_alone) alone_.erase(uid);
  if (standby.is_alone && alone_.insert(uid).second) story_.count("waivers by the store");
}

void StandbyRules::on_revert(const Object& object) {
  const snapshots::Revert revert(object);
  if (revert.phase == snapshots::RevertPhase::kSucceeded)
    note_revert(std::string(object.uid()), &succeeded_reverts_);
  if (revert.phase != snapshots::RevertPhase::kReverting || !handled_.emplace(object.uid()).second)
    return;
  const snapshots::Volume& first = revert.volumes.front();
  application_of(first.claim).reverts_to = {
      .rows =
          rows_in(snapshot_folder(cluster_.machine(revert.node), revert.snapshot_id) + first.name),
      .revert = std::string(object.uid())};
}

void StandbyRules::on_switch(const moves::Move& move) {
  const std::string& claim = move.volumes.front().claim;
  Application& app = application_of(claim);
  if (move.source != app.valid->name)
    story_.wrong("valid copy", claim + " is switched from the old files on " + move.source);
  app.valid = &cluster_.machine(move.target);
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
  app.versions.push_back({rows, app.valid->clock.wall_seconds()});
  app.reverts_to.reset();
  for (OldFiles& old : app.old_files) {
    if (old.machine == app.valid) old.power_offs = -1;
  }
  check_servers();
}

void StandbyRules::check_failover(Application& app, const moves::Move& move,
                                  const std::string& rows) {
  const Machine& source = cluster_.machine(move.source);
  const bool had_lease = leased_.contains(move.standby) && !alone_.contains(move.standby);
  app.old_files.push_back({&source, source.powered ? source.power_offs : -1, "",
                           !move.failover->is_automatic && !had_lease});
  if (had_lease && !move.failover->is_automatic) story_.count("people's failovers after a lease");
  const auto first_lost =
      std::ranges::find(app.versions.rbegin(), app.versions.rend(), rows, &Version::rows).base();
  if (move.failover->is_automatic) {
    if (app.reverts_to && app.reverts_to->rows != rows)
      note_revert(app.reverts_to->revert, &lost_reverts_);
    check_automatic_loss(move, {first_lost, app.versions.end()});
  }
  if (first_lost == app.versions.end()) return;
  story_.count("failovers that lost writes");
  app.old_files.back().lost_rows = app.versions.back().rows;
  const int64_t announced = std::max(move.failover->not_before, move.copy.time);
  if (first_lost->time < announced && cluster_.clock_jumps == 0) {
    story_.wrong("lost writes", fmt::format("{} is lost, but {} s older than announced",
                                            first_lost->rows, announced - first_lost->time));
  }
}

// ---- leases ----

void StandbyRules::on_answer(const std::string& subject, const kubelet::PeerAnswer& answer) {
  using Kind = kubelet::PairCall::Kind;
  const auto call = kubelet::PairCall::of_text(subject);
  if (!call || call->kind == Kind::kTicket) return;
  if (!kubelet::PairReply::of_text(answer.reply).is_granted)
    return story_.count(call->kind == Kind::kRenew ? "refused renewals" : "refused waivers");
  if (call->kind == Kind::kWaive) {
    if (leased_.erase(call->uid) > 0) story_.count("waivers by the standby");
    return;
  }
  leased_.insert(call->uid);
  story_.count("renewals");
}

// Old files serve nobody from the switch on, so it doesn't matter how soon the new Pods start.
void StandbyRules::check_servers() {
  for (const auto& machine : cluster_.machines()) {
    for (const auto& [id, container] : machine->runtime->containers()) {
      Application& app = application_of(container.name);
      if (machine.get() == app.valid || !machine->serves(container)) continue;
      if (const OldFiles* old = old_files_on(app, *machine); old != nullptr && old->may_serve)
        continue;
      story_.wrong("two copies", fmt::format("{} serves on {} after its switch to {}",
                                             container.name, machine->name, app.valid->name));
    }
  }
}

void StandbyRules::check_automatic_loss(const moves::Move& move, std::span<const Version> lost) {
  constexpr std::chrono::seconds kPromised{15};
  std::vector<bus::Instant> acknowledged;
  for (const Version& one : lost) {
    if (one.acknowledged) acknowledged.push_back(*one.acknowledged);
    if (!one.revert.empty()) note_revert(one.revert, &lost_reverts_);
  }
  if (acknowledged.empty()) return;
  const std::chrono::duration<double> time = acknowledged.back() - acknowledged.front();
  story_.count(time > kPromised * 2 / 3 ? "automatic losses over 10 s"
                                        : "automatic losses up to 10 s");
  if (time > kPromised) {
    story_.wrong("lost writes", fmt::format("an automatic failover of {} loses {:.3f} s",
                                            move.volumes.front().claim, time.count()));
  }
}

// The success can be reported before the failover or after it.
void StandbyRules::note_revert(const std::string& uid, std::set<std::string>* into) {
  if (into->insert(uid).second && into == &lost_reverts_) story_.count("unfinished reverts lost");
  if (succeeded_reverts_.contains(uid) && lost_reverts_.contains(uid))
    story_.wrong("lost writes", "an automatic failover takes back a revert that has succeeded");
}

// ---- the files ----

void StandbyRules::check_valid_copy(const std::string& name, Application& app) {
  std::set<std::string> found = rows_of_all(live_folder(*app.valid), app.nodes);
  if (app.reverts_to && found.erase(app.reverts_to->rows) > 0 && found.empty()) {
    app.reverts_to->time = app.valid->clock.wall_seconds();
    app.versions.push_back(*std::exchange(app.reverts_to, {}));
    return story_.count("reverts");
  }
  if (found == std::set{app.versions.back().rows}) return;
  story_.wrong("valid copy", fmt::format("{} has {} on {}, but {} was acknowledged", name, found,
                                         app.valid->name, app.versions.back().rows));
}

void StandbyRules::write() {
  catch_up();
  check_servers();
  for (const auto& machine : cluster_.machines()) {
    for (; machine->pool.losses > 0; --machine->pool.losses) story_.count("unsynced changes lost");
    for (const auto& [id, container] : machine->runtime->containers()) {
      if (container.state == kubelet::ContainerState::kRunning &&
          !machine->pool.frozen.contains(id))
        run_container(*machine, container);
    }
  }
}

// Returns null unless a container may still run with them.
StandbyRules::OldFiles* StandbyRules::old_files_on(Application& app, const Machine& machine) {
  const auto old = std::ranges::find_if(app.old_files, [&](const OldFiles& one) {
    return one.machine == &machine && one.power_offs == machine.power_offs;
  });
  return old == app.old_files.end() ? nullptr : &*old;
}

// A container has the name of one of its claims.
void StandbyRules::run_container(Machine& machine, const kubelet::ContainerStatus& container) {
  const std::string& name = container.name;
  Application& app = application_of(name);
  const bool can_write = !machine.frozen && machine.pool.check_writable();
  if (const auto found = rows_of_all(live_folder(machine), app.nodes); found.size() != 1)
    story_.wrong("one instant", fmt::format("{} finds {} on {}", name, found, machine.name));
  if (&machine == app.valid) {
    check_valid_copy(name, app);
    if (can_write) write_valid_copy(app, machine.serves(container));
    return;
  }
  OldFiles* old = old_files_on(app, machine);
  if (old == nullptr)
    return story_.wrong("old files", name + " starts on " + machine.name + " after a switch");
  machine.superseded.insert(container.id);
  if (!can_write) return;
  old->lost_rows = commit(app, machine);
  story_.count("writes to old files");
}

void StandbyRules::write_valid_copy(Application& app, bool is_acknowledged) {
  constexpr uint64_t kWritesBetweenPauses = 80, kLongestPauseSeconds = 30;
  const int64_t now = ports_.clock.wall_seconds();
  if (now < app.idle_until) return;
  if (ports_.random.below(kWritesBetweenPauses) == 0)
    app.idle_until = now + static_cast<int64_t>(ports_.random.below(kLongestPauseSeconds));
  app.versions.push_back({commit(app, *app.valid), app.valid->clock.wall_seconds()});
  if (is_acknowledged) app.versions.back().acknowledged = ports_.clock.now();
  story_.count(is_acknowledged ? "writes to volumes" : "writes behind a fence");
}

// Returns the new rows.
std::string StandbyRules::commit(const Application& app, Machine& machine) {
  const std::string rows = fmt::format("write {}", ++writes_);
  for (const auto& [volume, node] : app.nodes)
    machine.pool.commit(live_folder(machine) + volume, rows);
  return rows;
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
    if (container.state == kubelet::ContainerState::kRunning && !machine.serves(container))
      return "a closed fence around " + container.name;
  }
  for (const auto& [uid, end] : machine.fences.remembered) {
    if (std::ranges::count(chronicle_.all("volumestandbys"), uid, &Object::uid) == 0)
      return "the lease of a pair that has ended";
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
    const Machine& target = cluster_.machine(standbys::Standby(object).target);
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
