#include "agents/kubelet/storage/standbys/source.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "schemas/lib/base/check.h"
#include "services/common/kinds/backups/restores.h"
#include "services/common/kinds/storage/old_files.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::kubelet {
namespace {

constexpr std::chrono::seconds kRoundEvery{standbys::kRoundSeconds}, kAskStandbyEvery{2};

// A node may not read what belongs to other nodes.
bool is_store_answer(const Result<Object>& read) {
  return read || read.error().code == Code::kNotFound || read.error().code == Code::kForbidden;
}

}  // namespace

StandbySource::StandbySource(const StandbyEdges& edges, StandbyDisk& disk, StandbyRecord record,
                             bool is_new)
    : edges_(edges),
      disk_(disk),
      record_(std::move(record)),
      rounds_(edges, disk, record_),
      snapshots_(edges, disk, record_),
      lease_(edges, record_, disk.overrule_file(record_)),
      is_confirmed_(!record_.is_paired),
      is_saved_(!is_new),
      is_in_store_(is_new) {
  continue_after({});
}

standbys::Report StandbySource::report() const {
  standbys::Report out{.uid = record_.uid,
                       .error = error_,
                       .copy_time = record_.copy_time,
                       .is_outdated = is_outdated()};
  lease_.add_to(&out);
  return out;
}

// ---- whether the files are valid ----

std::string StandbySource::why_unusable() const {
  if (is_superseded_)
    return fmt::format("was switched to its standby on {}, which has the newer files",
                       record_.peer);
  if (is_outdated()) {
    return fmt::format("has older files on {} than its standby on {}. {}", edges_.node,
                       record_.peer, standbys::choice_of_copies(record_.key(), edges_.node));
  }
  return fmt::format(
      "waits until the control plane or its standby on {} confirms that it wasn't switched there",
      record_.peer);
}

Status StandbySource::check_valid() const {
  if (is_confirmed_ && !is_outdated()) return {};
  if (!disk_.has_pool())
    return Error(Code::kUnavailable, "the pool of node " + edges_.node + " isn't mounted");
  return Error(Code::kUnavailable,
               fmt::format("pvc/{} {}. {}{} anyway, run `touch {}` there as root",
                           record_.volumes.front().claim, why_unusable(), standbys::kHowToOverrule,
                           edges_.node, disk_.overrule_file(record_)));
}

void StandbySource::confirm() {
  if (!is_superseded_ && !std::exchange(is_confirmed_, true)) edges_.wake_pods();
}

// After SIGTERM, a database may go on committing.
void StandbySource::kill_containers() {
  for (const std::string& container : edges_.containers_of(record_)) edges_.kill(container);
}

void StandbySource::supersede() {
  is_superseded_ = true;
  is_confirmed_ = false;
  lease_.abandon();
  kill_containers();
}

void StandbySource::overrule() {
  edges_.ports.log.warn("root has declared the files of " + record_.name + " valid");
  if (std::exchange(is_superseded_, false)) record_.is_paired = false;
  if (is_outdated()) record_.given_up_round = std::exchange(record_.newer_round, "");
  answer_.reset();
  disk_.save(record_, nullptr);
  is_confirmed_ = true;
  lease_.overrule();
  edges_.wake_pods();
}

void StandbySource::watch() {
  if (std::error_code code; std::filesystem::remove(disk_.overrule_file(record_), code)) overrule();
  if (is_superseded_ || is_outdated()) kill_containers();  // one may have been starting
  // Only the kubelet has restarted.
  if (!is_confirmed_ && !edges_.containers_of(record_).empty()) confirm();
  if (!asks_ && edges_.ports.clock.now() >= ask_at_) ask_standby();
  if (is_idle_ && has_news()) continue_after({});
  rounds_.give_way();
  expose_dead_disk();
}

// btrfs notices a dead disk only by a write, and an idle claim makes none. The pool then becomes
// read-only, which the Node reports. Nothing may delay the probe before a waiver.
void StandbySource::expose_dead_disk() {
  constexpr std::chrono::seconds kProbeEvery{30};
  const bus::Instant now = edges_.ports.clock.now();
  if (record_.is_automatic || edges_.leases == nullptr || now < probe_at_) return;
  probe_at_ = now + kProbeEvery;
  edges_.leases->probe_pool([](const Status&) {});
}

bool StandbySource::has_news() const {
  return edges_.volumes.synced() && std::ranges::any_of(record_.volumes, [&](const auto& one) {
           const Object volume = edges_.volumes.find("", one.name);
           return !volume || volume.annotation(standbys::kNodeOnVolume) != record_.peer;
         });
}

// While rounds fail, the standby may be the only one who can tell of a switch.
void StandbySource::ask_standby() {
  asks_ = true;
  auto on_end = [this](const Result<PeerAnswer>& answer) {
    asks_ = false;
    ask_at_ = std::max(ask_at_, edges_.ports.clock.now() + kAskStandbyEvery);
    on_answer(answer);
  };
  edges_.files.ask({record_.peer, record_.endpoint}, record_.uid, lifetime_.bind(on_end));
}

void StandbySource::on_answer(const Result<PeerAnswer>& answer) {
  if (answer_ == Confirmation::kSuperseded || !record_.is_active()) return;
  const auto before =
      std::exchange(answer_, answer ? answer->confirmation : Confirmation::kUndecided);
  // These files were overruled or put back after that switch.
  if (answer_ == Confirmation::kSuperseded && !record_.is_paired) answer_ = Confirmation::kUnknown;
  if (answer_ == Confirmation::kSuperseded) supersede();
  if (compare_with(answer ? *answer : PeerAnswer())) has_asked_ = true;
  if (answer_ == Confirmation::kValid && has_asked_) confirm();
  // Without the control plane, the Pod's Events can't tell anyone.
  if (Status s = check_valid(); !s && answer_ != before) edges_.ports.log.warn(s.error().message);
}

// Finds out whether the files are outdated. Returns whether they have gone through the copy's
// round.
Result<bool> StandbySource::compare_with(const PeerAnswer& answer) {
  const std::string round = answer.round.value_or("");
  const auto is_seen = disk_.has_seen(round);
  if (!is_seen) return is_seen;
  const bool is_newer = !*is_seen && is_numbered_round(round) && round != record_.given_up_round;
  // A standby that is starting may have a copy that it can't read yet.
  const bool is_certain = is_newer || answer.confirmation == Confirmation::kValid;
  if (is_certain && is_newer != is_outdated()) {
    record_.newer_round = is_newer ? round : "";
    disk_.save(record_, nullptr);
    is_newer ? kill_containers() : edges_.wake_pods();
  }
  return *is_seen || round.empty();
}

// ---- steps ----

void StandbySource::continue_after(bus::Duration delay) {
  is_idle_ = true;
  timer_ = edges_.ports.clock.after(delay, [this] { read_standby(); });
}

void StandbySource::retry(const Error& error, bus::Duration delay) {
  if (std::exchange(error_, error.message) != error.message)
    edges_.ports.log.warn(
        fmt::format("the standby of {}/{}: {}", record_.ns, record_.name, error_));
  continue_after(delay);
  for (const auto& [what, done] : std::exchange(flushes_, {}))
    done(Error(Code::kUnavailable, error_));
}

void StandbySource::flush(Flush what, VolumeMover::RoundDone done, int attempts) {
  auto on_round = [this, what, done = std::move(done), attempts](const Result<std::string>& round) {
    round || attempts == 1 ? done(round) : flush(what, done, attempts - 1);
  };
  flushes_.emplace_back(what, on_round);
  if (is_idle_) continue_after({});
}

bus::Duration StandbySource::round_period() const {
  return record_.is_automatic ? std::chrono::seconds(standbys::kLeasedRoundSeconds) : kRoundEvery;
}

// The standby refuses rounds once the pair has ended.
bool StandbySource::sends_without_store() const {
  return record_.is_automatic && is_saved_ && record_.is_paired && !is_superseded_;
}

// In this order: a pair that has ended switches no volume, and a restore in between is noticed.
void StandbySource::read_standby() {
  constexpr std::chrono::seconds kAwaitStore{2};
  is_idle_ = false;
  read_at_ = edges_.ports.clock.now();
  if (sends_without_store()) {
    timer_ = edges_.ports.clock.after(kAwaitStore, [this] {
      end_reading({Code::kTimeout, "the store is silent"});
    });
  }
  edges_.client.get(record_.key(), of_reading_.bind([this](const Result<Object>& standby) {
    if (!is_store_answer(standby)) return end_reading(standby.error());
    Reading reading;
    if (standby && standby->uid() == record_.uid) reading.standby = *standby;
    read_volume(std::move(reading), 0);
  }));
}

void StandbySource::end_reading(const Error& error) {
  of_reading_.end_callbacks();
  timer_.reset();
  sends_without_store() ? prepare_round(/*has_read=*/false) : retry(error);
}

void StandbySource::read_volume(Reading reading, size_t index) {
  const bool is_last = index == record_.volumes.size();
  auto on_read = [this, reading = std::move(reading), index,
                  is_last](const Result<Object>& read) mutable {
    const bool is_absent = !read && read.error().code == Code::kNotFound;
    if (!is_store_answer(read) || (is_last && !read && !is_absent))
      return end_reading(read.error());
    if (is_last) {
      timer_.reset();
      reading.restore = moves::restore_of(read ? *read : Object());
      return act_on(reading);
    }
    const bool is_here = read && read->label(storage::kHostname) == edges_.node;
    if (!is_here && !is_absent) reading.left.push_back(record_.volumes[index]);
    read_volume(std::move(reading), index + 1);
  };
  ObjectKey key = backups::system_namespace();
  if (!is_last) key = {edges_.volumes.options().kind, "", record_.volumes[index].name};
  edges_.client.get(key, of_reading_.bind(on_read));
}

void StandbySource::act_on(const Reading& reading) {
  const bool has_standby(reading.standby);
  const SourceFindings found{
      .has_standby = has_standby,
      .fails_over = has_standby && !standbys::Standby(reading.standby).state.failover.empty(),
      .has_left = !reading.left.empty(),
      .is_restored = reading.restore != record_.restore,
      .is_confirmed = is_confirmed_ && !lease_.is_closed(),
      .answer = answer_};
  is_in_store_ = has_standby;
  if (has_standby) follow_spec(reading.standby);
  const SourceStep step = next_source_step(found);
  if (step == SourceStep::kSetAside) return set_aside(reading.left);
  if (step == SourceStep::kEnd) return end();
  if (step == SourceStep::kWait) {
    const Status valid = check_valid();
    return retry(valid ? Error(Code::kUnavailable, "the claims may be switched") : valid.error());
  }
  if (has_asked_) confirm();
  if (answer_ == Confirmation::kValid && !std::exchange(record_.is_paired, true)) is_saved_ = false;
  auto go_on = [this, standby = reading.standby] {
    lease_.publish(standby);
    prepare_round(/*has_read=*/true);
  };
  if (is_saved_ && !found.is_restored) return go_on();
  record_.restore = reading.restore;
  disk_.save(record_, lifetime_.bind([this, go_on](const Status& saved) {
    is_saved_ = saved.ok();
    saved ? go_on() : retry(saved.error());
  }));
}

void StandbySource::follow_spec(const Object& standby) {
  const StandbyRecord now = new_standby_record(StandbyRole::kSource, standby);
  if (std::exchange(record_.endpoint, now.endpoint) != now.endpoint) is_saved_ = false;
  record_.volumes = now.volumes;  // they may have grown
  const bool is_automatic = edges_.leases != nullptr && standbys::Standby(standby).is_automatic;
  if (std::exchange(record_.is_automatic, is_automatic) != is_automatic) is_saved_ = false;
  if (is_automatic && record_.pair_key.empty()) record_.pair_key = edges_.ports.random.uuid();
}

// No round is under way, so the answer holds until the next one.
void StandbySource::prepare_round(bool has_read) {
  if (!record_.is_paired)
    return retry({Code::kUnavailable, "waiting for an answer from node " + record_.peer});
  if (rounds_.knows_copy() && !is_outdated()) return send_round();
  auto on_end = [this, has_read](const Result<PeerAnswer>& answer) {
    on_answer(answer);
    if (has_asked_ && has_read) confirm();  // the store has, before the question
    if (Status s = check_valid(); !s) return retry(s.error(), kAskStandbyEvery);
    if (!answer) {
      return retry({Code::kUnavailable, fmt::format("asking the standby on {}: {}", record_.peer,
                                                    answer.error().message)});
    }
    const auto is_seen = compare_with(*answer);
    if (!is_seen) return retry(is_seen.error());
    rounds_.set_copy(*answer, *is_seen);
    send_round();
  };
  edges_.files.ask({record_.peer, record_.endpoint}, record_.uid, lifetime_.bind(on_end));
}

void StandbySource::send_round() {
  // A stream that fails at its end must not keep the disks busy.
  static constexpr int kRestFactor = 5;
  const bus::Instant began = edges_.ports.clock.now();
  snapshots_.choose();
  rounds_.send([this, began, lease_end = lease_.end_for_new_round(),
                flushes = std::exchange(flushes_, {})](const Status& status) {
    if (!status) {
      const bus::Duration took = edges_.ports.clock.now() - began;
      const Code code = status.error().code;
      bus::Duration rest = error_.empty() ? std::chrono::seconds(1) : round_period() / 2;
      if (code == Code::kInternal || code == Code::kInvalid) rest += took * kRestFactor;
      retry(status.error(), rest);
      for (const auto& [what, done] : flushes) done(status.error());
      return;
    }
    error_.clear();
    if (!is_superseded_) answer_.reset();
    ask_at_ = began + round_period() + kAskStandbyEvery;
    lease_.renew(lease_end);
    // The source may give its round up meanwhile.
    auto answer = [flushes, round = record_.rounds.front()](Flush ended) {
      for (const auto& [what, done] : flushes) {
        if (what == ended) done(round);
      }
    };
    answer(Flush::kRound);
    snapshots_.send([this, answer] {
      const bus::Duration rest = round_period() - (edges_.ports.clock.now() - read_at_);
      continue_after(flushes_.empty() ? std::max(rest, bus::Duration()) : bus::Duration());
      answer(Flush::kRoundAndSnapshots);
    });
  });
}

// After a planned switch, the files have nothing that the standby lacks, so they may be pruned.
void StandbySource::set_aside(const std::vector<moves::Volume>& left) {
  supersede();
  if (!disk_.has_pool()) return retry({Code::kUnavailable, "the pool isn't mounted"}, kRoundEvery);
  // They write until the kill takes effect. One that waits for a lease would start when the pair
  // has ended.
  if (!edges_.containers_of(record_).empty() ||
      (!record_.pair_key.empty() && edges_.may_be_used(record_)))
    return retry({Code::kUnavailable, "pvc/" + left.front().claim + " is still in use"});
  auto named = [&](bool has_lost_writes) {
    return standbys::name_of_old_files(left.front().claim, record_.uid, has_lost_writes);
  };
  SnapshotRecord snapshot{.id = record_.uid,
                          .ns = record_.ns,
                          .name = named(false),
                          .note = "before the switch to " + record_.peer,
                          .reason = snapshots::Reason::kRelease,
                          .has_left = true};
  for (const moves::Volume& one : left) {
    const std::string directory = directory_name(one.name, true);
    if (!edges_.files.has_directory(directory)) continue;
    const auto mark = edges_.mover.marks().find(directory);
    const bool is_fenced = mark && mark->state == kFencedMark;
    if (is_fenced && !mark->by_standby)
      return retry({Code::kUnavailable, "volumemove/" + mark->move + " has the old files"});
    if (!is_fenced || !mark->verified) {
      snapshot.name = named(true);
      snapshot.reason = snapshots::Reason::kSetAside;
      snapshot.note = "with the writes that the failover to " + record_.peer + " has lost";
    }
    snapshot.volumes.push_back({.claim = one.claim, .name = one.name, .bytes = one.pool_bytes});
  }
  if (snapshot.volumes.empty()) return end();
  edges_.snapshots.keep_old_files(snapshot, lifetime_.bind([this, snapshot](const Status& kept) {
    // To find that the files differ, it may have read them all.
    constexpr std::chrono::minutes kCompareAgainAfter{10};
    if (!kept && kept.error().code == Code::kConflict)
      return retry(kept.error(), kCompareAgainAfter);
    if (!kept) return retry(kept.error());
    discard(snapshot.volumes);
  }));
}

void StandbySource::discard(std::vector<snapshots::Volume> volumes) {
  if (volumes.empty()) return end();
  const auto kept = edges_.snapshots.records().find(record_.uid);
  const bool is_kept =
      kept != edges_.snapshots.records().end() && kept->second.has_volume(volumes.back().name);
  if (!is_kept) return retry({Code::kUnavailable, "the snapshot of the old files is gone"});
  if (!KUBUS_HOLDS(edges_.ports.log, edges_.containers_of(record_).empty()))
    return retry({Code::kUnavailable, "the old files are in use"});
  const std::string directory = directory_name(volumes.back().name, true);
  volumes.pop_back();
  const MoveMark mark{.state = std::string(kOutdatedMark), .target = record_.peer, .to_pool = true};
  if (Status s = edges_.mover.marks().put(directory, mark); !s) return retry(s.error());
  edges_.files.discard(directory, lifetime_.bind([this, volumes](const Status& status) {
    if (!status) return retry(status.error());
    discard(volumes);
  }));
}

void StandbySource::end() {
  constexpr std::chrono::milliseconds kWhileFencesAreLifted{200};
  if (!lease_.lift()) return continue_after(kWhileFencesAreLifted);
  record_.role = StandbyRole::kSpare;
  record_.ended_at = edges_.ports.clock.wall_seconds();
  disk_.save(record_, lifetime_.bind([this](const Status& saved) {
    if (!saved) return retry(saved.error());
    has_ended_ = true;
  }));
}

}  // namespace kubus::kubelet
