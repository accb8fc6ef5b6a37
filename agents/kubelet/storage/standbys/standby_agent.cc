#include "agents/kubelet/storage/standbys/standby_agent.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "bus/metrics/metrics.h"
#include "bus/metrics/registry.h"
#include "schemas/lib/base/check.h"
#include "services/common/kinds/backups/restores.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::kubelet {
namespace {

constexpr std::chrono::seconds kAwaitStore{10}, kAwaitPresentPair{5};

}  // namespace

StandbyAgent::StandbyAgent(StandbyEdges edges, std::shared_ptr<Subvolumes> subvolumes,
                           std::string state_dir)
    : edges_(std::move(edges)),
      disk_(edges_.ports, std::move(subvolumes), std::move(state_dir)),
      standbys_(edges_.ports, edges_.client,
                {.kind = &standbys::kind(),
                 .field_selector = "spec.nodeName=" + edges_.node,
                 .node = edges_.node}),
      await_store_until_(edges_.ports.clock.now() + kAwaitStore) {
  for (const auto& [uid, record] : disk_.records()) {
    if (record.role == StandbyRole::kSource)
      sources_[uid] = std::make_unique<StandbySource>(edges_, disk_, record, /*is_new=*/false);
    if (record.role == StandbyRole::kReplica)
      replicas_[uid] = std::make_unique<StandbyReplica>(edges_, disk_, record);
  }
  edges_.files.on_question = std::bind_front(&StandbyAgent::answer, this);
  edges_.mover.use(this);
  standbys_.on_change([this](const kit::Informer::Change& change) {
    if (change.before || change.now) wake();
  });
  wake();
}

StandbyAgent::~StandbyAgent() {
  edges_.files.on_question = nullptr;
  edges_.mover.use(nullptr);
}

std::vector<snapshots::Volume> StandbyAgent::copied_volumes() const {
  std::vector<snapshots::Volume> out;
  for (const auto& [uid, record] : disk_.records()) {
    if (record.role != StandbyRole::kReplica) continue;
    for (const moves::Volume& one : record.volumes)
      out.push_back({one.claim, one.name, one.pool_bytes});
  }
  return out;
}

std::vector<SpareRounds> StandbyAgent::spare_rounds() const {
  std::vector<SpareRounds> out;
  auto add = [&](const StandbyRecord& record, SpareRounds::Reason reason) {
    out.push_back({record.uid, reason, record.ended_at});
    for (const moves::Volume& one : record.volumes) out.back().volumes.push_back(one.name);
  };
  for (const StandbyRecord& record : disk_.ended_with_rounds())
    add(record, SpareRounds::Reason::kEnded);
  for (const auto& [uid, source] : sources_) {
    const auto reason = source->rounds().why_spare();
    if (reason && source->record().is_active()) add(source->record(), *reason);
  }
  return out;
}

void StandbyAgent::drop_rounds(const std::string& uid) {
  if (sources_.contains(uid) && sources_.at(uid)->record().is_active())
    return sources_.at(uid)->rounds().drop_spare();
  disk_.drop_rounds(disk_.records().at(uid));
}

void StandbyAgent::wake(bus::Duration delay) {
  timer_ = edges_.ports.clock.after(delay, [this] { watch(); });
}

void StandbyAgent::watch() {
  constexpr std::chrono::seconds kWatchEvery{1}, kAwaitPool{5};
  const bool has_pool = disk_.has_pool();
  wake(has_pool || !disk_.records().empty() ? kWatchEvery : kAwaitPool);
  constexpr std::chrono::milliseconds kWhilePodsWait{100};
  hold_paired_volumes();
  drop_ended_sources();
  if (has_pool && (await_store_until_ || !held_.empty())) wake(kWhilePodsWait);
  std::erase_if(replicas_, [](const auto& one) { return !one.second->record().is_active(); });
  for (const auto& [uid, source] : sources_) source->watch();
  export_ages();
  if (!has_pool) return;
  if (!std::exchange(follows_, true)) standbys_.start();
  if (standbys_.synced()) follow_standbys();
  find_sources();
  disk_.tidy(edges_.snapshots.is_tight());
}

// A disk image can be from before its volumes got their present standby. Then only the store knows
// of that pair, and only that pair notices that the files are old.
void StandbyAgent::hold_paired_volumes() {
  const bus::Instant now = edges_.ports.clock.now();
  if (!await_store_until_) return;
  if (!disk_.has_pool()) await_store_until_ = now + kAwaitStore;
  if (!disk_.has_pool() || (!edges_.volumes.synced() && now < *await_store_until_)) return;
  await_store_until_.reset();
  for (const auto& [key, volume] : edges_.volumes.all()) {
    if (volume.annotation(standbys::kNameOnVolume)) held_[key.second] = now + kAwaitPresentPair;
  }
  edges_.wake_pods();
}

void StandbyAgent::drop_ended_sources() {
  const bus::Instant now = edges_.ports.clock.now();
  for (const auto& [uid, source] : sources_) {
    for (const moves::Volume& one : source->record().volumes) {
      if (!source->has_ended()) {
        if (source->has_checked_files() && held_.contains(one.name)) held_[one.name] = now;
      } else if (!source->check_valid()) {
        const bool is_here = edges_.files.has_directory(directory_name(one.name, true));
        held_[one.name] = is_here ? now + kAwaitPresentPair : now;
      }
    }
  }
  std::erase_if(sources_, [](const auto& one) { return one.second->has_ended(); });
  if (std::erase_if(held_, [&](const auto& one) { return one.second <= now; }) > 0)
    edges_.wake_pods();
}

bool StandbyAgent::is_taken(const std::string& volume) const {
  return is_source_of(volume) || std::ranges::any_of(replicas_, [&](const auto& one) {
           return one.second->record().has_volume(volume);
         });
}

std::vector<standbys::Report> StandbyAgent::reports() const {
  std::vector<standbys::Report> out;
  out.reserve(sources_.size() + replicas_.size() + refusals_.size());
  for (const auto& [uid, source] : sources_) out.push_back(source->report());
  if (!follows_) return out;  // the pool may be about to be mounted
  for (const auto& [uid, replica] : replicas_) out.push_back(replica->report());
  for (const auto& [uid, why] : refusals_) out.push_back({.uid = uid, .error = why});
  for (const auto& [key, uid] : without_files_) out.push_back({.uid = uid, .is_outdated = true});
  return out;
}

// Both nodes export the age, so it keeps growing if either dies.
void StandbyAgent::export_ages() {
  static auto& gauges = prometheus::BuildGauge()
                            .Name("kubus_standby_copy_age_seconds")
                            .Help("Age of a VolumeStandby's copy; infinite if there is none.")
                            .Register(metrics::registry());
  std::set<metrics::Labels> ended = std::exchange(exported_, {});
  auto set = [&](const char* role, const auto& end) {
    const metrics::Labels labels{
        {"namespace", end.record().ns}, {"volumestandby", end.record().name}, {"role", role}};
    const int64_t time = end.report().copy_time;
    const auto age = static_cast<double>(edges_.ports.clock.wall_seconds() - time);
    gauges.Add(labels).Set(time == 0 ? std::numeric_limits<double>::infinity() : age);
    ended.erase(labels);
    exported_.insert(labels);
  };
  for (const auto& [uid, source] : sources_) set("source", *source);
  for (const auto& [uid, replica] : replicas_) set("standby", *replica);
  for (const metrics::Labels& labels : ended) gauges.Remove(&gauges.Add(labels));
}

// ---- as a source ----

void StandbyAgent::find_sources() {
  std::set<ObjectKey> unpaired;
  for (const auto& [key, volume] : edges_.volumes.all()) {
    const auto name = volume.annotation(standbys::kNameOnVolume);
    if (!name || is_taken(key.second)) continue;
    const std::string claim = storage::claim_key_of(volume);
    const ObjectKey wanted{&standbys::kind(), claim.substr(0, claim.find('/')), std::string(*name)};
    unpaired.insert(wanted);
    if (!reading_.insert(wanted).second) continue;
    auto on_system = [this, wanted](const Result<Object>& system) {
      edges_.client.get(wanted,
                        lifetime_.bind([this, wanted, system](const Result<Object>& standby) {
                          reading_.erase(wanted);
                          if (system && standby) begin_source(*standby, moves::restore_of(*system));
                        }));
    };
    edges_.client.get(backups::system_namespace(), lifetime_.bind(on_system));
  }
  std::erase_if(without_files_, [&](const auto& one) { return !unpaired.contains(one.first); });
}

void StandbyAgent::begin_source(const Object& standby, const std::string& restore) {
  StandbyRecord record = new_standby_record(StandbyRole::kSource, standby);
  if (standbys::Standby(standby).source != edges_.node || record.peer.empty()) return;
  without_files_.erase(record.key());
  for (const moves::Volume& one : record.volumes) {
    if (is_taken(one.name)) return;
    if (edges_.files.has_directory(directory_name(one.name, true))) continue;
    // If the standby has a copy, this disk is from before the volume came here.
    without_files_[record.key()] = record.uid;
    return;
  }
  record.restore = restore;
  disk_.inherit(&record);
  sources_[record.uid] = std::make_unique<StandbySource>(edges_, disk_, record, /*is_new=*/true);
  edges_.wake_pods();  // root may just have put the files back
}

bool StandbyAgent::is_source_of(const std::string& volume) const {
  return std::ranges::any_of(
      sources_, [&](const auto& one) { return one.second->record().has_volume(volume); });
}

Status StandbyAgent::check_free(const std::string& volume) const {
  bool is_paired = false;
  for (const auto& [uid, source] : sources_) {
    if (!source->record().has_volume(volume)) continue;
    if (Status s = source->check_valid(); !s) return s;
    is_paired = source->record().is_paired;
  }
  if (held_.contains(volume))
    return Error(Code::kUnavailable, volume + " waits for the answer of its standby");
  if (await_store_until_ && !is_paired && edges_.files.has_directory(directory_name(volume, true)))
    return Error(Code::kUnavailable, volume + " waits until the control plane names its standby");
  if (is_taken(volume)) return {};
  return disk_.check_readable(volume);
}

void StandbyAgent::flush(const std::string& uid, VolumeMover::RoundDone done) {
  if (!sources_.contains(uid))
    return done(Error(Code::kUnavailable, "the standby is being set up"));
  sources_.at(uid)->flush(StandbySource::Flush::kRoundAndSnapshots, std::move(done));
}

void StandbyAgent::catch_up(const std::vector<std::string>& volumes, bus::Duration limit,
                            MoveFiles::Done done) {
  constexpr int kAttempts = 2;
  const uint64_t id = ++last_catch_up_;
  size_t missing = 0;
  for (const auto& [uid, source] : sources_) {
    const StandbyRecord& record = source->record();
    auto is_its = [&](const std::string& volume) { return record.has_volume(volume); };
    if (!record.is_active() || (!volumes.empty() && std::ranges::none_of(volumes, is_its)))
      continue;
    ++missing;
    auto on_round = [this, id](const Result<std::string>& round) {
      const auto at = catch_ups_.find(id);
      if (at == catch_ups_.end()) return;
      if (!round) at->second.status = round.error();
      if (--at->second.missing == 0) end_catch_up(id, at->second.status);
    };
    using enum StandbySource::Flush;
    source->flush(volumes.empty() ? kRoundAndSnapshots : kRound, on_round, kAttempts);
  }
  if (missing == 0) return done({});
  auto on_deadline = [this, id] {
    end_catch_up(id, Error(Code::kTimeout, "its round hasn't ended in time"));
  };
  catch_ups_[id] = {.done = std::move(done),
                    .volumes = volumes,
                    .missing = missing,
                    .deadline = edges_.ports.clock.after(limit, on_deadline)};
}

// No automatic failover may take back a revert or a restore that has been reported.
void StandbyAgent::end_catch_up(uint64_t id, const Status& status) {
  const auto ended = catch_ups_.extract(id);
  const CatchUp& one = ended.mapped();
  for (const auto& [uid, source] : sources_) {
    auto is_its = std::bind_front(&StandbyRecord::has_volume, &source->record());
    if (!status && std::ranges::any_of(one.volumes, is_its))
      return source->lease().waive([done = one.done, status] { done(status); });
  }
  one.done(status);
}

void StandbyAgent::prepare_exit(const std::function<void()>& done) {
  auto missing = std::make_shared<size_t>(sources_.size() + 1);
  auto count = [missing, done] {
    if (--*missing == 0) done();
  };
  for (const auto& [uid, source] : sources_) source->lease().waive_for_good(count);
  count();
}

std::vector<StandbySource*> StandbyAgent::sources_of(const Object& pod) const {
  std::vector<StandbySource*> out;
  for (const auto& [uid, source] : sources_) {
    const StandbyRecord& record = source->record();
    auto is_its = [&](const storage::PodClaim& used) {
      return std::ranges::count(record.volumes, used.name, &moves::Volume::claim) > 0;
    };
    if (record.ns == pod.ns() && std::ranges::any_of(storage::claims_of(pod), is_its))
      out.push_back(source.get());
  }
  return out;
}

bool StandbyAgent::admits(const Object& pod, const std::string& sandbox) {
  return std::ranges::all_of(sources_of(pod),
                             [&](StandbySource* one) { return one->lease().admits(sandbox); });
}

// A sandbox has one fence, which can't follow two leases.
std::string StandbyAgent::obstacle_to_fence(const Object& pod) const {
  if (sources_of(pod).size() <= 1) return standbys::obstacle_to_fence(pod);
  return fmt::format("the claims of pod/{} have different standbys", pod.name());
}

bool StandbyAgent::was_fenced_lately(const Object& pod) const {
  return std::ranges::any_of(sources_of(pod),
                             [](StandbySource* one) { return one->lease().was_closed_lately(); });
}

void StandbyAgent::begin_shutdown(bus::Duration grace) {
  constexpr std::chrono::seconds kAfterGrace{10};  // `kubus down` waits for 15
  if (shutdown_) return;
  shutdown_ = std::make_unique<Shutdown>();
  shutdown_->deadline = edges_.ports.clock.now() + grace + kAfterGrace;
}

bool StandbyAgent::send_last_rounds() {
  if (!KUBUS_HOLDS(edges_.ports.log, shutdown_ != nullptr)) return false;
  if (std::exchange(shutdown_->has_begun, true)) return !shutdown_->has_ended;
  // Each round needs a ticket from the store.
  const bus::Duration limit = edges_.ports.bus.connected()
                                  ? shutdown_->deadline - edges_.ports.clock.now()
                                  : bus::Duration();
  catch_up({}, std::max(limit, bus::Duration()),
           shutdown_->lifetime.bind([this](const Status& status) {
             shutdown_->has_ended = true;
             if (status) return;
             edges_.ports.log.warn("a standby lacks the last writes before the shutdown: " +
                                   status.error().message);
           }));
  return !shutdown_->has_ended;
}

// ---- as a standby ----

Status StandbyAgent::check_new_replica(const StandbyRecord& record) const {
  auto refusal = [&](const std::string& why) {
    return Error(Code::kConflict, "node " + edges_.node + " " + why);
  };
  for (const moves::Volume& one : record.volumes) {
    for (const auto& [uid, source] : sources_) {
      if (source->record().has_volume(one.name) && !source->report().error.empty())
        return refusal("can't set its old files aside yet: " + source->report().error);
    }
    if (is_taken(one.name)) return refusal("is ending the previous standby");
    if (Status s = disk_.check_readable(one.name); !s) return s;
    const std::string directory = directory_name(one.name, true);
    if (edges_.files.has_directory(directory)) {
      return refusal(
          fmt::format("may have the claim's newest files in {}, as after a restore of the cluster. "
                      "`kubus doctor` on {} shows how to get them back. Delete them only once the "
                      "Pods run with the right data",
                      path_of_directory("kubelet", directory), record.peer));
    }
  }
  if (confirmation_of(record.uid) != Confirmation::kSuperseded) return {};
  return refusal(
      fmt::format("had switched to this standby before the cluster was restored; an administrator "
                  "makes a new one with `kubus delete volumestandby {} -n {}`",
                  record.name, record.ns));
}

void StandbyAgent::follow_standbys() {
  refusals_.clear();
  for (const auto& [key, object] : standbys_.all()) {
    if (replicas_.contains(std::string(object.uid()))) continue;
    StandbyRecord record = new_standby_record(StandbyRole::kReplica, object);
    if (Status s = check_new_replica(record); !s) {
      refusals_[record.uid] = s.error().message;
      continue;
    }
    disk_.inherit(&record);
    replicas_[record.uid] = std::make_unique<StandbyReplica>(edges_, disk_, record);
  }
  for (const auto& [uid, replica] : replicas_) {
    const Object object = standbys_.find(replica->record().ns, replica->record().name);
    replica->follow(object && object.uid() == uid ? object : Object());
  }
}

Confirmation StandbyAgent::confirmation_of(const std::string& uid) const {
  const auto record = disk_.records().find(uid);
  if (record != disk_.records().end() && record->second.role == StandbyRole::kPromoted)
    return Confirmation::kSuperseded;
  return replicas_.contains(uid) ? replicas_.at(uid)->confirmation() : Confirmation::kUnknown;
}

PeerAnswer StandbyAgent::answer(const std::string& subject) {
  if (const auto call = PairCall::of_text(subject)) {
    if (!replicas_.contains(call->uid)) return {Confirmation::kUnknown};
    return {.reply = replicas_.at(call->uid)->answer(*call).text()};
  }
  if (is_numbered_round(subject)) {
    const auto is_seen = disk_.has_seen(subject);
    if (!is_seen) return {Confirmation::kUndecided};
    return {*is_seen ? Confirmation::kValid : Confirmation::kSuperseded};
  }
  const auto replica = replicas_.find(subject);
  return {confirmation_of(subject),
          replica == replicas_.end() ? "" : replica->second->copy_round()};
}

Status StandbyAgent::admit(const CopyRequest& request, const StandbyReplica::SenderPtr& sender) {
  const auto offer = RoundOffer::of_words(request.words);
  const auto snapshot = SnapshotOffer::of_words(request.words);
  if (!offer && !snapshot)
    return Error(Code::kBadRequest, "the description of the round is malformed");
  if (!replicas_.contains(request.uid))
    return Error(Code::kUnavailable, "node " + edges_.node + " isn't ready for a copy");
  StandbyReplica& replica = *replicas_.at(request.uid);
  return snapshot ? replica.admit(*snapshot, sender) : replica.admit(*offer, sender);
}

void StandbyAgent::clone(const moves::Move& move, const std::string& round, MoveFiles::Done done) {
  if (!replicas_.contains(move.standby))
    return done(Error(Code::kUnavailable, "node " + edges_.node + " has no such standby"));
  replicas_.at(move.standby)->clone(move.volumes, round, std::move(done));
}

}  // namespace kubus::kubelet
