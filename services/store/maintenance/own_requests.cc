#include "services/store/maintenance/own_requests.h"

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/custom_kind.h"
#include "schemas/lib/token/machine.h"
#include "services/common/host/pki/bundles.h"
#include "services/common/host/pki/pki.h"
#include "services/common/kinds/backups/restores.h"
#include "services/common/kinds/requests/names.h"
#include "services/store/auth/default_roles.h"
#include "services/store/kinds/kinds.h"
#include "services/store/kinds/priorityclass.h"

namespace kubus::store {
namespace {

namespace json = boost::json;

constexpr const char* kManager = "kubus-store";
constexpr const char* kApi = "kubernetes";
constexpr const char* kDns = "kube-dns";

const schema::KindInfo& core(std::string_view resource) {
  return schema::builtin_kind("", resource);
}

wire::OperationT* add(wire::Verb verb, const schema::KindInfo& kind, const std::string& ns,
                      const std::string& name, wire::RequestT* request) {
  auto op = std::make_unique<wire::OperationT>();
  op->verb = verb;
  op->group = kind.group;
  op->resource = kind.resource;
  op->namespace_ = ns;
  op->name = name;
  op->field_manager = kManager;
  op->return_object = false;
  request->operations.push_back(std::move(op));
  return request->operations.back().get();
}

void add_create(const schema::KindInfo& kind, const std::string& ns, const json::value& object,
                wire::RequestT* request) {
  auto bytes = codec::from_value(kind, object, nullptr);
  if (bytes) add(wire::Verb::Create, kind, ns, "", request)->object = *std::move(bytes);
}

json::object api_meta() {
  return {{"name", kApi}, {"labels", {{"component", "apiserver"}, {"provider", kApi}}}};
}

json::object api_service(const FirstObjects& options) {
  return {{"metadata", api_meta()},
          {"spec",
           {{"clusterIP", options.first_service_ip},
            {"type", "ClusterIP"},
            {"ports", json::array{{{"name", "https"},
                                   {"protocol", "TCP"},
                                   {"port", 443},
                                   {"targetPort", options.api_port}}}}}}};
}

json::array api_ports(const FirstObjects& options) {
  return {{{"name", "https"}, {"protocol", "TCP"}, {"port", options.api_port}}};
}

json::object api_endpoints(const FirstObjects& options) {
  json::object meta{{"name", kApi},
                    {"labels", {{"endpointslice.kubernetes.io/skip-mirror", "true"}}}};
  if (!options.reserved_address.empty())
    meta["annotations"] = json::object{{token::kFirstMachineAnnotation, options.reserved_address}};
  if (!options.api_names.empty())
    make_object(meta, "annotations")[token::kApiNamesAnnotation] = options.api_names;
  json::object subset{{"addresses", {{{"ip", options.api_address}}}},
                      {"ports", api_ports(options)}};
  return {{"metadata", std::move(meta)}, {"subsets", json::array{std::move(subset)}}};
}

json::object api_slice(const FirstObjects& options) {
  json::object meta{{"name", kApi}, {"labels", {{"kubernetes.io/service-name", kApi}}}};
  json::object endpoint{{"addresses", {options.api_address}}, {"conditions", {{"ready", true}}}};
  return {{"metadata", std::move(meta)},
          {"addressType", "IPv4"},
          {"endpoints", json::array{std::move(endpoint)}},
          {"ports", api_ports(options)}};
}

// Has no endpoints of its own: each node's DNS agent answers on its address. With those of CoreDNS,
// whose manifests contain this Service, it is like any other.
json::object dns_service(const FirstObjects& options) {
  json::object labels{{"k8s-app", kDns},
                      {"kubernetes.io/cluster-service", "true"},
                      {"kubernetes.io/name", "CoreDNS"}};
  json::object spec{{"type", "ClusterIP"},
                    {"ports",
                     {{{"name", "dns"}, {"protocol", "UDP"}, {"port", 53}},
                      {{"name", "dns-tcp"}, {"protocol", "TCP"}, {"port", 53}}}}};
  if (!options.dns_service_ip.empty()) spec["clusterIP"] = options.dns_service_ip;
  return {{"metadata", {{"name", kDns}, {"labels", std::move(labels)}}}, {"spec", std::move(spec)}};
}

json::object system_class(const kinds::SystemClass& c) {
  return {{"metadata", {{"name", c.name}}}, {"value", c.value}, {"description", c.description}};
}

// Directories on the nodes' disks.
json::object local_class() {
  json::object annotations{{"storageclass.kubernetes.io/is-default-class", "true"}};
  return {{"metadata", {{"name", "local"}, {"annotations", std::move(annotations)}}},
          {"provisioner", "kubus.io/local"},
          {"reclaimPolicy", "Delete"},
          {"allowVolumeExpansion", true},
          {"volumeBindingMode", "WaitForFirstConsumer"}};
}

json::object ingress_class(bool in_new_cluster) {
  json::object annotations{{"ingressclass.kubernetes.io/is-default-class", "true"}};
  if (in_new_cluster) annotations[requests::kAccessLogAnnotation] = "on";
  return {{"metadata", {{"name", "kubus"}, {"annotations", std::move(annotations)}}},
          {"spec", {{"controller", "kubus.io/ingress"}}}};
}

json::object gateway_class() {
  return {{"metadata", {{"name", "kubus"}}},
          {"spec",
           {{"controllerName", "kubus.io/ingress"},
            {"description", "the node's haproxy, which also serves Ingresses"}}}};
}

// Returns whether `object` has all fields of `wanted`, with the same values.
bool contains(const json::value& object, const json::value& wanted) {
  if (wanted.is_object() && object.is_object()) {
    for (const auto& [key, value] : wanted.as_object()) {
      const json::value* has = object.as_object().if_contains(key);
      if (!has || !contains(*has, value)) return false;
    }
    return true;
  }
  if (!wanted.is_array() || !object.is_array()) return object == wanted;
  const json::array &a = object.as_array(), &b = wanted.as_array();
  for (size_t i = 0; a.size() == b.size() && i < a.size(); ++i) {
    if (!contains(a[i], b[i])) return false;
  }
  return a.size() == b.size();
}

void add_merge_patch(const schema::KindInfo& kind, const std::string& ns, const std::string& name,
                     const json::object& patch, wire::RequestT* request) {
  wire::OperationT* op = add(wire::Verb::Patch, kind, ns, name, request);
  op->patch_type = wire::PatchType::Merge;
  std::string text = json::serialize(patch);
  op->patch.assign(text.begin(), text.end());
}

void add_role_repair(const RoleRepair& repair, wire::RequestT* request) {
  if (repair.action == RoleRepair::Action::kPatch)
    return add_merge_patch(*repair.kind, repair.ns, repair.name, repair.object, request);
  if (repair.action == RoleRepair::Action::kReplace)
    add(wire::Verb::Delete, *repair.kind, repair.ns, repair.name, request);
  add_create(*repair.kind, repair.ns, repair.object, request);
}

// Creates or corrects default/kubernetes of that kind.
void ensure(const View& view, const FirstObjects& options, const schema::KindInfo& kind,
            json::object wanted, wire::RequestT* request) {
  Stored known = view.find(kind, "default", kApi);
  if (!known) return add_create(kind, "default", wanted, request);
  if (options.only_missing || contains(codec::to_value(kind, known.bytes.view()), wanted)) return;
  add_merge_patch(kind, "default", kApi, wanted, request);
}

// The ServiceCIDR shows the ranges of the store's options. Its ranges are immutable, so other
// options replace it.
void ensure_service_cidr(const View& view, const FirstObjects& options, wire::RequestT* request) {
  const auto& kind = schema::builtin_kind("networking.k8s.io", "servicecidrs");
  json::array cidrs(options.service_ranges.begin(), options.service_ranges.end());
  json::object wanted{{"metadata", {{"name", kApi}}}, {"spec", {{"cidrs", std::move(cidrs)}}}};
  Stored known = view.find(kind, "", kApi);
  if (known &&
      (options.only_missing || contains(codec::to_value(kind, known.bytes.view()), wanted)))
    return;
  if (known) add(wire::Verb::Delete, kind, "", kApi, request);
  add_create(kind, "", wanted, request);
  json::object ready{{"type", "Ready"},
                     {"status", "True"},
                     {"reason", "Ready"},
                     {"message", "Services get their addresses from these ranges"},
                     {"lastTransitionTime", codec::format_time(options.now_unix_seconds)}};
  json::object status{{"conditions", json::array{std::move(ready)}}};
  add_merge_patch(kind, "", kApi, {{"status", std::move(status)}}, request);
  request->operations.back()->subresource = "status";
}

// Tells aggregated servers how to recognize clients and the gateways. The machines of the control
// plane have different certificates for the one key of the front proxy's CA: the last to end stays.
void ensure_extension_authentication(const View& view, const FirstObjects& options,
                                     wire::RequestT* request) {
  constexpr const char *kName = "extension-apiserver-authentication",
                       *kProxyCa = "requestheader-client-ca-file";
  if (options.front_proxy_ca.empty()) return;
  Stored known = view.find(core("configmaps"), "kube-system", kName);
  json::value now = known ? codec::to_value(core("configmaps"), known.bytes.view()) : json::value();
  std::string ca = string_in(object_in(now, "data"), kProxyCa);
  if (pki::key_hashes(ca) != pki::key_hashes(options.front_proxy_ca) ||
      !pki::is_signed_by(ca, options.front_proxy_ca) ||
      pki::end_of(ca) < pki::end_of(options.front_proxy_ca))
    ca = options.front_proxy_ca;
  json::object wanted{{"metadata", {{"name", kName}}},
                      {"data",
                       {{"client-ca-file", options.cluster_ca},
                        {kProxyCa, ca},
                        {"requestheader-allowed-names", R"(["front-proxy-client"])"},
                        {"requestheader-username-headers", R"(["X-Remote-User"])"},
                        {"requestheader-uid-headers", R"(["X-Remote-Uid"])"},
                        {"requestheader-group-headers", R"(["X-Remote-Group"])"},
                        {"requestheader-extra-headers-prefix", R"(["X-Remote-Extra-"])"}}}};
  if (!known) return add_create(core("configmaps"), "kube-system", wanted, request);
  if (!options.only_missing && !contains(now, wanted))
    add_merge_patch(core("configmaps"), "kube-system", kName, wanted, request);
}

json::object annotation_patch(const char* key, std::string_view value) {
  json::object annotations;
  annotations[key] = value.empty() ? json::value() : json::value(value);
  return {{"metadata", {{"annotations", annotations}}}};
}

bool reachable(const std::string& address) {
  return !address.empty() && !address.starts_with("127.");
}

Payload packed(wire::RequestT& request, const std::string& id) {
  request.id = id;
  flatbuffers::FlatBufferBuilder b(4096);
  b.Finish(wire::CreateRequest(b, &request));
  return Payload::copy_of({b.GetBufferPointer(), b.GetSize()});
}

}  // namespace

std::optional<Payload> first_objects(const View& view, const FirstObjects& options,
                                     const std::string& id) {
  wire::RequestT request;
  for (const char* name : {"default", "kube-system", "kube-public", "kube-node-lease"}) {
    if (!view.find(core("namespaces"), "", name))
      add_create(core("namespaces"), "", {{"metadata", {{"name", name}}}}, &request);
  }
  const auto& classes = schema::builtin_kind("scheduling.k8s.io", "priorityclasses");
  for (const kinds::SystemClass& c : kinds::kSystemClasses) {
    if (!view.find(classes, "", c.name)) add_create(classes, "", system_class(c), &request);
  }
  // A class that a user deleted stays deleted.
  const auto& storage = schema::builtin_kind("storage.k8s.io", "storageclasses");
  if (!view.head({&storage, "", "", ""})) add_create(storage, "", local_class(), &request);
  const auto& ingress = schema::builtin_kind("networking.k8s.io", "ingressclasses");
  if (options.ingress && !view.head({&ingress, "", "", ""}))
    add_create(ingress, "", ingress_class(!view.find(core("namespaces"), "", "kube-system")),
               &request);
  const auto& gateway = schema::builtin_kind("gateway.networking.k8s.io", "gatewayclasses");
  if (options.ingress && !view.head({&gateway, "", "", ""}))
    add_create(gateway, "", gateway_class(), &request);
  for (const RoleRepair& repair : missing_default_roles(view)) {
    if (!options.only_missing || repair.action == RoleRepair::Action::kCreate)
      add_role_repair(repair, &request);
  }
  // The controllers restore the other copies if this one exists. A new namespace comes with its
  // own.
  if (!options.cluster_ca.empty() && view.find(core("namespaces"), "", "kube-system") &&
      !view.find(core("configmaps"), "kube-system", kinds::kAuthorityMap))
    add_create(core("configmaps"), "kube-system", {{"metadata", {{"name", kinds::kAuthorityMap}}}},
               &request);
  ensure_extension_authentication(view, options, &request);
  ensure_service_cidr(view, options, &request);
  ensure(view, options, core("services"), api_service(options), &request);
  if (!view.find(core("services"), "kube-system", kDns))
    add_create(core("services"), "kube-system", dns_service(options), &request);
  if (reachable(options.api_address)) {
    ensure(view, options, core("endpoints"), api_endpoints(options), &request);
    ensure(view, options, schema::builtin_kind("discovery.k8s.io", "endpointslices"),
           api_slice(options), &request);
  }
  if (request.operations.empty()) return std::nullopt;
  return packed(request, id);
}

bool deletes_first_object(const Published& change) {
  if (change.type != ChangeType::kDeleted) return false;
  std::string_view resource = change.kind->builtin_resource();
  if (change.ns == "default") return change.name == kApi;
  if (change.ns == "kube-system")
    return resource == "services" || resource == "configmaps" || resource == "roles";
  if (resource == "namespaces") return change.name == "default" || change.name.starts_with("kube-");
  return resource == "priorityclasses" || resource == "servicecidrs" ||
         resource == "clusterroles" || resource == "clusterrolebindings";
}

std::vector<Payload> republish_authority(const View& view, const std::string& ca,
                                         const std::string& id) {
  std::vector<Payload> out;
  const schema::KindInfo& maps = core("configmaps");
  const json::object wanted{{"data", {{"ca.crt", ca}}}};
  ListQuery query{.kind = &core("namespaces")};
  do {
    ListPage page;
    if (ca.empty() || !view.list(query, &page)) break;
    for (const Stored& item : page.items) {
      std::string ns(item.object(*query.kind).name());
      Stored known = view.find(maps, ns, kinds::kAuthorityMap);
      if (!known || contains(codec::to_value(maps, known.bytes.view()), wanted)) continue;
      wire::RequestT request;
      add_merge_patch(maps, ns, std::string(kinds::kAuthorityMap), wanted, &request);
      out.push_back(packed(request, id + "-" + std::to_string(out.size())));
    }
    query.token = page.token;
  } while (!query.token.empty());
  return out;
}

std::vector<Payload> hide_conversion_webhooks(const View& view, const std::string& id) {
  std::vector<Payload> out;
  ListPage page;
  ListQuery query{.kind = &custom_kinds(), .limit = 0, .max_bytes = SIZE_MAX, .max_work = SIZE_MAX};
  if (!view.list(query, &page)) return out;
  for (const Stored& stored : page.items) {
    json::value spec = codec::part_to_value(custom_kinds(), stored.bytes.view(), "spec");
    json::object removed;
    for (const auto& member : object_in(spec, "conversion")) {
      if (member.key() != "reviewVersions") removed[member.key()] = nullptr;
    }
    if (removed.empty()) continue;
    json::object patch;
    make_object(patch, "spec")["conversion"] = std::move(removed);
    wire::RequestT request;
    add_merge_patch(custom_kinds(), "", std::string(stored.object(custom_kinds()).name()), patch,
                    &request);
    out.push_back(packed(request, id + "-" + std::to_string(out.size())));
  }
  return out;
}

Payload announce_restore(Revision last, bool lost_journal, int64_t unix_seconds,
                         const std::string& id) {
  std::string what = lost_journal
                         ? "The store's journal was missing. Changes may be lost after revision "
                         : "The cluster was restored to revision ";
  std::string now = codec::format_time(unix_seconds);
  json::object event{
      {"metadata", {{"name", "restored." + id}}},
      {"involvedObject",
       {{"apiVersion", "v1"},
        {"kind", "Namespace"},
        {"name", "kube-system"},
        {"namespace", "kube-system"}}},
      {"type", lost_journal ? "Warning" : "Normal"},
      {"reason", lost_journal ? "JournalLost" : "Restored"},
      {"message", what + std::to_string(last.value()) + ". Revisions continue at a higher number."},
      {"source", {{"component", "store"}}},
      {"count", 1},
      {"firstTimestamp", now},
      {"lastTimestamp", now}};
  wire::RequestT request;
  add_create(core("events"), "kube-system", event, &request);
  json::object mark{{backups::kRestoredAt, now},
                    {backups::kRestoredRevision, std::to_string(last.value())}};
  add_merge_patch(core("namespaces"), "", "kube-system", {{"metadata", {{"annotations", mark}}}},
                  &request);
  return packed(request, id);
}

std::vector<Payload> remove_ended(const View& view, const credentials::EndedList& ended,
                                  const std::string& id) {
  std::vector<Payload> out;
  for (const credentials::Holders& holders : credentials::kHolders) {
    ListPage page;
    ListQuery query{
        .kind = &holders.kind(), .limit = 0, .max_bytes = SIZE_MAX, .max_work = SIZE_MAX};
    if (query.kind->namespaced) query.ns = holders.ns;
    if (ended.empty() || !view.list(query, &page)) continue;
    for (const Stored& stored : page.items) {
      Object holder = stored.object(*query.kind);
      if (!ended.covers(holder)) continue;
      wire::RequestT request;
      std::string name(holder.name());
      add(wire::Verb::Delete, *query.kind, holders.ns, name, &request);
      // As `kubus node remove` does: the Node would keep the machine from joining again.
      if (query.kind->builtin_resource() == "nodecredentials")
        add(wire::Verb::Delete, core("nodes"), "", name, &request);
      out.push_back(packed(request, id + "-" + std::to_string(out.size())));
    }
  }
  return out;
}

Payload remove_objects(const std::vector<Object>& objects, Revision cause, const std::string& id) {
  wire::RequestT request;
  request.cause = std::make_unique<wire::CauseT>();
  request.cause->revisions = {cause.value()};
  for (const Object& object : objects) {
    ObjectKey key = object.key();
    add(wire::Verb::Delete, *key.kind, key.ns, key.name, &request)->precondition_uid = object.uid();
  }
  return packed(request, id);
}

std::optional<Payload> remove_finalizer(const Object& object, std::string_view finalizer,
                                        const std::string& id) {
  json::array left =
      array_in(codec::part_to_value(object.kind(), object.bytes(), "metadata"), "finalizers");
  auto* found = std::find(left.begin(), left.end(), json::value(finalizer));
  if (found == left.end()) return std::nullopt;
  left.erase(found);
  wire::RequestT request;
  ObjectKey key = object.key();
  add_merge_patch(*key.kind, key.ns, key.name, {{"metadata", {{"finalizers", left}}}}, &request);
  request.operations.back()->precondition_revision = object.revision().value();
  return packed(request, id);
}

Payload annotate_cluster(const char* key, std::string_view value, const std::string& id) {
  wire::RequestT request;
  add_merge_patch(core("namespaces"), "", "kube-system", annotation_patch(key, value), &request);
  return packed(request, id);
}

Payload annotate_nodes(std::span<const std::string> names, const char* key, std::string_view value,
                       const std::string& id) {
  wire::RequestT request;
  for (const std::string& name : names)
    add_merge_patch(core("nodes"), "", name, annotation_patch(key, value), &request);
  return packed(request, id);
}

Payload remove_events(const std::vector<View::Name>& names, const std::string& id) {
  wire::RequestT request;
  for (const View::Name& name : names)
    add(wire::Verb::Delete, core("events"), name.ns, name.name, &request);
  return packed(request, id);
}

}  // namespace kubus::store
