// The devices of this node's plugins: which exist, and which a container gets. Keeps no
// allocations: containers carry the ids of their devices. Loop thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "agents/kubelet/cri/device_plugins.h"
#include "agents/kubelet/devices/device_grant.h"
#include "bus/ports/ports.h"
#include "schemas/lib/base/lifetime.h"

namespace kubus::kubelet {

struct DeviceCount {
  int64_t total = 0, healthy = 0;
  friend bool operator==(const DeviceCount&, const DeviceCount&) = default;
};
using DeviceCounts = std::map<std::string, DeviceCount>;  // by resource

class DeviceManager {
 public:
  // `dir`: where plugins have their sockets. `on_change`: called when the counts have changed.
  DeviceManager(bus::Ports ports, std::shared_ptr<DevicePlugins> plugins, std::string dir,
                std::function<void(const DeviceCounts&)> on_change);
  void start();

  // Whether a plugin offers it, or did before a restart.
  bool manages(const std::string& resource) const { return resources_.count(resource) > 0; }

  struct Claim {
    std::map<std::string, int64_t> wanted;  // counts by resource; manages() is true for each
    DeviceIds before;                       // of the container's last run: it keeps them if it can
    std::function<DeviceIds()> in_use;      // by other containers
  };
  // Claims are handled one after another, so no device is granted twice. kUnavailable: the plugin
  // isn't connected, or too few healthy devices are free.
  void allocate(Claim claim, std::function<void(Result<DeviceGrant>)> done);

 private:
  struct Resource {
    std::unique_ptr<DevicePlugin> plugin;  // null: it isn't connected
    PluginInfo info;
    std::map<std::string, bool> healthy;  // by id
  };
  struct Job {
    Claim claim;
    std::function<void(Result<DeviceGrant>)> done;
    DeviceGrant grant;
  };

  void on_register(const PluginInfo& info);
  void on_devices(const std::string& resource, const std::vector<PluginDevice>& devices);
  void on_lost(const std::string& resource);
  void report();
  void choose();
  void request_parts(const std::string& resource, std::vector<std::string> ids);
  void prepare_start(const std::string& resource);
  void finish(Result<DeviceGrant> grant);
  void drop_plugin(const std::string& resource);
  void add(const DeviceParts& parts);

  bus::Ports ports_;
  std::shared_ptr<DevicePlugins> plugins_;
  std::string dir_;
  std::function<void(const DeviceCounts&)> on_change_;
  std::map<std::string, Resource> resources_;
  DeviceCounts reported_;
  std::deque<Job> jobs_;
  std::string waits_for_;  // the resource whose plugin has to answer for the first job
  Lifetime lifetime_;
};

}  // namespace kubus::kubelet
