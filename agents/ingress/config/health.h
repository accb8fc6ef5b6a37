// The health URL, which haproxy answers itself: so it proves the path that visitors take, and needs
// neither the store nor the agent. Pure.
#pragma once

namespace kubus::ingress {

// For a frontend. haproxy doesn't log these requests, but notes the time of the last one. While the
// machine leaves, the answer is 503, and clients are told to close their connections.
constexpr const char* kHealthRules = R"(  monitor-uri /.kubus/health
  acl leaving var(proc.leaving) -m bool
  monitor fail if { date,set-var(proc.checked) -m found } leaving
  http-after-response set-header Connection close if leaving !{ status 101 }
)";

// Commands of the runtime API. A reload forgets these variables.
constexpr const char* kSetLeaving = "experimental-mode on;set var proc.leaving bool(1)";
constexpr const char* kSetStaying = "experimental-mode on;set var proc.leaving bool(0)";
constexpr const char* kGetLastCheck = "experimental-mode on;get var proc.checked";
// The answer to that starts so, if there was a check.
constexpr const char* kLastCheck = "proc.checked:";

}  // namespace kubus::ingress
