#include "tests/sim/releases/shop.h"

#include <fmt/format.h>

#include "bus/request_subjects.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"

namespace kubus::sim {
namespace {

namespace json = boost::json;

plan::Operation application(const std::string& object, const json::value& body) {
  plan::Operation out = creation(object, body);
  out.verb = plan::Operation::Verb::kApply;
  out.force = true;
  return out;
}

json::value pod_template(const ReleaseCase& one, size_t number) {
  const Version& version = one.versions.at(number);
  json::value out = yaml_value(
      R"({metadata: {labels: {app: web, version: "$1"}}, spec: {terminationGracePeriodSeconds: 15,
        automountServiceAccountToken: false,
        containers: [{name: v$1, image: "web:$2", envFrom: [{configMapRef: {name: web}}],
        resources: {requests: {cpu: $3}}}]}})",
      {std::to_string(number), version.image_exists ? std::to_string(number + 1) : "none",
       version.exceeds_quota ? "2000m" : "10m"});
  json::object& container = out.at("spec").at("containers").at(0).as_object();
  if (version.ready_after > 0)
    container["readinessProbe"] =
        yaml_value("{httpGet: {path: /ready, port: 80}, periodSeconds: 2, initialDelaySeconds: $1}",
                   {std::to_string(version.ready_after)});
  if (one.tight_quota) container["lifecycle"] = yaml_value("preStop: {sleep: {seconds: 10}}");
  if (version.crashes_after)
    make_object(out.at("metadata").as_object(), "annotations")[kubelet::kFakeExit] =
        fmt::format("1 after {}s", *version.crashes_after);
  return out;
}

plan::Operation workload(const ReleaseCase& one, size_t number) {
  using enum ReleaseCase::Shape;
  json::object spec{{"replicas", one.replicas},
                    {"selector", yaml_value("matchLabels: {app: web}")},
                    {"template", pod_template(one, number)}};
  if (one.shape == kRecreate) spec["strategy"] = yaml_value("type: Recreate");
  if (one.shape == kOnDelete) spec["updateStrategy"] = yaml_value("type: OnDelete");
  if (one.tight_quota)
    spec["strategy"] = yaml_value("rollingUpdate: {maxSurge: 1, maxUnavailable: 1}");
  if (one.versions.at(number).paused) spec["paused"] = true;
  const bool is_deployment = one.shape == kRolling || one.shape == kRecreate;
  return application(is_deployment ? "deployment/default/web" : "statefulset/default/web",
                     json::object{{"spec", spec}});
}

plan::Operation migration_job(const Version& version) {
  const int code = version.migration == Version::Migration::kFails ? 1 : 0;
  return creation("job/default/migrate",
                  yaml_value(R"({spec: {backoffLimit: 0, template: {metadata: {annotations: {$1}},
        spec: {restartPolicy: Never, automountServiceAccountToken: false,
        containers: [{name: job, image: "web:2"}]}}}})",
                             {fmt::format("{}: {} after {}s", kubelet::kFakeExit, code,
                                          version.migration_seconds)}));
}

size_t version_number(const Object& pod) {
  return std::stoul(std::string(pod.label("version").value_or("0")));
}

}  // namespace

Operations manifests_of(const ReleaseCase& one, size_t version) {
  const Version& its = one.versions.at(version);
  Operations out{
      application(
          "configmap/default/web",
          yaml_value("data: {version: v$1}", {std::to_string(one.configured ? version : 0)})),
      workload(one, version),
      application("service/default/web",
                  yaml_value("spec: {selector: {app: web}, ports: [{port: 80, targetPort: $1}]}",
                             {its.wrong_port ? "81" : "80"})),
      application("ingress/default/front",
                  yaml_value(R"({spec: {rules: [{host: shop.test, http: {paths: [{path: /,
        pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]}})"))};
  if (its.migration != Version::Migration::kNone) out.push_back(migration_job(its));
  if (one.tight_quota)
    out.push_back(application("resourcequota/default/room",
                              yaml_value(R"(spec: {hard: {pods: "$1", requests.cpu: "1"}})",
                                         {std::to_string(one.replicas)})));
  return out;
}

Shop::Shop(Site& site, const ReleaseCase& one)
    : site_(site),
      case_(one),
      ports_(site.cluster.outside("ingress").ports()),
      client_(ports_, site.cluster.client_options("admin")),
      pods_(ports_, client_, {.kind = &schema::builtin_kind("", "pods")}),
      services_(ports_, client_, {.kind = &schema::builtin_kind("", "services")}),
      random_(one.seed),
      interval_{{"default", "ingresses", "front"}, "n1", 0, requests::kIntervalSeconds, {}} {
  pods_.start();
  services_.start();
  orders_ = test_requests::serve_orders(
      ports_.bus, client_.subjects(), "n1",
      [this](const test_requests::Order& order, const test_requests::Respond& reply) {
        std::vector<test_requests::Reply> replies;
        replies.reserve(order.targets.size());
        for (const auto& target : order.targets) replies.push_back(test(target));
        reply(replies);
      });
  recalls_ = test_requests::serve_recalls(
      ports_.bus, client_.subjects(),
      [this](const auto& /*range*/, const auto& reply) { reply(kept_); });
}

test_requests::Reply Shop::test(const test_requests::Target& target) {
  using enum test_requests::Reply::Kind;
  const Response response = respond(endpoints());
  if (target.is_service()) return {response.status == 503 ? kFailed : kAnswered};
  return {kAnswered, static_cast<uint16_t>(response.status), true, response.pod};
}

test_requests::Plan Shop::take_baselines() {
  test_requests::Baseline page{{"ingresses", "front", "shop.test", "/"}};
  test_requests::Baseline port{{.resource = "services", .name = "web", .port = 80}};
  for (int i = 0; i < 10; ++i) page.count(test(page.target));
  for (int i = 0; i < 3; ++i) port.count(test(port.target));
  return {.baselines = {page, port}};
}

std::vector<std::string> Shop::pod_names() const {
  std::vector<std::string> out;
  for (const auto& [name, pod] : pods_.all()) {
    if (pod.label("app") == "web") out.push_back(name.second);
  }
  return out;
}

std::vector<Object> Shop::endpoints() const {
  std::vector<Object> out;
  for (const auto& [name, pod] : pods_.all()) {
    const auto* status = pod.as<core::v1::Pod>()->status();
    if (pod.label("app") != "web" || pod.terminating() || status == nullptr) continue;
    for (const auto* condition : Elements(status->conditions())) {
      if (text_of(condition->type()) == "Ready" && text_of(condition->status()) == "True")
        out.push_back(pod);
    }
  }
  return out;
}

bool Shop::has_wrong_port() const {
  const Object service = services_.find("default", "web");
  if (!service) return true;
  const json::value spec = codec::part_to_value(service.kind(), service.bytes(), "spec");
  return number_in(spec.at("ports").at(0), "targetPort") != 80;
}

bool Shop::serves(size_t version) const {
  return std::ranges::count(endpoints(), version, version_number) == case_.replicas &&
         std::ssize(pod_names()) == case_.replicas && !has_wrong_port();
}

Shop::Response Shop::respond(const std::vector<Object>& endpoints) {
  if (endpoints.empty()) return {503, ""};
  const Object& pod = endpoints[next_endpoint_++ % endpoints.size()];
  const Version& version = case_.versions.at(version_number(pod));
  const int64_t age = ports_.clock.wall_seconds() - pod.meta().creation_timestamp().value_or(0);
  if (age < version.listens_after || has_wrong_port()) return {503, std::string(pod.name())};
  const int percent = std::max(version.failing_percent, case_.background_percent);
  return {std::cmp_less(random_() % 100, percent) ? 500 : 200, std::string(pod.name())};
}

void Shop::crash_without_migration() {
  auto has_succeeded = [](const auto& one) {
    return one.second.field("status.phase") == "Succeeded";
  };
  if (case_.versions.back().migration != Version::Migration::kIsAwaited ||
      std::ranges::any_of(pods_.all(), has_succeeded))
    return;
  kubelet::FakeRuntime& runtime = *site_.cluster.machines().front()->runtime;
  for (const auto& [id, container] : runtime.containers()) {
    if (container.name == "v1" && container.state == kubelet::ContainerState::kRunning)
      runtime.end(container.name, 1);
  }
}

void Shop::tick() {
  crash_without_migration();
  const int64_t now = ports_.clock.wall_seconds();
  if (const int64_t start = now - now % requests::kIntervalSeconds; start != interval_.start) {
    if (!interval_.rows.empty()) {
      kept_.push_back(interval_);
      ports_.bus.publish(
          bus::request_figures(client_.subjects(), "default", "ingresses", "front", "n1"),
          as_bytes(requests::encode(interval_)));
    }
    interval_.rows.clear();
    interval_.start = start;
  }
  const std::vector<Object> ready = endpoints();
  for (int i = 0; i < case_.requests_per_second; ++i) {
    const Response response = respond(ready);
    interval_.rows[{"shop.test/", "web", response.pod}].count(response.status, 5);
  }
}

}  // namespace kubus::sim
