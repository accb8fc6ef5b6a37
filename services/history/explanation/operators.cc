#include "services/history/explanation/operators.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/custom_kind.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/source_view.h"
#include "services/history/explanation/changes.h"
#include "services/history/references/references.h"

namespace kubus::explanation {
namespace {

constexpr size_t kMaxOwnerLevels = 5, kMaxNamed = 16;
// An operator may report a problem at an object before it reports it at the cause.
constexpr int64_t kReportSeconds = 10;
// How long after a change its effect may show.
constexpr int64_t kOperatorDelay = 600 * kSecond;

// Not all operators mark their references as that of the controller.
std::optional<ObjectKey> first_owner_of(const Object& object, const schema::Registry& kinds) {
  if (!object) return std::nullopt;
  if (auto controller = controller_of(object, kinds)) return controller;
  for (const auto* owner : Elements(object.meta().owner_references())) {
    const auto* kind = kind_of_owner(kinds, text_of(owner->api_version()), text_of(owner->kind()));
    if (kind != nullptr) {
      return ObjectKey{kind, std::string(kind->namespaced ? object.ns() : ""),
                       string_of(owner->name())};
    }
  }
  return std::nullopt;
}

// Returns the number of references from `part` to `owner`; 0 if they don't lead there.
size_t levels_up_to(Reader& reader, ObjectKey part, const ObjectKey& owner) {
  for (size_t level = 1; level <= kMaxOwnerLevels; ++level) {
    auto next = first_owner_of(reader.get(part), reader.kinds());
    if (!next) break;
    if (*next == owner) return level;
    part = *std::move(next);
  }
  return 0;
}

// Returns the latest change that `in_time` accepts and that can matter to an operator.
std::optional<Change> latest_edit(Reader& reader, const ObjectKey& key,
                                  const std::function<bool(const Change&)>& in_time) {
  for (Change& change : changes_of(reader, key)) {
    std::erase_if(change.fields, [](const auto& f) { return f.path.starts_with("metadata."); });
    if (!in_time(change)) continue;
    if (change.type == Change::Type::kCreated) change.fields.clear();
    if (change.type != Change::Type::kChanged || !change.fields.empty()) return std::move(change);
  }
  return std::nullopt;
}

// Conditions have whole seconds.
int64_t start_ns_of(const diagnosis::Finding& finding) {
  return (finding.start + 1) * kSecond;
}

bool is_recent(const diagnosis::Finding& finding, const Change& change) {
  return start_ns_of(finding) - change.time_ns <= kOperatorDelay;
}

// Returns the latest edit of an object before the finding's subject had its problem.
std::optional<Change> edit_before(Reader& reader, const diagnosis::Finding& finding,
                                  const ObjectKey& key) {
  return latest_edit(reader, key, [&](const Change& change) {
    if (change.time_ns >= start_ns_of(finding)) return false;
    return change.type == Change::Type::kCreated ||
           !reader.diagnose(finding.subject, false, Revision(change.revision - 1), change.time_ns);
  });
}

// Returns the objects that a custom object names, except its owners. `at` 0: as in Reader::get().
std::vector<ObjectKey> named_by(Reader& reader, const ObjectKey& key, Revision at = {}) {
  std::vector<ObjectKey> out;
  for (references::Reference& one :
       references::references_of(*key.kind, json_of(reader.get(key, at)), reader.kinds())) {
    if (out.size() == kMaxNamed) break;
    if (one.target == key || std::ranges::count(out, one.target) > 0) continue;
    if (levels_up_to(reader, key, one.target) == 0) out.push_back(std::move(one.target));
  }
  return out;
}

// Whether the edit made an existing object name `input`. The edit is then the cause.
bool adds_reference(Reader& reader, const std::optional<Change>& edit, const ObjectKey& input) {
  return edit && edit->type == Change::Type::kChanged &&
         std::ranges::count(named_by(reader, edit->object, Revision(edit->revision - 1)), input) ==
             0;
}

// Returns who has written the object's status last; "" if that is long ago.
std::string operator_of(Reader& reader, const ObjectKey& key) {
  constexpr uint32_t kMaxVersions = 16;
  for (const kit::EventView& event : reader.versions(key, kMaxVersions, false)) {
    if (text_of(event->subresource()) == "status") return change_of(event).author;
  }
  return "";
}

// Returns the last change before the problem of each object that the subject names, newest first.
std::vector<Change> changes_of_inputs(Reader& reader, const diagnosis::Finding& finding) {
  std::string its_operator = operator_of(reader, finding.subject);
  std::vector<Change> out;
  for (const ObjectKey& input : named_by(reader, finding.subject)) {
    auto change = edit_before(reader, finding, input);
    if (!change || change->type == Change::Type::kCreated || change->by_cluster) continue;
    // A reference may also name the operator's result.
    if (change->by_person || change->author != its_operator) out.push_back(*std::move(change));
  }
  std::ranges::sort(out, std::greater<>(), &Change::revision);
  return out;
}

// Whether the change of an input explains the problem better than the subject's `own` last edit.
bool is_likelier(Reader& reader, const diagnosis::Finding& finding, const Change& change,
                 const std::optional<Change>& own) {
  bool deleted = change.type == Change::Type::kDeleted;
  if (!own || change.revision > own->revision) return deleted || is_recent(finding, change);
  if (adds_reference(reader, own, change.object)) return false;
  // A missing Secret may be one that the operator has yet to create.
  if (deleted)
    return !change.object.kind->confidential || mentions(finding.message, change.object.name);
  return !change.object.kind->confidential &&
         reader.diagnose(change.object, false, Revision(own->revision), own->time_ns);
}

// Returns the later change that has set all fields of `cause` back.
std::optional<Change> reversal_of(Reader& reader, const Change& cause) {
  for (Change& later : changes_of(reader, cause.object)) {
    if (later.revision <= cause.revision || cause.fields.empty()) break;
    auto same = [&](const inquiry::FieldChange& field) {
      return std::ranges::find(later.fields, field.path, &inquiry::FieldChange::path);
    };
    if (same(cause.fields.front()) == later.fields.end()) continue;
    bool back = std::ranges::all_of(cause.fields, [&](const inquiry::FieldChange& field) {
      return same(field) != later.fields.end() && field.before != field.after &&
             same(field)->after == field.before;
    });
    return back ? std::optional(std::move(later)) : std::nullopt;
  }
  return std::nullopt;
}

Repair repair_of(const Change& cause) {
  Repair out;
  out.undo = cause.type == Change::Type::kCreated ? Repair::Undo::kNoHelp : Repair::Undo::kHeals;
  return out;
}

}  // namespace

std::optional<diagnosis::Finding> problem_below(Reader& reader, const ObjectKey& owner) {
  diagnosis::Moment moment;
  moment.now = reader.now_ns() / kSecond;
  moment.patient = reader.options().patient;
  diagnosis::SourceView view(reader, reader.options().at, moment);
  std::optional<diagnosis::Finding> out;
  std::pair<bool, size_t> best;
  for (diagnosis::Finding& finding : diagnosis::diagnose_all(view, owner.ns)) {
    std::pair rank(!diagnosis::is_custom(*finding.subject.kind),
                   finding.subject == owner ? 0 : levels_up_to(reader, finding.subject, owner));
    if (rank.second == 0 || rank <= best) continue;
    best = rank;
    out = std::move(finding);
  }
  return out;
}

std::optional<diagnosis::Finding> root_of_custom(Reader& reader, const diagnosis::Finding& finding,
                                                 const ObjectKey& asked) {
  auto below = problem_below(reader, finding.subject);
  if (below && !diagnosis::is_custom(*below->subject.kind)) return below;
  auto own = edit_before(reader, finding, finding.subject);
  for (const ObjectKey& input : named_by(reader, finding.subject)) {
    // The certificate in a Secret expires because its operator fails, not the other way round.
    if (input == asked || input.kind->confidential || adds_reference(reader, own, input)) continue;
    auto root = reader.diagnose(input, false);
    if (root && root->start <= finding.start + kReportSeconds) return root;
  }
  return below;
}

Repair find_custom_cause(Reader& reader, const Case& problem, Explanation* out) {
  const diagnosis::Finding& finding = problem.finding;
  auto own = edit_before(reader, finding, finding.subject);
  std::optional<Change> cause;
  for (Change& change : changes_of_inputs(reader, finding)) {
    if (!cause && is_likelier(reader, finding, change, own)) {
      cause = std::move(change);
    } else if (is_recent(finding, change)) {
      out->others.push_back(std::move(change));
    }
  }
  if (cause) {
    std::vector<Change> all = changes_of(reader, cause->object);
    if (!all.empty() && all.front().revision > cause->revision) {
      out->notes.push_back(fmt::format("Then {}; the next try may succeed.",
                                       short_text(all.front(), out->subject.ns, reader.now_ns())));
    }
  } else if (own && is_recent(finding, *own)) {
    if (own->type == Change::Type::kCreated)
      out->notes.emplace_back("Nobody has changed it between its creation and the problem.");
    cause = own;
  } else {
    if (!own) out->notes.emplace_back("The history doesn't reach back to a time when it worked.");
    if (own && !reader.lacks_rights()) out->certainty = Certainty::kNoChange;
    return {};
  }
  out->certainty = Certainty::kInferred;
  out->cause = std::move(cause);
  out->since_ns = std::max(out->since_ns, out->cause->time_ns);
  return repair_of(*out->cause);
}

void blame_custom_owner(Reader& reader, Explanation* out, Repair* repair) {
  for (size_t level = 0; level < kMaxOwnerLevels && out->cause && !out->reversal; ++level) {
    Change write = *out->cause;
    auto owner = first_owner_of(last_version_of(reader, write.object), reader.kinds());
    if (!owner || !diagnosis::is_custom(*owner->kind)) return;
    auto asked = latest_edit(
        reader, *owner, [&](const Change& change) { return change.revision < write.revision; });
    if (!asked || asked->type == Change::Type::kDeleted ||
        write.time_ns - asked->time_ns > kOperatorDelay)
      return;
    // An operator may have a person's credentials. It is who has created the object.
    std::vector<Change> own = changes_of(reader, write.object);
    auto created = std::ranges::find(own, Change::Type::kCreated, &Change::type);
    if (write.by_person && (created == own.end() || created->author != write.author)) return;
    // The operator has answered that change before.
    if (asked->type == Change::Type::kCreated && write.type != Change::Type::kCreated) return;
    out->notes.insert(out->notes.begin(),
                      fmt::format("Then {}.", short_text(write, out->subject.ns, reader.now_ns())));
    out->cause = *std::move(asked);
    out->trigger.reset();
    out->certainty = Certainty::kInferred;
    *repair = repair_of(*out->cause);
    repair->by_hand = fmt::format("change {}, which owns {}", name_in(*owner, out->subject.ns),
                                  name_in(write.object, out->subject.ns));
    out->reversal = reversal_of(reader, *out->cause);
    if (!out->reversal) continue;
    repair->by_hand = write.object.kind->builtin_resource() == "pods"
                          ? fmt::format("if the operator doesn't replace the Pod: kubus delete {}",
                                        name_in(write.object, ""))
                          : fmt::format("the operator has yet to change {} back",
                                        name_in(write.object, out->subject.ns));
  }
}

}  // namespace kubus::explanation
