// The findings of Services, Ingresses and NetworkPolicies.
#include <algorithm>
#include <boost/json/value.hpp>

#include "schemas/apps/v1/apps_generated.h"
#include "schemas/apps/v1/daemonset_generated.h"
#include "schemas/apps/v1/statefulset_generated.h"
#include "schemas/batch/v1/batch_generated.h"
#include "schemas/core/v1/event_generated.h"
#include "schemas/core/v1/replication_generated.h"
#include "schemas/core/v1/service_generated.h"
#include "schemas/discovery/v1/discovery_generated.h"
#include "schemas/networking/v1/networking_generated.h"
#include "services/common/host/node/containers/pod_options.h"
#include "services/common/host/node/refusals/refused_rules.h"
#include "services/common/kinds/acme/tls_entries.h"
#include "services/history/diagnosis/backends.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/diagnosis/indexes.h"
#include "services/history/diagnosis/source_view.h"
#include "services/history/diagnosis/traffic.h"

namespace kubus::diagnosis {
namespace {

using networking::v1::IngressBackend;

constexpr int64_t kIssueSeconds = 60;  // for an issuer to create a certificate's Secret

template <class Workload>
const core::v1::PodTemplateSpec* template_of(const Object& workload) {
  const auto* spec = workload.as<Workload>()->spec();
  return spec ? spec->template_() : nullptr;
}

const core::v1::PodTemplateSpec* template_of_cron_job(const Object& workload) {
  const auto* job =
      get(workload.as<batch::v1::CronJob>()->spec(), &batch::v1::CronJobSpec::job_template);
  return job && job->spec() ? job->spec()->template_() : nullptr;
}

struct Templated {
  const char *group, *kind;
  const core::v1::PodTemplateSpec* (*pod_template)(const Object&);
};
constexpr Templated kTemplated[] = {
    {"apps", "Deployment", template_of<apps::v1::Deployment>},
    {"apps", "StatefulSet", template_of<apps::v1::StatefulSet>},
    {"apps", "DaemonSet", template_of<apps::v1::DaemonSet>},
    {"apps", "ReplicaSet", template_of<apps::v1::ReplicaSet>},
    {"", "ReplicationController", template_of<core::v1::ReplicationController>},
    {"batch", "CronJob", template_of_cron_job},
    {"batch", "Job", template_of<batch::v1::Job>}};

std::optional<View::Objects> selected_of(View& view, const schema::KindInfo& kind,
                                         std::string_view ns,
                                         const selectors::LabelSelector& selector) {
  if (auto* indexes = dynamic_cast<Indexes*>(&view)) return indexes->selected(kind, ns, selector);
  if (kind.builtin_name() == "Pod") return view.list(kind, ns, selector);
  auto all = view.list(kind, ns);
  if (all) std::erase_if(*all, [&](const Object& o) { return !selects_pods_of(selector, o); });
  return all;
}

// Returns the workloads whose Pods the selector matches, even if they have none now. nullopt:
// unknown.
std::optional<View::Objects> selected_workloads(View& view, std::string_view ns,
                                                const selectors::LabelSelector& selector) {
  for (const Templated& kind : kTemplated) {
    auto out = selected_of(view, schema::builtin_kind(kind.group, kind.kind), ns, selector);
    if (!out) continue;
    // An old ReplicaSet may have labels that its Deployment has dropped.
    std::erase_if(*out, [&](const Object& o) { return static_cast<bool>(owner_of(view, o)); });
    if (!out->empty()) return out;
  }
  auto pods = selected_of(view, schema::builtin_kind("", "Pod"), ns, selector);
  if (pods) std::erase_if(*pods, [](const Object& pod) { return pod.terminating(); });
  return pods;
}

Finding consequence_of(Finding cause, const Object& subject, Reason reason, std::string impact) {
  if (!cause.consequence) cause.related = cause.subject;
  cause.subject = subject.key();
  cause.reason = reason;
  cause.summary = cause.impact = std::move(impact);
  cause.remaining.clear();
  cause.consequence = true;
  return cause;
}

bool has_port(const Object& service, const networking::v1::ServiceBackendPort* wanted) {
  const auto* spec = service.as<core::v1::Service>()->spec();
  if (!spec || !wanted || text_of(spec->type()) == "ExternalName") return true;
  for (const auto* port : Elements(spec->ports())) {
    bool named = !text_of(wanted->name()).empty();
    if (named ? text_of(port->name()) == text_of(wanted->name()) : port->port() == wanted->number())
      return true;
  }
  return false;
}

Verdict check_backend(View& view, const Object& ingress,
                      const networking::v1::IngressServiceBackend& backend, bool consequences) {
  ObjectKey key{&schema::builtin_kind("", "Service"), std::string(ingress.ns()),
                string_of(backend.name())};
  auto service = view.find(key);
  if (!service) return {};
  if (*service && has_port(*service, backend.port())) {
    Verdict cause = consequences ? check_service(view, *service, true) : std::nullopt;
    if (!cause) return {};
    return consequence_of(*std::move(cause), ingress, Reason::kNoBackends,
                          "A route leads to a Service without a ready Pod");
  }
  int64_t since = std::max(last_write_of(ingress), *service ? last_write_of(*service) : 0);
  if (!view.moment().lasted(since, kOrderSeconds)) return {};
  Finding out = finding_of(ingress, Reason::kNoBackends,
                           *service ? "A route leads to a port that its Service doesn't have"
                                    : "A route leads to a Service that doesn't exist",
                           since);
  if (!*service) {
    out.message = fmt::format("Service \"{}\" doesn't exist", key.name);
    out.missing = std::move(key);
    return out;
  }
  std::string port = string_of(backend.port()->name());
  out.message =
      fmt::format("Service \"{}\" has no port {}", key.name,
                  port.empty() ? std::to_string(backend.port()->number().value_or(0)) : port);
  out.related = std::move(key);
  return out;
}

Verdict check_tls(View& view, const Object& ingress, std::string name, bool consequences) {
  ObjectKey key{&schema::builtin_kind("", "Secret"), std::string(ingress.ns()), std::move(name)};
  auto secret = view.find(key);
  if (!secret) return {};
  if (*secret) {
    Verdict cause = consequences ? check_certificate(view, *secret) : std::nullopt;
    if (!cause) return {};
    return consequence_of(*cause, ingress, cause->reason, cause->impact);
  }
  int64_t since = last_write_of(ingress);
  if (acme::requests_certificates(ingress)) return {};  // see check_acme()
  if (!view.moment().lasted(since, kIssueSeconds)) return {};
  Finding out = finding_of(ingress, Reason::kConfigMissing, "Its certificate is missing", since);
  out.message = fmt::format("Secret \"{}\" doesn't exist", key.name);
  out.missing = std::move(key);
  return out;
}

}  // namespace

const meta::v1::ObjectMeta* pod_metadata_of(const Object& object) {
  std::string_view name = object.kind().builtin_name();
  if (name == "Pod") return &object.meta();
  for (const Templated& kind : kTemplated) {
    if (name == kind.kind && object.kind().group == kind.group)
      return get(kind.pod_template(object), &core::v1::PodTemplateSpec::metadata);
  }
  return nullptr;
}

bool selects_pods_of(const selectors::LabelSelector& selector, const Object& object) {
  const auto* labels = get(pod_metadata_of(object), &meta::v1::ObjectMeta::labels);
  return selector.matches([&](std::string_view key) -> std::optional<std::string_view> {
    for (const auto* entry : Elements(labels)) {
      if (text_of(entry->key()) == key) return text_of(entry->value());
    }
    return std::nullopt;
  });
}

View::Objects workloads_behind(View& view, const Object& service) {
  const std::string labels = selector_of(service);
  auto selector = selectors::LabelSelector::parse(labels);
  if (labels.empty() || !selector) return {};
  return selected_workloads(view, service.ns(), *selector).value_or(View::Objects());
}

Verdict check_rules(View& view, const Object& subject) {
  // A proxy that has ended deletes no Event.
  constexpr int64_t kValidSeconds = 5 * refusals::kRefusalRepeatSeconds / 2;
  // Other views than the controller's would need a list of Events for each subject.
  if (dynamic_cast<Indexes*>(&view) == nullptr) {
    Object problem = view.find(problem_key(subject.key())).value_or(Object());
    if (!problem || problem.field("spec.reason") != name_of(Reason::kNotServed)) return {};
  }
  Verdict out;
  for (const Object& object : view.warnings(subject)) {
    const auto* event = object.as<core::v1::Event>();
    if (text_of(event->reason()) != refusals::kRulesRefused) continue;
    // The node's clock may be off, so only the difference of its times counts.
    int64_t since = creation_of(object);
    int64_t lasted = event->last_timestamp().value_or(0) - event->first_timestamp().value_or(0);
    if (view.moment().reached(since + lasted + kValidSeconds) || (out && out->start <= since))
      continue;
    out = finding_of(subject, Reason::kNotServed,
                     subject.kind().builtin_name() == "Service"
                         ? "A node can't apply its rules, so connections through that node fail"
                         : "A node can't apply its rules, so it allows nothing on that node",
                     since);
    out->message = string_of(event->message());
  }
  return out;
}

Verdict check_service(View& view, const Object& service, bool consequences) {
  const auto* spec = service.as<core::v1::Service>()->spec();
  if (!spec || Elements(spec->selector()).empty() || text_of(spec->type()) == "ExternalName")
    return {};
  // It only holds an address, also while its Compose service is down.
  if (service.annotation(containers::kAllPorts) == "true") return {};
  auto slices = view.slices(service);
  if (!slices) return {};
  int64_t since = last_write_of(service);
  bool ready = false, listed = false;
  for (const Object& object : *slices) {
    const auto* slice = object.as<discovery::v1::EndpointSlice>();
    bool has_ports = Elements(spec->ports()).empty() || !Elements(slice->ports()).empty();
    for (const auto* endpoint : Elements(slice->endpoints())) {
      listed = true;
      if (endpoint->conditions() && !endpoint->conditions()->ready().value_or(true)) continue;
      if (has_ports) return {};
      ready = true;
    }
    since = std::max(since, last_write_of(object));
  }
  boost::json::object labels;
  for (const auto* entry : *spec->selector())
    labels[string_of(entry->key())] = string_of(entry->value());
  auto selector =
      selectors::LabelSelector::from_value(boost::json::object{{"matchLabels", labels}});
  if (!selector || (listed && !ready && !consequences)) return {};
  if (!ready) {
    auto workloads = selected_workloads(view, service.ns(), *selector);
    if (!workloads) return {};
    for (size_t i = 0; consequences && i < workloads->size(); ++i) {
      Verdict cause = diagnose(view, workload_of(view, (*workloads)[i]));
      if (cause && cause->reason != Reason::kCallsFailing)
        return consequence_of(*std::move(cause), service, Reason::kNoBackends,
                              "None of its Pods is ready, so connections fail");
    }
    if (!workloads->empty()) return {};
  }
  if (!view.moment().lasted(since, kOrderSeconds)) return {};
  Finding out = finding_of(service, Reason::kNoBackends,
                           ready ? "No Pod has its target port, so connections fail"
                                 : "Its selector matches no Pod, so connections fail",
                           since);
  out.message = ready ? "no container has a port with the name in targetPort"
                      : fmt::format("no Pod has the labels {}", selector->str());
  return out;
}

Verdict check_ingress(View& view, const Object& ingress, bool consequences) {
  const auto* spec = ingress.as<networking::v1::Ingress>()->spec();
  if (!spec) return {};
  std::vector<const IngressBackend*> backends{spec->default_backend()};
  for (const auto* rule : Elements(spec->rules())) {
    for (const auto* path :
         Elements(get(rule->http(), &networking::v1::HTTPIngressRuleValue::paths)))
      backends.push_back(path->backend());
  }
  for (const IngressBackend* backend : backends) {
    if (!backend || !backend->service()) continue;
    if (Verdict out = check_backend(view, ingress, *backend->service(), consequences)) return out;
  }
  for (const auto* tls : Elements(spec->tls())) {
    if (text_of(tls->secret_name()).empty()) continue;
    if (Verdict out = check_tls(view, ingress, tls->secret_name()->str(), consequences)) return out;
  }
  return {};
}

}  // namespace kubus::diagnosis
