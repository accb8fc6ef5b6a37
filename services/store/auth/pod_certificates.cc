#include "services/store/auth/pod_certificates.h"

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"

namespace kubus::store {

bool may_mount_certificates(const Access& access, std::string_view node, const View& view) {
  const std::string_view resource = access.kind->builtin_resource();
  const wire::Permission needed = wire::info(access.verb).permission;
  if (resource == "clustertrustbundles")
    return needed == wire::Permission::kRead || needed == wire::Permission::kFollow;
  if (resource != "podcertificaterequests" || !access.subresource.empty()) return false;
  if (access.verb == wire::Verb::Create) return true;
  if (access.verb == wire::Verb::List) return access.selected_node == node;
  if (access.verb != wire::Verb::Get || access.name.empty()) return false;
  const Stored request = view.find(*access.kind, access.ns, access.name);
  return request && request.object(*access.kind).field("spec.nodeName") == node;
}

std::string refusal_of_pod_certificate(std::string_view node, std::string_view ns,
                                       const boost::json::object& spec, const View& view) {
  auto named = [&](const char* resource, const std::string& field) {
    const schema::KindInfo& kind = schema::builtin_kind("", resource);
    const Stored found = view.find(kind, kind.namespaced ? ns : "", text_in(spec, field + "Name"));
    if (!found || found.object(kind).uid() != text_in(spec, field + "UID")) return Object();
    return found.object(kind);
  };
  if (text_in(spec, "nodeName") != node || !named("nodes", "node"))
    return "a node can only request certificates with its own name and uid";
  const Object pod = named("pods", "pod");
  if (!pod || pod.field("spec.nodeName") != node || pod.annotation("kubernetes.io/config.mirror"))
    return "no Pod with this name and uid is bound to the node";
  const auto* wanted = pod.as<core::v1::Pod>()->spec();
  const Object account = named("serviceaccounts", "serviceAccount");
  if (!account || account.name() != kubus::text_of(wanted->service_account_name()))
    return "the Pod has no ServiceAccount with this name and uid";
  for (const auto* volume : Elements(wanted->volumes())) {
    if (volume->projected() == nullptr) continue;
    for (const auto* source : Elements(volume->projected()->sources())) {
      const auto* order = source->pod_certificate();
      if (order && kubus::text_of(order->signer_name()) == text_in(spec, "signerName")) return "";
    }
  }
  return "the Pod has no podCertificate volume with this signer";
}

}  // namespace kubus::store
