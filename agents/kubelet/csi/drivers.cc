#include "agents/kubelet/csi/drivers.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "agents/kubelet/volumes/host_path.h"
#include "schemas/lib/base/backoff.h"
#include "schemas/lib/validation/validation.h"

namespace kubus::kubelet {
namespace {

constexpr std::chrono::seconds kScanRegistryEvery{1};
constexpr size_t kMaxDriverName = 63, kMaxNodeId = 256;

// One invalid driver would keep all others out of the CSINode.
Status check_offer(const PluginOffer& offer) {
  if (offer.type != "CSIPlugin")
    return Error(Code::kInvalid,
                 fmt::format("plugins of the type \"{}\" aren't supported here", offer.type));
  std::string lower = offer.name;
  for (char& c : lower) c = c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
  if (lower.size() > kMaxDriverName || !validation::check_dns1123_subdomain(lower).empty())
    return Error(Code::kInvalid, "its name must be a domain name of up to 63 characters");
  bool known = std::ranges::any_of(offer.versions, [](const std::string& version) {
    return version.starts_with("1.") || version.starts_with("v1.");
  });
  return known ? Status() : Error(Code::kInvalid, "it doesn't support version 1 of CSI");
}

}  // namespace

template <class F>
auto CsiDrivers::about(const std::string& path, const Socket& socket, F f) {
  return lifetime_.bind([this, path, number = socket.number, f](auto result) {
    auto at = sockets_.find(path);
    if (at != sockets_.end() && at->second.number == number) f(at->second, result);
  });
}

Result<CsiDriver> CsiDrivers::find(const std::string& name) const {
  if (auto at = drivers_.find(name); at != drivers_.end()) return at->second;
  std::string why = "install the driver, or check that its node plugin runs here";
  for (const auto& [path, socket] : sockets_) {
    if (socket.name == name && !socket.refusal.empty()) why = socket.refusal;
  }
  return Error(Code::kUnavailable, fmt::format("it isn't registered on this node: {}", why));
}

void CsiDrivers::scan() {
  timer_ = ports_.clock.after(kScanRegistryEvery, [this] { scan(); });
  CsiMap found = edges_.plugins.sockets();
  std::erase_if(sockets_, [&](const auto& known) { return !found.contains(known.first); });
  for (const auto& [path, identity] : found) {
    Socket& socket = sockets_[path];
    if (socket.identity != identity) {
      socket = {};
      socket.identity = identity;
      socket.number = ++numbers_;
    }
    bool due = socket.failures == 0 || ports_.clock.now() >= socket.retry_at;
    if (!socket.driver && !socket.busy && due) ask(path, socket);
  }
  report();
}

void CsiDrivers::ask(const std::string& path, Socket& socket) {
  socket.busy = true;
  edges_.plugins.get_offer(
      path, about(path, socket, [this, path](Socket& same, const Result<PluginOffer>& offer) {
        offer ? on_offer(path, same, *offer) : finish(path, same, offer.error());
      }));
}

void CsiDrivers::on_offer(const std::string& path, Socket& socket, const PluginOffer& offer) {
  socket.name = offer.name;
  if (Status s = check_offer(offer); !s) return finish(path, socket, s.error());
  CsiDriver driver{offer.endpoint.empty() ? path : on_node(offer.endpoint, state_dir_),
                   offer.endpoint.starts_with(state_dir_ + "/") ? state_dir_ : kUsualKubeletDir,
                   {}};
  edges_.plugins.get_node_info(
      driver.endpoint,
      about(path, socket, [this, path, driver](Socket& same, const Result<CsiNodeInfo>& info) {
        Status usable = info ? check(*info) : Status(info.error());
        if (!usable) return finish(path, same, usable.error());
        finish(path, same, CsiDriver{driver.endpoint, driver.root, *info});
      }));
}

Status CsiDrivers::check(const CsiNodeInfo& info) const {
  if (info.id.empty() || info.id.size() > kMaxNodeId)
    return Error(Code::kInvalid, "its ID of the node must have 1 to 256 characters");
  Object node = edges_.node();
  for (const auto& [key, value] : info.topology) {
    if (!validation::check_qualified_name(key).empty() ||
        !validation::check_label_value(value).empty())
      return Error(Code::kInvalid, fmt::format("its topology {}={} is no valid label", key, value));
    // Volumes may depend on the present value.
    if (auto present = node ? node.label(key) : std::nullopt; present && *present != value)
      return Error(Code::kConflict,
                   fmt::format("its topology is {}={}, but the Node's label has the value {}", key,
                               value, *present));
  }
  return {};
}

void CsiDrivers::finish(const std::string& path, Socket& socket, const Result<CsiDriver>& driver) {
  constexpr std::chrono::seconds kMaxPause{64};
  socket.busy = false;
  std::string before = std::exchange(socket.refusal, driver ? "" : driver.error().message);
  if (driver) {
    socket.driver = *driver;
    ports_.log.info(fmt::format("registered the CSI driver {}", socket.name));
  } else {
    socket.retry_at =
        ports_.clock.now() + backoff_delay(kScanRegistryEvery, kMaxPause, socket.failures++);
    if (before != socket.refusal)
      ports_.log.warn(fmt::format("can't register the plugin at {}: {}", path, socket.refusal));
  }
  if (!socket.name.empty()) edges_.plugins.notify(path, socket.refusal);
  report();
}

void CsiDrivers::report() {
  ByName now;
  std::map<std::string, uint64_t> numbers;
  bool busy = false;
  for (const auto& [path, socket] : sockets_) {
    busy |= socket.busy && socket.failures == 0;
    if (!socket.driver || numbers[socket.name] > socket.number) continue;
    numbers[socket.name] = socket.number;
    now[socket.name] = *socket.driver;
  }
  bool same = std::exchange(drivers_, now) == now;
  if (reported_ ? same : busy) return;
  reported_ = true;
  edges_.changed(drivers_);
}

}  // namespace kubus::kubelet
