// The fields that describe the process: its command, environment, user, limits and health.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstring>

#include "cli/compose/merge.h"
#include "cli/compose/service.h"
#include "cli/compose/values.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/validation/validation.h"
#include "services/common/host/image/name.h"
#include "services/common/host/node/containers/pod_options.h"
#include "services/common/host/os/files.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;
using std::chrono::seconds;

constexpr int64_t kDefaultInterval = 30, kDefaultTimeout = 30, kDefaultRetries = 3;

json::object& security(Service& s) {
  return Service::part(s.container, "securityContext");
}
json::object& pod_security(Service& s) {
  return Service::part(s.pod, "securityContext");
}

void set_image(Service& s, const Node& v) {
  auto name = agents::parse_image(v.text);
  if (!name) s.report.error(v, name.error().message);
  s.container["image"] = v.text;
}

void set_pull_policy(Service& s, const Node& v) {
  if (v.text == "always") {
    s.container["imagePullPolicy"] = "Always";
  } else if (v.text == "never" || v.text == "build") {
    s.container["imagePullPolicy"] = "Never";
  } else if (v.text == "refresh" || (v.text.starts_with("every_") && !pull_interval(v.text))) {
    s.report.note(v, "pull_policy " + v.text + " has no effect; name a time, as in every_12h");
  } else if (!pull_interval(v.text)) {
    is_one_of(v, {"always", "never", "build", "missing", "if_not_present", "daily", "weekly"},
              &s.report);
  }
}

void set_command(Service& s, const Node& v) {
  auto words = words_of(v, &s.report);
  if (words && !words->empty()) s.container["args"] = *std::move(words);
}

// Kubernetes ignores an empty `command`. To drop the image's entrypoint, the arguments take its
// place.
void set_entrypoint(Service& s, const Node& v) {
  auto words = v.is_null() ? std::nullopt : words_of(v, &s.report);
  if (!words) return;
  if (!words->empty() && !(words->size() == 1 && words->front().as_string().empty())) {
    s.container["command"] = *std::move(words);
  } else if (const json::value* arguments = s.container.if_contains("args")) {
    json::value command = *arguments;
    s.container.erase("args");
    s.container["command"] = std::move(command);
  } else {
    s.report.error(
        v, "an empty entrypoint needs `command`: the image's can't run without its entrypoint");
  }
}
void set_working_dir(Service& s, const Node& v) {
  if (!v.text.empty() && v.text[0] != '/')
    s.report.error(v, "working_dir must be an absolute path");
  s.container["workingDir"] = v.text;
}
void set_tty(Service& s, const Node& v) {
  if (auto on = bool_of(v, &s.report)) s.container["tty"] = *on;
}
void set_stdin_open(Service& s, const Node& v) {
  if (auto on = bool_of(v, &s.report)) s.container["stdin"] = *on;
}

// ---- environment ----

void set_variable(Service& s, const Node& at, const std::string& name, const std::string& value) {
  bool blank = name.find_first_of(" \t") != std::string::npos;
  if (s.check(at, "the variable \"" + name + "\"",
              blank ? "its name contains a space" : validation::check_env_name(name)))
    s.environment.insert_or_assign(name, value);
}

// The values may refer to the project's variables, to `environment` and to earlier files.
void read_env_file(Service& s, const Node& entry) {
  std::string path = s.project.path_of(entry.is_map() ? entry.text_of("path") : entry.text);
  const Node *required = entry.find("required"), *format = entry.find("format");
  if (required != nullptr && !bool_of(*required, &s.report).value_or(true) && !exists(path)) return;
  if (format != nullptr && !is_one_of(*format, {"raw"}, &s.report)) return;
  auto text = read_text_file(path);
  if (!text) return s.report.error(entry, text.error().message);
  Node own = s.node.find("environment") != nullptr ? as_map(*s.node.find("environment")) : Node();
  Lookup lookup = [&](std::string_view name) -> std::optional<std::string> {
    if (auto value = s.project.lookup()(name)) return value;
    if (const Node* value = own.find(name); value != nullptr && value->is_scalar())
      return value->text;
    return std::nullopt;
  };
  std::set<std::string> unset;
  auto variables = format != nullptr ? parse_raw_env_file(*text, lookup)
                                     : parse_env_file(*text, lookup, &unset, s.environment);
  if (!variables) return s.report.error(entry, path + ": " + variables.error().message);
  s.report.note_unset(path, unset);
  for (const auto& [name, value] : *variables) {
    set_variable(s, entry, name, value);
    s.secret_names.insert(name);
  }
}

void set_env_file(Service& s, const Node& v) {
  if (!v.is_list()) return read_env_file(s, v);
  for (const Node& entry : v.items) read_env_file(s, entry);
}

// A variable without a value is passed on from the environment of the command.
void set_environment(Service& s, const Node& v) {
  for (const auto& [name, value] : as_map(v).members) {
    if (value.marker != '\0')
      s.report.note(value, fmt::format("the value of {} begins with {}, so YAML drops its first "
                                       "word; quotes keep it",
                                       name, value.marker));
    auto text = value.is_null() ? s.project.lookup()(name) : variable_text(value, &s.report);
    if (text) set_variable(s, value, name, *text);
    if (!text) s.environment.erase(name);
    s.secret_names.erase(name);
    if (value.is_null() || !value.written.empty()) s.secret_names.insert(name);
  }
}

void set_annotations(Service& s, const Node& v) {
  for (const auto& [name, value] : as_map(v).members) {
    std::string broken_rule = validation::check_qualified_name(to_lower(name));
    if (broken_rule.empty()) {
      s.annotations[name] = value.text;
    } else {
      s.report.note(value,
                    "the label " + name +
                        " is left out, because no annotation can have its name: " + broken_rule);
    }
  }
}

void refuse_volumes_from(Service& s, const Node& v) {
  if (v.is_null() || (v.is_list() && v.items.empty())) return;
  s.report.error(v, "volumes_from isn't supported; mount the same named volume in both services");
}

// ---- permissions ----

bool is_number(const std::string& text) {
  return text.find_first_not_of("0123456789") == std::string::npos;
}

void set_user(Service& s, const Node& v) {
  size_t colon = v.text.find(':');
  std::string user = v.text.substr(0, colon);
  std::string group = colon == std::string::npos ? "" : v.text.substr(colon + 1);
  if (user != "root" && !is_number(user)) {
    s.annotate(containers::kUserName, user);
    // The runtime takes the user's primary group, which has the same name by convention.
    if (group == user) group.clear();
    user.clear();
  }
  for (const auto& [id, field] : {std::pair(user, "runAsUser"), std::pair(group, "runAsGroup")}) {
    if (id.empty()) continue;
    Node number = v;
    number.text = id == "root" ? "0" : id;
    if (!is_number(number.text)) {
      s.report.error(
          v, "the node can't look up the group \"" + id + "\" in the image; use its number");
    } else if (auto n = integer_of(number, &s.report)) {
      security(s)[field] = *n;
      // A namespace with the level `restricted` demands it.
      if (kubus::number_in(security(s), "runAsUser") > 0 && s.format() >= Format::kLikeDocker)
        security(s)["runAsNonRoot"] = true;
    }
  }
}

void set_group_add(Service& s, const Node& v) {
  json::array groups;
  for (const Node& item : v.items) {
    if (auto n = integer_of(item, &s.report)) groups.emplace_back(*n);
  }
  pod_security(s)["supplementalGroups"] = std::move(groups);
}

void set_capabilities(Service& s, const Node& v, const char* list) {
  json::array names;
  for (std::string name : texts_of(v)) {
    std::transform(name.begin(), name.end(), name.begin(), ::toupper);
    if (name.starts_with("CAP_")) name = name.substr(4);
    names.emplace_back(name);
  }
  Service::part(security(s), "capabilities")[list] = std::move(names);
}
void set_cap_add(Service& s, const Node& v) {
  set_capabilities(s, v, "add");
}
void set_cap_drop(Service& s, const Node& v) {
  set_capabilities(s, v, "drop");
}

void set_privileged(Service& s, const Node& v) {
  if (auto on = bool_of(v, &s.report)) security(s)["privileged"] = *on;
}
void set_read_only(Service& s, const Node& v) {
  if (auto on = bool_of(v, &s.report)) security(s)["readOnlyRootFilesystem"] = *on;
}

void set_security_opt(Service& s, const Node& v) {
  for (const Node& item : v.items) {
    std::string option = item.text;
    std::replace(option.begin(), option.end(), '=', ':');
    if (option == "no-new-privileges" || option == "no-new-privileges:true") {
      if (is_true(s.node.find("privileged")))
        s.report.error(item, "no-new-privileges can't be combined with privileged");
      security(s)["allowPrivilegeEscalation"] = false;
    } else if (option == "seccomp:unconfined") {
      Service::part(security(s), "seccompProfile")["type"] = "Unconfined";
    } else {
      s.report.note(item, "security_opt " + item.text + " has no effect");
    }
  }
}

void set_sysctls(Service& s, const Node& v) {
  json::array list;
  for (const auto& [name, value] : as_map(v).members) {
    const auto& safe = containers::kSafeSysctls;
    if (std::find(safe.begin(), safe.end(), name) == safe.end()) {
      s.report.error(value, "nodes don't let Pods set the sysctl " + name +
                                "; set it in the command of a privileged service");
    } else if (s.node.text_of(name.starts_with("net.") ? "network_mode" : "ipc") == "host") {
      s.report.error(value, "the sysctl " + name + " would change the node");
    }
    list.push_back({{"name", name}, {"value", value.text}});
  }
  pod_security(s)["sysctls"] = std::move(list);
}

// ---- limits ----

void set_quantity(Service& s, const char* kind, const char* resource,
                  const std::optional<std::string>& quantity) {
  if (!quantity) return;
  json::object& resources = Service::part(s.container, "resources");
  Service::part(resources, kind)[resource] = *quantity;
  // Without a request, Kubernetes reserves the entire limit. Docker reserves nothing.
  Service::part(resources, "requests").emplace(resource, "0");
}
void set_mem_limit(Service& s, const Node& v) {
  set_quantity(s, "limits", "memory", enforced_bytes_of(v, &s.report));
}
void set_mem_reservation(Service& s, const Node& v) {
  set_quantity(s, "requests", "memory", bytes_of(v, &s.report));
}
void set_cpus(Service& s, const Node& v) {
  set_quantity(s, "limits", "cpu", processors_of(v, &s.report));
}

// ---- life ----

void set_stop_grace_period(Service& s, const Node& v) {
  if (auto time = duration_of(v, &s.report))
    s.pod["terminationGracePeriodSeconds"] = std::chrono::ceil<seconds>(*time).count();
}

// The sandbox's process becomes PID 1, and reaps orphans.
void set_init(Service& s, const Node& v) {
  if (bool_of(v, &s.report).value_or(false) && s.node.text_of("pid") != "host")
    s.pod["shareProcessNamespace"] = true;
}

// Returns the name that Kubernetes has for a signal of Linux, without SIG; "": there is none.
std::string signal_name(int number) {
  constexpr int kRealTimeMin = 34, kRealTimeMax = 64;
  if (number < kRealTimeMin) {
    const char* name = number > 0 ? ::sigabbrev_np(number) : nullptr;
    return name == nullptr ? "" : name;
  }
  if (number > kRealTimeMax) return "";
  const int above = number - kRealTimeMin, below = kRealTimeMax - number;
  if (above <= below) return above == 0 ? "RTMIN" : fmt::format("RTMIN+{}", above);
  return below == 0 ? "RTMAX" : fmt::format("RTMAX-{}", below);
}

void set_stop_signal(Service& s, const Node& v) {
  if (v.text.empty()) return;
  const auto number = parse_integer<int>(v.text);
  std::string name = number ? signal_name(*number) : v.text;
  if (name.empty()) return s.report.error(v, "no signal has the number " + v.text);
  std::transform(name.begin(), name.end(), name.begin(), ::toupper);
  Service::part(s.container, "lifecycle")["stopSignal"] =
      name.starts_with("SIG") ? name : "SIG" + name;
  Service::part(s.pod, "os")["name"] = "linux";
}

void set_seconds(Service& s, const Node& v, const char* from, int64_t fallback, const char* to,
                 json::object* probe) {
  const Node* given = v.find(from);
  auto time = given == nullptr ? std::optional<std::chrono::nanoseconds>(seconds(fallback))
                               : duration_of(*given, &s.report);
  if (time)
    (*probe)[to] = time->count() == 0 ? fallback : std::chrono::ceil<seconds>(*time).count();
}

}  // namespace

// An unhealthy container gets no traffic and holds up those that depend on it. It isn't restarted.
void set_healthcheck(Service& s, const Node& v) {
  const Node* test = v.find("test");
  const Node* disable = v.find("disable");
  if (disable != nullptr && bool_of(*disable, &s.report).value_or(false)) return;
  if (test == nullptr)
    return s.report.note(v,
                         "healthcheck has no effect without `test`: the image has none, or the "
                         "project began before 0.4.0");
  json::array command;
  std::string form = test->items.empty() ? "" : test->items[0].text;
  if (form == "NONE") return;
  if (test->is_scalar() || form == "CMD-SHELL") {
    std::string script = test->is_scalar() ? test->text : test->items.back().text;
    command = {"/bin/sh", "-c", script};
  } else if (form == "CMD" && test->items.size() > 1) {
    for (size_t i = 1; i < test->items.size(); ++i) command.emplace_back(test->items[i].text);
  } else {
    return s.report.error(*test, "`test` must be a string, or begin with CMD, CMD-SHELL or NONE");
  }
  json::object probe{{"exec", json::object{{"command", std::move(command)}}}};
  set_seconds(s, v, "interval", kDefaultInterval, "periodSeconds", &probe);
  set_seconds(s, v, "timeout", kDefaultTimeout, "timeoutSeconds", &probe);
  const Node* retries = v.find("retries");
  int64_t count = retries == nullptr ? 0 : integer_of(*retries, &s.report).value_or(0);
  probe["failureThreshold"] = count == 0 ? kDefaultRetries : count;
  s.container["readinessProbe"] = std::move(probe);
}

void name_user_of_image(Service& s) {
  if (s.image_config() == nullptr || s.node.find("user") != nullptr || !s.guests.empty()) return;
  const std::string user = string_in(*s.image_config(), "User");
  if (!user.empty() && user.find(':') == std::string::npos) set_user(s, s.node.scalar_here(user));
}

void set_resources(Service& s, const Node& v) {
  for (const auto& [part, kind] :
       {std::pair("limits", "limits"), std::pair("reservations", "requests")}) {
    const Node* values = v.find(part);
    if (values == nullptr) continue;
    const auto read_size = std::string_view(kind) == "limits" ? enforced_bytes_of : bytes_of;
    for (const auto& [name, value] : values->members) {
      if (name == "cpus") {
        set_quantity(s, kind, "cpu", processors_of(value, &s.report));
      } else if (name == "memory") {
        set_quantity(s, kind, "memory", read_size(value, &s.report));
      } else {
        s.report.note(value,
                      "deploy.resources." + std::string(part) + "." + name + " has no effect");
      }
    }
  }
}

const std::vector<Field>& container_fields() {
  static const std::vector<Field> kFields{
      {"image", set_image},
      {"build", set_build},
      {"pull_policy", set_pull_policy},
      {"command", set_command},
      {"entrypoint", set_entrypoint},
      {"working_dir", set_working_dir},
      {"tty", set_tty},
      {"stdin_open", set_stdin_open},
      {"env_file", set_env_file},
      {"environment", set_environment},
      {"labels", set_annotations},
      {"annotations", set_annotations},
      {"volumes_from", refuse_volumes_from},
      {"user", set_user},
      {"group_add", set_group_add},
      {"cap_add", set_cap_add},
      {"cap_drop", set_cap_drop},
      {"privileged", set_privileged},
      {"read_only", set_read_only},
      {"security_opt", set_security_opt},
      {"sysctls", set_sysctls},
      {"mem_limit", set_mem_limit},
      {"mem_reservation", set_mem_reservation},
      {"cpus", set_cpus},
      {"stop_grace_period", set_stop_grace_period},
      {"stop_signal", set_stop_signal},
      {"healthcheck"},  // see apply_image()
      {"init", set_init},
      {"logging", nullptr, "nodes keep and rotate the logs"},
      {"platform", set_platform},
      {"attach"},
      {"develop"},
      {"ulimits", nullptr, "set them where containerd starts"},
      {"pids_limit", nullptr, "the node limits processes"},
      {"cpu_shares", nullptr, "use deploy.resources"},
      {"cpuset", nullptr, "processors aren't assigned to containers"},
      {"memswap_limit", nullptr, "containers don't swap"},
      {"mem_swappiness", nullptr, "containers don't swap"},
      {"oom_score_adj", nullptr, "it follows from requests and limits"},
      {"oom_kill_disable", nullptr, "it follows from requests and limits"},
  };
  return kFields;
}

}  // namespace kubus::cli::compose
