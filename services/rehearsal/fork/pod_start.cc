#include "services/rehearsal/fork/pod_start.h"

#include <algorithm>

#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/pods/images.h"
#include "agents/kubelet/pods/security.h"
#include "agents/kubelet/pods/status.h"
#include "agents/kubelet/pods/user_namespace.h"
#include "agents/kubelet/volumes/volumes.h"
#include "agents/kubelet/workers/persistent_mounts.h"
#include "agents/kubelet/workers/pod_admission.h"
#include "agents/kubelet/workers/pod_supply.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/storage/v1/storage_generated.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/images/uses.h"
#include "services/common/kinds/nodes/node_settings.h"
#include "services/common/kinds/storage/csi.h"
#include "services/common/kinds/storage/storage.h"

namespace kubus::rehearsal {
namespace {

constexpr const char* kConfigError = "CreateContainerConfigError";
// A Node that lists this many images may have more.
constexpr size_t kListedImages = 50;

Quantity allocatable(const Object& node, std::string_view resource) {
  const auto* amounts =
      get(node.as<core::v1::Node>()->status(), &core::v1::NodeStatus::allocatable);
  const auto* entry = entry_with_key(amounts, resource);
  auto amount = Quantity::parse(entry ? text_of(entry->value()) : "0");
  return amount ? *amount : Quantity();
}

// A store without a certificate authority publishes none, but its Pods still refer to it.
Object referred_object(const Present& present, const Object& pod, const kubelet::RefKey& key) {
  const schema::KindInfo& kind = schema::builtin_kind("", key.resource);
  Object found = present.find({&kind, std::string(pod.ns()), key.name});
  if (found || key != kubelet::RefKey{"configmaps", "kube-root-ca.crt"}) return found;
  auto empty = codec::from_json(kind, R"({"metadata":{},"data":{"ca.crt":""}})", nullptr);
  return Object::trusted(kind, Payload(*std::move(empty)));
}

// Checks the containers of one Pod, in the order of a kubelet.
class StartCheck {
 public:
  StartCheck(const Object& pod, const Present& present)
      : pod_(pod), present_(present), lookup_([&pod, &present](const kubelet::RefKey& key) {
          return referred_object(present, pod, key);
        }) {}

  std::optional<Obstacle> of(const core::v1::Container& c) const {
    auto obstacle = [&](const char* reason, const Error& why) {
      return Obstacle{string_of(c.name()), reason, why.message};
    };
    if (auto name = kubelet::parse_image(string_of(c.image())); !name)
      return obstacle("InvalidImageName", name.error());
    std::string image = string_of(c.image());
    auto reference = pushed::parse_reference(image);
    // A plan of a Compose file names its builds before they are pushed.
    if (reference && !pushed::has_form_of_build(reference->tag) && !is_pushed(image, present_))
      return obstacle("ErrImagePull", {Code::kNotFound, pushed::not_pushed_message(image)});
    if (!reference && text_of(c.image_pull_policy()) == "Never" && is_absent(image))
      return obstacle("ErrImageNeverPull", kubelet::PodSupply::never_pulled(image, {}));
    if (!claims_) return obstacle("ContainerCreating", claims_.error());
    if (!sources_) return obstacle(kConfigError, sources_.error());
    auto environment = kubelet::environment_of(pod_, c, facts_, lookup_, {}, files_of(c));
    if (!environment) return obstacle(kConfigError, environment.error());
    Status user = kubelet::check_user(*pod_.as<core::v1::Pod>()->spec(), c, {.uid = 1});
    if (!user) return obstacle(kConfigError, user.error());
    return std::nullopt;
  }

 private:
  Status check_claims() const {
    for (const storage::PodClaim& used : storage::claims_of(pod_)) {
      auto volume =
          kubelet::usable_volume(pod_, used, lookup_({"persistentvolumeclaims", used.name}));
      if (!volume) return volume.error();
      if (!is_attached(*volume))
        return Error(Code::kUnavailable,
                     "volume \"" + used.volume + "\": the volume " + phrase::kNotAttached);
    }
    return {};
  }

  // Returns whether the node is known to lack the image, and nobody has imported it.
  bool is_absent(const std::string& image) const {
    Object node = present_.find(
        {&schema::builtin_kind("", "nodes"), "", pod_.field("spec.nodeName").value_or("")});
    const auto* status = node ? node.as<core::v1::Node>()->status() : nullptr;
    Elements listed(get(status, &core::v1::NodeStatus::images));
    // Simulated nodes have every image.
    bool simulated = text_of(get(get(status, &core::v1::NodeStatus::node_info),
                                 &core::v1::NodeSystemInfo::os_image)) == "hollow";
    if (!node || simulated || listed.size() >= kListedImages || image.find('@') != image.npos)
      return false;
    std::string name = agents::full_name(image);
    for (const auto* entry : listed) {
      if (is_among(strings_of(entry->names()), name)) return false;
    }
    if (guests::is_guest(node)) return true;  // imports don't reach it
    return !present_.find(
        {&schema::builtin_kind("kubus.io", "images"), "", agents::image_object_name(name)});
  }

  bool is_attached(const std::string& volume) const {
    auto find = [this](const char* group, const char* resource, const std::string& name) {
      return present_.find({&schema::builtin_kind(group, resource), "", name});
    };
    storage::CsiHandle handle = storage::csi_handle_of(find("", "persistentvolumes", volume));
    if (!handle || !storage::needs_attachment(find("storage.k8s.io", "csidrivers", handle.driver)))
      return true;
    Object attachment =
        find("storage.k8s.io", "volumeattachments",
             storage::attachment_name(handle, pod_.field("spec.nodeName").value_or("")));
    return attachment && !attachment.terminating() &&
           get(attachment.as<storage::v1::VolumeAttachment>()->status(),
               &storage::v1::VolumeAttachmentStatus::attached)
               .value_or(false);
  }

  // Assumes that init containers write all variables that the container reads from files.
  static kubelet::FileLookup files_of(const core::v1::Container& c) {
    return [&c](const std::string&, const std::string&) {
      std::string text;
      for (const auto* variable : Elements(c.env())) {
        if (const auto* file = get(variable->value_from(), &core::v1::EnvVarSource::file_key_ref))
          text += string_of(file->key()) + "=''\n";
      }
      return Result<std::string>(std::move(text));
    };
  }

  const Object& pod_;
  const Present& present_;
  kubelet::Lookup lookup_;
  kubelet::PodFacts facts_;
  Status claims_ = check_claims();
  Status sources_ = kubelet::check_volume_sources(pod_, facts_, lookup_);
};

kubelet::NodeFacts facts_of_node(const Object& node) {
  kubelet::NodeFacts out{.name = std::string(node.name()), .runtime_name = "rehearsal"};
  for (const auto* entry :
       Elements(get(node.as<core::v1::Node>()->status(), &core::v1::NodeStatus::addresses))) {
    if (text_of(entry->type()) != "InternalIP") continue;
    bool v4 = ip::family_of(text_of(entry->address())) == ip::Family::kV4;
    (v4 ? out.address : out.ipv6_address) = string_of(entry->address());
  }
  return out;
}

// Adds the containers in the order in which they start, up to an init container that can't.
void run_containers(const kubelet::DesiredPod& pod, const PodRun& run, int64_t now_ns,
                    kubelet::ObservedPod* observed, kubelet::PodMemory* memory) {
  for (const kubelet::DesiredContainer& c : pod.containers) {
    kubelet::ContainerMemory& m = memory->containers[c.name];
    auto obstacle = std::ranges::find(run.obstacles, c.name, &Obstacle::container);
    if (obstacle != run.obstacles.end()) {
      m.reason = obstacle->reason;
      m.message = obstacle->message;
      if (c.init) return;
      continue;
    }
    bool completes = c.init && !c.sidecar, ended = completes || run.exit_code;
    m.run = {.id = pod.uid + "-" + c.name, .started = true, .ready = true};
    observed->containers.push_back(
        {.id = m.run.id,
         .sandbox_id = pod.uid,
         .name = c.name,
         .state = ended ? kubelet::ContainerState::kExited : kubelet::ContainerState::kRunning,
         .created_at = now_ns,
         .annotations = {{kubelet::kImage, c.image}, {kubelet::kResources, c.resources}},
         .started_at = now_ns,
         .finished_at = ended ? now_ns : 0,
         .exit_code = completes ? 0 : run.exit_code.value_or(0)});
  }
}

// Assumes the default handler.
// What the kubelet would refuse, as far as its Node tells.
Status check_on_node(const Object& pod, const Present& present) {
  Object node = present.find(
      {&schema::builtin_kind("", "nodes"), "", pod.field("spec.nodeName").value_or("")});
  if (node && guests::is_guest(node)) return {};  // its kubelet has other limits
  std::string sysctls(node ? node.annotation(nodes::kAllowedSysctls).value_or("") : "");
  Status allowed =
      kubelet::check_without_node(*pod.as<core::v1::Pod>()->spec(), split(sysctls, ','));
  if (!allowed || !kubelet::has_own_users(pod)) return allowed;
  const auto* status = node ? node.as<core::v1::Node>()->status() : nullptr;
  std::vector<kubelet::RuntimeHandler> handlers;
  if (status != nullptr && status->runtime_handlers() != nullptr) {
    for (const auto* h : *status->runtime_handlers()) {
      handlers.push_back({string_of(h->name()),
                          h->features() && h->features()->user_namespaces().value_or(false)});
    }
  }
  return kubelet::check_user_namespaces(handlers, "");
}

}  // namespace

std::optional<kubelet::Eviction> rejection_of(const Object& pod, const Object& node,
                                              const std::vector<const Object*>& others) {
  auto why = kubelet::label_mismatch(pod, node, std::string(node.name()));
  if (!why) {
    kubelet::Room room{allocatable(node, "cpu").milli(), allocatable(node, "memory").units()};
    why = kubelet::conflict_with(pod, others, room, allocatable(node, "pods").units());
  }
  if (!why)
    why = kubelet::os_mismatch(pod, std::string(node.label("kubernetes.io/os").value_or("linux")));
  if (why) why->message.insert(0, "Pod was rejected: ");
  return why;
}

Obstacles obstacles_of(const Object& pod, const Present& present) {
  if (Status s = check_on_node(pod, present); !s) return {{.message = s.error().message}};
  Obstacles out;
  StartCheck check(pod, present);
  for (const core::v1::Container* c : kubelet::containers_of(pod)) {
    if (auto obstacle = check.of(*c)) out.push_back(*std::move(obstacle));
  }
  return out;
}

boost::json::object status_of(const Object& pod, const Object& node, const PodRun& run,
                              int64_t now_ns) {
  kubelet::DesiredPod desired = kubelet::read_pod(pod);
  kubelet::ObservedPod observed;
  kubelet::PodMemory memory{.eviction = run.rejection};
  if (!run.obstacles.empty() && run.obstacles.front().container.empty()) {
    memory.sandbox_error = run.obstacles.front().message;
  } else if (!run.rejection) {
    observed.sandboxes.push_back(
        {.id = desired.uid, .ready = !run.exit_code, .created_at = now_ns, .ips = run.addresses});
    run_containers(desired, run, now_ns, &observed, &memory);
  }
  return kubelet::status_of(pod, desired, observed, memory, facts_of_node(node), now_ns);
}

bool is_pushed(std::string_view image, const Present& present) {
  auto reference = pushed::parse_reference(image);
  return reference && pushed::find(present.objects(pushed::kind(), reference->ns), *reference);
}

}  // namespace kubus::rehearsal
