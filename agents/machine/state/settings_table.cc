// The rows of the table of settings, and the checks of their values.
#include <algorithm>
#include <boost/json.hpp>
#include <filesystem>
#include <utility>

#include <fmt/format.h>

#include "agents/machine/state/authentication.h"
#include "agents/machine/state/ranges.h"
#include "agents/machine/state/settings.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/range_list.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/words.h"
#include "schemas/lib/validation/validation.h"
#include "services/common/host/node/pod_network/guest_network.h"
#include "services/common/host/os/addresses.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/pki.h"
#include "services/common/kinds/kept/query.h"
#include "services/common/kinds/nodes/node_settings.h"
#include "services/common/kinds/settings/contradictions.h"
#include "services/common/kinds/settings/values.h"

namespace kubus::machine {
namespace settings_table {
namespace {

using C = ClusterConfig;
using Type = Setting::Type;
using enum Setting::Owner;
using enum Setting::Change;

template <class T>
constexpr Type kTypeOf = Type::kNumber;
template <>
constexpr Type kTypeOf<bool> = Type::kFlag;
template <>
constexpr Type kTypeOf<uint16_t> = Type::kPort;
template <>
constexpr Type kTypeOf<std::string> = Type::kText;
template <>
constexpr Type kTypeOf<std::vector<std::string>> = Type::kList;
template <>
constexpr Type kTypeOf<std::map<std::string, std::string>> = Type::kTimesOfKinds;

template <auto kMember>
Setting::Field field() {
  using T = std::remove_cvref_t<decltype(C().*kMember)>;
  return {kTypeOf<T>, [](const C& c) { return boost::json::value_from(c.*kMember); },
          [](const boost::json::value& from, C* c) {
            auto value = boost::json::try_value_to<T>(from);
            if (value) c->*kMember = *value;
            return value.has_value();
          }};
}

Status unless(bool wrong, const std::string& why) {
  return wrong ? Error(Code::kBadRequest, why) : Status();
}

Status accept_name(C* c) {
  return unless(c->name == "replay" || c->name.starts_with("replay."),
                "\"replay\" is reserved for replays");
}

Status accept_node(C* c) {
  if (c->node.empty()) c->node = host_name();
  return {};
}

Status accept_no_node(C* c) {
  c->node.clear();
  return {};
}

Status accept_grace(C* c) {
  c->node_grace_seconds = std::max(c->node_grace_seconds, 1);
  return {};
}

Status accept_login_groups_time(C* c) {
  const std::string& text = c->login_groups_time;
  auto time = parse_duration(text);
  return unless(!text.empty() && (!time || *time < std::chrono::seconds(1)),
                "takes a time of at least a second, such as 12h or 30d, not \"" + text + "\"");
}

template <auto kMember>
Status accept_networks(C* c) {
  std::string& text = c->*kMember;
  if (text == "off") text.clear();
  return unless(!text.empty() && (!ip::parse_range_list(text) || text.find('-') != text.npos),
                "takes networks such as 10.0.0.0/8,192.0.2.1/32, not \"" + text + "\"");
}

// The setting can't be corrected once the cluster exists.
Status accept_runtime(C* c) {
  const std::string& endpoint = c->runtime_endpoint;
  if (!endpoint.starts_with("unix:///"))
    return unless(!endpoint.empty(), "takes unix:///path, not \"" + endpoint + "\"");
  std::string path = endpoint.substr(std::string_view("unix://").size());
  std::error_code code;
  return unless(!std::filesystem::is_socket(path, code),
                "is wrong: there is no socket " + path + "; start the runtime first");
}

// "registry.example.com:5000"
bool is_host_and_port(std::string_view text) {
  size_t colon = std::min(text.find(':'), text.size());
  if (!validation::check_dns1123_subdomain(text.substr(0, colon)).empty()) return false;
  if (colon == text.size()) return true;
  return parse_integer<uint16_t>(text.substr(colon + 1)).value_or(0) != 0;
}

bool is_mirror_url(std::string_view url) {
  if (!url.starts_with("https://") && !url.starts_with("http://")) return false;
  url.remove_prefix(url.find("//") + 2);
  size_t path = std::min(url.find('/'), url.size());
  return is_host_and_port(url.substr(0, path)) &&
         std::ranges::all_of(url.substr(path), [](unsigned char c) {
           return std::isalnum(c) != 0 ||
                  std::string_view("/-._~").find(static_cast<char>(c)) != std::string_view::npos;
         });
}

Status accept_mirrors(C* c) {
  std::vector<std::string> unique;  // TOML allows each host once
  for (const std::string& item : c->registry_mirrors) {
    std::string name = item.substr(0, item.find('='));
    if (name == item || (name != "*" && !is_host_and_port(name)) ||
        !is_mirror_url(item.substr(name.size() + 1)))
      return Error(
          Code::kBadRequest,
          "takes REGISTRY=URL, such as docker.io=https://mirror.example.com, not \"" + item + "\"");
    if (std::ranges::count(unique, item) == 0) unique.push_back(item);
  }
  c->registry_mirrors = std::move(unique);
  return {};
}

// Returns the certificates of a PEM file without its keys; "" if it has none or a malformed one.
std::string certificates_in(const std::string& text) {
  constexpr std::string_view kBegin = "-----BEGIN CERTIFICATE-----",
                             kEnd = "-----END CERTIFICATE-----";
  std::string out;
  for (size_t at = text.find(kBegin); at != std::string::npos; at = text.find(kBegin, at + 1)) {
    size_t end = text.find(kEnd, at);
    if (end == std::string::npos) return "";
    std::string one = text.substr(at, end + kEnd.size() - at) + "\n";
    if (pki::end_of(one) == 0) return "";
    out += one;
  }
  return out;
}

// Keeps the certificates instead of the file's name: the file may be gone at the next boot.
Status accept_registry_cas(C* c) {
  for (std::string& item : c->registry_cas) {
    std::string name = item.substr(0, item.find('='));
    if (name == item || !is_host_and_port(name))
      return Error(
          Code::kBadRequest,
          "takes REGISTRY=FILE, such as registry.example.com:5000=ca.crt, not \"" + item + "\"");
    std::string file = item.substr(name.size() + 1);
    auto text = read_file(file);
    if (!text) return text.error();
    std::string certificates = certificates_in(*text);
    if (certificates.empty())
      return Error(Code::kBadRequest, "needs certificates in PEM format, but " + file +
                                          " has none or a malformed one");
    item.replace(name.size() + 1, file.size(), certificates);
  }
  return {};
}

template <auto kMember>
Status accept_ca_file(C* c) {
  std::string file = std::exchange(c->*kMember, "");
  if (file.empty() || file == "off") return {};
  auto text = read_option_file(file);
  if (!text) return text.error();
  c->*kMember = certificates_in(*text);
  return unless((c->*kMember).empty(),
                "needs certificates in PEM format, but " + file + " has none or a malformed one");
}

Status accept_plain_registries(C* c) {
  for (const std::string& name : c->plain_http_registries) {
    if (!is_host_and_port(name))
      return Error(Code::kBadRequest,
                   "takes a registry such as 10.0.0.5:5000, not \"" + name + "\"");
  }
  return {};
}

template <auto kMember>
Status accept_range(C* c) {
  std::string& text = c->*kMember;
  if (text == "off") text.clear();
  return unless(!text.empty() && !ip::parse_range_list(text),
                "takes FIRST-LAST or a CIDR, such as 10.0.0.200-10.0.0.220, not \"" + text + "\"");
}

template <auto kParse>
Status check_form(const std::string& text) {
  auto parsed = kParse(text);
  if (parsed) return {};
  return Error(Code::kBadRequest,
               fmt::format("{}, not \"{}\"", parsed.error().message, printable(text)));
}

template <auto kMember, auto kParse>
Status accept_text(C* c) {
  std::string& text = c->*kMember;
  if (text == "off") text.clear();
  return text.empty() ? Status() : check_form<kParse>(text);
}

template <auto kMember, auto kParse>
Status accept_items(C* c) {
  for (const std::string& item : c->*kMember) {
    if (Status s = check_form<kParse>(item); !s) return s;
  }
  return {};
}

Status accept_api_names(C* c) {
  for (std::string& name : c->api_names) name = to_lower(name);
  return accept_items<&C::api_names, settings::check_api_name>(c);
}

Status accept_provider(C* c) {
  std::string& name = c->cloud_provider;
  if (name == "off") name.clear();
  if (name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") != name.npos)
    return Error(Code::kBadRequest, "takes lower case letters, digits and -");
  return unless(name == "local" || name == "nfs", name + " is built in and needs no option");
}

Status accept_dashboard_url(C* c) {
  std::string& url = c->dashboard_url;
  if (url == "auto") url.clear();
  if (url.empty() || url == "off") return {};
  if (!is_mirror_url(url))
    return Error(Code::kBadRequest,
                 fmt::format("takes a URL such as https://kubus.example.com, not \"{}\"", url));
  while (url.ends_with('/')) url.pop_back();
  if (url.ends_with("/ui") && !url.ends_with("//ui")) url.resize(url.size() - 3);
  return {};
}

Status accept_subscription_source(C* c) {
  constexpr size_t kMaxBytes = 256;
  const std::string& uri = c->subscription_source;
  bool valid = uri.size() <= kMaxBytes && consists_of_alnum_and("-._~:/@+=", uri);
  return unless(!valid, fmt::format("takes a URI such as /kubus/shop-eu, of up to {} letters, "
                                    "digits and -._~:/@+=, not \"{}\"",
                                    kMaxBytes, uri));
}

Status accept_queues_server(C* c) {
  if (!c->queues_server.empty()) c->queues_server = std::filesystem::absolute(c->queues_server);
  return {};
}

std::string comma_list(const std::vector<std::string>& items) {
  return fmt::format("{}", fmt::join(items, ","));
}

template <auto kMember>
Status accept_reserved(C* c) {
  nodes::Reserved sum;
  return nodes::add_reserved(comma_list(c->*kMember), &sum);
}

Status accept_node_labels(C* c) {
  auto labels = nodes::parse_labels(comma_list(c->node_labels));
  return labels ? Status() : labels.error();
}

Status accept_node_taints(C* c) {
  auto taints = nodes::parse_taints(comma_list(c->node_taints));
  return taints ? Status() : taints.error();
}

Status check_node_settings(const C& c) {
  // A node's /24, without its first and last address and the gateway's.
  constexpr int kPodAddresses = 253;
  if (c.node.empty() && c.hollow == 0)
    return unless(!node_arguments(c).empty(),
                  "--max-pods, --…-reserved, --node-label and --node-taint need a node, but this "
                  "machine runs no Pods");
  int max_pods = c.max_pods;
  for (std::string_view arg : c.kubelet_args) {
    if (take_until(&arg, '=') == "max-pods") max_pods = parse_integer<int>(arg).value_or(0);
  }
  // Other networks may have addresses of their own.
  bool own_network = c.network != "none" && c.runtime_endpoint.empty();
  return unless(max_pods > kPodAddresses && (own_network || c.hollow > 0),
                fmt::format("--max-pods {} is more than the {} addresses of a node's Pod range",
                            max_pods, kPodAddresses));
}

// clang-format off
std::vector<Setting> identity_and_places() { return {
  {"name", "name", field<&C::name>(), kCluster, kNever, "NAME",
   "Name of the cluster, part of every subject on the bus", 0, 0, {}, accept_name},
  {"node", "node", field<&C::node>(), kNode, kNever, "NAME",
   "Name of this machine's node (default: the host name)", 0, 0, {}, accept_node},
  {"no-node", "", {}, kMachine, kNever, "",
   "Start a control plane only: this machine runs no Pods", 0, 0, {}, accept_no_node},
  {"schedulable", "schedulable", field<&C::schedulable>(), kCluster, kWithRestart, "",
   "Let this machine's node take new Pods even when the cluster has other nodes"},
  {"listen", "listen", field<&C::listen>(), kMachine, kNever, "ADDRESS",
   "Address on which the API and the bus listen"},
  {"address", "address", field<&C::address>(), kNode, kWithRestart, "ADDRESS",
   "IPv4 address at which Pods and other machines reach this one, and its API (default: the "
   "source address of the default route; for `join`, of the route to the cluster)"},
  {"api-name", "apiNames", field<&C::api_names>(), kCluster, kWithRestart, "NAME",
   "Another DNS name or IP address for the API's certificate, which has the host name and the "
   "machine's addresses; can be repeated. off: none", 0, 0, {}, accept_api_names},
  {"api-port", "apiPort", field<&C::api_port>(), kMachine, kWithRestart, "PORT",
   "Port of the API. A new cluster takes the next free port if this one is in use; an existing "
   "cluster keeps its port unless you give another"},
  {"bus-port", "busPort", field<&C::bus_port>(), kMachine, kWithRestart, "PORT",
   "Port of the bus, chosen in the same way"},
  {"nodes-port", "nodesPort", field<&C::nodes_port>(), kMachine, kWithRestart, "PORT",
   "Port on which other machines connect to the bus, with TLS (default: chosen by `kubus token "
   "create`)", 1},
  {"", "linkPort", field<&C::link_port>()},
  {"", "queuesPort", field<&C::queues_port>()},
  {"", "streamPort", field<&C::stream_port>()},
  {"", "server", field<&C::server>()},
  {"", "followsStore", field<&C::follows_store>()},
  {"", "agreedSettings", field<&C::agreed_settings>()},
  {"", "chosenSettings", field<&C::chosen_settings>()},
  {"", "trialSettings", field<&C::trial_settings>()},
  {"", "backupDestination", field<&C::backup_destination>()},
  {"", "backupDestinationName", field<&C::backup_destination_name>()},
  {"pod-cidr", "podCIDR", field<&C::pod_cidr>(), kCluster, kNever, "CIDR",
   "Addresses for Pods, IPV4 or IPV4,IPV6; by default another range if this one is in use"},
  {"service-cidr", "serviceCIDR", field<&C::service_cidr>(), kCluster, kNever, "CIDR",
   "Addresses for Services, of the same families; by default another range if this one is in use"},
};}

std::vector<Setting> node() { return {
  {"ingress", "ingress", field<&C::ingress>(), kNode, kWithRestart, "on|off",
   "Whether this node serves Ingresses (default: if haproxy is installed and the ports are free "
   "at first)", 0, 0, {"on", "off"}},
  {"ingress-http-port", "ingressHTTPPort", field<&C::ingress_http_port>(), kNode, kWithRestart,
   "PORT", "Port of the node for Ingresses over HTTP"},
  {"ingress-https-port", "ingressHTTPSPort", field<&C::ingress_https_port>(), kNode, kWithRestart,
   "PORT", "Port of the node for Ingresses over HTTPS"},
  {"ingress-on-all-addresses", "ingressOnAllAddresses", field<&C::ingress_on_all_addresses>(),
   kNode, kWithRestart, "on|off",
   "Whether Ingresses are served on all IPv4 addresses of the machine, such as a floating one "
   "(default for a new node without --address: on)", 0, 0, {"on", "off"}},
  {"ingress-ipv6", "ingressIPv6", field<&C::ingress_ipv6>(), kNode, kWithRestart, "on|off",
   "Whether Ingresses are also served on all IPv6 addresses of the machine (default: on for a new "
   "node that serves them on all IPv4 addresses)", 0, 0, {"on", "off"}},
  {"ingress-trusted-proxies", "ingressTrustedProxies", field<&C::ingress_trusted_proxies>(), kNode,
   kWithRestart, "CIDR,…",
   "Proxies in front of this node whose X-Forwarded headers name the client and its scheme. "
   "off (default): none", 0, 0, {}, accept_networks<&C::ingress_trusted_proxies>},
  {"ingress-proxy-protocol", "ingressProxyProtocol", field<&C::ingress_proxy_protocol>(), kNode,
   kWithRestart, "CIDR,…",
   "Load balancers in front of this node that name the client by the PROXY protocol. off "
   "(default): none", 0, 0, {}, accept_networks<&C::ingress_proxy_protocol>},
  {"proxy-mode", "proxyMode", field<&C::proxy_mode>(), kNode, kWithRestart, "MODE",
   "How the node forwards packets to Services: nftables; iptables for kernels and tools that need "
   "it; ipvs, which lacks some features", 0, 0, {"nftables", "iptables", "ipvs"}},
  {"network", "network", field<&C::network>(), kNode, kUnlessNone, "MODE",
   "How Pods reach those of other machines: auto (directly on one segment, else over VXLAN), "
   "vxlan, wireguard to encrypt on all machines, or none to install a CNI plugin of your choice",
   0, 0, {"auto", "vxlan", "wireguard", "none"}},
  {"", "plainNetwork", field<&C::plain_network>()},
  {"", "fixedAddress", field<&C::fixed_address>()},
  {"", "behindNAT", field<&C::behind_nat>()},
  {"wireguard-port", "wireguardPort", field<&C::wireguard_port>(), kNode, kWithRestart, "PORT",
   "UDP port of this machine for --network wireguard; the next free one is taken if it is in use "
   "(default: 4228)", 1},
  {"runtime-endpoint", "runtimeEndpoint", field<&C::runtime_endpoint>(), kNode, kNever, "ENDPOINT",
   "CRI socket of an existing container runtime (default: a private containerd)", 0, 0, {},
   accept_runtime},
  {"registry-mirror", "registryMirrors", field<&C::registry_mirrors>(), kNode, kWithRestart,
   "REGISTRY=URL",
   "Mirror to try before a registry, such as docker.io=https://mirror.example.com; * stands for "
   "all others; can be repeated. off: none", 0, 0, {}, accept_mirrors},
  {"registry-ca", "registryCAs", field<&C::registry_cas>(), kNode, kWithRestart, "REGISTRY=FILE",
   "Certificate authority to trust for a registry or a mirror, HOST[:PORT]; can be repeated. off: "
   "none", 0, 0, {}, accept_registry_cas},
  {"registry-http", "plainHTTPRegistries", field<&C::plain_http_registries>(), kNode, kWithRestart,
   "REGISTRY", "Registry to reach over plain HTTP, HOST[:PORT]; can be repeated. off: none", 0, 0,
   {}, accept_plain_registries},
  {"keep-log-hours", "keepLogHours", field<&C::keep_log_hours>(), kNode, kWithRestart, "N",
   "Hours for which this node keeps the logs of removed containers, and usage; 0: none (default "
   "for a new node: 168)", 0, kept::kMaxHours},
  {"firewalld-policies", "firewalldPolicies", field<&C::firewalld_policies>(), kNode, kWithRestart,
   "on|off", "Whether this node adds policies to a firewalld that has locked its table, and reloads "
   "it (default for a new node: on)", 0, 0, {"on", "off"}},
  {"keep-log-mib", "keepLogMiB", field<&C::keep_log_mib>(), kNode, kWithRestart, "N",
   "Maximum size in MiB of these logs, the usage, and the figures of requests", 1, INT32_MAX},
  {"kubelet-arg", "kubeletArgs", field<&C::kubelet_args>(), kNode, kWithRestart, "NAME=VALUE",
   "Another option for this machine's kubelet, such as image-gc-high-threshold=90; can be "
   "repeated. `kubus-kubelet --help` lists them"},
};}

std::vector<Setting> node_object() { return {
  {"low-ports", "lowPorts", field<&C::low_ports>(), kNode, kWithRestart, "on|off",
   "Whether users other than root can listen below port 1024 in a new Pod's own network; off: the "
   "runtime decides (default for a new node: on)", 0, 0, {"on", "off"}},
  {"free-dns-port", "freeDNSPort", field<&C::free_dns_port>(), kNode, kWithRestart, "on|off",
   "Whether the cluster's DNS listens on port 4253, so that other programs can have port 53 "
   "(default for a new node: on)", 0, 0, {"on", "off"}},
  {"prefer-crun", "preferCrun", field<&C::prefer_crun>(), kNode, kWithRestart, "on|off",
   "Whether new Pods run with crun, which is faster than runc, where the machine allows it; "
   "running Pods keep their runtime (default for a new node: on)", 0, 0, {"on", "off"}},
  {"disk-limits-by-size", "diskLimitsBySize", field<&C::disk_limits_by_size>(), kNode, kWithRestart,
   "on|off",
   "Whether Pods are evicted only below 5 % or about 10 GiB of free space, after a warning; off: "
   "below 15 % (default for a new node: on)", 0, 0, {"on", "off"}},
  {"memory-limit-by-size", "memoryLimitBySize", field<&C::memory_limit_by_size>(), kNode,
   kWithRestart, "on|off",
   "Whether a node with less than 1,000 MiB evicts Pods only when under a tenth of its memory is "
   "available; off: under 100 MiB (default for a new node: on)", 0, 0, {"on", "off"}},
  {"max-pods", "maxPods", field<&C::max_pods>(), kNode, kWithRestart, "N",
   "Maximum number of Pods on this node; up to 253 with the built-in network", 1,
   nodes::kHighestMaxPods},
  {"system-reserved", "systemReserved", field<&C::system_reserved>(), kNode, kWithRestart,
   "RESOURCE=AMOUNT,…",
   "Resources that Pods can't request, such as cpu=500m,memory=1Gi,ephemeral-storage=10Gi "
   "(default: 5 % of CPU and memory, 10 % of the disk). off: the default", 0, 0, {},
   accept_reserved<&C::system_reserved>},
  {"kube-reserved", "kubeReserved", field<&C::kube_reserved>(), kNode, kWithRestart,
   "RESOURCE=AMOUNT,…", "Resources that are added to --system-reserved. off: none", 0, 0, {},
   accept_reserved<&C::kube_reserved>},
  {"node-label", "nodeLabels", field<&C::node_labels>(), kNode, kWithRestart, "KEY=VALUE",
   "Label of this node; can be repeated. off: none", 0, 0, {}, accept_node_labels},
  {"node-taint", "nodeTaints", field<&C::node_taints>(), kNode, kWithRestart, "KEY[=VALUE]:EFFECT",
   "Taint of this node; can be repeated. off: none. Only an administrator can remove a taint from "
   "an existing node", 0, 0, {}, accept_node_taints},
};}

std::vector<Setting> control_plane() { return {
  {"load-balancer-range", "loadBalancerRange", field<&C::load_balancer_range>(), kCluster,
   kWithRestart, "RANGE",
   "Addresses of the local network for Services of type LoadBalancer, as FIRST-LAST or a CIDR; "
   "several are separated by commas. off: none", 0, 0, {}, accept_range<&C::load_balancer_range>},
  {"load-balancer-on-nodes", "loadBalancerOnNodes", field<&C::load_balancer_on_nodes>(), kCluster,
   kWithRestart, "on|off",
   "Whether Services of type LoadBalancer get the addresses of the nodes if there is no range "
   "(default: on for a new cluster without a provider)", 0, 0, {"on", "off"}},
  {"cloud-provider", "cloudProvider", field<&C::cloud_provider>(), kCluster, kWithRestart, "NAME",
   "Name of the program on the bus that knows the machines of this cluster and creates load "
   "balancers and volumes. external: a vendor's cloud controller. off: none",
   0, 0, {}, accept_provider},
  {"allow-subscription-addresses", "allowSubscriptionAddresses", field<&C::subscription_addresses>(),
   kCluster, kWithRestart, "RANGE",
   "Loopback, link-local and machines' addresses to which Subscriptions may send, as FIRST-LAST or "
   "a CIDR; several are separated by commas. off: none", 0, 0, {},
   accept_range<&C::subscription_addresses>},
  {"subscription-proxy", "subscriptionProxy", field<&C::subscription_proxy>(), kCluster,
   kWithRestart, "on|off",
   "Whether Subscriptions reach targets outside the cluster through the proxies in HTTPS_PROXY and "
   "HTTP_PROXY (default: off)", 0, 0, {"on", "off"}},
  {"subscription-source", "subscriptionSource", field<&C::subscription_source>(), kCluster,
   kWithRestart, "URI",
   "Source of the CloudEvents that Subscriptions send (default for a new cluster: /kubus/NAME/ and "
   "a random number)", 0, 0, {}, accept_subscription_source},
  {"dashboard-url", "dashboardURL", field<&C::dashboard_url>(), kCluster, kWithRestart, "URL",
   "Address at which people reach the API, for links to the dashboard, such as "
   "https://kubus.example.com. auto (default): the one in users' kubeconfigs; off: no links", 0, 0,
   {}, accept_dashboard_url},
  {"hollow", "hollow", field<&C::hollow>(), kMachine, kNever, "N",
   "Number of simulated nodes, hollow-0, hollow-1, …, for scale tests. This machine then runs no "
   "Pods unless --node names it", 0, kMaxHollow},
  {"hollow-windows", "hollowWindows", field<&C::hollow_windows>(), kMachine, kNever, "N",
   "The last N of the simulated nodes are Windows nodes", 0, kMaxHollow},
  {"node-grace-seconds", "nodeGraceSeconds", field<&C::node_grace_seconds>(), kCluster, kNever, "N",
   "Seconds without a heartbeat after which a node counts as lost", 0, 3600, {}, accept_grace},
  {"pod-eviction-seconds", "podEvictionSeconds", field<&C::pod_eviction_seconds>(), kCluster,
   kWithRestart, "N",
   "Seconds for which Pods stay on a lost node before they are replaced, unless they have a "
   "toleration of their own. Existing Pods keep their time", 0, INT32_MAX},
  {"replace-pods-early", "replacePodsEarly", field<&C::replace_pods_early>(), kCluster,
   kWithRestart, "on|off",
   "Whether Pods of rolling Deployments without data get a replacement within seconds after their "
   "machine has died (default: on for a new cluster)", 0, 0, {"on", "off"}},
  {"unready-pods-early", "unreadyPodsEarly", field<&C::unready_pods_early>(), kCluster,
   kWithRestart, "on|off",
   "Whether the Pods of operators become unready within seconds after their machine has died, so "
   "that databases fail over sooner (default: on for a new cluster)", 0, 0, {"on", "off"}},
  {"move-pods-at-shutdown", "movePodsAtShutdown", field<&C::move_pods_at_shutdown>(), kCluster,
   kWithRestart, "on|off",
   "Whether Pods of rolling Deployments without data get ready on other nodes before their machine "
   "shuts down (default: on for a new cluster)", 0, 0, {"on", "off"}},
  {"test-requests", "testRequests", field<&C::test_requests>(), kCluster, kWithRestart, "on|off",
   "Whether guarded commands and `kubus check` send requests of their own to sites and Services "
   "(default: on for a new cluster)", 0, 0, {"on", "off"}},
  {"ingress-address", "ingressAddress", field<&C::ingress_address>(), kCluster, kWithRestart,
   "ADDRESS",
   "Unused IPv4 address of the local network for visitors. A machine whose Ingress works holds it, "
   "also without a majority. off: none", 0, 0, {},
   accept_text<&C::ingress_address, settings::check_ingress_address>},
  {"queues-server", "queuesServer", field<&C::queues_server>(), kMachine, kWithRestart, "FILE",
   "nats-server 2.10 or later for Queues (default: nats-server on PATH)", 0, 0, {},
   accept_queues_server},
  {"stream-events", "streamEvents", field<&C::stream>(), kMachine, kWithStreamVerb, "",
   "Keep a JetStream stream of all events for durable consumers; see `kubus stream`"},
  {"stream-max-bytes", "streamMaxBytes", field<&C::stream_max_bytes>(), kMachine, kWithStreamVerb,
   "N", "Maximum size of that stream, which then drops its oldest events; 0: no limit"},
  {"", "streamDeleted", field<&C::stream_deleted>(), kMachine, kWithStreamVerb},
  {"", "streamChanged", field<&C::stream_changed>()},
  {"keep-hours", "keepHours", field<&C::keep_hours>(), kCluster, kWithRestart, "N",
   "Hours of history to keep (default 24)"},
  {"keep-revisions", "keepRevisions", field<&C::keep_revisions>(), kCluster, kWithRestart, "N",
   "Newest revisions to keep, whatever their age (default 1000000)"},
  {"keep-mib", "keepMiB", field<&C::keep_mib>(), kCluster, kWithRestart, "N",
   "Maximum size of the history in MiB, whatever its age (default 4096)"},
  {"keep-changes-days", "keepChangesDays", field<&C::keep_changes_days>(), kCluster, kWithRestart,
   "N", "Days for which changes by people and programs, and Problems, are kept; 0: only as long as "
   "the other history (default for a new cluster: 90)", 0, 36'500},
  {"keep-changes-mib", "keepChangesMiB", field<&C::keep_changes_mib>(), kCluster, kWithRestart, "N",
   "Maximum size of these old changes in MiB (default 1024)", 1, INT32_MAX},
  {"audit-access", "auditAccess", field<&C::audit_access>(), kCluster, kWithRestart, "on|off",
   "Whether `kubus audit` includes reads of Secrets, exec, attach and port forwarding (default: "
   "off)", 0, 0, {"on", "off"}},
  {"keep-audit-mib", "keepAuditMiB", field<&C::keep_audit_mib>(), kCluster, kWithRestart, "N",
   "Maximum size of these records in MiB (default 16)", 1, 256},
  {"keep-kind", "keepKinds", field<&C::keep_kinds>(), kCluster, kWithRestart, "KIND=TIME",
   "Shorter time for which to keep the values of one kind's past versions, such as pods=6h; can be "
   "repeated. Who changed what and when is kept as long as the other history"},
  {"keep-volume-hours", "keepVolumeHours", field<&C::keep_volume_hours>(), kCluster, kWithRestart,
   "N", "Hours for which the files of a deleted claim of kubus.io/local stay, so that `kubus undo` "
   "can bring them back; 0: delete them at once", 0, 100'000},
};}

std::vector<Setting> names_and_ports() { return {
  {"measure-calls", "measureCalls", field<&C::measure_calls>(), kCluster, kWithRestart, "on|off",
   "Whether nodes count the calls that Pods make, with an eBPF program (default: on for a new "
   "cluster)", 0, 0, {"on", "off"}},
  {"detect-databases", "detectDatabases", field<&C::detect_databases>(), kCluster, kWithRestart,
   "on|off", "Whether backups copy the databases in claims consistently although their Pods name "
   "none (default: on for a new cluster)", 0, 0, {"on", "off"}},
  {"exclusive-ports", "exclusivePorts", field<&C::exclusive_ports>(), kCluster, kWithRestart,
   "on|off", "Whether a port of a machine stays with its first owner (default: on for a new "
   "cluster)", 0, 0, {"on", "off"}},
  {"exclusive-hosts", "exclusiveHosts", field<&C::exclusive_hosts>(), kCluster, kWithRestart,
   "on|off", "Whether a host name stays with the first namespace that serves it (default: on for a "
   "new cluster)", 0, 0, {"on", "off"}},
  {"confine-namespaces", "confineNamespaces", field<&C::confine_namespaces>(), kCluster,
   kWithRestart, "on|off", "Whether the namespaces that `kubus user` creates are confined (default: "
   "on for a new cluster)", 0, 0, {"on", "off"}},
  {"ingress-extended-annotations", "ingressExtendedAnnotations",
   field<&C::ingress_extended_annotations>(), kCluster, kWithRestart, "on|off",
   "Whether Ingresses get ingress-nginx's redirects, rate limits, CORS and headers from snippets "
   "(default: on for a new cluster)", 0, 0, {"on", "off"}},
  {"ingress-default-certificate", "ingressDefaultCertificate",
   field<&C::ingress_default_certificate>(), kCluster, kWithRestart, "NAMESPACE/NAME",
   "Secret with the certificate for hosts that have none. off (default): a self-signed one", 0, 0,
   {}, accept_text<&C::ingress_default_certificate, settings::check_secret_reference>},
  {"guests", "guests", field<&C::guests>(), kCluster, kWithRestart, "on|off",
   "Whether machines with Kubernetes' own kubelet may join (default: off)", 0, 0, {"on", "off"}},
  {"dns-host", "dnsHosts", field<&C::dns_hosts>(), kCluster, kWithRestart, "NAME=ADDRESS",
   "Name that all Pods resolve to this address; can be repeated. off: none", 0, 0, {},
   accept_items<&C::dns_hosts, settings::parse_dns_host>},
  {"dns-forward", "dnsForwards", field<&C::dns_forwards>(), kCluster, kWithRestart, "ZONE=ADDRESS",
   "DNS server that answers the Pods' questions about this zone; can be repeated. off: none", 0, 0,
   {}, accept_items<&C::dns_forwards, settings::parse_dns_forward>},
  {"service-node-port-range", "serviceNodePortRange", field<&C::node_port_range>(), kCluster,
   kWithRestart, "FIRST-LAST", "Node ports that Services can get. off (default): 30000-32767", 0, 0,
   {}, accept_text<&C::node_port_range, settings::parse_port_range>},
};}

// Machines of 0.2.0 don't know these, and would drop them from the settings that they pass on.
std::vector<Setting> logins() { return {
  {"login-scopes", "loginScopes", field<&C::login_scopes>(), kCluster, kWithRestart, "SCOPE,…",
   "Scopes that a login requests. off (default): the usual ones that the provider offers", 0, 0, {},
   accept_text<&C::login_scopes, settings::check_scopes>},
  {"login-secret-name", "loginSecretName", field<&C::login_secret_name>(), kCluster, kWithRestart,
   "NAME", "Secret in kube-system with the client secrets for logins, by client ID. off: none", 0, 0,
   {}, accept_text<&C::login_secret_name, settings::check_secret_name>},
  {"login-client-secret-file", "", field<&C::login_client_secret>(), kMachine, kWithRestart, "FILE",
   "Secret of --oidc-client-id, for providers such as Google. It is stored in that Secret, and "
   "everybody who reaches the API can read it", 0, 0, {}, accept_client_secret},
};}

std::vector<Setting> acme() { return {
  {"acme-email", "acmeEmail", field<&C::acme_email>(), kCluster, kWithRestart, "ADDRESS",
   "Contact address with which Ingresses and Gateways get certificates by ACME. off (default): no "
   "ACME", 0, 0, {}, accept_text<&C::acme_email, settings::check_email>},
  {"acme-agree", "acmeAgree", field<&C::acme_agree>(), kCluster, kWithRestart, "",
   "Agree to the terms of service of that CA"},
  {"acme-domain", "acmeDomains", field<&C::acme_domains>(), kCluster, kWithRestart, "DOMAIN",
   "Allow certificates for this domain and all names below it; can be repeated", 0, 0, {},
   accept_items<&C::acme_domains, settings::check_domain>},
  {"acme-directory", "acmeDirectory", field<&C::acme_directory>(), kCluster, kWithRestart, "URL",
   "Directory of the CA. off (default): Let's Encrypt", 0, 0, {},
   accept_text<&C::acme_directory, settings::check_https_url>},
  {"acme-ca", "acmeCA", field<&C::acme_ca>(), kCluster, kWithRestart, "FILE",
   "Certificate authority of that URL. off (default): the system's", 0, 0, {},
   accept_ca_file<&C::acme_ca>},
  {"acme-check", "acmeCheck", field<&C::acme_check>(), kCluster, kWithRestart, "on|off",
   "Whether Kubus fetches a challenge under each name before an order (default: on); off if NAT "
   "keeps the cluster from its public address", 0, 0, {"on", "off"}},
  {"acme-weekly-limit", "acmeWeeklyLimit", field<&C::acme_weekly_limit>(), kCluster, kWithRestart,
   "N", "New certificates that a namespace can order in 7 days", 1, 100'000},
};}

// The first row resets the other --oidc-… settings.
std::vector<Setting> authentication() { return {
  {"oidc-issuer-url", "oidcIssuerURL", field<&C::oidc_issuer_url>(), kCluster, kWithRestart, "URL",
   "Provider of OpenID Connect whose ID tokens the API accepts. off: none, which also resets the "
   "other --oidc-… options", 0, 0, {}, accept_oidc_issuer},
  {"oidc-client-id", "oidcClientID", field<&C::oidc_client_id>(), kCluster, kWithRestart, "ID",
   "Client for which these tokens must be issued"},
  {"oidc-ca-file", "oidcCA", field<&C::oidc_ca>(), kCluster, kWithRestart, "FILE",
   "Certificate authority of the provider. off (default): the system's", 0, 0, {},
   accept_ca_file<&C::oidc_ca>},
  {"oidc-username-claim", "oidcUsernameClaim", field<&C::oidc_username_claim>(), kCluster,
   kWithRestart, "CLAIM", "Claim with the person's name"},
  {"oidc-username-prefix", "oidcUsernamePrefix", field<&C::oidc_username_prefix>(), kCluster,
   kWithRestart, "TEXT",
   "Prefix of these names; - for none (default: none for the claim email, else the issuer's URL and "
   "#)"},
  {"oidc-groups-claim", "oidcGroupsClaim", field<&C::oidc_groups_claim>(), kCluster, kWithRestart,
   "CLAIM", "Claim with the person's groups (default: people have no groups)"},
  {"oidc-groups-prefix", "oidcGroupsPrefix", field<&C::oidc_groups_prefix>(), kCluster,
   kWithRestart, "TEXT", "Prefix of these groups (default: none)"},
  {"oidc-required-claim", "oidcRequiredClaims", field<&C::oidc_required_claims>(), kCluster,
   kWithRestart, "CLAIM=VALUE", "Claim that a token must have; can be repeated. off: none", 0, 0,
   {}, accept_oidc_required_claims},
  {"oidc-signing-algs", "oidcSigningAlgs", field<&C::oidc_signing_algs>(), kCluster, kWithRestart,
   "ALGORITHM,…",
   "Accepted signatures: RS256 (default), RS384, RS512, ES256, ES384, ES512, PS256, PS384, PS512",
   0, 0, {}, accept_oidc_algorithms},
  {"authentication-config", "authenticationConfig", field<&C::authentication_config>(), kCluster,
   kWithRestart, "FILE",
   "Kubernetes' AuthenticationConfiguration, instead of the --oidc-… options: several providers, "
   "and rules in CEL. The cluster keeps a copy. off: none", 0, 0, {}, accept_authentication_config},
  {"login-groups-time", "loginGroupsTime", field<&C::login_groups_time>(), kCluster, kWithRestart,
   "TIME", "How long after a person's last login the groups of an OpenID Connect provider count for "
   "their Subscriptions and guards, such as 12h (default: 7d)", 0, 0, {}, accept_login_groups_time},
  {"service-account-issuer", "serviceAccountIssuers", field<&C::service_account_issuers>(),
   kCluster, kWithRestart, "URL",
   "Issuer in new tokens of service accounts; present tokens stay valid. The API then serves the "
   "issuer's discovery document and public keys without credentials. If it is repeated, the first "
   "counts. off: the default", 0, 0, {}, accept_account_issuers},
  {"service-account-jwks-uri", "serviceAccountJWKSURI", field<&C::service_account_jwks_uri>(),
   kCluster, kWithRestart, "URL",
   "Address of the public keys in that document. off (default): /openid/v1/jwks below the issuer",
   0, 0, {}, accept_jwks_uri},
  {"", "authenticationChanged", field<&C::authentication_changed>(), kCluster},
};}
// clang-format on

std::vector<Setting> rows() {
  std::vector<Setting> out;
  for (const auto& part :
       {identity_and_places(), node(), node_object(), control_plane(), names_and_ports()})
    out.insert(out.end(), part.begin(), part.end());
  for (const Setting& row : authentication()) out.emplace_back(row).spreads = true;
  for (const Setting& row : logins()) out.push_back(row);
  for (const Setting& row : acme()) out.push_back(row);
  return out;
}

}  // namespace
}  // namespace settings_table

const std::vector<Setting>& all_settings() {
  static const std::vector<Setting> kAll = settings_table::rows();
  return kAll;
}

std::vector<std::string> node_arguments(const ClusterConfig& c) {
  std::vector<std::string> out;
  if (c.max_pods != nodes::kUsualMaxPods) out.push_back(fmt::format("--max-pods={}", c.max_pods));
  auto add = [&](const char* option, const std::vector<std::string>& items) {
    if (!items.empty()) out.push_back(option + settings_table::comma_list(items));
  };
  add("--system-reserved=", c.system_reserved);
  add("--kube-reserved=", c.kube_reserved);
  add("--node-labels=", c.node_labels);
  add("--register-with-taints=", c.node_taints);
  return out;
}

std::vector<std::string> taint_commands(const ClusterConfig& before, const ClusterConfig& after) {
  auto old = nodes::parse_taints(settings_table::comma_list(before.node_taints)),
       now = nodes::parse_taints(settings_table::comma_list(after.node_taints));
  std::vector<std::string> out;
  if (!old || !now) return out;
  std::string command = "kubus taint node " + (after.node.empty() ? "NAME" : after.node);
  for (const nodes::Taint& taint : *old) {
    auto next = std::ranges::find_if(*now, [&](const auto& t) { return t.collides_with(taint); });
    if (next == now->end()) {
      out.push_back(fmt::format("{} {}:{}-", command, taint.key, taint.effect));
    } else if (*next != taint) {
      out.push_back(fmt::format("{} --overwrite {}", command, next->str()));
    }
  }
  return out;
}

Status check_node_name(const std::string& name) {
  std::string wrong = name.empty() ? "" : validation::check_dns1123_subdomain(name);
  if (wrong.empty()) return {};
  return Error(Code::kBadRequest,
               fmt::format("the node's name \"{}\" {}; choose another with --node", name, wrong));
}

Status check_settings(const ClusterConfig& c) {
  if (c.guests && c.network == "wireguard" && !c.joined())
    return Error(Code::kBadRequest, pod_network::kGuestsExcludeWireguard);
  using settings_table::unless;
  if (c.hollow_windows > c.hollow)
    return Error(Code::kBadRequest, "--hollow-windows can't be more than --hollow");
  if (Status s = settings_table::check_node_settings(c); !s) return s;
  if (Status s = check_authentication(c); !s) return s;
  auto option_of = [](std::string_view key) {
    return "--" + std::ranges::find(all_settings(), key, &Setting::key)->option;
  };
  if (std::string wrong = settings::check_acme(shared_values(c), option_of); !wrong.empty())
    return Error(Code::kBadRequest, wrong);
  bool registries =
      !c.registry_mirrors.empty() || !c.registry_cas.empty() || !c.plain_http_registries.empty();
  if (registries && (c.node.empty() || !c.runtime_endpoint.empty()))
    return Error(Code::kBadRequest,
                 "the --registry-… options configure the private containerd, which doesn't run "
                 "with --no-node or --runtime-endpoint");
  if (c.ingress && c.node.empty())
    return Error(Code::kBadRequest, "--ingress on needs a node, but this machine runs no Pods");
  if (is_dual_stack(c.pod_cidr) && c.proxy_mode != "nftables")
    return Error(Code::kBadRequest,
                 "--proxy-mode " + c.proxy_mode + " doesn't support dual stack; use nftables");
  for (const std::string& used : {c.pod_cidr, c.service_cidr, c.load_balancer_range}) {
    if (settings::is_in_ranges(c.ingress_address, used))
      return Error(Code::kBadRequest, "--ingress-address is in " + used +
                                          ", which Pods, Services or load balancers use");
  }
  if (!c.address.empty() && c.ingress_address == c.address)
    return Error(Code::kBadRequest,
                 "--ingress-address belongs to this machine; choose an unused one");
  std::string why =
      settings::check_load_balancer_range(c.load_balancer_range, c.pod_cidr + "," + c.service_cidr);
  return unless(!why.empty(), "--load-balancer-range " + why);
}

}  // namespace kubus::machine
