// AppArmor on this node.
#pragma once

#include <string>

#include "schemas/lib/base/result.h"

namespace kubus::kubelet {

// Returns an error if the kernel can't enforce a profile of this type ("RuntimeDefault",
// "Localhost"; others need nothing), or has no profile of that name, or if the parser
// is missing, without which runtimes don't use AppArmor.
Status check_apparmor(const std::string& type, const std::string& profile,
                      const std::string& sys = "/sys",
                      const std::string& parser = "/sbin/apparmor_parser");

}  // namespace kubus::kubelet
