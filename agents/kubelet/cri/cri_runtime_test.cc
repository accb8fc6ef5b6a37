#include "agents/kubelet/cri/cri_runtime.h"

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <stdlib.h>

#include <boost/asio/io_context.hpp>
#include <filesystem>
#include <optional>

#include "agents/kubelet/cri/calls.h"
#include "agents/kubelet/cri/testing.h"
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

class CriRuntimeTest : public testing::Test {
 protected:
  CriRuntimeTest() {
    std::string pattern = testing::TempDir() + "cri-XXXXXX";
    dir_ = ::mkdtemp(pattern.data());
    endpoint_ = "unix://" + dir_ + "/s";
    grpc::ServerBuilder builder;
    builder.AddListeningPort(endpoint_, grpc::InsecureServerCredentials());
    builder.RegisterService(&images_);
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

  std::string dir_, endpoint_;
  Images images_;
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

TEST_F(CriRuntimeTest, APullCanBeCancelled) {
  std::optional<Result<std::string>> pulled;
  auto cancel = runtime_->pull_image("silent", {}, [&](Result<std::string> r) { pulled = r; });
  cancel();
  while (!pulled) queue_.run_one();
  ASSERT_FALSE(*pulled);
  EXPECT_EQ(pulled->error().code, Code::kUnavailable);
  cancel();
}

TEST(GrpcErrors, ExhaustedResourcesLeaveTheOutcomeOpen) {
  EXPECT_EQ(error_of({grpc::StatusCode::RESOURCE_EXHAUSTED, "busy"}, "stage").code,
            Code::kUnavailable);
}

}  // namespace
}  // namespace kubus::kubelet
