#include "schemas/lib/table/rows.h"

#include <algorithm>
#include <vector>

#include "schemas/admissionregistration/v1/webhooks_generated.h"
#include "schemas/apiregistration/v1/api_service_generated.h"
#include "schemas/apps/v1/apps_generated.h"
#include "schemas/certificates/v1/certificates_generated.h"
#include "schemas/core/v1/config_generated.h"
#include "schemas/core/v1/event_generated.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/core/v1/service_generated.h"
#include "schemas/discovery/v1/discovery_generated.h"
#include "schemas/storagemigration/v1/migration_generated.h"

namespace kubus::table {
namespace {

using namespace core::v1;

std::string joined(const std::vector<std::string>& parts, const char* by = ",") {
  std::string out;
  for (const std::string& p : parts) out += (out.empty() ? "" : by) + p;
  return out;
}

// Up to `max`, and the number of the rest.
std::string shortened(const std::vector<std::string>& parts, size_t max) {
  if (parts.size() <= max) return joined(parts);
  std::vector<std::string> first(parts.begin(), parts.begin() + static_cast<std::ptrdiff_t>(max));
  return joined(first) + " + " + std::to_string(parts.size() - max) + " more...";
}

std::string external_ip(const Service& service) {
  const ServiceSpec* spec = service.spec();
  std::string_view type = text_of(get(spec, &ServiceSpec::type));
  std::vector<std::string> ips;
  if (type == "ExternalName") return string_of(spec->external_name());
  if (type == "LoadBalancer") {
    const LoadBalancerStatus* status = get(service.status(), &ServiceStatus::load_balancer);
    for (const LoadBalancerIngress* i : Elements(get(status, &LoadBalancerStatus::ingress))) {
      std::string ip = string_of(i->ip());
      ips.push_back(ip.empty() ? string_of(i->hostname()) : ip);
    }
  }
  for (const auto* ip : Elements(get(spec, &ServiceSpec::external_ips))) ips.push_back(ip->str());
  if (ips.empty() && type == "LoadBalancer") return "<pending>";
  return or_none(joined(ips));
}

std::string service_ports(const Service& service) {
  std::vector<std::string> ports;
  for (const ServicePort* p : Elements(get(service.spec(), &ServiceSpec::ports))) {
    std::string port = std::to_string(p->port().value_or(0));
    if (p->node_port().value_or(0) > 0) port += ":" + std::to_string(*p->node_port());
    ports.push_back(port + "/" + string_of(p->protocol()));
  }
  return or_none(joined(ports));
}

std::string node_status(const Node& node) {
  std::string status = "Unknown";
  for (const NodeCondition* c : Elements(get(node.status(), &NodeStatus::conditions))) {
    if (text_of(c->type()) != "Ready") continue;
    status = text_of(c->status()) == "True" ? "Ready" : "NotReady";
  }
  if (get(node.spec(), &NodeSpec::unschedulable).value_or(false)) status += ",SchedulingDisabled";
  return status;
}

std::string node_roles(const Node& node) {
  constexpr std::string_view kPrefix = "node-role.kubernetes.io/";
  std::vector<std::string> roles;
  for (const auto* label : Elements(get(node.metadata(), &meta::v1::ObjectMeta::labels))) {
    std::string_view key = text_of(label->key()), value = text_of(label->value());
    if (key.starts_with(kPrefix) && key.size() > kPrefix.size())
      roles.emplace_back(key.substr(kPrefix.size()));
    // An older label for the same.
    if (key == "kubernetes.io/role" && !value.empty()) roles.emplace_back(value);
  }
  std::sort(roles.begin(), roles.end());
  roles.erase(std::unique(roles.begin(), roles.end()), roles.end());
  return or_none(joined(roles));
}

std::string node_address(const Node& node, std::string_view type) {
  for (const NodeAddress* a : Elements(get(node.status(), &NodeStatus::addresses))) {
    if (text_of(a->type()) == type) return string_of(a->address());
  }
  return "<none>";
}

void service_row(Row& row) {
  const auto& service = row.object<Service>();
  row.set("External-IP", external_ip(service));
  row.set("Port(s)", service_ports(service));
}

void node_row(Row& row) {
  const auto& node = row.object<Node>();
  row.set("Status", node_status(node));
  row.set("Roles", node_roles(node));
  row.set("Internal-IP", node_address(node, "InternalIP"));
  row.set("External-IP", node_address(node, "ExternalIP"));
  const NodeSystemInfo* info = get(node.status(), &NodeStatus::node_info);
  std::string kernel = string_of(get(info, &NodeSystemInfo::kernel_version)),
              architecture = string_of(get(info, &NodeSystemInfo::architecture));
  row.set("Kernel-Version", kernel.empty()
                                ? "<unknown>"
                                : kernel + (architecture.empty() ? "" : " (" + architecture + ")"));
}

void event_row(Row& row) {
  constexpr int64_t kMicroseconds = 1'000'000;
  const auto& e = row.object<Event>();
  std::optional<int64_t> first = e.first_timestamp(), last = e.last_timestamp();
  int32_t count = e.count().value_or(0);
  if (!first && e.event_time()) first = *e.event_time() / kMicroseconds;
  if (e.series() != nullptr) {
    last = e.series()->last_observed_time().value_or(0) / kMicroseconds;
    count = e.series()->count().value_or(0);
  }
  row.set("Last Seen", age(last ? last : first, row.now()));
  row.set("First Seen", age(first, row.now()));
  const ObjectReference* object = e.involved_object();
  std::string_view name = text_of(get(object, &ObjectReference::name));
  std::string kind = to_lower(text_of(get(object, &ObjectReference::kind)));
  row.set("Object", name.empty() ? kind : kind + "/" + std::string(name));
  std::string source = string_of(get(e.source(), &EventSource::component)),
              host = string_of(get(e.source(), &EventSource::host));
  if (source.empty()) source = string_of(e.reporting_component());
  if (host.empty()) host = string_of(e.reporting_instance());
  row.set("Source", source + (host.empty() ? "" : ", " + host));
  row.set("Count", int64_t{std::max(1, count)});
}

// Addresses times ports can be many millions, so only the shown ones are formatted.
void endpoints_row(Row& row) {
  constexpr size_t kShown = 3;
  std::vector<std::string> shown;
  size_t count = 0;
  for (const EndpointSubset* subset : Elements(row.object<Endpoints>().subsets())) {
    size_t ports = subset->ports() ? subset->ports()->size() : 0;
    for (const EndpointAddress* a : Elements(subset->addresses())) {
      count += std::max<size_t>(ports, 1);
      if (ports == 0 && shown.size() < kShown) shown.push_back(string_of(a->ip()));
      for (const core::v1::EndpointPort* p : Elements(subset->ports())) {
        if (shown.size() == kShown) break;
        shown.push_back(string_of(a->ip()) + ":" + std::to_string(p->port().value_or(0)));
      }
    }
  }
  std::string more = count > kShown ? " + " + std::to_string(count - kShown) + " more..." : "";
  row.set("Endpoints", or_none(joined(shown) + more));
}

void endpoint_slice_row(Row& row) {
  const auto& slice = row.object<discovery::v1::EndpointSlice>();
  std::vector<std::string> ports, addresses;
  for (const discovery::v1::EndpointPort* p : Elements(slice.ports())) {
    std::string name = string_of(p->name());
    ports.push_back(p->port() ? std::to_string(*p->port()) : name.empty() ? "*" : name);
  }
  for (const discovery::v1::Endpoint* e : Elements(slice.endpoints())) {
    for (const auto* a : Elements(e->addresses())) addresses.push_back(a->str());
  }
  row.set("Ports", ports.empty() ? "<unset>" : shortened(ports, 3));
  row.set("Endpoints", addresses.empty() ? "<unset>" : shortened(addresses, 3));
}

void deployment_row(Row& row) {
  const auto& deployment = row.object<apps::v1::Deployment>();
  auto ready = get(deployment.status(), &apps::v1::DeploymentStatus::ready_replicas);
  auto wanted = get(deployment.spec(), &apps::v1::DeploymentSpec::replicas);
  row.set("Ready", std::to_string(ready.value_or(0)) + "/" + std::to_string(wanted.value_or(0)));
}

void api_service_row(Row& row) {
  using namespace apiregistration::v1;
  const auto& api = row.object<APIService>();
  const auto* service = get(api.spec(), &APIServiceSpec::service);
  row.set("Service", service == nullptr
                         ? "Local"
                         : string_of(service->namespace_()) + "/" + string_of(service->name()));
  row.set("Available", "Unknown");
  for (const auto* c : Elements(get(api.status(), &APIServiceStatus::conditions))) {
    if (text_of(c->type()) != "Available") continue;
    std::string status = string_of(c->status());
    if (status != "True" && !text_of(c->reason()).empty())
      status.append(" (").append(text_of(c->reason())).append(")");
    row.set("Available", status);
  }
}

void config_map_row(Row& row) {
  const auto& map = row.object<ConfigMap>();
  row.set("Data",
          static_cast<int64_t>(Elements(map.data()).size() + Elements(map.binary_data()).size()));
}

void secret_row(Row& row) {
  row.set("Data", static_cast<int64_t>(Elements(row.object<Secret>().data()).size()));
}

template <class Configuration>
void webhooks_row(Row& row) {
  const auto* webhooks = row.object<Configuration>().webhooks();
  row.set("Webhooks", static_cast<int64_t>(webhooks == nullptr ? 0 : webhooks->size()));
}

// Returns the first of the types that a true condition has, or else the last one.
template <class T>
std::string_view first_true(const T* status, std::initializer_list<std::string_view> types) {
  for (std::string_view type : types) {
    for (const auto* c : Elements(get(status, &T::conditions))) {
      if (text_of(c->type()) == type && text_of(c->status()) == "True") return type;
    }
  }
  return *std::rbegin(types);
}

void pod_certificate_row(Row& row) {
  const auto* status = row.object<certificates::v1::PodCertificateRequest>().status();
  row.set("State", first_true(status, {"Issued", "Denied", "Failed", "Pending"}));
}

void migration_row(Row& row) {
  const auto& migration = row.object<storagemigration::v1::StorageVersionMigration>();
  const auto* target =
      get(migration.spec(), &storagemigration::v1::StorageVersionMigrationSpec::resource);
  std::string name(text_of(get(target, &meta::v1::GroupResource::resource)));
  std::string_view group = text_of(get(target, &meta::v1::GroupResource::group));
  if (!group.empty()) name.append(".").append(group);
  row.set("Resource", name);
  row.set("Status", first_true(migration.status(), {"Succeeded", "Failed", "Running", "Unknown"}));
}

struct Computed {
  std::string_view type;
  FillRow fill;
};

constexpr Computed kComputed[] = {
    {"kubus.core.v1.Pod", pod_row},
    {"kubus.core.v1.Service", service_row},
    {"kubus.core.v1.Node", node_row},
    {"kubus.core.v1.Event", event_row},
    {"kubus.core.v1.Endpoints", endpoints_row},
    {"kubus.core.v1.ComponentStatus", component_status_row},
    {"kubus.core.v1.PersistentVolume", persistent_volume_row},
    {"kubus.core.v1.PersistentVolumeClaim", persistent_volume_claim_row},
    {"kubus.storage.v1.StorageClass", storage_class_row},
    {"kubus.moves.v1.VolumeStandby", volume_standby_row},
    {"kubus.storage.v1.CSINode", csi_node_row},
    {"kubus.networking.v1.Ingress", ingress_row},
    {"kubus.networking.v1.IngressClass", ingress_class_row},
    {"kubus.networking.v1.IPAddress", ip_address_row},
    {"kubus.gateway.v1.GatewayClass", gateway_class_row},
    {"kubus.gateway.v1.Gateway", gateway_row},
    {"kubus.gateway.v1.HTTPRoute", http_route_row},
    {"kubus.flowcontrol.v1.FlowSchema", flow_schema_row},
    {"kubus.flowcontrol.v1.PriorityLevelConfiguration", priority_level_row},
    {"kubus.resource.v1.ResourceClaim", resource_claim_row},
    {"kubus.apiregistration.v1.APIService", api_service_row},
    {"kubus.admissionregistration.v1.ValidatingAdmissionPolicy", validating_policy_row},
    {"kubus.admissionregistration.v1.ValidatingAdmissionPolicyBinding", validating_binding_row},
    {"kubus.admissionregistration.v1.MutatingAdmissionPolicy", mutating_policy_row},
    {"kubus.admissionregistration.v1.MutatingAdmissionPolicyBinding", mutating_binding_row},
    {"kubus.core.v1.ConfigMap", config_map_row},
    {"kubus.core.v1.Secret", secret_row},
    {"kubus.admissionregistration.v1.MutatingWebhookConfiguration",
     webhooks_row<admissionregistration::v1::MutatingWebhookConfiguration>},
    {"kubus.admissionregistration.v1.ValidatingWebhookConfiguration",
     webhooks_row<admissionregistration::v1::ValidatingWebhookConfiguration>},
    {"kubus.discovery.v1.EndpointSlice", endpoint_slice_row},
    {"kubus.apps.v1.Deployment", deployment_row},
    {"kubus.apps.v1.StatefulSet", stateful_set_row},
    {"kubus.apps.v1.ControllerRevision", controller_revision_row},
    {"kubus.batch.v1.Job", job_row},
    {"kubus.batch.v1.CronJob", cron_job_row},
    {"kubus.autoscaling.v2.HorizontalPodAutoscaler", autoscaler_row},
    {"kubus.metrics.v1beta1.NodeMetrics", node_metrics_row},
    {"kubus.metrics.v1beta1.PodMetrics", pod_metrics_row},
    {"kubus.metrics.v1.NodeMetrics", node_metrics_row},
    {"kubus.metrics.v1.PodMetrics", pod_metrics_row},
    {"kubus.core.v1.ResourceQuota", resource_quota_row},
    {"kubus.rbac.v1.RoleBinding", role_binding_row},
    {"kubus.rbac.v1.ClusterRoleBinding", cluster_role_binding_row},
    {"kubus.certificates.v1.CertificateSigningRequest", certificate_request_row},
    {"kubus.certificates.v1.PodCertificateRequest", pod_certificate_row},
    {"kubus.storagemigration.v1.StorageVersionMigration", migration_row},
};

}  // namespace

FillRow computed_cells(std::string_view type) {
  for (const Computed& c : kComputed) {
    if (c.type == type) return c.fill;
  }
  return nullptr;
}

}  // namespace kubus::table
