#include "cli/compose/translate.h"

#include <algorithm>
#include <map>
#include <set>

#include "cli/compose/service.h"
#include "cli/compose/values.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;
using Condition = Dependency::Condition;

constexpr int64_t kForever = INT32_MAX;  // attempts of a Job

// Fields that are read here, or before.
constexpr std::string_view kOwnFields[] = {"depends_on", "deploy", "links",  "profiles",
                                           "restart",    "scale",  "extends"};

json::object labels_of(const Project& project, const std::string& service) {
  return {{kServiceLabel, service}, {kProjectLabel, project.name}};
}

const Node* member(const Node* node, std::string_view name) {
  return node == nullptr ? nullptr : node->find(name);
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
    Dependency one{object_name(name)};
    if (condition == "service_healthy") one.condition = Condition::kHealthy;
    if (condition == "service_completed_successfully") one.condition = Condition::kCompleted;
    out.push_back(std::move(one));
  };
  if (const Node* names = service.find("depends_on")) {
    for (const Node& item : names->items) add(item, item.text, "", true);
    for (const auto& [name, how] : names->members)
      add(how, name, how.text_of("condition"), how.text_of("required") != "false");
  }
  if (const Node* links = service.find("links")) {
    for (const Node& item : links->items)
      add(item, item.text.substr(0, item.text.find(':')), "", true);
  }
  return out;
}

// Puts each workload behind those that it depends on.
class Sorter {
 public:
  Sorter(std::vector<Workload> all, const Project& project, Report* report)
      : all_(std::move(all)), project_(project), report_(report) {}

  std::vector<Workload> sort() {
    for (const Workload& w : all_) visit(w);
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
    if (out.policy != "no" && out.policy != "on-failure") out.policy = "always";
  }
  return out;
}

void translate_fields(Service& s) {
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
    if (known.count(name) == 0 && !name.starts_with("x-"))
      s.report.error(value, "services can't have the field " + name + " here");
  }
  if (s.container.find("image") == s.container.end() && s.node.find("build") == nullptr)
    s.report.error(s.node, "the service " + s.name + " has no image");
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
    } else {
      Service::part(s.pod, "nodeSelector")[name] = trim(item.text.substr(equals + 2));
    }
  }
}

json::object pod_template(Service& s) {
  s.container["name"] = s.name;
  json::array environment;
  for (const auto& [name, value] : s.environment)
    environment.push_back({{"name", name}, {"value", without_references(value)}});
  if (!environment.empty()) s.container["env"] = std::move(environment);
  if (!s.mounts.empty()) s.container["volumeMounts"] = s.mounts;
  if (!s.volumes.empty()) s.pod["volumes"] = s.volumes;
  s.pod["containers"] = json::array{s.container};
  json::object meta{{"labels", labels_of(s.project, s.name)}};
  if (!s.annotations.empty()) meta["annotations"] = s.annotations;
  return {{"metadata", std::move(meta)}, {"spec", s.pod}};
}

json::object job_spec(Service& s, const Restart& restart) {
  bool again = restart.policy == "on-failure";
  s.pod["restartPolicy"] = again ? "OnFailure" : "Never";
  return {{"backoffLimit", again ? restart.attempts : 0},
          {"podReplacementPolicy", "Failed"},
          {"template", pod_template(s)}};
}

// Docker stops a container before it starts the next one. Several replicas are replaced one by one
// instead, unless old and new Pods would compete for ports or files.
bool stops_first(const Service& s, int64_t replicas) {
  if (s.publishes || s.pod.contains("hostNetwork")) return true;
  const Node* order = member(member(s.node.find("deploy"), "update_config"), "order");
  if (order != nullptr) return order->text != "start-first";
  return s.writes || replicas <= 1;
}

json::object server_spec(Service& s, bool global) {
  json::object spec{{"selector", {{"matchLabels", labels_of(s.project, s.name)}}}};
  const Node* replicas = member(s.node.find("deploy"), "replicas");
  if (replicas == nullptr) replicas = s.node.find("scale");
  int64_t count = replicas == nullptr ? 1 : integer_of(*replicas, &s.report).value_or(1);
  if (replicas != nullptr && !global) spec["replicas"] = count;
  if (!global && stops_first(s, count)) spec["strategy"] = {{"type", "Recreate"}};
  if (s.publishes && count > 1)
    s.report.note(*replicas,
                  "each replica needs a node of its own, because of the published ports");
  spec["template"] = pod_template(s);
  return spec;
}

json::object workload_of(Service& s, bool must_complete) {
  const Node* deploy = s.node.find("deploy");
  if (deploy != nullptr) {
    if (const Node* resources = deploy->find("resources")) set_resources(s, *resources);
    set_placement(s, *deploy);
  }
  Restart restart = restart_of(s);
  bool ends = must_complete || restart.policy == "no" || restart.policy == "on-failure";
  bool global = deploy != nullptr && deploy->text_of("mode") == "global";
  const char* kind = ends ? "Job" : global ? "DaemonSet" : "Deployment";
  return {{"apiVersion", ends ? "batch/v1" : "apps/v1"},
          {"kind", kind},
          {"metadata", {{"name", s.name}, {"labels", labels_of(s.project, s.name)}}},
          {"spec", ends ? job_spec(s, restart) : server_spec(s, global)}};
}

// ---- names ----

// Without a cluster address, the name leads to every port of the service's Pods.
json::object name_service(const Project& project, const std::string& name,
                          const std::string& service) {
  return {{"apiVersion", "v1"},
          {"kind", "Service"},
          {"metadata", {{"name", name}, {"labels", labels_of(project, service)}}},
          {"spec",
           {{"clusterIP", "None"},
            {"publishNotReadyAddresses", true},
            {"selector", labels_of(project, service)}}}};
}

// Returns the DNS names of each service: its own, aliases, and names in links to it.
std::map<std::string, std::string> link_names(const Project& project) {
  std::map<std::string, std::string> out;
  for (const auto& [name, service] : project.services().members) {
    const Node* links = service.find("links");
    for (size_t i = 0; links != nullptr && i < links->items.size(); ++i) {
      const std::string& link = links->items[i].text;
      size_t colon = link.find(':');
      if (colon != std::string::npos)
        out[object_name(link.substr(colon + 1))] = object_name(link.substr(0, colon));
    }
  }
  return out;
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

Translation translate(const Project& project, Report* report) {
  Translation out;
  out.shared = storage_objects(project, report);
  std::set<std::string> completing = completing_services(project);
  std::map<std::string, std::string> names = link_names(project);
  std::vector<Workload> workloads;
  for (const auto& [given, node] : project.services().members) {
    Service s{project, *report, node, object_name(given)};
    if (s.name != given)
      report->note(node, "the service " + given + " is called " + s.name + ", also in the DNS");
    translate_fields(s);
    names[s.name] = s.name;
    for (const std::string& alias : s.aliases) names.emplace(object_name(alias), s.name);
    workloads.push_back({s.name, workload_of(s, completing.count(s.name) != 0),
                         dependencies_of(project, node, report)});
  }
  for (const auto& [name, service] : names)
    out.shared.emplace_back(name_service(project, name, service));
  for (json::value& object : out.shared)
    Service::part(Service::part(object.as_object(), "metadata"), "labels")[kProjectLabel] =
        project.name;
  out.workloads = Sorter(std::move(workloads), project, report).sort();
  return out;
}

}  // namespace kubus::cli::compose
