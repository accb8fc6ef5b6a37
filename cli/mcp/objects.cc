// The tools `changes`, `get` and `plan`.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "bus/old_changes.h"
#include "cli/apply/applying.h"
#include "cli/history/change_text.h"
#include "cli/history/named_release.h"
#include "cli/mcp/tools.h"
#include "cli/objects/printer.h"
#include "cli/plan/asking.h"
#include "cli/plan/helm_upgrade.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/numbers.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/yaml.h"
#include "schemas/lib/table/table.h"
#include "services/history/inquiry/object_history.h"
#include "services/history/inquiry/people.h"
#include "services/history/inquiry/previous_versions.h"
#include "services/history/plan/operations.h"

namespace kubus::cli::mcp {
namespace {

using plan::Operation;
using plan::Question;

// ---- changes ----

void add_change(Call& call, const kit::EventView& event, const Object& before, Answer* out) {
  out->data.push_back(fmt::format(" revision {} at {}: {}", event->revision(),
                                  call.time_text(event->time()), sentence_of(event, call.ns)));
  if (event->type() != wire::EventType::Modified) return;
  const std::optional<Object> after = event.object();
  if (!before || !after) {
    out->data.push_back(fmt::format("  {}", fmt::join(strings_of(event->changed()), ", ")));
    return;
  }
  std::vector<FieldChange> fields = compare(fields_of(before), fields_of(*after));
  std::erase_if(fields, [](const FieldChange& one) { return one.path == kAppliedCopy; });
  for (FieldChange& field : fields) call.masks.mask(after->kind(), &field);
  out->add_lines(describe(fields));
}

Status add_release(Call& call, const releases::Release& release, Answer* out) {
  constexpr size_t kMaxCachedBytes = 16 << 20;
  const boost::json::object shown = to_json(release);
  out->data.push_back(fmt::format(
      "release {} with {}{}: {}", release.command.revision(), name_of(release.command.tool),
      release.commit.hash.empty() ? "" : ", commit " + release.commit.short_text(),
      text_in(shown, "outcomeText")));
  std::vector<uint64_t> revisions;
  for (const kit::EventView& change : release.command.changes) {
    if (!releases::is_helm_record(change)) revisions.push_back(change->revision());
  }
  if (revisions.empty()) return {};
  const auto events = events_with_objects(call.session, revisions);
  if (!events) return events.error();
  PreviousVersions previous(kMaxCachedBytes);
  previous.prefetch(call.session, *events);
  for (const kit::EventView& event : *events) {
    const auto before = previous.advance(call.session, event);
    if (!before) return before.error();
    add_change(call, event, *before, out);
  }
  return {};
}

Result<Answer> list_versions(Call& call) {
  constexpr uint32_t kMaxVersions = 1000;
  const auto until = call.point("until");
  if (!until) return until.error();
  const auto after = resolve_start(call.session, {"since", call.text("since")}, {}, &call.remarks);
  if (!after) return after.error();
  const auto key = call.object(call.text("object"), until->revision);
  if (!key) return key.error();
  const auto history = history_of(call.session, *key, {kMaxVersions, *after, until->revision});
  if (!history) return history.error();
  Answer out;
  for (size_t i = history->events.size(); i-- > history->first;) {
    const kit::EventView& event = history->events[i];
    if (!bus::is_former_version(event.event()) && routine_of(event) != Routine::kStatus)
      add_change(call, event, history->before(i), &out);
  }
  out.notes.emplace_back("Changes of the status are left out.");
  if (history->events.size() - history->first >= kMaxVersions) {
    out.notes.push_back(fmt::format("For older versions, set until to \"{}\".",
                                    history->events[history->first]->revision() - 1));
  }
  return out;
}

// ---- get ----

Result<Answer> list_objects(Call& call, const schema::KindInfo& kind, const ReadPoint& at) {
  auto objects =
      read_objects(call.session, {&kind, kind.namespaced ? call.ns : "", {}}, "", "", at.revision);
  if (!objects) return objects.error();
  if (objects->empty()) return Answer{.notes = {"There are no such objects."}};
  // The first page must have the latest ones.
  if (kind.builtin_resource() == "events")
    std::ranges::sort(*objects, std::greater(), &Object::revision);
  std::vector<std::vector<std::string>> rows(1);
  for (const schema::Column& column : kind.columns) {
    if (column.priority == 0) rows[0].push_back(column.name);
  }
  table::RowBuilder builder(at.time_ns / kSecondNs);
  for (const Object& object : *objects) {
    const boost::json::array cells = builder.cells(object);
    std::vector<std::string>& row = rows.emplace_back();
    for (size_t i = 0; i < cells.size() && i < kind.columns.size(); ++i) {
      if (kind.columns[i].priority == 0) row.push_back(call.masks.text(cell_text(cells[i])));
    }
  }
  Answer out;
  out.add_lines(align(rows));
  return out;
}

// ---- plan ----

Result<Question> question_to_apply(Call& call) {
  const auto manifests = read_rendered("body", call.text("body"), call.ns, call.session.kinds());
  if (!manifests) return manifests.error();
  if (manifests->empty()) return Error(Code::kBadRequest, "apply needs manifests in body");
  Question out;
  for (const Manifest& manifest : *manifests) {
    if (manifest.key.kind->builtin_resource() == "secrets") {
      return Error(Code::kForbidden,
                   "a plan would show whether a Secret has a value; leave the Secrets out");
    }
    if (Status s = call.learn({manifest.key.ns}); !s) return s.error();
    auto step = step_of(call.session, manifest, {});
    if (!step) return refusal_of(manifest, step.error());
    Operation& op =
        out.operations.emplace_back(operation_on(manifest.key, Operation::Verb::kApply));
    op.body = std::move(step->manifest.value);
    op.field_manager = step->field_manager;
    op.force = step->force;
  }
  return out;
}

Result<Question> question_of(Call& call) {
  const std::string action = call.text("action"), target = call.text("target");
  if (action == "apply") return question_to_apply(call);
  if (target.empty()) return Error(Code::kBadRequest, "each action but apply needs a target");
  if (action == "undo") {
    const uint64_t revision = parse_integer<uint64_t>(target).value_or(0);
    if (revision == 0) return Error(Code::kBadRequest, "undo needs a revision as its target");
    return Question{.type = Question::Type::kUndo, .revision = revision};
  }
  if (action == "drain" || action == "lose") {
    return Question{.type = action == "drain" ? Question::Type::kDrain : Question::Type::kLose,
                    .node = target.substr(target.find('/') + 1),
                    .drain = {.ignore_daemonsets = action == "drain"}};
  }
  if (action != "delete")
    return Error(Code::kBadRequest, "action must be apply, delete, undo, drain or lose");
  const auto key = call.object(target, {});
  if (!key) return key.error();
  return Question{.operations = {operation_on(*key, Operation::Verb::kDelete)}};
}

Result<Answer> rehearse(Call& call) {
  const auto question = question_of(call);
  if (!question) return question.error();
  std::string json;
  auto answer = ask_for_plan(call.session, call.invocation, *question, &json);
  if (!answer) return answer.error();
  std::set<std::string> namespaces;
  for (const plan::Change& one : answer->changes) namespaces.insert(one.object.ns);
  for (const plan::Refusal& one : answer->refusals) namespaces.insert(one.object.ns);
  for (const plan::Consequence& one : answer->consequences) namespaces.insert(one.object.ns);
  if (Status s = call.learn(namespaces); !s) return s.error();
  for (plan::Change& change : answer->changes) {
    const auto kind =
        plan::kind_of({.api_version = change.object.api_version, .kind = change.object.kind},
                      question->operations, call.session.kinds());
    if (!kind) change.changes.clear();
    for (FieldChange& field : change.changes) call.masks.mask(*kind, &field);
  }
  Answer out;
  out.add_lines(call.masks.text(plan::answer_text(*answer, false)));
  out.notes.emplace_back("This was a rehearsal: nothing has changed.");
  return out;
}

}  // namespace

Result<Answer> answer_changes(Call& call) {
  constexpr size_t kMaxReleases = 10;
  if (!call.text("object").empty()) return list_versions(call);
  // The listing leaves out what the user may not read, and would look like a quiet namespace.
  const auto may_read = history_range(call.session, {"", "pods", call.ns, "", ""});
  if (!may_read) return may_read.error();
  const auto found = find_releases(call.session,
                                   {.ns = call.ns,
                                    .since = {"since", call.text("since")},
                                    .until = {"until", call.text("until")},
                                    .limit = kMaxReleases},
                                   "");
  if (!found) return found.error();
  Answer out;
  for (const releases::Release& release : found->items) {
    if (Status s = add_release(call, release, &out); !s) return s.error();
  }
  if (out.data.empty()) out.notes.emplace_back("No releases were found.");
  if (found->next != 0)
    out.notes.push_back(fmt::format("For older releases, set until to \"{}\".", found->next));
  return out;
}

Result<Answer> answer_get(Call& call) {
  const auto at = call.point("at");
  if (!at) return at.error();
  const std::string word = call.text("object");
  if (const schema::KindInfo* kind = call.session.kinds().by_user_word(word))
    return list_objects(call, *kind, *at);
  const auto key = call.object(word, at->revision);
  if (!key) return key.error();
  const auto objects =
      read_objects(call.session, {key->kind, key->ns, {key->name}}, "", "", at->revision);
  if (!objects) return objects.error();
  boost::json::value document = document_of(objects->front());
  call.masks.mask(*key->kind, "", &document);
  Answer out;
  out.add_lines(codec::to_yaml(document));
  return out;
}

// Only the errors of a plan can quote an object. The others stay unmasked, because they repeat
// arguments, and a mask would confirm a guess.
Result<Answer> answer_plan(Call& call) {
  auto answer = rehearse(call);
  if (!answer) answer.error().message = call.masks.text(answer.error().message);
  return answer;
}

}  // namespace kubus::cli::mcp
