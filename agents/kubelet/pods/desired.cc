#include "agents/kubelet/pods/desired.h"

#include "agents/kubelet/pods/pod_level.h"
#include "agents/kubelet/pods/resize.h"
#include "agents/kubelet/pods/units.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/node/containers/container_options.h"
#include "services/common/host/node/containers/pod_options.h"
#include "services/common/kinds/pods/os.h"

namespace kubus::kubelet {
namespace {

using core::v1::Container;
using core::v1::EphemeralContainer;
using core::v1::PodSpec;

template <class List>
bool any(const List* list) {
  return list && list->size() > 0;
}

std::vector<RestartRule> restart_rules_of(const Container& c) {
  std::vector<RestartRule> out;
  if (!c.restart_policy_rules()) return out;
  for (const auto* rule : *c.restart_policy_rules()) {
    const auto* codes = rule->exit_codes();
    if (!codes) continue;
    out.push_back({.in = text_of(codes->operator_()) == "In",
                   .all = text_of(rule->action()) == "RestartAllContainers"});
    if (codes->values())
      out.back().exit_codes.assign(codes->values()->begin(), codes->values()->end());
  }
  return out;
}

DesiredContainer read_container(const Container& c, bool init) {
  bool sidecar = init && string_of(c.restart_policy()) == "Always";
  bool post_start = c.lifecycle() && c.lifecycle()->post_start();
  DesiredContainer out{string_of(c.name()),
                       string_of(c.image()),
                       string_of(c.image_pull_policy()),
                       init,
                       sidecar,
                       post_start,
                       string_of(c.restart_policy()),
                       resources_text(c)};
  out.restart_rules = restart_rules_of(c);
  if (!c.resize_policy()) return out;
  for (const auto* p : *c.resize_policy()) {
    if (text_of(p->restart_policy()) == "RestartContainer")
      out.restarts_for.push_back(string_of(p->resource_name()));
  }
  return out;
}

template <class List>
void add_containers(const List* list, bool init, DesiredPod* out) {
  if (!list) return;
  for (const Container* c : *list) {
    out->containers.push_back(read_container(*c, init));
    for (const RestartRule& rule : out->containers.back().restart_rules)
      out->restarts_all |= rule.all;
  }
}

// The tables have the same fields with the same ids, apart from targetContainerName.
const Container* as_container(const EphemeralContainer* c) {
  static_assert(int{Container::VT_TTY} == int{EphemeralContainer::VT_TTY});
  return reinterpret_cast<const Container*>(c);
}

void add_ephemeral(const PodSpec& spec, DesiredPod* out) {
  if (!spec.ephemeral_containers()) return;
  for (const EphemeralContainer* c : *spec.ephemeral_containers()) {
    out->ephemeral.push_back(read_container(*as_container(c), false));
    out->ephemeral.back().restart_policy = "Never";
  }
}

template <class Security>
void look_at(const Security* security, const std::string& at, std::vector<std::string>* out) {
  if (!security) return;
  if (security->se_linux_options()) out->push_back(at + "seLinuxOptions");
  if (security->windows_options()) out->push_back(at + "windowsOptions");
}

void look_at(const Container& c, std::vector<std::string>* out) {
  std::string at = "container " + string_of(c.name()) + ": ";
  look_at(c.security_context(), at, out);
}

void read_requests(const Object& pod, DesiredPod* out) {
  if (!pod.meta().annotations()) return;
  out->only_describes = pod.annotation(containers::kDescribeImages) == "true";
  out->stop_seconds =
      parse_integer<uint16_t>(pod.annotation(containers::kStopSeconds).value_or(""));
  for (DesiredContainer& c : out->containers) {
    c.stopped = pod.annotation(containers::stop_annotation(c.name)) == "true";
    std::string_view id = pod.annotation(containers::restart_annotation(c.name)).value_or("");
    c.restarted_run = id.substr(id.rfind('/') + 1);
  }
}

}  // namespace

DesiredPod read_pod(const Object& pod) {
  const auto* root = pod.as<core::v1::Pod>();
  DesiredPod out;
  out.ns = pod.ns();
  out.name = pod.name();
  out.uid = pod.uid();
  out.terminating = pod.terminating();
  out.keeps_completed = pod.annotation(containers::kKeepCompleted) == "true";
  if (const PodSpec* spec = root->spec()) {
    if (spec->restart_policy()) out.restart_policy = spec->restart_policy()->str();
    out.grace_seconds = spec->termination_grace_period_seconds().value_or(30);
    out.deadline_seconds = spec->active_deadline_seconds().value_or(0);
    add_containers(spec->init_containers(), true, &out);
    add_containers(spec->containers(), false, &out);
    add_ephemeral(*spec, &out);
    for (DesiredContainer& c : out.containers) c.resources = with_pod_level(pod, c.resources);
  }
  read_requests(pod, &out);
  if (auto grace = pod.meta().deletion_grace_period_seconds()) out.grace_seconds = *grace;
  if (const auto* status = root->status()) {
    std::string phase = string_of(status->phase());
    out.finished = phase == "Succeeded" || phase == "Failed";
    out.started_at = status->start_time().value_or(0) * kSecond;
  }
  return out;
}

std::vector<const Container*> containers_of(const Object& pod) {
  std::vector<const Container*> out;
  const PodSpec* spec = pod.as<core::v1::Pod>()->spec();
  if (!spec) return out;
  for (const auto* list : {spec->init_containers(), spec->containers()}) {
    if (list) out.insert(out.end(), list->begin(), list->end());
  }
  if (!spec->ephemeral_containers()) return out;
  for (const EphemeralContainer* c : *spec->ephemeral_containers()) out.push_back(as_container(c));
  return out;
}

const Container* container_of(const Object& pod, std::string_view name) {
  for (const Container* c : containers_of(pod)) {
    if (text_of(c->name()) == name) return c;
  }
  return nullptr;
}

std::string target_of(const Object& pod, std::string_view name) {
  const PodSpec* spec = pod.as<core::v1::Pod>()->spec();
  if (!spec || !spec->ephemeral_containers()) return "";
  for (const EphemeralContainer* c : *spec->ephemeral_containers()) {
    if (text_of(c->name()) == name) return string_of(c->target_container_name());
  }
  return "";
}

std::optional<Eviction> os_mismatch(const Object& pod, const std::string& os) {
  auto rejection = [&](const char* reason, const std::string& field, const std::string& wanted) {
    return Eviction{.message = field + " requires " + wanted + ", but the node runs " + os,
                    .reason = reason};
  };
  const PodSpec* spec = pod.as<core::v1::Pod>()->spec();
  if (spec && spec->os() && text_of(spec->os()->name()) != os)
    return rejection("PodOSNotSupported", "spec.os", string_of(spec->os()->name()));
  if (!spec || !spec->node_selector()) return std::nullopt;
  for (const auto* e : *spec->node_selector()) {
    if (text_of(e->key()) == pods::kOsLabel && text_of(e->value()) != os)
      return rejection("NodeAffinity", "spec.nodeSelector", string_of(e->value()));
  }
  return std::nullopt;
}

bool is_critical(const Object& pod) {
  constexpr int32_t kCriticalPriority = 2'000'000'000;
  const PodSpec* spec = pod.as<core::v1::Pod>()->spec();
  return spec && spec->priority().value_or(0) >= kCriticalPriority;
}

std::vector<std::string> not_acted_on(const Object& pod) {
  std::vector<std::string> out;
  const PodSpec* spec = pod.as<core::v1::Pod>()->spec();
  if (!spec) return out;
  for (const Container* c : containers_of(pod)) look_at(*c, &out);
  if (spec->scheduling_group()) out.push_back("schedulingGroup");
  look_at(spec->security_context(), "", &out);
  return out;
}

}  // namespace kubus::kubelet
