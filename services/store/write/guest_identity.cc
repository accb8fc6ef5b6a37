#include "services/store/write/guest_identity.h"

#include <fmt/format.h>

#include <algorithm>

#include "bus/actors.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/token/machine.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/guests/member_names.h"
#include "services/common/kinds/images/pushed.h"
#include "services/common/kinds/nodes/cloud_controller.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/store/auth/guests.h"
#include "services/store/kinds/own_addresses.h"
#include "services/store/operation/kind_context.h"
#include "services/store/write/stages.h"

namespace kubus::store {
// A host is a name or an address. Each function wrong_with_… returns the reason for a refusal, or
// "".
namespace guest_identity {
namespace {

bool is_in(std::string_view ranges, std::string_view host) {
  const auto address = ip::parse_address(host);
  const auto list = ip::parse_range_list(ranges);
  return address && list &&
         std::ranges::any_of(*list, [&](const ip::Range& r) { return r.contains(*address); });
}

bool has_host(const Object& machine, std::string_view host) {
  return machine.name() == host || machine.field("spec.address") == host;
}

bool settings_use(const json::object& spec, std::string_view host) {
  return is_among(array_in(spec, "apiNames"), json::value(host)) ||
         text_in(spec, "ingressAddress") == host || is_in(text_in(spec, "loadBalancerRange"), host);
}

bool is_name_of_cluster(std::string_view host) {
  return host == "localhost" || host == "control-plane" || host == "kubernetes" ||
         host == "kubernetes.default" || host == pushed::kHost || host.ends_with(".svc") ||
         host.ends_with(".cluster.local");
}

// Returns what a guest could pose as with a certificate for the host; "" if the host is free.
std::string user_of_host(const Scope& s, const kinds::Context& ctx, const std::string& host) {
  if (is_in("0.0.0.0/8,127.0.0.0/8,169.254.0.0/16,224.0.0.0/3", host)) return "no single machine";
  if (is_in(ctx.allocator.cluster_ip_range(ip::Family::kV4), host)) return "Services";
  if (is_in(ip::cidrs_of(s.env.allocator.pod_ranges().of(ip::Family::kV4)), host)) return "Pods";
  if (is_name_of_cluster(host)) return "the cluster";
  if (auto owner = kinds::owner_of_address(ctx, host)) return owner->name;
  if (s.find(schema::builtin_kind("", "nodes"), "", host)) return "node/" + host;
  for (const char* resource : {"nodecredentials", "guestnodes"}) {
    for (const Object& machine : ctx.lookup.all(schema::builtin_kind("kubus.io", resource))) {
      if (has_host(machine, host)) return fmt::format("node/{}", machine.name());
    }
  }
  if (is_host_name_of_member(s, host)) return "the API's certificate";
  const auto api =
      ctx.lookup.get({&schema::builtin_kind("", "endpoints"), "default", "kubernetes"});
  for (const char* list : {token::kApiNamesAnnotation, token::kFirstMachineAnnotation}) {
    if (api && is_among(split_text(api->annotation(list).value_or(""), ','), host))
      return fmt::format("the API, by the annotation {} of endpoints/kubernetes", list);
  }
  return "";
}

std::string wrong_with_invitation(const Scope& s, const Draft& draft) {
  const bool is_ended = draft.before && draft.before.object(*draft.kind).terminating();
  if (is_ended || s.caller.actor == "store") return "";
  if (!has_all_rights(s)) return "only somebody with all rights can invite or change guests";
  if (draft.before) return "";
  const auto cluster = s.env.lookups.get(s.view(), settings::key());
  const json::object spec = cluster ? settings::spec_of(*cluster) : json::object();
  if (!flag_in(spec, "guests")) return "guests are off; run `kubus up --guests on --restart`";
  const std::string address = string_in(object_in(draft.now, "spec"), "address");
  if (address.empty() || ip::canonical(address, ip::Family::kV4) != address)
    return "spec.address must be an IPv4 address";
  if (ip::parse_address(draft.name)) return "its name can't be an address";
  const KindContext context(s, *draft.kind, "", "");
  for (const std::string& host : {std::string(draft.name), address}) {
    if (settings_use(spec, host)) return host + " belongs to the API, Ingresses or load balancers";
    if (std::string user = user_of_host(s, context, host); !user.empty())
      return fmt::format("{} belongs to {}", host, user);
  }
  return "";
}

std::string wrong_with_settings(const Scope& s, const json::object& spec) {
  for (const Object& guest : s.env.lookups.all(s.view(), guests::kind())) {
    if (!flag_in(spec, "guests"))
      return fmt::format("the cluster has guests; run `kubus node remove {}` first", guest.name());
    if (settings_use(spec, guest.name()) ||
        settings_use(spec, guest.field("spec.address").value_or("")))
      return fmt::format("they have the name or address of the guest {}", guest.name());
  }
  return "";
}

std::string wrong_with_hosts(const Scope& s, const std::vector<std::string_view>& hosts) {
  for (const Object& guest : s.env.lookups.all(s.view(), guests::kind())) {
    for (std::string_view host : hosts) {
      if (has_host(guest, host))
        return fmt::format("{} belongs to the guest {}", host, guest.name());
    }
  }
  return "";
}

const json::object& labels_of(const json::value& object) {
  return object_in(object_in(object, "metadata"), "labels");
}

std::string wrong_with_other_node(const Scope& s, const Draft& draft) {
  if (labels_of(draft.now).contains(guests::kMark) && !labels_of(draft.old).contains(guests::kMark))
    return fmt::format("only an invited guest can have the label {}", guests::kMark);
  std::vector<std::string_view> added;
  for (const json::value& entry : array_in(object_in(draft.now, "status"), "addresses")) {
    if (!is_among(array_in(object_in(draft.old, "status"), "addresses"), entry))
      added.push_back(text_in(entry, "address"));
  }
  return added.empty() ? "" : wrong_with_hosts(s, added);
}

bool has_taint(const json::value& node) {
  return std::ranges::any_of(array_in(object_in(node, "spec"), "taints"), [](const json::value& t) {
    return text_in(t, "key") == guests::kMark && text_in(t, "effect") == "NoSchedule";
  });
}

void add_marks(json::value* node) {
  make_object(make_object(node->get_object(), "metadata"), "labels")[guests::kMark] = "true";
  json::array& taints = make_array(make_object(node->get_object(), "spec"), "taints");
  // No cloud provider initializes a guest.
  auto waits = [](const json::value& t) { return text_in(t, "key") == cloud_controller::kTaint; };
  taints.erase(std::remove_if(taints.begin(), taints.end(), waits), taints.end());
  if (!has_taint(*node))
    taints.push_back(json::object{{"key", guests::kMark}, {"effect", "NoSchedule"}});
}

std::string wrong_with_node(const Scope& s, Draft* draft) {
  const std::string address = guest_address(draft->name, s.view());
  if (address.empty()) return wrong_with_other_node(s, *draft);
  if (!bus::node_of_agent(s.caller.actor).empty()) return "a guest has this name";
  if (!draft->before) add_marks(&draft->now);
  if (text_in(labels_of(draft->now), guests::kMark) != "true" ||
      !(s.writes_status() || has_taint(draft->now)))
    return fmt::format("a guest keeps the label and the taint {}", guests::kMark);
  // Local volumes select their node by this label.
  const std::string_view host_name = text_in(labels_of(draft->now), "kubernetes.io/hostname");
  if (!host_name.empty() && host_name != draft->name)
    return "a guest's label kubernetes.io/hostname must be its name";
  const json::object& status = object_in(draft->now, "status");
  for (const json::value& entry : array_in(status, "addresses")) {
    const std::string_view own = text_in(entry, "type").ends_with("IP") ? address : draft->name;
    if (text_in(entry, "address") != own)
      return "a guest can have only its own name, and the address " + address;
  }
  const int64_t port =
      number_in(object_in(object_in(status, "daemonEndpoints"), "kubeletEndpoint"), "Port");
  if (port == 0 || port == guests::kKubeletPort) return "";
  return fmt::format("a guest's kubelet must have the port {}", guests::kKubeletPort);
}

// Whether the field "podIP" or "hostIP", and its list, have only addresses of the range.
bool stays_in(std::string_view range, const json::object& status, const std::string& field) {
  auto fits = [&](const json::value& entry) { return is_in(range, text_in(entry, "ip")); };
  return (text_in(status, field).empty() || is_in(range, text_in(status, field))) &&
         std::ranges::all_of(array_in(status, field + "s"), fits);
}

// Services, Ingresses and the API's proxy send traffic to these addresses.
std::string wrong_with_pod(const Scope& s, const Draft& draft) {
  static const schema::KindInfo& kNodes = schema::builtin_kind("", "nodes");
  const std::string_view guest = guest_of(s.caller.identity);
  if (guest.empty()) return "";
  const std::string own = guest_address(guest, s.view()) + "/32";
  std::string range;
  if (flag_in(object_in(draft.old, "spec"), "hostNetwork")) {
    range = own;
  } else if (const Stored node = s.find(kNodes, "", guest)) {
    range = node.object(kNodes).field("spec.podCIDR").value_or("");
  }
  const json::object& status = object_in(draft.now, "status");
  if (!stays_in(own, status, "hostIP")) return "its hostIP must be the guest's address";
  return stays_in(range, status, "podIP") ? "" : "its podIP must be in " + range;
}

std::string wrong_with_write(const Scope& s, Draft* draft) {
  const std::string_view resource = draft->kind->builtin_resource();
  if (resource == "guestnodes") return wrong_with_invitation(s, *draft);
  if (!draft->proposed) return "";
  if (resource == "nodes") return wrong_with_node(s, draft);
  if (s.writes_status()) return resource == "pods" ? wrong_with_pod(s, *draft) : "";
  const json::object& spec = object_in(draft->now, "spec");
  if (resource == "clustersettings") return wrong_with_settings(s, spec);
  if (resource != "nodecredentials") return "";
  return wrong_with_hosts(s, {draft->name, text_in(spec, "address")});
}

}  // namespace
}  // namespace guest_identity

bool is_host_name_of_member(const Scope& s, std::string_view name) {
  const auto cluster = s.env.lookups.get(s.view(), settings::key());
  const std::string_view all =
      cluster ? cluster->annotation(guests::kMemberHostNames).value_or("") : "";
  return is_among(split_text(all, ','), name);
}

Step check_chosen_range(Scope& s, Draft* draft) {
  if (draft->kind->builtin_resource() != "nodes" || s.writes_status()) return {};
  const json::object &old = object_in(draft->old, "spec"), &now = object_in(draft->now, "spec");
  const bool is_kept = kinds::same(old, now, "podCIDR") && kinds::same(old, now, "podCIDRs");
  if (is_kept || guest_of(s.caller.identity).empty()) return {};
  return kinds::forbidden(*draft->kind, s.name, "a guest can't choose its Pod range");
}

Step check_guest_identity(Scope& s, Draft* draft) {
  const std::string wrong = guest_identity::wrong_with_write(s, draft);
  if (wrong.empty()) return {};
  return kinds::forbidden(*draft->kind, draft->name, wrong);
}

}  // namespace kubus::store
