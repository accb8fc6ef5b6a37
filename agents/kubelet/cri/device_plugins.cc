#include "agents/kubelet/cri/device_plugins.h"

#include <fcntl.h>
#include <grpcpp/server_posix.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/local/stream_protocol.hpp>
#include <filesystem>
#include <thread>

#include "agents/kubelet/cri/calls.h"
#include "device_plugin.grpc.pb.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {
namespace {

namespace fs = std::filesystem;
namespace plugin = v1beta1;
using Socket = boost::asio::local::stream_protocol;

constexpr const char *kVersion = "v1beta1", *kHealthy = "Healthy";
constexpr std::chrono::seconds kCallTimeout{30};

DeviceParts from(const plugin::ContainerAllocateResponse& r) {
  DeviceParts out;
  out.environment.assign(r.envs().begin(), r.envs().end());
  for (const auto& m : r.mounts())
    out.mounts.push_back({m.container_path(), m.host_path(), m.read_only()});
  for (const auto& d : r.devices())
    out.devices.push_back({d.container_path(), d.host_path(), d.permissions()});
  for (const auto& d : r.cdi_devices()) out.cdi_devices.push_back(d.name());
  out.annotations = Labels(r.annotations().begin(), r.annotations().end());
  return out;
}

// ---- one plugin ----

class GrpcPlugin final : public DevicePlugin {
 public:
  GrpcPlugin(const std::string& socket, DevicePlugins::Watcher watcher, Post post)
      : stub_(plugin::DevicePlugin::NewStub(grpc::CreateCustomChannel(
            "unix:" + socket, grpc::InsecureChannelCredentials(), direct_channel()))),
        watcher_(std::move(watcher)),
        post_(post),
        calls_(std::move(post)),
        thread_([this, owner = lifetime_.watch()] { watch(owner); }) {}

  ~GrpcPlugin() override {
    lifetime_.end_callbacks();
    context_.TryCancel();
    thread_.join();
  }

  void prefer(const Ids& free, const Ids& included, size_t count, Done<Ids> done) override {
    plugin::PreferredAllocationRequest request;
    auto* wanted = request.add_container_requests();
    wanted->mutable_available_deviceids()->Assign(free.begin(), free.end());
    wanted->mutable_must_include_deviceids()->Assign(included.begin(), included.end());
    wanted->set_allocation_size(static_cast<int32_t>(count));
    call(&Stub::PrepareAsyncGetPreferredAllocation, request, "GetPreferredAllocation",
         std::move(done), [](const plugin::PreferredAllocationResponse& r) -> Result<Ids> {
           if (r.container_responses_size() != 1) return incomplete();
           const auto& ids = r.container_responses(0).deviceids();
           return Ids(ids.begin(), ids.end());
         });
  }

  void allocate(const Ids& ids, Done<DeviceParts> done) override {
    plugin::AllocateRequest request;
    request.add_container_requests()->mutable_devices_ids()->Assign(ids.begin(), ids.end());
    call(&Stub::PrepareAsyncAllocate, request, "Allocate", std::move(done),
         [](const plugin::AllocateResponse& r) -> Result<DeviceParts> {
           if (r.container_responses_size() != 1) return incomplete();
           return from(r.container_responses(0));
         });
  }

  void pre_start(const Ids& ids, Done<void> done) override {
    plugin::PreStartContainerRequest request;
    request.mutable_devices_ids()->Assign(ids.begin(), ids.end());
    call(&Stub::PrepareAsyncPreStartContainer, request, "PreStartContainer", std::move(done),
         [](const plugin::PreStartContainerResponse&) { return Status(); });
  }

 private:
  using Stub = plugin::DevicePlugin::Stub;

  static Error incomplete() {
    return Error(Code::kInvalid, "the device plugin's answer isn't for one container");
  }

  template <class Request, class Response, class T, class Convert>
  void call(std::unique_ptr<grpc::ClientAsyncResponseReader<Response>> (Stub::*prepare)(
                grpc::ClientContext*, const Request&, grpc::CompletionQueue*),
            const Request& request, const char* what, Done<T> done, Convert convert) {
    calls_.call<Stub, Request, Response>(*stub_, prepare, request, kCallTimeout, what,
                                         [done = std::move(done), convert](Result<Response*> r) {
                                           if (!r) return done(r.error());
                                           done(convert(**r));
                                         });
  }

  // Reads the list of devices and its changes, on a thread of its own.
  void watch(const Lifetime::Watch& owner) {
    auto reader = stub_->ListAndWatch(&context_, plugin::Empty());
    plugin::ListAndWatchResponse list;
    while (reader->Read(&list)) {
      std::vector<PluginDevice> devices;
      for (const auto& d : list.devices()) devices.push_back({d.id(), d.health() == kHealthy});
      post_(owner.bind([this, devices = std::move(devices)] { watcher_.devices(devices); }));
    }
    reader->Finish();
    post_(owner.bind([this] {
      auto lost = watcher_.lost;  // destroys this
      lost();
    }));
  }

  std::unique_ptr<Stub> stub_;
  DevicePlugins::Watcher watcher_;
  Post post_;
  grpc::ClientContext context_;
  Lifetime lifetime_;
  GrpcCalls calls_;
  std::thread thread_;
};

// ---- registrations ----

class Registry final : public plugin::Registration::Service {
 public:
  explicit Registry(std::function<void(PluginInfo)> accept) : accept_(std::move(accept)) {}

  grpc::Status Register(grpc::ServerContext*, const plugin::RegisterRequest* r,
                        plugin::Empty*) override {
    if (r->version() != kVersion)
      return invalid("the version \"" + r->version() + "\" isn't supported; use " + kVersion);
    if (!is_extended_resource(r->resource_name()))
      return invalid("the resource name \"" + r->resource_name() + "\" must be DOMAIN/NAME");
    if (r->endpoint().empty() || r->endpoint() != fs::path(r->endpoint()).filename())
      return invalid("the endpoint \"" + r->endpoint() +
                     "\" must be the name of a socket in the directory of the plugins");
    accept_({r->resource_name(), r->endpoint(), r->options().get_preferred_allocation_available(),
             r->options().pre_start_required()});
    return grpc::Status::OK;
  }

 private:
  static grpc::Status invalid(const std::string& why) {
    return {grpc::StatusCode::INVALID_ARGUMENT, why};
  }
  std::function<void(PluginInfo)> accept_;
};

class GrpcPlugins final : public DevicePlugins {
 public:
  GrpcPlugins(boost::asio::io_context& loop, std::string dir, Post post)
      : acceptor_(loop), dir_(std::move(dir)), post_(std::move(post)) {}

  ~GrpcPlugins() override {
    lifetime_.end_callbacks();
    if (server_) server_->Shutdown(gpr_inf_past(GPR_CLOCK_REALTIME));
  }

  Status listen(std::function<void(const PluginInfo&)> on_register) override {
    on_register_ = std::move(on_register);
    std::string path = dir_ + "/kubelet.sock";
    std::error_code code;
    fs::create_directories(dir_, code);
    fs::remove(path, code);
    remove_plugin_sockets();
    try {
      acceptor_.open(Socket());
      acceptor_.bind(Socket::endpoint(path));
      acceptor_.listen();
    } catch (const boost::system::system_error& e) {
      return Error(Code::kUnavailable, "can't listen at " + path + ": " + e.what());
    }
    accept();
    return {};
  }

  std::unique_ptr<DevicePlugin> connect(const std::string& endpoint, Watcher watcher) override {
    return std::make_unique<GrpcPlugin>(dir_ + "/" + endpoint, std::move(watcher), post_);
  }

 private:
  // The protocol's signal to plugins that they must register again.
  void remove_plugin_sockets() {
    std::error_code code, ignored;
    for (fs::directory_iterator at(dir_, code), end; !code && at != end; at.increment(code)) {
      if (at->is_socket(ignored)) fs::remove(at->path(), ignored);
    }
  }

  void accept() {
    acceptor_.async_accept([this](const boost::system::error_code& error, Socket::socket socket) {
      if (error) return;
      serve(socket.release());
      accept();
    });
  }

  void serve(int connection) {
    if (!server_) start_server();
    ::fcntl(connection, F_SETFL, ::fcntl(connection, F_GETFL) | O_NONBLOCK);
    grpc::AddInsecureChannelFromFd(server_.get(), connection);
  }

  void start_server() {
    registry_ = std::make_unique<Registry>([this, owner = lifetime_.watch()](auto info) {
      post_(owner.bind([this, info] { on_register_(info); }));
    });
    grpc::ServerBuilder builder;
    builder.SetSyncServerOption(grpc::ServerBuilder::NUM_CQS, 1);
    builder.SetSyncServerOption(grpc::ServerBuilder::MAX_POLLERS, 1);
    builder.RegisterService(registry_.get());
    server_ = builder.BuildAndStart();
  }

  Socket::acceptor acceptor_;
  std::string dir_;
  Post post_;
  std::function<void(const PluginInfo&)> on_register_;
  Lifetime lifetime_;
  std::unique_ptr<Registry> registry_;
  std::unique_ptr<grpc::Server> server_;
};

}  // namespace

bool is_extended_resource(std::string_view name) {
  size_t slash = name.find('/');
  bool parts = slash != std::string_view::npos && slash > 0 && slash + 1 < name.size();
  return parts && name.find('/', slash + 1) == std::string_view::npos &&
         name.substr(0, slash).find("kubernetes.io") == std::string_view::npos &&
         name.rfind("requests.", 0) != 0;
}

std::unique_ptr<DevicePlugins> make_device_plugins(boost::asio::io_context& loop,
                                                   const std::string& dir, Post post) {
  return std::make_unique<GrpcPlugins>(loop, dir, std::move(post));
}

}  // namespace kubus::kubelet
