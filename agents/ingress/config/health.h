// The health URL, which haproxy answers itself: so it proves the path that visitors take, and needs
// neither the store nor the agent. Pure.
#pragma once

namespace kubus::ingress {

constexpr const char* kHealthPath = "/.kubus/health";

// For a frontend. haproxy doesn't log these requests. While the machine leaves, the answer is 503,
// and clients are told not to send further requests on their connections.
constexpr const char* kHealthRules = R"(  monitor-uri /.kubus/health
  acl leaving var(proc.leaving) -m bool
  monitor fail if leaving
  http-after-response set-header Connection close if leaving !{ status 101 }
)";

// Commands of the runtime API. A reload forgets them.
constexpr const char* kSetLeaving = "experimental-mode on;set var proc.leaving bool(1)";
constexpr const char* kSetStaying = "experimental-mode on;set var proc.leaving bool(0)";

}  // namespace kubus::ingress
