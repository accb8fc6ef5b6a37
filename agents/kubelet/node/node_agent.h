// Keeps this machine's Node object up to date: registers it, reports whether it can run Pods, and
// passes the Pod network to the runtime. Sends heartbeats and renews the Lease. Loop thread only.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "agents/kubelet/cri/runtime.h"
#include "agents/kubelet/node/absence_log.h"
#include "agents/kubelet/node/node_object.h"
#include "bus/kit/client.h"
#include "bus/kit/informer.h"
#include "bus/kit/reconciler.h"
#include "bus/kit/recorder.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

struct NodeOptions {
  std::string name, address, version;
  Machine machine;
  std::string stream_endpoint, stream_key;  // empty: no byte stream server
  std::string state_dir;                    // "" : none
  std::string cni_conf_dir;  // where a network plugin is expected to write its configuration
  // The interval of Lease renewals; heartbeats are sent every second regardless.
  bus::Duration renew_every = std::chrono::seconds(20);
  std::string ipv6_address = {};     // of the node; "" : none
  int64_t keep_hours = 0;            // for past logs and usage; 0: none are kept
  std::string allowed_sysctls = {};  // separated by commas
  nodes::Labels labels = {};
  std::vector<nodes::Taint> taints = {};
  // Returns the port of the node's image server; "" until that has started. Null: it has none.
  std::function<std::string()> images_port = {};
  bool moves_volumes = false, holds_leases = false;
  std::string kubelet_dir = {};  // "": it has none
};

class NodeAgent {
 public:
  // All must outlive it.
  NodeAgent(bus::Ports ports, kit::Client& client, kit::Recorder& recorder, Runtime& runtime,
            NodeOptions options);
  // `pods_checked` returns whether the store calls only those Pods ready that are. It is called
  // with each heartbeat until it returns true.
  // The node isn't Ready while `list_failure` returns an error of the runtime's lists.
  void start(std::function<bool()> pods_checked, std::function<std::string()> list_failure);
  // Reports whether what Pods need (the sandbox image) is available: until then the node isn't
  // Ready.
  void set_prepared(Status prepared);
  void set_pressure(const Pressure& pressure);
  void set_pool(const PoolReport& pool);
  void set_devices(const DeviceCounts& devices);
  void set_measure_calls(const std::string& state);
  void set_port_listeners(const std::string& text);
  void announce(nodes::Shutdown step);
  AbsenceLog& absences() { return absences_; }
  void renew_lease();
  // Returns each heartbeat, if it is set.
  std::function<Buffer(bool starting)> encode_heartbeat;
  // Returns when the store last acknowledged a renewal.
  bus::Instant lease_renewed() const { return lease_renewed_; }
  // Records a warning about the node.
  void warn(const std::string& reason, const std::string& message);
  const std::string& runtime_name() const { return report_.runtime.name; }
  // Returns the Node, and whether all its changes up to that revision are known. Empty until it is
  // registered.
  std::pair<Object, bool> view(Revision seen) const { return {node(), nodes_.position() >= seen}; }
  // Calls `handler` whenever view() may have changed.
  void on_progress(std::function<void()> handler) { nodes_.on_progress(std::move(handler)); }
  // Empty until the first list.
  const std::vector<Image>& images() const { return report_.images; }

 private:
  void reconcile(kit::Pass& pass);
  void create_node(kit::Pass& pass);
  void on_version(Result<RuntimeVersion> version);
  void on_runtime_timeout();
  void refresh_images();
  void on_runtime_status(Result<RuntimeState> state);
  void on_absence();
  void on_heartbeat_timeout();
  void on_lease_timeout();
  void on_renewed(const Result<Object>& lease);
  void create_lease();
  bool waits_for_plugin() const;
  void judge();
  Object node() const { return nodes_.find("", report_.name); }

  bus::Ports ports_;
  kit::Client& client_;
  kit::Recorder& recorder_;
  Runtime& runtime_;
  kit::Informer nodes_;
  kit::Reconciler reconciler_;
  NodeReport report_;
  AbsenceLog absences_;
  Revision metadata_sent_at_;  // of the Node, if the last write was a patch of its metadata
  Status prepared_;
  RuntimeState state_;
  std::string sent_cidr_, cni_conf_dir_;
  std::string deleted_cidr_;  // of the Node that was deleted at `deleted_`
  bus::Instant deleted_, images_listed_;
  bus::Duration renew_every_;
  std::optional<bus::Instant> renewed_;
  std::function<bool()> pods_checked_;  // null once they are
  std::function<std::string()> list_failure_, images_port_;
  bus::Instant started_, lease_renewed_;
  bool images_known_ = false;
  bool waits_for_range_ = false;  // the runtime lacks a network, and the Node a Pod range
  std::unique_ptr<bus::Timer> runtime_timer_, heartbeat_timer_, lease_timer_;
  std::unique_ptr<bus::Subscription> bus_state_;
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
