#include "agents/kubelet/volumes/volume_keeper.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <filesystem>

#include "agents/kubelet/storage/moves/marks.h"
#include "agents/kubelet/volumes/quota.h"
#include "schemas/core/v1/persistentvolume_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/backups/restores.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/storage/directories.h"
#include "services/common/kinds/storage/kept.h"
#include "services/common/kinds/storage/pool_room.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::kubelet {
namespace {

constexpr bus::Duration kRetryDirectory = std::chrono::seconds(30);
constexpr bus::Duration kWaitForMove = std::chrono::seconds(5);
constexpr bus::Duration kWaitForDrop = std::chrono::seconds(15),
                        kRetryDrop = std::chrono::seconds(60);
// An older volume without a record is from an earlier release, and may have had files.
constexpr int64_t kNewVolumeSeconds = 600;
constexpr std::string_view kWorkers = "volumes";

bool keeps_data(const Object& volume) {
  const auto* spec = volume.as<core::v1::PersistentVolume>()->spec();
  return spec && text_of(spec->persistent_volume_reclaim_policy()) == "Retain";
}

}  // namespace

VolumeKeeper::VolumeKeeper(bus::Ports ports, kit::Client& client, kit::Recorder& recorder,
                           const std::string& node, std::string state_dir,
                           const kit::Informer* pods)
    : ports_(ports),
      client_(client),
      recorder_(recorder),
      state_dir_(std::move(state_dir)),
      pods_(pods),
      volumes_(ports, client,
               {.kind = &schema::builtin_kind("", "persistentvolumes"),
                .label_selector = std::string(storage::kHostname) + "=" + node,
                .node = node}),
      reconciler_(ports, client, {.name = "volumes"}, {&volumes_},
                  [this](kit::Pass& pass) { reconcile(pass); }) {
  volumes_.on_change([this](const kit::Informer::Change& c) { on_volume(c); });
}

void VolumeKeeper::start() {
  volumes_.start();
  if (!state_dir_.empty()) watch_use();
}

VolumeUsers VolumeKeeper::users() const {
  VolumeUsers out{state_dir_, {}, ports_.clock.wall_seconds()};
  if (pods_ == nullptr) return out;
  for (const auto& [key, pod] : pods_->all()) {
    if (pods::is_finished(pod)) out.finished_pods.emplace(pod.uid());
  }
  return out;
}

// It needs no control plane: a machine that is cut off is the reason for the record.
void VolumeKeeper::watch_use() {
  constexpr std::chrono::minutes kRecordEvery{5};
  use_timer_ = ports_.clock.after(kRecordEvery, [this] {
    ports_.workers.run(
        kWorkers, [users = users()] { (void)record_volume_use(users); }, [] {});
    watch_use();
  });
}

void VolumeKeeper::on_volume(const kit::Informer::Change& c) {
  if (!c.now) {
    if (c.before) deletions_.erase(std::string(c.before.uid()));
    if (c.before) creations_.erase(std::string(c.before.uid()));
    if (c.before) risks_.erase(std::string(c.before.uid()));
    return;
  }
  if (marks_) marks_->adopt(c.now);
  reconciler_.add(std::string(c.now.name()), c.event ? c.event->revision() : Revision());
  // A volume that is new here may have been expanded while the kubelet was down.
  bool resized = !c.before || storage::capacity_of(c.before) != storage::capacity_of(c.now);
  if (!resized || !is_own(c.now) || state_dir_.empty()) return;
  ports_.workers.run(
      kWorkers,
      [dir = own_directory(state_dir_, c.now), bytes = storage::capacity_of(c.now).units()] {
        limit_size(dir, bytes);
      },
      [] {});
}

Object VolumeKeeper::volume_in(const std::string& directory) const {
  if (Object named = volumes_.find("", directory)) return named;
  for (const auto& [key, volume] : volumes_.all()) {
    if (storage::path_on_node(volume).filename() == directory) return volume;
  }
  return {};
}

bool VolumeKeeper::drop_kept(const std::set<std::string>& directories) {
  if (std::ranges::any_of(deletions_, [](const auto& d) { return d.second == Deletion::kRunning; }))
    return true;
  Object last = volumes_.find("", dropping_);
  if (last && (last.terminating() || storage::is_kept(last))) {
    bus::Duration waited = ports_.clock.now() - dropping_since_;
    if (waited < kRetryDrop) return waited < kWaitForDrop;
  }
  Object oldest;
  for (const std::string& directory : directories) {
    Object volume = volume_in(directory);
    if (!volume || !storage::is_kept(volume)) continue;
    if (!oldest || storage::released_at(volume) < storage::released_at(oldest)) oldest = volume;
  }
  if (!oldest) return false;
  dropping_ = oldest.name();
  dropping_since_ = ports_.clock.now();
  kit::WriteOptions options;
  options.uid = oldest.uid();
  client_.remove(
      oldest.key(), std::nullopt, options, lifetime_.bind([this, oldest](const Status& status) {
        if (!status) return ports_.log.warn("deleting a kept volume: " + status.error().message);
        recorder_.warning(
            oldest, "KeptFilesDeleted",
            fmt::format("the disk is filling up: deleting the kept files of the claim {}",
                        storage::claim_key_of(oldest)));
      }));
  return true;
}

// The directory goes last: first no claim is bound to the volume any more.
void VolumeKeeper::reconcile(kit::Pass& pass) {
  Object volume = volumes_.find("", pass.key());
  if (!volume || !is_own(volume)) return;
  if (!volume.terminating()) {
    record_risk(pass, volume);
    return record_directory(pass, volume);
  }
  if (storage::has_finalizer(volume, storage::kVolumeProtection) ||
      !storage::has_finalizer(volume, storage::kDirectoryFinalizer))
    return;
  if (marks_ && !marks_->check_free(pass.key())) return pass.again_after(kWaitForMove);
  if (!state_dir_.empty() && !keeps_data(volume)) {
    auto [at, fresh] = deletions_.try_emplace(std::string(volume.uid()), Deletion::kRunning);
    if (fresh || at->second == Deletion::kPostponed) return remove(volume);
    if (at->second == Deletion::kRunning) return;
  }
  auto patch = storage::patch_removing_finalizer(volume, storage::kDirectoryFinalizer);
  pass.merge_patch(volume.key(), boost::json::serialize(patch), "", volume.uid(),
                   volume.revision());
}

void VolumeKeeper::record_directory(kit::Pass& pass, const Object& volume) {
  if (state_dir_.empty() || volume.annotation(storage::kDirectoryCreated)) return;
  if (marks_ && !marks_->check_usable(pass.key(), storage::is_pooled(volume)))
    return pass.again_after(kWaitForMove);
  auto source = source_of(volume, state_dir_, "");
  if (!source || source->kind != PersistentSource::Kind::kOwn) return;
  source->fake_pool = fake_pool_;
  auto [at, fresh] = creations_.try_emplace(std::string(volume.uid()), false);
  if (fresh) return create(volume, *source);
  if (!at->second) return;
  boost::json::object patch;
  patch["metadata"].emplace_object()["annotations"].emplace_object()[storage::kDirectoryCreated] =
      "yes";
  pass.merge_patch(volume.key(), boost::json::serialize(patch), "", volume.uid());
}

void VolumeKeeper::set_risk(const std::string& name, std::string_view reason) {
  Object volume = volumes_.find("", name);
  if (!volume) return;
  risks_[std::string(volume.uid())] = reason;
  if (volume.annotation(storage::kRiskAnnotation).value_or("") != reason) reconciler_.add(name);
}

void VolumeKeeper::record_risk(kit::Pass& pass, const Object& volume) {
  auto risk = risks_.find(std::string(volume.uid()));
  if (risk == risks_.end() ||
      volume.annotation(storage::kRiskAnnotation).value_or("") == risk->second)
    return;
  boost::json::object patch;
  boost::json::value& reason =
      patch["metadata"].emplace_object()["annotations"].emplace_object()[storage::kRiskAnnotation];
  if (!risk->second.empty()) reason = risk->second;
  pass.merge_patch(volume.key(), boost::json::serialize(patch), "", volume.uid());
}

void VolumeKeeper::create(const Object& volume, const PersistentSource& source) {
  auto empty = std::make_shared<Result<bool>>(false);
  ports_.workers.run(
      kWorkers,
      [empty, source] {
        std::error_code code;
        Status made = make_available(source, {});
        *empty = made ? Result<bool>(std::filesystem::is_empty(source.path, code))
                      : Result<bool>(made.error());
      },
      lifetime_.bind([this, volume, empty, path = source.path] {
        auto at = creations_.find(std::string(volume.uid()));
        if (at == creations_.end()) return;
        // A Pod that needs the volume reports the error.
        if (!*empty) {
          creations_.erase(at);
          return reconciler_.add(std::string(volume.name()), {}, kRetryDirectory);
        }
        at->second = true;
        int64_t now = ports_.clock.wall_seconds();
        if (**empty && now - volume.meta().creation_timestamp().value_or(now) > kNewVolumeSeconds)
          recorder_.warning(volume, "VolumeEmpty",
                            path + " has no files. If the volume had some, they are lost");
        reconciler_.add(std::string(volume.name()));
      }));
}

void VolumeKeeper::remove(const Object& volume) {
  deletions_[std::string(volume.uid())] = Deletion::kRunning;
  client_.get(backups::system_namespace(),
              lifetime_.bind([this, volume](const Result<Object>& system) {
                if (!system && system.error().code != Code::kNotFound)
                  return end_deletion(volume, kRetryDirectory);
                delete_files(volume, system ? backups::restored_at(*system) : 0);
              }));
}

void VolumeKeeper::delete_files(const Object& volume, int64_t restored_at) {
  constexpr int64_t kNoticeableSeconds = 60;
  auto waiting = leading_integer<int64_t>(volume.annotation(storage::kWaitingSeconds).value_or(""));
  // The request may have been taken back after the backup, by the policy Retain.
  if (waiting == 0 && volume.meta().deletion_timestamp().value_or(0) < restored_at &&
      restored_at <= ports_.clock.wall_seconds()) {
    recorder_.warning(
        volume, "FilesLeft",
        "its deletion began before a restore, so its files stay; `kubus doctor` names them");
    return end_deletion(volume, {});
  }
  auto left = std::make_shared<Result<int64_t>>(0);
  ports_.workers.run(
      kWorkers,
      [left, users = users(), volume, waiting, restored_at] {
        *left = delete_volume_files(users,
                                    {own_directory(users.state_dir, volume), waiting, restored_at});
      },
      lifetime_.bind([this, volume, left] {
        if (!*left) recorder_.warning(volume, "VolumeFailedDelete", left->error().message);
        if (*left && **left > kNoticeableSeconds) {
          recorder_.warning(volume, "FilesKept",
                            "its node has seen the files in use, and keeps them until " +
                                codec::format_time(ports_.clock.wall_seconds() + **left) +
                                "; the policy Retain keeps them for good");
        }
        end_deletion(volume, *left ? std::chrono::seconds(**left) : kRetryDirectory);
      }));
}

// `retry_after` 0: the files are dealt with.
void VolumeKeeper::end_deletion(const Object& volume, bus::Duration retry_after) {
  auto at = deletions_.find(std::string(volume.uid()));
  if (at == deletions_.end()) return;
  at->second = retry_after == bus::Duration() ? Deletion::kDone : Deletion::kPostponed;
  reconciler_.add(std::string(volume.name()), {}, retry_after);
}

}  // namespace kubus::kubelet
