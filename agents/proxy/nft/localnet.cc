#include "agents/proxy/nft/localnet.h"

#include <atomic>

#include "agents/proxy/host.h"
#include "agents/proxy/nft/nftables.h"

namespace kubus::proxy {
namespace {

constexpr const char* kSetting = "/proc/sys/net/ipv4/conf/all/route_localnet";
// No cluster's table has an underscore there. Its chains without rules are notes: one for each
// user, and one if the setting was 0 before.
constexpr const char* kTable = "kubus_localnet";
constexpr const char* kChanged = "changed";

std::string chain(const std::string& name) {
  return "chain ip " + std::string(kTable) + " " + name + "\n";
}

}  // namespace

Status open_localnet(const std::string& user) {
  const std::string table = kTable;
  std::string commands = "add table ip " + table + "\nadd chain ip " + table +
                         " guard { type filter hook prerouting priority -300; }\nflush " +
                         chain("guard");
  for (const char* end : {"saddr", "daddr"})
    commands += "add rule ip " + table + " guard iif != \"lo\" ip " + end + " 127.0.0.0/8 drop\n";
  commands += "add " + chain(user);
  // A firewall that removes the table also removes the note.
  static std::atomic<bool> changed = false;
  if (!is_set(kSetting) || Nftables::run("list " + chain(kChanged))) changed = true;
  if (changed) commands += "add " + chain(kChanged);
  if (Status s = Nftables::run(commands); !s) return s;
  if (change_setting(kSetting, "1")) return {};
  return Error(Code::kUnavailable,
               std::string(kSetting) + " can't be set to 1: NodePorts don't work on 127.0.0.1");
}

bool is_localnet_guarded(const std::string& user) {
  std::string listed = Nftables::list("list table ip " + std::string(kTable) + "\n");
  return listed.find(" drop\n") != std::string::npos &&
         listed.find("chain " + user + " ") != std::string::npos;
}

Status close_localnet(const std::string& user) {
  if (!Nftables::run("list " + chain(user))) return {};
  if (Status s = Nftables::run("delete " + chain(user)); !s) return s;
  std::string left = Nftables::list("list table ip " + std::string(kTable) + "\n");
  if (left.find("chain kubus-") != std::string::npos) return {};
  if (left.find(std::string("chain ") + kChanged) != std::string::npos)
    change_setting(kSetting, "0");
  // Another cluster that stops at the same time may have deleted the table already.
  const std::string table = "table ip " + std::string(kTable) + "\n";
  return Nftables::run("add " + table + "delete " + table);
}

}  // namespace kubus::proxy
