// The node's agent: runs the Pods that are bound to its node, and reports their status and its own.
// Loop thread only.
#pragma once

#include <memory>
#include <string>

#include "agents/kubelet/cri/runtime.h"
#include "agents/kubelet/kept/keeper.h"
#include "agents/kubelet/logs/log_keeper.h"
#include "agents/kubelet/logs/output_reporter.h"
#include "agents/kubelet/node/confined_namespaces.h"
#include "agents/kubelet/node/departure.h"
#include "agents/kubelet/node/node_agent.h"
#include "agents/kubelet/node/port_watch.h"
#include "agents/kubelet/node/usage.h"
#include "agents/kubelet/offline/last_known.h"
#include "agents/kubelet/offline/store_link.h"
#include "agents/kubelet/reclaim/reclaimer.h"
#include "agents/kubelet/stream/stream_service.h"
#include "agents/kubelet/volumes/volume_keeper.h"
#include "agents/kubelet/workers/disk_watch.h"
#include "agents/kubelet/workers/pod_workers.h"
#include "bus/kit/client.h"
#include "bus/kit/informer.h"
#include "bus/kit/reconciler.h"
#include "bus/kit/recorder.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"
#include "services/common/host/node/node_order.h"
#include "services/common/net/bytestream/program.h"

namespace kubus::kubelet {

class BackupService;
class CallMeter;
class CsiPlugins;
class LeaseEdge;
class MoveFiles;
class PoolListing;
class PoolWatch;
class PressureMeter;
class RuntimeTrial;
class SnapshotKeeper;
class StandbyAgent;
class StandbyImages;
class Subvolumes;
class VolumeMover;
struct FencedSandbox;
struct StandbyRecord;
struct TapEdge;

struct KubeletOptions {
  kit::ClientOptions client;
  NodeOptions node;
  std::string state_dir;                               // "" : no files at all: no volumes, no logs
  bus::Duration list_every = std::chrono::seconds(1);  // see RuntimeView::start()
  ClusterDns dns = {};
  std::string pause_image, pause_archive;  // empty: no import
  bool tries_runtime = false;              // see RuntimeTrial; only with `pause_image`
  std::string tried_handler = "runc";
  std::string runtime_socket;      // of containerd, for imports and image volumes
  std::shared_ptr<Gauges> gauges;  // null: no image is removed and no Pod evicted
  ReclaimOptions reclaim = {};
  std::shared_ptr<DevicePlugins> device_plugins;  // null: none
  LogLimits logs = {};
  std::string log_root;    // see PublicLogs
  bool may_mount = false;  // see Identity; needs root
  std::string key_file;    // encrypts the copies of Secrets and tokens; "" : in state_dir
  std::shared_ptr<CsiPlugins> csi_plugins = {};  // null: none
  ImageOptions images = {};
  uint64_t keep_bytes = KeepLimits().bytes;  // for past logs and usage
  stream::StartProgram start_program = {};   // null: the node takes no part in backups
  bool old_crun = false;                     // see Identity
  bool trial = false;                        // see Identity
  SysctlOptions sysctls = {};
  std::shared_ptr<MoveFiles> move_files = {};            // null: the node takes no part in moves
  std::string proxy_state_dir = {}, enforced_file = {};  // see PolicyGate; "" : there is no proxy
  std::vector<int> reserved_ports = {};                  // see Identity
  std::shared_ptr<TapEdge> tap = {};                     // null: the node measures no calls
  std::shared_ptr<LeaseEdge> leases = {};       // null: no automatic failover; needs `subvolumes`
  std::shared_ptr<Subvolumes> subvolumes = {};  // null: no snapshots; needs `move_files`
  int64_t fake_pool_bytes = 0;  // with FakeSubvolumes: the pool is a plain directory of this size
  PortWatchOptions port_watch = {};
};

class WebAccess;
class WebPages;

class Kubelet {
 public:
  // `streams` null: logs, exec, attach and port-forward aren't served.
  Kubelet(bus::Ports ports, Runtime& runtime, Network& network, KubeletOptions options,
          stream::StreamHost* streams = nullptr);
  ~Kubelet();

  // The steps of a shutdown; see Departure and PodWorkers. resume() reverts both.
  MoveProgress move_pods(int64_t seconds);
  std::optional<int64_t> pause(int64_t seconds);
  void resume();
  // Keeps the end of the process from causing a failover. It may call back at once, or never.
  void prepare_exit(const std::function<void()>& done);

  // For HTTPS on the port of the streams; only with `streams`.
  WebAccess& web_access() { return *web_access_; }
  WebPages& web_pages() { return *web_pages_; }
  // Only with KubeletOptions::subvolumes.
  PoolListing& pool_listing() { return *pool_listing_; }

 private:
  void on_pod(const kit::Informer::Change& change);
  void on_notice(const kit::EventView* event);
  void on_pods_synced();
  void protect_state();
  void recall();
  void drop_unreferenced();
  std::optional<Eviction> rejection_of(const Object& pod) const;
  void on_dirty(const std::string& uid);
  void reconcile(kit::Pass& pass);
  void report(kit::Pass& pass, const Object& pod, const PodWorkers::View& view);
  boost::json::object status_now(const Object& pod, const PodWorkers::View& view,
                                 boost::json::storage_ptr storage = {}) const;
  bool pods_checked() const;
  std::unique_ptr<DeviceManager> make_devices();
  std::unique_ptr<CsiVolumes> make_csi();
  std::unique_ptr<PolicyGate> make_gate();
  std::unique_ptr<CallMeter> make_call_meter();
  std::vector<Object> all_pods() const;
  IsConfined is_confined() const;
  void start_pool_watch();
  void start_reclaimer();
  void start_backups();
  void start_mover();
  void start_snapshots(stream::StreamHost* streams);
  void start_standbys(stream::StreamHost* streams);
  std::vector<FencedSandbox> sandboxes_of(const StandbyRecord& record) const;
  void retry_volumes();
  void prepare_runtime();
  void find_pause_image();
  void on_pause_image(Result<std::optional<Image>> found);
  void import_pause_image();
  void try_again(const Error& error);
  void record(const PodWorkers::PodEvent& news);
  Object pod_at(std::string_view key) const;
  std::optional<PodWorkers::View> find_pod(const std::string& uid) const;

  bus::Ports ports_;
  Runtime& runtime_;
  KubeletOptions options_;
  kit::Client client_;
  kit::Informer pods_;
  kit::Recorder recorder_;
  NodeAgent node_;
  UsageReporter usage_;
  Keeper keeper_;
  kit::Reconciler reconciler_;
  LastKnown known_;
  ConfinedNamespaces confined_{ports_, client_, known_};
  std::unique_ptr<DeviceManager> devices_;
  std::unique_ptr<CsiVolumes> csi_;  // null without plugins
  StoreLink store_link_{ports_, client_, pods_};
  std::unique_ptr<PolicyGate> gate_;       // null without a proxy
  std::unique_ptr<CallMeter> calls_;       // null without a TapEdge
  std::unique_ptr<PortWatch> port_watch_;  // null unless the options can list listeners
  PodWorkers workers_;
  std::unique_ptr<Reclaimer> reclaimer_;
  VolumeKeeper volumes_;
  std::unique_ptr<PoolWatch> pool_watch_;
  LogKeeper logs_;
  OutputReporter outputs_;
  DiskWatch disk_;
  agents::NodeOrder token_order_{
      ports_.clock, client_, agents::kRenewTokensOrder,
      [this](std::function<void()> done) { workers_.renew_tokens(std::move(done)); }};
  Departure departure_{ports_, node_, pods_, [this](const Object& pod) { workers_.set(pod); }};
  struct PodEntry {
    std::string key;
    bool deferred = false;  // its status waits for the end of operations, and a timer is set
  };
  std::map<std::string, PodEntry, std::less<>> entries_;  // by uid
  std::set<std::string> recalled_;                        // uids of Pods known from disk only
  std::unique_ptr<bus::Timer> drop_timer_;
  std::unique_ptr<PressureMeter> pressure_;
  std::unique_ptr<WebPages> web_pages_;
  std::unique_ptr<WebAccess> web_access_;
  std::unique_ptr<BackupService> backups_;
  std::unique_ptr<VolumeMover> mover_;
  std::unique_ptr<SnapshotKeeper> snapshots_;
  std::unique_ptr<StandbyAgent> standbys_;
  std::unique_ptr<StandbyImages> standby_images_;
  std::unique_ptr<PoolListing> pool_listing_;
  std::unique_ptr<StreamService> streams_;
  std::unique_ptr<bus::Timer> prepare_timer_;
  std::unique_ptr<RuntimeTrial> trial_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
