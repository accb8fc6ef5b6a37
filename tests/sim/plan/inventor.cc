#include "tests/sim/plan/inventor.h"

#include <fmt/format.h>

namespace kubus::sim {
namespace {

namespace json = boost::json;

json::object& container_in(json::object& pod) {
  return pod.at("containers").as_array().at(0).as_object();
}

void set_fields(json::object& object, const json::value& fields) {
  for (const auto& field : fields.as_object()) object[field.key()] = field.value();
}

}  // namespace

Inventor::Inventor(uint64_t seed)
    : random_(seed),
      nodes_(2 + static_cast<int>(below(3))),
      default_times_(one_in(20)),
      loses_(one_in(8)) {}

bus::Duration Inventor::quiet() const {
  return std::chrono::seconds(default_times_ ? 700 : loses_ ? 380 : 100);
}

// A node has 4 processors and 8 GiB.
void Inventor::vary_container(Workload* workload) {
  json::object& container = container_in(workload->pod);
  auto set = [&](const char* text, const std::vector<std::string>& arguments) {
    set_fields(container, yaml_value(text, arguments));
  };
  std::string input = one_in(8) ? "absent" : workload->name;
  switch (below(8)) {
    case 0:
      return set("envFrom: [{configMapRef: {name: $1}}]", {input});
    case 1:
      return set("env: [{name: A, valueFrom: {$1KeyRef: {name: $2, key: $3}}}]",
                 {any({"configMap", "secret"}), input, any({"a", "a", "a", "b", "absent"})});
    case 2:
      set("volumeMounts: [{name: v, mountPath: /v}]", {});
      workload->pod["volumes"] = yaml_value(
          any({"[{name: v, configMap: {name: $1}}]", "[{name: v, secret: {secretName: $1}}]",
               "[{name: v, persistentVolumeClaim: {claimName: $1}}]", "[{name: v, emptyDir: {}}]"}),
          {input});
      return;
    case 3:
      return set("readinessProbe: {httpGet: {path: /ready, port: 80}, periodSeconds: 10}", {});
    case 4:
      return set("ports: [{name: $1, containerPort: 80$2}]",
                 {any({"http", "http", "web"}), any({"", ", hostPort: 8080"})});
    default:
      return set("resources: {requests: {cpu: $1, memory: $2}}",
                 {any({"100m", "250m", "500m", "900m", "1300m", "2200m"}),
                  any({"64Mi", "256Mi", "1Gi", "1Gi", "3Gi", "5Gi", "9Gi"})});
  }
}

void Inventor::vary_placement(Workload* workload) {
  std::string other = workloads_.empty() || one_in(2) ? workload->name : any_workload().name;
  set_fields(
      workload->pod,
      yaml_value(
          any({"nodeSelector: {zone: $1}", "priorityClassName: $2", "priorityClassName: $2",
               "affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: "
               "[{topologyKey: $3, labelSelector: {matchLabels: {app: $4}}}]}}",
               "affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: "
               "[{topologyKey: $3, labelSelector: {matchLabels: {app: $4}}}]}}",
               "topologySpreadConstraints: [{maxSkew: 1, topologyKey: $3, whenUnsatisfiable: "
               "DoNotSchedule, labelSelector: {matchLabels: {app: $4}}}]"}),
          {any({"east", "west"}), any({"high", "high", "low"}),
           any({"zone", "kubernetes.io/hostname"}), other}));
}

void Inventor::add_surroundings(const Workload& w, Operations* out) {
  auto add = [&](const char* kind, const char* text, const std::string& choice) {
    out->push_back(creation(w.beside(kind), yaml_value(text, {w.name, choice})));
    others_.push_back(w.beside(kind));
  };
  add("configmap", "data: {a: one, b: two}", "");
  add("secret", "stringData: {a: one, b: two}", "");
  if (one_in(2) || w.pod.contains("volumes")) {
    add("pvc", "spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}$2}",
        one_in(10) ? ", storageClassName: absent" : "");
  }
  if (one_in(3)) {
    add("pdb", "spec: {selector: {matchLabels: {app: $1}}, $2}",
        any({"maxUnavailable: 1", "maxUnavailable: 0", "minAvailable: 1", "minAvailable: 2"}));
  }
  if (one_in(3)) return;
  add("service", "spec: {selector: {app: $1}, ports: [{port: 80, targetPort: $2}]}",
      any({"80", "80", "http"}));
  if (one_in(2)) return;
  add("ingress", "spec: {defaultBackend: {service: {name: $1, port: {number: 80}}}$2}",
      one_in(8) ? ", tls: [{secretName: absent}]" : "");
}

void Inventor::add_workload(Operations* out) {
  Workload w{any({"deployment", "deployment", "deployment", "deployment", "statefulset",
                  "statefulset", "daemonset", "job", "pod"}),
             any({"shop", "data"}), fmt::format("w{}", workloads_.size()),
             yaml_value("containers: [{name: app, image: 'web:1', ports: [{name: http, "
                        "containerPort: 80}], resources: {requests: {cpu: $1, memory: 256Mi}}}]",
                        {any({"100m", "300m", "700m"})})
                 .as_object()};
  w.pod["automountServiceAccountToken"] = false;  // the simulated store signs no tokens
  if (!default_times_) {
    w.pod["terminationGracePeriodSeconds"] = 5;
    w.pod["tolerations"] = yaml_value(
        "[{key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, "
        "tolerationSeconds: 20}$1]",
        {any({"", "", ", {key: special, operator: Exists}"})});
  }
  for (size_t i = below(3); i > 0; --i) vary_container(&w);
  if (one_in(2)) vary_placement(&w);
  if (w.kind == "job") w.pod["restartPolicy"] = "Never";
  add_surroundings(w, out);
  json::object labels = yaml_value("labels: {app: $1}", {w.name}).as_object();
  json::object spec{{"template", json::object{{"metadata", labels}, {"spec", w.pod}}}};
  if (w.kind != "job") spec["selector"] = json::object{{"matchLabels", labels.at("labels")}};
  if (w.kind == "deployment" || w.kind == "statefulset") spec["replicas"] = 1 + below(3);
  if (w.kind == "deployment") {
    if (!default_times_) spec["progressDeadlineSeconds"] = 60;
    spec["strategy"] =
        yaml_value(any({"type: RollingUpdate", "type: RollingUpdate", "type: Recreate",
                        "rollingUpdate: {maxSurge: 0, maxUnavailable: 1}"}));
  }
  if (w.kind == "statefulset" && one_in(2)) {
    spec["volumeClaimTemplates"] = yaml_value(
        "[{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: "
        "{storage: 1Gi}}}}]");
  }
  out->push_back(creation(
      w.object(), json::object{{"metadata", labels}, {"spec", w.kind == "pod" ? w.pod : spec}}));
  workloads_.push_back(std::move(w));
}

plan::Operation Inventor::quota(const std::string& ns) {
  others_.push_back(fmt::format("resourcequota/{}/q{}", ns, others_.size()));
  return creation(others_.back(),
                  yaml_value(any({"spec: {hard: {pods: $1}}", "spec: {hard: {requests.cpu: $1}}"}),
                             {std::to_string(2 + below(7))}));
}

std::vector<Operations> Inventor::setup() {
  std::vector<Operations> out(1);
  out[0] = {creation("namespace/shop"), creation("namespace/data"),
            creation("priorityclass/high", yaml_value("value: 100")),
            creation("priorityclass/low", yaml_value("value: -100"))};
  for (int i = 1; i <= nodes_; ++i) {
    out[0].push_back(
        merge_patch(fmt::format("node/n{}", i),
                    yaml_value("{metadata: {labels: {zone: $1}}, spec: {taints: [$2]}}",
                               {i % 2 == 0 ? "east" : "west",
                                one_in(8) ? "{key: special, effect: NoSchedule}" : ""})));
  }
  for (size_t i = 3 + below(4); i > 0; --i) add_workload(&out.emplace_back());
  if (one_in(4)) out.push_back({quota("shop")});
  if (one_in(6)) {
    Workload& w = any_workload();
    container_in(w.pod)["image"] = "web:absent";
    out.push_back({merge_patch(
        w.object(), json::object{{"spec", {{"template", json::object{{"spec", w.pod}}}}}})});
  }
  return out;
}

plan::Operation Inventor::edit_workload() {
  Workload* w = &any_workload();
  for (int i = 0; i < 3 && (w->kind == "job" || w->kind == "pod"); ++i) w = &any_workload();
  if (w->kind != "daemonset" && one_in(3))
    return merge_patch(w->object(), yaml_value("spec: {replicas: $1}", {std::to_string(below(8))}));
  size_t choice = below(6);
  if (choice == 0) container_in(w->pod)["image"] = any({"web:2", "web:3"});
  if (choice == 1 || choice == 2) vary_placement(w);
  if (choice > 2) vary_container(w);
  return merge_patch(w->object(),
                     json::object{{"spec", {{"template", json::object{{"spec", w->pod}}}}}});
}

plan::Operation Inventor::edit_surroundings() {
  switch (below(6)) {
    case 0:
      return quota(any({"shop", "data"}));
    case 1:
      return merge_patch("node/" + any_node(),
                         yaml_value(any({"spec: {taints: [{key: special, effect: NoExecute}]}",
                                         "spec: {taints: []}", "spec: {unschedulable: true}",
                                         "metadata: {labels: {zone: north}}"})));
    case 2:
      return merge_patch(any_workload().beside(any({"configmap", "secret"})),
                         yaml_value(any({"data: {a: null}", "data: {absent: eA==}"})));
    case 3:
      return creation(any({"configmap/shop/absent", "configmap/data/absent"}),
                      yaml_value("data: {a: one, b: two}"));
    default:
      for (int i = 0; i < 20; ++i) {
        std::string object = any(others_);
        if (!object.starts_with("service/")) continue;
        return merge_patch(
            object, yaml_value(any({"spec: {selector: {app: $1}}", "spec: {selector: {app: typo}}",
                                    "spec: {ports: [{port: 81, targetPort: 80}]}",
                                    "spec: {ports: [{port: 80, targetPort: web}]}"}),
                               {any_workload().name}));
      }
      return quota("data");
  }
}

plan::Operation Inventor::delete_something() {
  if (one_in(8))
    return deletion(any({"namespace/data", "priorityclass/high", "storageclass/local"}));
  plan::Operation out = deletion(one_in(3) ? any_workload().object() : any(others_));
  if (one_in(5)) out.propagation = plan::Operation::Propagation::kForeground;
  return out;
}

plan::Question Inventor::change() {
  using Type = plan::Question::Type;
  if (loses_) return {.type = Type::kLose, .node = any_node()};
  if (one_in(6))
    return {.type = Type::kDrain, .node = any_node(), .drain = {true, !one_in(5), !one_in(5)}};
  plan::Question out;
  for (size_t i = 1 + below(3); i > 0; --i) {
    size_t choice = below(9);
    if (choice < 4) out.operations.push_back(edit_workload());
    if (choice == 4) add_workload(&out.operations);
    if (choice == 5 || choice == 6) out.operations.push_back(edit_surroundings());
    if (choice > 6) out.operations.push_back(delete_something());
  }
  return out;
}

}  // namespace kubus::sim
