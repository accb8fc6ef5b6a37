#include "agents/kubelet/cri/csi_plugins.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

#include "agents/kubelet/cri/calls.h"
#include "csi.grpc.pb.h"
#include "plugin_registration.grpc.pb.h"
#include "schemas/lib/base/lifetime.h"
#include "schemas/lib/base/phrases.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

using NodeStub = csi::v1::Node::Stub;
using RegistrationStub = pluginregistration::Registration::Stub;

// Drivers may ask their cloud before they answer; Kubernetes gives each call two minutes.
constexpr std::chrono::seconds kQuestionTimeout{10}, kDriverTimeout{120};

void set_capability(const CsiRequest& from, csi::v1::VolumeCapability* to) {
  to->mutable_access_mode()->set_mode(static_cast<int32_t>(from.access));
  if (from.block) return void(to->mutable_block());
  auto* mount = to->mutable_mount();
  mount->set_fs_type(from.fs_type);
  mount->mutable_mount_flags()->Assign(from.mount_flags.begin(), from.mount_flags.end());
  mount->set_volume_mount_group(from.group);
}

template <class Message>
Message message_about(const CsiRequest& r) {
  Message out;
  out.set_volume_id(r.volume_id);
  out.set_staging_target_path(r.staging_path);
  set_capability(r, out.mutable_volume_capability());
  out.mutable_secrets()->insert(r.secrets.begin(), r.secrets.end());
  return out;
}

template <class Message>
Message message_with_contexts(const CsiRequest& r) {
  auto out = message_about<Message>(r);
  out.mutable_publish_context()->insert(r.publish_context.begin(), r.publish_context.end());
  out.mutable_volume_context()->insert(r.volume_context.begin(), r.volume_context.end());
  return out;
}

CsiCapabilities capabilities_in(const csi::v1::NodeGetCapabilitiesResponse& response) {
  using Type = csi::v1::NodeGetCapabilitiesResponse;
  CsiCapabilities out;
  for (const auto& each : response.capabilities()) {
    out.stages |= each.rpc().type() == Type::STAGE_UNSTAGE_VOLUME;
    out.expands |= each.rpc().type() == Type::EXPAND_VOLUME;
    out.counts_writers |= each.rpc().type() == Type::SINGLE_NODE_MULTI_WRITER;
    out.sets_group |= each.rpc().type() == Type::VOLUME_MOUNT_GROUP;
  }
  return out;
}

// Each call has a connection of its own: plugins restart, and calls are rare.
class GrpcCsiPlugins final : public CsiPlugins {
 public:
  GrpcCsiPlugins(std::string registry, Post post)
      : registry_(std::move(registry)), post_(std::move(post)) {}

  CsiMap sockets() override {
    CsiMap out;
    std::error_code code;
    for (std::filesystem::recursive_directory_iterator at(registry_, code), end; !code && at != end;
         at.increment(code)) {
      struct stat info {};
      if (at->path().filename().string().starts_with('.')) continue;
      if (::stat(at->path().c_str(), &info) != 0 || !S_ISSOCK(info.st_mode)) continue;
      out[at->path()] =
          fmt::format("{} {} {}", info.st_ino, info.st_mtim.tv_sec, info.st_mtim.tv_nsec);
    }
    return out;
  }

  void get_offer(const std::string& socket, Done<PluginOffer> done) override {
    send(socket, &RegistrationStub::PrepareAsyncGetInfo, {}, kQuestionTimeout, "GetInfo",
         std::move(done), [](const pluginregistration::PluginInfo& r) {
           const auto& versions = r.supported_versions();
           return PluginOffer{r.type(), r.name(), r.endpoint(), {versions.begin(), versions.end()}};
         });
  }

  void notify(const std::string& socket, const std::string& refusal) override {
    pluginregistration::RegistrationStatus status;
    status.set_plugin_registered(refusal.empty());
    status.set_error(refusal);
    send(socket, &RegistrationStub::PrepareAsyncNotifyRegistrationStatus, status, kQuestionTimeout,
         "NotifyRegistrationStatus", Done<void>([](const Status&) {}),
         [](const pluginregistration::Empty&) { return Status(); });
  }

  void get_node_info(const std::string& endpoint, Done<CsiNodeInfo> done) override {
    send(
        endpoint, &NodeStub::PrepareAsyncNodeGetInfo, {}, kDriverTimeout, "NodeGetInfo",
        std::move(done), [](const csi::v1::NodeGetInfoResponse& r) {
          const auto& labels = r.accessible_topology().segments();
          return CsiNodeInfo{r.node_id(), r.max_volumes_per_node(), {labels.begin(), labels.end()}};
        });
  }

  void get_capabilities(const std::string& endpoint, Done<CsiCapabilities> done) override {
    send(endpoint, &NodeStub::PrepareAsyncNodeGetCapabilities, {}, kDriverTimeout,
         "NodeGetCapabilities", std::move(done), capabilities_in);
  }

  void call(const std::string& endpoint, CsiCall which, const CsiRequest& r,
            Done<void> done) override {
    auto run = [&](auto prepare, const auto& message, const char* what) {
      send(endpoint, prepare, message, kDriverTimeout, what, std::move(done),
           [](const csi::v1::Empty&) { return Status(); });
    };
    csi::v1::VolumeAtPath place;
    place.set_volume_id(r.volume_id);
    place.set_path(which == CsiCall::kUnstage ? r.staging_path : r.target_path);
    switch (which) {
      case CsiCall::kStage:
        return run(&NodeStub::PrepareAsyncNodeStageVolume,
                   message_with_contexts<csi::v1::NodeStageVolumeRequest>(r), "NodeStageVolume");
      case CsiCall::kUnstage:
        return run(&NodeStub::PrepareAsyncNodeUnstageVolume, place, "NodeUnstageVolume");
      case CsiCall::kPublish: {
        auto message = message_with_contexts<csi::v1::NodePublishVolumeRequest>(r);
        message.set_target_path(r.target_path);
        message.set_readonly(r.read_only);
        return run(&NodeStub::PrepareAsyncNodePublishVolume, message, "NodePublishVolume");
      }
      case CsiCall::kUnpublish:
        return run(&NodeStub::PrepareAsyncNodeUnpublishVolume, place, "NodeUnpublishVolume");
      case CsiCall::kExpand: {
        auto message = message_about<csi::v1::NodeExpandVolumeRequest>(r);
        message.set_volume_path(r.target_path);
        message.mutable_capacity_range()->set_required_bytes(r.bytes);
        return run(&NodeStub::PrepareAsyncNodeExpandVolume, message, "NodeExpandVolume");
      }
    }
  }

 private:
  template <class Stub, class Request, class Response, class T, class Convert>
  void send(const std::string& socket,
            std::unique_ptr<grpc::ClientAsyncResponseReader<Response>> (Stub::*prepare)(
                grpc::ClientContext*, const Request&, grpc::CompletionQueue*),
            const Request& request, std::chrono::seconds timeout, const char* what, Done<T> done,
            Convert convert) {
    // The address of a socket has room for 107 bytes, so it is named by a descriptor.
    int fd = ::open(socket.c_str(), O_PATH | O_CLOEXEC);
    if (fd < 0) {
      return post_(
          lifetime_.bind([done = std::move(done), error = errno_error(socket, Code::kUnavailable)] {
            done(error);
          }));
    }
    if (!calls_) calls_ = std::make_unique<GrpcCalls>(post_);
    grpc::ChannelArguments settings = direct_channel();
    settings.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
    std::string address = fmt::format("unix:/proc/self/fd/{}", fd);
    std::shared_ptr<Stub> stub(
        new Stub(grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), settings)),
        [fd](Stub* ended) {
          delete ended;
          ::close(fd);
        });
    calls_->call<Stub, Request, Response>(
        *stub, prepare, request, timeout, what,
        [stub, socket, done = std::move(done), convert](Result<Response*> r) {
          if (r) return done(convert(**r));
          constexpr std::string_view kGrpcNoListener = "failed to connect to all addresses";
          if (!has_phrase(r.error().message, kGrpcNoListener)) return done(r.error());
          done(Error(Code::kUnavailable, fmt::format("nothing listens at {}", socket)));
        });
  }

  std::string registry_;
  Post post_;
  std::unique_ptr<GrpcCalls> calls_;
  Lifetime lifetime_;
};

}  // namespace

std::unique_ptr<CsiPlugins> make_csi_plugins(std::string registry, Post post) {
  return std::make_unique<GrpcCsiPlugins>(std::move(registry), std::move(post));
}

}  // namespace kubus::kubelet
