#include "services/rehearsal/fork/precedents.h"

#include <boost/json/serialize.hpp>

#include "agents/kubelet/pods/desired.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/images/uses.h"
#include "services/common/kinds/pods/last_output.h"

namespace kubus::rehearsal {
namespace {

namespace json = boost::json;
using diagnosis::Reason;

std::string pull_key(const Object& pod, const core::v1::Container& c) {
  std::string out =
      std::string(pod.ns()) + " " + string_of(c.image()) + " " + string_of(c.image_pull_policy());
  for (const auto* secret : Elements(pod.as<core::v1::Pod>()->spec()->image_pull_secrets()))
    out += " " + string_of(secret->name());
  return out;
}

std::string workload_key(const Object& pod) {
  return std::string(pod.ns()) + " " + pods::last_output_name(pod);
}

bool has_new_pull_secret(const Object& pod, const Present& present) {
  return has_any(pod.as<core::v1::Pod>()->spec()->image_pull_secrets(), [&](const auto* named) {
    Object secret = present.find(
        {&schema::builtin_kind("", "secrets"), std::string(pod.ns()), string_of(named->name())});
    return secret && secret.revision() > present.snapshot().revision();
  });
}

// Mounts are left out, because the volume of the token has a random name.
std::string containers_key(const Object& pod) {
  json::value spec = codec::part_to_value(pod.kind(), pod.bytes(), "spec");
  std::string out = json::serialize(array_in(spec, "imagePullSecrets"));
  for (const char* list : {"initContainers", "containers"}) {
    for (json::value& c : make_array(spec.as_object(), list)) {
      c.as_object().erase("volumeMounts");
      out += json::serialize(c);
    }
  }
  return out;
}

json::object reported_status(const Object& pod) {
  return codec::part_to_value(pod.kind(), pod.bytes(), "status").as_object();
}

// Whether a container or its image is the cause, and not the node or another object.
bool is_own_failure(const diagnosis::PodState& state, const Present& present) {
  if (!state.reason || state.container.empty()) return false;
  // The image may have been pushed since the last try.
  if (const auto* c = kubelet::container_of(state.pod, state.container);
      c != nullptr && has_phrase(state.message, pushed::kNotPushed))
    return !is_pushed(text_of(c->image()), present);
  bool waits = state.reason == Reason::kConfigMissing || state.reason == Reason::kCannotStart;
  return !waits || obstacles_of(state.pod, present).empty();
}

}  // namespace

Precedents::Precedents(const Present& present) : present_(present) {
  std::vector<Object> sound;
  for (const Object& pod : present.snapshot().objects(schema::builtin_kind("", "pods"))) {
    diagnosis::Moment moment{.now = present.snapshot().time_ns() / std::nano::den};
    diagnosis::PodState state = diagnosis::state_of(pod, moment);
    if (is_own_failure(state, present)) add_failure(state);
    if (state.working || (!state.live && !state.reason && !pod.terminating())) sound.push_back(pod);
  }
  if (failing_.empty()) return;
  for (const Object& pod : sound) add_success(pod);
}

void Precedents::add_failure(const diagnosis::PodState& state) {
  const Object& pod = state.pod;
  const auto* c = kubelet::container_of(pod, state.container);
  if (c != nullptr && state.reason == Reason::kImageUnavailable)
    images_[pull_key(pod, *c)] = {"", "ImagePullBackOff", state.message};
  Group& group = groups_[workload_key(pod)][containers_key(pod)];
  group.of_image = state.reason == Reason::kImageUnavailable;
  // A Pod that has failed for good was replaced already.
  failing_.emplace(pod.uid(), state.live ? &group : nullptr);
  if (state.live || group.status.empty())
    group.status = status_at_next_crash(state).value_or(reported_status(pod));
}

void Precedents::add_success(const Object& pod) {
  if (Group* group = group_of(pod)) group->all_fail = false;
  if (images_.empty()) return;
  for (const core::v1::Container* c : kubelet::containers_of(pod)) images_.erase(pull_key(pod, *c));
}

Precedents::Group* Precedents::group_of(const Object& pod) {
  auto workload = groups_.find(workload_key(pod));
  if (workload == groups_.end()) return nullptr;
  auto found = workload->second.find(containers_key(pod));
  return found == workload->second.end() ? nullptr : &found->second;
}

void Precedents::add_image_obstacles(const Object& pod, Obstacles* obstacles) const {
  if (images_.empty() || has_new_pull_secret(pod, present_)) return;
  for (const core::v1::Container* c : kubelet::containers_of(pod)) {
    auto found = images_.find(pull_key(pod, *c));
    if (found == images_.end()) continue;
    obstacles->push_back(found->second);
    obstacles->back().container = string_of(c->name());
  }
}

std::optional<json::object> Precedents::follow(const Object& pod) {
  Group* group = group_of(pod);
  if (group != nullptr && group->of_image && has_new_pull_secret(pod, present_))
    return std::nullopt;
  if (group == nullptr || (!group->all_fail && group->vacancies == 0)) return std::nullopt;
  if (group->vacancies > 0) --group->vacancies;
  failing_.insert_or_assign(std::string(pod.uid()), group);
  return group->status;
}

void Precedents::drop(const Object& pod) {
  auto found = failing_.find(pod.uid());
  if (found == failing_.end()) return;
  if (found->second != nullptr) ++found->second->vacancies;
  failing_.erase(found);
}

std::optional<json::object> status_at_next_crash(const diagnosis::PodState& state) {
  if (state.ends == 0) return std::nullopt;
  json::object status = reported_status(state.pod);
  bool changed = false;
  for (const char* list : {"initContainerStatuses", "containerStatuses"}) {
    for (json::value& c : make_array(status, list)) {
      const json::object& now = object_in(c, "state");
      if (text_in(c, "name") != state.container || now.contains("terminated") ||
          text_in(object_in(now, "waiting"), "reason") == "CrashLoopBackOff")
        continue;
      c.as_object()["state"] =
          json::object{{"waiting", json::object{{"reason", "CrashLoopBackOff"}}}};
      c.as_object()["ready"] = false;
      changed = true;
    }
  }
  for (json::value& condition : make_array(status, "conditions")) {
    std::string_view type = text_in(condition, "type");
    if (type == "Ready" || type == "ContainersReady") condition.as_object()["status"] = "False";
  }
  return changed ? std::optional(std::move(status)) : std::nullopt;
}

}  // namespace kubus::rehearsal
