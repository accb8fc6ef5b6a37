#include "services/store/write/cloud_nodes.h"

#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/pod_network/node_route.h"
#include "services/common/kinds/nodes/cloud_controller.h"
#include "services/common/net/bytestream/keys.h"
#include "services/store/auth/authorizer.h"
#include "services/store/write/write.h"

namespace kubus::store {
namespace {

bool is_cloud_node(const Scope& s, const Draft& draft) {
  return s.env.external_cloud && draft.kind->builtin_resource() == "nodes";
}

// The Pod network, probes and image servers use the first InternalIP of each family. A vendor may
// list that address only as an ExternalIP.
void keep_internal_addresses(const Object& before, json::object* node) {
  json::array addresses;
  for (ip::Family family : ip::kFamilies) {
    if (auto own = pod_network::internal_address_of(before, family))
      addresses.push_back(json::object{{"type", "InternalIP"}, {"address", ip::text_of(*own)}});
  }
  json::object& status = make_object(*node, "status");
  for (const json::value& entry : array_in(status, "addresses")) {
    if (!is_among(addresses, entry)) addresses.push_back(entry);
  }
  status["addresses"] = std::move(addresses);
}

}  // namespace

Step prepare_cloud_node(Scope& s, Draft* draft) {
  if (!is_cloud_node(s, *draft)) return {};
  json::object& node = draft->now.get_object();
  if (!draft->before) {
    // The vendors' charts tolerate only this value.
    for (json::value& taint : make_array(make_object(node, "spec"), "taints")) {
      if (text_in(taint, "key") == cloud_controller::kTaint) taint.as_object()["value"] = "true";
    }
  }
  if (!s.env.authorizer.node_of(s.caller.actor).empty()) {
    // Our kubelets list their IPv4 address first. A controller refuses a node with an address that
    // it doesn't list, and most list no IPv6 addresses by default.
    const json::array& addresses = array_in(object_in(node, "status"), "addresses");
    if (addresses.empty() || text_in(addresses[0], "type") != "InternalIP") return {};
    const std::string own = string_in(addresses[0], "address");
    json::object& annotations = make_object(make_object(node, "metadata"), "annotations");
    annotations[cloud_controller::kProvidedAddress] = own;
  } else if (s.writes_status()) {
    const Object before = draft->before.object(*draft->kind);
    if (before.annotation(stream::kEndpointAnnotation)) keep_internal_addresses(before, &node);
  }
  return {};
}

Step end_access_of_server(Scope& s, Draft* removed) {
  if (!is_cloud_node(s, *removed)) return {};
  const Object object = removed->before.object(*removed->kind);
  const auto* node = object.as<core::v1::Node>();
  // The controller also deletes a starting node whose name it can't find.
  if (!node->spec() || kubus::text_of(node->spec()->provider_id()).empty() ||
      status_of_condition(node->status(), "Ready") == "True")
    return {};
  const schema::KindInfo& kind = schema::builtin_kind("kubus.io", "nodecredentials");
  if (!s.find(kind, "", removed->name)) return {};
  OutcomeData ignored;
  Scope inner{s.env, s.tx, s.caller, s.origin, s.op, &kind, s.dry_run, s.memory, &ignored};
  inner.name = removed->name;
  Draft credential(s.memory);
  if (Step loaded = load(inner, &credential); !loaded) return loaded;
  credential.now = credential.old;
  return write_removal(inner, &credential);
}

}  // namespace kubus::store
