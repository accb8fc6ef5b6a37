#include "agents/machine/setup/registries.h"

#include <fmt/format.h>

#include <filesystem>
#include <map>

#include "services/common/host/image/hosts_file.h"
#include "services/common/host/os/files.h"

namespace kubus::machine {
namespace {

constexpr std::string_view kHostsHeading = "# Written from the settings of `kubus up`.\n";

struct RegistryAccess {
  std::vector<std::string> mirrors;
  std::string ca;  // PEM
  bool plain = false;
};
using Registries = std::map<std::string, RegistryAccess>;  // by the name of their directory

Registries registries_of(const ClusterConfig& config) {
  Registries out{{agents::kOtherRegistries, {}}};
  auto registry = [&](const std::string& item) -> RegistryAccess& {
    std::string name = item.substr(0, item.find('='));
    return out[name == "*" ? agents::kOtherRegistries : name];
  };
  auto value = [](const std::string& item) { return item.substr(item.find('=') + 1); };
  for (const std::string& item : config.registry_mirrors)
    registry(item).mirrors.push_back(value(item));
  for (const std::string& item : config.registry_cas) registry(item).ca += value(item);
  for (const std::string& item : config.plain_http_registries) registry(item).plain = true;
  return out;
}

// containerd tries the hosts in their order, and then the registry itself. The settings have no
// characters that TOML would need escaped.
std::string hosts_toml(const std::string& name, const Registries& all,
                       const std::string& imported) {
  const RegistryAccess& registry = all.at(name);
  std::string out(kHostsHeading);
  if (registry.plain) out += fmt::format("server = \"http://{}\"\n", name);
  if (!registry.ca.empty()) out += "ca = \"ca.pem\"\n";
  // containerd 1.6 rejects a file without this table.
  out += "[host]\n" + agents::imported_section(imported);
  for (const std::string& url : registry.mirrors) {
    out += fmt::format("[host.\"{}\"]\n  capabilities = [\"pull\", \"resolve\"]\n", url);
    std::string rest = url.substr(url.find("//") + 2), host = rest.substr(0, rest.find('/'));
    if (auto own = all.find(host); own != all.end() && !own->second.ca.empty())
      out += fmt::format("  ca = \"../{}/ca.pem\"\n", host);
    if (rest.find("/v2/") != std::string::npos) out += "  override_path = true\n";
  }
  return out;
}

// Clears the directory of one registry of what the settings don't need.
Status clear_registry(const std::filesystem::path& dir, bool needed) {
  auto text = read_file(dir / "hosts.toml");
  if (!text || dir.filename() == agents::kOtherRegistries) return {};
  bool ours = text->starts_with(kHostsHeading);
  std::error_code code, not_empty;
  if (!ours && needed) std::filesystem::rename(dir / "hosts.toml", dir / "hosts.toml.old", code);
  if (!ours && needed && !code && exists(dir / "ca.pem"))
    std::filesystem::rename(dir / "ca.pem", dir / "ca.pem.old", code);
  if (ours) std::filesystem::remove(dir / "ca.pem", code);
  if (ours && !needed && !code) std::filesystem::remove(dir / "hosts.toml", code);
  if (!needed) std::filesystem::remove(dir, not_empty);
  return code ? Error(Code::kInternal, dir.string() + ": " + code.message()) : Status();
}

}  // namespace

Status write_registries(const ClusterConfig& config, const std::string& dir) {
  Registries all = registries_of(config);
  auto others = read_file(fmt::format("{}/{}/hosts.toml", dir, agents::kOtherRegistries));
  std::string imported = others ? agents::imported_host_in(*others) : "";
  std::error_code missing;
  for (const auto& entry : std::filesystem::directory_iterator(dir, missing)) {
    if (Status s = clear_registry(entry.path(), all.contains(entry.path().filename())); !s)
      return s;
  }
  for (const auto& [name, registry] : all) {
    std::string own = fmt::format("{}/{}", dir, name);
    Status s = make_directories(own);
    if (s && !registry.ca.empty()) s = write_file(own + "/ca.pem", registry.ca);
    if (s) s = write_file(own + "/hosts.toml", hosts_toml(name, all, imported));
    if (!s) return s;
  }
  return {};
}

}  // namespace kubus::machine
