#include "agents/kubelet/cri/layer_keeper.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <mutex>
#include <optional>
#include <utility>

#include "agents/kubelet/cri/calls.h"
#include "agents/kubelet/cri/layer_plan.h"
#include "bus/ports/lanes.h"
#include "cri.grpc.pb.h"
#include "schemas/lib/base/check.h"
#include "services/common/host/image/content.h"
#include "services/common/host/image/image.h"
#include "services/common/host/os/file_system.h"
#include "snapshots.grpc.pb.h"

namespace kubus::kubelet {
namespace {

namespace snapshots = ::containerd::services::snapshots::v1;

// A sync can take long, and must not delay the containers whose layers are synced already.
constexpr const char *kCheckLayersLane = "check layers", *kSyncLayersLane = "sync layers";

struct LayerCall : grpc::ClientContext {
  LayerCall() {
    AddMetadata("containerd-namespace", "k8s.io");
    set_deadline(
        gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_minutes(2, GPR_TIMESPAN)));
  }
};

LayerSnapshot snapshot_of(const snapshots::Info& info) {
  LayerSnapshot out{info.name(), info.parent()};
  if (info.kind() == snapshots::Info::COMMITTED)
    out.stamp = fmt::format("{} {}.{:09}", info.name(), info.created_at().seconds(),
                            info.created_at().nanos());
  return out;
}

// Runs the job on a lane, and passes its result to `done` on the loop.
template <class Job, class Done>
void run_on_lane(bus::Workers& workers, const char* lane, Job job, Done done) {
  auto result = std::make_shared<std::optional<decltype(job())>>();
  workers.run(
      bus::hanging_lane(lane), [result, job] { result->emplace(job()); },
      [result, done] { done(**result); });
}

}  // namespace

// The blocking part. is_synced() runs on one lane, and the other functions on the other.
class LayerKeeper::Disk {
 public:
  Disk(const std::shared_ptr<grpc::Channel>& channel, const LayerOptions& options)
      : runtime_(::runtime::v1::RuntimeService::NewStub(channel)),
        images_(::runtime::v1::ImageService::NewStub(channel)),
        snapshots_(snapshots::Snapshots::NewStub(channel)),
        socket_(options.socket),
        file_(options.file),
        is_own_runtime_(options.is_own_runtime) {}

  // Returns the number of snapshots that it has removed.
  Result<size_t> recover() {
    if (Status s = find_snapshotter(); !s) return s.error();
    std::vector<std::string> lines = read_lines(file_);
    synced_ = {lines.begin(), lines.end()};
    if (!is_own_runtime_ || snapshotter_.empty()) return size_t{0};
    auto all = list();
    if (!all) return all.error();
    // The layers of an earlier release are in no list. They are probably sound, so they are removed
    // only if that needs no pull, which could fail.
    if (!exists(file_) && !all->empty() && !has_all_downloads()) {
      if (Status s = sync(); !s) return Error(Code::kInternal, s.error().message);
      return size_t{0};
    }
    for (const LayerSnapshot& layer : *all) {
      if (!layer.stamp.empty() && !synced_.contains(layer.stamp)) doubtful_.insert(layer.stamp);
    }
    auto removed = remove_doubtful(*all);
    if (!removed || exists(file_)) return removed;
    if (Status s = write_file(file_, ""); !s) return Error(Code::kInternal, s.error().message);
    return removed;
  }

  bool is_synced(const std::string& id) {
    if (snapshotter_.empty()) return true;
    std::string stamp = stat(stat(id).parent).stamp;
    std::lock_guard lock(mutex_);
    return synced_.contains(stamp) || doubtful_.contains(stamp);
  }

  // The layers are listed first: one that is unpacked during the sync may miss it.
  Status sync() {
    if (snapshotter_.empty()) return {};
    auto all = list();
    if (!all) return all.error();
    std::set<std::string> stamps;
    for (const LayerSnapshot& layer : *all) {
      if (!layer.stamp.empty() && !doubtful_.contains(layer.stamp)) stamps.insert(layer.stamp);
    }
    if (std::ranges::includes(synced_, stamps)) return {};
    if (Status s = sync_file_system(directory_); !s) return s;
    std::string text;
    for (const std::string& stamp : stamps) text += stamp + "\n";
    if (Status s = write_file(file_, text); !s) return s;
    std::lock_guard lock(mutex_);
    synced_ = std::move(stamps);
    return {};
  }

 private:
  Status find_snapshotter() {
    constexpr std::string_view kPrefix = "io.containerd.snapshotter.v1.";
    LayerCall call;
    ::runtime::v1::ImageFsInfoResponse info;
    if (grpc::Status s = images_->ImageFsInfo(&call, {}, &info); !s.ok())
      return error_of(s, "image directory");
    if (info.image_filesystems().empty()) return {};
    directory_ = info.image_filesystems(0).fs_id().mountpoint();
    std::string name = directory_.filename();
    if (name.starts_with(kPrefix)) snapshotter_ = name.substr(kPrefix.size());
    return {};
  }

  Result<size_t> remove_doubtful(const std::vector<LayerSnapshot>& all) {
    auto live = live_ids();
    if (!live) return live.error();
    const std::vector<std::string> names = doubtful_snapshots(all, synced_, *live);
    for (const std::string& name : names) {
      LayerCall call;
      snapshots::Empty none;
      grpc::Status s = snapshots_->Remove(&call, key_of(name), &none);
      if (!s.ok() && s.error_code() != grpc::StatusCode::NOT_FOUND)
        return error_of(s, "remove a layer");
    }
    return names.size();
  }

  // containerd doesn't download a layer that it has unpacked from another image's file.
  bool has_all_downloads() const {
    const agents::ContentStore content(directory_.parent_path());
    auto images = agents::list_images(socket_);
    return images && std::ranges::all_of(*images, [&](const agents::NamedImage& image) {
             return content.contents_of(image.digest).complete;
           });
  }

  Result<std::set<std::string>> live_ids() {
    namespace v1 = ::runtime::v1;
    LayerCall first, second;
    v1::ListPodSandboxResponse sandboxes;
    v1::ListContainersResponse containers;
    grpc::Status s = runtime_->ListPodSandbox(&first, {}, &sandboxes);
    if (s.ok()) s = runtime_->ListContainers(&second, {}, &containers);
    if (!s.ok()) return error_of(s, "list containers");
    std::set<std::string> out;
    for (const auto& sandbox : sandboxes.items()) {
      if (sandbox.state() == v1::SANDBOX_READY) out.insert(sandbox.id());
    }
    for (const auto& c : containers.containers()) {
      bool never_starts = c.state() == v1::CONTAINER_CREATED && !out.contains(c.pod_sandbox_id());
      if (c.state() != v1::CONTAINER_EXITED && !never_starts) out.insert(c.id());
    }
    return out;
  }

  Result<std::vector<LayerSnapshot>> list() {
    LayerCall call;
    snapshots::ListRequest request;
    request.set_snapshotter(snapshotter_);
    auto reader = snapshots_->List(&call, request);
    std::vector<LayerSnapshot> out;
    for (snapshots::ListResponse part; reader->Read(&part);)
      std::ranges::transform(part.info(), std::back_inserter(out), snapshot_of);
    if (grpc::Status s = reader->Finish(); !s.ok()) return error_of(s, "list layers");
    return out;
  }

  // Returns an empty snapshot after an error.
  LayerSnapshot stat(const std::string& name) {
    LayerCall call;
    snapshots::StatResponse found;
    if (name.empty() || !snapshots_->Stat(&call, key_of(name), &found).ok()) return {};
    return snapshot_of(found.info());
  }

  snapshots::KeyRequest key_of(const std::string& name) const {
    snapshots::KeyRequest out;
    out.set_snapshotter(snapshotter_);
    out.set_key(name);
    return out;
  }

  std::unique_ptr<::runtime::v1::RuntimeService::Stub> runtime_;
  std::unique_ptr<::runtime::v1::ImageService::Stub> images_;
  std::unique_ptr<snapshots::Snapshots::Stub> snapshots_;
  const std::string socket_, file_;
  const bool is_own_runtime_;
  // These three don't change after the recovery.
  std::filesystem::path directory_;
  std::string snapshotter_;  // "": the runtime isn't containerd
  // Layers that weren't listed at the start. No sync repairs them, so those that are still in use
  // stay out of the list, and a later start removes them.
  std::set<std::string> doubtful_;
  std::mutex mutex_;  // for changes of `synced_`, and for reads on the other lane
  std::set<std::string> synced_;
};

LayerKeeper::LayerKeeper(const std::shared_ptr<grpc::Channel>& channel, const LayerOptions& options)
    : workers_(options.workers),
      log_(options.log),
      disk_(std::make_shared<Disk>(channel, options)) {}

void LayerKeeper::recover(Done done) {
  if (has_recovered_) return done({});
  waiting_.push_back(std::move(done));
  if (waiting_.size() > 1) return;
  run_on_lane(
      workers_, kSyncLayersLane, [disk = disk_] { return disk->recover(); },
      lifetime_.bind([this](const Result<size_t>& removed) { on_recovered(removed); }));
}

// Only a runtime that is away is asked again. Any other failure must not keep all Pods from
// running.
void LayerKeeper::on_recovered(const Result<size_t>& removed) {
  Status result;
  if (removed) {
    if (*removed > 0) log_.info("image layers that may not be on the disk will be unpacked again");
  } else if (removed.error().code == Code::kUnavailable || removed.error().code == Code::kTimeout) {
    result = removed.error();
  } else {
    log_.warn("image layers may be spoiled: " + removed.error().message);
  }
  has_recovered_ = result.ok();
  for (const Done& done : std::exchange(waiting_, {})) done(result);
}

void LayerKeeper::sync(const std::string& id, std::function<void()> done) {
  if (!KUBUS_HOLDS(log_, has_recovered_)) return done();
  auto synced = lifetime_.bind([this, done](const Status& s) {
    if (!s) log_.warn("can't sync the layers of images: " + s.error().message);
    done();
  });
  run_on_lane(
      workers_, kCheckLayersLane, [disk = disk_, id] { return disk->is_synced(id); },
      lifetime_.bind([this, done, synced](bool is_synced) {
        if (is_synced) return done();
        run_on_lane(
            workers_, kSyncLayersLane, [disk = disk_] { return disk->sync(); }, synced);
      }));
}

}  // namespace kubus::kubelet
