#include "agents/kubelet/pods/security.h"

#include <algorithm>
#include <filesystem>
#include <utility>
#include <vector>

#include "agents/kubelet/pods/apparmor.h"
#include "agents/kubelet/pods/desired.h"
#include "agents/kubelet/pods/resize.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/quantity.h"
#include "services/common/host/node/containers/pod_options.h"

namespace kubus::kubelet {
namespace {

using core::v1::Container;
using core::v1::PodSpec;
using core::v1::SeccompProfile;

constexpr int64_t kCpuPeriodUs = 100'000, kMinQuotaUs = 1000;
constexpr int64_t kSharesPerCpu = 1024, kMinShares = 2, kMaxShares = 262'144;
constexpr int64_t kOomBestEffort = 1000, kOomGuaranteed = -997, kOomLeastBurstable = 3;

Error refused(const std::string& why) {
  return Error(Code::kInvalid, why);
}

// ---- rights ----

void add_pod(const PodSpec& spec, Security* out) {
  const auto* s = spec.security_context();
  if (!s) return;
  if (s->run_as_user()) out->run_as_user = *s->run_as_user();
  if (s->run_as_group()) out->run_as_group = *s->run_as_group();
  if (s->supplemental_groups())
    out->supplemental_groups.assign(s->supplemental_groups()->begin(),
                                    s->supplemental_groups()->end());
  if (s->fs_group()) out->supplemental_groups.push_back(*s->fs_group());
}

void add_own(const core::v1::SecurityContext& s, Security* out) {
  out->privileged = s.privileged().value_or(false);
  out->read_only_root = s.read_only_root_filesystem().value_or(false);
  out->no_new_privileges = !s.allow_privilege_escalation().value_or(true);
  out->unmasked = string_of(s.proc_mount()) == "Unmasked";
  if (s.run_as_user()) out->run_as_user = *s.run_as_user();
  if (s.run_as_group()) out->run_as_group = *s.run_as_group();
  if (!s.capabilities()) return;
  out->add_capabilities = strings_of(s.capabilities()->add());
  out->drop_capabilities = strings_of(s.capabilities()->drop());
}

Status set_seccomp(const PodSpec& spec, const Container& c, const std::string& profiles,
                   Security* out) {
  const SeccompProfile* profile = nullptr;
  if (spec.security_context()) profile = spec.security_context()->seccomp_profile();
  if (c.security_context() && c.security_context()->seccomp_profile())
    profile = c.security_context()->seccomp_profile();
  std::string type = profile ? string_of(profile->type()) : "Unconfined";
  out->unconfined = type == "Unconfined";
  if (type != "Localhost") return {};
  std::string name = string_of(profile->localhost_profile()), path = profiles + "/" + name;
  std::error_code code;
  bool inside = !name.empty() && name[0] != '/' && name.find("..") == std::string::npos;
  if (!inside || !std::filesystem::is_regular_file(path, code))
    return refused("seccompProfile: the profile \"" + name + "\" doesn't exist in " + profiles);
  out->seccomp_profile = path;
  return {};
}

// The container's profile, else the Pod's; null: none.
const core::v1::AppArmorProfile* apparmor_of(const PodSpec& spec, const Container& c) {
  const auto* own = c.security_context() ? c.security_context()->app_armor_profile() : nullptr;
  if (own || !spec.security_context()) return own;
  return spec.security_context()->app_armor_profile();
}

// The runtime would fail with an error that names no field.
Status check_mapped_ids(const Security& s, const Image& image) {
  std::vector<std::pair<const char*, int64_t>> ids = {
      {s.run_as_user ? "runAsUser" : "the image's user",
       s.run_as_user.value_or(image.uid.value_or(0))},
      {"runAsGroup", s.run_as_group.value_or(0)}};
  for (int64_t id : s.supplemental_groups) ids.emplace_back("fsGroup or a supplemental group", id);
  for (const auto& [field, id] : ids) {
    if (id >= kIdsPerPod)
      return refused(std::string(field) + " is " + std::to_string(id) +
                     ", but hostUsers: false needs IDs below " + std::to_string(kIdsPerPod));
  }
  return {};
}

// Rules that depend on the image's user.
Status set_user(const PodSpec& spec, const Container& c, const Image& image, Security* out) {
  if (!spec.host_users().value_or(true)) {
    if (Status s = check_mapped_ids(*out, image); !s) return s;
  }
  const auto* pod = spec.security_context();
  const auto* own = c.security_context();
  bool non_root = pod && pod->run_as_non_root().value_or(false);
  if (own && own->run_as_non_root()) non_root = *own->run_as_non_root();
  if (non_root && !out->run_as_user && !image.user.empty())
    return refused("runAsNonRoot is set, and the image's user \"" + image.user +
                   "\" has no number to check; set runAsUser");
  if (non_root && out->run_as_user.value_or(image.uid.value_or(0)) == 0)
    return refused(
        "runAsNonRoot is set, and the container would run as root; set runAsUser, or "
        "use an image with another user");
  // The runtime ignores a group without a user.
  if (!out->run_as_group || out->run_as_user) return {};
  if (!image.user.empty()) {
    out->run_as_username = image.user;
  } else {
    out->run_as_user = image.uid.value_or(0);
  }
  return {};
}

// ---- amounts ----

using Amounts = flatbuffers::Vector<flatbuffers::Offset<meta::v1::QuantityEntry>>;

std::optional<Quantity> amount(const Amounts* map, std::string_view name) {
  if (!map) return std::nullopt;
  for (const auto* e : *map) {
    if (e->key() && e->key()->string_view() == name && e->value())
      return Quantity::parse(e->value()->string_view());
  }
  return std::nullopt;
}

Resources amounts_of(const core::v1::ResourceRequirements* r) {
  Resources out;
  auto request = r ? amount(r->requests(), "cpu") : std::nullopt;
  auto limit = r ? amount(r->limits(), "cpu") : std::nullopt;
  auto memory = r ? amount(r->limits(), "memory") : std::nullopt;
  if (!request) request = limit;
  int64_t milli = request ? request->milli() : 0;
  out.cpu_shares = std::clamp(milli * kSharesPerCpu / 1000, kMinShares, kMaxShares);
  if (limit && !limit->is_zero()) {
    out.cpu_period_us = kCpuPeriodUs;
    out.cpu_quota_us = std::max(kMinQuotaUs, limit->milli() * kCpuPeriodUs / 1000);
  }
  if (memory) out.memory_limit_bytes = memory->units();
  return out;
}

int64_t oom_score(const Object& pod, const std::optional<Quantity>& memory, int64_t node_memory) {
  const auto* root = pod.as<core::v1::Pod>();
  std::string quality = root->status() ? string_of(root->status()->qos_class()) : "";
  if (quality == "Guaranteed" || is_critical(pod)) return kOomGuaranteed;
  if (quality == "BestEffort" || (quality.empty() && !memory)) return kOomBestEffort;
  double share = memory && node_memory > 0
                     ? static_cast<double>(memory->units()) / static_cast<double>(node_memory)
                     : 0;
  auto score = static_cast<int64_t>(kOomBestEffort * (1 - std::min(share, 1.0)));
  return std::clamp(score, kOomLeastBurstable, kOomBestEffort - 1);
}

// ---- refusals ----

Status check_sysctls(const PodSpec& spec, const std::vector<std::string>& allowed) {
  const auto* s = spec.security_context();
  if (!s || !s->sysctls()) return {};
  for (const auto* entry : *s->sysctls()) {
    std::string name = string_of(entry->name());
    std::replace(name.begin(), name.end(), '/', '.');
    bool net = name.rfind("net.", 0) == 0;
    auto covers = [&](const std::string& pattern) {
      return pattern.ends_with('*') ? name.starts_with(pattern.substr(0, pattern.size() - 1))
                                    : name == pattern;
    };
    if (std::count(containers::kSafeSysctls.begin(), containers::kSafeSysctls.end(), name) == 0 &&
        std::ranges::none_of(allowed, covers))
      return refused("the sysctl " + name +
                     " isn't in the list of safe sysctls, or in the node's allowed-unsafe-sysctls");
    if ((net && spec.host_network().value_or(false)) || (!net && spec.host_ipc().value_or(false)))
      return refused("the sysctl " + name + " would change the node: the Pod shares its namespace");
  }
  return {};
}

Status check_pod(const PodSpec& spec, const std::vector<std::string>& allowed_sysctls) {
  if (!spec.host_users().value_or(true) && spec.host_network().value_or(false))
    return refused("hostUsers: false can't be combined with hostNetwork");
  if (spec.resource_claims() && spec.resource_claims()->size() > 0)
    return refused("resourceClaims aren't supported");
  const auto* s = spec.security_context();
  if (s && string_of(s->supplemental_groups_policy()) == "Strict")
    return refused("supplementalGroupsPolicy Strict isn't supported by this node's runtime");
  return check_sysctls(spec, allowed_sysctls);
}

}  // namespace

Sharing sharing_of(const PodSpec& spec) {
  return {spec.host_network().value_or(false), spec.host_pid().value_or(false),
          spec.host_ipc().value_or(false), spec.share_process_namespace().value_or(false)};
}

Result<Security> security_of(const PodSpec& spec, const Container& c, const Image& image,
                             const std::string& profiles) {
  Security out;
  out.sharing = sharing_of(spec);
  add_pod(spec, &out);
  if (c.security_context()) add_own(*c.security_context(), &out);
  if (Status s = set_seccomp(spec, c, profiles, &out); !s) return s.error();
  if (const auto* profile = apparmor_of(spec, c)) {
    out.apparmor = string_of(profile->type());
    out.apparmor_profile = string_of(profile->localhost_profile());
  }
  if (Status s = set_user(spec, c, image, &out); !s) return s.error();
  return out;
}

Resources resources_of(const Object& pod, const Container& c, int64_t node_memory) {
  Resources out = amounts_of(c.resources());
  // Programs such as the JVM size themselves by their own cgroup, and can't see the Pod's.
  const Resources shared = pod_resources_of(pod).value_or(Resources());
  if (out.memory_limit_bytes == 0) out.memory_limit_bytes = shared.memory_limit_bytes;
  if (out.cpu_quota_us == 0) {
    out.cpu_quota_us = shared.cpu_quota_us;
    out.cpu_period_us = shared.cpu_period_us;
  }
  auto memory = c.resources() ? amount(c.resources()->requests(), "memory") : std::nullopt;
  if (!memory && c.resources()) memory = amount(c.resources()->limits(), "memory");
  out.oom_score_adj = oom_score(pod, memory, node_memory);
  return out;
}

std::optional<Resources> pod_resources_of(const Object& pod) {
  const PodSpec* spec = pod.as<core::v1::Pod>()->spec();
  const auto* own = spec ? spec->resources() : nullptr;
  if (!own || (!own->limits() && !own->requests())) return std::nullopt;
  Resources out = amounts_of(own);
  out.cpu_shares = std::clamp(requests_of(pod).cpu * kSharesPerCpu / 1000, kMinShares, kMaxShares);
  return out;
}

Status check_without_node(const PodSpec& spec, const std::vector<std::string>& allowed_sysctls) {
  return check_pod(spec, allowed_sysctls);
}

Status check_user(const PodSpec& spec, const Container& c, const Image& image) {
  Security security;
  add_pod(spec, &security);
  if (c.security_context()) add_own(*c.security_context(), &security);
  return set_user(spec, c, image, &security);
}

Status refusal_of(const Object& pod, const std::vector<std::string>& allowed_sysctls) {
  const PodSpec* spec = pod.as<core::v1::Pod>()->spec();
  if (!spec) return refused("the Pod has no spec");
  if (Status s = check_pod(*spec, allowed_sysctls); !s) return s;
  for (const auto* list : {spec->init_containers(), spec->containers()}) {
    if (!list) continue;
    for (const Container* c : *list) {
      const auto* profile = apparmor_of(*spec, *c);
      if (!profile) continue;
      Status s =
          check_apparmor(string_of(profile->type()), string_of(profile->localhost_profile()));
      if (!s) return s;
    }
  }
  return {};
}

}  // namespace kubus::kubelet
