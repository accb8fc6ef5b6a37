#include "services/history/graph/graph.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/value.hpp>
#include <set>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/scalars.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/graph/parts.h"
#include "services/history/inquiry/last_output.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/outline/answers.h"

namespace kubus::graph {
namespace {

namespace json = boost::json;

constexpr size_t kMaxJobsWithPods = 4;  // each needs a list of its own

// Reports pruned values as forbidden ones, so they are unknown and the rest of the graph is drawn.
class UnprunedSource : public inquiry::Source {
 public:
  UnprunedSource(inquiry::Source& source, const schema::KindInfo& needed)
      : source_(source), needed_(needed) {}

  Result<kit::Answer> call(wire::RequestT request) override {
    const wire::OperationT& op = *request.operations.front();
    bool reads = op.verb == wire::Verb::Get || op.verb == wire::Verb::List;
    std::string resource = op.resource;
    auto answer = source_.call(std::move(request));
    if (answer || answer.error().code != Code::kExpired || !reads || resource == needed_.resource)
      return answer;
    pruned_.insert(resource);
    return Error(Code::kForbidden, answer.error().message);
  }
  const schema::Registry& kinds() const override { return source_.kinds(); }
  int64_t now_ns() override { return source_.now_ns(); }

  bool is_pruned(const std::string& resource) const { return pruned_.contains(resource); }

 private:
  inquiry::Source& source_;
  const schema::KindInfo& needed_;
  std::set<std::string> pruned_;
};

// Adds the Pods with the labels of `workload` that one of `owners` controls.
void add_members(diagnosis::View& view, const Object& workload,
                 const std::set<std::string_view>& owners, Family* family) {
  auto labels = selectors::LabelSelector::parse(diagnosis::selector_of(workload));
  auto pods = view.list(schema::builtin_kind("", "Pod"), workload.ns(),
                        labels ? *labels : selectors::LabelSelector());
  if (!pods) family->pods_known = false;
  if (!pods) return;
  bool numbered = workload.kind().builtin_name() == "StatefulSet";
  family->pods.reserve(family->pods.size() + pods->size());
  for (const Object& pod : *pods) {
    std::string_view owner = diagnosis::controller_uid(pod);
    if (!owners.contains(owner)) continue;
    // The oldest are first, so the order doesn't jump as Pods are added. The list is sorted by
    // name, which with the length gives the order of a StatefulSet's numbers.
    int64_t order =
        numbered ? static_cast<int64_t>(pod.name().size()) : diagnosis::creation_of(pod);
    family->pods.push_back({pod, pod_standing(pod, view.moment()), owner, order});
  }
}

Family family_of(diagnosis::SourceView& view, const Object& workload) {
  Family out{workload, explanation::json_of(workload), {}, {}};
  std::string_view kind = workload.kind().builtin_name();
  if (diagnosis::is_custom(workload.kind())) {
    out.pods_known = false;
  } else if (kind == "Pod") {
    out.pods.push_back({workload, pod_standing(workload, view.moment()), ""});
  } else if (kind == "CronJob") {
    out.sets = view.dependents(workload, schema::builtin_kind("batch", "Job"));
    std::ranges::sort(out.sets, std::greater(), [](const Object& job) {
      return std::pair(diagnosis::creation_of(job), job.name());
    });
    for (size_t i = 0; i < std::min(out.sets.size(), kMaxJobsWithPods); ++i)
      add_members(view, out.sets[i], {out.sets[i].uid()}, &out);
  } else {
    if (kind == "Deployment")
      out.sets = view.dependents(workload, schema::builtin_kind("apps", "ReplicaSet"));
    std::ranges::stable_sort(out.sets, std::greater(), rollout_number);
    std::set<std::string_view> owners{workload.uid()};
    for (const Object& set : out.sets) owners.insert(set.uid());
    add_members(view, workload, owners, &out);
  }
  // Pods are found through their sets.
  const char* set_kind = kind == "CronJob" ? "Job" : kind == "Deployment" ? "ReplicaSet" : "";
  for (const schema::KindInfo* denied : view.denied()) {
    if (denied->kind == set_kind) out.pods_known = false;
  }
  std::ranges::stable_sort(
      out.pods, {}, [](const Member& one) { return std::pair(one.standing.health, one.order); });
  return out;
}

json::array containers_of(const json::object& pod) {
  json::array out;
  for (bool init : {true, false}) {
    const json::array& statuses =
        array_in(object_in(pod, "status"), init ? "initContainerStatuses" : "containerStatuses");
    for (const json::value& spec :
         array_in(object_in(pod, "spec"), init ? "initContainers" : "containers")) {
      const json::value* status = nullptr;
      for (const json::value& one : statuses) {
        if (text_in(one, "name") == text_in(spec, "name")) status = &one;
      }
      const json::object &state = object_in(status, "state"), &needs = object_in(spec, "resources");
      out.push_back(json::object{{"name", text_in(spec, "name")},
                                 {"image", text_in(spec, "image")},
                                 {"init", init},
                                 {"state", state.empty() ? "waiting" : state.begin()->key()},
                                 {"restarts", number_in(status, "restartCount")},
                                 {"requests", object_in(needs, "requests")},
                                 {"limits", object_in(needs, "limits")}});
    }
  }
  return out;
}

json::object pod_list_of(const Family& family, const Query& query) {
  json::object out{{"total", family.pods.size()}};
  for (Health health : {Health::kProblem, Health::kProgressing, Health::kHealthy, Health::kStopped})
    out[name_of(health)] = std::ranges::count(
        family.pods, health, [](const Member& one) { return one.standing.health; });
  json::array items;
  for (size_t i = query.offset; i < family.pods.size() && items.size() < query.limit; ++i) {
    const Object& pod = family.pods[i].pod;
    const Standing& standing = family.pods[i].standing;
    items.push_back(json::object{{"name", pod.name()},
                                 {"uid", pod.uid()},
                                 {"health", name_of(standing.health)},
                                 {"state", standing.state},
                                 {"node", pod.field("spec.nodeName").value_or("")},
                                 {"created", codec::format_time(diagnosis::creation_of(pod))},
                                 {"containers", containers_of(explanation::json_of(pod))}});
  }
  out["items"] = std::move(items);
  return out;
}

json::array outputs_of(explanation::Reader& reader, const Family& family) {
  const Object& workload = family.workload;
  std::string_view kind = workload.kind().builtin_name();
  // A part of a workload shares its record, and has only the runs of its own Pods.
  bool part = !diagnosis::controller_uid(workload).empty();
  Revision at = reader.options().at;
  auto all = (part || kind == "CronJob") && !family.pods.empty()
                 ? inquiry::last_outputs_like(reader, family.pods.front().pod, at)
                 : inquiry::last_outputs(reader, workload.key(), at);
  json::array out;
  if (!all && all.error().code == Code::kForbidden)
    reader.deny_beside(fmt::format("get pods/log in {}", workload.ns()));
  if (!all) reader.fail(all.error());
  if (!all) return out;
  for (const inquiry::LastOutput& run : *all) {
    bool own = std::ranges::any_of(family.pods,
                                   [&](const Member& one) { return one.pod.uid() == run.pod_uid; });
    if (!own && (part || run.finished_at < diagnosis::creation_of(workload))) continue;
    std::string text = run.text.ends_with('\n') ? run.text : run.text + '\n';
    out.push_back(json::object{{"pod", run.pod},
                               {"container", run.container},
                               {"exitCode", run.exit_code},
                               {"reason", run.reason},
                               {"finished", codec::format_time(run.finished_at)},
                               {"text", PrintableLines().add(text)}});
  }
  return out;
}

void add_workload(const Context& context, const Object& workload, const Query& query, Graph* out) {
  Family family = family_of(context.view, workload);
  out->json["created"] = codec::format_time(diagnosis::creation_of(workload));
  if (Object whole = diagnosis::workload_of(context.view, workload); whole.key() != workload.key())
    out->json["partOf"] = outline::shown(whole.key());
  if (family.pods_known) out->json["pods"] = pod_list_of(family, query);
  if (std::string selector = diagnosis::selector_of(workload); !selector.empty())
    out->json["selector"] = selector;
  add_past(context, family, add_boxes(context, family, &out->json), out);
  if (!diagnosis::is_custom(workload.kind()))
    out->json["outputs"] = outputs_of(context.reader, family);
}

}  // namespace

bool has_graph(const schema::KindInfo& kind) {
  return diagnosis::is_workload(kind) || diagnosis::is_custom(kind);
}

Result<Graph> graph_of(inquiry::Source& source, const Query& query) {
  const ObjectKey& key = query.workload;
  UnprunedSource unpruned(source, *key.kind);
  explanation::Reader reader(unpruned, {.at = query.at.revision, .time_ns = query.at.time_ns});
  diagnosis::SourceView view(reader, query.at.revision,
                             {reader.now_ns() / explanation::kSecond, true, std::nullopt});
  auto found =
      inquiry::read_objects(reader, {key.kind, key.ns, {key.name}}, "", "", query.at.revision);
  if (!found && found.error().code != Code::kNotFound) return found.error();
  Graph out;
  out.json = {{"subject", outline::shown(key)},
              {"boxes", json::array()},
              {"edges", json::array()},
              {"outputs", json::array()}};
  if (found) {
    add_workload({reader, view}, found->front(), query, &out);
  } else {
    out.json["absent"] = absence_of(reader, key);
  }
  if (!view.status()) return view.status().error();
  if (!reader.status()) return reader.status().error();
  json::array hidden, pruned;
  for (const schema::KindInfo* kind : view.denied())
    (unpruned.is_pruned(kind->resource) ? pruned : hidden).emplace_back(kind->resource);
  for (const std::string& right : reader.take_missing_rights()) {
    if (right.starts_with("get pods/log"))
      (unpruned.is_pruned("lastoutputs") ? pruned : hidden).emplace_back("pods/log");
  }
  out.json["hidden"] = std::move(hidden);
  out.json["pruned"] = std::move(pruned);
  return out;
}

}  // namespace kubus::graph
