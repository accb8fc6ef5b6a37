#include "cli/compose/describing.h"

#include <fmt/format.h>

#include <boost/json/parse.hpp>

#include "bus/kit/requests.h"
#include "cli/compose/selecting.h"
#include "cli/objects/command_group.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/host/node/containers/container_options.h"

namespace kubus::cli::compose {
namespace {

namespace json = boost::json;

using compose_names::kDescriberLabel;
constexpr int kMaxDescriberSeconds = 1800;

json::object describing_pod(const Place& place, const ImageQuestion& question,
                            const std::string& name) {
  const json::object& workload = question.workload->object;
  // A node of an earlier release tries to start it. The image's own command must not run.
  json::object container{{"name", "image"},
                         {"image", question.image},
                         {"imagePullPolicy", question.pull_policy},
                         {"command", json::array(1, json::value("/kubus-only-pulls"))}};
  json::object& security = make_object(container, "securityContext");
  security = {{"runAsNonRoot", true}, {"allowPrivilegeEscalation", false}};
  make_array(make_object(security, "capabilities"), "drop").emplace_back("ALL");
  json::object spec{{"restartPolicy", "Never"},
                    {"automountServiceAccountToken", false},
                    {"activeDeadlineSeconds", kMaxDescriberSeconds}};
  for (const char* field : {"securityContext", "nodeSelector"})
    spec[field] = kubus::object_in(pod_spec_of(workload), field);
  make_object(spec, "securityContext").erase("sysctls");
  make_array(spec, "containers").emplace_back(std::move(container));
  // The service's node needs the image next.
  json::object term{{"topologyKey", "kubernetes.io/hostname"}};
  make_object(term, "labelSelector")["matchLabels"] = value_at(workload, "/metadata/labels");
  make_array(make_object(make_object(spec, "affinity"), "podAffinity"),
             "preferredDuringSchedulingIgnoredDuringExecution")
      .push_back({{"weight", 100}, {"podAffinityTerm", std::move(term)}});
  json::object metadata{
      {"name", name},
      {"labels", {{kProjectLabel, place.project}, {kServiceLabel, kDescriberLabel}}},
      {"annotations", {{containers::kDescribeImages, "true"}, {containers::kAttended, "true"}}}};
  return {{"apiVersion", "v1"}, {"kind", "Pod"}, {"metadata", metadata}, {"spec", spec}};
}

Result<ObjectKey> create_describer(Session& session, const Place& place,
                                   const ImageQuestion& question) {
  json::object pod =
      describing_pod(place, question,
                     "pull-" + question.container + "-" + session.host().ports().random.suffix(5));
  auto created = call_without_undo(session, apply_request(place, pod));
  if (!created && created.error().code == Code::kForbidden) {
    // A quota can demand requests and limits.
    (*containers_in(make_object(pod, "spec"))[0])["resources"] = kubus::object_in(
        container_named(question.workload->object, question.container), "resources");
    created = call_without_undo(session, apply_request(place, pod));
  }
  if (!created) return Error(Code::kUnavailable, created.error().message);
  return key_in(place, pod);
}

// kTimeout: the Pod has no answer yet. kConflict: it fits on no node.
Result<json::object> description_in(const Object& object) {
  if (!object) return Error(Code::kUnavailable, "the Pod that pulls it was deleted");
  const json::object pod = fields_in(object);
  const json::value waiting = value_at(container_status(pod, "image"), "/state/waiting");
  const std::string_view reason = text_in(waiting, "reason");
  json::error_code code;
  if (json::value answer = json::parse(text_in(waiting, "message"), code);
      reason == containers::kDescribedReason && answer.is_object())
    return answer.get_object();
  if (reason.find("Image") != std::string_view::npos)
    return Error(Code::kNotFound, line_at(waiting, "/message"));
  if (value_at(pod, "/status/conditions/0/reason") == "Unschedulable")
    return Error(Code::kConflict, line_at(pod, "/status/conditions/0/message"));
  if (std::string refusal = line_at(pod, "/status/message"); !refusal.empty())
    return Error(Code::kUnavailable, refusal);
  if (value_at(pod, "/status/phase") != "Pending" || reason.ends_with("Error"))
    return Error(Code::kUnavailable, "upgrade the node " + line_at(pod, "/spec/nodeName"));
  return Error(Code::kTimeout, "no node has pulled it in time");
}

Result<json::object> await_description(Session& session, const ObjectKey& key,
                                       const std::string& image, const Deadline& deadline,
                                       const Deadline& for_nodes) {
  Result<json::object> out = Error(Code::kTimeout, "no node has pulled it in time");
  auto is_answered = [&](const Object& pod) {
    out = description_in(pod);
    return out || out.error().code != Code::kTimeout;
  };
  if (!await_object(session, key, Deadline(session, std::chrono::seconds(2)), is_answered)) {
    fmt::print(stderr, "pulling {}\n", image);
    (void)await_object(session, key, deadline, is_answered);
  }
  // After a boot, a node needs a moment to be ready.
  if (!out && out.error().code == Code::kConflict &&
      await_object(session, key, for_nodes, [](const Object& pod) {
        return !pod || !pod.field("spec.nodeName").value_or("").empty();
      }))
    (void)await_object(session, key, deadline, is_answered);
  (void)call_without_undo(session, kit::delete_request(key, 0, {}));
  return out;
}

}  // namespace

std::vector<Result<json::object>> describe_images(Session& session, const Place& place,
                                                  const std::vector<ImageQuestion>& questions,
                                                  const Deadline& deadline) {
  if (questions.empty()) return {};
  // An interrupted command leaves its Pods, which fail at their deadline.
  auto left = pods_of(session, place, {kDescriberLabel});
  for (const Object& pod : left ? *left : std::vector<Object>()) {
    if (pod.field("status.phase") == "Failed")
      (void)call_without_undo(session, kit::delete_request(pod.key(), 0, {}));
  }
  std::vector<Result<ObjectKey>> pods;
  pods.reserve(questions.size());
  for (const ImageQuestion& question : questions)
    pods.push_back(create_describer(session, place, question));
  const Deadline for_nodes(session, std::chrono::seconds(15));
  std::vector<Result<json::object>> out;
  for (size_t i = 0; i < pods.size(); ++i) {
    // The Pods before it may have used up a quota.
    if (!pods[i] && i > 0) pods[i] = create_describer(session, place, questions[i]);
    out.push_back(
        pods[i] ? await_description(session, *pods[i], questions[i].image, deadline, for_nodes)
                : pods[i].error());
  }
  return out;
}

}  // namespace kubus::cli::compose
