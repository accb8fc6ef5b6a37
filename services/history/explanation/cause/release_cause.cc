#include "services/history/explanation/cause/release_cause.h"

#include <fmt/format.h>

#include <algorithm>

#include "services/history/explanation/record/changes.h"
#include "services/history/releases/commands.h"

namespace kubus::explanation {
namespace {

// Returns nullopt for a Job that somebody has started by itself.
std::optional<releases::Command> release_of(Reader& reader, const Change& job) {
  constexpr size_t kReach = 100;
  auto window = releases::read_window(reader, job.object.ns, job.revision, kReach, false);
  if (!window) return std::nullopt;
  auto of_workload = [](const kit::EventView& change) { return change.kind()->group == "apps"; };
  for (const releases::Command& command : window->commands) {
    bool has_stages = command.tool == releases::Tool::kCompose || keeps_own_record(command.tool);
    if (command.includes(job.revision) &&
        (has_stages || std::ranges::any_of(command.changes, of_workload)))
      return command;
  }
  return std::nullopt;
}

bool made_all_candidates(const releases::Command& release, const Explanation& answer) {
  return std::ranges::all_of(answer.others, [&](const Change& other) {
    return other.cleared || release.includes(other.revision);
  });
}

void blame_for_failed_job(Reader& reader, const ObjectKey& job, Explanation* out, Repair* repair) {
  std::vector<Change> changes = changes_of(reader, job);
  auto created = std::ranges::find(changes, Change::Type::kCreated, &Change::type);
  if (created == changes.end() || created->by_cluster) return;
  auto release = release_of(reader, *created);
  if (!release || !made_all_candidates(*release, *out)) return;
  // These are the differences from the Job of the release before, if there was one.
  std::erase_if(created->fields, [](const inquiry::FieldChange& field) {
    return !field.before || !field.path.starts_with("spec.template.spec");
  });
  out->cause = *created;
  out->certainty = Certainty::kInferred;
  out->evidence =
      fmt::format("Release {} started this Job, which has never completed.", release->revision());
  out->notes.clear();
  repair->by_hand =
      fmt::format("read `kubus logs {}`, correct the fault, and release again", name_in(job, ""));
}

bool stops_first(const Object& workload) {
  if (!workload) return false;
  boost::json::object spec = object_in(json_of(workload), "spec");
  if (workload.kind().builtin_resource() == "statefulsets") return number_in(spec, "replicas") == 1;
  return text_in(object_in(spec, "strategy"), "type") == "Recreate";
}

}  // namespace

std::optional<Change> release_behind_gap(Reader& reader, const RequestPath& path,
                                         const Traffic& traffic) {
  constexpr int64_t kStartSeconds = 120;  // to stop the old Pod and to pull the new image
  if (!traffic.rise) return std::nullopt;
  const requests::Rise& rise = *traffic.rise;
  // The Services of Compose also lead to Pods that aren't ready, so the errors can have a Pod.
  if (rise.after.last_error != 502 && rise.after.last_error != 503) return std::nullopt;
  int64_t last_bad = 0;
  for (const requests::Figures& one : traffic.figures) {
    for (const auto& [place, tally] : one.rows) {
      if (path.rules.contains(place.rule) && rise.bad_of(tally) > 0) last_bad = one.start;
    }
  }
  auto in_pod = [](const inquiry::FieldChange& field) { return !path_in_pod(field.path).empty(); };
  for (const Tier& tier : path.tiers) {
    if (tier.depth > 0 || !stops_first(reader.get(tier.workload))) continue;
    for (const Change& change : changes_of(reader, tier.workload)) {
      int64_t time = change.time_ns / kSecond;
      auto ends_gap = [&](const SeenPod& pod) {
        if (!pod.present || pod.created < change.revision || pod.started > time + kStartSeconds)
          return false;
        if (pod.ready == 0) return !reader.diagnose(tier.workload, true);  // it is still starting
        return pod.ready >= rise.start && pod.ready + requests::kIntervalSeconds >= last_bad;
      };
      if (std::ranges::none_of(change.fields, in_pod)) continue;
      if (change.type == Change::Type::kChanged && time <= rise.latest &&
          std::ranges::any_of(tier.pods, ends_gap))
        return change;
      break;  // the new Pods are not those of an earlier change
    }
  }
  return std::nullopt;
}

void note_past_gap(Reader& reader, const Object& object, Explanation* out) {
  Traffic traffic = traffic_of(reader, object);
  int64_t start = 0, last = 0;
  for (const requests::Figures& one : traffic.figures) {
    constexpr int64_t kPauseSeconds = 30;  // separates two incidents
    if (one.sum().errors() == 0) continue;
    if (one.start > last + kPauseSeconds) start = one.start;
    last = one.start;
  }
  if (last == 0 || last < reader.now_ns() / kSecond - kLatelySeconds) return;
  traffic.rise = requests::rise_at(traffic.figures, requests::Signal::kErrors, start, {});
  auto change = release_behind_gap(reader, path_of(reader, object, traffic), traffic);
  if (!change) return;
  std::string commit = change->commit.short_text();
  out->measured.push_back(
      fmt::format("The last 5xx came while a release stopped the old Pods first: {}{}{}.",
                  short_text(*change, out->subject.ns, reader.now_ns()),
                  commit.empty() ? "" : ", commit ", commit));
}

void blame_release(Reader& reader, const Case& problem, Explanation* out, Repair* repair) {
  constexpr int64_t kSoon = 120 * kSecond;
  if (repair->root || out->fault != Fault::kNone) return;
  bool may_blame = !out->cause && !reader.lacks_rights();
  if (problem.workload.kind().builtin_resource() == "jobs") {
    if (may_blame) blame_for_failed_job(reader, problem.workload.key(), out, repair);
    return;
  }
  auto job = std::ranges::find_if(
      out->others, [](const Change& other) { return other.act && other.revision != 0; });
  if (job == out->others.end()) return;
  auto release = release_of(reader, *job);
  if (!release) return;
  job->evidence =
      fmt::format("It is part of release {}. No undo reverts what it did.", release->revision());
  if (!may_blame || !made_all_candidates(*release, *out)) return;
  auto blamed = std::ranges::find_if(
      out->others, [](const Change& other) { return !other.cleared && !other.act; });
  if (blamed == out->others.end()) blamed = job;
  if (out->since_ns > blamed->time_ns + kSoon) return;
  out->cause = *blamed;
  out->certainty = Certainty::kInferred;
  out->evidence =
      fmt::format("It began with release {}, which ran {}. No other change is a candidate.",
                  release->revision(), name_in(job->object, out->subject.ns));
  // The earlier code may fail with the migrated data too, so no undo is promised to help.
  repair->by_hand = fmt::format(
      "check what the Job did to the data; `kubus releases {}` shows how to revert the rest",
      release->revision());
  out->others.erase(blamed);
}

}  // namespace kubus::explanation
