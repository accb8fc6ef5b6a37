#include "agents/kubelet/storage/standbys/standby_agent.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "bus/metrics/metrics.h"
#include "bus/metrics/registry.h"
#include "services/common/kinds/backups/restores.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::kubelet {

StandbyAgent::StandbyAgent(StandbyEdges edges, std::shared_ptr<Subvolumes> subvolumes,
                           std::string state_dir)
    : edges_(std::move(edges)),
      shelf_(edges_.ports, std::move(subvolumes), std::move(state_dir)),
      standbys_(edges_.ports, edges_.client,
                {.kind = &standbys::kind(),
                 .field_selector = "spec.nodeName=" + edges_.node,
                 .node = edges_.node}) {
  for (const auto& [uid, record] : shelf_.records()) {
    if (record.role == StandbyRole::kSource)
      sources_[uid] = std::make_unique<StandbySource>(edges_, shelf_, record, /*is_new=*/false);
    if (record.role == StandbyRole::kReplica)
      replicas_[uid] = std::make_unique<StandbyReplica>(edges_, shelf_, record);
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
  for (const auto& [uid, record] : shelf_.records()) {
    if (record.role != StandbyRole::kReplica) continue;
    for (const moves::Volume& one : record.volumes)
      out.push_back({one.claim, one.name, one.pool_bytes});
  }
  return out;
}

void StandbyAgent::wake(bus::Duration delay) {
  timer_ = edges_.ports.clock.after(delay, [this] { watch(); });
}

void StandbyAgent::watch() {
  constexpr std::chrono::seconds kWatchEvery{1}, kAwaitPool{5};
  const bool has_pool = shelf_.has_pool();
  wake(has_pool || !shelf_.records().empty() ? kWatchEvery : kAwaitPool);
  std::erase_if(sources_, [](const auto& one) { return one.second->has_ended(); });
  std::erase_if(replicas_, [](const auto& one) { return !one.second->record().is_active(); });
  for (const auto& [uid, source] : sources_) source->watch();
  export_ages();
  if (!has_pool) return;
  if (!std::exchange(follows_, true)) standbys_.start();
  if (standbys_.synced()) follow_standbys();
  find_sources();
  shelf_.tidy(edges_.snapshots.is_tight());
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
  for (const auto& [key, volume] : edges_.volumes.all()) {
    const auto name = volume.annotation(standbys::kNameOnVolume);
    if (!name || is_taken(key.second)) continue;
    const std::string claim = storage::claim_key_of(volume);
    const ObjectKey wanted{&standbys::kind(), claim.substr(0, claim.find('/')), std::string(*name)};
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
}

void StandbyAgent::begin_source(const Object& standby, const std::string& restore) {
  StandbyRecord record = new_standby_record(StandbyRole::kSource, standby);
  if (standbys::Standby(standby).source != edges_.node || record.peer.empty()) return;
  for (const moves::Volume& one : record.volumes) {
    if (is_taken(one.name) || !edges_.files.has_directory(directory_name(one.name, true))) return;
  }
  record.restore = restore;
  shelf_.inherit(&record);
  sources_[record.uid] = std::make_unique<StandbySource>(edges_, shelf_, record, /*is_new=*/true);
  edges_.wake_pods();  // root may just have put the files back
}

bool StandbyAgent::is_source_of(const std::string& volume) const {
  return std::ranges::any_of(
      sources_, [&](const auto& one) { return one.second->record().has_volume(volume); });
}

Status StandbyAgent::check_free(const std::string& volume) const {
  for (const auto& [uid, source] : sources_) {
    if (source->record().has_volume(volume)) return source->check_valid();
  }
  if (is_taken(volume)) return {};
  return shelf_.check_readable(volume);
}

void StandbyAgent::flush(const std::string& uid, VolumeMover::RoundDone done) {
  if (!sources_.contains(uid))
    return done(Error(Code::kUnavailable, "the standby is being set up"));
  sources_.at(uid)->flush(std::move(done));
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
    if (Status s = shelf_.check_readable(one.name); !s) return s;
    const std::string directory = directory_name(one.name, true);
    if (edges_.files.has_directory(directory)) {
      return refusal(
          fmt::format("may have the claim's newest files in {}, as after a restore of the cluster. "
                      "`kubus doctor` on {} shows how to get them back. Delete them only once the "
                      "Pods run with the right data",
                      path_of_directory("kubelet", directory), record.peer));
    }
  }
  if (answer(record.uid) != Confirmation::kSuperseded) return {};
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
    shelf_.inherit(&record);
    replicas_[record.uid] = std::make_unique<StandbyReplica>(edges_, shelf_, record);
  }
  for (const auto& [uid, replica] : replicas_) {
    const Object object = standbys_.find(replica->record().ns, replica->record().name);
    replica->follow(object && object.uid() == uid ? object : Object());
  }
}

Confirmation StandbyAgent::answer(const std::string& uid) const {
  const auto record = shelf_.records().find(uid);
  if (record != shelf_.records().end() && record->second.role == StandbyRole::kPromoted)
    return Confirmation::kSuperseded;
  return replicas_.contains(uid) ? replicas_.at(uid)->confirmation() : Confirmation::kUnknown;
}

Status StandbyAgent::admit(const CopyRequest& request, const StandbyReplica::SenderPtr& sender) {
  const auto offer = RoundOffer::of_words(request.words);
  if (!offer) return Error(Code::kBadRequest, "the description of the round is malformed");
  if (!replicas_.contains(request.uid))
    return Error(Code::kUnavailable, "node " + edges_.node + " isn't ready for a copy");
  return replicas_.at(request.uid)->admit(*offer, sender);
}

void StandbyAgent::clone(const moves::Move& move, const std::string& round, MoveFiles::Done done) {
  if (!replicas_.contains(move.standby))
    return done(Error(Code::kUnavailable, "node " + edges_.node + " has no such standby"));
  replicas_.at(move.standby)->clone(move.volumes, round, std::move(done));
}

}  // namespace kubus::kubelet
