#include "cli/compose/shape.h"

#include <map>
#include <sstream>

namespace kubus::cli::compose {
namespace {

// The members of the mapping at `parent` that have these types. "*" is any member, "-" an item of a
// list. Types: s a single value, n nothing, l a list, m a mapping, L a list of single values, M a
// mapping of single values. A list or mapping without rules of its own may contain anything.
struct ShapeRule {
  const char *parent, *types, *names;
};

constexpr ShapeRule kShapeRules[] = {
    {"file", "s", "version name"},
    {"file", "m", "services volumes networks configs secrets models"},
    {"file.volumes", "mn", "*"},
    {"file.volumes.*", "s", "name driver x-kubus-class x-kubus-size x-kubus-standby"},
    {"file.volumes.*", "sm", "external"},
    {"file.volumes.*", "M", "driver_opts"},
    {"file.volumes.*", "ML", "labels"},
    {"file.networks", "mn", "*"},
    {"file.networks.*", "s", "name driver internal attachable enable_ipv4 enable_ipv6"},
    {"file.networks.*", "sm", "external"},
    {"file.networks.*", "m", "driver_opts ipam"},
    {"file.networks.*", "ML", "labels"},
    {"file.configs", "m", "*"},
    {"file.configs.*", "s", "name file content environment template_driver"},
    {"file.configs.*", "sm", "external"},
    {"file.configs.*", "ML", "labels"},
    {"file.secrets", "m", "*"},
    {"file.secrets.*", "s", "name file content environment driver template_driver"},
    {"file.secrets.*", "sm", "external"},
    {"file.secrets.*", "ML", "labels driver_opts"},

    {"service", "s",
     "image pull_policy working_dir tty stdin_open user privileged read_only mem_limit "
     "mem_reservation cpus stop_grace_period stop_signal init restart scale shm_size hostname "
     "domainname network_mode container_name ipc platform x-kubus-schedule"},
    {"service", "sn", "pid"},
    {"service", "sLn", "command entrypoint"},
    {"service", "sL", "dns dns_search tmpfs x-kubus-domain x-kubus-keep x-kubus-disposable"},
    {"service", "L", "cap_add cap_drop group_add security_opt links profiles expose dns_opt"},
    {"service", "ML", "environment labels annotations sysctls"},
    {"service", "l", "ports volumes configs secrets devices"},
    {"service", "sl", "env_file"},
    {"service", "mL", "depends_on networks extra_hosts"},
    {"service", "m", "healthcheck logging ulimits"},
    {"service", "mn", "deploy"},
    {"service", "sm", "build"},
    {"service", "slmn", "*"},
    {"service.env_file", "sm", "-"},
    {"service.env_file.-", "s", "path required format"},
    {"service.extra_hosts", "sL", "*"},
    {"service.ports", "sm", "-"},
    {"service.ports.-", "s", "target published host_ip protocol mode name app_protocol"},
    {"service.volumes", "sm", "-"},
    {"service.volumes.-", "s", "type source target read_only consistency"},
    {"service.volumes.-", "m", "bind volume tmpfs image"},
    {"service.volumes.-.bind", "s", "propagation create_host_path recursive selinux"},
    {"service.volumes.-.volume", "s", "nocopy subpath"},
    {"service.volumes.-.volume", "ML", "labels"},
    {"service.volumes.-.tmpfs", "s", "size mode"},
    {"service.devices", "sm", "-"},
    {"service.devices.-", "s", "source target permissions"},
    {"service.configs", "sm", "-"},
    {"service.configs.-", "s", "source target uid gid mode"},
    {"service.secrets", "sm", "-"},
    {"service.secrets.-", "s", "source target uid gid mode"},
    {"service.depends_on", "mn", "*"},
    {"service.depends_on.*", "s", "condition required restart"},
    {"service.networks", "mn", "*"},
    {"service.networks.*", "s",
     "ipv4_address ipv6_address mac_address interface_name priority gw_priority"},
    {"service.networks.*", "L", "aliases link_local_ips"},
    {"service.networks.*", "M", "driver_opts"},
    {"service.healthcheck", "s", "disable interval timeout retries start_period start_interval"},
    {"service.healthcheck", "sL", "test"},
    {"service.build", "s", "context dockerfile dockerfile_inline target network no_cache pull"},
    {"service.build", "ML", "args labels additional_contexts"},
    {"service.build", "slm", "*"},
    {"service.deploy", "s", "mode replicas endpoint_mode"},
    {"service.deploy", "ML", "labels"},
    {"service.deploy", "m", "resources restart_policy placement update_config rollback_config"},
    {"service.deploy.resources", "m", "limits reservations"},
    {"service.deploy.resources.limits", "s", "cpus memory pids"},
    {"service.deploy.resources.reservations", "s", "cpus memory"},
    {"service.deploy.resources.reservations", "l", "devices generic_resources"},
    {"service.deploy.restart_policy", "s", "condition delay max_attempts window"},
    {"service.deploy.placement", "L", "constraints"},
    {"service.deploy.placement", "l", "preferences"},
    {"service.deploy.placement", "s", "max_replicas_per_node"},
    {"service.deploy.update_config", "s",
     "parallelism delay failure_action monitor max_failure_ratio order"},
};

using MemberTypes = std::map<std::string, std::string_view, std::less<>>;

// Returns nullptr if the path has no rules.
const MemberTypes* rules_at(const std::string& path) {
  static const auto kByParent = [] {
    std::map<std::string, MemberTypes> out;
    for (const ShapeRule& rule : kShapeRules) {
      std::istringstream names(rule.names);
      for (std::string name; names >> name;) out[rule.parent][name] = rule.types;
    }
    return out;
  }();
  auto found = kByParent.find(path);
  return found == kByParent.end() ? nullptr : &found->second;
}

bool allows(std::string_view types, const char* any_of) {
  return types.find_first_of(any_of) != std::string_view::npos;
}

std::string expectation(std::string_view types) {
  std::string out = allows(types, "s") ? "a single value" : "";
  if (allows(types, "mM")) out += out.empty() ? "a mapping" : " or a mapping";
  if (allows(types, "lL"))
    out += (out.empty() ? "" : " or ") + std::string("a list, with \"- \" before each entry");
  return out;
}

// `path` selects the rules; `shown` is the same path with the file's own names.
void check_shape(const Node& node, std::string_view types, const std::string& path,
                 const std::string& shown, Report* report) {
  const char* type = node.is_map() ? "mM" : node.is_list() ? "lL" : node.is_scalar() ? "s" : "n";
  if (!allows(types, type)) return report->error(node, shown + " must be " + expectation(types));
  const MemberTypes* rules = rules_at(path);
  for (const Node& item : node.items) {
    if (allows(types, "L")) {
      check_shape(item, "s", "", "an entry of " + shown, report);
    } else if (rules != nullptr) {
      check_shape(item, rules->at("-"), path + ".-", shown + "[]", report);
    }
  }
  std::string prefix = shown.empty() ? "" : shown + ".";
  for (const auto& [name, member] : node.members) {
    if (allows(types, "M")) check_shape(member, "sn", "", prefix + name, report);
    if (rules == nullptr) continue;
    auto rule = rules->find(name);
    if (rule == rules->end()) rule = rules->find("*");
    if (rule != rules->end()) {
      check_shape(member, rule->second, path + "." + rule->first, prefix + name, report);
    } else if (!name.starts_with("x-")) {
      report->error(member,
                    "unknown field " + prefix + name + "; check its spelling and indentation");
    }
  }
}

}  // namespace

bool check_file_shape(const Node& root, Report* report) {
  size_t before = report->errors().size();
  check_shape(root, "m", "file", "", report);
  return report->errors().size() == before;
}

bool check_service_shape(const Node& service, const std::string& name, Report* report) {
  size_t before = report->errors().size();
  check_shape(service, "m", "service", "services." + name, report);
  return report->errors().size() == before;
}

}  // namespace kubus::cli::compose
