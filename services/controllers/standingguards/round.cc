#include "services/controllers/standingguards/round.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <optional>
#include <set>
#include <utility>

#include "bus/kit/requests.h"
#include "schemas/lib/base/json_fields.h"
#include "services/common/kinds/backups/restores.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/releases/releases.h"
#include "services/controllers/guards/state.h"
#include "services/controllers/guards/writes.h"
#include "services/controllers/rounds.h"
#include "services/controllers/standingguards/coverage.h"
#include "services/controllers/values.h"
#include "services/history/inquiry/lane_pages.h"
#include "services/history/inquiry/object_reads.h"
#include "services/history/inquiry/points.h"
#include "services/history/undo/release_snapshots.h"

namespace kubus::controllers::standingguard {
namespace {

namespace json = boost::json;

// These rounds also notice a writer who has lost a right.
constexpr bus::Duration kIdlePause = std::chrono::seconds(30);
constexpr bus::Duration kBusyPause = std::chrono::milliseconds(500),
                        kBlockedPause = std::chrono::seconds(5);
// A release that has run for longer has become the state to keep.
constexpr int64_t kOldestReleaseNs = guards::kMaxSeconds * std::nano::den;

class StandingRound {
 public:
  StandingRound(const RoundPorts& ports, Object standing, Findings* findings)
      : ports_(ports),
        standing_(std::move(standing)),
        key_(standing_.key()),
        status_(part_of(standing_, "status")),
        writer_(ports.cluster, key_),
        found_(*findings) {}

  Result<bus::Duration> run() {
    const auto range = inquiry::history_range(ports_.cluster);
    if (!range) return range.error();
    // For this read, the store checks the writer's rights.
    if (const auto allowed = inquiry::read_object(writer_, key_); !allowed) {
      if (allowed.error().code != Code::kForbidden) return allowed.error();
      found_ = {.uid = found_.uid, .read_to = range->newest};
      return report(allowed.error().message, kBlockedPause);
    }
    if (Status s = read_events(*range); !s) return s.error();
    if (Status s = guard_complete_releases(); !s) return s.error();
    if (ports_.cluster.now_ns() - found_.missed_ns > kOldestReleaseNs) found_.missed.clear();
    if (!found_.pending.empty()) return report(found_.missed, kBusyPause);
    if (std::ranges::any_of(in_namespace("guards"), is_running)) {
      found_.changed_ns = ports_.cluster.now_ns();
      return report(found_.missed, kIdlePause);
    }
    // Until the Pods of a revert are back, the site isn't in the state that the next release finds.
    constexpr int64_t kSettlingNs = 30 * std::nano::den;
    const int64_t settled = found_.changed_ns + kSettlingNs;
    const int64_t stale = ports_.cluster.now_ns() >= settled ? settled : found_.changed_ns;
    if (Status s =
            found_.baselines.refresh(ports_.cluster, writer_, key_.ns, ports_.send_tests, stale);
        !s)
      return s.error();
    return report(found_.missed, kIdlePause);
  }

 private:
  static bool is_running(const Object& guard) {
    return !guards::has_ended(guard.field("status.state").value_or(""));
  }

  std::vector<Object> in_namespace(const char* resource) const {
    std::vector<Object> out = ports_.all(resource);
    std::erase_if(out, [&](const Object& one) { return one.ns() != key_.ns; });
    return out;
  }

  // ---- reading ----

  // What a restore has brought back is no new release.
  Result<Revision> first_position(const inquiry::HistoryRange& range) const {
    const auto system = inquiry::read_object(ports_.cluster, backups::system_namespace());
    if (!system && system.error().code != Code::kNotFound) return system.error();
    const auto recent = inquiry::revision_of(
        ports_.cluster, {.time_ns = ports_.cluster.now_ns() - kOldestReleaseNs});
    return std::max({Revision(static_cast<uint64_t>(number_in(status_, "position"))), range.oldest,
                     recent ? *recent : Revision(),
                     Revision(system ? backups::restored_revision(*system) : 0)});
  }

  Status read_events(const inquiry::HistoryRange& range) {
    if (!found_.read_to || found_.read_to < range.oldest) {
      const auto first = first_position(range);
      if (!first) return first.error();
      found_.read_to = *first;
    }
    std::vector<uint64_t> revisions;
    Status read = inquiry::each_event(writer_, {"", "", key_.ns, "", ""},
                                      {found_.read_to, range.newest}, [&](const kit::EventView& e) {
                                        if (may_be_released(e))
                                          revisions.push_back(e.revision().value());
                                        return Status();
                                      });
    const auto events = read ? inquiry::events_with_objects(writer_, revisions) : read.error();
    if (!events) return events.error();
    for (const kit::EventView& event : *events) {
      if (auto change = change_of(event)) found_.pending.push_back(*std::move(change));
    }
    found_.read_to = std::max(found_.read_to, range.newest);
    return {};
  }

  // A command with --guard has its own, also for what it changes before its transaction.
  void drop_guarded(Changes* release) const {
    std::set<std::string> commands;
    for (const Object& object : ports_.all("guards")) {
      const guard::Guard other = guard::read_guard(object);
      std::erase_if(*release, [&](const Change& change) {
        if (!other.covers(change.revision)) return false;
        if (!other.release && !change.command.empty()) commands.insert(change.command);
        return true;
      });
    }
    std::erase_if(*release, [&](const Change& one) { return commands.contains(one.command); });
  }

  // With it, the Guard names the snapshots that `compose up` has taken.
  std::optional<std::string> snapshots_mark(const Change& change) {
    if (change.run_by.empty()) return std::nullopt;
    const auto all = inquiry::read_objects(writer_, {&snapshots::kind(), key_.ns, {}}, "", "", {});
    for (const Object& one : all ? *all : std::vector<Object>()) {
      if (undo::precedes_request(one, change.command))
        return std::string(one.annotation(snapshots::kBeforeCommand).value());
    }
    return std::nullopt;
  }

  // ---- writing ----

  Status guard_complete_releases() {
    const std::vector<Object> runs = in_namespace("releases");
    auto is_at_work = [&](const std::string& name) {
      const auto found = std::ranges::find(runs, name, &Object::name);
      return found != runs.end() && releasing::is_at_work(*found);
    };
    const int64_t now = ports_.cluster.now_ns();
    Changes rest = found_.pending;
    for (const Changes& complete : take_complete(&rest, now, is_at_work)) {
      const Changes former = found_.pending;
      std::erase_if(found_.pending, [&](const Change& one) {
        return std::ranges::binary_search(complete, one.revision, {}, &Change::revision);
      });
      found_.changed_ns = now;
      const Status done =
          now - complete.back().time_ns > kOldestReleaseNs ? Status() : guard(complete);
      if (done || done.error().code == Code::kAlreadyExists) continue;
      if (guard::is_passing(done.error()) || guard::is_outdated(done.error())) {
        found_.pending = former;
        return done;
      }
      // Later releases must not wait for this one.
      found_.missed = "a release got no Guard: " + done.error().message;
      found_.missed_ns = now;
    }
    return {};
  }

  Status guard(Changes release) {
    drop_guarded(&release);
    // Otherwise a new leader would guard it, if somebody has deleted its own Guard by then.
    if (release.empty()) return write_status(found_.missed);
    if (guardian_of(release, in_namespace("standingguards")) != key_.name) return {};
    const auto coverage = coverage_of(writer_, release, in_namespace("guards"));
    if (!coverage || !*coverage) return coverage ? Status() : coverage.error();
    json::object spec{{"watchSeconds", number_in(part_of(standing_, "spec"), "watchSeconds")},
                      {"release", (*coverage)->release}};
    make_object(spec, "release")["standingGuard"] = key_.name;
    if (const auto plan = found_.baselines.before(release.front().time_ns))
      spec["testRequests"] = test_requests::to_json(*plan);
    json::object metadata{{"name", fmt::format("release-{}", release.back().revision.value())}};
    if (const auto mark = snapshots_mark(release.back()))
      make_object(metadata, "annotations")[snapshots::kBeforeCommand] = *mark;
    auto request = kit::create_request(
        guards::kind(), key_.ns, json::object{{"metadata", metadata}, {"spec", std::move(spec)}},
        {.field_manager = "kubus-guard", .return_object = false});
    if (!request) return request.error();
    request->operations[0]->cause = std::make_unique<wire::CauseT>();
    request->operations[0]->cause->revisions = (*coverage)->causes;
    for (const Object& earlier : (*coverage)->absorbed) {
      wire::RequestT removal =
          kit::delete_request(earlier.key(), std::nullopt, {.revision = earlier.revision()});
      request->operations.push_back(std::move(removal.operations[0]));
    }
    if (Status s = write_status("", *std::move(request)); !s) return s;
    found_.missed.clear();
    return {};
  }

  // `obstacle` "": it is active.
  Status write_status(const std::string& obstacle, wire::RequestT changes = {}) {
    const Revision position = found_.pending.empty()
                                  ? found_.read_to
                                  : Revision(found_.pending.front().revision.value() - 1);
    json::object next{{"state", obstacle.empty() ? guards::kActive : guards::kBlocked},
                      {"message", obstacle.empty() ? json::value() : json::value(obstacle)},
                      {"position", position.value()}};
    const bool is_own = changes.operations.empty();
    wire::RequestT report = kit::merge_patch_request(
        key_, json::serialize(json::object{{"status", next}}),
        {.subresource = "status", .uid = std::string(standing_.uid()), .return_object = false});
    changes.operations.push_back(std::move(report.operations[0]));
    changes.atomic = true;
    const auto answer = (is_own ? ports_.cluster : writer_).call(std::move(changes));
    if (!answer) return answer.error();
    status_ = std::move(next);
    return {};
  }

  Result<bus::Duration> report(const std::string& obstacle, bus::Duration pause) {
    if (obstacle == text_in(status_, "message")) return pause;
    if (Status s = write_status(obstacle); !s) return s.error();
    return pause;
  }

  const RoundPorts& ports_;
  Object standing_;
  ObjectKey key_;
  json::object status_;
  DelegatedSource writer_;
  Findings& found_;
};

}  // namespace

Result<bus::Duration> run_round(const RoundPorts& ports, const ObjectKey& key, Findings* findings) {
  const auto standing = inquiry::read_object(ports.cluster, key);
  if (!standing) return standing.error();
  if (findings->uid != standing->uid()) *findings = {.uid = std::string(standing->uid())};
  return StandingRound(ports, *standing, findings).run();
}

}  // namespace kubus::controllers::standingguard
