#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "bus/kit/requests.h"
#include "cli/objects/command_group.h"
#include "cli/objects/printer.h"
#include "cli/volumes/commands.h"
#include "cli/volumes/reverting.h"
#include "cli/volumes/snapshotting.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/storage/pools.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/common/kinds/storage/standbys.h"
#include "services/history/inquiry/people.h"
#include "services/history/inquiry/points.h"

namespace kubus::cli {
namespace {

struct SnapshotCommand {
  Session& session;
  const Invocation& call;
  const std::string &ns, &claim;
  const Deadline& deadline;
  std::vector<Object> known;  // the snapshots of the claim, oldest first

  std::string time_of(const snapshots::Snapshot& one) const {
    return short_time(one.time * std::nano::den, session.now_ns());
  }
};

template <Status (*kRun)(const SnapshotCommand&)>
Status with_snapshots(const Invocation& call, const std::string& claim) {
  if (claim.empty() && call.words.size() > 1) return Error(Code::kBadRequest, "name a claim");
  const auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  auto session = open_session(call);
  if (!session) return session.error();
  const std::string& ns = call.options.text("namespace");
  auto known = list_snapshots(**session, ns);
  if (!known) return known.error();
  std::erase_if(*known, [&](const Object& object) {
    const snapshots::Snapshot one(object);
    return !claim.empty() && one.claim != claim && find_claim(one.volumes, claim) == nullptr;
  });
  return kRun({**session, call, ns, claim, Deadline(**session, *timeout), *std::move(known)});
}

// Returns the snapshot with the option's name, or the last one at or before its time.
Result<Object> chosen_snapshot(const SnapshotCommand& c, const std::string& option) {
  const std::string& text = c.call.options.text(option);
  const auto point = parse_point(option, text, c.session.now_ns());
  const int64_t time_ns = point ? point->time_ns : 0;
  if (time_ns > c.session.now_ns())
    return Error(Code::kBadRequest, fmt::format("--{} {} is in the future", option, text));
  const auto lost = with_lost_writes(c.session, c.ns, c.known);
  Object last;
  for (const Object& object : c.known) {
    const snapshots::Snapshot one(object);
    if (one.phase != snapshots::Phase::kReady || !find_claim(one.volumes, c.claim)) continue;
    if (object.name() == text) return object;
    if (lost && lost->contains(std::string(object.name()))) continue;
    // A standby's copy lacks the reason of its original, and outlasts it. So only a name selects
    // it.
    if (object.annotation(standbys::kFilesOf) &&
        object.name().starts_with(snapshots::name_prefix(one.claim) + "copy-"))
      continue;
    if (one.time <= time_ns / std::nano::den) last = object;
  }
  if (last && !lost) return lost.error();
  // The claim had neither these files nor earlier ones at that time.
  if (last && snapshots::Snapshot(last).reason == snapshots::Reason::kSetAside) {
    return Error(
        Code::kConflict,
        fmt::format("pvc/{} was reverted at {} or has failed over, after its last snapshot "
                    "before that time; give a snapshot's name",
                    c.claim, c.time_of(snapshots::Snapshot(last))));
  }
  if (last) return last;
  return Error(Code::kNotFound,
               fmt::format("pvc/{0} has no ready snapshot {1} \"{2}\"; see `kubus volume snapshots "
                           "{0} -n {3}`",
                           c.claim, time_ns != 0 ? "as old as" : "named", printable(text), c.ns));
}

Status create_in_command(const SnapshotCommand& c, const schema::KindInfo& kind,
                         const boost::json::value& body, bool dry_run) {
  auto request = kit::create_request(kind, c.ns, body, {});
  if (!request) return request.error();
  request->dry_run = dry_run;
  if (auto sent = call_in_command(c.session, *std::move(request)); !sent) return sent.error();
  return {};
}

Status run_snapshot(const SnapshotCommand& c) {
  boost::json::object manifest = snapshots::new_snapshot(c.claim, snapshots::Reason::kManual);
  make_object(manifest, "spec")["note"] = c.call.options.text("note");
  const auto taken = take_snapshot(c.session, c.ns, manifest, c.deadline);
  if (!taken) return taken.error();
  const snapshots::Snapshot one(*taken);
  for (const snapshots::Volume& volume : one.volumes)
    fmt::print("localsnapshot/{} has pvc/{} at {}\n", taken->name(), volume.claim, c.time_of(one));
  return {};
}

Status run_snapshots(const SnapshotCommand& c) {
  std::vector<std::vector<std::string>> rows{{"NAME", "TIME", "CLAIMS", "REASON", "NOTE"}};
  for (const Object& object : c.known) {
    const snapshots::Snapshot one(object);
    std::set<std::string> claims{one.claim};
    for (const snapshots::Volume& volume : one.volumes) claims.insert(volume.claim);
    const bool is_ready = one.phase == snapshots::Phase::kReady;
    rows.push_back({std::string(object.name()),
                    is_ready ? c.time_of(one) : std::string(name_of(one.phase)),
                    fmt::format("{}", fmt::join(claims, ",")), std::string(name_of(one.reason)),
                    printable(is_ready ? one.note : one.message)});
  }
  fmt::print("{}", align(rows));
  return {};
}

void warn_of_jobs(const SnapshotCommand& c) {
  const auto jobs = c.session.list_all(schema::builtin_kind("batch", "jobs"), c.ns, "", "");
  if (!jobs) return;
  for (const Object& job : jobs->items) {
    if (!has_finished(job.kind(), codec::to_value(job.kind(), job.bytes())))
      fmt::print("! job/{} goes on, and can change the reverted files.\n", job.name());
  }
}

Status run_revert(const SnapshotCommand& c) {
  if (c.known.empty()) {
    // The store's refusal of a snapshot names the conversion of a plain claim.
    Status s = create_in_command(
        c, snapshots::kind(), snapshots::new_snapshot(c.claim, snapshots::Reason::kManual), true);
    if (!s && s.error().message.find(snapshots::kHasNoSnapshots) != std::string::npos)
      return Error(Code::kNotFound, s.error().message.substr(s.error().message.rfind(": ") + 2));
  }
  const OptionValues& o = c.call.options;
  if (!o.given("to")) {
    const auto latest = latest_revert(c.session, c.ns, c.claim);
    if (!latest) return latest.error();
    fmt::print("without --to, nothing is reverted; this is the claim's latest revert:\n");
    return await_revert(c.session, latest->key(), c.deadline, stdout);
  }
  const auto snapshot = chosen_snapshot(c, "to");
  if (!snapshot) return snapshot.error();
  const UndoStep step = revert_step(c.session, *snapshot, {});
  if (Status s = create_in_command(c, *step.key.kind, step.body, true); !s) return s;
  for (const auto& line : revert_sentences(c.session, *snapshot)) fmt::print("! {}\n", line);
  warn_of_jobs(c);
  std::fflush(stdout);
  if (o.flag("dry-run")) {
    fmt::print("nothing was changed (dry run)\n");
    return {};
  }
  if (Status s = create_in_command(c, *step.key.kind, step.body, false); !s) return s;
  fmt::print("volumerevert/{} created\n", step.key.name);
  if (o.flag("no-wait")) return {};
  return await_revert(c.session, step.key, c.deadline, stdout);
}

Result<Object> snapshot_to_clone(const SnapshotCommand& c) {
  if (c.call.options.given("at")) return chosen_snapshot(c, "at");
  boost::json::object manifest = snapshots::new_snapshot(c.claim, snapshots::Reason::kHourly);
  make_object(manifest, "spec")["note"] = "for a clone";
  constexpr int64_t kUntilControllerHolds = 60;  // seconds
  make_object(manifest, "spec")["heldUntil"] =
      codec::format_time(c.session.now_ns() / std::nano::den + kUntilControllerHolds);
  return take_snapshot(c.session, c.ns, manifest, c.deadline);
}

Status run_clone(const SnapshotCommand& c) {
  const auto source = snapshot_to_clone(c);
  if (!source) return source.error();
  const snapshots::Snapshot one(*source);
  const snapshots::Volume* volume = find_claim(one.volumes, c.claim);
  if (volume == nullptr) return Error(Code::kInternal, "the snapshot lacks pvc/" + c.claim);
  const std::string& name = c.call.words[2];
  const std::string size = fmt::format("{}Ki", (volume->bytes + 1023) / 1024);
  boost::json::object claim{{"metadata", boost::json::object{{"name", name}}},
                            {"spec",
                             {{"accessModes", boost::json::array{"ReadWriteOnce"}},
                              {"resources", {{"requests", {{"storage", size}}}}}}}};
  make_object(make_object(claim, "metadata"), "annotations")[snapshots::kSourceClaim] = c.claim;
  make_object(claim, "spec")["storageClassName"] = storage::kSnapshotClass;
  make_object(claim, "spec")["dataSourceRef"] = boost::json::object{
      {"apiGroup", "kubus.io"}, {"kind", "LocalSnapshot"}, {"name", source->name()}};
  const schema::KindInfo& kind = schema::builtin_kind("", "persistentvolumeclaims");
  if (Status s = create_in_command(c, kind, claim, false); !s) return s;
  fmt::print("pvc/{} gets the files that pvc/{} had at {} (localsnapshot/{})\n", name, c.claim,
             c.time_of(one), source->name());
  return {};
}

void declare_snapshot_options(Options* options) {
  options->text("note", "TEXT", "A note for people");
  options->text("at", "POINT", "The snapshot or time (default: now)");
  options->flag("dry-run", "Only show what would return");
}

}  // namespace

VolumeTopic snapshot_topic() {
  return {
      .commands = {{{"snapshot", "Take a snapshot of a claim", "note",
                     "A claim of the class `snapshots` has snapshots."},
                    "CLAIM",
                    1,
                    1,
                    with_snapshots<run_snapshot>},
                   {{"snapshots", "List the snapshots of claims"},
                    "[CLAIM]",
                    0,
                    1,
                    with_snapshots<run_snapshots>},
                   {{"revert",
                     "Return the files of a claim to a snapshot",
                     "to dry-run no-wait",
                     "A time, such as 14:01:55 or -2h, means the last snapshot up to then. The "
                     "Pods of all claims in the snapshot are replaced. Their present files are set "
                     "aside, so `kubus undo last --with-data` takes the revert back. It continues "
                     "without this command; without --to, the command follows it again.",
                     {{"to", "The snapshot, or a time"}}},
                    "CLAIM --to SNAPSHOT|TIME",
                    1,
                    1,
                    with_snapshots<run_revert>},
                   {{"clone", "Create a claim with the files of another one, or of its snapshot",
                     "at", "A time, such as 14:01:55 or -2h, means the last snapshot up to then."},
                    "CLAIM NEW [--at SNAPSHOT|TIME]",
                    2,
                    2,
                    with_snapshots<run_clone>}},
      .examples = {{"kubus volume snapshot data --note 'before the import'"},
                   {"kubus volume revert data --to -2h --dry-run"},
                   {"kubus volume clone data yesterday --at -24h"}},
      .declare = declare_snapshot_options,
  };
}

}  // namespace kubus::cli
