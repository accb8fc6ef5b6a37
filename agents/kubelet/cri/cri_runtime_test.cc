#include "agents/kubelet/cri/cri_runtime.h"

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <stdlib.h>

#include <boost/asio/io_context.hpp>
#include <filesystem>
#include <optional>

#include "agents/kubelet/cri/calls.h"
#include "agents/kubelet/cri/testing.h"
#include "bus/metrics/metrics.h"
#include "cri.grpc.pb.h"

namespace kubus::kubelet {
namespace {

namespace pb = ::runtime::v1;

class Images final : public pb::ImageService::Service {
 public:
  grpc::Status PullImage(grpc::ServerContext* context, const pb::PullImageRequest* request,
                         pb::PullImageResponse* response) override {
    while (request->image().image() == "silent" && !context->IsCancelled())
      std::this_thread::yield();
    last = *request;
    response->set_image_ref("sha256:1");
    return grpc::Status::OK;
  }
  pb::PullImageRequest last;
};

// A runtime with one sandbox.
class Sandboxes final : public pb::RuntimeService::Service {
 public:
  grpc::Status Status(grpc::ServerContext*, const pb::StatusRequest* request,
                      pb::StatusResponse* response) override {
    if (request->verbose() && !config.empty()) (*response->mutable_info())["config"] = config;
    return grpc::Status::OK;
  }
  grpc::Status RunPodSandbox(grpc::ServerContext*, const pb::RunPodSandboxRequest* request,
                             pb::RunPodSandboxResponse*) override {
    sandbox = request->config();
    return grpc::Status::OK;
  }
  grpc::Status PodSandboxStatus(grpc::ServerContext*, const pb::PodSandboxStatusRequest*,
                                pb::PodSandboxStatusResponse* response) override {
    *response->mutable_status()->mutable_annotations() = sandbox.annotations();
    return grpc::Status::OK;
  }
  grpc::Status CreateContainer(grpc::ServerContext*, const pb::CreateContainerRequest* request,
                               pb::CreateContainerResponse*) override {
    of_container = request->sandbox_config();
    return grpc::Status::OK;
  }
  grpc::Status Version(grpc::ServerContext*, const pb::VersionRequest*,
                       pb::VersionResponse* response) override {
    response->set_runtime_name("containerd");
    response->set_runtime_version(version);
    return grpc::Status::OK;
  }
  grpc::Status GetContainerEvents(grpc::ServerContext* context, const pb::GetEventsRequest*,
                                  grpc::ServerWriter<pb::ContainerEventResponse>* out) override {
    if (version.starts_with("1.6")) return {grpc::StatusCode::UNIMPLEMENTED, ""};
    for (auto type : {pb::CONTAINER_STARTED_EVENT, pb::CONTAINER_STOPPED_EVENT}) {
      pb::ContainerEventResponse event;
      event.set_container_id("c");
      event.set_container_event_type(type);
      out->Write(event);
    }
    while (stays_open && !context->IsCancelled()) std::this_thread::yield();
    return grpc::Status::OK;
  }
  std::string version;
  bool stays_open = false;
  std::string config = R"({"containerd":{"defaultRuntimeName":"runc","runtimes":{
      "runc":{"options":{"SystemdCgroup":true}},"plain":{"options":null}}}})";
  pb::PodSandboxConfig sandbox, of_container;
};

class CriRuntimeTest : public testing::Test {
 protected:
  CriRuntimeTest() {
    std::string pattern = testing::TempDir() + "cri-XXXXXX";
    dir_ = ::mkdtemp(pattern.data());
    endpoint_ = "unix://" + dir_ + "/s";
    grpc::ServerBuilder builder;
    builder.AddListeningPort(endpoint_, grpc::InsecureServerCredentials());
    builder.RegisterService(&images_);
    builder.RegisterService(&sandboxes_);
    server_ = builder.BuildAndStart();
    runtime_ = make_cri_runtime(loop_, endpoint_, queue_.post());
  }
  ~CriRuntimeTest() override {
    runtime_.reset();
    server_->Shutdown();
    std::filesystem::remove_all(dir_);
  }
  const pb::PullImageRequest& pull(const Credentials& with) {
    std::optional<Result<std::string>> pulled;
    runtime_->pull_image("registry.example/web:1", with,
                         [&](Result<std::string> r) { pulled = r; });
    while (!pulled) queue_.run_one();
    EXPECT_TRUE(*pulled);
    return images_.last;
  }
  // Starts a sandbox and a container. Returns their cgroup parent, or the error.
  std::string parent_of(const SandboxConfig& config) {
    std::optional<Result<std::string>> id;
    runtime_->run_sandbox(config, [&](Result<std::string> r) { id = r; });
    while (!id) queue_.run_one();
    if (!*id) return id->error().message;
    id.reset();
    runtime_->create_container("s", {}, config, [&](Result<std::string> r) { id = r; });
    while (!id) queue_.run_one();
    EXPECT_TRUE(*id);
    EXPECT_EQ(sandboxes_.of_container.linux().cgroup_parent(),
              sandboxes_.sandbox.linux().cgroup_parent());
    return sandboxes_.sandbox.linux().cgroup_parent();
  }

  std::string dir_, endpoint_;
  Images images_;
  Sandboxes sandboxes_;
  std::unique_ptr<grpc::Server> server_;
  boost::asio::io_context loop_;
  PostQueue queue_;
  std::unique_ptr<Runtime> runtime_;
};

// An empty AuthConfig would count as credentials.
TEST_F(CriRuntimeTest, WithoutCredentialsTheRuntimeUsesItsOwn) {
  EXPECT_FALSE(pull({}).has_auth());
  const pb::PullImageRequest& request = pull({.user = "jane", .password = "secret"});
  EXPECT_EQ(request.auth().username(), "jane");
  EXPECT_EQ(request.auth().password(), "secret");
}

TEST_F(CriRuntimeTest, TheDurationOfACallIsMeasured) {
  const metrics::Histogram& pulls = metrics::durations(
      "kubelet_runtime_operations_duration_seconds", "", {{"operation_type", "pull"}});
  const auto before = pulls.Collect().histogram;
  pull({});
  const auto after = pulls.Collect().histogram;
  EXPECT_EQ(after.sample_count, before.sample_count + 1);
  EXPECT_GT(after.sample_sum, before.sample_sum);
}

TEST_F(CriRuntimeTest, APullCanBeCancelled) {
  std::optional<Result<std::string>> pulled;
  auto cancel = runtime_->pull_image("silent", {}, [&](Result<std::string> r) { pulled = r; });
  cancel();
  while (!pulled) queue_.run_one();
  ASSERT_FALSE(*pulled);
  EXPECT_EQ(pulled->error().code, Code::kUnavailable);
  cancel();
}

TEST_F(CriRuntimeTest, OnlyAHandlerWithSystemdCgroupsGetsASlice) {
  SandboxConfig config;
  EXPECT_EQ(parent_of(config), "/kubus.slice");
  config.runtime_handler = "plain";
  config.annotations["io.kubus.slice"] = "of the Pod";
  EXPECT_EQ(parent_of(config), "");
  sandboxes_.config.clear();
  EXPECT_EQ(parent_of({}), "");
}

TEST_F(CriRuntimeTest, PodLevelResourcesAreNotDroppedForASlice) {
  SandboxConfig config;
  config.cgroup_parent = "/kubus/u";
  EXPECT_TRUE(parent_of(config).starts_with("Pod-level resources need the cgroupfs driver"));
  config.runtime_handler = "plain";
  EXPECT_EQ(parent_of(config), "/kubus/u");
}

TEST_F(CriRuntimeTest, EventsArriveInOrderUntilTheStreamEnds) {
  std::string seen;
  auto watch = [&](const char* version, const char* until) {
    seen.clear();
    sandboxes_.version = version;
    runtime_->watch_events(
        [&](const RuntimeEvent& e) {
          seen += e.id + (e.shared ? " shared" : "") + (e.ended ? " ended, " : ", ");
        },
        [&](const Status& s) { seen += s ? "closed." : "failed."; });
    while (!seen.ends_with(until)) queue_.run_one();
    return seen;
  };
  EXPECT_EQ(watch("1.6.20", "."), "failed.");
  EXPECT_EQ(watch("1.7.24", "."), "c shared, c shared ended, closed.");
  EXPECT_EQ(watch("v2.4.3", "."), "c, c ended, closed.");
  sandboxes_.stays_open = true;
  watch("v2.4.3", "ended, ");  // the destructor cancels it
}

TEST(GrpcErrors, DockersErrorsGetTheirCodes) {
  auto code = [](const char* text) { return error_of({grpc::StatusCode::UNKNOWN, text}, "").code; };
  EXPECT_EQ(code("Error response from daemon: No such container: 12ab"), Code::kNotFound);
  EXPECT_EQ(code("Cannot connect to the Docker daemon at unix:///s."), Code::kUnavailable);
}

TEST(GrpcErrors, ExhaustedResourcesLeaveTheOutcomeOpen) {
  EXPECT_EQ(error_of({grpc::StatusCode::UNKNOWN, "server is not initialized yet"}, "list").code,
            Code::kUnavailable);
  EXPECT_EQ(error_of({grpc::StatusCode::RESOURCE_EXHAUSTED, "busy"}, "stage").code,
            Code::kUnavailable);
}

}  // namespace
}  // namespace kubus::kubelet
