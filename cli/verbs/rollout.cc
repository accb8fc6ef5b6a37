#include <boost/json/array.hpp>
#include <boost/json/serialize.hpp>
#include <cstdio>
#include <iostream>

#include "agents/machine/session/waiting.h"
#include "bus/kit/feed.h"
#include "bus/kit/requests.h"
#include "cli/command/session.h"
#include "cli/objects/bare_names.h"
#include "cli/objects/changes.h"
#include "cli/objects/rollouts.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/history/explanation/explanation.h"

namespace kubus::cli::verb_rollout {
namespace {

namespace json = boost::json;

void declare(Options* options) {
  add_namespace_options(options);
  options->number("to-revision", "N", "Go back to this revision; 0: the previous one", 0)
      .range(0, INT64_MAX);
  options->number("revision", "N", "Show this revision", 0).range(0, INT64_MAX);
  options->on_by_default("watch,w", "Don't wait until the rollout ends");
  add_timeout_option(options, "0");
}

Status patch(Session& session, const ObjectKey& key, const std::string& text, const char* done) {
  auto answer = session.call(kit::merge_patch_request(key, text, {}));
  if (!answer) return answer.error();
  std::printf("%s %s\n", display_name(*key.kind, key.name).c_str(), done);
  return {};
}

// Only Deployments can be paused.
Status check_pausable(const ObjectKey& key) {
  if (key.kind->builtin_resource() == "deployments") return {};
  return Error(Code::kBadRequest, "the rollout of a " + key.kind->kind + " can't be paused");
}

Status pause(Session& session, const ObjectKey& key, const Invocation&) {
  if (Status ok = check_pausable(key); !ok) return ok;
  return patch(session, key, R"({"spec":{"paused":true}})", "paused");
}

Status resume(Session& session, const ObjectKey& key, const Invocation&) {
  if (Status ok = check_pausable(key); !ok) return ok;
  return patch(session, key, R"({"spec":{"paused":null}})", "resumed");
}

Status restart(Session& session, const ObjectKey& key, const Invocation&) {
  std::string now = codec::format_time(session.host().ports().clock.wall_seconds());
  return patch(
      session, key,
      R"({"spec":{"template":{"metadata":{"annotations":{"kubectl.kubernetes.io/restartedAt":")" +
          now + R"("}}}}})",
      "restarted");
}

// The state of `rollout status`.
struct Watch {
  Progress progress;
  bool once = false, deleted = false, late = false, reread = false;
  bool ended() const { return once || deleted || late || progress.complete || progress.failed; }
  void update(const Object& workload) {
    json::value whole = codec::to_value(workload.kind(), workload.bytes());
    Progress now = progress_of(workload.kind(), whole.as_object());
    if (now.message != progress.message) std::cout << printable(now.message) << std::endl;
    progress = std::move(now);
  }
};

// Follows the events of the workload. `reread`: an event had no object, or was compacted.
Status follow(Session& session, const ObjectKey& key, Watch* f) {
  auto object = session.get(key);
  if (!object) return object.error();
  f->update(*object);
  f->reread = false;
  bus::LaneId lane{key.kind->group, key.kind->resource, key.ns, key.name, ""};
  kit::Feed feed(
      session.host().ports(), session.client(), lane, object->revision(),
      [f](const kit::EventView& e) {
        auto now = e.object();
        if (e->type() == wire::EventType::Deleted) {
          f->deleted = true;
        } else if (now) {
          f->update(*now);
        } else {
          f->reread = true;
        }
      },
      [f] { f->reread = true; });
  if (session.run_until([f] { return f->ended() || f->reread; })) return {};
  return Error(Code::kTimeout, "interrupted; the rollout continues");
}

// Returns whether the workload has a problem. A failure to find out must not end the wait.
bool report_problem(Session& session, const ObjectKey& key, bool patient) {
  explanation::Options options;
  options.patient = patient;
  session.hide_warnings_of_dry_runs();
  auto answer = explanation::explain(session, key, options);
  if (!answer || answer->state != explanation::Explanation::State::kProblem) return false;
  std::fputs(to_text(*answer, key.ns).c_str(), stderr);
  return true;
}

// Prints a line for each change of the progress, and once what holds it up.
Status status(Session& session, const ObjectKey& key, const Invocation& call) {
  Watch f;
  f.once = !call.options.flag("watch");
  std::unique_ptr<bus::Timer> timer;
  auto timeout = timeout_of(call);
  if (!timeout) return timeout.error();
  if (*timeout) timer = session.host().ports().clock.after(**timeout, [&] { f.late = true; });
  constexpr std::chrono::seconds kDiagnosisInterval{3};
  bool reported = false;
  do {
    std::unique_ptr<bus::Timer> check;
    if (!reported)
      check = session.host().ports().clock.after(kDiagnosisInterval, [&] { f.reread = true; });
    if (Status s = follow(session, key, &f); !s) return s;
    if (!reported && !f.progress.complete && !f.deleted)
      reported = report_problem(session, key, !f.ended());
  } while (!f.ended());
  if (f.deleted) return Error(Code::kNotFound, "the " + key.kind->singular + " was deleted");
  if (f.progress.failed) return Error(Code::kTimeout, f.progress.message);
  if (f.late) return Error(Code::kTimeout, "timed out; the rollout continues");
  return {};
}

std::string cause_of(const json::object& version) {
  const json::value& cause = value_in(value_in(value_in(version, "metadata"), "annotations"),
                                      "kubernetes.io/change-cause");
  return cause.is_string() ? std::string(cause.get_string()) : "<none>";
}

Result<Rollouts> all_rollouts(Session& session, const ObjectKey& key) {
  auto object = session.get(key);
  if (!object) return object.error();
  return rollouts_of(session, *object);
}

Status history(Session& session, const ObjectKey& key, const Invocation& call) {
  auto all = all_rollouts(session, key);
  if (!all) return all.error();
  if (int64_t one = call.options.number("revision"); one != 0) {
    auto found = all->find(one);
    if (found == all->end())
      return Error(Code::kNotFound, "there is no revision " + std::to_string(one));
    std::printf("%s with revision #%lld\n%s\n", display_name(*key.kind, key.name).c_str(),
                static_cast<long long>(one), json::serialize(template_of(found->second)).c_str());
    return {};
  }
  std::printf("%s\nREVISION  CHANGE-CAUSE\n", display_name(*key.kind, key.name).c_str());
  for (const auto& [revision, version] : *all) {
    std::printf("%-9lld %s\n", static_cast<long long>(revision),
                printable(cause_of(version)).c_str());
  }
  return {};
}

Result<int64_t> undo_target(const Rollouts& all, const Object& workload, int64_t wanted) {
  if (wanted != 0) {
    if (all.count(wanted)) return wanted;
    return Error(Code::kNotFound, "there is no revision " + std::to_string(wanted));
  }
  json::value whole = codec::to_value(workload.kind(), workload.bytes());
  int64_t previous = previous_revision(all, whole.as_object());
  if (previous == 0) return Error(Code::kNotFound, "there is no previous revision");
  return previous;
}

Status undo_once(Session& session, const ObjectKey& key, int64_t wanted) {
  auto object = session.get(key);
  if (!object) return object.error();
  if (object->field("spec.paused").value_or("") == "true")
    return Error(Code::kBadRequest, "the rollout is paused; run `kubus rollout resume` first");
  auto all = rollouts_of(session, *object);
  if (!all) return all.error();
  auto revision = undo_target(*all, *object, wanted);
  if (!revision) return revision.error();
  json::object step = {
      {"op", "replace"}, {"path", "/spec/template"}, {"value", template_of(all->at(*revision))}};
  wire::RequestT request = kit::request_for(wire::Verb::Patch, key);
  std::string text = json::serialize(json::array{std::move(step)});
  request.operations.front()->patch_type = wire::PatchType::Json;
  request.operations.front()->patch.assign(text.begin(), text.end());
  request.operations.front()->precondition_revision = object->revision().value();
  auto answer = session.call(std::move(request));
  if (!answer) return answer.error();
  bool same = answer->outcome().revision() == object->revision().value();
  std::printf("%s %s revision %lld\n", display_name(*key.kind, key.name).c_str(),
              same ? "is already at" : "rolled back to", static_cast<long long>(*revision));
  return {};
}

// Controllers write the status of a workload all the time during a rollout.
Status undo(Session& session, const ObjectKey& key, const Invocation& call) {
  return retry_on_conflict(
      [&] { return undo_once(session, key, call.options.number("to-revision")); });
}

struct Runner {
  std::string_view name;
  Status (*run)(Session&, const ObjectKey&, const Invocation&);
};
constexpr Runner kSubcommands[] = {{"status", status}, {"history", history}, {"undo", undo},
                                   {"pause", pause},   {"resume", resume},   {"restart", restart}};

bool has_rollouts(const schema::KindInfo& kind) {
  return kind.group == "apps" &&
         (kind.builtin_resource() == "deployments" || kind.builtin_resource() == "statefulsets" ||
          kind.builtin_resource() == "daemonsets");
}

Status run(const Invocation& call) {
  Invocation rest = call;
  if (rest.words.empty())
    return Error(Code::kBadRequest,
                 "usage: kubus rollout status, history, undo, pause, resume or restart");
  std::string word = rest.words.front();
  rest.words.erase(rest.words.begin());
  for (const Runner& sub : kSubcommands) {
    if (sub.name != word) continue;
    auto selections = selections_or_namesakes(rest, Namesakes::kOne);
    if (!selections) return selections.error();
    auto session = open_session(rest);
    if (!session) return session.error();
    for (const Selection& s : *selections) {
      if (!has_rollouts(*s.kind) || s.names.empty())
        return Error(Code::kBadRequest,
                     "name a Deployment, StatefulSet or DaemonSet, as in deployment/web");
      for (const std::string& name : s.names) {
        if (Status done = sub.run(**session, s.key(name), rest); !done) return done;
      }
    }
    return {};
  }
  return Error(Code::kBadRequest,
               "\"" + word + "\" must be status, history, undo, pause, resume or restart");
}

}  // namespace

extern const Verb kVerb{
    .name = "rollout",
    .group = VerbGroup::kObjects,
    .summary = "Show, undo, pause or restart rollouts of Deployments and other workloads",
    .usage = {"rollout status KIND/NAME [options]", "rollout history KIND/NAME [options]",
              "rollout undo KIND/NAME [options]", "rollout restart KIND/NAME [options]",
              "rollout pause deployment/NAME", "rollout resume deployment/NAME"},
    .examples = {{"kubus rollout status deployment/web"},
                 {"kubus rollout restart statefulset/db"},
                 {"kubus rollout history deployment/web --revision 2"},
                 {"kubus rollout undo deployment/web"}},
    .declare = declare,
    .run = run,
    .subcommands = {{"status", "Wait until a rollout has ended", "watch timeout"},
                    {"history", "List the revisions of a workload", "revision"},
                    {"undo", "Return to an earlier revision", "to-revision"},
                    {"restart", "Replace all Pods of a workload"},
                    {"pause", "Hold back the changes of a Deployment"},
                    {"resume", "Let a paused Deployment continue"}},
    .shared_options = "namespace all-namespaces",
};

}  // namespace kubus::cli::verb_rollout
