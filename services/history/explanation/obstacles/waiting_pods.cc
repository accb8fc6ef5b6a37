// Pods that wait for something that their spec names: a scheduler, a gate, a registry, an init
// container.
#include "services/history/diagnosis/checks.h"
#include "services/history/explanation/cause/proofs.h"
#include "services/history/explanation/obstacles/stuck.h"

namespace kubus::explanation {
namespace {

namespace json = boost::json;

// The part of a Pod's spec that it waits for.
struct Awaited {
  std::string name;       // "the scheduler fast"
  std::string_view path;  // a part of the paths of its fields
  std::function<json::value(const json::object& spec)> read;
  bool from_creation = true;  // a workload's creation can be the cause
};

// Blames the change that put it into the template. If a Pod has got past it since, the fault is
// with what the Pods wait for.
Repair blame_awaited(Reader& reader, const Object& workload, const Object& pod,
                     const Awaited& awaited, Explanation* out) {
  json::value value = awaited.read(pod_spec_in(pod));
  Check check{"", "", {}, [&](const Scene& scene) {
                return awaited.read(pod_spec_in(scene.get(workload.key()))) != value;
              }};
  Repetition result =
      repeat(reader, check, touching(changes_of(reader, workload.key()), {awaited.path}));
  out->checked.push_back(fmt::format("since when the Pods have {}", awaited.name));
  if (!result.breach || (result.breach->type == Change::Type::kCreated && !awaited.from_creation) ||
      may_have_worked(reader, workload.key(), *result.breach, Progress::kOnePod)) {
    if (out->evidence.empty())
      out->evidence =
          fmt::format("The Pods wait for {}. No recorded change explains that.", awaited.name);
    return {};
  }
  Repair repair = convict(
      *result.breach, Certainty::kInferred,
      fmt::format(
          "The Pods wait for {}, which this change set. No Pod with it has been counted as ready.",
          awaited.name),
      out);
  return result.heals && result.breach->type == Change::Type::kChanged ? repair : Repair();
}

json::value item_with(const json::object& holder, const char* list, const char* key,
                      std::string_view name) {
  for (const json::value& item : array_in(holder, list)) {
    if (text_in(item, key) == name) return item;
  }
  return nullptr;
}

std::string image_of_container(const json::object& spec, std::string_view name) {
  json::value found = item_with(spec, "containers", "name", name);
  return string_in(found.is_null() ? item_with(spec, "initContainers", "name", name) : found,
                   "image");
}

std::string registry_of_image(const std::string& image) {
  std::string host = diagnosis::between(image, "", "/");
  return host.find_first_of(".:") != std::string::npos || host == "localhost" ? host : "docker.io";
}

std::optional<Repair> blame_download(Reader& reader, const Case& problem, Explanation* out) {
  const diagnosis::Finding& finding = problem.finding;
  std::string container;
  std::map<std::string, bool> pulling;  // by container
  for (const Object& event : events_matching(
           reader, finding.subject.ns, fmt::format("involvedObject.uid={}", finding.pod.uid()))) {
    pulling[diagnosis::between(event.field("involvedObject.fieldPath").value_or(""), "{", "}")] =
        event.field("reason") == "Pulling";
  }
  for (const auto& [name, pulls] : pulling) {
    if (pulls) container = name;
  }
  if (container.empty()) return {};
  std::string image = image_of_container(pod_spec_in(finding.pod), container);
  out->message = fmt::format("the download of the image {} has neither ended nor failed", image);
  auto registry = [&](const json::object& spec) {
    return json::value(registry_of_image(image_of_container(spec, container)));
  };
  Repair repair =
      blame_awaited(reader, problem.workload, finding.pod,
                    {"the registry " + registry_of_image(image), ".image", registry, false}, out);
  repair.by_hand = "wait if the image is large; else check the registry and the node's route to it";
  return repair;
}

std::optional<Repair> blame_readiness_gate(Reader& reader, const Case& problem, Explanation* out) {
  json::object spec = pod_spec_in(problem.finding.pod),
               status = section_of(problem.finding.pod, "status");
  auto is_true = [&](std::string_view type) {
    return text_in(item_with(status, "conditions", "type", type), "status") == "True";
  };
  for (const json::value& gate : array_in(spec, "readinessGates")) {
    std::string type = string_in(gate, "conditionType");
    if (is_true(type) || !is_true("ContainersReady")) continue;
    auto read = [&](const json::object& one) {
      return item_with(one, "readinessGates", "conditionType", type);
    };
    Repair repair = blame_awaited(reader, problem.workload, problem.finding.pod,
                                  {"the readiness gate " + type, "readinessGates", read}, out);
    repair.by_hand = "check the controller that sets this condition, or remove the gate";
    return repair;
  }
  return {};
}

// An ordered StatefulSet replaces the broken Pods of a failed update, but waits for a running Pod
// of its established version.
void note_outdated_pod(const Case& problem, Explanation* out) {
  const Object& pod = problem.finding.pod;
  json::object status = section_of(problem.workload, "status"),
               spec = section_of(problem.workload, "spec");
  auto version = pod.label("controller-revision-hash");
  if (version == text_in(status, "currentRevision") &&
      version != text_in(status, "updateRevision") &&
      problem.finding.reason == diagnosis::Reason::kProbeFailing &&
      text_in(spec, "podManagementPolicy") != "Parallel" &&
      text_in(object_in(spec, "updateStrategy"), "type") != "OnDelete")
    out->notes.insert(
        out->notes.begin(),
        fmt::format("The rollout waits for pod/{}, which has the older template.", pod.name()));
}

}  // namespace

std::optional<Repair> describe_gates(Reader& reader, const Object& workload, Explanation* out) {
  if (array_in(pod_spec_in(workload), "schedulingGates").empty()) return {};
  bool single = workload.kind().builtin_resource() == "pods";
  for (const Object& pod : single ? std::vector{workload} : some_pods_of(reader, workload, {})) {
    json::array gates = array_in(pod_spec_in(pod), "schedulingGates");
    if (gates.empty() || pod.terminating()) continue;
    std::string name = string_in(gates[0], "name");
    if (out->state == Explanation::State::kHealthy)
      out->summary = "A scheduling gate holds Pods back";
    auto read = [&](const json::object& spec) {
      return item_with(spec, "schedulingGates", "name", name);
    };
    Object whole = reader.get(whole_of(reader, pod));
    Repair repair = blame_awaited(reader, whole ? whole : workload, pod,
                                  {"the scheduling gate " + name, "schedulingGates", read}, out);
    repair.by_hand = "check the controller that removes this gate, or remove it";
    return repair;
  }
  return {};
}

std::optional<Repair> find_waiting_cause(Reader& reader, const Case& problem, Explanation* out) {
  using enum diagnosis::Reason;
  const diagnosis::Finding& finding = problem.finding;
  if (finding.reason == kRolloutStuck) return describe_gates(reader, problem.workload, out);
  if (!finding.pod) return {};
  if (finding.message == diagnosis::kBeingCreated) return blame_download(reader, problem, out);
  if (finding.reason == kCannotStart) return blame_readiness_gate(reader, problem, out);
  if (finding.reason == kUnschedulable &&
      finding.report.has_only(diagnosis::Topic::kUninitializedNode)) {
    out->local_fault = "a missing or failing cloud controller";
    out->evidence = "The nodes keep this taint until it has initialized them.";
    return Repair();
  }
  if (finding.reason != kUnschedulable || !finding.report.has(diagnosis::Topic::kNotPlaced))
    return {};
  std::string name = string_in(pod_spec_in(finding.pod), "schedulerName");
  auto read = [](const json::object& spec) { return value_in(spec, "schedulerName"); };
  Repair repair;
  if (name == "default-scheduler") {
    out->evidence = "The cluster's scheduler has neither placed nor refused the Pod.";
    repair.by_hand = "run `kubus doctor` on a machine of the control plane";
    return repair;
  }
  repair = blame_awaited(reader, problem.workload, finding.pod,
                         {"the scheduler " + name, "schedulerName", read}, out);
  repair.by_hand = "start that scheduler, or remove schedulerName";
  return repair;
}

void refine_waiting_cause(Reader& reader, const Case& problem, Explanation* out, Repair* repair) {
  const diagnosis::Finding& finding = problem.finding;
  if (finding.pod && problem.workload.kind().builtin_resource() == "statefulsets")
    note_outdated_pod(problem, out);
  if (finding.reason != diagnosis::Reason::kInitWaiting || out->cause || repair->root) return;
  auto program = [&](const json::object& spec) {
    json::value one = item_with(spec, "initContainers", "name", finding.container);
    return json::array{value_in(one, "name"), value_in(one, "command"), value_in(one, "args")};
  };
  std::optional<Suspect> guessed = std::move(repair->guessed);
  *repair = blame_awaited(
      reader, problem.workload, finding.pod,
      {"the init container " + finding.container, "initContainers", program, false}, out);
  repair->guessed = std::move(guessed);
  repair->by_hand = fmt::format("see what it waits for: `kubus logs {} -c {}`",
                                name_in(finding.pod.key(), ""), finding.container);
}

}  // namespace kubus::explanation
