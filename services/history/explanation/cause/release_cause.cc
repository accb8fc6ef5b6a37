#include "services/history/explanation/cause/release_cause.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/history/explanation/onset/timing.h"
#include "services/history/explanation/record/clues.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/inquiry/people.h"
#include "services/history/releases/listing.h"
#include "services/history/undo/release_snapshots.h"

namespace kubus::explanation {
namespace {

// What has become of a release, and of the data that its Job has changed.
struct Aftermath {
  enum class Data : uint8_t { kNoSnapshot, kCanReturn, kReturned };
  uint64_t release = 0;
  std::optional<Change> undo = {};
  Data data = Data::kNoSnapshot;
  std::string snapshots = {};  // their names
  Object revert = Object();    // the newest VolumeRevert, if the data has returned
};

std::optional<Change> undo_in_force(Reader& reader, const std::string& ns, uint64_t release) {
  inquiry::Notes notes;
  const auto found = releases::list_releases(reader, {.ns = ns, .revision = release}, &notes);
  const uint64_t undo = found ? found->items.front().undone_at : 0;
  if (undo == 0) return std::nullopt;
  if (reader.options().at && reader.options().at.value() < undo) return std::nullopt;
  const auto events = reader.events({undo});
  if (events.empty()) return std::nullopt;
  return change_of(events.begin()->second);
}

Aftermath aftermath_of(Reader& reader, const std::string& ns, const releases::Command& release) {
  Aftermath out{release.revision(), undo_in_force(reader, ns, release.revision())};
  const std::vector<Object> all = reader.list_if_permitted(snapshots::kind(), ns);
  for (const Object& taken : all) {
    if (!undo::precedes_request(taken, text_of(release.changes.front()->request_id()))) continue;
    const Object snapshot = undo::before_first_try(taken, all);
    auto returns_to_it = [&](const Object& object) {
      const snapshots::Revert revert(object);
      return revert.snapshot == snapshot.name() && revert.phase != snapshots::RevertPhase::kFailed;
    };
    out.data = Aftermath::Data::kCanReturn;
    out.snapshots += fmt::format("{}{}", out.snapshots.empty() ? "" : ", ", snapshot.name());
    if (!out.undo) continue;
    for (const Object& revert : reader.list_if_permitted(snapshots::revert_kind(), ns)) {
      if (!returns_to_it(revert)) continue;
      out.data = Aftermath::Data::kReturned;
      if (!out.revert || out.revert.revision() < revert.revision()) out.revert = revert;
    }
    if (out.data != Aftermath::Data::kReturned) break;
  }
  return out;
}

std::optional<Aftermath> migration_with(Reader& reader, const Change& change) {
  if (change.revision == 0 || change.object.ns.empty()) return std::nullopt;
  const auto release = release_of(reader, change);
  auto of_job = [](const kit::EventView& one) { return one.builtin_resource() == "jobs"; };
  if (!release || (!change.migrates && std::ranges::none_of(release->changes, of_job)))
    return std::nullopt;
  return aftermath_of(reader, change.object.ns, *release);
}

std::string data_advice(const Aftermath& state) {
  if (state.data == Aftermath::Data::kReturned)
    return fmt::format("release {} was undone with its data", state.release);
  return fmt::format("`kubus undo {} --with-data` also returns the data to the snapshot {}.",
                     state.release, state.snapshots);
}

// Helm and kubectl take no snapshot, but the database can have an hourly or a manual one.
std::string advice_without_own_snapshot(Reader& reader, const Explanation& e) {
  const Object backend = e.place && !e.path.empty() ? reader.get(*e.place) : Object();
  std::set<std::string> claims;
  for (const Object& pod : backend ? some_pods_of(reader, backend, {}) : std::vector<Object>()) {
    for (const auto& [mount, claim] : unrecorded_mounts_of(pod)) claims.insert(claim);
  }
  std::string out = "As far as you can see, no snapshot precedes the release.";
  int64_t newest = 0;
  for (const Object& object : reader.list_if_permitted(snapshots::kind(), e.cause->object.ns)) {
    const snapshots::Snapshot one(object);
    if (!claims.contains(one.claim) || object.ns() != backend.ns() || one.time <= newest ||
        one.time > e.cause->time_ns / kSecond || one.phase != snapshots::Phase::kReady ||
        one.reason == snapshots::Reason::kSetAside)
      continue;
    newest = one.time;
    out = fmt::format("`kubus volume revert {} --to {} -n {}` returns them to {}.", one.claim,
                      object.name(), object.ns(),
                      inquiry::short_time(newest * kSecond, reader.now_ns()));
  }
  return "That leaves the data as they are. " + out;
}

// Returns the starts of the last intervals with a bad and with a good request.
auto last_requests_in(const std::vector<requests::Figures>& figures, const requests::Rise& rise) {
  struct {
    int64_t bad = 0, good = 0;
  } last;
  for (const requests::Figures& one : figures) {
    const requests::Tally tally = covered_by(rise, one);
    if (rise.bad_of(tally) > 0) last.bad = one.start;
    if (rise.judged_of(tally) > rise.bad_of(tally)) last.good = one.start;
  }
  return last;
}

// A revert of data stops the database, so requests fail until that has started again. Returns
// whether the suspect's release and its revert explain all bad requests, and then sets the answer.
bool report_returned_data(Reader& reader, Change suspect, const Aftermath& state,
                          Explanation* out) {
  constexpr int64_t kStartSeconds = 60;
  if (state.data != Aftermath::Data::kReturned || out->root || out->fault != Fault::kNone)
    return false;
  const snapshots::Revert revert(state.revert);
  const Object subject = reader.get(out->subject);
  if (!revert.has_ended() || revert.volumes.empty() || !subject || out->where.empty()) return false;
  const Traffic traffic = traffic_of(reader, subject);
  const std::vector<Change> writes = changes_of(reader, state.revert.key());
  const inquiry::Events ending = reader.versions(state.revert.key(), 1, false);
  if (!traffic.rise || writes.empty() || ending.empty()) return false;
  const int64_t end_ns = ending[0]->time();
  const auto last = last_requests_in(traffic.figures, *traffic.rise);
  if (traffic.rise->start > end_ns / kSecond || last.bad > end_ns / kSecond + kStartSeconds ||
      std::ranges::any_of(out->others, [&](const Change& one) { return one.time_ns > end_ns; }))
    return false;

  const Change& start = writes.back();
  std::erase_if(out->others, [&](const Change& one) {
    return one.cleared || one.revision < state.release || one.revision == suspect.revision;
  });
  out->cause = start;
  if (traffic.rise->latest * kSecond <= start.time_ns) {
    out->cause = std::move(suspect);
    out->reversal = start;
  }
  out->certainty = Certainty::kInferred;
  out->guess.reset();
  out->local_fault.clear();
  out->summary = impact_of(*traffic.rise, true);
  out->remaining = fmt::format("Release {} was undone with its data at {}", state.release,
                               inquiry::short_time(start.time_ns, out->now_ns));
  out->evidence = fmt::format(
      "The revert stopped the Pods of pvc/{}. Requests that need them fail until they have "
      "started.",
      revert.volumes.front().claim);
  out->way_back = {0, "", "none yet: the Pods may still be starting, so ask again in a moment"};
  if (last.good <= last.bad) return true;
  out->remaining += ", and the latest requests are answered well";
  out->way_back.advice = "none is needed; the Problem ends if requests stay good";
  out->where = out->error = "";
  out->path = out->output = out->measured = {};
  return true;
}

// A backend that leaks memory looks well between its crashes. `last`: of the bad requests.
void note_crash_on(Reader& reader, const RequestPath& path, int64_t last, Explanation* out) {
  constexpr int64_t kNoticeSeconds = 10;
  for (const Tier& tier : path.tiers) {
    if (tier.sample() == nullptr) continue;
    const boost::json::object status = object_in(json_of(tier.sample()->pod), "status");
    for (const auto& container : array_in(status, "containerStatuses")) {
      const boost::json::object& end = object_in(object_in(container, "lastState"), "terminated");
      const int64_t time = codec::parse_time(text_in(end, "finishedAt")).value_or(0);
      if (time + kNoticeSeconds < path.rise.start || time > last + kNoticeSeconds) continue;
      out->place = tier.workload;
      out->measured.push_back(fmt::format(
          "The last 5xx came when a container of {} ended at {} ({}).",
          name_in(tier.workload, out->subject.ns),
          inquiry::short_time(time * kSecond, reader.now_ns()), text_in(end, "reason")));
      if (out->summary == "No problem")
        out->summary = fmt::format("Its state is sound, but requests failed when {} crashed",
                                   name_in(tier.workload, out->subject.ns));
      return;
    }
  }
}

}  // namespace

std::optional<releases::Command> release_of(Reader& reader, const Change& job) {
  auto command = job.by_cluster ? std::nullopt : command_of(reader, job);
  if (!command) return std::nullopt;
  auto of_workload = [](const kit::EventView& change) { return change.kind()->group == "apps"; };
  bool has_stages = command->tool == releases::Tool::kCompose || keeps_own_record(command->tool);
  return has_stages || std::ranges::any_of(command->changes, of_workload) ? command : std::nullopt;
}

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
        if (rise.earliest > pod.started) return false;                     // it has served already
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
  CallGraph graph(reader, start);
  const RequestPath path = path_of(reader, object, traffic, {.graph = &graph});
  auto change = release_behind_gap(reader, path, traffic);
  if (!change) return note_crash_on(reader, path, last, out);
  std::string commit = change->commit.short_text();
  out->measured.push_back(
      fmt::format("The last 5xx came while a release stopped the old Pods first: {}{}{}.",
                  short_text(*change, out->subject.ns, reader.now_ns()),
                  commit.empty() ? "" : ", commit ", commit));
}

void advise_on_migration(Reader& reader, const Repair& repair, Explanation* out) {
  using enum Aftermath::Data;
  if (!out->cause) {
    for (Change& other : out->others) {
      if (!other.act || other.advice.empty()) continue;
      const auto state = migration_with(reader, other);
      if (state && report_returned_data(reader, other, *state, out)) return;
      if (state && state->data != kNoSnapshot) other.advice = data_advice(*state);
    }
    return;
  }
  // Most answers need no search for the release.
  if (!repair.is_over && !out->cause->migrates &&
      reader.list_if_permitted(snapshots::kind(), out->cause->object.ns).empty())
    return;
  const auto state = migration_with(reader, *out->cause);
  if (!state || report_returned_data(reader, *out->cause, *state, out)) return;
  std::string& advice = out->way_back.advice;
  if (state->undo && repair.is_over) {
    out->reversal = state->undo;
    out->evidence =
        fmt::format("The past failures began with release {}, which is undone.", state->release);
    out->way_back = {0, "", "none is needed; the Problem ends if requests stay good"};
  } else if (out->cause->act && state->data != kNoSnapshot) {
    advice = data_advice(*state);
    return;
  }
  if (out->cause->migrates && state->data == kNoSnapshot && !out->reversal) {
    const std::string data = advice_without_own_snapshot(reader, *out);
    // It follows the command, which is either the undo or the start of the advice.
    advice = out->way_back.undo != 0 ? std::string(trimmed(data + " " + advice))
                                     : fmt::format("{}. {}", trimmed(advice, ". "), data);
  }
  if (state->data != kCanReturn) return;
  // The command comes first, because a long advice is cut.
  if (!advice.empty()) advice.insert(0, out->way_back.undo == 0 ? " Otherwise, " : " ");
  advice.insert(0, data_advice(*state));
}

}  // namespace kubus::explanation
