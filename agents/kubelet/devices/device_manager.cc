#include "agents/kubelet/devices/device_manager.h"

#include <algorithm>
#include <sstream>

#include "services/common/host/node/kept_file.h"

namespace kubus::kubelet {
namespace {

constexpr uintmax_t kMaxResourcesFile = 1 << 20;

const std::vector<std::string>& ids_in(const DeviceIds& all, const std::string& resource) {
  static const std::vector<std::string> kNone;
  auto found = all.find(resource);
  return found == all.end() ? kNone : found->second;
}

Error unavailable(const std::string& resource, const std::string& why) {
  return Error(Code::kUnavailable, resource + ": " + why);
}

}  // namespace

DeviceManager::DeviceManager(bus::Ports ports, std::shared_ptr<DevicePlugins> plugins,
                             std::string dir, std::function<void(const DeviceCounts&)> on_change)
    : ports_(ports),
      plugins_(std::move(plugins)),
      dir_(std::move(dir)),
      on_change_(std::move(on_change)) {}

void DeviceManager::start() {
  auto known = agents::read_kept_file(dir_ + "/resources", kMaxResourcesFile);
  std::istringstream lines(known.value_or(""));
  for (std::string resource; std::getline(lines, resource);) resources_[resource];
  Status s =
      plugins_->listen(lifetime_.bind([this](const PluginInfo& info) { on_register(info); }));
  if (!s) ports_.log.warn("device plugins can't register: " + s.error().message);
  report();
}

// ---- plugins ----

void DeviceManager::on_register(const PluginInfo& info) {
  bool fresh = !manages(info.resource);
  Resource& resource = resources_[info.resource];
  std::string name = info.resource;
  drop_plugin(name);
  resource.info = info;
  resource.plugin = plugins_->connect(
      info.endpoint, {.devices = [this, name](const auto& devices) { on_devices(name, devices); },
                      .lost = [this, name] { on_lost(name); }});
  ports_.log.info("the device plugin for " + name + " has registered");
  if (!fresh) return;
  std::string all;
  for (const auto& [each, r] : resources_) all += each + "\n";
  Status s = agents::write_kept_file(dir_ + "/resources", all);
  if (!s) ports_.log.warn("device plugins: " + s.error().message);
}

void DeviceManager::on_devices(const std::string& resource,
                               const std::vector<PluginDevice>& devices) {
  std::map<std::string, bool>& healthy = resources_[resource].healthy;
  healthy.clear();
  for (const PluginDevice& d : devices) healthy[d.id] = d.healthy;
  report();
}

// Its devices stay in the capacity, but nothing can be allocated until it registers again.
void DeviceManager::on_lost(const std::string& name) {
  ports_.log.warn("the device plugin for " + name + " has closed its connection");
  drop_plugin(name);
  for (auto& [id, healthy] : resources_[name].healthy) healthy = false;
  report();
}

// Ends its connection. A call in progress gets no answer then.
void DeviceManager::drop_plugin(const std::string& name) {
  resources_[name].plugin.reset();
  if (waits_for_ != name) return;
  waits_for_.clear();
  finish(unavailable(name, "its device plugin has closed the connection"));
}

void DeviceManager::report() {
  DeviceCounts now;
  for (const auto& [name, resource] : resources_) {
    DeviceCount& count = now[name];
    for (const auto& [id, healthy] : resource.healthy) {
      ++count.total;
      if (healthy) ++count.healthy;
    }
  }
  if (now == reported_) return;
  reported_ = now;
  on_change_(reported_);
}

// ---- claims ----

void DeviceManager::allocate(Claim claim, std::function<void(Result<DeviceGrant>)> done) {
  jobs_.push_back({std::move(claim), std::move(done), {}});
  if (jobs_.size() == 1) choose();
}

void DeviceManager::finish(Result<DeviceGrant> grant) {
  Job job = std::move(jobs_.front());
  job.done(std::move(grant));
  jobs_.pop_front();
  if (!jobs_.empty()) choose();
}

// Handles the first resource that the claim still lacks.
void DeviceManager::choose() {
  Job& job = jobs_.front();
  auto next = std::find_if(job.claim.wanted.begin(), job.claim.wanted.end(),
                           [&](const auto& w) { return !job.grant.ids.count(w.first); });
  if (next == job.claim.wanted.end()) return finish(std::move(job.grant));
  const std::string& name = next->first;
  Resource& resource = resources_[name];
  if (!resource.plugin)
    return finish(unavailable(name, "its device plugin isn't connected; the container waits"));
  auto count = static_cast<size_t>(next->second);
  auto choice = choose_devices(resource.healthy, ids_in(job.claim.in_use(), name),
                               ids_in(job.claim.before, name), count);
  if (!choice) return finish(unavailable(name, choice.error().message));
  if (!resource.info.prefers || choice->kept.size() == count)
    return request_parts(name, choice->first(count));
  waits_for_ = name;
  resource.plugin->prefer(
      choice->free, choice->kept, count, [this, name, choice = *choice, count](auto preferred) {
        waits_for_.clear();
        bool usable = preferred && preferred->size() == count &&
                      std::all_of(preferred->begin(), preferred->end(),
                                  [&](const std::string& id) { return choice.has(id); });
        request_parts(name, usable ? *std::move(preferred) : choice.first(count));
      });
}

void DeviceManager::request_parts(const std::string& name, std::vector<std::string> ids) {
  Resource& resource = resources_[name];
  if (!resource.plugin) return choose();
  jobs_.front().grant.ids[name] = ids;
  waits_for_ = name;
  resource.plugin->allocate(ids, [this, name](Result<DeviceParts> parts) {
    waits_for_.clear();
    if (!parts) return finish(Error(parts.error().code, name + ": " + parts.error().message));
    add(*parts);
    prepare_start(name);
  });
}

void DeviceManager::prepare_start(const std::string& name) {
  Resource& resource = resources_[name];
  if (!resource.info.pre_start || !resource.plugin) return choose();
  waits_for_ = name;
  resource.plugin->pre_start(jobs_.front().grant.ids[name], [this, name](Status s) {
    waits_for_.clear();
    if (!s) return finish(Error(s.error().code, name + ": " + s.error().message));
    choose();
  });
}

void DeviceManager::add(const DeviceParts& from) {
  DeviceParts& to = jobs_.front().grant.parts;
  auto append = [](const auto& list, auto* out) {
    out->insert(out->end(), list.begin(), list.end());
  };
  append(from.environment, &to.environment);
  append(from.mounts, &to.mounts);
  append(from.devices, &to.devices);
  append(from.cdi_devices, &to.cdi_devices);
  to.annotations.insert(from.annotations.begin(), from.annotations.end());
}

}  // namespace kubus::kubelet
