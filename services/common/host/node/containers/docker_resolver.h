// How the kubelet, kubus-cni and the DNS agent give a Pod the names that it would have in Docker.
#pragma once

namespace kubus::containers {

// An annotation of a Pod, "true". It is read when a sandbox starts.
inline constexpr const char* kDockerResolver = "kubus.io/docker-resolver";
// In such a Pod, port 53 of this address leads to the cluster's DNS server.
inline constexpr const char* kDockerResolverAddress = "127.0.0.11";
// In the directory of such a Pod: the address of that server. The kubelet writes it for kubus-cni.
inline constexpr const char* kDockerResolverFile = "/docker-resolver";
// In the kubelet's state directory: for the address of each such Pod, a symbolic link whose text is
// the Pod's namespace. kubus-cni writes them before any container starts, for the DNS agent.
inline constexpr const char* kDockerClientsDirectory = "/docker-clients/";
// NAME.as-given.CLUSTER_DOMAIN is an alias of NAME. As a search domain, it makes resolvers try NAME
// after the cluster's domains and before the machine's. `ndots:0` can't do that: musl then ignores
// all search domains, and outside names would win over Services with another DNS server.
inline constexpr const char* kAsGivenPrefix = "as-given.";

}  // namespace kubus::containers
