#include "agents/kubelet/pods/trial.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/codec.h"

namespace kubus::kubelet {
namespace {

// Those that the runtime gives to every container.
constexpr std::array<std::string_view, 14> kUsualCapabilities{
    "AUDIT_WRITE",      "CHOWN",   "DAC_OVERRIDE", "FOWNER", "FSETID",  "KILL",   "MKNOD",
    "NET_BIND_SERVICE", "NET_RAW", "SETFCAP",      "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT"};

Status refusal_of_privileges(const boost::json::value& container) {
  const boost::json::object& security = object_in(container, "securityContext");
  if (flag_in(security, "privileged")) return refused_in_trial("a privileged container");
  for (const boost::json::value& added : array_in(object_in(security, "capabilities"), "add")) {
    std::string_view name = added.get_string();
    if (name.starts_with("CAP_")) name.remove_prefix(4);
    if (std::ranges::count(kUsualCapabilities, name) == 0)
      return refused_in_trial("the capability " + printable(name));
  }
  return {};
}

}  // namespace

Error refused_in_trial(std::string_view what) {
  return {Code::kInvalid, fmt::format("a trial of a backup runs no Pod with {}", what)};
}

Status refusal_in_trial(const Object& pod) {
  const boost::json::value spec = codec::part_to_value(pod.kind(), pod.bytes(), "spec");
  for (const char* field : {"hostNetwork", "hostPID", "hostIPC"}) {
    if (flag_in(spec, field)) return refused_in_trial(field);
  }
  for (const boost::json::value& volume : array_in(spec, "volumes")) {
    for (const char* type : {"hostPath", "nfs", "csi"}) {
      if (!value_in(volume, type).is_null())
        return refused_in_trial(fmt::format("a volume of the type {}", type));
    }
  }
  for (const char* list : {"initContainers", "containers", "ephemeralContainers"}) {
    for (const boost::json::value& container : array_in(spec, list)) {
      if (Status s = refusal_of_privileges(container); !s) return s;
    }
  }
  return {};
}

}  // namespace kubus::kubelet
