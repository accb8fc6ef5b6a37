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
    family->pods.push_back({pod, pod_summary(pod, view.moment()), owner, order});
  }
}

void add_pods_of_node(const Context& context, Family* family) {
  auto pods = inquiry::read_objects(context.reader, {&schema::builtin_kind("", "Pod"), "", {}}, "",
                                    fmt::format("spec.nodeName={}", family->workload.name()),
                                    context.reader.options().at);
  family->pods_known = pods.ok();
  if (!pods) return context.reader.fail(pods.error());
  for (const Object& pod : *pods)
    family->pods.push_back({pod, pod_summary(pod, context.view.moment()), ""});
}

Family family_of(const Context& context, const Object& workload) {
  diagnosis::SourceView& view = context.view;
  Family out{workload, explanation::json_of(workload), {}, {}};
  std::string_view kind = workload.kind().builtin_name();
  if (diagnosis::is_custom(workload.kind())) {
    out.pods_known = false;
  } else if (kind == "Node") {
    add_pods_of_node(context, &out);
  } else if (kind == "Pod") {
    out.pods.push_back({workload, pod_summary(workload, view.moment()), ""});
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
      out.pods, {}, [](const Member& one) { return std::pair(one.summary.health, one.order); });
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
    if (run.is_sample()) continue;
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
  Family family = family_of(context, workload);
  out->json["created"] = codec::format_time(diagnosis::creation_of(workload));
  if (Object whole = diagnosis::workload_of(context.view, workload); whole.key() != workload.key())
    out->json["partOf"] = outline::shown(whole.key());
  if (family.pods_known) out->json["pods"] = pod_list_of(family, query);
  if (std::string selector = diagnosis::selector_of(workload); !selector.empty())
    out->json["selector"] = selector;
  add_past(context, family, add_boxes(context, family, &out->json), out);
  if (diagnosis::is_workload(workload.kind()))
    out->json["outputs"] = outputs_of(context.reader, family);
}

}  // namespace

bool has_graph(const schema::KindInfo& kind) {
  return diagnosis::is_workload(kind) || diagnosis::is_custom(kind) ||
         kind.builtin_name() == "Node";
}

Result<Graph> graph_of(inquiry::Source& source, const Query& query) {
  if (Status s = check_sort(query.sort); !s) return s.error();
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
  if (found && key.kind->builtin_name() == "Node" && !out.json.contains("pods"))
    (unpruned.is_pruned("pods") ? pruned : hidden).emplace_back("pods");
  for (const std::string& right : reader.take_missing_rights()) {
    if (right.starts_with("get pods/log"))
      (unpruned.is_pruned("lastoutputs") ? pruned : hidden).emplace_back("pods/log");
  }
  out.json["hidden"] = std::move(hidden);
  out.json["pruned"] = std::move(pruned);
  return out;
}

}  // namespace kubus::graph
