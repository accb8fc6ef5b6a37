// The answers about what is wrong and how to get back: diagnosis, graph, releases, undo and plan.
#include <fmt/format.h>

#include <boost/json.hpp>

#include "schemas/lib/codec/scalars.h"
#include "services/gateway/history/questions.h"
#include "services/history/explanation/explanation.h"
#include "services/history/explanation/record/gitops.h"
#include "services/history/graph/graph.h"
#include "services/history/kept/gauges.h"
#include "services/history/releases/listing.h"
#include "services/history/undo/authorship.h"
#include "services/history/undo/undo.h"

namespace kubus::gateway::history {
namespace {

// Exactly one way to choose must be given: a forgotten parameter must not undo something else.
Result<uint64_t> revision_to_undo(const Question& q) {
  const Arguments& a = q.arguments;
  if (Status s = a.refuse_with("revision", {"last", "kind", "namespace", "name"}); !s)
    return s.error();
  if (a.has("revision")) return a.number("revision");
  if (!a.flag("last")) return bad_parameter("revision", "required, unless \"last\" is true");
  if (!a.has("kind") && !a.has("name"))
    return undo::last_change_by_person_in(q.source, a.text("namespace"));
  auto key = a.object();
  if (!key) return key.error();
  return undo::last_change_by_person(q.source, *key);
}

Result<undo::UndoPlan> asked_plan(const Question& q) {
  const Arguments& a = q.arguments;
  if (!a.has("by")) {
    if (a.has("since") || a.has("until"))
      return bad_parameter("by", "required with \"since\" and \"until\"");
    auto revision = revision_to_undo(q);
    if (!revision) return revision.error();
    return undo::plan_undo(q.source, *revision);
  }
  if (Status s = a.refuse_with("by", {"revision", "last", "kind", "name"}); !s) return s.error();
  if (!a.has("since")) return bad_parameter("since", "required with \"by\"");
  auto changes = undo::changes_by(
      q.source, {a.text("by"), a.text("namespace"), a.point("since"), a.point("until")}, q.notes);
  if (!changes) return changes.error();
  return undo::plan_undo_all(q.source, *std::move(changes));
}

std::string selection_of(const undo::UndoPlan& plan) {
  if (plan.scope != undo::UndoScope::kAuthor) return fmt::format("revision {}", plan.revision);
  return fmt::format("that author's changes since {} until {}",
                     plan.request.front().revision().value() - 1, plan.revision);
}

}  // namespace

Answer answer_diagnosis(const Question& q) {
  const Arguments& a = q.arguments;
  auto at = inquiry::resolve_point(q.source, a.point("at"), {}, q.notes);
  if (!at) return at.error();
  explanation::Options options;
  kept::Gauges gauges(q.source, q.fetch);
  if (q.fetch) options.gauges = &gauges;
  options.at = at->revision;
  options.time_ns = at->time_ns;
  options.output = a.flag("output", true);
  options.way_back = a.flag("wayBack", true);
  if (!a.has("kind") && !a.has("name")) {
    auto all = explanation::explain_all(q.source, a.text("namespace"), options);
    if (!all) return all.error();
    return explanation::to_json(*all);
  }
  auto key = a.object();
  if (!key) return key.error();
  auto one = explanation::explain(q.source, *key, options);
  if (!one) return one.error();
  return explanation::to_json(*one);
}

Answer answer_graph(const Question& q) {
  const Arguments& a = q.arguments;
  auto key = a.object();
  if (!key) return key.error();
  if (!graph::has_graph(*key->kind))
    return bad_parameter("kind", "must be Node, Pod or a kind that creates Pods, or a custom kind");
  auto at = inquiry::resolve_point(q.source, a.point("at"), {}, q.notes);
  if (!at) return at.error();
  auto revision = at->revision ? Result<Revision>(at->revision)
                               : inquiry::resolve_end(q.source, {}, {}, q.notes);
  if (!revision) return revision.error();
  at->revision = *revision;  // all reads see one state
  auto found = graph::graph_of(
      q.source, {*key, *at, a.number("offset"), a.number("limit", 20), a.text("sort")});
  if (!found) return found.error();
  found->json["revision"] = revision->value();
  found->json["time"] = codec::format_micro_time(at->time_ns / 1'000);
  boost::json::array& changes = found->json["changes"].emplace_array();
  for (const graph::Change& one : found->changes)
    changes.push_back(shown_event(one.event, one.before, false));
  return std::move(found->json);
}

Answer answer_releases(const Question& q) {
  const Arguments& a = q.arguments;
  if (Status s = a.refuse_with("revision", {"since", "until"}); !s) return s.error();
  releases::Query query{.ns = a.text("namespace"),
                        .application = a.text("application"),
                        .since = a.point("since"),
                        .until = a.point("until"),
                        .revision = a.number("revision"),
                        .limit = a.number("limit", releases::kDefaultListed),
                        .synced_commit = explanation::synced_commit};
  auto found = releases::list_releases(q.source, query, q.notes);
  if (!found) return found.error();
  return releases::to_json(*found);
}

// A plan with conflicts is an answer to a dry run, and an error otherwise.
Answer answer_undo(const Question& q) {
  auto plan = asked_plan(q);
  if (!plan) return plan.error();
  bool dry_run = q.arguments.flag("dryRun");
  Status done =
      dry_run ? undo::dry_run_undo(q.source, &*plan) : undo::execute_undo(q.source, &*plan);
  if (!done && plan->undone_at) {
    // `last` would now undo this part.
    return Error(done.error().code,
                 fmt::format("only a part was undone: {}; an undo of {} continues with the rest",
                             done.error().message, selection_of(*plan)));
  }
  if (!done && !(dry_run && plan->conflicts)) return done.error();
  if (!dry_run) {
    done = undo::check_complete(
        *plan, undo::has_steps(*plan) ? "only a part was undone" : "nothing was undone");
    if (!done) return done.error();
  }
  boost::json::object out = undo::undo_json(*plan);
  out["dryRun"] = dry_run;
  return out;
}

Answer answer_plan(const Question& q) {
  if (!q.rehearse) return Error(Code::kUnavailable, "this gateway runs no plans");
  auto question = plan::parse_question(q.arguments.body());
  if (!question) return question.error();
  auto answer = plan::make_plan(q.source, *std::move(question), q.on_replay, q.rehearse);
  if (answer) return plan::answer_json(*answer);
  if (answer.error().code != Code::kNotFound) return answer.error();
  // To clients, 404 means a release without this route.
  plan::Answer refused;
  refused.verdict = plan::Verdict::kRefused;
  refused.refusals.push_back({{}, answer.error().message});
  return plan::answer_json(refused);
}

}  // namespace kubus::gateway::history
