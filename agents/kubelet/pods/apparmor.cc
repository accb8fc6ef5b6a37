#include "agents/kubelet/pods/apparmor.h"

#include <unistd.h>

#include <fstream>

#include "services/common/host/os/files.h"
#include "services/common/host/system/distribution.h"

namespace kubus::kubelet {

Status check_apparmor(const std::string& type, const std::string& profile, const std::string& sys,
                      const std::string& parser) {
  if (type != "RuntimeDefault" && type != "Localhost") return {};
  std::string enabled;
  std::ifstream(sys + "/module/apparmor/parameters/enabled") >> enabled;
  if (enabled != "Y")
    return Error(
        Code::kInvalid,
        "appArmorProfile: AppArmor isn't enabled in this node's kernel; remove the profile "
        "or set it to Unconfined");
  if (::access(parser.c_str(), X_OK) != 0)
    return Error(Code::kInvalid, "appArmorProfile: this node has no " + parser + "; " +
                                     how_to_install("apparmor") +
                                     ", then run `kubus up --restart`");
  if (type != "Localhost") return {};
  // Each line is "NAME (MODE)".
  for (const std::string& line : read_lines(sys + "/kernel/security/apparmor/profiles")) {
    if (line.substr(0, line.rfind(" (")) == profile) return {};
  }
  return Error(Code::kInvalid, "appArmorProfile: the profile \"" + profile +
                                   "\" isn't loaded on this node; load it with apparmor_parser");
}

}  // namespace kubus::kubelet
