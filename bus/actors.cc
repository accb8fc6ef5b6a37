#include "bus/actors.h"

#include "bus/selections.h"

namespace kubus::bus {

constexpr const char *kKubus = "kubus.io", *kNetworking = "networking.k8s.io",
                     *kGateways = "gateway.networking.k8s.io",
                     *kRegistration = "apiregistration.k8s.io";

namespace {

// The first is for the dialer of services/common/net/reach.
std::vector<Permit> gateway_permits() {
  return {{{"get"}, {"services", "nodes", "pods/proxy"}},
          {{"patch"}, {"apiservices/status"}, "", kRegistration},
          {{"create", "patch"}, {"logins"}, "", kKubus},
          {{"list"}, {"secrets"}, "kube-system"},      // for the client secrets of logins
          {{"list"}, {"nodes"}},                       // for their image servers
          {{"get"}, {"clustersettings"}, "", kKubus},  // for the default of test requests
          {{"list"}, {"pods"}},                        // to check the usage that a guest reports
          {{"create", "patch"}, {"leases"}, "kube-system"},  // one gateway serves the guests
          {{"list"}, {"revocations", "pushedimages", "guestnodes"}, "", kKubus}};
}

std::vector<Permit> supervisor_permits() {
  return {{{"read"}, {"users", "nodecredentials"}, "", kKubus},
          {{"read"}, {"secrets"}, "kube-system"},
          {{"create"}, {"revocations"}, "", kKubus},
          {{"create", "patch"}, {"clustersettings/*"}, "", kKubus}};
}

std::vector<Permit> cloud_permits(const Permit& events, const Permit& elections) {
  return {events,
          elections,
          {{"*"}, {"loadbalanceraddresses/*"}},
          {{"read", "patch"}, {"services/*", "nodes/*", "persistentvolumes/*", "queues/*"}},
          {{"read"}, {"endpointslices", "persistentvolumeclaims/*", "storageclasses"}},
          {{"read"}, {"gateways", "gatewayclasses"}, "", kGateways},
          {{"delete"}, {"nodes"}},
          {{"create"}, {"persistentvolumes"}},
          {{"create", "patch"}, {"services", "endpointslices"}, "kube-system"},
          {{"create", "events-after", "heads"}, {"secrets"}}};
}

std::vector<Permit> ingress_permits(const Permit& events) {
  return {events,
          {{"list"}, {"configmaps"}},  // the store reduces these lists to the selection
          {{"patch"}, {"ingresses/status", "gatewayclasses/status", "gateways/status"}},
          {{"patch"},
           {"httproutes/status", "grpcroutes/status", "backendtlspolicies/status"},
           "",
           kGateways}};
}

// Orders certificates. The authorizer adds the changes of its own Secrets.
ActorInfo acme_client(const Permit& events, const Permit& elections) {
  return {.name = "acme-client",
          .place = Place::kOnDemand,
          .role = Role::kComponent,
          .permits = {events,
                      elections,
                      {{"read", "create"}, {"secrets"}},
                      {{"read", "patch"}, {"ingresses"}},
                      {{"read", "patch"}, {"gateways"}, "", kGateways},
                      {{"read"}, {"httproutes", "grpcroutes"}, "", kGateways}},
          .single = true};
}

// Follows the Users, to give programs their present rights in a replay.
ActorInfo replayer() {
  return {.name = "replay",
          .place = Place::kControlPlane,
          .role = Role::kReplay,
          .lanes = {{kKubus, "users"}},
          .permits = {{{"get", "list"}, {"users"}, "", kKubus}}};
}

}  // namespace

const std::vector<ActorInfo>& actors() {
  using enum Place;
  static const LaneId kServices{"", "services"}, kSlices{"discovery.k8s.io", "endpointslices"};
  static const Permit kEvents{{"create", "patch", "update"}, {"events"}},
      kElections{{"*"}, {"leases"}, "kube-system"};
  // clang-format off
  static const std::vector<ActorInfo> kAll = {
      {.name = "store", .place = kControlPlane, .role = Role::kStore, .reach = Reach::kEverything, .single = true},
      {.name = "gateway", .place = kControlPlane, .role = Role::kComponent, .reach = Reach::kFollow,
       .lanes = {kSlices, {kRegistration, "apiservices"}}, .permits = gateway_permits(), .person = true},
      {.name = "scheduler", .place = kControlPlane, .role = Role::kComponent, .reach = Reach::kRead,
       .permits = {kEvents, kElections, {{"create"}, {"pods/binding", "pods/eviction"}},
                   {{"*"}, {"pods/status"}}, {{"delete"}, {"pods"}},
                   {{"patch"}, {"persistentvolumeclaims", "persistentvolumes"}}}},
      {"controllers", kControlPlane, Role::kComponent, Reach::kEverything},
      {"bridge", kControlPlane, Role::kBridge, Reach::kFollow},
      // Gets a Subscription and its Secret with the rights of the Subscription's writer.
      {.name = "subscriptions", .place = kControlPlane, .role = Role::kBridge, .reach = Reach::kRead,
       .lanes = {{"", "secrets"}, {kKubus, "users"}, {kKubus, "nodecredentials"}, {kKubus, "lastoutputs"}},
       .permits = {kElections, {{"patch"}, {"subscriptions/status"}, "", kKubus}}, .single = true},
      {.name = "admin", .place = kControlPlane, .role = Role::kAdmin, .reach = Reach::kEverything,
       .person = true},
      {.name = "cli", .place = kOnDemand, .role = Role::kAdmin, .reach = Reach::kEverything,
       .person = true},
      replayer(),
      // Reads the snapshot of a plan. It also lists confidential kinds, without their values.
      {.name = "rehearsal", .place = kControlPlane, .role = Role::kReader, .reach = Reach::kRead,
       .single = true},
      // Configures the bus servers, runs the components that objects need, and notes ended credentials.
      {.name = "supervisor", .place = kControlPlane, .role = Role::kReader,
       .lanes = {{kKubus, "users"}, {kKubus, "nodecredentials"}, {kKubus, "guestnodes"}, {kKubus, "queues"},
                 {"storage.k8s.io", "storageclasses"}, {"", "persistentvolumes"},
                 {kKubus, "subscriptions"}, kServices, {"", "namespaces"}, {"", "nodes"}, {kKubus, "revocations"}, {"", "secrets", "kube-system"}, {kKubus, "clustersettings"}},
       .permits = supervisor_permits(), .single = true},
      // Reports load balancers and machines, creates volumes, and gives Queues a Service.
      {.name = "cloud", .place = kOnDemand, .role = Role::kCloud,
       .permits = cloud_permits(kEvents, kElections)},
      acme_client(kEvents, kElections),
      // Copies the cluster's lane, and writes as "stream-writer" in the stream's account.
      {.name = "stream", .place = kOnDemand, .role = Role::kReader, .lanes = {LaneId()}, .single = true},
      {.name = "kubelet", .place = kNode, .role = Role::kKubelet,
       .lanes = {{.node = ActorInfo::kOwnNode}, kServices, kSlices, {kKubus, "clustersettings"},
                 {"certificates.k8s.io", "clustertrustbundles"}, {"", "namespaces"}},
       .permits = {kEvents, {{"read"}, {"services/*"}}, {{"get"}, {"images/*"}, "", kKubus},
                   {{"get"}, {"namespaces/*", "runtimeclasses"}}, {{"list"}, {"networkpolicies"}, "", kNetworking},
                   {{"apply"}, {"lastoutputs"}, "", kKubus}, {{"list"}, {"pushedimages"}, "", kKubus},
                   {{"create"}, {"tokenreviews", "subjectaccessreviews"}}}},
      {.name = "dns", .place = kNode, .role = Role::kReader,
       .lanes = {kServices, kSlices, {.node = kDnsSelection}, {kKubus, "clustersettings"}}},
      // Reports which images the node has. The kind's rules limit what it can change.
      {.name = "images", .place = kNode, .role = Role::kReader, .lanes = {{kKubus, "images"}, {kKubus, "pushedimages"}},
       .permits = {{{"patch"}, {"images/*", "pushedimages/status"}, "", kKubus}, {{"list"}, {"revocations"}, "", kKubus}}},
      // Also enforces NetworkPolicies.
      {.name = "proxy", .place = kNode, .role = Role::kReader,
       .lanes = {kServices, kSlices, {kNetworking, "networkpolicies"}, {kKubus, "addresssets"},
                 {"", "namespaces"}, {.node = ActorInfo::kOwnNode}, {kKubus, "loadbalanceraddresses"}},
       .announces = true},
      {.name = "network", .place = kNode, .role = Role::kReader,
       .lanes = {{"", "nodes"}, {.node = kNetworkSelection}}},
      // Also serves Gateways.
      {.name = "ingress", .place = kNode, .role = Role::kReader,
       .lanes = {kServices, kSlices, {kNetworking, "ingresses"}, {kNetworking, "ingressclasses"},
                 {kGateways, "gatewayclasses"}, {kGateways, "gateways"}, {kGateways, "httproutes"},
                 {kGateways, "grpcroutes"}, {kGateways, "backendtlspolicies"}, {kGateways, "referencegrants"},
                 {"", "namespaces"}, {kKubus, "loadbalanceraddresses"}, {.node = kAuthoritiesSelection},
                 {"coordination.k8s.io", "leases", "kube-system"}, {"", "secrets"}, {kKubus, "clustersettings"}},
       .permits = ingress_permits(kEvents)}};
  // clang-format on
  return kAll;
}

const ActorInfo* find_actor(std::string_view actor) {
  std::string_view name = actor.substr(0, actor.find(':'));
  for (const ActorInfo& info : actors()) {
    if (info.name != name) continue;
    if (info.place == Place::kNode) return actor.size() > name.size() + 1 ? &info : nullptr;
    return !info.single || actor == name ? &info : nullptr;
  }
  return nullptr;
}

bool is_person(std::string_view actor) {
  const ActorInfo* info = find_actor(actor);
  return info != nullptr && info->person;
}

std::string_view node_of_agent(std::string_view actor) {
  const ActorInfo* info = find_actor(actor);
  return info && info->place == Place::kNode ? actor.substr(info->name.size() + 1) : "";
}

std::string shown_name(std::string_view author) {
  bool is_administrator = author == "admin" || author.starts_with("admin's ");
  return (is_administrator ? "kubus-" : "") + std::string(author);
}

}  // namespace kubus::bus
