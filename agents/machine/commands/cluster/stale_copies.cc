#include "agents/machine/commands/cluster/stale_copies.h"

#include <fmt/format.h>

#include <cstdio>
#include <filesystem>
#include <optional>

#include "agents/machine/join/membership.h"
#include "agents/machine/state/control_plane.h"
#include "bus/nats/nats_bus.h"
#include "services/common/host/node/pool/pool.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/storage/directories.h"

namespace kubus::machine::commands {
namespace {

// Silence proves nothing: Pods must start while the control plane is down.
bool is_locked_out(const Layout& layout, const ClusterConfig& config) {
  constexpr std::chrono::seconds kWaitForLogin{3};
  if (!config.joined()) return !check_not_removed(layout);
  std::optional<bool> refused;
  auto opened = open_as_node(layout, config);
  if (!opened) return false;
  Session& session = **opened;
  const auto& connection = dynamic_cast<bus::NatsBus&>(session.host().ports().bus);
  // A bus server with an outdated list of users admits the machine, but the store doesn't.
  session.client().get({&schema::builtin_kind("", "nodes"), "", config.node},
                       [&](const Result<Object>& node) {
                         refused = !node && node.error().code == Code::kForbidden;
                       });
  auto timer = session.host().ports().clock.after(kWaitForLogin, [&] { refused = false; });
  session.run_until([&] { return refused.has_value() || connection.login_refused(); });
  return refused.value_or(false) || connection.login_refused();
}

std::string cache_of_volumes(const Layout& layout) {
  return layout.kubelet() + "/known/persistentvolumes";
}

}  // namespace

std::vector<std::string> volume_folders(const Layout& layout) {
  std::vector<std::string> out{layout.kubelet() + "/volumes/"};
  if (pool::is_pool_mounted(layout.kubelet()))
    out.push_back(pool::PoolLayout(layout.kubelet()).volumes());
  return out;
}

Result<std::set<std::string>> volume_directories(const std::string& folder) {
  std::set<std::string> names;
  std::error_code code, ignored;
  for (const auto& entry : std::filesystem::directory_iterator(folder, code)) {
    if (entry.is_directory(ignored) && entry.path().filename() != "lost+found")
      names.insert(entry.path().filename());
  }
  if (!code || code == std::errc::no_such_file_or_directory) return names;
  return Error(Code::kInternal, folder + ": " + code.message());
}

Status drop_cached_volumes(const Layout& layout) {
  std::error_code code;
  std::filesystem::remove_all(cache_of_volumes(layout), code);
  return code ? Error(Code::kInternal, cache_of_volumes(layout) + ": " + code.message()) : Status();
}

Status fence_volumes_if_removed(const Layout& layout, const ClusterConfig& config) {
  if (!exists(cache_of_volumes(layout)) || !is_locked_out(layout, config)) return {};
  fmt::print("  note       the cluster refuses this machine, so no Pod starts with a claim\n");
  std::fflush(stdout);
  return drop_cached_volumes(layout);
}

static Status set_aside_in(const std::string& folder, const Layout& layout,
                           const ClusterConfig& config) {
  auto names = volume_directories(folder);
  if (!names || names->empty()) return names ? Status() : names.error();
  const schema::KindInfo& kind = schema::builtin_kind("", "persistentvolumes");
  auto session = config.joined() ? open_as_node(layout, config) : Session::open(layout);
  std::string label = fmt::format("{}={}", storage::kHostname, config.node);
  auto own = session ? (*session)->list_all(kind, "", label, "") : session.error();
  if (!own) return own.error();
  const auto survey = storage::survey_directories(*names, own->items, config.node);
  for (const std::string& name : survey.unowned) {
    // Other directories were made by hand, for volumes that needn't have the label.
    if (!name.starts_with("pvc-")) continue;
    // A node may not read the volume of another.
    auto volume = (*session)->get({&kind, "", name});
    if (!volume && volume.error().code == Code::kNotFound) continue;
    if (!volume && volume.error().code != Code::kForbidden) return volume.error();
    std::string aside;
    for (int n = 1; aside.empty() || exists(aside); ++n)
      aside = fmt::format("{}{}{}{}", folder, name, kStaleInfix, n);
    if (std::rename((folder + name).c_str(), aside.c_str()) != 0) return errno_error(folder + name);
    fmt::print("  note       a volume is on another node now; its stale copy stays in {}\n", aside);
    std::fflush(stdout);
  }
  return sync_directory(folder);
}

Status set_stale_copies_aside(const Layout& layout, const ClusterConfig& config) {
  Status mounted = pool::mount_pool(layout.kubelet());
  for (const std::string& folder : volume_folders(layout)) {
    if (Status s = set_aside_in(folder, layout, config); !s) return s;
  }
  return mounted;
}

std::vector<Finding> stale_copy_warnings(const Layout& layout, const ClusterConfig& config) {
  std::vector<Finding> out;
  std::vector<std::string> paths;
  for (const std::string& folder : volume_folders(layout)) {
    auto names = volume_directories(folder);
    if (!names) continue;
    for (const std::string& name : *names) paths.push_back(folder + name);
  }
  if (paths.empty()) return out;
  bool removed = is_locked_out(layout, config);
  for (const std::string& path : paths) {
    if (path.find(kStaleInfix, path.rfind('/')) != std::string::npos) {
      out.push_back(
          {path + " is a stale copy: its claim has continued on another node, or its move didn't "
                  "finish",
           "after a restore, it may have the newest files; delete it only when the claim's Pod "
           "runs "
           "with all its data"});
    } else if (removed) {
      out.push_back({path + " may be a stale copy: the cluster refuses this machine",
                     "join again; it is then used only if its claim wasn't restored elsewhere"});
    }
  }
  return out;
}

}  // namespace kubus::machine::commands
