// How `kubus upgrade` requests an upgrade of another machine, and how that answers. Later releases
// must keep this contract, because it is the old programs that fetch the new ones.
#pragma once

#include <cstdint>
#include <string>

#include "agents/machine/session/session.h"

namespace kubus::machine {

// Annotations of the Node. The order is "PORT/DIGEST": GET /programs/DIGEST on that port of a
// machine of the control plane returns the archive. It names no host, so the permission to change
// Nodes isn't enough to have a machine run other programs. The machine removes the order when it
// has finished, and sets the error if it has failed.
inline constexpr const char* kUpgradeOrder = "kubus.io/upgrade";
inline constexpr const char* kUpgradeError = "kubus.io/upgrade-error";
inline constexpr const char* kProgramsPath = "/programs/";

struct UpgradeOrder {
  uint16_t port = 0;
  std::string digest;
  std::string str() const { return std::to_string(port) + "/" + digest; }
};
Result<UpgradeOrder> parse_upgrade_order(std::string_view text);

ObjectKey node_key(const std::string& node);
// Sets both annotations; an empty text removes one.
Status annotate_upgrade(Session& session, const std::string& node, const std::string& order,
                        const std::string& error);
// Held while this machine takes part in an upgrade.
std::string upgrade_lock(const Layout& layout);

}  // namespace kubus::machine
