#include "agents/machine/state/config.h"

#include <boost/json.hpp>

#include "services/common/os/files.h"

namespace kubus::machine {
namespace {

namespace json = boost::json;

Error malformed(const Layout& layout, const std::string& why) {
  return Error(Code::kBadRequest, layout.config() + ": " + why);
}

Status take(const json::object& from, const char* field, std::string* to) {
  const json::value* v = from.if_contains(field);
  if (!v || !v->is_string())
    return Error(Code::kBadRequest, std::string(field) + " must be a string");
  *to = v->as_string();
  return {};
}

Status take(const json::object& from, const char* field, uint16_t* to) {
  const json::value* v = from.if_contains(field);
  if (!v || !v->is_int64() || v->as_int64() < 1 || v->as_int64() > 65535) {
    return Error(Code::kBadRequest, std::string(field) + " must be a port from 1 to 65535");
  }
  *to = static_cast<uint16_t>(v->as_int64());
  return {};
}

// A text that clusters created by earlier versions lack.
Status take_mode(const json::object& from, const char* field, Status (*check)(const std::string&),
                 std::string* to) {
  if (!from.contains(field)) return {};
  if (Status s = take(from, field, to); !s) return s;
  Status s = check(*to);
  return s ? s : Status(Error(Code::kBadRequest, field + (" " + s.error().message)));
}

// What concerns other machines; earlier versions lack these fields.
Status take_machines(const json::object& from, ClusterConfig* to) {
  const std::pair<const char*, uint16_t*> ports[] = {{"nodesPort", &to->nodes_port},
                                                     {"linkPort", &to->link_port},
                                                     {"queuesPort", &to->queues_port},
                                                     {"streamPort", &to->stream_port}};
  for (const auto& [field, port] : ports) {
    if (!from.contains(field)) continue;
    if (Status s = take(from, field, port); !s) return s;
  }
  if (const json::value* open = from.if_contains("schedulable")) {
    if (!open->is_bool()) return Error(Code::kBadRequest, "schedulable must be true or false");
    to->schedulable = open->get_bool();
  }
  if (from.contains("queuesServer")) {
    if (Status s = take(from, "queuesServer", &to->queues_server); !s) return s;
  }
  return from.contains("server") ? take(from, "server", &to->server) : Status();
}

}  // namespace

Status check_proxy_mode(const std::string& mode) {
  if (mode == "nftables" || mode == "iptables" || mode == "ipvs") return {};
  return Error(Code::kBadRequest, "must be nftables, iptables or ipvs");
}

Status check_network(const std::string& mode) {
  if (mode == "auto" || mode == "vxlan" || mode == "none") return {};
  return Error(Code::kBadRequest, "must be auto, vxlan or none");
}

bool connects_machines(const ClusterConfig& config) {
  bool others = config.joined() || config.nodes_port != 0;
  return !config.node.empty() && config.network != "none" && others;
}

Result<ClusterConfig> read_config(const Layout& layout) {
  if (!exists(layout.config())) {
    return Error(Code::kNotFound,
                 "there is no cluster in " + layout.dir + "; `kubus up` creates one");
  }
  auto text = read_file(layout.config());
  if (!text) return text.error();
  boost::system::error_code code;
  json::value v = json::parse(*text, code);
  if (code || !v.is_object()) return malformed(layout, "isn't a JSON object");
  const json::object& o = v.as_object();
  ClusterConfig c;
  for (Status s : {take(o, "name", &c.name), take(o, "listen", &c.listen),
                   take(o, "busPort", &c.bus_port), take(o, "apiPort", &c.api_port),
                   take(o, "podCIDR", &c.pod_cidr), take(o, "serviceCIDR", &c.service_cidr),
                   take(o, "node", &c.node), take(o, "runtimeEndpoint", &c.runtime_endpoint)}) {
    if (!s) return malformed(layout, s.error().message);
  }
  // Clusters created by earlier versions lack these fields.
  if (o.contains("address")) {
    if (Status s = take(o, "address", &c.address); !s) return malformed(layout, s.error().message);
  }
  for (Status s : {take_mode(o, "proxyMode", check_proxy_mode, &c.proxy_mode),
                   take_mode(o, "network", check_network, &c.network)}) {
    if (!s) return malformed(layout, s.error().message);
  }
  for (auto [field, to] : {std::pair("hollow", &c.hollow), {"hollowWindows", &c.hollow_windows}}) {
    const json::value* count = o.if_contains(field);
    if (!count) continue;
    if (!count->is_int64() || count->as_int64() < 0 || count->as_int64() > kMaxHollow)
      return malformed(layout, field + (" must be from 0 to " + std::to_string(kMaxHollow)));
    *to = static_cast<int>(count->as_int64());
  }
  if (const json::value* grace = o.if_contains("nodeGraceSeconds")) {
    if (!grace->is_int64() || grace->as_int64() < 1 || grace->as_int64() > 3600)
      return malformed(layout, "nodeGraceSeconds must be from 1 to 3600");
    c.node_grace_seconds = static_cast<uint16_t>(grace->as_int64());
  }
  if (const json::value* stream = o.if_contains("streamEvents")) {
    if (!stream->is_bool()) return malformed(layout, "streamEvents must be true or false");
    c.stream = stream->get_bool();
  }
  if (const json::value* most = o.if_contains("streamMaxBytes")) {
    if (!most->is_int64() || most->as_int64() < 0)
      return malformed(layout, "streamMaxBytes must not be negative");
    c.stream_max_bytes = static_cast<uint64_t>(most->as_int64());
  }
  if (const json::value* ingress = o.if_contains("ingress")) {
    if (!ingress->is_bool()) return malformed(layout, "ingress must be true or false");
    c.ingress = ingress->get_bool();
    for (Status s : {take(o, "ingressHTTPPort", &c.ingress_http_port),
                     take(o, "ingressHTTPSPort", &c.ingress_https_port)}) {
      if (!s) return malformed(layout, s.error().message);
    }
  }
  if (o.contains("ingressTrustedProxies")) {
    if (Status s = take(o, "ingressTrustedProxies", &c.ingress_trusted_proxies); !s)
      return malformed(layout, s.error().message);
  }
  if (Status s = take_machines(o, &c); !s) return malformed(layout, s.error().message);
  if (const json::value* args = o.if_contains("kubeletArgs")) {
    if (!args->is_array()) return malformed(layout, "kubeletArgs must be a list");
    for (const json::value& arg : args->get_array()) {
      if (!arg.is_string()) return malformed(layout, "kubeletArgs must contain strings");
      c.kubelet_args.emplace_back(arg.get_string());
    }
  }
  return c;
}

Status write_config(const Layout& layout, const ClusterConfig& c) {
  json::object o{{"name", c.name},
                 {"listen", c.listen},
                 {"address", c.address},
                 {"busPort", c.bus_port},
                 {"apiPort", c.api_port},
                 {"podCIDR", c.pod_cidr},
                 {"serviceCIDR", c.service_cidr},
                 {"node", c.node},
                 {"schedulable", c.schedulable},
                 {"hollow", c.hollow},
                 {"nodeGraceSeconds", c.node_grace_seconds},
                 {"streamEvents", c.stream},
                 {"streamMaxBytes", c.stream_max_bytes},
                 {"ingress", c.ingress},
                 {"ingressHTTPPort", c.ingress_http_port},
                 {"ingressHTTPSPort", c.ingress_https_port},
                 {"proxyMode", c.proxy_mode},
                 {"network", c.network},
                 {"runtimeEndpoint", c.runtime_endpoint},
                 {"kubeletArgs", json::array(c.kubelet_args.begin(), c.kubelet_args.end())}};
  if (c.nodes_port != 0) {
    o["nodesPort"] = c.nodes_port;
    o["linkPort"] = c.link_port;
  }
  if (!c.ingress_trusted_proxies.empty()) o["ingressTrustedProxies"] = c.ingress_trusted_proxies;
  if (c.hollow_windows != 0) o["hollowWindows"] = c.hollow_windows;
  if (c.queues_port != 0) o["queuesPort"] = c.queues_port;
  if (!c.queues_server.empty()) o["queuesServer"] = c.queues_server;
  if (c.stream_port != 0) o["streamPort"] = c.stream_port;
  if (c.joined()) o["server"] = c.server;
  return write_file(layout.config(), json::serialize(o) + "\n");
}

}  // namespace kubus::machine
