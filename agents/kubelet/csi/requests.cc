#include "agents/kubelet/csi/requests.h"

#include <fmt/format.h>

#include <algorithm>

#include "agents/kubelet/volumes/volumes.h"
#include "schemas/core/v1/persistentvolume_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/core/v1/volume_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/storage/v1/storage_generated.h"
#include "services/common/host/node/containers/pod_directories.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::kubelet {
namespace {

namespace json = boost::json;
using storage::v1::CSIDriverSpec;

const core::v1::PersistentVolumeSpec& volume_spec(const CsiSource& s) {
  return *s.volume.as<core::v1::PersistentVolume>()->spec();
}

const core::v1::CSIVolumeSource& inline_source(const CsiSource& s) {
  return *volume_named(s.pod, s.name)->csi();
}

const CSIDriverSpec* driver_spec(const CsiSource& s) {
  return s.driver ? s.driver.as<storage::v1::CSIDriver>()->spec() : nullptr;
}

CsiAccess access_of(const CsiSource& s, const CsiCapabilities& plugin) {
  std::vector<std::string> modes;
  if (s.volume) modes = strings_of(volume_spec(s).access_modes());
  std::string first = modes.empty() ? "" : modes.front();
  if (first == "ReadOnlyMany") return CsiAccess::kManyReaders;
  if (first == "ReadWriteMany") return CsiAccess::kManyWriters;
  if (!plugin.counts_writers) return CsiAccess::kOneNode;
  return first == "ReadWriteOncePod" ? CsiAccess::kOnePod : CsiAccess::kPodsOfOneNode;
}

// Volumes of a Pod with the same claim share one target.
bool is_only_read(const CsiSource& s) {
  if (!s.volume) return inline_source(s).read_only().value_or(false);
  if (volume_spec(s).csi()->read_only().value_or(false)) return true;
  return std::ranges::all_of(storage::claims_of(s.pod), [&](const storage::PodClaim& used) {
    const auto* claim = volume_named(s.pod, used.volume)->persistent_volume_claim();
    return used.name != s.claim.name() || (claim && claim->read_only().value_or(false));
  });
}

json::value status_of_claim(const Object& claim) {
  return codec::part_to_value(claim.kind(), claim.bytes(), "status");
}

}  // namespace

storage::CsiHandle handle_of(const CsiSource& s) {
  if (s.volume) return storage::csi_handle_of(s.volume);
  return {string_of(inline_source(s).driver()),
          fmt::format("csi-{}", storage::csi_digest(fmt::format("{}{}", s.pod.uid(), s.name)))};
}

std::string staging_path_of(const CsiSource& s) {
  if (!s.volume) return "";
  if (is_block(s.volume))
    return fmt::format("/plugins/kubernetes.io/csi/volumeDevices/staging/{}", s.volume.name());
  storage::CsiHandle volume = handle_of(s);
  return fmt::format("/plugins/kubernetes.io/csi/{}/{}/globalmount", volume.driver,
                     storage::csi_digest(volume.handle));
}

std::string target_path_of(const CsiSource& s) {
  if (s.volume && is_block(s.volume))
    return fmt::format("/plugins/kubernetes.io/csi/volumeDevices/publish/{}/{}", s.volume.name(),
                       s.pod.uid());
  // An inline volume may have the name of one of the Pod's PersistentVolumes.
  std::string name(s.volume ? s.volume.name() : s.name);
  if (const auto* same = s.volume ? volume_named(s.pod, name) : nullptr; same && same->csi())
    name += "~persistent";
  return fmt::format("/pods/{}/volumes/{}/{}/mount", s.pod.uid(), containers::kCsiDirectory, name);
}

Status check_lifecycle(const CsiSource& s) {
  std::vector<std::string> modes =
      strings_of(get(driver_spec(s), &CSIDriverSpec::volume_lifecycle_modes));
  if (modes.empty()) modes = {"Persistent"};
  const char* mode = s.volume ? "Persistent" : "Ephemeral";
  if (std::ranges::find(modes, mode) != modes.end()) return {};
  return Error(Code::kInvalid,
               s.driver ? fmt::format("its CSIDriver lacks {} in spec.volumeLifecycleModes", mode)
                        : "inline volumes need its CSIDriver, which doesn't exist");
}

CsiRequest request_of(const CsiSource& s, const CsiCapabilities& plugin) {
  CsiRequest out;
  out.volume_id = handle_of(s).handle;
  out.access = access_of(s, plugin);
  out.read_only = is_only_read(s);
  auto read_source = [&](const auto& csi) {
    out.fs_type = string_of(csi.fs_type());
    for (const auto* entry : Elements(csi.volume_attributes()))
      out.volume_context[string_of(entry->key())] = string_of(entry->value());
  };
  s.volume ? read_source(*volume_spec(s).csi()) : read_source(inline_source(s));
  if (s.volume) {
    out.block = is_block(s.volume);
    out.mount_flags = strings_of(volume_spec(s).mount_options());
  }
  if (auto group = volume_group_of(s.pod); group && plugin.sets_group)
    out.group = std::to_string(group->id);
  return out;
}

void add_pod_info(const CsiSource& s, CsiMap* context) {
  if (!get(driver_spec(s), &CSIDriverSpec::pod_info_on_mount).value_or(false)) return;
  (*context)["csi.storage.k8s.io/pod.name"] = s.pod.name();
  (*context)["csi.storage.k8s.io/pod.namespace"] = s.pod.ns();
  (*context)["csi.storage.k8s.io/pod.uid"] = s.pod.uid();
  (*context)["csi.storage.k8s.io/serviceAccount.name"] =
      string_of(s.pod.as<core::v1::Pod>()->spec()->service_account_name());
  (*context)["csi.storage.k8s.io/ephemeral"] = s.volume ? "false" : "true";
}

std::optional<ObjectKey> secret_of(const CsiSource& s, CsiCall call) {
  const schema::KindInfo* secrets = &schema::builtin_kind("", "secrets");
  if (!s.volume) {
    const auto* ref = inline_source(s).node_publish_secret_ref();
    if (!ref || call != CsiCall::kPublish) return {};
    return ObjectKey{secrets, std::string(s.pod.ns()), string_of(ref->name())};
  }
  const auto* csi = volume_spec(s).csi();
  const auto* ref = call == CsiCall::kStage     ? csi->node_stage_secret_ref()
                    : call == CsiCall::kPublish ? csi->node_publish_secret_ref()
                                                : csi->node_expand_secret_ref();
  if (!ref) return {};
  return ObjectKey{secrets, string_of(ref->namespace_()), string_of(ref->name())};
}

std::optional<VolumeGroup> group_for_files(const CsiSource& s, const CsiCapabilities& plugin) {
  CsiRequest request = request_of(s, plugin);
  std::string_view policy = text_of(get(driver_spec(s), &CSIDriverSpec::fs_group_policy));
  if (plugin.sets_group || request.block || request.read_only || policy == "None") return {};
  if (policy == "File") return volume_group_of(s.pod);
  bool single = !s.volume || std::ranges::any_of(strings_of(volume_spec(s).access_modes()),
                                                 [](const std::string& mode) {
                                                   return mode.starts_with("ReadWriteOnce");
                                                 });
  return single && !request.fs_type.empty() ? volume_group_of(s.pod) : std::nullopt;
}

bool waits_for_node(const Object& claim) {
  json::value status = status_of_claim(claim);
  std::string_view state = text_in(object_in(status, "allocatedResourceStatuses"), "storage");
  if (!state.empty()) return state.starts_with("NodeResize");
  return std::ranges::any_of(array_in(status, "conditions"), [](const json::value& c) {
    return text_in(c, "type") == "FileSystemResizePending";
  });
}

json::object expansion_patch(const Object& claim, const std::string& size, const Status& result,
                             int64_t now_seconds) {
  json::value before = status_of_claim(claim);
  json::array conditions;
  for (const json::value& c : array_in(before, "conditions")) {
    std::string_view type = text_in(c, "type");
    if (!result && type == "NodeResizeError" && text_in(c, "message") == result.error().message)
      return {};
    bool ended = result ? type.find("Resiz") != std::string_view::npos : type == "NodeResizeError";
    if (!ended) conditions.push_back(c);
  }
  json::object status;
  if (result) {
    make_object(status, "capacity")["storage"] = size;
    status["allocatedResourceStatuses"] = nullptr;
  } else {
    conditions.push_back(json::object{{"type", "NodeResizeError"},
                                      {"status", "True"},
                                      {"message", result.error().message},
                                      {"lastTransitionTime", codec::format_time(now_seconds)}});
    if (result.error().code == Code::kInvalid || result.error().code == Code::kNotFound)
      make_object(status, "allocatedResourceStatuses")["storage"] = "NodeResizeInfeasible";
  }
  status["conditions"] = conditions.empty() ? json::value() : json::value(std::move(conditions));
  return {{"status", std::move(status)}};
}

}  // namespace kubus::kubelet
