#include "agents/kubelet/cri/device_plugins.h"

#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>
#include <stdlib.h>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <condition_variable>
#include <filesystem>
#include <fstream>
#include <mutex>

#include "device_plugin.grpc.pb.h"

namespace kubus::kubelet {
namespace {

namespace plugin = v1beta1;

// A device plugin with two devices, one of them broken until heal().
class TestPlugin final : public plugin::DevicePlugin::Service {
 public:
  explicit TestPlugin(const std::string& socket) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("unix:" + socket, grpc::InsecureServerCredentials());
    builder.RegisterService(this);
    server_ = builder.BuildAndStart();
  }
  ~TestPlugin() override { stop(); }

  void heal() { set(&healed_); }
  void stop() {
    set(&stopped_);
    server_->Shutdown(std::chrono::system_clock::now());
  }

  grpc::Status ListAndWatch(grpc::ServerContext*, const plugin::Empty*,
                            grpc::ServerWriter<plugin::ListAndWatchResponse>* out) override {
    std::unique_lock lock(mutex_);
    out->Write(list());
    changed_.wait(lock, [this] { return healed_ || stopped_; });
    out->Write(list());
    changed_.wait(lock, [this] { return stopped_; });
    return grpc::Status::OK;
  }
  grpc::Status GetPreferredAllocation(grpc::ServerContext*,
                                      const plugin::PreferredAllocationRequest* r,
                                      plugin::PreferredAllocationResponse* out) override {
    const auto& free = r->container_requests(0).available_deviceids();
    out->add_container_responses()->add_deviceids(free.Get(free.size() - 1));
    return grpc::Status::OK;
  }
  grpc::Status Allocate(grpc::ServerContext*, const plugin::AllocateRequest* r,
                        plugin::AllocateResponse* out) override {
    const std::string& id = r->container_requests(0).devices_ids(0);
    if (id == "bad") return {grpc::StatusCode::INTERNAL, "the device is broken"};
    auto* response = out->add_container_responses();
    (*response->mutable_envs())["GPU"] = id;
    auto* mount = response->add_mounts();
    mount->set_container_path("/lib/gpu");
    mount->set_host_path("/opt/gpu");
    mount->set_read_only(true);
    auto* device = response->add_devices();
    device->set_container_path("/dev/gpu");
    device->set_host_path("/dev/gpu" + id);
    device->set_permissions("rw");
    (*response->mutable_annotations())["a"] = "b";
    response->add_cdi_devices()->set_name("example.com/gpu=" + id);
    return grpc::Status::OK;
  }
  grpc::Status PreStartContainer(grpc::ServerContext*, const plugin::PreStartContainerRequest*,
                                 plugin::PreStartContainerResponse*) override {
    return grpc::Status::OK;
  }

 private:
  void set(bool* flag) {
    std::lock_guard lock(mutex_);
    *flag = true;
    changed_.notify_all();
  }
  plugin::ListAndWatchResponse list() const {
    plugin::ListAndWatchResponse out;
    for (const char* id : {"0", "1"}) {
      auto* device = out.add_devices();
      device->set_id(id);
      device->set_health(id[0] == '0' || healed_ ? "Healthy" : "Unhealthy");
    }
    return out;
  }

  std::mutex mutex_;
  std::condition_variable changed_;
  bool healed_ = false, stopped_ = false;
  std::unique_ptr<grpc::Server> server_;
};

class DevicePluginsTest : public testing::Test {
 protected:
  DevicePluginsTest() {
    std::string pattern = testing::TempDir() + "plugins-XXXXXX";
    dir_ = ::mkdtemp(pattern.data());
    plugins_ = make_device_plugins(loop_, dir_, [this](auto f) { boost::asio::post(loop_, f); });
  }
  ~DevicePluginsTest() override {
    plugins_.reset();
    std::filesystem::remove_all(dir_);
  }

  bool wait_until(const std::function<bool()>& holds) {
    auto end = std::chrono::steady_clock::now() + std::chrono::seconds(20);
    while (!holds() && std::chrono::steady_clock::now() < end)
      loop_.run_one_for(std::chrono::seconds(1));
    return holds();
  }

  // Registers from another thread, as a plugin does, while the loop runs.
  grpc::Status register_plugin(const std::string& version, const std::string& resource,
                               const std::string& endpoint = "gpu.sock") {
    grpc::Status out;
    std::atomic<bool> done = false;
    std::thread thread([&] {
      auto stub = plugin::Registration::NewStub(grpc::CreateChannel(
          "unix:" + dir_ + "/kubelet.sock", grpc::InsecureChannelCredentials()));
      grpc::ClientContext context;
      plugin::RegisterRequest request;
      request.set_version(version);
      request.set_resource_name(resource);
      request.set_endpoint(endpoint);
      request.mutable_options()->set_pre_start_required(true);
      plugin::Empty answer;
      out = stub->Register(&context, request, &answer);
      done = true;
      boost::asio::post(loop_, [] {});
    });
    EXPECT_TRUE(wait_until([&] { return done.load(); }));
    thread.join();
    return out;
  }

  boost::asio::io_context loop_;
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{
      loop_.get_executor()};
  std::string dir_;
  std::unique_ptr<DevicePlugins> plugins_;
};

TEST_F(DevicePluginsTest, PluginsRegister) {
  std::vector<PluginInfo> registered;
  ASSERT_TRUE(plugins_->listen([&](const PluginInfo& info) { registered.push_back(info); }));
  EXPECT_TRUE(register_plugin("v1beta1", "example.com/gpu").ok());
  ASSERT_TRUE(wait_until([&] { return registered.size() == 1; }));
  EXPECT_EQ(registered[0].resource, "example.com/gpu");
  EXPECT_EQ(registered[0].endpoint, "gpu.sock");
  EXPECT_TRUE(registered[0].pre_start);
  EXPECT_FALSE(registered[0].prefers);
  EXPECT_NE(register_plugin("v1alpha", "example.com/gpu").error_message().find("use v1beta1"),
            std::string::npos);
  EXPECT_NE(register_plugin("v1beta1", "gpu").error_message().find("DOMAIN/NAME"),
            std::string::npos);
  EXPECT_FALSE(register_plugin("v1beta1", "example.com/gpu", "../x.sock").ok());
  EXPECT_EQ(registered.size(), 1u);
}

TEST_F(DevicePluginsTest, AStartRemovesTheSocketsOfPlugins) {
  TestPlugin server(dir_ + "/gpu.sock");
  std::ofstream(dir_ + "/resources") << "example.com/gpu\n";
  ASSERT_TRUE(plugins_->listen([](const PluginInfo&) {}));
  EXPECT_FALSE(std::filesystem::exists(dir_ + "/gpu.sock"));
  EXPECT_TRUE(std::filesystem::exists(dir_ + "/resources"));
}

TEST_F(DevicePluginsTest, DevicesAreWatchedAndAllocated) {
  TestPlugin server(dir_ + "/gpu.sock");
  std::vector<PluginDevice> devices;
  bool lost = false;
  auto connection = plugins_->connect(
      "gpu.sock",
      {.devices = [&](const auto& all) { devices = all; }, .lost = [&] { lost = true; }});
  ASSERT_TRUE(wait_until([&] { return devices.size() == 2; }));
  EXPECT_TRUE(devices[0].healthy);
  EXPECT_FALSE(devices[1].healthy);
  server.heal();
  EXPECT_TRUE(wait_until([&] { return devices[1].healthy; }));

  std::vector<std::string> preferred;
  connection->prefer({"0", "1"}, {}, 1, [&](auto r) { preferred = *r; });
  EXPECT_TRUE(wait_until([&] { return preferred == std::vector<std::string>{"1"}; }));
  std::optional<DeviceParts> parts;
  connection->allocate({"1"}, [&](auto r) { parts = *r; });
  ASSERT_TRUE(wait_until([&] { return parts.has_value(); }));
  EXPECT_EQ(parts->environment[0], std::pair(std::string("GPU"), std::string("1")));
  EXPECT_EQ(parts->mounts[0].host_path, "/opt/gpu");
  EXPECT_TRUE(parts->mounts[0].read_only);
  EXPECT_EQ(parts->devices[0].host_path, "/dev/gpu1");
  EXPECT_EQ(parts->cdi_devices[0], "example.com/gpu=1");
  EXPECT_EQ(parts->annotations["a"], "b");
  std::string trouble;
  connection->allocate({"bad"}, [&](auto r) { trouble = r.error().message; });
  EXPECT_TRUE(wait_until([&] { return trouble.find("broken") != std::string::npos; }));
  bool prepared = false;
  connection->pre_start({"1"}, [&](Status s) { prepared = s.ok(); });
  EXPECT_TRUE(wait_until([&] { return prepared; }));
  server.stop();
  EXPECT_TRUE(wait_until([&] { return lost; }));
}

}  // namespace
}  // namespace kubus::kubelet
