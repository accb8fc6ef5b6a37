// A plan as text and as JSON.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <set>

#include "bus/actors.h"
#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/patch/rollback.h"
#include "schemas/lib/token/account.h"
#include "services/history/inquiry/commit.h"
#include "services/history/inquiry/event_text.h"
#include "services/history/inquiry/own_names.h"
#include "services/history/inquiry/people.h"
#include "services/history/undo/undo.h"

namespace kubus::undo {
namespace {

namespace json = boost::json;

constexpr size_t kShownSteps = 12, kShownFields = 6, kShownKinds = 3;

std::string step_name(const UndoStep& step) {
  std::string name = inquiry::typed_name(*step.key.kind, step.key.name);
  return step.key.ns.empty() ? name : fmt::format("{} -n {}", name, printable(step.key.ns));
}

const kit::EventView& asked_change(const UndoPlan& plan) {
  return *std::ranges::find(plan.request, Revision(plan.revision), &kit::EventView::revision);
}

// The images that a step replaces are those of the undone command's commit.
inquiry::Provenance provenance_in(const UndoPlan& plan, const UndoStep& step) {
  inquiry::Provenance out{.by_compose = step.by_compose};
  const inquiry::Commit commit = inquiry::commit_in(text_of(asked_change(plan)->request_id()));
  if (commit.hash.empty() || plan.scope == UndoScope::kAuthor) return out;
  for (const inquiry::FieldChange& change : step.changes) {
    if (change.before && change.before->is_string())
      out.commits.emplace(std::string(change.before->get_string()), commit.short_text());
  }
  return out;
}

std::string headline(const UndoPlan& plan, int64_t now_ns) {
  const kit::EventView& asked = asked_change(plan);
  if (plan.scope == UndoScope::kAuthor && plan.request.size() > 1) {
    return fmt::format("{} made {} changes from {} to {} (revisions {} to {}).",
                       bus::shown_name(inquiry::author_name(asked)), plan.request.size(),
                       inquiry::short_time(plan.request.front()->time(), now_ns),
                       inquiry::short_time(asked->time(), now_ns), plan.request.front()->revision(),
                       plan.revision);
  }
  std::vector<uint64_t> causes = inquiry::causes_of(asked);
  if (text_of(asked->manager()) == patch::kUndoManager && !causes.empty()) {
    return fmt::format("{} undid revision {} at {} (revision {}).",
                       bus::shown_name(inquiry::author_name(asked)), causes[0],
                       inquiry::short_time(asked->time(), now_ns), plan.revision);
  }
  // The deletion of a Namespace outweighs the rest of a command.
  auto widest = std::ranges::find_if(plan.request, [](const kit::EventView& other) {
    return other.builtin_resource() == "namespaces" && deletes(other);
  });
  const kit::EventView& e = widest == plan.request.end() ? asked : *widest;
  const char* did = e->type() == wire::EventType::Added ? "created" : "changed";
  if (deletes(e)) did = "deleted";
  std::set<std::string> objects;
  for (const kit::EventView& other : plan.request) objects.insert(inquiry::target_of(other));
  std::string more;
  if (objects.size() > 1)
    more =
        fmt::format(", with {} more object{}", objects.size() - 1, objects.size() > 2 ? "s" : "");
  return fmt::format("{} {} {} at {} (revision {}{}).", bus::shown_name(inquiry::author_name(e)),
                     did, inquiry::own_name(e, text_of(e->namespace_())),
                     inquiry::short_time(e->time(), now_ns), plan.revision, more);
}

// Returns a warning for each tool that keeps its own record of what the plan changes, and one for
// dependents that are unknown.
std::set<std::string> warnings_of(const UndoPlan& plan) {
  std::set<std::string> out;
  if (!has_steps(plan)) return out;
  if (plan.has_old_deletion) {
    out.emplace(
        "If other objects were deleted with their owner, they don't return: old changes don't "
        "keep them.");
  }
  bool reverts_records =
      plan.scope == UndoScope::kAuthor && std::ranges::any_of(plan.steps, [](const UndoStep& step) {
        return step.key.name.starts_with(kHelmRecords) && step.action == UndoStep::Action::kDelete;
      });
  for (const kit::EventView& e : plan.request) {
    if (inquiry::GitOpsTool tool = inquiry::gitops_tool_of(e); tool != inquiry::GitOpsTool::kNone) {
      out.insert(fmt::format(
          "{} made this change, and its next sync can repeat it. The way back is in Git.",
          inquiry::tool_name(tool)));
    } else if (made_by_helm(e) && reverts_records) {
      out.emplace(
          "Helm made these changes, and the plan also reverts its records. That leaves a release "
          "inconsistent unless the plan covers its latest commands entirely. Prefer `helm "
          "rollback`.");
    } else if (made_by_helm(e)) {
      out.emplace(kHelmWarning);
    }
  }
  return out;
}

std::string changes_text(const UndoStep& step, const UndoStyle& style,
                         const inquiry::Provenance& provenance) {
  std::vector<inquiry::FieldChange> changes = step.changes;
  if (!style.all) inquiry::drop_companions(&changes);
  bool folds = !style.all && access_warning(step).empty();
  std::string out;
  for (size_t i = 0; i < changes.size(); ++i) {
    if (folds && i == kShownFields)
      return fmt::format("{}  … and {} more fields (--all)\n", out, changes.size() - i);
    out += step.key.kind->confidential
               ? fmt::format(
                     "  ~ {}{}\n", printable(changes[i].path),
                     changes[i].path.starts_with("metadata.") ? "" : " (the values are secret)")
               : inquiry::unified(
                     {style.all ? changes[i] : inquiry::with_own_names(changes[i], provenance)},
                     style.color);
  }
  return out;
}

std::string step_text(const UndoStep& step, const UndoStyle& style,
                      const inquiry::Provenance& provenance) {
  constexpr const char* kSigns[] = {"~", "+", "-", " "};  // by action
  std::string out = fmt::format(
      "{} {}{}{}\n", kSigns[static_cast<size_t>(step.action)],
      style.all ? step_name(step) : inquiry::own_name(step.key, "", provenance.by_compose),
      step.note.empty() ? "" : ": ", printable(step.note));
  std::string summary;
  if (style.summary != nullptr && access_warning(step).empty())
    summary = style.summary(step.changes);
  if (!summary.empty()) {
    out.insert(out.size() - 1, "   " + printable(summary));
  } else if (step.action == UndoStep::Action::kPatch) {
    out += changes_text(step, style, provenance);
  }
  if (std::string_view warning = access_warning(step); !warning.empty())
    out += fmt::format("  warning: {}\n", warning);
  for (const std::string& path : step.conflicts)
    out += fmt::format("  ! {} was changed since\n", printable(path));
  return out;
}

// Deletions and steps with a warning are never folded: they are what a reader must not miss.
std::string steps_text(const UndoPlan& plan, const UndoStyle& style) {
  bool writes = has_steps(plan);
  std::string out;
  size_t shown = 0, folded = 0;
  for (const UndoStep& step : plan.steps) {
    if (step.action == UndoStep::Action::kNothing && (step.lost || (writes && !style.all)))
      continue;
    if (step.key.kind->builtin_resource() == "volumereverts" && !style.all) continue;
    bool important = step.action == UndoStep::Action::kDelete || !access_warning(step).empty();
    if (style.all || important || shown++ < kShownSteps) {
      out += step_text(step, style, provenance_in(plan, step));
    } else {
      ++folded;
    }
  }
  if (folded > 0) out += fmt::format("  … and {} more objects (--all)\n", folded);
  return out;
}

// Returns a line for each object: why it needs no step, and how many changes it had.
std::string consequences_text(const UndoPlan& plan, bool all) {
  std::vector<std::pair<std::string, size_t>> lines;
  std::map<std::string, size_t> known;
  for (const Consequence& c : plan.consequences) {
    if (!all && c.event.revision().value() != plan.revision) continue;
    std::string line = fmt::format("{}: {}", inquiry::typed_name(c.event, ""), c.handling);
    auto [at, is_new] = known.emplace(line, lines.size());
    if (is_new) lines.emplace_back(line, 0);
    ++lines[at->second].second;
  }
  std::string out;
  for (const auto& [line, count] : lines)
    out += fmt::format("  {}{}\n", line, count == 1 ? "" : fmt::format("  ({} changes)", count));
  return out;
}

json::object step_json(const UndoStep& step) {
  constexpr const char* kActions[] = {"patch", "create", "delete", "none"};
  json::object out{{"action", kActions[static_cast<size_t>(step.action)]},
                   {"apiVersion", step.key.kind->api_version()},
                   {"kind", step.key.kind->kind},
                   {"namespace", step.key.ns},
                   {"name", step.key.name},
                   {"note", step.note},
                   {"lost", step.lost}};
  out["changes"] = inquiry::json_of(step.changes);
  out["conflicts"] = json::array(step.conflicts.begin(), step.conflicts.end());
  if (std::string_view warning = access_warning(step); !warning.empty()) out["warning"] = warning;
  return out;
}

// Other Secrets give access to nothing that Kubus knows.
std::string_view secret_warning(const UndoStep& step) {
  constexpr std::string_view kRecipient = "kubus.io/recipient-chosen-by";
  std::string_view type = text_in(step.body, "type");
  if (type == "bootstrap.kubernetes.io/token") return "this token lets machines join again";
  if (type == token::kSecretType) return "this Secret gets a token of its ServiceAccount";
  if (!text_in(value_in(value_in(step.body, "metadata"), "annotations"), kRecipient).empty())
    return "this Secret decides who receives the changes of a Subscription";
  return "";
}

}  // namespace

std::string_view access_warning(const UndoStep& step) {
  if (step.action == UndoStep::Action::kNothing) return "";
  std::string_view resource = step.key.kind->builtin_resource();
  auto is = [&](std::initializer_list<std::string_view> names) {
    return std::ranges::find(names, resource) != names.end();
  };
  bool creates = step.action == UndoStep::Action::kCreate;
  bool removes = step.action == UndoStep::Action::kDelete;
  if (is({"validatingwebhookconfigurations", "mutatingwebhookconfigurations",
          "admissionsubscribers"}))
    return removes ? "its checks of requests end"
                   : "its receiver gets the matching requests, and can refuse or change them";
  if (is({"validatingadmissionpolicies", "validatingadmissionpolicybindings",
          "mutatingadmissionpolicies", "mutatingadmissionpolicybindings"}))
    return "this changes which requests are admitted";
  if (is({"networkpolicies"})) return "this changes which connections are allowed";
  if (removes) return "";
  if (is({"subscriptions"}) && (creates || !value_in(step.body, "spec").is_null()))
    return "you become this Subscription's writer: it sends with your rights; check its target";
  if (is({"users"})) return "this can give the User access again";
  if (is({"roles", "clusterroles", "rolebindings", "clusterrolebindings"}))
    return "this can grant permissions again";
  if (is({"serviceaccounts"}) && creates) return "it gets the permissions of bindings that name it";
  if (is({"apiservices"})) return "its server gets the requests for its API group";
  return is({"secrets"}) ? secret_warning(step) : "";
}

Status check_complete(const UndoPlan& plan, const std::string& outcome) {
  std::string lost;
  for (const UndoStep& step : plan.steps) {
    if (step.lost) lost += fmt::format("\n  {}: {}", step_name(step), printable(step.note));
  }
  if (lost.empty()) return {};
  return Error(Code::kConflict, fmt::format("{}:{}", outcome, lost));
}

std::string undo_text(const UndoPlan& plan, const UndoStyle& style) {
  bool writes = has_steps(plan);
  std::string out = fmt::format("{}{}\n{}", headline(plan, style.now_ns),
                                writes ? " To undo it:" : "", steps_text(plan, style));
  for (const std::string& line : plan.files) out += fmt::format("! {}\n", line);
  for (const std::string& loss : plan.data_losses) out += fmt::format("Data: {}\n", loss);
  if (!plan.unchecked.empty() && (writes || style.all)) {
    bool named = style.all || plan.unchecked.size() <= kShownKinds;
    out += fmt::format("not checked for dependents, since they can't be listed: {}\n",
                       named ? fmt::format("{}", fmt::join(plan.unchecked, ", "))
                             : fmt::format("{} kinds (--all)", plan.unchecked.size()));
  }
  for (const std::string& warning : warnings_of(plan)) out += fmt::format("{}\n", warning);
  if (!style.all) return writes ? out : out + consequences_text(plan, false);
  out += "changes of the request:\n";
  for (const kit::EventView& e : plan.request) out += inquiry::event_line(e) + "\n";
  if (plan.consequences.empty()) return out;
  return fmt::format("{}consequences that need no step:\n{}", out, consequences_text(plan, true));
}

json::object undo_json(const UndoPlan& plan) {
  const kit::EventView& asked = asked_change(plan);
  json::object out{{"revision", plan.revision},
                   {"author", inquiry::author_name(asked)},
                   {"time", inquiry::time_text(asked)}};
  json::array revisions, steps;
  for (const kit::EventView& e : plan.request) revisions.emplace_back(e.revision().value());
  for (const UndoStep& step : plan.steps) steps.emplace_back(step_json(step));
  out["revisions"] = std::move(revisions);
  out["steps"] = std::move(steps);
  out["unchecked"] = json::array(plan.unchecked.begin(), plan.unchecked.end());
  if (auto warnings = warnings_of(plan); !warnings.empty())
    out["warnings"] = json::array(warnings.begin(), warnings.end());
  if (!plan.data_losses.empty())
    out["dataLosses"] = json::array(plan.data_losses.begin(), plan.data_losses.end());
  if (!plan.files.empty()) out["files"] = json::array(plan.files.begin(), plan.files.end());
  out["conflicts"] = plan.conflicts;
  out["complete"] = !plan.conflicts && std::ranges::none_of(plan.steps, &UndoStep::lost);
  if (plan.undone_at) out["undoneAt"] = plan.undone_at.value();
  return out;
}

}  // namespace kubus::undo
