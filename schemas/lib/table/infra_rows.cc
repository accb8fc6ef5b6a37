// Cells of storage, network and other infrastructure kinds.
#include <algorithm>
#include <array>
#include <set>

#include "schemas/admissionregistration/v1/policies_generated.h"
#include "schemas/core/v1/componentstatus_generated.h"
#include "schemas/core/v1/persistentvolume_generated.h"
#include "schemas/flowcontrol/v1/flowcontrol_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/selectors/selectors.h"
#include "schemas/lib/table/rows.h"
#include "schemas/moves/v1/moves_generated.h"
#include "schemas/networking/v1/networking_generated.h"
#include "schemas/resource/v1/resource_generated.h"
#include "schemas/storage/v1/storage_generated.h"

namespace kubus::table {
namespace {

using namespace core::v1;
using namespace flowcontrol::v1;
using namespace networking::v1;

constexpr std::string_view kNamedInAnnotation = "volume.beta.kubernetes.io/storage-class";
constexpr size_t kMaxHosts = 3;

// The short form of access modes, always in the same order.
std::string access_modes(std::vector<std::string> modes) {
  constexpr std::array kShort = {
      std::pair("ReadWriteOnce", "RWO"), std::pair("ReadOnlyMany", "ROX"),
      std::pair("ReadWriteMany", "RWX"), std::pair("ReadWriteOncePod", "RWOP")};
  std::string out;
  for (auto [mode, text] : kShort) {
    if (std::find(modes.begin(), modes.end(), mode) != modes.end())
      out.append(out.empty() ? "" : ",").append(text);
  }
  return out;
}

template <class Quantities>
std::string storage_in(const Quantities* quantities) {
  const auto* entry = entry_with_key(quantities, "storage");
  return entry ? string_of(entry->value()) : "0";
}

std::string phase(const Row& row, const flatbuffers::String* phase) {
  return row.whole().terminating() ? "Terminating" : string_of(phase);
}

std::string class_name(const Row& row, const flatbuffers::String* name) {
  return std::string(row.whole().annotation(kNamedInAnnotation).value_or(text_of(name)));
}

std::string marked_name(const Row& row, std::initializer_list<std::string_view> annotations) {
  bool marked = std::any_of(annotations.begin(), annotations.end(), [&](std::string_view a) {
    return row.whole().annotation(a) == "true";
  });
  return std::string(row.whole().name()) + (marked ? " (default)" : "");
}

std::string hosts(const IngressSpec* spec) {
  Elements rules(get(spec, &IngressSpec::rules));
  std::string out;
  size_t shown = 0;
  for (const IngressRule* rule : rules) {
    if (shown == kMaxHosts)
      return out + " + " + std::to_string(rules.size() - kMaxHosts) + " more...";
    if (text_of(rule->host()).empty()) continue;
    out.append(out.empty() ? "" : ",").append(text_of(rule->host()));
    ++shown;
  }
  return out.empty() ? "*" : out;
}

std::string addresses(const Ingress& ingress) {
  std::set<std::string> all;
  const auto* balancer = get(ingress.status(), &IngressStatus::load_balancer);
  for (const auto* a : Elements(get(balancer, &IngressLoadBalancerStatus::ingress))) {
    std::string ip = string_of(a->ip());
    all.insert(ip.empty() ? string_of(a->hostname()) : ip);
  }
  std::string out;
  for (const std::string& address : all) out += (out.empty() ? "" : ",") + address;
  return out;
}

template <class Policy, class Items>
void policy_row(Row& row, std::string_view column, Items items) {
  const auto* spec = row.object<Policy>().spec();
  row.set(column, static_cast<int64_t>(Elements(get(spec, items)).size()));
  const auto* kind = spec ? spec->param_kind() : nullptr;
  row.set("ParamKind",
          kind ? string_of(kind->api_version()) + "/" + string_of(kind->kind()) : "<unset>");
}

template <class Binding>
void policy_binding_row(Row& row) {
  const auto* spec = row.object<Binding>().spec();
  const auto* ref = spec ? spec->param_ref() : nullptr;
  if (ref == nullptr) return row.set("ParamRef", "<unset>");
  if (ref->selector() == nullptr) {
    std::string ns = string_of(ref->namespace_());
    return row.set("ParamRef", (ns.empty() ? "*" : ns) + "/" + string_of(ref->name()));
  }
  auto selector = selectors::LabelSelector::from_value(
      codec::part_to_value(row.whole().kind(), row.whole().bytes(), "spec.paramRef.selector"));
  row.set("ParamRef", or_none(selector ? selector->str() : ""));
}

}  // namespace

void component_status_row(Row& row) {
  std::string status = "Unknown", message, error;
  for (const ComponentCondition* c : Elements(row.object<ComponentStatus>().conditions())) {
    if (text_of(c->type()) != "Healthy") continue;
    status = text_of(c->status()) == "True" ? "Healthy" : "Unhealthy";
    message = string_of(c->message());
    error = string_of(c->error());
  }
  row.set("Status", status);
  row.set("Message", message);
  row.set("Error", error);
}

void persistent_volume_row(Row& row) {
  const auto& volume = row.object<PersistentVolume>();
  const PersistentVolumeSpec* spec = volume.spec();
  row.set("Capacity", storage_in(get(spec, &PersistentVolumeSpec::capacity)));
  row.set("Access Modes", access_modes(strings_of(get(spec, &PersistentVolumeSpec::access_modes))));
  row.set("Status", phase(row, get(volume.status(), &PersistentVolumeStatus::phase)));
  const ObjectReference* claim = get(spec, &PersistentVolumeSpec::claim_ref);
  row.set("Claim", claim ? string_of(claim->namespace_()) + "/" + string_of(claim->name()) : "");
  row.set("StorageClass", class_name(row, get(spec, &PersistentVolumeSpec::storage_class_name)));
}

void persistent_volume_claim_row(Row& row) {
  const auto& claim = row.object<PersistentVolumeClaim>();
  const PersistentVolumeClaimSpec* spec = claim.spec();
  const PersistentVolumeClaimStatus* status = claim.status();
  bool bound = !text_of(get(spec, &PersistentVolumeClaimSpec::volume_name)).empty();
  auto modes = strings_of(get(status, &PersistentVolumeClaimStatus::access_modes));
  row.set("Status", phase(row, get(status, &PersistentVolumeClaimStatus::phase)));
  row.set("Capacity", bound ? storage_in(get(status, &PersistentVolumeClaimStatus::capacity)) : "");
  row.set("Access Modes", bound ? access_modes(modes) : "");
  row.set("StorageClass",
          class_name(row, get(spec, &PersistentVolumeClaimSpec::storage_class_name)));
}

void volume_standby_row(Row& row) {
  using moves::v1::VolumeStandbyStatus;
  const auto* status = row.object<moves::v1::VolumeStandby>().status();
  if (text_of(get(status, &VolumeStandbyStatus::phase)) == "Current")
    return row.set("Copy Age", "<30s");
  const auto time = get(status, &VolumeStandbyStatus::copy_time);
  row.set("Copy Age", time ? age(time, row.now()) : "<none>");
}

void storage_class_row(Row& row) {
  row.set("Name", marked_name(row, {"storageclass.kubernetes.io/is-default-class",
                                    "storageclass.beta.kubernetes.io/is-default-class"}));
}

void csi_node_row(Row& row) {
  const auto* spec = row.object<storage::v1::CSINode>().spec();
  row.set("Drivers",
          static_cast<int64_t>(Elements(get(spec, &storage::v1::CSINodeSpec::drivers)).size()));
}

void ingress_row(Row& row) {
  const auto& ingress = row.object<Ingress>();
  row.set("Hosts", hosts(ingress.spec()));
  row.set("Address", addresses(ingress));
  row.set("Ports", Elements(get(ingress.spec(), &IngressSpec::tls)).empty() ? "80" : "80, 443");
}

void ingress_class_row(Row& row) {
  const auto* parameters = get(row.object<IngressClass>().spec(), &IngressClassSpec::parameters);
  row.set("Name", marked_name(row, {"ingressclass.kubernetes.io/is-default-class"}));
  if (parameters == nullptr) return row.set("Parameters", "<none>");
  std::string group = string_of(parameters->api_group());
  row.set("Parameters", string_of(parameters->kind()) + (group.empty() ? "" : "." + group) + "/" +
                            string_of(parameters->name()));
}

void ip_address_row(Row& row) {
  const auto* parent = get(row.object<IPAddress>().spec(), &IPAddressSpec::parent_ref);
  if (parent == nullptr) return row.set("ParentRef", "<none>");
  std::string group = string_of(parent->group()), ns = string_of(parent->namespace_());
  row.set("ParentRef",
          to_lower(string_of(parent->resource()) + (group.empty() ? "" : "." + group)) +
              (ns.empty() ? "" : "/" + ns) + "/" + string_of(parent->name()));
}

void validating_policy_row(Row& row) {
  using namespace admissionregistration::v1;
  policy_row<ValidatingAdmissionPolicy>(row, "Validations",
                                        &ValidatingAdmissionPolicySpec::validations);
}

void mutating_policy_row(Row& row) {
  using namespace admissionregistration::v1;
  policy_row<MutatingAdmissionPolicy>(row, "Mutations", &MutatingAdmissionPolicySpec::mutations);
}

void validating_binding_row(Row& row) {
  policy_binding_row<admissionregistration::v1::ValidatingAdmissionPolicyBinding>(row);
}

void mutating_binding_row(Row& row) {
  policy_binding_row<admissionregistration::v1::MutatingAdmissionPolicyBinding>(row);
}

void flow_schema_row(Row& row) {
  std::string missing = "?";
  const auto* status = row.object<FlowSchema>().status();
  for (const FlowSchemaCondition* c : Elements(get(status, &FlowSchemaStatus::conditions))) {
    if (text_of(c->type()) == "Dangling") missing = string_of(c->status());
  }
  row.set("MissingPL", missing);
}

void priority_level_row(Row& row) {
  const auto* limited = get(row.object<PriorityLevelConfiguration>().spec(),
                            &PriorityLevelConfigurationSpec::limited);
  const auto* response = get(limited, &LimitedPriorityLevelConfiguration::limit_response);
  const auto* queuing = get(response, &LimitResponse::queuing);
  auto set = [&](std::string_view column, bool present, std::optional<int32_t> value) {
    if (!present) return row.set(column, "<none>");
    row.set(column, int64_t{value.value_or(0)});
  };
  set("NominalConcurrencyShares", limited != nullptr,
      get(limited, &LimitedPriorityLevelConfiguration::nominal_concurrency_shares));
  set("Queues", queuing != nullptr, get(queuing, &QueuingConfiguration::queues));
  set("HandSize", queuing != nullptr, get(queuing, &QueuingConfiguration::hand_size));
  set("QueueLengthLimit", queuing != nullptr,
      get(queuing, &QueuingConfiguration::queue_length_limit));
}

void resource_claim_row(Row& row) {
  using resource::v1::ResourceClaimStatus;
  const auto* status = row.object<resource::v1::ResourceClaim>().status();
  bool deleted = row.whole().terminating();
  bool allocated = get(status, &ResourceClaimStatus::allocation) != nullptr;
  std::string state = deleted ? "deleted" : allocated ? "" : "pending";
  if (allocated) state.append(deleted ? "," : "").append("allocated");
  if (allocated && !Elements(get(status, &ResourceClaimStatus::reserved_for)).empty())
    state += ",reserved";
  row.set("State", state);
}

}  // namespace kubus::table
