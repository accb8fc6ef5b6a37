#include "agents/kubelet/cri/layer_keeper.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "agents/kubelet/cri/calls.h"
#include "agents/kubelet/cri/layer_plan.h"
#include "bus/ports/lanes.h"
#include "cri.grpc.pb.h"
#include "services/common/host/image/content.h"
#include "services/common/host/image/image.h"
#include "services/common/host/os/file_system.h"
#include "snapshots.grpc.pb.h"

namespace kubus::kubelet {
namespace {

namespace snapshots = ::containerd::services::snapshots::v1;

using NameSet = std::set<std::string>;

constexpr const char* kLayersLane = "layers";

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

NameSet stamps_except(const std::vector<LayerSnapshot>& all, const NameSet& left_out) {
  NameSet out;
  for (const LayerSnapshot& layer : all) {
    if (!layer.stamp.empty() && !left_out.contains(layer.stamp)) out.insert(layer.stamp);
  }
  return out;
}

}  // namespace

// The blocking part, which runs on one lane. The file has a line for the stamp of each synced
// layer, and for the id of each synced image. Only a stamp contains a space.
class LayerKeeper::Disk {
 public:
  Disk(const std::shared_ptr<grpc::Channel>& channel, LayerOptions options)
      : runtime_(::runtime::v1::RuntimeService::NewStub(channel)),
        images_(::runtime::v1::ImageService::NewStub(channel)),
        snapshots_(snapshots::Snapshots::NewStub(channel)),
        options_(std::move(options)) {}

  // Returns the images that need no sync.
  Result<NameSet> recover() {
    if (Status s = find_snapshotter(); !s) return s.error();
    if (snapshotter_.empty()) return NameSet();
    auto all = list();
    if (!all) return all.error();
    NameSet images;
    for (const std::string& line : read_lines(options_.file))
      (line.find(' ') == std::string::npos ? images : synced_).insert(line);
    const NameSet unlisted = stamps_except(*all, synced_);
    if (!unlisted.empty()) images.clear();  // they may be of any image
    if (!options_.is_own_runtime) return images;
    // The layers of an earlier release are in no list. They are probably sound, so they are removed
    // only if that needs no pull, which could fail.
    const bool has_list = exists(options_.file);
    if (has_list || (!unlisted.empty() && has_all_downloads())) doubtful_ = unlisted;
    if (!has_list) (void)sync({});  // the first container's sync repeats this
    if (Status s = remove_doubtful(*all); !s) return s.error();
    return images;
  }

  // The layers are listed first: one that is unpacked during the sync may miss it.
  Status sync(const NameSet& images) {
    if (snapshotter_.empty()) return {};
    auto all = list();
    if (!all) return all.error();
    NameSet stamps = stamps_except(*all, doubtful_);
    if (!std::ranges::includes(synced_, stamps)) {
      if (Status s = sync_file_system(directory_); !s) return s;
    }
    synced_ = std::move(stamps);
    std::string text;
    for (const std::string& stamp : synced_) text += stamp + "\n";
    for (const std::string& image : images) text += image + "\n";
    return write_file(options_.file, text);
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

  Status remove_doubtful(const std::vector<LayerSnapshot>& all) {
    if (doubtful_.empty()) return {};
    auto live = live_ids();
    if (!live) return live.error();
    snapshots::KeyRequest request;
    request.set_snapshotter(snapshotter_);
    for (const std::string& name : doubtful_snapshots(all, synced_, *live)) {
      LayerCall call;
      snapshots::Empty none;
      request.set_key(name);
      grpc::Status s = snapshots_->Remove(&call, request, &none);
      if (!s.ok() && s.error_code() != grpc::StatusCode::NOT_FOUND)
        return error_of(s, "remove a layer");
    }
    return {};
  }

  // containerd doesn't download a layer that it has unpacked from another image's file.
  bool has_all_downloads() const {
    const agents::ContentStore content(directory_.parent_path());
    auto images = agents::list_images(options_.socket);
    return images && std::ranges::all_of(*images, [&](const agents::NamedImage& image) {
             return content.contents_of(image.digest).complete;
           });
  }

  Result<NameSet> live_ids() {
    namespace v1 = ::runtime::v1;
    LayerCall first, second;
    v1::ListPodSandboxResponse sandboxes;
    v1::ListContainersResponse containers;
    grpc::Status s = runtime_->ListPodSandbox(&first, {}, &sandboxes);
    if (s.ok()) s = runtime_->ListContainers(&second, {}, &containers);
    if (!s.ok()) return error_of(s, "list containers");
    NameSet out;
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

  std::unique_ptr<::runtime::v1::RuntimeService::Stub> runtime_;
  std::unique_ptr<::runtime::v1::ImageService::Stub> images_;
  std::unique_ptr<snapshots::Snapshots::Stub> snapshots_;
  const LayerOptions options_;
  std::filesystem::path directory_;
  std::string snapshotter_;  // "": the runtime isn't containerd
  NameSet synced_;
  // Layers that weren't listed at the start. No sync repairs them, so those that are still in use
  // stay out of the list, and a later start removes them.
  NameSet doubtful_;
};

LayerKeeper::LayerKeeper(const std::shared_ptr<grpc::Channel>& channel, const LayerOptions& options)
    : ports_(options.ports), disk_(std::make_shared<Disk>(channel, options)) {}

void LayerKeeper::recover(std::function<void(Status)> done) {
  if (has_recovered_) return done({});
  waiting_.push_back(std::move(done));
  if (waiting_.size() > 1) return;
  auto result = std::make_shared<Result<NameSet>>(NameSet());
  ports_.workers.run(
      bus::hanging_lane(kLayersLane), [result, disk = disk_] { *result = disk->recover(); },
      lifetime_.bind([this, result] { on_recovered(*result); }));
}

// Only a runtime that is away is asked again. Any other failure must not keep all Pods from
// running.
void LayerKeeper::on_recovered(const Result<NameSet>& synced_images) {
  Status result;
  if (synced_images) {
    synced_images_ = *synced_images;
  } else if (const Error& error = synced_images.error();
             error.code == Code::kUnavailable || error.code == Code::kTimeout) {
    result = error;
  } else {
    ports_.log.warn("image layers may be spoiled: " + error.message);
  }
  has_recovered_ = result.ok();
  for (const auto& done : std::exchange(waiting_, {})) done(result);
}

void LayerKeeper::sync(const std::string& image, std::function<void()> done) {
  if (synced_images_.contains(image)) return done();
  NameSet images = synced_images_;
  images.insert(image);
  auto result = std::make_shared<Status>();
  ports_.workers.run(
      bus::hanging_lane(kLayersLane),
      [result, images, disk = disk_] { *result = disk->sync(images); },
      lifetime_.bind([this, result, image, done = std::move(done)] {
        if (*result) {
          synced_images_.insert(image);
        } else {
          ports_.log.warn("can't sync the layers of images: " + result->error().message);
        }
        done();
      }));
}

void LayerKeeper::keep_only(const std::vector<Image>& present) {
  std::erase_if(synced_images_, [&](const std::string& id) {
    return std::ranges::count(present, id, &Image::id) == 0;
  });
}

}  // namespace kubus::kubelet
