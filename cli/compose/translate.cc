#include "cli/compose/translate.h"

#include <algorithm>
#include <map>
#include <set>

#include "cli/compose/selecting.h"
#include "cli/compose/service.h"
#include "cli/compose/shape.h"
#include "cli/compose/values.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/quantity.h"
#include "schemas/lib/validation/validation.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/host/node/containers/docker_resolver.h"
#include "services/common/host/node/containers/pod_options.h"
#include "services/common/kinds/test_requests/test_requests.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;
using Condition = Dependency::Condition;

constexpr int64_t kForever = INT32_MAX;  // attempts of a Job

// Fields that are read here, or before.
constexpr std::string_view kOwnFields[] = {"depends_on", "deploy", "links",   "profiles",
                                           "restart",    "scale",  "extends", kScheduleField};

bool is_scheduled(const Node& service) {
  return !service.text_of(kScheduleField).empty();
}

// ---- dependencies ----

std::vector<Dependency> dependencies_of(const Project& project, const Node& service,
                                        Report* report) {
  std::vector<Dependency> out;
  auto add = [&](const Node& at, const std::string& name, std::string_view condition,
                 bool required) {
    if (project.services().find(name) == nullptr) {
      if (required) report->error(at, "there is no active service " + name);
      return;
    }
    Dependency one{service_name(name)};
    one.restarts = is_true(at.find("restart"));
    if (is_scheduled(*project.services().find(name)))
      report->error(at, name + " has a schedule, so no service can depend on it");
    if (condition == "service_healthy") one.condition = Condition::kHealthy;
    if (condition == "service_completed_successfully") one.condition = Condition::kCompleted;
    out.push_back(std::move(one));
  };
  if (const Node* names = service.find("depends_on")) {
    for (const Node& item : names->items) add(item, item.text, "", true);
    for (const auto& [name, how] : names->members) {
      if (const Node* condition = how.find("condition"))
        is_one_of(*condition,
                  {"service_started", "service_healthy", "service_completed_successfully"}, report);
      const Node* required = how.find("required");
      add(how, name, how.text_of("condition"), required == nullptr || is_true(required));
    }
  }
  if (const Node* links = service.find("links")) {
    for (const Node& item : links->items)
      add(item, item.text.substr(0, item.text.find(':')), "", true);
  }
  return out;
}

// Returns the other Pods that the service and its guests depend on.
std::vector<Dependency> dependencies_of_pod(const Service& s) {
  std::vector<Dependency> out = dependencies_of(s.project, s.node, &s.report);
  for (const Service& guest : s.guests)
    std::ranges::move(dependencies_of(s.project, guest.node, &s.report), std::back_inserter(out));
  for (Dependency& d : out) d.service = pod_service(s.project, d.service);
  if (!s.guests.empty())
    std::erase_if(out, [&](const Dependency& d) { return d.service == s.name; });
  return out;
}

// Puts each workload behind those that it depends on.
class Sorter {
 public:
  Sorter(std::vector<Workload> all, const Project& project, Report* report)
      : all_(std::move(all)), project_(project), report_(report) {}

  std::vector<Workload> sort() {
    for (const Workload& w : all_) visit(w);
    // After a failed migration, scheduled runs keep the release that the others still have.
    std::ranges::stable_partition(
        out_, [](const Workload& w) { return w.object.at("kind") != "CronJob"; });
    return std::move(out_);
  }

 private:
  void visit(const Workload& workload) {
    if (done_.count(workload.service) != 0) return;
    if (!open_.insert(workload.service).second)
      return report_->error(project_.services(),
                            "services depend on each other in a circle: " + workload.service);
    for (const Dependency& d : workload.after) {
      auto found = std::find_if(all_.begin(), all_.end(),
                                [&](const Workload& w) { return w.service == d.service; });
      if (found != all_.end()) visit(*found);
    }
    open_.erase(workload.service);
    if (done_.insert(workload.service).second) out_.push_back(workload);
  }

  std::vector<Workload> all_, out_;
  const Project& project_;
  Report* report_;
  std::set<std::string> open_, done_;
};

// ---- workloads ----

// How often a service runs again after its end.
struct Restart {
  std::string policy;  // "no", "on-failure", "always"; "" : not given
  int64_t attempts = kForever;
};

Restart restart_of(const Service& s) {
  Restart out;
  const Node* policy = member(s.node.find("deploy"), "restart_policy");
  if (policy != nullptr) {
    std::string_view condition = policy->text_of("condition");
    if (const Node* given = policy->find("condition"))
      is_one_of(*given, {"none", "on-failure", "any"}, &s.report);
    out.policy = condition == "none" ? "no" : condition == "on-failure" ? condition : "always";
    if (const Node* n = policy->find("max_attempts"))
      out.attempts = integer_of(*n, &s.report).value_or(0);
  } else if (const Node* restart = s.node.find("restart")) {
    size_t colon = restart->text.find(':');
    out.policy = restart->text.substr(0, colon);
    Node attempts = *restart;
    if (colon != std::string::npos) {
      attempts.text = restart->text.substr(colon + 1);
      out.attempts = integer_of(attempts, &s.report).value_or(0);
    }
    if (out.policy == "false") out.policy = "no";
    if (out.policy == "unless-stopped") out.policy = "always";
    if (!out.policy.empty() && out.policy != "no" && out.policy != "on-failure" &&
        out.policy != "always")
      is_one_of(*restart, {"no", "always", "on-failure", "unless-stopped"}, &s.report);
  }
  if (out.attempts == 0) out.attempts = kForever;
  return out;
}

// Where Docker's defaults differ from those of Kubernetes.
void set_defaults(Service& s) {
  s.pod["automountServiceAccountToken"] = false;
  s.pod["enableServiceLinks"] = false;
  Service::part(Service::part(s.pod, "securityContext"), "seccompProfile")["type"] =
      "RuntimeDefault";
}

// node.hostname == a, node.labels.b == c
void set_placement(Service& s, const Node& deploy) {
  const Node* constraints = member(deploy.find("placement"), "constraints");
  if (constraints == nullptr) return;
  for (const Node& item : constraints->items) {
    size_t equals = item.text.find("==");
    auto trim = [](std::string text) {
      std::erase(text, ' ');
      return text;
    };
    std::string name = trim(item.text.substr(0, equals));
    if (name == "node.hostname") name = "kubernetes.io/hostname";
    if (name.starts_with("node.labels.")) name = name.substr(12);
    if (equals == std::string::npos || name.starts_with("node.")) {
      s.report.error(item, "only node.hostname and node.labels.NAME with == are supported");
      continue;
    }
    std::string value = trim(item.text.substr(equals + 2));
    if (s.check(item, "the label " + name, validation::check_qualified_name(name)) &&
        s.check(item, "the value " + value, validation::check_label_value(value)))
      Service::part(s.pod, "nodeSelector")[name] = value;
  }
}

void run_like_docker(Service& s) {
  constexpr const char* kPingGroups = "net.ipv4.ping_group_range";
  s.annotations[containers::kKeepContainerFiles] = "true";
  name_user_of_image(s);
  if (s.pod.contains("hostNetwork")) return;
  s.annotations[containers::kDockerResolver] = "true";
  json::array& sysctls = make_array(make_object(s.pod, "securityContext"), "sysctls");
  if (std::ranges::none_of(sysctls, [&](const auto& one) { return one.at("name") == kPingGroups; }))
    sysctls.push_back({{"name", kPingGroups}, {"value", "0 2147483647"}});
}

json::object pod_template(Service& s) {
  if (s.format() >= Format::kLikeDocker) run_like_docker(s);
  if (!s.volumes.empty()) s.pod["volumes"] = s.volumes;
  set_containers(s);
  // A program can't listen at the fixed address.
  for (const std::string& alias : std::set(s.aliases.begin(), s.aliases.end())) {
    if (has_fixed_address(s)) s.annotate(containers::kOwnHostNames, alias);
  }
  json::object meta{{"labels", labels_of(s.project, s.name)}};
  if (!s.annotations.empty()) meta["annotations"] = s.annotations;
  return {{"metadata", std::move(meta)}, {"spec", s.pod}};
}

// Returns nullptr if the file doesn't say how many there are.
const Node* replicas_of(const Service& s) {
  const Node* replicas = member(s.node.find("deploy"), "replicas");
  return replicas != nullptr ? replicas : s.node.find("scale");
}

json::object job_spec(Service& s, const Restart& restart) {
  bool again = restart.policy == "on-failure";
  s.pod["restartPolicy"] = again ? "OnFailure" : "Never";
  json::object spec{{"backoffLimit", again ? restart.attempts : 0},
                    {"podReplacementPolicy", "Failed"}};
  if (const Node* replicas = replicas_of(s)) {
    int64_t count = integer_of(*replicas, &s.report).value_or(1);
    spec["completions"] = count;
    spec["parallelism"] = count;
  }
  spec["template"] = pod_template(s);
  return spec;
}

// Docker stops a container before it starts the next one. Several replicas are replaced one by one
// instead, unless old and new Pods would compete for ports or files.
bool stops_first(const Service& s, bool several) {
  if (!s.published.empty() || s.pod.contains("hostNetwork")) return true;
  const Node* order = member(member(s.node.find("deploy"), "update_config"), "order");
  if (s.annotations.contains(containers::kReplica)) {
    if (order != nullptr && order->text == "start-first")
      s.report.note(*order, "start-first has no effect: an unnamed volume never has two writers");
    return true;
  }
  if (order != nullptr) return order->text != "start-first";
  return s.writes || !several;
}

json::object server_spec(Service& s, bool global) {
  json::object spec{{"selector", {{"matchLabels", labels_of(s.project, s.name)}}}};
  const Node* replicas = replicas_of(s);
  int64_t count = replicas == nullptr ? 1 : integer_of(*replicas, &s.report).value_or(1);
  if (replicas != nullptr && !global) spec["replicas"] = count;
  bool overlaps = !stops_first(s, true);
  if (prepare_handover(s, overlaps) && overlaps) {
    spec[global ? "updateStrategy" : "strategy"] = {
        {"type", "RollingUpdate"}, {"rollingUpdate", {{"maxSurge", "25%"}, {"maxUnavailable", 0}}}};
  } else if (!global && stops_first(s, count > 1)) {
    spec["strategy"] = {{"type", "Recreate"}};
  }
  if (!s.published.empty() && count > 1)
    s.report.note(*replicas,
                  "each replica needs a node of its own, because of the published ports");
  spec["template"] = pod_template(s);
  return spec;
}

Replicas replicas_for(const Service& s, bool must_complete) {
  if (is_scheduled(s.node) || s.project.facts.one_off == s.name) return Replicas::kOneOff;
  const Node* mode = member(s.node.find("deploy"), "mode");
  if (mode != nullptr && mode->text == "global") return Replicas::kUnnumbered;
  if (replicas_of(s) == nullptr || replicas_of(s)->text == "1") return Replicas::kNumbered;
  Report ignored;  // workload_of() reports the errors
  const std::string policy = restart_of({s.project, ignored, s.node, s.name}).policy;
  return must_complete || policy == "no" || policy == "on-failure" ? Replicas::kUnnumbered
                                                                   : Replicas::kNumbered;
}

json::object workload_of(Service& s, bool must_complete) {
  const Node* deploy = s.node.find("deploy");
  if (deploy != nullptr) {
    if (const Node* resources = deploy->find("resources")) set_resources(s, *resources);
    set_placement(s, *deploy);
    if (const Node* mode = deploy->find("mode"))
      is_one_of(*mode, {"replicated", "global"}, &s.report);
    if (const Node* order = member(deploy->find("update_config"), "order"))
      is_one_of(*order, {"stop-first", "start-first"}, &s.report);
  }
  Restart restart = restart_of(s);
  must_complete |= s.replicas == Replicas::kOneOff;
  // A Guard or an undo can bring back the earlier version of a Deployment, but not of a Job.
  bool serves = !s.domains.empty() || !s.guests.empty();
  bool ends =
      must_complete || (!serves && (restart.policy == "no" || restart.policy == "on-failure"));
  auto may_end = [](const Service& guest) { return restart_of(guest).policy != "always"; };
  if (!ends && (restart.policy != "always" || std::ranges::any_of(s.guests, may_end)))
    s.annotations[containers::kKeepCompleted] = "true";
  if (!ends && restart.policy != "always" && s.is_new())
    s.report.note(
        "unlike in Docker, services without `restart: always` also start again after a crash or a "
        "reboot");
  if (ends && !must_complete && s.is_new())
    s.report.note(s.node,
                  "unlike in Docker, " + s.name + " starts again if a reboot interrupts it");
  bool global = deploy != nullptr && deploy->text_of("mode") == "global";
  json::object spec = ends ? job_spec(s, restart) : server_spec(s, global);
  Report ignored;  // the errors were reported with the spec
  const Node* replicas = global ? nullptr : replicas_of(s);
  int64_t count = replicas == nullptr ? 1 : integer_of(*replicas, &ignored).value_or(1);
  for (PublishedPort& port : s.published) port.pods = must_complete ? 0 : count;
  if (count == 0) s.published.clear();
  const char* kind = ends ? "Job" : global ? "DaemonSet" : "Deployment";
  if (is_scheduled(s.node)) {
    kind = "CronJob";
    spec = scheduled_spec(s, std::move(spec));
  }
  json::object out = object_of(s, ends ? "batch/v1" : "apps/v1", kind, s.name);
  if (s.format() > Format::kPlain) set_format(s.format(), &out);
  out["spec"] = std::move(spec);
  return out;
}

// ---- the API's rules ----

void check_resources(Service& s) {
  json::value* resources = s.container.if_contains("resources");
  const json::value* limits = resources ? resources->as_object().if_contains("limits") : nullptr;
  if (limits == nullptr) return;
  for (const auto& limit : limits->as_object()) {
    auto most = Quantity::parse(limit.value().as_string());
    auto least = Quantity::parse(resources->at("requests").at(limit.key()).as_string());
    if (most && least && *least > *most)
      s.report.error(s.node,
                     "the reservation of " + std::string(limit.key()) + " exceeds its limit");
  }
}

// Checks what no single field shows, and the rules of the schema.
void check_workload(Service& s, const json::object& workload) {
  constexpr size_t kMaxAnnotationBytes = 256 << 10;
  size_t bytes = 0;
  for (const auto& one : s.annotations) bytes += one.key().size() + one.value().as_string().size();
  if (bytes > kMaxAnnotationBytes) s.report.error(s.node, "the labels exceed 256 KiB");
  check_resources(s);
  const schema::KindInfo& kind = *schema::builtin_registry().by_api_version(
      workload.at("apiVersion").as_string(), workload.at("kind").as_string());
  std::vector<codec::Problem> problems;
  auto encoded = codec::from_value(kind, workload, &problems);
  if (!encoded) return s.report.error(s.node, encoded.error().message);
  validation::FieldErrors errors;
  validation::check(*kind.type, workload, "", &errors);
  if (!errors.empty()) s.report.error(s.node, errors.error(kind.kind, s.name).message);
}

std::map<std::string, std::string> places_of(const Service& s) {
  std::map<std::string, std::string> out{{"", s.node.place()}};
  for (const auto& [name, value] : s.node.members) out.emplace(name, value.place());
  for (const Service& guest : s.guests) out.merge(places_of(guest));
  return out;
}

// ---- names ----

// Adds the names that links of other services give to this one.
void add_link_names(Service& s, const std::string& given) {
  for (const auto& [name, service] : s.project.services().members) {
    const Node* links = service.find("links");
    for (size_t i = 0; links != nullptr && i < links->items.size(); ++i) {
      const Node& link = links->items[i];
      if (link.text.starts_with(given + ":")) s.add_alias(link, link.text.substr(given.size() + 1));
    }
  }
}

// Returns the services that others wait for until they have ended.
std::set<std::string> completing_services(const Project& project) {
  std::set<std::string> out;
  Report ignored;  // the errors are reported for each service
  for (const auto& [name, service] : project.services().members) {
    for (const Dependency& d : dependencies_of(project, service, &ignored)) {
      if (d.condition == Condition::kCompleted) out.insert(d.service);
    }
  }
  return out;
}

}  // namespace

json::object labels_of(const Project& project, const std::string& service) {
  return {{kServiceLabel, service}, {kProjectLabel, project.name}};
}

json::object object_of(const Service& s, const char* api_version, const char* kind,
                       const std::string& name) {
  json::object metadata{{"name", name}, {"labels", labels_of(s.project, s.name)}};
  const json::value* tests = s.annotations.if_contains(test_requests::kAnnotation);
  if (std::string_view word = kind; tests != nullptr && (word == "Service" || word == "Ingress"))
    Service::part(metadata, "annotations")[test_requests::kAnnotation] = *tests;
  return {{"apiVersion", api_version}, {"kind", kind}, {"metadata", std::move(metadata)}};
}

void translate_fields(Service& s) {
  s.container["imagePullPolicy"] = "IfNotPresent";
  std::set<std::string_view> known(std::begin(kOwnFields), std::end(kOwnFields));
  for (const auto* fields : {&container_fields(), &storage_fields(), &network_fields()}) {
    for (const Field& field : *fields) {
      known.insert(field.name);
      const Node* value = s.node.find(field.name);
      if (value == nullptr) continue;
      if (field.translate != nullptr) field.translate(s, *value);
      if (!field.reason.empty())
        s.report.note(*value,
                      std::string(field.name) + " has no effect: " + std::string(field.reason));
    }
  }
  for (const auto& [name, value] : s.node.members) {
    if (known.count(name) == 0 && (!name.starts_with("x-") || name.starts_with("x-kubus-dom")))
      s.report.error(value, "services can't have the field " + name + " here");
    if (known.count(name) == 0 && name.starts_with("x-kubus-"))
      s.report.note(value, name + " has no effect; check its spelling");
  }
  if (s.container.find("image") == s.container.end() && s.node.find("build") == nullptr)
    s.report.error(s.node, "the service " + s.name + " has no image");
  apply_image(s);
}

const json::object* Service::image_config() const {
  auto image = project.facts.images.find(name);
  if (format() < Format::kLikeDocker || image == project.facts.images.end()) return nullptr;
  const std::optional<json::object>& config = image->second.config;
  return config ? &*config : nullptr;
}

void Service::add_alias(const Node& at, const std::string& alias) {
  if (containers::is_host_name(alias)) return aliases.push_back(to_lower(alias));
  report.error(
      at, "\"" + alias + "\" is no host name: use up to 63 letters, digits, - and _ between dots");
}

void Service::annotate(const char* key, const std::string& value) {
  const json::value* earlier = annotations.if_contains(key);
  std::string all = earlier == nullptr ? value : std::string(earlier->as_string()) + "," + value;
  annotations[key] = all;
}

bool Service::check(const Node& at, const std::string& what, const std::string& broken_rule) {
  if (!broken_rule.empty()) report.error(at, what + " is invalid: " + broken_rule);
  return broken_rule.empty();
}

Translation translate(const Project& project, Report* report) {
  Translation out;
  out.format = project.facts.format;
  for (const std::string& note : project.report.notes()) report->note(note);
  if (check_file_shape(project.root, report))
    out.shared = storage_objects(project, report, &out.unclaimed);
  for (const auto& [given, node] : project.inactive.members) {
    check_service_shape(node, given, report);
    out.inactive.insert(service_name(given));
  }
  std::set<std::string> completing = completing_services(project);
  std::map<std::string, std::string> owners;
  for (const auto& [given, node] : project.services().members) {
    std::string name = service_name(given);
    if (!owners.emplace(name, name).second || out.inactive.count(name) != 0)
      report->error(node, "the objects of two services would be called " + name + "; rename one");
  }
  std::vector<Workload> workloads;
  for (const auto& [given, node] : project.services().members) {
    if (!check_service_shape(node, given, report)) continue;
    Service s{project, *report, node, service_name(given)};
    if (std::string host = pod_service(project, s.name); host != s.name) {
      if (completing.contains(s.name) || completing.contains(host))
        report->error(node, "others can't wait for the end of a service that shares a network");
      continue;
    }
    size_t errors = report->errors().size();
    s.add_alias(node, given);
    s.replicas = replicas_for(s, completing.contains(s.name));
    set_defaults(s);
    translate_fields(s);
    add_guests(s);
    json::object workload = workload_of(s, completing.count(s.name) != 0);
    if (report->errors().size() == errors) check_workload(s, workload);
    workloads.push_back({s.name,
                         std::move(workload),
                         dependencies_of_pod(s),
                         s.published,
                         s.paths,
                         {},
                         s.disposable,
                         places_of(s)});
    for (const Service& guest : s.guests) {
      workloads.back().guests.push_back(guest.name);
      if (guest.build) out.builds.push_back(*guest.build);
    }
    out.shared.insert(out.shared.end(), s.objects.begin(), s.objects.end());
    add_link_names(s, given);  // only now, so that they change no Pod
    if (s.exposed.empty()) s.exposed = ports_of_image(s);
    if (s.replicas != Replicas::kOneOff) add_names(s, &owners, &out.shared);
    add_ingress(s, &out.shared);
    if (auto policy = network_policy(s)) out.shared.emplace_back(*std::move(policy));
    if (s.build) out.builds.push_back(*s.build);
  }
  for (json::value& object : out.shared)
    Service::part(Service::part(object.as_object(), "metadata"), "labels")[kProjectLabel] =
        project.name;
  out.workloads = Sorter(std::move(workloads), project, report).sort();
  return out;
}

}  // namespace kubus::cli::compose
