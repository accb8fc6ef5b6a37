#include "agents/kubelet/node/node_agent.h"

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "bus/full_second.h"
#include "bus/node_heartbeat.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/node/pod_network/added_ranges.h"

namespace kubus::kubelet {
namespace {

namespace json = boost::json;

constexpr std::chrono::milliseconds kRuntimeRetry{50};
constexpr std::chrono::seconds kCheckRuntimeEvery{10}, kNetworkRetry{1}, kCheckLeaseEvery{10},
    kListImagesEvery{30};
// One Pod whose status can't be written must not keep the others out of service.
constexpr std::chrono::seconds kMaxStarting{30};
constexpr std::chrono::seconds kAskForRangeFor{10};
constexpr int64_t kStatusHeartbeatSeconds = 300, kLeaseSeconds = 40;
constexpr const char* kLeaseNamespace = "kube-node-lease";

}  // namespace

NodeAgent::NodeAgent(bus::Ports ports, kit::Client& client, kit::Recorder& recorder,
                     Runtime& runtime, NodeOptions options)
    : ports_(ports),
      client_(client),
      recorder_(recorder),
      runtime_(runtime),
      nodes_(ports, client,
             {.kind = &schema::builtin_kind("", "nodes"),
              .field_selector = "metadata.name=" + options.name,
              .node = options.name}),
      reconciler_(ports, client, {.name = "node"}, {&nodes_},
                  [this](kit::Pass& pass) { reconcile(pass); }),
      absences_(ports.clock, client,
                {options.kubelet_dir, options.machine.boot_id, options.renew_every},
                [this] { on_absence(); }),
      prepared_(Error(Code::kUnavailable, "the kubelet is starting")) {
  report_ = {.name = options.name,
             .address = options.address,
             .version = options.version,
             .machine = options.machine,
             .stream_endpoint = options.stream_endpoint,
             .stream_key = options.stream_key};
  report_.ipv6_address = options.ipv6_address;
  report_.keep_hours = options.keep_hours;
  report_.moves_volumes = options.moves_volumes;
  report_.holds_leases = options.holds_leases;
  report_.allowed_sysctls = options.allowed_sysctls;
  report_.labels = options.labels;
  report_.taints = options.taints;
  report_.runtime.name = "containerd";
  if (!options.state_dir.empty()) report_.volumes_dir = options.state_dir + "/volumes";
  images_port_ = options.images_port;
  renew_every_ = options.renew_every;
  cni_conf_dir_ = options.cni_conf_dir;
  nodes_.on_change([this](const kit::Informer::Change& c) {
    if (c.now) absences_.on_node(c.now);
    if (c.before || c.now)
      reconciler_.add(report_.name, c.event ? c.event->revision() : Revision());
    if (c.before && !c.now) {
      deleted_cidr_ = pod_cidr_of(c.before);
      deleted_ = ports_.clock.now();
    }
    if (waits_for_range_ && c.now && !pod_cidr_of(c.now).empty())
      runtime_timer_ = ports_.clock.after(bus::Duration(0), [this] { on_runtime_timeout(); });
  });
}

void NodeAgent::start(std::function<bool()> pods_checked,
                      std::function<std::string()> list_failure) {
  list_failure_ = std::move(list_failure);
  pods_checked_ = std::move(pods_checked);
  started_ = ports_.clock.now();
  judge();
  nodes_.start();
  reconciler_.add(report_.name);
  on_runtime_timeout();
  // The first heartbeat must not wait: the controllers take an open port without one for a kubelet
  // that never stopped.
  bus_state_ = ports_.bus.watch_state([this](bus::BusState state) {
    if (state == bus::BusState::kConnected) on_heartbeat_timeout();
  });
  on_lease_timeout();
}

void NodeAgent::set_prepared(Status prepared) {
  prepared_ = std::move(prepared);
  judge();
}

void NodeAgent::set_pressure(const Pressure& pressure) {
  if (report_.pressure == pressure) return;
  report_.pressure = pressure;
  reconciler_.add(report_.name);
}

void NodeAgent::set_pool(const PoolReport& pool) {
  if (std::exchange(report_.pool, pool) != pool) reconciler_.add(report_.name);
}

void NodeAgent::set_devices(const DeviceCounts& devices) {
  report_.devices = devices;
  reconciler_.add(report_.name);
}

void NodeAgent::set_measure_calls(const std::string& state) {
  if (std::exchange(report_.measure_calls, state) != state) reconciler_.add(report_.name);
}

void NodeAgent::set_port_listeners(const std::string& text) {
  if (std::exchange(report_.port_listeners, text) != text) reconciler_.add(report_.name);
}

void NodeAgent::announce(nodes::Shutdown step) {
  if (std::exchange(report_.shutdown, step) != step) reconciler_.add(report_.name);
}

void NodeAgent::warn(const std::string& reason, const std::string& message) {
  if (Object now = node()) recorder_.warning(now, reason, message);
}

// ---- the runtime ----

void NodeAgent::refresh_images() {
  bus::Instant now = ports_.clock.now();
  if (images_known_ && now - images_listed_ < kListImagesEvery) return;
  images_listed_ = now;
  images_known_ = true;
  runtime_.list_images(lifetime_.bind([this](Result<std::vector<Image>> images) {
    if (!images || *images == report_.images) return;
    report_.images = *std::move(images);
    reconciler_.add(report_.name);
  }));
}

void NodeAgent::on_runtime_timeout() {
  runtime_.version(lifetime_.bind([this](Result<RuntimeVersion> v) { on_version(std::move(v)); }));
}

void NodeAgent::on_version(Result<RuntimeVersion> version) {
  if (!version) return on_runtime_status(version.error());
  if (std::exchange(report_.runtime, *version) != *version) reconciler_.add(report_.name);
  refresh_images();
  runtime_.status(
      lifetime_.bind([this](Result<RuntimeState> s) { on_runtime_status(std::move(s)); }));
}

void NodeAgent::on_runtime_status(Result<RuntimeState> state) {
  if (state && std::exchange(report_.handlers, state->handlers) != state->handlers)
    reconciler_.add(report_.name);
  state_ = state ? *state : RuntimeState{.message = state.error().message};
  if (std::string failure = list_failure_(); state_.runtime_ready && !failure.empty())
    state_ = {.message = std::move(failure)};
  bool good = state_.runtime_ready && state_.network_ready;
  Object now = node();
  std::string cidr = now && !good ? pod_cidr_of(now) : "";
  waits_for_range_ = state_.runtime_ready && !state_.network_ready && cidr.empty();
  runtime_timer_ =
      ports_.clock.after(good ? bus::Duration(kCheckRuntimeEvery)
                         : waits_for_plugin() || waits_for_range_ ? bus::Duration(kNetworkRetry)
                                                                  : bus::Duration(kRuntimeRetry),
                         [this] { on_runtime_timeout(); });
  judge();
  if (state_.network_ready || !state_.runtime_ready || cidr.empty() || cidr == sent_cidr_) return;
  sent_cidr_ = cidr;
  runtime_.set_pod_cidr(cidr, lifetime_.bind([this](Status s) {
    if (!s) ports_.log.warn("setting the Pod network: " + s.error().message);
    if (!s) sent_cidr_.clear();
  }));
}

bool NodeAgent::waits_for_plugin() const {
  return state_.runtime_ready && !state_.network_ready && !cni_conf_dir_.empty();
}

void NodeAgent::judge() {
  if (std::string port = images_port_ ? images_port_() : "";
      std::exchange(report_.images_port, port) != port)
    reconciler_.add(report_.name);
  bool was = report_.ready;
  std::string why = report_.why_not;
  report_.ready = prepared_ && state_.runtime_ready && state_.network_ready;
  report_.why_not =
      !prepared_           ? prepared_.error().message
      : waits_for_plugin() ? phrase::kNoNetworkPlugin + cni_conf_dir_ + " yet: " + state_.message
      : state_.runtime_ready && node() && pod_cidr_of(node()).empty() ? pod_network::kNoPodRange
      : state_.message.empty()                                        ? "the runtime isn't ready"
                               : "the runtime: " + state_.message;
  if (report_.ready) report_.why_not.clear();
  if (was != report_.ready || why != report_.why_not) reconciler_.add(report_.name);
}

// ---- the Node ----

// The runtime keeps the range of a deleted Node, so the new one asks for it. It gives up in case
// another node has taken the range.
void NodeAgent::create_node(kit::Pass& pass) {
  json::object created = new_node(report_, ports_.clock.wall_seconds());
  if (!deleted_cidr_.empty() && ports_.clock.now() - deleted_ < kAskForRangeFor) {
    json::array& ranges = created["spec"].as_object()["podCIDRs"].emplace_array();
    for (std::string_view range : split_text(deleted_cidr_, ',')) ranges.emplace_back(range);
  }
  pass.create(nodes_.options().kind[0], "", created);
}

void NodeAgent::reconcile(kit::Pass& pass) {
  pass.again_after(std::chrono::seconds(kStatusHeartbeatSeconds));
  Object now = node();
  int64_t seconds = ports_.clock.wall_seconds();
  if (!now) return create_node(pass);
  std::string metadata = node_metadata_patch(now, report_);
  std::string patch = node_status_patch(now, report_, seconds, kStatusHeartbeatSeconds);
  // A policy may refuse either patch, so they take turns while the Node stays the same.
  bool metadata_failed = std::exchange(metadata_sent_at_, Revision()) == now.revision();
  if (!metadata.empty() && (patch.empty() || !metadata_failed)) {
    metadata_sent_at_ = now.revision();
    return pass.merge_patch(now.key(), std::move(metadata), "", now.uid(), now.revision());
  }
  if (patch.empty()) {
    int64_t age = std::max<int64_t>(age_of_heartbeat(now, seconds), 0);
    return pass.again_after(std::chrono::seconds(kStatusHeartbeatSeconds - age));
  }
  if (is_ready(now) != report_.ready) {
    std::string turn = report_.ready ? "NodeReady" : "NodeNotReady";
    recorder_.normal(now, turn, "Node " + report_.name + " status is now: " + turn);
  }
  pass.merge_patch(now.key(), std::move(patch), "status", now.uid(), now.revision());
}

// ---- signs of life ----

void NodeAgent::on_absence() {
  report_.absence = absences_.latest();
  reconciler_.add(report_.name);
  if (!renewed_) on_lease_timeout();
}

void NodeAgent::on_heartbeat_timeout() {
  heartbeat_timer_ =
      ports_.clock.after(bus::to_full_second(ports_.clock, bus::kNodeHeartbeatInterval),
                         [this] { on_heartbeat_timeout(); });
  if (pods_checked_ && (pods_checked_() || ports_.clock.now() - started_ >= kMaxStarting))
    pods_checked_ = nullptr;
  const bool starting = pods_checked_ != nullptr;
  ports_.bus.publish(
      client_.subjects().heartbeat("node", report_.name),
      encode_heartbeat ? encode_heartbeat(starting) : bus::encode_node_heartbeat(starting));
}

void NodeAgent::on_lease_timeout() {
  lease_timer_ = ports_.clock.after(bus::to_full_second(ports_.clock, kCheckLeaseEvery),
                                    [this] { on_lease_timeout(); });
  bus::Instant now = ports_.clock.now();
  if (!absences_.has_read_lease()) return;
  if (renewed_ && now - *renewed_ < renew_every_ - kCheckLeaseEvery / 2) return;
  renewed_ = now;
  renew_lease();
}

void NodeAgent::renew_lease() {
  json::object spec{{"holderIdentity", report_.name},
                    {"leaseDurationSeconds", kLeaseSeconds},
                    {"renewTime", codec::format_micro_time(ports_.clock.wall_ns() / 1000)}};
  kit::WriteOptions options;
  options.return_object = false;
  client_.merge_patch(
      {&schema::builtin_kind("coordination.k8s.io", "leases"), kLeaseNamespace, report_.name},
      json::serialize(json::object{{"spec", spec}}), options,
      lifetime_.bind([this](Result<Object> r) { on_renewed(r); }));
}

void NodeAgent::on_renewed(const Result<Object>& lease) {
  if (lease) {
    lease_renewed_ = ports_.clock.now();
    return;
  }
  if (lease.error().code == Code::kNotFound) return create_lease();
  ports_.log.warn("renewing the node's Lease: " + lease.error().message);
}

void NodeAgent::create_lease() {
  Object owner = node();
  if (!owner) return renewed_.reset();  // retried at the next check, once the Node exists
  json::object meta{
      {"name", report_.name},
      {"ownerReferences",
       json::array{json::object{
           {"apiVersion", "v1"}, {"kind", "Node"}, {"name", report_.name}, {"uid", owner.uid()}}}}};
  json::object spec{{"holderIdentity", report_.name},
                    {"leaseDurationSeconds", kLeaseSeconds},
                    {"renewTime", codec::format_micro_time(ports_.clock.wall_ns() / 1000)}};
  client_.create(schema::builtin_kind("coordination.k8s.io", "leases"), kLeaseNamespace,
                 json::object{{"metadata", std::move(meta)}, {"spec", std::move(spec)}}, {},
                 lifetime_.bind([this](Result<Object> r) {
                   if (!r) ports_.log.warn("creating the node's Lease: " + r.error().message);
                 }));
}

}  // namespace kubus::kubelet
