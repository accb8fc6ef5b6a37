// Security contexts of Pods and containers, and what the operating system rules out.
#include <algorithm>
#include <array>

#include "schemas/lib/base/strings.h"
#include "services/store/kinds/pod_rules.h"

namespace kubus::store::kinds {
namespace {

constexpr int64_t kMaxId = 2147483647;
constexpr size_t kMaxSysctl = 253;
constexpr size_t kMaxProfilePath = 4095;
constexpr size_t kMaxCredentialSpec = 64 * 1024;
constexpr size_t kMaxWindowsUser = 104, kMaxNetbiosName = 15;

void check_id(const Checked& context, std::string_view key) {
  int64_t id = context.number(key);
  if (id < 0 || id > kMaxId) context.invalid(key, "must be between 0 and 2147483647");
}

void check_profile(const Checked& context, std::string_view key) {
  if (!context.has(key)) return;
  const Checked profile = context.at(key);
  bool local = profile.text("type") == "Localhost";
  std::string_view path = profile.text("localhostProfile");
  if (local && path.empty()) {
    profile.required("localhostProfile", "type Localhost needs it");
  } else if (!local && !profile.text("type").empty() && profile.has("localhostProfile")) {
    profile.invalid("localhostProfile", "can be set for type Localhost only");
  } else if (key == "seccompProfile") {
    check_inner_path(profile, "localhostProfile");
  } else if (path.size() > kMaxProfilePath) {
    profile.errors()->too_long(profile.path("localhostProfile"), kMaxProfilePath);
  } else if (!path.empty() && (path.front() == ' ' || path.back() == ' ')) {
    profile.invalid("localhostProfile", "must not begin or end with a space");
  }
}

// A NetBIOS or DNS name.
bool is_windows_domain(std::string_view name) {
  bool netbios = !name.empty() && name.size() <= kMaxNetbiosName && name.front() != '.' &&
                 name.find_first_of("/:*?\"<>|") == name.npos;
  return netbios || validation::check_dns1123_subdomain(to_lower(name)).empty();
}

std::string wrong_windows_user(std::string_view name) {
  if (name.empty()) return "must not be empty";
  size_t slash = name.find('\\');
  std::string_view user = slash == name.npos ? name : name.substr(slash + 1);
  bool control =
      std::any_of(name.begin(), name.end(), [](unsigned char c) { return std::iscntrl(c) != 0; });
  if (control || user.find_first_of("\"/\\:;|=,+*?<>@[]") != user.npos)
    return "must be USER or DOMAIN\\USER without special characters";
  if (slash != name.npos && !is_windows_domain(name.substr(0, slash)))
    return "the domain must be a NetBIOS or DNS name";
  if (user.find_first_not_of(". ") == user.npos) return "must name a user";
  return user.size() > kMaxWindowsUser ? "the user must have up to 104 characters" : "";
}

void check_windows_options(const Checked& context) {
  if (!context.has("windowsOptions")) return;
  const Checked options = context.at("windowsOptions");
  if (options.has("gmsaCredentialSpecName"))
    options.match("gmsaCredentialSpecName", validation::check_dns1123_subdomain);
  size_t length = options.text("gmsaCredentialSpec").size();
  if (options.has("gmsaCredentialSpec") && (length == 0 || length > kMaxCredentialSpec))
    options.invalid("gmsaCredentialSpec", "must have between 1 byte and 64 KiB");
  if (options.has("runAsUserName")) options.match("runAsUserName", wrong_windows_user);
}

// Parts of lower-case letters, digits, '-' and '_', joined by '.' or '/'.
std::string wrong_sysctl(std::string_view name) {
  auto alnum = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9'); };
  bool good = name.size() <= kMaxSysctl;
  char before = '.';
  for (char c : name) {
    bool joint = c == '.' || c == '/';
    bool edge = before == '.' || before == '/';
    good = good && (joint ? alnum(before) : edge ? alnum(c) : alnum(c) || c == '-' || c == '_');
    before = c;
  }
  return good && alnum(before) ? "" : "must be a name such as net.ipv4.ip_forward";
}

void check_sysctls(const Checked& context) {
  std::set<std::string_view> names;
  context.each("sysctls", [&](const Checked& sysctl, size_t) {
    std::string_view name = sysctl.text("name");
    if (name.empty()) return;
    sysctl.match("name", wrong_sysctl);
    if (!names.insert(name).second) sysctl.duplicate("name");
  });
}

// A Pod on Windows may set none of these.
constexpr std::array kNotInWindowsPods = {"appArmorProfile",     "seLinuxOptions",
                                          "seccompProfile",      "fsGroup",
                                          "fsGroupChangePolicy", "sysctls",
                                          "runAsUser",           "runAsGroup",
                                          "supplementalGroups",  "supplementalGroupsPolicy",
                                          "seLinuxChangePolicy"};
constexpr std::array kNotInWindowsSpecs = {"hostUsers", "hostPID", "hostIPC",
                                           "shareProcessNamespace", "resources"};
constexpr std::array kNotInWindowsContainers = {"appArmorProfile",
                                                "seLinuxOptions",
                                                "seccompProfile",
                                                "capabilities",
                                                "readOnlyRootFilesystem",
                                                "privileged",
                                                "allowPrivilegeEscalation",
                                                "procMount",
                                                "runAsUser",
                                                "runAsGroup"};

template <size_t N>
void check_unset(const Checked& c, const std::array<const char*, N>& fields, const char* why) {
  for (const char* key : fields) {
    if (c.has(key)) c.forbidden(key, why);
  }
}

void check_windows_pod(const Checked& spec) {
  constexpr const char* kWhy = "cannot be set for a Windows Pod";
  check_unset(spec.at("securityContext"), kNotInWindowsPods, kWhy);
  check_unset(spec, kNotInWindowsSpecs, kWhy);
  each_container(spec, [&](const Checked& container, std::string_view) {
    check_unset(container.at("securityContext"), kNotInWindowsContainers, kWhy);
  });
}

void check_linux_pod(const Checked& spec) {
  constexpr std::array<const char*, 1> kOptions = {"windowsOptions"};
  constexpr const char* kWhy = "cannot be set for a Linux Pod";
  check_unset(spec.at("securityContext"), kOptions, kWhy);
  each_container(spec, [&](const Checked& container, std::string_view) {
    check_unset(container.at("securityContext"), kOptions, kWhy);
  });
}

// Windows containers with the node's rights: all of a Pod or none, and in the node's network.
void check_host_process(const Checked& spec) {
  auto host_process = [](const Checked& c) {
    return find(object_in(object_in(c.value(), "securityContext"), "windowsOptions"),
                "hostProcess");
  };
  const json::value* whole = host_process(spec);
  size_t all = 0, on = 0;
  each_container(spec, [&](const Checked& container, std::string_view) {
    const json::value* own = host_process(container);
    ++all;
    if (own != nullptr && whole != nullptr && *own != *whole) {
      container.errors()->invalid(container.path("securityContext.windowsOptions.hostProcess"),
                                  *own, "must be as for the Pod");
    }
    const json::value* counts = own != nullptr ? own : whole;
    on += counts != nullptr && counts->is_bool() && counts->get_bool() ? 1 : 0;
  });
  if (on == 0) return;
  if (on != all) spec.errors()->invalid(spec.path(), "", "all containers need hostProcess or none");
  if (!spec.flag("hostNetwork")) spec.invalid("hostNetwork", "hostProcess needs it");
}

}  // namespace

void check_container_security(const Checked& container, bool host_users) {
  if (!container.has("securityContext")) return;
  const Checked context = container.at("securityContext");
  for (const char* key : {"runAsUser", "runAsGroup"}) check_id(context, key);
  check_profile(context, "seccompProfile");
  check_profile(context, "appArmorProfile");
  check_windows_options(context);
  if (context.text("procMount") == "Unmasked" && host_users)
    context.invalid("procMount", "Unmasked needs hostUsers: false");
  if (context.flag("allowPrivilegeEscalation", true)) return;
  if (context.flag("privileged"))
    context.invalid("", "a privileged container cannot forbid privilege escalation");
  const Checked capabilities = context.at("capabilities");
  capabilities.each_text("add", [&](std::string_view name, size_t) {
    if (name == "CAP_SYS_ADMIN")
      context.invalid("", "CAP_SYS_ADMIN includes privilege escalation, which is forbidden");
  });
}

void check_pod_security(const Checked& spec) {
  const Checked context = spec.at("securityContext");
  for (const char* key : {"runAsUser", "runAsGroup", "fsGroup"}) check_id(context, key);
  const json::array& groups = array_in(context.value(), "supplementalGroups");
  for (size_t i = 0; i < groups.size(); ++i) {
    int64_t id = groups[i].is_int64() ? groups[i].get_int64() : -1;
    if (id < 0 || id > kMaxId)
      context.errors()->invalid(context.path("supplementalGroups", i), groups[i],
                                "must be between 0 and 2147483647");
  }
  if (spec.flag("shareProcessNamespace") && spec.flag("hostPID"))
    context.errors()->invalid(context.path("shareProcessNamespace"), true,
                              "cannot be true together with hostPID");
  if (context.has("seLinuxChangePolicy"))
    context.one_of("seLinuxChangePolicy", {"MountOption", "Recursive"});
  check_sysctls(context);
  check_profile(context, "seccompProfile");
  check_profile(context, "appArmorProfile");
  check_windows_options(context);
  check_host_process(spec);
  if (spec.flag("hostUsers", true)) return;
  for (const char* key : {"hostPID", "hostIPC"}) {
    if (spec.flag(key)) spec.forbidden(key, "cannot be combined with hostUsers: false");
  }
}

void check_os(const Checked& spec) {
  std::string_view name = text_in(object_in(spec.value(), "os"), "name");
  if (name == "linux") {
    check_linux_pod(spec);
  } else if (name == "windows") {
    check_windows_pod(spec);
  } else if (!name.empty()) {
    spec.errors()->not_supported(spec.path("os"), json::value(name), {"linux", "windows"});
  }
}

}  // namespace kubus::store::kinds
