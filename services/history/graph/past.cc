// What a graph takes from the history: rollouts with their authors, changes, and absences.
#include <algorithm>
#include <boost/json/value.hpp>
#include <cstdlib>
#include <map>
#include <set>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/rollouts/progress.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/diagnosis/pod_template.h"
#include "services/history/graph/parts.h"
#include "services/history/inquiry/event_text.h"
#include "services/history/inquiry/own_names.h"
#include "services/history/inquiry/people.h"
#include "services/history/outline/answers.h"
#include "services/history/outline/health.h"

namespace kubus::graph {
namespace {

namespace json = boost::json;
using explanation::Reader;
using Headers = std::map<uint64_t, kit::EventView, std::greater<>>;  // newest first

constexpr size_t kMaxRollouts = 10, kMaxChanges = 10;
// Most versions of a workload only change its status.
constexpr uint32_t kOwnVersions = 500, kOtherVersions = 10, kVersionsAtStart = 50;

void collect(const inquiry::Events& events, Headers* out) {
  for (const kit::EventView& event : events) out->emplace(event.revision().value(), event);
}

json::object moment_json(const kit::EventView& event) {
  return {{"revision", event.revision().value()},
          {"time", inquiry::time_text(event)},
          {"author", inquiry::author_name(event)},
          {"byPerson", inquiry::by_person(event)}};
}

bool sets_template(const kit::EventView& event) {
  return event->type() == wire::EventType::Added ||
         std::ranges::any_of(strings_of(event->changed()), [](const std::string& path) {
           return path.starts_with("spec.template");
         });
}

// The changes of the workload's template, with the result of each; newest first.
using Starts = std::vector<std::pair<kit::EventView, json::object>>;

Starts starts_of(Reader& reader, const Object& workload, const std::vector<Object>& versions,
                 Headers* own) {
  for (const Object& version : versions) {
    // The status changes of a large workload push its rollouts out of the latest versions.
    int64_t created = (diagnosis::creation_of(version) + 1) * explanation::kSecond;
    if (own->empty() || own->rbegin()->second->time() < created - 2 * explanation::kSecond ||
        own->rbegin()->second->type() == wire::EventType::Added)
      continue;
    auto then = inquiry::revision_of(reader, {.time_ns = created});
    if (!then || !*then) continue;
    Revision to = std::min(*then, Revision(own->begin()->first));
    collect(reader.versions(workload.key(), kVersionsAtStart, false, to), own);
  }
  std::set<uint64_t> wanted;
  for (const auto& [revision, event] : *own) {
    if (text_of(event->uid()) == workload.uid() && sets_template(event) &&
        wanted.size() < 2 * kMaxRollouts)
      wanted.insert(revision);
  }
  Starts out;
  for (const auto& [revision, event] : reader.events(wanted)) {
    if (auto object = event.object())
      out.emplace(out.begin(), event, diagnosis::template_in(explanation::json_of(*object)));
  }
  return out;
}

// Returns the Pods that a version of the workload has, and how many of them are ready.
std::pair<size_t, size_t> pods_of(const Family& family, const Object& version) {
  std::pair<size_t, size_t> out;
  std::string_view uid = version.uid();
  bool owns = version.kind().builtin_name() == "ReplicaSet";
  for (const Member& one : family.pods) {
    // The label has the revision's name or, for a DaemonSet, the end of it.
    if (owns ? one.owner != uid
             : !version.name().ends_with(one.pod.label("controller-revision-hash").value_or("/")))
      continue;
    ++out.first;
    out.second += one.summary.health == Health::kHealthy ? 1 : 0;
  }
  return out;
}

json::object version_json(const Family& family, const Object& version, const Starts& starts) {
  json::object pod_template = diagnosis::template_in(explanation::json_of(version));
  json::array images;
  for (const json::value& container : array_in(object_in(pod_template, "spec"), "containers"))
    images.emplace_back(text_in(container, "image"));
  json::object out = outline::shown(version.key());
  out["number"] = rollout_number(version);
  out["images"] = std::move(images);
  out["created"] = codec::format_time(diagnosis::creation_of(version));
  out["current"] = pod_template == diagnosis::template_in(family.value);
  if (family.pods_known) {
    auto [pods, ready] = pods_of(family, version);
    out["pods"] = pods;
    out["ready"] = ready;
  }
  auto start = std::ranges::find(starts, pod_template, &Starts::value_type::second);
  if (start != starts.end()) out["started"] = moment_json(start->first);
  return out;
}

json::object rollout_of(const Context& context, const Family& family, Headers* own) {
  std::vector<Object> versions = family.sets;
  if (family.workload.kind().builtin_name() != "Deployment") {
    auto labels = selectors::LabelSelector::parse(diagnosis::selector_of(family.workload));
    versions = context.view
                   .list(schema::builtin_kind("apps", "ControllerRevision"), family.workload.ns(),
                         labels ? *labels : selectors::LabelSelector())
                   .value_or(diagnosis::View::Objects());
    std::erase_if(versions, [&](const Object& one) {
      return explanation::controller_of(one, context.reader.kinds()) != family.workload.key();
    });
    std::ranges::sort(versions, std::greater(), rollout_number);
  }
  versions.resize(std::min(versions.size(), kMaxRollouts));
  Starts starts = starts_of(context.reader, family.workload, versions, own);
  json::array items;
  for (const Object& version : versions) items.push_back(version_json(family, version, starts));
  outline::Condition r = outline::condition_of(family.workload);
  const rollouts::Progress progress = rollouts::progress_of(family.value);
  return {{"desired", r.desired},
          {"updated", progress.updated},
          {"ready", r.ready},
          {"paused", progress.hold == rollouts::Hold::kPause},
          {"revisions", std::move(items)}};
}

std::vector<Change> changes_in(Reader& reader, const Headers& all) {
  std::vector<Change> out;
  std::set<uint64_t> wanted;
  for (const auto& [revision, event] : all) {
    if (inquiry::author_of(event) == inquiry::Author::kSystem || inquiry::is_routine(event) ||
        inquiry::is_internal(event))
      continue;
    out.push_back({event, {}});
    wanted.insert({revision, event->previous_object()});
    if (out.size() == kMaxChanges) break;
  }
  auto whole = reader.events(wanted);
  for (Change& change : out) {
    if (auto before = whole.find(change.event->previous_object()); before != whole.end())
      change.before = before->second.object().value_or(Object());
    if (auto at = whole.find(change.event.revision().value()); at != whole.end())
      change.event = at->second;
  }
  return out;
}

}  // namespace

int64_t rollout_number(const Object& version) {
  if (version.kind().builtin_name() == "ControllerRevision")
    return number_in(explanation::json_of(version), "revision");
  std::string text(version.annotation("deployment.kubernetes.io/revision").value_or(""));
  return std::strtoll(text.c_str(), nullptr, 10);
}

void add_past(const Context& context, const Family& family, const std::vector<ObjectKey>& around,
              Graph* out) {
  Headers headers;
  collect(context.reader.versions(family.workload.key(), kOwnVersions, false), &headers);
  std::string_view kind = family.workload.kind().builtin_name();
  if (kind == "Deployment" || kind == "StatefulSet" || kind == "DaemonSet")
    out->json["rollout"] = rollout_of(context, family, &headers);
  for (const ObjectKey& key : around)
    collect(context.reader.versions(key, kOtherVersions, false), &headers);
  out->changes = changes_in(context.reader, headers);
}

json::object absence_of(Reader& reader, const ObjectKey& key) {
  json::object out;
  inquiry::Events last = reader.versions(key, 1, false);
  if (!last.empty() && last.front()->type() == wire::EventType::Deleted)
    out["deleted"] = moment_json(last.front());
  if (!reader.options().at) return out;
  bus::LaneId lane{key.kind->group, key.kind->resource, key.ns, key.name, ""};
  inquiry::Events later = reader.events_after(lane, reader.options().at);
  if (!later.empty() && later.front()->type() == wire::EventType::Added)
    out["created"] = moment_json(later.front());
  return out;
}

}  // namespace kubus::graph
