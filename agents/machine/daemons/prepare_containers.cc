#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include <boost/json.hpp>
#include <filesystem>
#include <map>

#include "agents/machine/daemons/daemons.h"
#include "agents/machine/setup/components.h"
#include "agents/machine/setup/prepare.h"
#include "agents/machine/state/defaults.h"
#include "agents/machine/state/kubeconfig.h"
#include "schemas/lib/base/words.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

constexpr const char* kContainersCluster = "compose";

Result<ClusterConfig> containers_config(const Layout& layout) {
  auto present = read_config(layout);
  if (present && present->name != kContainersCluster)
    return Error(Code::kConflict, layout.dir + " has another cluster; choose an empty --state");
  if (present || present.error().code != Code::kNotFound) return present;
  // Containers get other addresses at each start, and simulated Pods connect to nothing.
  ClusterConfig config{.name = kContainersCluster, .listen = "0.0.0.0", .address = "127.0.0.1"};
  // The cloud component, which would assign the addresses, has no container.
  set_defaults_of_new_cluster([](const auto& name) { return name == "load-balancer-on-nodes"; },
                              &config);
  return config;
}

// Returns the file's content for a container, in which credentials name the bus by `bus_url`.
Result<std::string> content_for_container(const std::filesystem::path& file,
                                          const std::string& bus_url) {
  auto text = read_file(file);
  if (!text || file.parent_path().filename() != "credentials") return text;
  boost::system::error_code code;
  boost::json::value credentials = boost::json::parse(*text, code);
  if (!credentials.is_object()) return Error(Code::kBadRequest, file.string() + " is malformed");
  credentials.as_object()["servers"] = boost::json::array{boost::json::value(bus_url)};
  return boost::json::serialize(credentials) + "\n";
}

std::string start_script(const ChildSpec& spec) {
  std::string out = "#!/bin/sh\n";
  for (const auto& [name, value] : spec.environment)
    out += "export " + name + "=" + for_shell(value) + "\n";
  out += "exec";
  for (const std::string& word : spec.argv) out += " " + for_shell(word);
  return out + "\n";
}

// A component's arguments name the files that it reads.
Status fill_volume(const ChildSpec& spec, const Layout& layout, const std::string& bus_url,
                   const std::string& volume) {
  if (Status s = make_directories(volume); !s) return s;
  std::vector<std::string> files = spec.argv;
  // The gateway starts a process for each plan.
  if (spec.name == "gateway") files.push_back(layout.credentials("rehearsal"));
  for (const std::string& file : files) {
    std::error_code ignored;
    if (!file.starts_with(layout.dir + "/") || !std::filesystem::is_regular_file(file, ignored))
      continue;
    auto content = content_for_container(file, bus_url);
    if (!content) return content.error();
    const std::filesystem::path copy = volume + file.substr(layout.dir.size());
    if (Status s = make_directories(copy.parent_path()); !s) return s;
    if (Status s = write_file(copy, *content, kSecretMode); !s) return s;
  }
  return write_file(volume + "/start", start_script(spec), 0755);
}

Status write_host_kubeconfig(ClusterConfig config, const Layout& layout,
                             const ContainerOptions& options) {
  config.api_port = options.api_port;
  config.bus_port = 0;  // it isn't published
  const std::string text = render_kubeconfig(
      config, layout, "127.0.0.1", read_or_empty(layout.pki("ca.crt")),
      {read_or_empty(layout.pki("admin.crt")), read_or_empty(layout.pki("admin.key"))});
  const std::filesystem::path file = std::filesystem::absolute(options.kubeconfig);
  if (Status s = write_file(file, text, kSecretMode); !s) return s;
  struct stat folder {};
  if (::stat(file.parent_path().c_str(), &folder) != 0 ||
      ::lchown(file.c_str(), folder.st_uid, folder.st_gid) != 0)
    return errno_error("cannot give " + file.string() + " the owner of its folder");
  return {};
}

}  // namespace

Status prepare_containers(const Layout& layout, const ContainerOptions& options) {
  const std::map<std::string, std::string> containers = {
      {"nats-server", "bus"},     {"store", "store"},  {"gateway", "gateway"},
      {"scheduler", "scheduler"}, {"hollow", "nodes"}, {"controllers", "controllers"}};
  auto config = containers_config(layout);
  if (!config) return config.error();
  config->hollow = options.nodes;
  if (Status s = prepare(*config, layout, ::time(nullptr)); !s) return s;
  const std::string bus_url = "nats://" + options.bus_host + ":" + std::to_string(config->bus_port);
  for (const ChildSpec& spec : components_of(*config, layout)) {
    const auto container = containers.find(spec.name);
    if (container == containers.end()) continue;
    if (spec.argv[0].empty())
      return Error(Code::kNotFound, "this image lacks the program of " + container->second);
    if (Status s = fill_volume(spec, layout, bus_url, options.volumes + "/" + container->second);
        !s)
      return s;
  }
  return write_host_kubeconfig(*config, layout, options);
}

}  // namespace kubus::machine
