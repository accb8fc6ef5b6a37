#include "agents/kubelet/calls/call_meter.h"

#include <fmt/format.h>
#include <unistd.h>

#include <set>
#include <utility>

#include "bus/kit/background.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/kept/calls.h"
#include "services/common/kinds/requests/names.h"
#include "services/common/kinds/settings/cluster_settings.h"

namespace kubus::kubelet {
namespace {

constexpr const char* kTapLane = "calls";
// Exists while filters may be attached. They outlive the process.
constexpr const char* kTapMarker = "/measures-calls";
constexpr bus::Duration kDrainEvery = std::chrono::seconds(requests::kIntervalSeconds);

}  // namespace

CallMeter::CallMeter(bus::Ports ports, kit::Client& client, Options options)
    : ports_(ports),
      client_(client),
      options_(std::move(options)),
      settings_(ports, client, {.kind = settings::key().kind}) {
  settings_.on_change([this](const kit::Informer::Change&) { on_settings(); });
  settings_.on_synced([this] { on_settings(); });
  follow_settings();
}

// A store of 0.3.0 refuses the settings to kubelets. An informer would report that as a fault.
void CallMeter::follow_settings() {
  client_.get(settings::key(), lifetime_.bind([this](const Result<Object>& object) {
    if (object) return settings_.start();
    const bool is_refused = object.error().code == Code::kForbidden;
    retry_ = ports_.clock.after(std::chrono::seconds(is_refused ? 10 : 1),
                                [this] { follow_settings(); });
  }));
}

void CallMeter::on_settings() {
  const Object object = settings_.find("", settings::key().name);
  if (!object) return;  // the control plane creates it again
  if (!flag_in(settings::spec_of(object), "measureCalls")) return stop();
  if (!measuring_) start();
}

void CallMeter::run(Job job, std::function<void(const Status&)> then) {
  auto result = std::make_shared<Status>();
  ports_.workers.run(
      kTapLane, [result, tap = tap_, job = std::move(job)] { *result = job(*tap); },
      measuring_->lifetime.bind([result, then = std::move(then)] { then(*result); }));
}

void CallMeter::start() {
  measuring_ = std::make_unique<Measuring>();
  auto open = [options = options_](std::unique_ptr<Tap>& tap) -> Status {
    auto opened = options.edge.open();
    if (!opened) return opened.error();
    tap = *std::move(opened);
    (void)write_file(options.state_dir + kTapMarker, "");  // a full disk must not end the measuring
    return {};
  };
  run(open, [this](const Status& opened) {
    if (!opened) return options_.report(opened.error().message);
    options_.report(kept::kCallsOn);
    measuring_->recorder.emplace(
        ports_, client_.subjects(), options_.node,
        requests::Appender(options_.state_dir + requests::kFolder, options_.keep_bytes));
    for (const auto& [uid, caller] : callers_) watch(uid, caller);
    arm(kDrainEvery / 2);  // for the lists of Services
  });
}

void CallMeter::stop() {
  measuring_.reset();
  std::erase_if(callers_, [](const auto& entry) { return entry.second.has_ended; });
  options_.report(kept::kCallsOff);
  kit::run_in_background(ports_, kTapLane, [tap = tap_, options = options_]() -> Status {
    const bool was_open = std::exchange(*tap, nullptr) != nullptr;
    if (::unlink((options.state_dir + kTapMarker).c_str()) != 0 && !was_open) return {};
    return options.edge.remove();
  });
}

void CallMeter::observe(const Object& pod, const SandboxStatus* sandbox) {
  if (sandbox == nullptr || !sandbox->ready || sandbox->ips.empty()) return;
  const std::string uid(pod.uid());
  Caller& caller = callers_.try_emplace(uid, Caller{pod}).first->second;
  if (caller.sandbox == sandbox->id) return;
  caller = {caller.pod, sandbox->id, sandbox->ips};
  if (is_open()) watch(uid, caller);
}

void CallMeter::release(const std::string& uid) {
  if (!is_open()) callers_.erase(uid);
  auto caller = callers_.find(uid);
  if (caller == callers_.end() || std::exchange(caller->second.has_ended, true)) return;
  ports_.workers.run(
      kTapLane, [tap = tap_, uid] { (*tap)->forget(uid); }, [] {});
}

void CallMeter::watch(const std::string& uid, const Caller& caller) {
  names_in(std::string(caller.pod.ns()));
  run([uid, addresses = caller.addresses](auto& tap) { return tap->watch(uid, addresses); },
      [this, uid](const Status& watched) {
        auto found = callers_.find(uid);
        if (found == callers_.end()) return;
        if (!std::exchange(found->second.has_failed, !watched) && !watched)
          ports_.log.warn(fmt::format("can't measure the calls of pod {}: {}",
                                      found->second.pod.name(), watched.error().message));
        // Some network plugins give no Pod a veth.
        if (watched) measuring_->has_watched = true;
        options_.report(measuring_->has_watched ? kept::kCallsOn : watched.error().message);
      });
}

PeerNames& CallMeter::names_in(const std::string& ns) {
  Namespace& space = measuring_->namespaces[ns];
  if (!space.informers.empty()) return space.names;
  for (const auto* kind : {&schema::builtin_kind("", "services"),
                           &schema::builtin_kind("discovery.k8s.io", "endpointslices")}) {
    auto& informer = space.informers.emplace_back(ports_, client_, kit::InformerOptions{kind, ns});
    informer.on_change([this, &space](const kit::Informer::Change& change) {
      space.names.update(change.before, change.now, ports_.clock.wall_seconds());
    });
    informer.start();
  }
  return space.names;
}

// Drains at the first end of an interval after the delay.
void CallMeter::arm(bus::Duration delay) {
  constexpr bus::Duration kMargin = std::chrono::milliseconds(20);
  delay += kDrainEvery - (bus::Duration(ports_.clock.wall_ns()) + delay) % kDrainEvery;
  measuring_->timer = ports_.clock.after(delay + kMargin, [this] { drain(); });
}

void CallMeter::drain() {
  const int64_t now = ports_.clock.wall_seconds(), end = now - now % requests::kIntervalSeconds;
  // A Pod that ends during this drain has its last rows in the next one.
  std::vector<std::string> ended;
  for (const auto& [uid, caller] : callers_) {
    if (caller.has_ended) ended.push_back(uid);
  }
  auto rows = std::make_shared<std::vector<TapRow>>();
  auto read = [rows](std::unique_ptr<Tap>& tap) {
    *rows = tap->drain();
    return Status();
  };
  run(read, [this, rows, ended, end](const Status&) {
    for (const TapRow& row : *rows) record(row, end);
    measuring_->recorder->finish_interval(end - requests::kIntervalSeconds);
    for (const std::string& uid : ended) callers_.erase(uid);
    // A later namespace with the same name must not inherit the names of deleted Services.
    std::set<std::string_view> used;
    for (const auto& [uid, caller] : callers_) used.insert(caller.pod.ns());
    std::erase_if(measuring_->namespaces, [&](const auto& ns) { return !used.contains(ns.first); });
    if (end % 60 == 0) on_minute(end);
    arm({});
  });
}

void CallMeter::record(const TapRow& row, int64_t now) {
  auto caller = callers_.find(row.id);
  if (caller == callers_.end()) return;
  const Object& pod = caller->second.pod;
  const bool has_failed = row.tally.accepted + row.tally.answers == 0;
  const std::string service =
      names_in(std::string(pod.ns())).find(row.address, row.port, has_failed, now);
  calls::Peer peer{row.type, row.address, row.port};
  if (!service.empty()) peer = {calls::PeerType::kService, service, row.port};
  measuring_->recorder->add(pod, peer, row.tally);
}

void CallMeter::on_minute(int64_t now) {
  for (const auto& [uid, caller] : callers_) {
    if (caller.has_failed && !caller.has_ended) watch(uid, caller);
  }
  for (auto& [name, space] : measuring_->namespaces) space.names.drop_expired(now);
}

}  // namespace kubus::kubelet
