#include "agents/kubelet/node/node_object.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>

#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/node/pod_network/node_route.h"
#include "services/common/host/secrets/sha256.h"
#include "services/common/kinds/images/pushed.h"
#include "services/common/kinds/kept/calls.h"
#include "services/common/kinds/machine_ports/owners.h"
#include "services/common/kinds/nodes/cloud_controller.h"
#include "services/common/kinds/nodes/conditions.h"
#include "services/common/kinds/pods/os.h"
#include "services/common/kinds/storage/moves.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/standbys.h"
#include "services/common/kinds/storage/storage.h"
#include "services/common/net/bytestream/keys.h"

namespace kubus::kubelet {
namespace {

namespace json = boost::json;

constexpr size_t kMaxImages = 50, kMaxNames = 5;

json::object condition(const char* type, const char* status, const char* reason,
                       const std::string& message, const std::string& now) {
  return {{"type", type},     {"status", status},          {"lastHeartbeatTime", now},
          {"reason", reason}, {"lastTransitionTime", now}, {"message", message}};
}

struct ConditionWords {
  const char* reason;
  std::string message;
};

// For a pressure condition that is true because of the thresholds in `crossed`.
ConditionWords words_of_pressure(const Pressure& pressure, const std::string& crossed,
                                 const char* reason, std::initializer_list<Signal> signals) {
  if (std::ranges::any_of(signals, [&](Signal s) { return pressure.short_now.contains(s); }))
    return {reason, "eviction threshold crossed: " + crossed};
  return {nodes::kShortageEnded, nodes::kRoomAgain + crossed};
}

json::object disk_condition(const Pressure& p, const std::string& now) {
  std::vector<std::string> others = p.full_volume_disks;
  ConditionWords words{"KubeletHasNoDiskPressure", "kubelet has no disk pressure"};
  if (!p.disk.empty()) {
    using enum Signal;
    words = words_of_pressure(p, p.disk, "KubeletHasDiskPressure",
                              {kNodeDisk, kNodeInodes, kImageDisk, kImageInodes});
  } else if (!p.disk_soon.empty()) {
    words = {nodes::kDiskNearlyFull, "Pods will be evicted at " + p.disk_soon};
  } else if (!others.empty()) {
    words = {nodes::kVolumeDiskNearlyFull, "the disk at " + others.front() + " is nearly full"};
    others.erase(others.begin());
  }
  if (!p.largest_volumes.empty()) words.message += "; " + p.largest_volumes;
  if (!others.empty())
    words.message += fmt::format("; also nearly full: {}", fmt::join(others, ", "));
  return condition("DiskPressure", p.disk.empty() ? "False" : "True", words.reason, words.message,
                   now);
}

json::array conditions_of(const NodeReport& r, const std::string& now) {
  auto pressed = [&](const char* type, Signal signal, const std::string& why, const char* good,
                     const std::string& words, const char* bad) {
    if (why.empty()) return condition(type, "False", good, words, now);
    ConditionWords crossed = words_of_pressure(r.pressure, why, bad, {signal});
    return condition(type, "True", crossed.reason, crossed.message, now);
  };
  json::array out{
      pressed("MemoryPressure", Signal::kMemory, r.pressure.memory, "KubeletHasSufficientMemory",
              "kubelet has sufficient memory available", "KubeletHasInsufficientMemory"),
      disk_condition(r.pressure, now),
      pressed("PIDPressure", Signal::kPids, r.pressure.pids, "KubeletHasSufficientPID",
              "kubelet has sufficient PID available", "KubeletHasInsufficientPID")};
  if (r.pool && !r.pool->reason.empty())
    out.push_back(
        condition(nodes::kPoolCondition, "True", r.pool->reason.c_str(), r.pool->message, now));
  out.push_back(r.ready
                    ? condition("Ready", "True", "KubeletReady", "kubelet is ready for Pods", now)
                    : condition("Ready", "False", "KubeletNotReady", r.why_not, now));
  if (r.shutdown != nodes::Shutdown::kNone)
    out.back().as_object()["reason"] = nodes::reason_of(r.shutdown);
  return out;
}

void add_huge_pages(const Machine& m, json::object* out) {
  for (const auto& [size, bytes] : m.huge_pages)
    (*out)[kHugePages + size] = std::to_string(bytes / 1024) + "Ki";
}

json::object room_of(const Machine& m) {
  json::object out{{"cpu", std::to_string(m.cpus)},
                   {"memory", std::to_string(m.memory_bytes / 1024) + "Ki"},
                   {"ephemeral-storage", std::to_string(m.disk_bytes / 1024) + "Ki"},
                   {"pods", std::to_string(m.max_pods)}};
  add_huge_pages(m, &out);
  return out;
}

json::object room_for_pods(const Machine& m) {
  json::object out{{"cpu", std::to_string(allocatable_cpu_milli(m)) + "m"},
                   {"memory", std::to_string(allocatable_memory_bytes(m) / 1024) + "Ki"},
                   {"ephemeral-storage", std::to_string(allocatable_disk_bytes(m) / 1024) + "Ki"},
                   {"pods", std::to_string(m.max_pods)}};
  add_huge_pages(m, &out);
  return out;
}

// Largest first.
json::array images_of(std::vector<Image> images) {
  std::stable_sort(images.begin(), images.end(), [](const Image& a, const Image& b) {
    return a.size != b.size ? a.size > b.size : a.id < b.id;
  });
  if (images.size() > kMaxImages) images.resize(kMaxImages);
  json::array out;
  for (const Image& image : images) {
    json::array names;
    for (const auto* list : {&image.digests, &image.tags}) {
      for (size_t i = 0; i < std::min(list->size(), kMaxNames); ++i) names.emplace_back((*list)[i]);
    }
    if (names.empty()) continue;
    out.push_back(
        json::object{{"names", std::move(names)}, {"sizeBytes", static_cast<int64_t>(image.size)}});
  }
  return out;
}

// The kubelet makes mounts recursively read-only itself.
json::array handlers_of(const std::vector<RuntimeHandler>& handlers) {
  json::array out;
  for (const RuntimeHandler& h : handlers) {
    json::object features{{"recursiveReadOnlyMounts", true}, {"userNamespaces", h.user_namespaces}};
    out.push_back(json::object{{"name", h.name}, {"features", std::move(features)}});
  }
  return out;
}

int port_of(const std::string& endpoint) {
  size_t colon = endpoint.rfind(':');
  return colon == std::string::npos ? 0 : leading_integer<int>(endpoint.substr(colon + 1));
}

json::object annotations_of(const NodeReport& r) {
  json::object out;
  if (!r.volumes_dir.empty()) out[storage::kVolumesDirectory] = r.volumes_dir;
  if (r.pool && r.pool->bytes > 0) {
    out[storage::kPoolBytes] = std::to_string(r.pool->bytes);
    out[storage::kPoolSizes] =
        r.pool->sizes_are_limits ? storage::kSizesAreLimits : storage::kSizesAreReserved;
  }
  if (!r.allowed_sysctls.empty()) out[nodes::kAllowedSysctls] = r.allowed_sysctls;
  if (r.port_listeners) out[machine_ports::kListeners] = *r.port_listeners;
  if (r.absence) out[nodes::kAbsence] = nodes::text_of_absence(*r.absence);
  if (r.stream_endpoint.empty()) return out;
  out[stream::kEndpointAnnotation] = r.stream_endpoint;
  if (!r.images_port.empty()) out[pushed::kPortAnnotation] = r.images_port;
  out[stream::kKeyAnnotation] = r.stream_key;
  if (r.moves_volumes) out[moves::kCanMove] = moves::kKnowsPools;
  if (r.holds_leases) out[standbys::kHoldsLeases] = "yes";
  if (!r.measure_calls.empty()) out[kept::kCallsAnnotation] = r.measure_calls;
  out[kept::kHoursAnnotation] = std::to_string(r.keep_hours);
  return out;
}

json::object status_of(const NodeReport& r, int64_t now_seconds) {
  const Machine& m = r.machine;
  json::object capacity = room_of(m), allocatable = room_for_pods(m);
  for (const auto& [resource, count] : r.devices) {
    capacity[resource] = std::to_string(count.total);
    allocatable[resource] = std::to_string(count.healthy);
  }
  json::object info{{"machineID", m.machine_id},
                    {"systemUUID", m.system_uuid},
                    {"bootID", m.boot_id},
                    {"kernelVersion", m.kernel},
                    {"osImage", m.os_image},
                    {"containerRuntimeVersion", r.runtime.name + "://" + r.runtime.version},
                    {"kubeletVersion", r.version},
                    {"kubeProxyVersion", ""},
                    {"operatingSystem", m.os},
                    {"architecture", m.architecture}};
  json::array addresses;
  for (const std::string& address : {r.address, r.ipv6_address}) {
    if (!address.empty())
      addresses.push_back(json::object{{"type", "InternalIP"}, {"address", address}});
  }
  addresses.push_back(json::object{{"type", "Hostname"}, {"address", r.name}});
  // Kubernetes' scheduler and autoscalers use these features only on nodes that declare them.
  json::array features{"InPlacePodLevelResourcesVerticalScaling",
                       "InPlacePodVerticalScalingInitContainers",
                       "RestartAllContainersOnContainerExits"};
  return {{"capacity", std::move(capacity)},
          {"allocatable", std::move(allocatable)},
          {"images", images_of(r.images)},
          {"conditions", conditions_of(r, codec::format_time(now_seconds))},
          {"addresses", std::move(addresses)},
          {"daemonEndpoints", {{"kubeletEndpoint", {{"Port", port_of(r.stream_endpoint)}}}}},
          {"declaredFeatures", std::move(features)},
          {"nodeInfo", std::move(info)}};
}

const json::object* old_condition(const json::object& status, const json::value& type) {
  const json::value* list = status.if_contains("conditions");
  if (!list || !list->is_array()) return nullptr;
  for (const json::value& c : list->as_array()) {
    if (c.at("type") == type) return &c.as_object();
  }
  return nullptr;
}

bool same_but_for_times(json::object a, json::object b) {
  for (const char* time : {"lastHeartbeatTime", "lastTransitionTime"}) {
    a.erase(time);
    b.erase(time);
  }
  return a == b;
}

// Keeps the times of unchanged conditions. True: some condition has changed.
bool merge_conditions(const json::object& old, json::array* conditions) {
  bool news = false;
  for (json::value& v : *conditions) {
    json::object& c = v.as_object();
    const json::object* was = old_condition(old, c.at("type"));
    news |= !was || !same_but_for_times(*was, c);
    if (was && was->at("status") == c.at("status") && was->contains("lastTransitionTime"))
      c["lastTransitionTime"] = was->at("lastTransitionTime");
  }
  return news;
}

// Returns whether the status had it.
bool drop_condition(const char* type, json::object* status) {
  if (!old_condition(*status, type)) return false;
  json::array& all = status->at("conditions").as_array();
  all.erase(std::ranges::find_if(all, [&](const json::value& c) { return c.at("type") == type; }));
  return true;
}

// Keeps the conditions and addresses whose types others report.
void keep_foreign_types(const json::object& old, const char* field, json::object* status) {
  const json::value* list = old.if_contains(field);
  if (!list || !list->is_array()) return;
  json::array& reported = (*status)[field].as_array();
  for (const json::value& before : list->as_array()) {
    bool ours = std::any_of(reported.begin(), reported.end(), [&](const json::value& mine) {
      return mine.at("type") == before.at("type");
    });
    if (!ours) reported.push_back(before);
  }
}

// A vendor's cloud controller manages the addresses, until the machine's own ones change.
bool has_vendors_addresses(const Object& node, const NodeReport& r) {
  return node.annotation(cloud_controller::kProvidedAddress) &&
         pod_network::internal_address_of(node, ip::Family::kV4) == ip::parse_address(r.address) &&
         (r.ipv6_address.empty() || pod_network::internal_address_of(node, ip::Family::kV6) ==
                                        ip::parse_address(r.ipv6_address));
}

// Extended resources that somebody has added to the capacity are all for Pods.
void keep_foreign_resources(const json::object& old, json::object* status) {
  const json::value* before = old.if_contains("capacity");
  if (!before || !before->is_object()) return;
  json::object& capacity = (*status)["capacity"].as_object();
  for (const auto& [name, amount] : before->get_object()) {
    if (!is_extended_resource(name) || capacity.contains(name)) continue;
    capacity[name] = amount;
    (*status)["allocatable"].as_object()[name] = amount;
  }
  const json::value* allocatable = old.if_contains("allocatable");
  if (!allocatable || !allocatable->is_object()) return;
  for (const auto& [name, amount] : allocatable->get_object()) {
    if (!capacity.contains(name)) (*status)["allocatable"].as_object()[name] = nullptr;
  }
}

// The store normalizes quantities and omits default values.
json::object as_kept(const schema::KindInfo& kind, const json::object& status) {
  const schema::TypeInfo& type = *kind.type->find("status")->type;
  auto bytes = codec::from_value(type, status, nullptr);
  return bytes ? codec::to_value(type, *bytes).as_object() : status;
}

// An absent list equals an empty one.
bool same_part(const json::object& a, const json::object& b, std::string_view field) {
  auto part = [&](const json::object& in) {
    const json::value* v = in.if_contains(field);
    bool nothing = v && v->is_array() && v->get_array().empty();
    return nothing ? nullptr : v;
  };
  const json::value *x = part(a), *y = part(b);
  return x && y ? *x == *y : x == y;
}

json::value text_or_null(const std::string& text) {
  return text.empty() ? json::value() : json::value(text);
}

// Applies only what has changed in the options, so that the changes of an administrator stay.
std::string options_patch(const Object& node, const NodeReport& r) {
  std::string_view earlier = node.annotation(nodes::kSetLabels).value_or("");
  std::string labels = nodes::labels_text(r.labels), taints = nodes::taints_text(r.taints);
  if (labels == earlier && taints == node.annotation(nodes::kRequestedTaints).value_or(""))
    return "";
  auto parsed = nodes::parse_labels(earlier);
  nodes::Labels before = parsed ? *std::move(parsed) : nodes::Labels();
  json::object changed;
  for (const auto& [key, value] : before) {
    if (!r.labels.contains(key) && node.label(key) == value) changed[key] = nullptr;
  }
  for (const auto& [key, value] : r.labels) {
    if (auto was = before.find(key); was == before.end() || was->second != value)
      changed[key] = value;
  }
  json::object annotations{{nodes::kSetLabels, text_or_null(labels)},
                           {nodes::kRequestedTaints, text_or_null(taints)}};
  return json::serialize(json::object{
      {"metadata", {{"labels", std::move(changed)}, {"annotations", std::move(annotations)}}}});
}

// A name that is too long for a label keeps its beginning, and ends with a hash.
std::string hostname_label(const std::string& node) {
  constexpr size_t kMaxLabelValue = 63, kKept = 46, kHashBytes = 8;
  if (node.size() <= kMaxLabelValue) return node;
  auto hash = secrets::sha256(as_bytes(node));
  return fmt::format("{}-{:02x}", node.substr(0, kKept),
                     fmt::join(hash.begin(), hash.begin() + kHashBytes, ""));
}

}  // namespace

json::object new_node(const NodeReport& r, int64_t now_seconds) {
  json::object labels{{"kubernetes.io/hostname", hostname_label(r.name)},
                      {pods::kOsLabel, r.machine.os},
                      {"kubernetes.io/arch", r.machine.architecture},
                      {"beta.kubernetes.io/os", r.machine.os},
                      {"beta.kubernetes.io/arch", r.machine.architecture}};
  json::object annotations = annotations_of(r), spec;
  for (const auto& [key, value] : r.labels) labels[key] = value;
  if (!r.labels.empty()) annotations[nodes::kSetLabels] = nodes::labels_text(r.labels);
  if (!r.taints.empty()) {
    for (const char* key : {nodes::kRequestedTaints, nodes::kAddedTaints})
      annotations[key] = nodes::taints_text(r.taints);
    json::array& taints = spec["taints"].emplace_array();
    for (const nodes::Taint& t : r.taints) {
      taints.push_back(json::object{{"key", t.key}, {"effect", t.effect}});
      if (!t.value.empty()) taints.back().as_object()["value"] = t.value;
    }
  }
  return {
      {"metadata",
       {{"name", r.name}, {"labels", std::move(labels)}, {"annotations", std::move(annotations)}}},
      {"spec", std::move(spec)},
      {"status", status_of(r, now_seconds)}};
}

std::string node_status_patch(const Object& node, const NodeReport& r, int64_t now,
                              int64_t heartbeat_seconds) {
  json::value before = codec::part_to_value(node.kind(), node.bytes(), "status");
  json::object old = before.is_object() ? std::move(before.as_object()) : json::object();
  json::object status = status_of(r, now);
  bool news = merge_conditions(old, &status["conditions"].as_array());
  if (r.pool && r.pool->reason.empty()) news |= drop_condition(nodes::kPoolCondition, &old);
  for (const char* field : {"conditions", "addresses"}) keep_foreign_types(old, field, &status);
  if (has_vendors_addresses(node, r)) status["addresses"] = old["addresses"];
  keep_foreign_resources(old, &status);
  bool has_handlers = r.handlers && (!r.handlers->empty() || old.contains("runtimeHandlers"));
  if (has_handlers) status["runtimeHandlers"] = handlers_of(*r.handlers);
  json::object kept = as_kept(node.kind(), status);
  news |= has_handlers && !same_part(old, kept, "runtimeHandlers");
  for (const char* field :
       {"capacity", "allocatable", "images", "addresses", "daemonEndpoints", "declaredFeatures"})
    news |= !same_part(old, kept, field);
  const json::value *info = kept.if_contains("nodeInfo"), *old_info = old.if_contains("nodeInfo");
  if (info && info->is_object()) {
    for (const auto& [key, value] : info->as_object())
      news |= !old_info || !old_info->is_object() ||
              !same_part(old_info->as_object(), info->as_object(), key);
  }
  if (!news && age_of_heartbeat(node, now) < heartbeat_seconds) return "";
  return json::serialize(json::object{{"status", std::move(status)}});
}

std::string node_metadata_patch(const Object& node, const NodeReport& r) {
  // With a wrong label, the node would get Pods that it rejects, and then their replacements.
  if (auto os = node.label(pods::kOsLabel); os && *os != r.machine.os)
    return json::serialize(
        json::object{{"metadata", {{"labels", {{pods::kOsLabel, r.machine.os}}}}}});
  json::object wanted = annotations_of(r);
  bool same = true;
  for (const auto& [key, value] : wanted) {
    auto now = node.annotation(key);
    same &= now && *now == std::string_view(value.as_string());
  }
  if (r.allowed_sysctls.empty() && node.annotation(nodes::kAllowedSysctls))
    wanted[nodes::kAllowedSysctls] = nullptr;
  else if (!r.stream_endpoint.empty() && r.images_port.empty() &&
           node.annotation(pushed::kPortAnnotation))
    wanted[pushed::kPortAnnotation] = nullptr;
  else if (r.pool && r.pool->bytes == 0 && node.annotation(storage::kPoolBytes))
    wanted[storage::kPoolBytes] = nullptr;
  else if (same)
    return options_patch(node, r);
  return json::serialize(json::object{{"metadata", {{"annotations", std::move(wanted)}}}});
}

int64_t age_of_heartbeat(const Object& node, int64_t now) {
  const auto* status = node.as<core::v1::Node>()->status();
  if (!status || !status->conditions()) return INT64_MAX;
  for (const auto* c : *status->conditions()) {
    auto at = c->last_heartbeat_time();
    if (text_of(c->type()) == "Ready" && at && *at > 0) return now - *at;
  }
  return INT64_MAX;
}

bool is_ready(const Object& node) {
  return status_of_condition(node.as<core::v1::Node>()->status(), "Ready") == "True";
}

std::string pod_cidr_of(const Object& node) {
  const auto* spec = node.as<core::v1::Node>()->spec();
  if (!spec) return "";
  std::vector<std::string> all = strings_of(spec->pod_cidrs());
  return all.size() > 1 ? all[0] + "," + all[1] : string_of(spec->pod_cidr());
}

}  // namespace kubus::kubelet
