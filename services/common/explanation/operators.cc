#include "services/common/explanation/operators.h"

#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/custom_kind.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/diagnosis/diagnose.h"
#include "services/common/diagnosis/source_view.h"
#include "services/common/explanation/changes.h"

namespace kubus::explanation {
namespace {

constexpr size_t kMaxOwnerLevels = 5;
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
    if (change.type == Change::Type::kDeleted) break;
    if (change.type == Change::Type::kCreated) change.fields.clear();
    if (change.type == Change::Type::kCreated || !change.fields.empty()) return std::move(change);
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

Repair find_custom_cause(Reader& reader, const Case& problem, Explanation* out) {
  // Conditions have whole seconds.
  int64_t began = (problem.finding.start + 1) * kSecond;
  auto edit = latest_edit(reader, problem.finding.subject, [&](const Change& change) {
    if (change.time_ns >= began) return false;
    return change.type == Change::Type::kCreated ||
           !reader.diagnose(change.object, false, Revision(change.revision - 1), change.time_ns);
  });
  if (!edit) {
    out->notes.emplace_back("The history doesn't reach back to a time when it worked.");
    return {};
  }
  out->certainty = Certainty::kNoChange;
  if (began - edit->time_ns > kOperatorDelay) return {};
  if (edit->type == Change::Type::kCreated)
    out->notes.emplace_back("Nobody has changed it between its creation and the problem.");
  out->certainty = Certainty::kInferred;
  out->cause = *std::move(edit);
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
    if (!asked || write.time_ns - asked->time_ns > kOperatorDelay) return;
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
  }
}

}  // namespace kubus::explanation
