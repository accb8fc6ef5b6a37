#include "agents/kubelet/workers/persistent_mounts.h"

#include <unistd.h>
#include <algorithm>
#include <filesystem>

#include "agents/kubelet/csi/csi_volumes.h"
#include "agents/kubelet/csi/requests.h"
#include "agents/kubelet/pods/trial.h"
#include "agents/kubelet/storage/moves/marks.h"
#include "agents/kubelet/volumes/host_path.h"
#include "agents/kubelet/volumes/known_disks.h"
#include "agents/kubelet/volumes/views.h"
#include "agents/kubelet/volumes/volumes.h"
#include "bus/ports/lanes.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/core/v1/volume_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/containers/pod_directories.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/mounts.h"
#include "services/common/kinds/storage/pools.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;

Error about_volume(const std::string& name, const Error& error) {
  return Error(error.code, "volume \"" + name + "\": " + error.message);
}

// The node's own directories share their lane with their creation and deletion.
std::string worker_lane(const PersistentSource& source) {
  return source.kind == PersistentSource::Kind::kOwn ? "volumes" : bus::hanging_lane(source.path);
}

}  // namespace

Result<std::string> usable_volume(const Object& pod, const storage::PodClaim& used,
                                  const Object& claim) {
  std::string name = "persistentvolumeclaim \"" + used.name + "\"";
  if (!claim) return Error(Code::kNotFound, name + " not found");
  if (used.ephemeral && !storage::is_owned_by(claim, pod))
    return Error(Code::kInvalid, name + " was not created for the Pod");
  // Containers of a Pod that runs already may restart.
  std::string phase = pod.field("status.phase").value_or("");
  if (claim.terminating() && (phase.empty() || phase == "Pending"))
    return Error(Code::kInvalid, name + " is being deleted");
  if (!storage::is_bound(claim)) return Error(Code::kUnavailable, name + " isn't bound");
  return storage::volume_of(claim);
}

Status PersistentMounts::check_marks(const Object& pod) const {
  if (!marks_) return {};
  for (const storage::PodClaim& used : storage::claims_of(pod)) {
    Object claim = references_.lookup(std::string(pod.ns()))({"persistentvolumeclaims", used.name});
    Status s = claim ? marks_->check_free(storage::volume_of(claim)) : Status();
    if (!s) return about_volume(used.volume, s.error());
  }
  return {};
}

void PersistentMounts::mount(const Object& pod, std::function<void(Result<Paths>)> done) {
  std::string uid(pod.uid());
  auto request = std::make_shared<Request>(Request{pod, {}, {}, {}, {}, std::move(done)});
  auto from_the_start = [this, request] {
    look_up(request, [this, request](const Status& found) {
      found ? prepare(request) : request->done(found.error());
    });
  };
  const std::optional<Mounted>& known = pods_[uid];
  if (!known) return from_the_start();
  // For a container that restarts, the runtime would create a missing directory, empty.
  auto check = [directories = known->directories, state = identity_.state_dir, fake = fake_pool_] {
    auto is_there = [&](const std::string& dir) {
      return exists(dir) && (fake || check_disk_of(state, dir));
    };
    return std::ranges::all_of(directories, is_there) ? Status() : Error(Code::kNotFound, "gone");
  };
  files_.run(uid, known->directories, check, [=, this, mounted = *known](const Status& present) {
    if (!present && present.error().code == Code::kTimeout) return request->done(present.error());
    if (!present && pods_.contains(uid)) pods_[uid].reset();
    if (!present) return from_the_start();
    request->of_plugins = mounted.of_plugins;
    request->ready = mounted.paths;
    mount_csi(request);
  });
}

void PersistentMounts::show(const Object& pod, std::function<void(Status)> done) {
  pods_.try_emplace(std::string(pod.uid()));
  auto request = std::make_shared<Request>(Request{pod, {}, {}, {}, {}, {}});
  fetch_and_look_up(request, [this, request, done = std::move(done)](const Status& found) {
    if (!found || !pods_.contains(std::string(request->pod.uid()))) return done(found);
    create_views(*request, done);
  });
}

void PersistentMounts::fetch_and_look_up(const std::shared_ptr<Request>& request,
                                         std::function<void(Status)> done) {
  std::set<RefKey> claims;
  for (const storage::PodClaim& used : storage::claims_of(request->pod))
    claims.insert({"persistentvolumeclaims", used.name});
  references_.fetch(std::string(request->pod.ns()), claims,
                    lifetime_.bind([this, request, done = std::move(done)](const Status& read) {
                      read ? look_up(request, done) : done(read);
                    }));
}

void PersistentMounts::look_up(const std::shared_ptr<Request>& request,
                               std::function<void(Status)> done) {
  if (Status s = look_up_claims(request.get()); !s) return done(s);
  std::set<RefKey> keys;
  for (const auto& [volume, name] : request->claimed) keys.insert({"persistentvolumes", name});
  references_.fetch("", keys,
                    lifetime_.bind([this, request, done = std::move(done)](const Status& read) {
                      done(read ? look_up_volumes(request.get()) : read);
                    }));
}

Status PersistentMounts::look_up_claims(Request* request) const {
  const Object& pod = request->pod;
  for (const storage::PodClaim& used : storage::claims_of(pod)) {
    Object claim = references_.lookup(std::string(pod.ns()))({"persistentvolumeclaims", used.name});
    auto volume = usable_volume(pod, used, claim);
    if (!volume) return about_volume(used.volume, volume.error());
    request->claimed.emplace_back(used.volume, *std::move(volume));
  }
  return {};
}

Status PersistentMounts::look_up_volumes(Request* request) const {
  for (const auto& [volume, name] : request->claimed) {
    Object found = references_.lookup("")({"persistentvolumes", name});
    if (!found)
      return about_volume(volume,
                          Error(Code::kNotFound, "persistentvolume \"" + name + "\" not found"));
    // Whoever writes a claim can call it bound to any volume, so only the volume is believed.
    if (const std::string owner = storage::claim_key_of(found);
        !owner.empty() && !owner.starts_with(std::string(request->pod.ns()) + "/"))
      return about_volume(volume, Error(Code::kForbidden, "persistentvolume \"" + name +
                                                              "\" belongs to another namespace"));
    if (Status s = check_volume_mode(request->pod, volume, is_block(found)); !s)
      return about_volume(volume, s.error());
    // Only the volume shows which of its directories is meant.
    const Status usable = marks_ ? marks_->check_usable(name, storage::is_pooled(found)) : Status();
    if (!usable) return about_volume(volume, usable.error());
    if (identity_.trial && (!is_own(found) || own_directory(identity_.state_dir, found).empty()))
      return about_volume(volume, refused_in_trial("a volume whose files it hasn't restored"));
    if (storage::csi_handle_of(found)) {
      request->of_plugins.emplace_back(volume, found);
      continue;
    }
    auto source = source_of(found, identity_.state_dir, mount_point(request->pod, volume));
    if (!source) return about_volume(volume, source.error());
    source->fake_pool = fake_pool_;
    request->sources.emplace_back(volume, *std::move(source));
  }
  const auto* volumes = request->pod.as<core::v1::Pod>()->spec()->volumes();
  for (size_t i = 0; volumes && i < volumes->size(); ++i) {
    const auto* v = volumes->Get(static_cast<flatbuffers::uoffset_t>(i));
    std::string name = string_of(v->name());
    if (v->csi()) request->of_plugins.emplace_back(name, Object());
    if (v->nfs())
      request->sources.emplace_back(name, source_of(*v->nfs(), mount_point(request->pod, name)));
  }
  return {};
}

// One source after the other.
void PersistentMounts::prepare(const std::shared_ptr<Request>& request) {
  if (request->ready.size() == request->sources.size()) return finish(request);
  // The work itself may take minutes, so only this first look has a time limit.
  files_.run(
      std::string(request->pod.uid()), {request->sources[request->ready.size()].second.path},
      [] { return Status(); },
      [this, request](const Status& answers) {
        const std::string& name = request->sources[request->ready.size()].first;
        answers ? make_source_available(request)
                : request->done(about_volume(name, answers.error()));
      });
}

void PersistentMounts::make_source_available(const std::shared_ptr<Request>& request) {
  const auto& [name, source] = request->sources[request->ready.size()];
  auto result = std::make_shared<Status>();
  ports_.workers.run(
      worker_lane(source),
      [result, source = source, group = volume_group_of(request->pod)] {
        *result = make_available(source, group);
      },
      lifetime_.bind([this, request, result] {
        const auto& [name, source] = request->sources[request->ready.size()];
        if (!*result) return request->done(about_volume(name, result->error()));
        request->ready[name] = source.path;
        prepare(request);
      }));
}

void PersistentMounts::finish(const std::shared_ptr<Request>& shared) {
  const Request& request = *shared;
  std::string uid(request.pod.uid());
  auto at = pods_.find(uid);
  if (at != pods_.end()) {
    Mounted mounted{request.ready, request.of_plugins, {}};
    for (const auto& [name, source] : request.sources) {
      using Kind = PersistentSource::Kind;
      if (source.kind != Kind::kNfs && source.kind != Kind::kDevice)
        mounted.directories.push_back(source.path);
    }
    at->second = std::move(mounted);
    return create_views(request, [this, shared](const Status&) { mount_csi(shared); });
  }
  unmount(uid);  // the Pod was removed meanwhile
  request.done(request.ready);
}

// Containers don't use them, and start without them. `done` gets only a timeout.
void PersistentMounts::create_views(const Request& request, std::function<void(Status)> done) {
  if (!identity_.may_mount) return done({});
  using Kind = PersistentSource::Kind;
  std::string uid(request.pod.uid());
  fs::path volumes = identity_.volumes_dir(uid), devices = identity_.devices_dir(uid);
  auto report = [this, uid](const Status& s) {
    if (!s) ports_.log.warn("pod " + uid + ": backup agents miss a volume: " + s.error().message);
  };
  std::vector<PersistentSource> originals;
  std::vector<std::string> paths, views;
  std::map<std::string, std::string> claimed(request.claimed.begin(), request.claimed.end());
  for (const auto& [volume, source] : request.sources) {
    const std::string& name = claimed.contains(volume) ? claimed.at(volume) : volume;
    bool is_nfs = source.kind == Kind::kNfs && is_mount_root(source.path);
    if (is_nfs || source.kind == Kind::kOwn || source.kind == Kind::kLocal) {
      originals.push_back(source);
      paths.push_back(source.path);
      views.push_back(volumes /
                      (is_nfs ? containers::kNfsDirectory : containers::kLocalVolumesDirectory) /
                      name);
    }
    if (source.kind == Kind::kDevice)
      report(show_device(source.path, devices / containers::kLocalVolumesDirectory / name));
  }
  for (const auto& [volume, found] : request.of_plugins) {
    if (!found || !is_block(found)) continue;
    // Agents follow the link in their container, which has the plugins' directory at the usual
    // path.
    std::string device = kUsualKubeletDir + target_path_of({request.pod, volume, {}, found, {}});
    report(show_device(device, devices / containers::kCsiDirectory / found.name()));
  }
  auto show_all = [originals, views] {
    Status out;
    for (size_t i = 0; i < views.size(); ++i) {
      // This also records the disks of Pods that an earlier release has started.
      Status s = check_disk_of(originals[i]);
      if (s) s = show_directory(originals[i].path, views[i]);
      if (!s) out = s;
    }
    return out;
  };
  files_.run(uid, paths, show_all, [report, done = std::move(done)](const Status& shown) {
    if (!shown && shown.error().code == Code::kTimeout) return done(shown);
    report(shown);
    done({});
  });
}

// All at once: each may have to wait for its attachment. Reports the error of the first.
void PersistentMounts::mount_csi(const std::shared_ptr<Request>& request) {
  // The Pod may have been removed while its files were looked at.
  if (request->of_plugins.empty() || !pods_.contains(std::string(request->pod.uid())))
    return request->done(request->ready);
  if (!csi_) return request->done(Error(Code::kInvalid, "this node has no CSI plugins"));
  auto results = std::make_shared<std::map<std::string, Status>>();
  for (const auto& [name, volume] : request->of_plugins) {
    std::string claim;
    for (const storage::PodClaim& used : storage::claims_of(request->pod)) {
      if (used.volume == name) claim = used.name;
    }
    csi_->mount(request->pod, name, claim, volume,
                [request, results, name = name](const Result<std::string>& path) {
                  if (path) request->ready[name] = *path;
                  (*results)[name] = path ? Status() : about_volume(name, path.error());
                  if (results->size() < request->of_plugins.size()) return;
                  for (const auto& [each, result] : *results) {
                    if (!result) return request->done(result.error());
                  }
                  request->done(request->ready);
                });
  }
}

std::string PersistentMounts::mount_point(const Object& pod, const std::string& volume) const {
  return mounts_dir(std::string(pod.uid())) + "/" + volume;
}

bool PersistentMounts::unmount(const std::string& uid) {
  pods_.erase(uid);
  claim_paths_.erase(uid);
  if (std::vector<int> mounts = unmount_persistent(mounts_dir(uid)); !mounts.empty()) {
    (void)unmount_below(identity_.volumes_dir(uid) + "/" + containers::kNfsDirectory);
    ports_.workers.run(
        bus::hanging_lane(uid), [mounts] { std::ranges::for_each(mounts, ::close); }, [] {});
  }
  return !csi_ || csi_->release(uid);
}

}  // namespace kubus::kubelet
