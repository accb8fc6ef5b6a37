#include "agents/kubelet/storage/standbys/replica.h"

#include <algorithm>

#include "schemas/lib/base/check.h"
#include "services/common/kinds/storage/pools.h"

namespace kubus::kubelet {

StandbyReplica::StandbyReplica(const StandbyEdges& edges, StandbyDisk& disk, StandbyRecord record)
    : edges_(edges), disk_(disk), record_(std::move(record)) {}

bool StandbyReplica::has_copy() const {
  return record_.copy_time != 0 && !record_.rounds.empty() &&
         disk_.has_whole_round(record_, record_.rounds.front());
}

standbys::Report StandbyReplica::report() const {
  return {.uid = record_.uid,
          .error = error_,
          .copy_time = has_copy() ? record_.copy_time : 0,
          .compared_time = compared_time_,
          .differed_time = differed_time_,
          .lease = lease_.state(edges_.ports.clock.now())};
}

Confirmation StandbyReplica::confirmation() const {
  if (!disk_.has_pool()) return Confirmation::kUndecided;
  Confirmation out = Confirmation::kValid;
  for (const moves::Volume& one : record_.volumes) {
    const std::string directory = directory_name(one.name, true);
    const auto mark = edges_.mover.marks().find(directory);
    if (mark && mark->state != kOutdatedMark) return Confirmation::kUndecided;
    if (edges_.files.has_directory(directory))
      out = record_.was_cloned ? Confirmation::kSuperseded : Confirmation::kUnknown;
  }
  return out;
}

void StandbyReplica::change(const StandbyRecord& next, StandbyDisk::Done done) {
  if (!KUBUS_HOLDS(edges_.ports.log, !saves_)) return;
  saves_ = true;
  disk_.save(next, lifetime_.bind([this, next, done = std::move(done)](const Status& status) {
    saves_ = false;
    if (status) record_ = next;
    if (done) done(status);
  }));
}

void StandbyReplica::follow(const Object& standby) {
  standby_ = standby;
  has_followed_ = true;
  if (standby) record_.volumes = standbys::Standby(standby).volumes;  // they may have grown
  drop_broken_arrivals();
  if (saves_ || fails_over_ || ends_ || !record_.is_active()) return;
  if (is_damaged_ && !record_.is_damaged) {
    StandbyRecord next = record_;
    next.is_damaged = true;
    return change(next, nullptr);
  }
  if (!standby) return end();
  const standbys::Standby pair(standby);
  record_.endpoint = pair.source_endpoint;
  record_.key_digest = pair.key_digest;
  const auto saved = disk_.records().find(record_.uid);
  if (saved == disk_.records().end() || !saved->second.is_active() ||
      saved->second.key_digest != record_.key_digest)
    return change(record_, nullptr);
  if (!pair.state.failover.empty()) read_failover();
}

void StandbyReplica::end() {
  const Confirmation outcome = confirmation();
  if (outcome == Confirmation::kUndecided) return;
  StandbyRecord next = record_;
  next.role = outcome == Confirmation::kSuperseded ? StandbyRole::kPromoted : StandbyRole::kSpare;
  next.ended_at = edges_.ports.clock.wall_seconds();
  if (next.role == StandbyRole::kPromoted) return change(next, nullptr);
  ends_ = true;
  const bool is_numbered = is_numbered_round(copy_round());
  auto on_answer = [this, next, is_numbered](const Result<PeerAnswer>& answer) {
    ends_ = false;
    // Release 0.4.0 knows no round.
    const bool may_lack_copy =
        !answer || (is_numbered && answer->confirmation != Confirmation::kValid &&
                    answer->confirmation != Confirmation::kUnknown);
    may_lack_copy ? set_copy_aside(next) : change(next, nullptr);
  };
  edges_.files.ask({record_.peer, record_.endpoint}, is_numbered ? copy_round() : record_.uid,
                   lifetime_.bind(on_answer));
}

// For a copy that may have the newest files that are left. Then it saves `next`.
void StandbyReplica::set_copy_aside(const StandbyRecord& next) {
  constexpr size_t kUniqueDigits = 8;
  const std::string round = record_.rounds.empty() ? "" : record_.rounds.front();
  SnapshotRecord snapshot{
      .id = round,
      .ns = record_.ns,
      .name = snapshots::name_prefix(record_.name) + "standby-" + round.substr(0, kUniqueDigits),
      .note = "the last copy from " + record_.peer,
      .reason = snapshots::Reason::kSetAside,
      .time = record_.copy_time,
      .has_left = true,
      .is_round = true};
  for (const moves::Volume& one : record_.volumes) {
    if (disk_.has_round(one.name, round))
      snapshot.volumes.push_back({.claim = one.claim, .name = one.name, .bytes = one.pool_bytes});
  }
  if (snapshot.volumes.empty()) return change(next, nullptr);
  ends_ = true;
  edges_.snapshots.keep_old_files(snapshot, lifetime_.bind([this, next, round](const Status& kept) {
    ends_ = false;
    if (kept) round_set_aside_ = round;
    if (kept) return change(next, nullptr);
    error_ = "the last copy can't be set aside: " + kept.error().message;
  }));
}

// ---- rounds ----

// A kubelet that has started without the store goes by its disk, which shows each promotion.
Status StandbyReplica::check_role() const {
  const bool is_paired =
      has_followed_ ? bool(standby_)
                    : !record_.key_digest.empty() && confirmation() == Confirmation::kValid;
  if (!is_paired || ends_ || !disk_.records().contains(record_.uid))
    return Error(Code::kUnavailable, "node " + edges_.node + " isn't ready for a copy");
  if (fails_over_ || (standby_ && !standbys::Standby(standby_).state.failover.empty()))
    return Error(Code::kConflict, "a failover is under way");
  return {};
}

Status StandbyReplica::check_open() const {
  if (saves_ || is_damaged_ != record_.is_damaged)
    return Error(Code::kUnavailable, "node " + edges_.node + " isn't ready for a copy");
  return check_role();
}

// Older files never replace a copy, unless it is set aside.
Status StandbyReplica::check_order(const RoundOffer& offer) {
  const std::string round = copy_round();
  const OfferStep step = step_for_offer(offer, round);
  if (step == OfferStep::kRefuse)
    return Error(Code::kConflict, "the standby has another round than its source expects");
  StandbyRecord next = record_;
  if (offer.is_first && round.empty() && !record_.rounds.empty()) {
    next.rounds.clear();  // of an earlier pair
  } else if (step == OfferStep::kAccept || round == round_set_aside_) {
    return {};
  }
  set_copy_aside(next);
  return Error(Code::kUnavailable, "the standby sets its earlier copy aside");
}

Status StandbyReplica::admit(const RoundOffer& offer, const SenderPtr& sender) {
  if (Status s = check_open(); !s) return s;
  const auto volume = std::ranges::find(record_.volumes, offer.volume, &moves::Volume::name);
  if (volume == record_.volumes.end())
    return Error(Code::kForbidden, "the standby has no such volume");
  if (Status s = check_order(offer); !s) return s;
  const bool has_parent = !is_damaged_ && std::ranges::count(record_.rounds, offer.parent) > 0 &&
                          disk_.has_round(offer.volume, offer.parent);
  if (!offer.parent.empty() && !has_parent)
    return Error(Code::kNotFound, "the standby lacks the previous round");
  const bool has_stream = offer.parent != offer.round;
  if (has_stream && disk_.has_round(offer.volume, offer.round))
    return Error(Code::kConflict, "the standby has a round of that name");

  sender_.reset();
  snapshot_.reset();
  if (!round_ || *round_ != offer.round) parents_.clear();
  round_ = disk_.pin(offer.round);
  compare(offer);
  if (!has_stream) {
    on_arrived(offer, sender);
    return {};
  }
  sender_ = sender;
  const CopyPass pass{.directory = offer.volume,
                      .quota_bytes = volume->pool_bytes * storage::kQuotaFactor,
                      .round = offer.round,
                      .parent = offer.parent};
  sender->receive(pass, [this, offer](const Status& received) {
    const SenderPtr ended = std::move(sender_);
    const Status status = received ? check_open() : received;
    if (status) return on_arrived(offer, ended);
    round_.reset();
    ended->answer(status);
  });
  return {};
}

void StandbyReplica::on_arrived(const RoundOffer& offer, const SenderPtr& sender) {
  arrived_at_ = edges_.ports.clock.now();
  parents_[offer.volume] = offer.parent;
  if (offer.volume != record_.volumes.back().name) return sender->answer({});
  const auto parents = std::exchange(parents_, {});
  const StandbyDisk::Pin complete = std::move(round_);
  if (parents.size() != record_.volumes.size())
    return sender->answer(Error(Code::kUnavailable, "the standby has missed a part of the round"));
  error_.clear();
  const int64_t time = std::min(offer.time, edges_.ports.clock.wall_seconds());
  if (has_copy() && record_.rounds.front() == offer.round) {
    record_.copy_time = time;
    if (record_.rounds.size() == 1) return sender->answer({});
    // The source has shown that it knows of this round, so it needs the parent no more.
    StandbyRecord next = record_;
    next.rounds = {offer.round};
    return change(next, [sender](const Status& marked) { sender->answer(marked); });
  }
  // The mark lets the earlier copy be deleted.
  if (!KUBUS_HOLDS(edges_.ports.log, step_for_offer(offer, copy_round()) == OfferStep::kAccept ||
                                         copy_round() == round_set_aside_))
    return sender->answer(Error(Code::kUnavailable, "the standby's copy has changed"));
  StandbyRecord next = record_;
  next.copy_time = time;
  next.rounds = {offer.round};
  next.is_damaged = false;
  for (const auto& [volume, parent] : parents) {
    if (!parent.empty() && std::ranges::count(next.rounds, parent) == 0)
      next.rounds.push_back(parent);
  }
  change(next, [this, sender, repairs = is_damaged_](const Status& marked) {
    if (marked && repairs) is_damaged_ = false;
    sender->answer(marked);
  });
}

// The source may have died between two volumes.
void StandbyReplica::drop_broken_arrivals() {
  const bus::Duration silence = edges_.ports.clock.now() - arrived_at_;
  if (sender_ || silence < std::chrono::seconds(standbys::kCurrentSeconds)) return;
  round_.reset();
  snapshot_.reset();
}

// Later rounds have inherited a difference, so a full copy must replace them.
void StandbyReplica::compare(const RoundOffer& offer) {
  if (compared_ && *compared_ != offer.compared) compared_.reset();
  if (!compared_ && !is_damaged_ && disk_.has_whole_round(record_, offer.compared))
    compared_ = disk_.pin(offer.compared);
  if (!compared_ || offer.digest.empty() || std::exchange(compares_, true)) return;
  auto on_read = [this, expected = offer.digest](const Result<std::string>& digest) {
    compares_ = false;
    if (digest && *digest == expected) {
      compared_time_ = edges_.ports.clock.wall_seconds();
      return;
    }
    differed_time_ = edges_.ports.clock.wall_seconds();
    error_ = "the copy differed from its source, and is being replaced";
    if (!digest) error_ = "the copy is being replaced: " + digest.error().message;
    edges_.ports.log.error("the standby of " + record_.name + ": " + error_);
    is_damaged_ = true;
    sender_.reset();
    round_.reset();
    compared_.reset();
  };
  disk_.digest(record_, compared_, lifetime_.bind(on_read));
}

// ---- the source's snapshots ----

Status StandbyReplica::admit(const SnapshotOffer& offer, const SenderPtr& sender) {
  constexpr size_t kUniqueDigits = 8, kMaxNoteBytes = 200;
  if (Status s = check_open(); !s) return s;
  if (edges_.snapshots.records().contains(offer.id))
    return Error(Code::kAlreadyExists, "the standby has the snapshot");
  SnapshotRecord copy{.id = offer.id,
                      .ns = record_.ns,
                      .note = ("the standby's copy of " + offer.name).substr(0, kMaxNoteBytes),
                      .reason = snapshots::Reason::kRelease,
                      .time = std::min(offer.time, edges_.ports.clock.wall_seconds()),
                      .has_left = true,
                      .is_round = true};
  for (const std::string& name : offer.volumes) {
    const auto one = std::ranges::find(record_.volumes, name, &moves::Volume::name);
    if (one == record_.volumes.end()) break;
    copy.volumes.push_back({.claim = one->claim, .name = name, .bytes = one->pool_bytes});
  }
  const auto volume = std::ranges::find(copy.volumes, offer.volume, &snapshots::Volume::name);
  if (copy.volumes.size() != offer.volumes.size() || volume == copy.volumes.end())
    return Error(Code::kForbidden, "the standby has no such volume");
  copy.name = snapshots::name_prefix(copy.volumes.front().claim) + "copy-" +
              offer.id.substr(0, kUniqueDigits);
  if (is_damaged_ || offer.parent != copy_round() || disk_.has_round(offer.volume, offer.id))
    return Error(Code::kUnavailable, "the standby's copy is changing");
  if (edges_.snapshots.is_tight())
    return Error(Code::kUnavailable, "the standby's pool has no room for snapshots");

  if (!snapshot_ || *snapshot_ != offer.id) snapshot_volumes_.clear();
  snapshot_ = disk_.pin(offer.id);
  sender_ = sender;
  const CopyPass pass{.directory = offer.volume,
                      .quota_bytes = volume->bytes * storage::kQuotaFactor,
                      .round = offer.id,
                      .parent = offer.parent};
  sender->receive(pass, [this, offer, copy](const Status& received) {
    const SenderPtr ended = std::move(sender_);
    if (received) return on_arrived(offer, copy, ended);
    snapshot_.reset();
    ended->answer(received);
  });
  return {};
}

void StandbyReplica::on_arrived(const SnapshotOffer& offer, const SnapshotRecord& copy,
                                const SenderPtr& sender) {
  arrived_at_ = edges_.ports.clock.now();
  snapshot_volumes_.push_back(offer.volume);
  if (offer.volume != offer.volumes.back()) return sender->answer({});
  const StandbyDisk::Pin complete = std::move(snapshot_);
  if (snapshot_volumes_ != offer.volumes)
    return sender->answer(Error(Code::kUnavailable, "the standby has missed a part of it"));
  edges_.snapshots.keep_old_files(
      copy, lifetime_.bind([complete, sender](const Status& kept) { sender->answer(kept); }));
}

void StandbyReplica::clone(const std::vector<moves::Volume>& volumes, const std::string& round,
                           StandbyDisk::Done done) {
  if ((is_damaged_ && !fails_over_) || saves_ || ends_ || !disk_.has_whole_round(record_, round))
    return done(Error(Code::kUnavailable, "the standby's copy is changing"));
  // The clone deletes what is in its place.
  for (const moves::Volume& one : volumes) {
    const auto mark = edges_.mover.marks().find(directory_name(one.name, true));
    if (!KUBUS_HOLDS(edges_.ports.log, mark && mark->state == kIncomingMark))
      return done(Error(Code::kInternal, one.name + " isn't marked as an incoming copy"));
  }
  StandbyRecord next = record_;
  next.was_cloned = true;
  change(next, [this, volumes, round, done = std::move(done)](const Status& saved) {
    if (!saved) return done(saved);
    disk_.clone(volumes, disk_.pin(round), done);
  });
}

}  // namespace kubus::kubelet
