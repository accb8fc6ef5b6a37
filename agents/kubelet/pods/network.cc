#include "agents/kubelet/pods/network.h"

#include <algorithm>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/containers/docker_resolver.h"
#include "services/common/host/os/files.h"

namespace kubus::kubelet {
namespace {

using core::v1::PodSpec;

constexpr size_t kMaxHostname = 63, kMaxFullName = 64;
constexpr size_t kMaxServers = 3, kMaxSearches = 32, kMaxSearchSize = 2048;

const PodSpec& spec_of(const Object& pod) {
  return *pod.as<core::v1::Pod>()->spec();
}

void add_new(const std::string& word, std::vector<std::string>* to) {
  if (std::find(to->begin(), to->end(), word) == to->end()) to->push_back(word);
}

template <class List>
void add_all(const List* from, std::vector<std::string>* to) {
  if (!from) return;
  for (const auto* s : *from) add_new(s->str(), to);
}

std::string name_of_option(const std::string& option) {
  return option.substr(0, option.find(':'));
}

void add_config(const core::v1::PodDNSConfig& config, DnsConfig* out) {
  add_all(config.nameservers(), &out->servers);
  add_all(config.searches(), &out->searches);
  if (!config.options()) return;
  for (const auto* o : *config.options()) {
    std::string name = string_of(o->name()), value = string_of(o->value());
    std::erase_if(out->options, [&](const std::string& x) { return name_of_option(x) == name; });
    out->options.push_back(value.empty() ? name : name + ":" + value);
  }
}

DnsConfig cluster_dns(std::string_view ns, const ClusterDns& cluster, const DnsConfig& node) {
  std::string services = "svc." + cluster.domain;
  DnsConfig out{
      {cluster.server}, {std::string(ns) + "." + services, services, cluster.domain}, {"ndots:5"}};
  for (const std::string& s : node.searches) add_new(s, &out.searches);
  return out;
}

// Puts the name as it is given before the search domains that follow the cluster's.
void add_as_given(const ClusterDns& cluster, std::vector<std::string>* searches) {
  auto last_own = std::ranges::find(*searches, cluster.domain);
  if (searches->end() - last_own > 1)
    searches->insert(last_own + 1, containers::kAsGivenPrefix + cluster.domain);
}

// Loopback addresses, and those that name an interface of the node.
bool is_for_node_only(const std::string& server) {
  return server.starts_with("127.") || server == "::1" || server == "0.0.0.0" ||
         server.find('%') != std::string::npos;
}

// The node's resolver for a Pod with a network of its own. The cluster's server runs on the node's
// network, and passes questions on to the servers that Pods can't reach.
DnsConfig reachable_dns(DnsConfig node, const ClusterDns& cluster) {
  if (cluster.server.empty() && std::ranges::all_of(node.servers, is_for_node_only)) return node;
  std::erase_if(node.servers, is_for_node_only);
  if (node.servers.empty()) node.servers = {cluster.server};
  return node;
}

// Drops what resolvers ignore: servers and search domains beyond their limits.
void limit(DnsConfig* config) {
  if (config->servers.size() > kMaxServers) config->servers.resize(kMaxServers);
  size_t size = 0, count = 0;
  for (const std::string& s : config->searches) {
    size += s.size() + (count > 0 ? 1 : 0);
    if (size > kMaxSearchSize || count == kMaxSearches) break;
    ++count;
  }
  config->searches.resize(count);
}

bool on_node_network(const PodSpec& spec) {
  return spec.host_network().value_or(false);
}

std::string short_name(const Object& pod) {
  const PodSpec& spec = spec_of(pod);
  std::string name = string_of(spec.hostname_override());
  if (name.empty()) name = string_of(spec.hostname());
  if (name.empty()) name = std::string(pod.name()).substr(0, kMaxHostname);
  while (!name.empty() && (name.back() == '-' || name.back() == '.')) name.pop_back();
  return name;
}

// "" : the Pod has no subdomain, or hostnameOverride replaces the name.
std::string full_host_name(const Object& pod, const ClusterDns& cluster) {
  std::string subdomain = string_of(spec_of(pod).subdomain());
  if (subdomain.empty() || !text_of(spec_of(pod).hostname_override()).empty()) return "";
  return short_name(pod) + "." + subdomain + "." + std::string(pod.ns()) + ".svc." + cluster.domain;
}

}  // namespace

DnsConfig read_node_dns() {
  DnsConfig usual = agents::parse_resolv_conf(read_or_empty("/etc/resolv.conf"));
  if (!std::ranges::all_of(usual.servers, is_for_node_only)) return usual;
  DnsConfig behind = agents::parse_resolv_conf(read_or_empty("/run/systemd/resolve/resolv.conf"));
  return behind.servers.empty() ? usual : behind;
}

std::optional<DnsConfig> dns_of(const Object& pod, const ClusterDns& cluster,
                                const DnsConfig& node) {
  const PodSpec& spec = spec_of(pod);
  std::string policy = string_of(spec.dns_policy());
  bool first = policy == "ClusterFirstWithHostNet" ||
               ((policy == "ClusterFirst" || policy.empty()) && !on_node_network(spec));
  DnsConfig out;
  if (first && !cluster.server.empty()) {
    out = cluster_dns(pod.ns(), cluster, node);
  } else if (policy != "None") {
    out = on_node_network(spec) ? node : reachable_dns(node, cluster);
  }
  if (spec.dns_config()) add_config(*spec.dns_config(), &out);
  if (pod.annotation(containers::kDockerResolver) == "true" && !on_node_network(spec))
    add_as_given(cluster, &out.searches);
  limit(&out);
  if (out.servers.empty() && out.searches.empty() && out.options.empty()) return std::nullopt;
  return out;
}

Result<std::string> hostname_of(const Object& pod, const ClusterDns& cluster) {
  const PodSpec& spec = spec_of(pod);
  if (on_node_network(spec)) return std::string();
  std::string full = full_host_name(pod, cluster);
  if (!spec.set_hostname_as_fqdn().value_or(false) || full.empty()) return short_name(pod);
  if (full.size() <= kMaxFullName) return full;
  return Error(Code::kInvalid, "setHostnameAsFQDN: the full name " + full + " is longer than " +
                                   std::to_string(kMaxFullName) +
                                   " characters; shorten hostname or subdomain");
}

std::string hosts_text(const Object& pod, const std::vector<std::string>& pod_ips,
                       const ClusterDns& cluster, const std::string& node_hosts) {
  const PodSpec& spec = spec_of(pod);
  // Tools recognize the file by this line.
  std::string out = "# Kubernetes-managed hosts file.\n";
  if (on_node_network(spec)) {
    out = "# Kubernetes-managed hosts file (host network).\n" + node_hosts;
    if (!out.empty() && out.back() != '\n') out += '\n';
  } else {
    out +=
        "127.0.0.1\tlocalhost\n::1\tlocalhost ip6-localhost ip6-loopback\nfe00::0\tip6-localnet\n"
        "fe00::0\tip6-mcastprefix\nfe00::1\tip6-allnodes\nfe00::2\tip6-allrouters\n";
    std::string full = full_host_name(pod, cluster);
    std::string names = "\t" + (full.empty() ? "" : full + "\t") + short_name(pod) + "\n";
    for (const std::string& address : pod_ips) {
      if (!address.empty()) out += address + names;
    }
  }
  if (!spec.host_aliases() || spec.host_aliases()->size() == 0) return out;
  out += "\n# Entries added by HostAliases.\n";
  for (const auto* alias : *spec.host_aliases()) {
    out += string_of(alias->ip());
    if (alias->hostnames()) {
      for (const auto* name : *alias->hostnames()) out += "\t" + name->str();
    }
    out += "\n";
  }
  return out;
}

}  // namespace kubus::kubelet
