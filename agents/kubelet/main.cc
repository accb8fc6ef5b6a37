#include <filesystem>

#include "agents/kubelet/calls/call_meter.h"
#include "agents/kubelet/cri/cri_runtime.h"
#include "agents/kubelet/cri/csi_plugins.h"
#include "agents/kubelet/hollow_nodes.h"
#include "agents/kubelet/kubelet.h"
#include "agents/kubelet/options.h"
#include "agents/kubelet/probes/edge/socket_network.h"
#include "agents/kubelet/storage/backups/sqlite/sqlite_copy.h"
#include "agents/kubelet/storage/rsync/rsync_files.h"
#include "agents/kubelet/storage/snapshots/subvolumes.h"
#include "agents/kubelet/storage/standbys/leases/kernel_leases.h"
#include "agents/kubelet/web/web_server.h"
#include "bus/host/program.h"
#include "bus/node_heartbeat.h"
#include "schemas/lib/base/numbers.h"
#include "services/common/host/image/hosts_file.h"
#include "services/common/host/node/stop_request.h"
#include "services/common/host/os/files.h"
#include "services/common/net/bytestream/program.h"
#include "services/common/net/bytestream/server.h"

namespace {

using namespace kubus;

int run_hollow(const bus::HostProgram& program, const kubelet::ProgramOptions& options) {
  const bus::Credentials& credentials = program.credentials();
  bus::HostOptions host_options = program.host_options();
  host_options.component = "hollow";
  if (!program.values().given("log-level")) host_options.log_level = bus::Level::kWarn;
  bus::Host host(std::move(host_options));
  std::vector<std::unique_ptr<kubelet::HollowMachine>> machines;
  for (size_t i = options.hollow_first; i < static_cast<size_t>(options.hollow); ++i)
    machines.push_back(std::make_unique<kubelet::HollowMachine>(host.ports().clock));
  const kubelet::NodeOptions& node = options.kubelet.node;
  kubelet::HollowNodes nodes(host.ports(), machines,
                             {.cluster = ClusterName(credentials.cluster),
                              .prefix = node.name,
                              .address = node.address,
                              .version = node.version,
                              .first = options.hollow_first,
                              .windows = options.hollow_windows,
                              .machine = node.machine,
                              .labels = node.labels,
                              .taints = node.taints});
  return host.run();
}

std::string images_port(const std::string& imported_host_file) {
  return agents::port_of_imported_host(read_or_empty(imported_host_file));
}

std::shared_ptr<kubelet::TapEdge> kernel_tap() {
  return std::make_shared<kubelet::TapEdge>(
      kubelet::TapEdge{kubelet::open_tap, kubelet::remove_taps});
}

void watch_ports(kubelet::PortWatchOptions* options) {
  options->listeners = sockets::own_listeners;
  options->uptime = std::chrono::seconds(leading_integer<int64_t>(read_or_empty("/proc/uptime")));
}

// Moves and pauses the Pods while `kubus down` requests it.
class StopListener {
 public:
  StopListener(bus::Clock& clock, kubelet::Kubelet& kubelet, std::string dir)
      : clock_(clock), kubelet_(kubelet), dir_(std::move(dir)) {
    check();
  }

 private:
  void check() {
    constexpr std::chrono::milliseconds kIdle{500}, kStopping{100};
    // In this order, so that the change from one request to the other isn't taken for their end.
    std::optional<int64_t> move = read_move_request(dir_), stop = read_stop_request(dir_);
    if (stop) {
      if (auto running = kubelet_.pause(*stop)) answer_stop_request(dir_, *running);
    } else if (move) {
      answer_move_request(dir_, kubelet_.move_pods(*move));
    } else {
      kubelet_.resume();
    }
    timer_ = clock_.after(move || stop ? kStopping : kIdle, [this] { check(); });
  }

  bus::Clock& clock_;
  kubelet::Kubelet& kubelet_;
  std::string dir_;
  std::unique_ptr<bus::Timer> timer_;
};

int run_until_stopped(bus::Host& host, kubelet::Kubelet& kubelet,
                      const kubelet::KubeletOptions& settings) {
  constexpr std::chrono::seconds kAwaitWaivers{3};  // the supervisor kills after five
  std::unique_ptr<bus::Timer> deadline;
  host.on_terminate([&] {
    if (deadline) return;
    deadline = host.ports().clock.after(kAwaitWaivers, [&host] { host.stop(); });
    kubelet.prepare_exit([&host] { host.stop(); });
  });
  const int exit_code = host.run();
  // With `starting`, controllers of earlier releases don't take it for the return of the Pods.
  host.ports().bus.publish(
      bus::Subjects(settings.client.cluster).heartbeat("node", settings.node.name),
      bus::encode_node_heartbeat(/*starting=*/true, /*stopping=*/true));
  return exit_code;
}

}  // namespace

static int run_kubelet(int argc, char** argv) {
  bus::HostProgram program("kubus-kubelet", "Runs the Pods of a node");
  kubelet::declare_options(&program.options);
  program.options.flag("check", "As the first option: only check the others");
  bool checks = argc > 1 && std::string_view(argv[1]) == "--check";
  if (checks) program.credentials_are_optional();
  if (auto end = program.parse(argc, argv)) return *end;
  auto options = kubelet::read_options(program.values());
  if (!options) return program.fail(options.error(), 2);
  // Not at a start: a machine that has become smaller keeps its Pods.
  if (checks) {
    Status fits = kubelet::check_reserved(options->kubelet.node.machine);
    return fits ? 0 : program.fail(fits.error(), 2);
  }
  if (options->hollow > 0) return run_hollow(program, *options);
  bus::Host host(program.host_options());
  auto post = [&host](auto f) { host.post(std::move(f)); };
  // Ends before the host, whose loop the plugins use.
  kubelet::KubeletOptions settings = std::move(options->kubelet);
  if (settings.key_file.empty()) {
    std::filesystem::path credentials = program.values().text("credentials");
    settings.key_file = credentials.replace_filename("kubelet.key").string();
  }
  watch_ports(&settings.port_watch);
  kubelet::LayerOptions layers{.ports = host.ports(),
                               .socket = settings.runtime_socket,
                               .file = settings.state_dir + "/synced-layers",
                               .is_own_runtime = settings.tries_runtime};
  auto runtime =
      kubelet::make_cri_runtime(host.loop(), options->endpoint, post, layers, settings.state_dir);
  kubelet::WebServer* web = nullptr;  // set before the loop runs
  stream::ServerOptions port{.address = settings.node.address, .port = options->stream_port};
  if (!options->certificate_file.empty())
    port.on_tls = [&web](int descriptor) { web->adopt(descriptor); };
  auto streams = stream::StreamServer::open(host.loop(), host.ports(), std::move(port));
  if (!streams) return program.fail(streams.error());
  settings.client = {.cluster = ClusterName(program.credentials().cluster),
                     .actor = Actor(program.credentials().actor)};
  settings.node.stream_endpoint = (*streams)->endpoint();
  settings.node.images_port = std::bind_front(images_port, settings.images.imported_host_file);
  settings.node.stream_key = (*streams)->public_key();
  settings.device_plugins =
      kubelet::make_device_plugins(host.loop(), settings.state_dir + "/device-plugins", post);
  settings.csi_plugins = kubelet::make_csi_plugins(settings.state_dir + "/plugins_registry", post);
  settings.start_program = [&host](stream::ProgramOptions restic) {
    return stream::start_program(host.loop(), std::move(restic));
  };
  auto move_files = std::make_shared<kubelet::RsyncFiles>(
      host.loop(), host.ports(),
      kubelet::RsyncFiles::Options{settings.state_dir, options->client_ca_file,
                                   settings.reclaim.thresholds});
  settings.move_files = move_files;
  settings.subvolumes = kubelet::make_btrfs_subvolumes(settings.state_dir);
  if (const std::string id = program.values().text("proxy-id"); !id.empty()) {
    settings.leases = kubelet::make_kernel_leases(host.ports(), *runtime, settings.state_dir,
                                                  pool::lease_ends_file(id));
  }
  settings.tap = kernel_tap();
  auto network = kubelet::make_socket_network(host.loop(), post);
  kubelet::Kubelet kubelet(host.ports(), *runtime, *network, settings, streams->get());
  StopListener stop_listener(host.ports().clock, kubelet, settings.state_dir);
  kubelet::WebServer https(host.loop(), host.ports().log,
                           {.certificate_file = options->certificate_file,
                            .key_file = options->key_file,
                            .client_ca_file = options->client_ca_file},
                           kubelet.web_access(), kubelet.web_pages());
  https.intercept = [&](http::Exchange& exchange) { return move_files->take(exchange); };
  web = &https;
  return run_until_stopped(host, kubelet, settings);
}

int main(int argc, char** argv) {
  if (argc > 1 && std::string_view(argv[1]) == kubelet::kCopySqliteOption)
    return kubelet::copy_sqlite_databases({argv + 2, argv + argc});
  return run_kubelet(argc, argv);
}
