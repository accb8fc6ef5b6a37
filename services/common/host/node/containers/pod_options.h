// What nodes offer to Pods beyond the fields of Kubernetes. `kubus compose` needs these options to
// run containers as Docker does. Annotations with several values separate them by commas.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <string_view>
#include <vector>

namespace kubus::containers {

// Of a Service: further DNS names in its namespace. They may contain '_' and '.'.
inline constexpr const char* kDnsNames = "kubus.io/dns-names";
// Of a Service, "true": its ClusterIP leads to all ports of its Pods. Its own ports are ignored.
inline constexpr const char* kAllPorts = "kubus.io/all-ports";
// Of a headless Service: a Service of its namespace with kAllPorts. On nodes that forward all
// ports, its names have that Service's address.
inline constexpr const char* kAddressFrom = "kubus.io/address-from";
// Of a Pod: names for its own address in /etc/hosts.
inline constexpr const char* kOwnHostNames = "kubus.io/own-host-names";
// Of a Pod: the user of its containers, which the runtime looks up in the image.
inline constexpr const char* kUserName = "kubus.io/user-name";
// Of a Pod: hostPath volumes that are passed to its containers as devices.
inline constexpr const char* kDeviceVolumes = "kubus.io/device-volumes";
// Of a Pod: names for the node's address in /etc/hosts.
inline constexpr const char* kNodeHostNames = "kubus.io/node-host-names";
// Of a Pod: volumes that get the image's files at their mount path while they are empty.
inline constexpr const char* kFillFromImage = "kubus.io/fill-from-image";
// Of a Pod, "true": a container that exits with 0 runs again only in a new sandbox.
inline constexpr const char* kKeepCompleted = "kubus.io/keep-completed";

inline std::vector<std::string> annotation_values(std::string_view text) {
  std::vector<std::string> out;
  while (!text.empty()) {
    size_t end = std::min(text.find(','), text.size());
    if (end > 0) out.emplace_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return out;
}

// Whether the text consists of labels with letters, digits, '-' and '_', separated by dots.
inline bool is_host_name(std::string_view text) {
  constexpr size_t kMaxLabel = 63, kMaxName = 253;
  size_t label = 0;
  for (char c : text) {
    bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    bool allowed = letter || (c >= '0' && c <= '9') || c == '-' || c == '_';
    if (c == '.' ? label == 0 : !allowed || label == kMaxLabel) return false;
    label = c == '.' ? 0 : label + 1;
  }
  return label > 0 && text.size() <= kMaxName;
}

// Sysctls that affect only the Pod's own namespaces. Nodes refuse all others.
inline constexpr std::array<std::string_view, 14> kSafeSysctls = {
    "kernel.shm_rmid_forced",           "net.ipv4.ip_local_port_range",
    "net.ipv4.ip_local_reserved_ports", "net.ipv4.ip_unprivileged_port_start",
    "net.ipv4.ping_group_range",        "net.ipv4.tcp_fin_timeout",
    "net.ipv4.tcp_keepalive_intvl",     "net.ipv4.tcp_keepalive_probes",
    "net.ipv4.tcp_keepalive_time",      "net.ipv4.tcp_rmem",
    "net.ipv4.tcp_syncookies",          "net.ipv4.tcp_wmem",
    "net.ipv4.tcp_notsent_lowat",       "net.ipv4.tcp_slow_start_after_idle"};

}  // namespace kubus::containers
