// The rules of Kubernetes' Pod Security Standards, with the versions that introduced them.
#include <algorithm>
#include <array>
#include <set>

#include "services/common/kinds/admission/security.h"
#include "services/common/kinds/admission/values.h"

namespace kubus::store::kinds {
namespace {

using Names = std::vector<std::string>;
using Texts = std::set<std::string>;

constexpr int kNever = SecurityPolicy::kLatest;

template <class List>
std::string joined_texts(const List& list, const char* quote) {
  std::string out;
  for (const std::string& s : list) out += (out.empty() ? "" : ", ") + (quote + s + quote);
  return out;
}
template <class List>
std::string quoted_texts(const List& list) {
  return joined_texts(list, "\"");
}
std::string plural(const char* noun, size_t n) {
  return n == 1 ? noun : std::string(noun) + "s";
}
// `container "a"`, `containers "a", "b"`
std::string containers_named(const Names& names) {
  return plural("container", names.size()) + " " + quoted_texts(names);
}

// A Pod or template under one version of the rules. Each rule returns the details of what breaks
// it, or "".
class SecuredPod {
 public:
  SecuredPod(const json::object& meta, const json::object& spec, int version)
      : meta_(meta), spec_(spec), context_(object_in(spec, "securityContext")), version_(version) {}

  // ---- baseline ----

  std::string app_armor() const {
    Texts values;
    std::string who = setters("appArmorProfile", [&](const json::object& profile) {
      return profile_breaks(profile, &values);
    });
    Texts notes;
    for (const auto& [key, v] : object_in(meta_, "annotations")) {
      std::string_view profile = text_of(v);
      bool allowed =
          profile.empty() || profile == "runtime/default" || profile.starts_with("localhost/");
      if (key.starts_with(kAppArmorPrefix) && !allowed)
        notes.insert(std::string(key) + "=\"" + std::string(profile) + "\"");
    }
    if (!notes.empty()) who += (who.empty() ? "" : " and ") + plural("annotation", notes.size());
    if (who.empty()) return "";
    values.merge(notes);
    return who + " must not set AppArmor profile type to " + quoted_texts(values);
  }

  std::string added_capabilities() const {
    static const std::set<std::string_view> kAllowed = {
        "AUDIT_WRITE",      "CHOWN",   "DAC_OVERRIDE", "FOWNER",  "FSETID", "KILL",      "MKNOD",
        "NET_BIND_SERVICE", "SETFCAP", "SETGID",       "SETPCAP", "SETUID", "SYS_CHROOT"};
    return capabilities_beyond(kAllowed);
  }

  std::string host_namespaces() const {
    Names out;
    for (const char* key : {"hostNetwork", "hostPID", "hostIPC"}) {
      if (flag_in(spec_, key)) out.push_back(std::string(key) + "=true");
    }
    return joined_texts(out, "");
  }

  std::string host_paths() const {
    Names out;
    for (const json::value& v : array_in(spec_, "volumes")) {
      if (has(object_of(v), "hostPath")) out.emplace_back(text_in(object_of(v), "name"));
    }
    return out.empty() ? "" : plural("volume", out.size()) + " " + quoted_texts(out);
  }

  std::string host_ports() const {
    Texts ports;
    Names who = containers([&](const json::object& c) {
      bool any = false;
      for (const json::value& v : array_in(c, "ports")) {
        int64_t port = number_in(object_of(v), "hostPort");
        if (port == 0) continue;
        ports.insert(std::to_string(port));
        any = true;
      }
      return any;
    });
    return uses(who, "hostPort", ports, "");
  }

  std::string probed_hosts() const {
    Texts hosts;
    Names who = containers([&](const json::object& c) {
      bool any = false;
      auto handler = [&](const json::object& h) {
        for (const char* kind : {"httpGet", "tcpSocket"}) {
          std::string_view host = text_in(object_in(h, kind), "host");
          if (host.empty() || host == "127.0.0.1" || host == "::1") continue;
          hosts.emplace(host);
          any = true;
        }
      };
      for (const char* probe : {"livenessProbe", "readinessProbe", "startupProbe"})
        handler(object_in(c, probe));
      for (const char* hook : {"postStart", "preStop"})
        handler(object_in(object_in(c, "lifecycle"), hook));
      return any;
    });
    return uses(who, "hostProbeOrHostLifecycle", hosts, "\"");
  }

  std::string privileged() const {
    Names who = containers([](const json::object& c) {
      return flag_in(object_in(c, "securityContext"), "privileged");
    });
    return who.empty() ? ""
                       : containers_named(who) + " must not set securityContext.privileged=true";
  }

  std::string proc_mount() const {
    Texts values;
    Names who = containers([&](const json::object& c) {
      std::string_view mount = text_in(object_in(c, "securityContext"), "procMount");
      if (mount.empty() || mount == "Default") return false;
      values.emplace(mount);
      return true;
    });
    if (who.empty()) return "";
    return containers_named(who) + " must not set securityContext.procMount to " +
           quoted_texts(values);
  }
  std::string proc_mount_of_host_users() const { return own_users() ? "" : proc_mount(); }

  std::string se_linux() const {
    Texts types;
    bool user = false, role = false;
    std::string who = setters("seLinuxOptions", [&](const json::object& options) {
      std::string_view type = text_in(options, "type");
      bool good = type.empty() || type == "container_t" || type == "container_init_t" ||
                  type == "container_kvm_t" || (type == "container_engine_t" && version_ >= 31);
      if (!good) types.emplace(type);
      bool sets_user = !text_in(options, "user").empty(),
           sets_role = !text_in(options, "role").empty();
      user = user || sets_user;
      role = role || sets_role;
      return !good || sets_user || sets_role;
    });
    if (who.empty()) return "";
    Names wrong;
    if (!types.empty()) wrong.push_back(plural("type", types.size()) + " " + quoted_texts(types));
    if (user) wrong.emplace_back("user may not be set");
    if (role) wrong.emplace_back("role may not be set");
    std::string all;
    for (const std::string& w : wrong) all += (all.empty() ? "" : "; ") + w;
    return who + " set forbidden securityContext.seLinuxOptions: " + all;
  }

  std::string seccomp() const {
    Texts values;
    std::string who = setters("seccompProfile", [&](const json::object& profile) {
      return profile_breaks(profile, &values);
    });
    if (who.empty()) return "";
    return who + " must not set securityContext.seccompProfile.type to " + quoted_texts(values);
  }

  std::string sysctls() const {
    struct Allowed {
      std::string_view name;
      int since;
    };
    static constexpr std::array kAllowed = {Allowed{"kernel.shm_rmid_forced", 0},
                                            Allowed{"net.ipv4.ip_local_port_range", 0},
                                            Allowed{"net.ipv4.tcp_syncookies", 0},
                                            Allowed{"net.ipv4.ping_group_range", 0},
                                            Allowed{"net.ipv4.ip_unprivileged_port_start", 0},
                                            Allowed{"net.ipv4.ip_local_reserved_ports", 27},
                                            Allowed{"net.ipv4.tcp_keepalive_time", 29},
                                            Allowed{"net.ipv4.tcp_fin_timeout", 29},
                                            Allowed{"net.ipv4.tcp_keepalive_intvl", 29},
                                            Allowed{"net.ipv4.tcp_keepalive_probes", 29},
                                            Allowed{"net.ipv4.tcp_rmem", 32},
                                            Allowed{"net.ipv4.tcp_wmem", 32},
                                            Allowed{"net.ipv4.tcp_slow_start_after_idle", 37},
                                            Allowed{"net.ipv4.tcp_notsent_lowat", 37}};
    Names out;
    for (const json::value& v : array_in(context_, "sysctls")) {
      std::string_view name = text_in(object_of(v), "name");
      bool allowed = std::any_of(kAllowed.begin(), kAllowed.end(), [&](const Allowed& a) {
        return a.name == name && a.since <= version_;
      });
      if (!allowed) out.emplace_back(name);
    }
    return joined_texts(out, "");
  }

  std::string host_process() const {
    std::string who = setters("windowsOptions", [](const json::object& options) {
      return flag_in(options, "hostProcess");
    });
    return who.empty() ? "" : who + " must not set securityContext.windowsOptions.hostProcess=true";
  }

  // ---- restricted ----

  std::string privilege_escalation() const {
    if (on_windows()) return "";
    Names who = containers([](const json::object& c) {
      return flag_in(object_in(c, "securityContext"), "allowPrivilegeEscalation", true);
    });
    if (who.empty()) return "";
    return containers_named(who) + " must set securityContext.allowPrivilegeEscalation=false";
  }

  std::string dropped_capabilities() const {
    if (on_windows()) return "";
    Names who = containers([](const json::object& c) {
      const json::array& drop =
          array_in(object_in(object_in(c, "securityContext"), "capabilities"), "drop");
      return std::find(drop.begin(), drop.end(), json::value("ALL")) == drop.end();
    });
    std::string out;
    if (!who.empty())
      out = containers_named(who) + " must set securityContext.capabilities.drop=[\"ALL\"]";
    std::string added = capabilities_beyond({"NET_BIND_SERVICE"});
    return out + (out.empty() || added.empty() ? "" : "; ") + added;
  }

  std::string volume_types() const {
    static const std::set<std::string_view> kAllowed = {
        "configMap", "csi",   "downwardAPI", "emptyDir", "ephemeral", "persistentVolumeClaim",
        "projected", "secret"};
    Names who;
    Texts types;
    for (const json::value& v : array_in(spec_, "volumes")) {
      for (const auto& [key, source] : object_of(v)) {
        if (key == "name" || kAllowed.count(key) > 0) continue;
        who.emplace_back(text_in(object_of(v), "name"));
        types.emplace(key);
      }
    }
    if (who.empty()) return "";
    return plural("volume", who.size()) + " " + quoted_texts(who) +
           (who.size() == 1 ? " uses " : " use ") + plural("restricted volume type", types.size()) +
           " " + quoted_texts(types);
  }

  std::string non_root() const {
    if (version_ >= 35 && own_users()) return "";
    std::string who =
        setters("runAsNonRoot", [](const json::value& v) { return v == json::value(false); });
    if (!who.empty()) return who + " must not set securityContext.runAsNonRoot=false";
    if (flag_in(context_, "runAsNonRoot")) return "";
    Names silent = containers_without("runAsNonRoot");
    if (silent.empty()) return "";
    return "pod or " + containers_named(silent) + " must set securityContext.runAsNonRoot=true";
  }

  std::string root_user() const {
    if (version_ >= 35 && own_users()) return "";
    std::string who =
        setters("runAsUser", [](const json::value& v) { return v == json::value(0); });
    return who.empty() ? "" : who + " must not set runAsUser=0";
  }

  std::string seccomp_set() const {
    if (on_windows()) return "";
    std::string wrong = seccomp();
    if (!wrong.empty() || has(context_, "seccompProfile")) return wrong;
    Names silent = containers_without("seccompProfile");
    if (silent.empty()) return "";
    return "pod or " + containers_named(silent) +
           " must set securityContext.seccompProfile.type to \"RuntimeDefault\" or \"Localhost\"";
  }

 private:
  bool own_users() const { return !flag_in(spec_, "hostUsers", true); }
  bool on_windows() const {
    return version_ >= 25 && text_in(object_in(spec_, "os"), "name") == "windows";
  }

  // The names of the containers for which f returns true.
  template <class F>
  Names containers(F f) const {
    Names out;
    for (const char* list : {"initContainers", "containers", "ephemeralContainers"}) {
      for (const json::value& v : array_in(spec_, list)) {
        if (f(object_of(v))) out.emplace_back(text_in(object_of(v), "name"));
      }
    }
    return out;
  }
  Names containers_without(std::string_view key) const {
    return containers(
        [&](const json::object& c) { return !has(object_in(c, "securityContext"), key); });
  }
  // Who has a field of the security context for which `bad` returns true: `pod and container "a"`.
  template <class F>
  std::string setters(std::string_view key, F bad) const {
    auto breaks = [&](const json::object& context) {
      const json::value* v = find(context, key);
      if constexpr (std::is_invocable_v<F, const json::value&>) {
        return v != nullptr && bad(*v);
      } else {
        return v != nullptr && bad(object_of(*v));
      }
    };
    std::string out = breaks(context_) ? "pod" : "";
    Names who =
        containers([&](const json::object& c) { return breaks(object_in(c, "securityContext")); });
    if (who.empty()) return out;
    return out + (out.empty() ? "" : " and ") + containers_named(who);
  }
  static bool profile_breaks(const json::object& profile, Texts* values) {
    std::string_view type = text_in(profile, "type");
    if (type == "RuntimeDefault" || type == "Localhost") return false;
    values->emplace(type);
    return true;
  }
  std::string capabilities_beyond(const std::set<std::string_view>& allowed) const {
    Texts added;
    Names who = containers([&](const json::object& c) {
      bool any = false;
      for (const json::value& v :
           array_in(object_in(object_in(c, "securityContext"), "capabilities"), "add")) {
        if (allowed.count(text_of(v)) > 0) continue;
        added.emplace(text_of(v));
        any = true;
      }
      return any;
    });
    if (who.empty()) return "";
    return containers_named(who) + " must not include " + quoted_texts(added) +
           " in securityContext.capabilities.add";
  }
  static std::string uses(const Names& who, const char* what, const Texts& values,
                          const char* quote) {
    if (who.empty()) return "";
    return containers_named(who) + (who.size() == 1 ? " uses " : " use ") +
           plural(what, values.size()) + " " + joined_texts(values, quote);
  }

  const json::object &meta_, &spec_, &context_;
  int version_;
};

struct SecurityRule {
  SecurityPolicy::Level level;
  int since, until;  // minor versions of Kubernetes; the last one excluded
  const char* reason;
  std::string (SecuredPod::*check)() const;
  bool widened = false;  // a rule of level restricted covers the same and more
};

constexpr auto kBase = SecurityPolicy::kBaseline;
constexpr auto kStrict = SecurityPolicy::kRestricted;
constexpr std::array kRules = {
    SecurityRule{kBase, 0, kNever, "forbidden AppArmor profile", &SecuredPod::app_armor},
    SecurityRule{kBase, 0, kNever, "non-default capabilities", &SecuredPod::added_capabilities,
                 true},
    SecurityRule{kBase, 0, kNever, "host namespaces", &SecuredPod::host_namespaces},
    SecurityRule{kBase, 0, kNever, "hostPath volumes", &SecuredPod::host_paths, true},
    SecurityRule{kBase, 0, kNever, "hostPort", &SecuredPod::host_ports},
    SecurityRule{kBase, 34, kNever, "hostProbesOrHostLifecycle", &SecuredPod::probed_hosts},
    SecurityRule{kBase, 0, kNever, "privileged", &SecuredPod::privileged},
    SecurityRule{kBase, 0, 35, "procMount", &SecuredPod::proc_mount},
    SecurityRule{kBase, 35, kNever, "procMount", &SecuredPod::proc_mount_of_host_users, true},
    SecurityRule{kBase, 0, kNever, "seLinuxOptions", &SecuredPod::se_linux},
    SecurityRule{kBase, 19, kNever, "seccompProfile", &SecuredPod::seccomp, true},
    SecurityRule{kBase, 0, kNever, "forbidden sysctls", &SecuredPod::sysctls},
    SecurityRule{kBase, 0, kNever, "hostProcess", &SecuredPod::host_process},
    SecurityRule{kStrict, 8, kNever, "allowPrivilegeEscalation != false",
                 &SecuredPod::privilege_escalation},
    SecurityRule{kStrict, 22, kNever, "unrestricted capabilities",
                 &SecuredPod::dropped_capabilities},
    SecurityRule{kStrict, 35, kNever, "procMount", &SecuredPod::proc_mount},
    SecurityRule{kStrict, 0, kNever, "restricted volume types", &SecuredPod::volume_types},
    SecurityRule{kStrict, 0, kNever, "runAsNonRoot != true", &SecuredPod::non_root},
    SecurityRule{kStrict, 23, kNever, "runAsUser=0", &SecuredPod::root_user},
    SecurityRule{kStrict, 19, kNever, "seccompProfile", &SecuredPod::seccomp_set},
};

// Whether a rule that covers this one applies, too.
bool is_covered(const SecurityRule& rule, const SecurityPolicy& policy) {
  // Before 1.22, nothing had to be dropped.
  bool capabilities = rule.check == &SecuredPod::added_capabilities && policy.version < 22;
  return rule.widened && policy.level == kStrict && !capabilities;
}

}  // namespace

std::vector<SecurityFinding> find_violations(const SecurityPolicy& policy, const json::object& meta,
                                             const json::object& spec) {
  std::vector<SecurityFinding> out;
  if (policy.level == SecurityPolicy::kPrivileged) return out;
  SecuredPod pod(meta, spec, policy.version);
  for (const SecurityRule& rule : kRules) {
    bool applies = rule.level <= policy.level && rule.since <= policy.version &&
                   (policy.version < rule.until || rule.until == kNever);
    if (!applies || is_covered(rule, policy)) continue;
    std::string detail = (pod.*rule.check)();
    if (!detail.empty()) out.push_back({rule.reason, std::move(detail)});
  }
  return out;
}

}  // namespace kubus::store::kinds
