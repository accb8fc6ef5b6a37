// The health URL, which haproxy answers itself: so it proves the path that visitors take, and needs
// neither the store nor the agent. Pure.
#pragma once

namespace kubus::ingress {

// Variables of haproxy: the id of the process that shuts the machine down, and 1 once somebody has
// requested the health URL.
constexpr const char* kLeavingVariable = "proc.leaving";
constexpr const char* kCheckedVariable = "proc.checked";
// 1 while the machine is cut off; see visitors/cut_off.h.
constexpr const char* kCutOffVariable = "proc.cut_off";

// For a frontend. haproxy doesn't log these requests. While the machine leaves or is cut off, the
// answer is 503, and clients are told to close their connections.
constexpr const char* kHealthRules = R"(  monitor-uri /.kubus/health
  acl leaving var(proc.leaving) -m int gt 0
  acl leaving var(proc.cut_off) -m int gt 0
  monitor fail if { int(1),set-var(proc.checked) -m found } leaving
  http-after-response set-header Connection close if leaving !{ status 101 }
)";

}  // namespace kubus::ingress
