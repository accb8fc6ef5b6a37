// The reasons in the status of a route or Gateway whose requests Kubus refuses.
#pragma once

namespace kubus::requests {

// haproxy refuses each configuration that has the object.
inline constexpr const char* kRefusedByProxy = "RefusedByProxy";
// The object asks for a protection that Kubus can't enforce.
inline constexpr const char* kUnsupportedProtection = "UnsupportedProtection";
// The object is served, but one of its hosts belongs to another namespace.
inline constexpr const char* kHostConflict = "HostConflict";
// The same as an Ingress' error. Release 0.4.0 takes each one with kRefusalPrefix for an outage.
inline constexpr const char* kHostConflictError = "conflict.kubus.io/Host";
// Begins the message about a Secret that can't be used. Never change it: statuses have these words.
inline constexpr const char* kAboutSecret = "the Secret ";

}  // namespace kubus::requests
