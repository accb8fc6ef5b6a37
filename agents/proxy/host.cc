#include "agents/proxy/host.h"

#include <filesystem>
#include <fstream>
#include "services/common/host/interface/interfaces.h"

namespace kubus::proxy {
namespace {

// An interface that forwards ignores router advertisements, unless accept_ra is 2: the machine
// would lose its default route.
void keep_router_advertisements() {
  std::error_code code;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/sys/net/ipv6/conf", code)) {
    const std::filesystem::path& dir = entry.path();
    if (dir.filename() == "all" || dir.filename() == "default") continue;
    if (is_set(dir / "accept_ra") && !is_set(dir / "forwarding"))
      change_setting(dir / "accept_ra", "2");
  }
}

}  // namespace

bool is_set(const std::string& path) {
  std::ifstream in(path);
  std::string value;
  return bool(in >> value) && value != "0";
}

bool change_setting(const std::string& path, const std::string& value) {
  std::ofstream out(path);
  return bool(out << value << std::endl);
}

Status prepare_host(bool dual_stack) {
  std::vector<const char*> paths{"/proc/sys/net/ipv4/ip_forward"};
  if (dual_stack) {
    keep_router_advertisements();
    paths.push_back("/proc/sys/net/ipv6/conf/all/forwarding");
    paths.push_back("/proc/sys/net/bridge/bridge-nf-call-ip6tables");
  }
  paths.push_back("/proc/sys/net/bridge/bridge-nf-call-iptables");
  for (const char* path : paths) {
    if (is_set(path) || change_setting(path, "1")) continue;
    return Error(Code::kUnavailable, std::string(path) +
                                         " can't be set to 1 (is br_netfilter loaded?): a Pod may "
                                         "not reach Services whose Pods are on the same node");
  }
  return {};
}

std::set<ip::Address> own_addresses() {
  std::set<ip::Address> out;
  for (const agents::InterfaceAddress& own : agents::interface_addresses()) out.insert(own.address);
  return out;
}

}  // namespace kubus::proxy
