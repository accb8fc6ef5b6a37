#include "services/controllers/job/job_pods.h"

#include <algorithm>
#include <boost/json/array.hpp>
#include <string>

#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/controllers/pod_control.h"
#include "services/controllers/pods.h"
#include "services/controllers/values.h"

namespace kubus::controllers::job {
namespace {

namespace json = boost::json;

constexpr std::string_view kIndex = "batch.kubernetes.io/job-completion-index";
constexpr std::string_view kFailures = "batch.kubernetes.io/job-index-failure-count";
constexpr std::string_view kIgnoredFailures = "batch.kubernetes.io/job-index-ignored-failure-count";
constexpr const char* kIndexVariable = "JOB_COMPLETION_INDEX";
constexpr size_t kMaxHostname = 63;

std::optional<int64_t> number_in(const Object& pod, std::string_view annotation) {
  std::string_view text = pod.annotation(annotation).value_or("");
  auto value = parse_integer<int64_t>(text);
  return value && *value >= 0 ? value : std::nullopt;
}

const core::v1::PodStatus* status_in(const Object& pod) {
  return pod.as<core::v1::Pod>()->status();
}

// Calls `f` with the status of each container, initial ones too.
template <class F>
void for_each_container(const Object& pod, F f) {
  const auto* status = status_in(pod);
  if (!status) return;
  for (const auto* list : {status->init_container_statuses(), status->container_statuses()}) {
    if (!list) continue;
    for (const auto* c : *list) f(*c);
  }
}

// Containers learn their index from a variable, unless they define it themselves.
void add_index_variable(json::object& spec, const std::string& index) {
  for (const char* list : {"initContainers", "containers"}) {
    json::value* containers = spec.if_contains(list);
    if (!containers || !containers->is_array()) continue;
    for (json::value& container : containers->get_array()) {
      json::value& env = container.as_object()["env"];
      if (!env.is_array()) env = json::array();
      json::array& variables = env.get_array();
      bool defined = std::any_of(variables.begin(), variables.end(), [](const json::value& v) {
        return text_in(v.as_object(), "name") == kIndexVariable;
      });
      if (!defined) variables.push_back({{"name", kIndexVariable}, {"value", index}});
    }
  }
}

}  // namespace

bool tracked(const Object& pod) {
  const auto* finalizers = pod.meta().finalizers();
  return finalizers && std::any_of(finalizers->begin(), finalizers->end(),
                                   [](const auto* f) { return text_of(f) == kTracking; });
}

End end_of(const Object& pod, bool await_end) {
  const auto* status = status_in(pod);
  std::string_view phase = status ? text_of(status->phase()) : std::string_view();
  if (phase == "Succeeded") return End::kSucceeded;
  if (phase == "Failed") return End::kFailed;
  if (!pod.terminating()) return End::kNone;
  // Nobody runs it, so its phase doesn't change any more.
  bool abandoned =
      node_of(pod).empty() || pod.meta().deletion_grace_period_seconds().value_or(1) == 0;
  return await_end && !abandoned ? End::kNone : End::kFailed;
}

int64_t end_time(const Object& pod) {
  int64_t last = 0;
  for_each_container(pod, [&](const core::v1::ContainerStatus& c) {
    const auto* terminated = c.state() ? c.state()->terminated() : nullptr;
    if (terminated) last = std::max(last, terminated->finished_at().value_or(0));
  });
  if (last > 0) return last;
  const auto* status = status_in(pod);
  if (status && status->conditions()) {
    for (const auto* c : *status->conditions())
      last = std::max(last, c->last_transition_time().value_or(0));
  }
  return last > 0 ? last : pod.meta().creation_timestamp().value_or(0);
}

int64_t total_restarts(const Object& pod) {
  int64_t sum = 0;
  for_each_container(
      pod, [&](const core::v1::ContainerStatus& c) { sum += c.restart_count().value_or(0); });
  return sum;
}

std::optional<int64_t> index_of(const Object& pod) {
  return number_in(pod, kIndex);
}

IndexFailures failures_before(const Object& pod) {
  return {number_in(pod, kFailures).value_or(0), number_in(pod, kIgnoredFailures).value_or(0)};
}

json::object new_pod(const Object& job, const json::object& value) {
  const json::object& spec = object_in(value, "spec");
  json::object pod = pod_from_template(job, object_in(spec, "template"), "");
  json::object& meta = make_object(pod, "metadata");
  json::array finalizers = array_in(meta, "finalizers");
  finalizers.emplace_back(kTracking);
  meta["finalizers"] = std::move(finalizers);
  // The template has the labels already if the store generated the selector.
  if (flag_in(spec, "manualSelector")) return pod;
  json::object& labels = make_object(meta, "labels");
  for (std::string_view key : {kJobName, std::string_view("job-name")}) labels[key] = job.name();
  for (std::string_view key : {kControllerUid, std::string_view("controller-uid")})
    labels[key] = job.uid();
  return pod;
}

json::object new_pod(const Object& job, const json::object& value, int64_t index,
                     const std::optional<IndexFailures>& failures) {
  json::object pod = new_pod(job, value);
  json::object& meta = make_object(pod, "metadata");
  std::string number = std::to_string(index), suffix = "-" + number;
  make_object(meta, "labels")[kIndex] = number;
  json::object& annotations = make_object(meta, "annotations");
  annotations[kIndex] = number;
  if (failures) annotations[kFailures] = std::to_string(failures->counted);
  if (failures && failures->ignored > 0)
    annotations[kIgnoredFailures] = std::to_string(failures->ignored);
  meta["generateName"] = std::string(job.name()) + suffix + "-";
  json::object& spec = make_object(pod, "spec");
  spec["hostname"] = std::string(job.name()).substr(0, kMaxHostname - suffix.size()) + suffix;
  add_index_variable(spec, number);
  return pod;
}

}  // namespace kubus::controllers::job
