#include "cli/guards/guarding.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>
#include <ratio>
#include <set>
#include <utility>

#include "bus/kit/requests.h"
#include "cli/guards/baselines.h"
#include "cli/guards/confirming.h"
#include "cli/objects/command_group.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/custom_kind.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/storage/snapshots.h"
#include "services/history/explanation/explanation.h"
#include "services/history/inquiry/events.h"
#include "services/history/inquiry/own_names.h"
#include "services/history/inquiry/people.h"
#include "services/history/kept/gauges.h"
#include "services/history/undo/request.h"
#include "services/history/verdict/judge.h"
#include "services/history/verdict/watched.h"

namespace kubus::cli {
namespace {

namespace json = boost::json;

constexpr int kExitReverted = 3;
constexpr std::chrono::milliseconds kGuardPollTime{200};
constexpr std::chrono::seconds kGuardReportTime{30};
// A Guard that can't be read is given up after its time and this: it retries a refused revert for
// five minutes.
constexpr std::chrono::minutes kGuardOvertime{6};

Result<int64_t> guard_seconds(const Invocation& call, const char* option,
                              std::chrono::seconds least = std::chrono::seconds(1)) {
  if (!call.options.given(option)) return 0;
  auto time = parse_duration(call.options.text(option));
  if (!time || *time < least || *time > std::chrono::seconds(guards::kMaxSeconds)) {
    return Error(Code::kBadRequest,
                 fmt::format("--{} must be a time from {}s to 1h, not \"{}\"", option,
                             least.count(), printable(call.options.text(option))));
  }
  return std::chrono::ceil<std::chrono::seconds>(*time).count();
}

Status check_canaries(const std::vector<ApplyStep>& steps, const std::string& ns) {
  for (const ApplyStep& step : steps) {
    const ObjectKey& key = step.manifest.key;
    if (key.kind->builtin_resource() != "deployments" || step.prunes || !step.before) continue;
    std::string name = explanation::name_in(key, ns);
    if (key.ns != ns)
      return Error(
          Code::kBadRequest,
          fmt::format("--canary holds only Deployments in {}, and not {}\n  nothing was applied",
                      ns, name));
  }
  return {};
}

std::optional<kit::EventView> event_of_entry(Session& session, const json::value& entry) {
  auto revision = static_cast<uint64_t>(number_in(entry, "revision"));
  auto events = inquiry::trace(session, {revision}, {.objects = true});
  return events && !events->empty() ? std::optional(events->front()) : std::nullopt;
}

bool is_problem(const ObjectKey& key) {
  return key.kind != nullptr && key.kind->group == "kubus.io" &&
         key.kind->builtin_resource().ends_with("problems");
}

std::string name_of_entry(Session& session, const json::value& entry, std::string_view ns) {
  if (!text_in(entry, "name").empty()) return inquiry::own_name(printable(text_in(entry, "name")));
  if (number_in(entry, "revision") == 0) return "other objects";
  auto event = event_of_entry(session, entry);
  return event ? inquiry::own_name(*event, ns) : "an object that you may not read";
}

class GuardFollower {
 public:
  GuardFollower(Session& session, const Invocation& call, GuardTimes times, const ObjectKey& key,
                const std::vector<ApplyStep>& steps, const kept::Fetch& fetch)
      : session_(session),
        call_(call),
        times_(times),
        key_(key),
        steps_(steps),
        fetch_(fetch),
        name_(explanation::name_in(key, "default")),
        out_(!call.options.has("output") || call.options.text("output").empty() ? stdout : stderr),
        began_(now()),
        reported_(began_) {}

  Status run(const std::function<std::string()>& tally = {}) {
    if (times_.confirm != 0) {
      auto nearby = nearby_guards();
      if (!nearby) nearby = std::vector<Object>();  // the command may have locked its writer out
      say(ask_for_confirmation(session_, key_, times_.confirm, *nearby, steps_));
    }
    if (times_.watch == 0) return {};
    bus::Instant limit =
        began_ + std::chrono::seconds(std::max(times_.watch, times_.confirm)) + kGuardOvertime;
    do {
      auto guard = session_.get(key_);
      if (guard && guard->field("status.recovery") == guards::kChecking) {
        if (!reverted_) reverted_ = *guard;
        say_once(name_ + ": after its revert, it checks the requests for up to a minute");
        continue;
      }
      if (!guard && reverted_) break;
      if (!guard && guard.error().code == Code::kNotFound)
        return Error(Code::kNotFound, name_ + " was deleted, so nothing guards the changes");
      if (guard && guards::has_ended(guard->field("status.state").value_or("")))
        return end(*guard, tally);
      if (guard && guard->field("status.waitsFor") == "Decision")
        return Error(Code::kConflict,
                     name_ + ": " + printable(guard->field("status.message").value_or("")));
      if (guard) limit = std::max(limit, now() + kGuardOvertime);
      if (guard) report(codec::part_to_value(guard->kind(), guard->bytes(), "status"));
      if (!guard && !session_.interrupted())
        say_once(fmt::format("{} goes on, but can't be read: {}", name_, guard.error().message));
    } while (now() < limit && session_.run_for(kGuardPollTime));
    if (reverted_) return end(reverted_, tally);
    return Error(Code::kTimeout,
                 fmt::format("{0}; {1} goes on in the cluster, and `kubus describe {1}` shows it",
                             session_.interrupted() ? "interrupted" : "no result yet", name_));
  }

 private:
  bus::Instant now() const { return session_.host().ports().clock.now(); }

  void say(const std::string& line) {
    std::fflush(stdout);
    fmt::print(out_, "{}\n", line);
    std::fflush(out_);
  }
  void say_once(const std::string& line) {
    if (said_.insert(line).second) say(line);
  }

  std::string names_in(const json::array& entries) {
    constexpr size_t kMaxNames = 10;
    std::vector<std::string> names;
    for (size_t i = 0; i < std::min(entries.size(), kMaxNames); ++i)
      names.push_back(name_of_entry(session_, entries[i], key_.ns));
    return fmt::format("{}{}", fmt::join(names, ", "),
                       entries.size() > kMaxNames ? " and others" : "");
  }

  void report_start(const json::value& status) {
    if (std::exchange(started_, true)) return;
    const json::array& watched = array_in(status, "watched");
    std::string time = duration_text(std::chrono::seconds(times_.watch));
    say(watched.empty() ? fmt::format("{} finds no workload that the changes affect", name_)
                        : fmt::format("{} watches {} for {}", name_, names_in(watched), time));
    if (const json::array& restarted = array_in(status, "restarted"); !restarted.empty())
      say(fmt::format("  restarted for the new configuration: {}", names_in(restarted)));
    if (const json::array& held = array_in(status, "held"); !held.empty())
      say(fmt::format("  held at the first new Pod: {}", names_in(held)));
    for (const char* field : {"watched", "left"}) {
      for (const json::value& entry : array_in(status, field)) {
        if (text_in(entry, "note").empty()) continue;
        say(fmt::format("  {}: {}", name_of_entry(session_, entry, key_.ns),
                        printable(text_in(entry, "note"))));
      }
    }
  }

  void report(const json::value& status) {
    std::string_view state = text_in(status, "state");
    std::string_view message = text_in(status, "message");
    std::string_view awaited = text_in(status, "waitsFor");
    const bool only_watches = awaited == "Time" || (awaited.empty() && message == guards::kWatches);
    if (state == guards::kWatching) report_start(status);
    if (state != guards::kPending && !only_watches) say_once(name_ + ": " + printable(message));
    if (state != guards::kWatching) return;
    if (std::exchange(holds_, !array_in(status, "held").empty()) && !holds_ && only_watches)
      say("  the rollouts go on");
    if (!text_in(status, "confirmTime").empty()) say_once("  confirmed");
    bus::Duration left = began_ + std::chrono::seconds(times_.watch) - now();
    if (now() - reported_ < kGuardReportTime || left < std::chrono::seconds(2)) return;
    reported_ = now();
    say(fmt::format("  {}{} left", only_watches ? "no verdict yet; " : "",
                    duration_text(std::chrono::round<std::chrono::seconds>(left))));
  }

  // A revert has removed the fault, so this asks about the moment before the Guard's last request.
  void explain(const Object& guard, const json::value& status) {
    auto event = event_of_entry(session_, value_in(status, "problem"));
    auto last = undo::changes_with(session_, guard.revision().value(), undo::UndoScope::kRequest);
    if (!event || !last || event->kind() == nullptr) return;
    ObjectKey about = verdict::key_of_change(*event);
    if (is_problem(about)) {
      json::value whole = inquiry::value_of(*event);
      const json::object& subject = object_in(object_in(whole, "spec"), "subject");
      about.kind =
          kind_of_owner(session_.kinds(), text_in(subject, "apiVersion"), text_in(subject, "kind"));
      about.name = text_in(subject, "name");
    }
    if (about.kind == nullptr) return;
    kept::Gauges gauges(session_, fetch_);
    bool stays = text_in(status, "state") == guards::kFailed;
    auto answer = explanation::explain(session_, about,
                                       {.at = Revision(last->front().revision().value() - 1),
                                        .time_ns = last->front()->time(),
                                        .way_back = stays,
                                        .gauges = &gauges});
    if (answer && !stays) answer->way_back = {};
    if (!answer) return say("no explanation: " + answer.error().message);
    // With few visitors, the Problem of an earlier release can outlast its undo.
    if (answer->reversal &&
        std::cmp_less(answer->reversal->revision, number_in(status, "firstRevision")))
      return;
    if (answer->state != explanation::Explanation::State::kHealthy)
      say("\n" + to_text(*answer, key_.ns));
  }

  // An earlier try may have created the namespace, so its Guard lies in another one.
  Result<std::vector<Object>> nearby_guards() {
    std::set<std::string> namespaces{key_.ns, "default", call_.options.text("namespace")};
    for (const ApplyStep& step : steps_) namespaces.insert(step.manifest.key.ns);
    namespaces.erase("");
    std::vector<Object> out;
    for (const std::string& ns : namespaces) {
      auto all = session_.list_all(guards::kind(), ns, "", "");
      if (!all && all.error().code != Code::kForbidden) return all.error();
      if (all) out.insert(out.end(), all->items.begin(), all->items.end());
    }
    return out;
  }

  // Returns the newest Guard of the same objects, if it still ran when `own` was created, or has
  // failed for a Problem that is still open. May be empty.
  Result<Object> earlier_guard(const Object& own) {
    auto all = nearby_guards();
    if (!all) return all.error();
    auto versions = inquiry::versions_of(session_, key_, {});
    Revision created =
        versions && !versions->empty() ? versions->back().revision() : own.revision();
    Object newest;
    json::value found;
    for (const Object& guard : *all) {
      json::value status = codec::part_to_value(guard.kind(), guard.bytes(), "status");
      int64_t first = number_in(status, "firstRevision");
      if (first <= number_in(found, "firstRevision") || std::cmp_greater(first, created.value()) ||
          text_in(status, "watchUntil").empty())
        continue;
      if (guards_any_of(session_, guard, steps_)) std::tie(newest, found) = std::tie(guard, status);
    }
    if (!newest || !guards::has_ended(text_in(found, "state")) || newest.revision() > created)
      return newest;
    auto problem = text_in(found, "state") == guards::kFailed
                       ? event_of_entry(session_, value_in(found, "problem"))
                       : std::nullopt;
    bool lasts = problem && is_problem(verdict::key_of_change(*problem)) &&
                 session_.get(verdict::key_of_change(*problem));
    return lasts ? newest : Object();
  }

  Status follow_earlier(const Object& guard) {
    say(fmt::format("the command changed nothing, so the verdict of guard/{} counts",
                    guard.name()));
    json::value whole = codec::to_value(guard.kind(), guard.bytes());
    int64_t until =
        codec::parse_time(text_in(object_in(whole, "status"), "watchUntil")).value_or(0);
    ObjectKey key = guard.key();
    return GuardFollower(
               session_, call_,
               {.watch = std::max<int64_t>(1, until - session_.now_ns() / std::nano::den)}, key,
               steps_, fetch_)
        .run();
  }

  Status end(const Object& guard, const std::function<std::string()>& tally) {
    json::value status = codec::part_to_value(guard.kind(), guard.bytes(), "status");
    if (text_in(status, "reason") == "NoChange" && times_.watch != 0) {
      auto earlier = earlier_guard(guard);
      if (!earlier) return earlier.error();
      if (*earlier) return follow_earlier(*earlier);
    }
    if (!value_in(status, "problem").is_null()) explain(reverted_ ? reverted_ : guard, status);
    std::string result = name_ + ": " + printable(text_in(status, "message"));
    std::string_view state = text_in(status, "state");
    if (std::string left = left_by_guard(session_, guard); !left.empty() && state != guards::kKept)
      result += "\nIt left:\n" + left.substr(0, left.size() - 1);
    if (text_in(status, "reason") == "Unproven")
      result += fmt::format("\n  To revert them anyway: kubus undo {}",
                            number_in(status, "firstRevision"));
    if (state == guards::kFailed) return Error(Code::kConflict, result);
    bool plainly_good = text_in(status, "rule") == verdict::kAnswered &&
                        array_in(status, "left").empty() &&
                        std::ranges::none_of(steps_, &ApplyStep::prunes);
    std::string requests = tally && plainly_good ? tally() : "";
    say(requests.empty() ? result : fmt::format("guard: {}; the changes stay", requests));
    if (state == guards::kReverted) call_.exit_code = kExitReverted;
    return {};
  }

  Session& session_;
  const Invocation& call_;
  GuardTimes times_;
  const ObjectKey& key_;
  const std::vector<ApplyStep>& steps_;
  const kept::Fetch& fetch_;
  std::string name_;  // "guard/apply-x7k2p -n shop"
  std::FILE* out_;    // not the stream of the objects that -o prints
  bus::Instant began_, reported_;
  Object reverted_;  // the Guard as its revert has left it, if it went on to check the requests
  bool started_ = false, holds_ = false;
  std::set<std::string> said_;
};

}  // namespace

void add_job_wait_option(Options* options) {
  options->text(
      "job-wait", "TIME",
      "Wait for the change's Jobs up to this time, and then judge without them (default 10m)");
}

Result<std::optional<int64_t>> job_wait_of(const Invocation& call) {
  if (!call.options.given("job-wait")) return std::optional<int64_t>();
  const auto seconds = guard_seconds(call, "job-wait", std::chrono::seconds(0));
  if (!seconds) return seconds.error();
  return std::optional(*seconds);
}

void add_guard_options(Options* options) {
  options->text("guard", "TIME",
                "Watch Pods and requests for this time, and revert the command if it does harm");
  options->flag(
      "canary",
      "With --guard, hold each Deployment at its first new Pod until that has answered well");
  options->text("confirm", "TIME",
                "Revert the command unless `kubus confirm` follows in this time");
  options->flag("no-snapshot", "Take no snapshot of the application's claims before the changes");
  add_job_wait_option(options);
  add_test_options(options);
}

Result<GuardTimes> guard_times_of(const Invocation& call) {
  auto watch = guard_seconds(call, "guard"), confirm = guard_seconds(call, "confirm");
  if (!watch || !confirm) return (watch ? confirm : watch).error();
  bool canary = call.options.flag("canary");
  if (canary && *watch == 0) return Error(Code::kBadRequest, "--canary needs --guard TIME");
  const auto job_wait = job_wait_of(call);
  if (!job_wait) return job_wait.error();
  if (*job_wait && *watch == 0) return Error(Code::kBadRequest, "--job-wait needs --guard TIME");
  auto tests = test_options_of(call);
  if (!tests) return tests.error();
  if (tests->is_demanded() && *watch == 0)
    return Error(Code::kBadRequest, "test requests need --guard TIME");
  return GuardTimes{*watch, *confirm, canary};
}

std::string namespace_for_guard(const Invocation& call, const std::vector<ApplyStep>& steps) {
  std::set<std::string> passing{""};
  std::vector<std::string> candidates;
  for (const ApplyStep& step : steps) {
    const ObjectKey& key = step.manifest.key;
    if (key.kind->builtin_resource() == "namespaces" && (!step.before || step.prunes))
      passing.insert(key.name);
    candidates.push_back(key.ns);
  }
  candidates.push_back(call.options.text("namespace"));
  auto found =
      std::ranges::find_if(candidates, [&](const auto& ns) { return !passing.contains(ns); });
  return found != candidates.end() ? *found : "default";
}

Result<ObjectKey> add_guard(Session& session, const Invocation& call, GuardTimes times,
                            const std::vector<ApplyStep>& steps, wire::RequestT* transaction) {
  constexpr size_t kSuffixLength = 6;
  ObjectKey key{&guards::kind(), namespace_for_guard(call, steps),
                "apply-" + session.host().ports().random.suffix(kSuffixLength)};
  json::object guard;
  make_object(guard, "metadata")["name"] = key.name;
  if (times.has_snapshots) {
    make_object(make_object(guard, "metadata"), "annotations")[snapshots::kBeforeCommand] =
        group_of_command(session);
  }
  if (times.watch != 0) make_object(guard, "spec")["watchSeconds"] = times.watch;
  if (times.confirm != 0) make_object(guard, "spec")["confirmSeconds"] = times.confirm;
  if (times.canary) make_object(guard, "spec")["canary"] = true;
  if (const auto wait = job_wait_of(call); wait && *wait)
    make_object(guard, "spec")["jobWaitSeconds"] = **wait;
  if (Status s = times.canary ? check_canaries(steps, key.ns) : Status(); !s) return s.error();
  // The Guard of a new namespace lies in another one, whose sites the command doesn't concern.
  auto is_beside_guard = [&](const ApplyStep& step) { return step.manifest.key.ns == key.ns; };
  if (times.watch != 0 && !transaction->dry_run && std::ranges::any_of(steps, is_beside_guard)) {
    auto tests = plan_tests(session, call, key.ns, steps);
    if (!tests) return tests.error();
    if (*tests) make_object(guard, "spec")["testRequests"] = test_requests::to_json(**tests);
  }
  auto request = kit::create_request(*key.kind, key.ns, guard,
                                     {.field_manager = "kubus", .return_object = false});
  if (!request) return request.error();
  transaction->operations.push_back(std::move(request->operations[0]));
  return key;
}

Status follow_guard(Session& session, const Invocation& call, GuardTimes times,
                    const ObjectKey& guard, const std::vector<ApplyStep>& steps,
                    const kept::Fetch& fetch, const std::function<std::string()>& tally) {
  return GuardFollower(session, call, times, guard, steps, fetch).run(tally);
}

std::string left_by_guard(Session& session, const Object& guard) {
  json::value status = codec::part_to_value(guard.kind(), guard.bytes(), "status");
  std::string out;
  for (const json::value& entry : array_in(status, "left")) {
    out += fmt::format("  {}: {}\n", name_of_entry(session, entry, guard.ns()),
                       printable(text_in(entry, "note")));
  }
  return out;
}

}  // namespace kubus::cli
