#include "services/history/explanation/obstacles/operators.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/serialize.hpp>

#include "schemas/bus/event_generated.h"
#include "schemas/lib/base/flat_fields.h"
#include "schemas/lib/base/json_reading.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/custom_kind.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/source_view.h"
#include "services/history/explanation/cause/proofs.h"
#include "services/history/explanation/record/clues.h"
#include "services/history/references/references.h"

namespace kubus::explanation {
namespace {

constexpr size_t kMaxOwnerLevels = 5, kMaxNamed = 16;
// An operator may report a problem at an object before it reports it at the cause.
constexpr int64_t kReportSeconds = 10;
// How long after a change its effect may show.
constexpr int64_t kOperatorDelay = 600 * kSecond;
// How soon it must show if no value links the two.
constexpr int64_t kPromptDelay = 60 * kSecond;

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

// Returns the changes that `in_time` accepts and that can matter to an operator, newest first, back
// to the creation. Each has the fields that no later one of them has set again.
std::vector<Change> edits_in_force(Reader& reader, const ObjectKey& key,
                                   const std::function<bool(const Change&)>& in_time) {
  std::vector<Change> out;
  std::set<std::string> later;
  for (Change& change : changes_of(reader, key)) {
    if (out.empty() && !in_time(change)) continue;
    std::erase_if(change.fields, [&](const auto& f) {
      return f.path.starts_with("metadata.") || !later.insert(f.path).second;
    });
    bool edits = change.type == Change::Type::kChanged;
    if (!edits) change.fields.clear();
    if (!edits || !change.fields.empty()) out.push_back(std::move(change));
    if (!edits) break;
  }
  return out;
}

// Whether the text has the field's new value. Single characters and flags occur by chance.
bool has_new_value(std::string_view text, const inquiry::FieldChange& field) {
  if (!field.after || field.after->is_bool()) return false;
  std::string value = bare_text(*field.after);
  return value.size() > 1 && mentions(text, value);
}

// Conditions have whole seconds.
int64_t start_ns_of(const diagnosis::Finding& finding) {
  return (finding.start + 1) * kSecond;
}

// Returns the edits of an object before the finding's subject had its problem.
std::vector<Change> edits_before(Reader& reader, const diagnosis::Finding& finding,
                                 const ObjectKey& key) {
  return edits_in_force(reader, key, [&](const Change& change) {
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
bool adds_reference(Reader& reader, const Change& edit, const ObjectKey& input) {
  auto names = [&](uint64_t at) {
    return std::ranges::count(named_by(reader, edit.object, Revision(at)), input) > 0;
  };
  return edit.type == Change::Type::kChanged && names(edit.revision) && !names(edit.revision - 1);
}

// Whether the edit made the object name `input` while that was missing or had a problem.
bool adds_broken_reference(Reader& reader, const Change& edit, const ObjectKey& input) {
  if (!adds_reference(reader, edit, input)) return false;
  if (reader.diagnose(input, false, Revision(edit.revision), edit.time_ns)) return true;
  // A missing Secret may be one that the operator has yet to create.
  return !input.kind->confidential && !reader.get(input, Revision(edit.revision)) &&
         !reader.get(input) && !reader.lacks_rights();
}

// Returns who has written the object's status last; "" if that is long ago.
std::string operator_of(Reader& reader, const ObjectKey& key) {
  constexpr uint32_t kMaxVersions = 16;
  for (const kit::EventView& event : reader.versions(key, kMaxVersions, false)) {
    if (text_of(event->subresource()) == "status") return change_of(event).author;
  }
  return "";
}

// Weighs the changes of a custom object and of the objects that it names against its message.
class CustomCase {
 public:
  CustomCase(Reader& reader, const Case& problem)
      : reader_(reader),
        finding_(problem.finding),
        symptom_(symptom_in(finding_.message)),
        inputs_(named_by(reader, finding_.subject)),
        own_(edits_before(reader, finding_, finding_.subject)) {}

  enum Link : uint8_t { kNone, kNeverWorked, kFits, kFieldNamed, kValueNamed, kBrokenReference };

  // Returns the changes with their evidence, the strongest first.
  std::multimap<Link, Change, std::greater<>> weigh_all() const {
    std::vector<Change> all = own_;
    std::string its_operator = operator_of(reader_, finding_.subject);
    for (const ObjectKey& input : inputs_) {
      for (Change& change : edits_before(reader_, finding_, input)) {
        // A reference may also name the operator's result.
        bool result = !change.by_person && change.author == its_operator;
        bool unused = std::ranges::any_of(own_, [&](const Change& edit) {
          return edit.revision > change.revision && adds_reference(reader_, edit, input);
        });
        if (change.type != Change::Type::kCreated && !change.by_cluster && !result && !unused)
          all.push_back(std::move(change));
      }
    }
    std::multimap<Link, Change, std::greater<>> out;
    for (Change& change : all) {
      auto [link, evidence] = link_of(change);
      change.evidence = evidence;
      out.emplace(link, std::move(change));
    }
    return out;
  }

 private:
  using Linked = std::pair<Link, const char*>;
  static constexpr Linked kUnlinked = {kNone, "Nothing links it to the failure."};

  bool within(int64_t delay, const Change& change) const {
    return start_ns_of(finding_) - change.time_ns <= delay;
  }

  Linked link_of(const Change& change) const {
    if (change.type == Change::Type::kDeleted) {
      bool was_used = own_.empty() || own_.back().revision < change.revision;
      if (!mentions(finding_.message, change.object.name) &&
          (is_foreign() || (change.object.kind->confidential && !was_used)))
        return kUnlinked;
      return {kBrokenReference, "It names the object that this change deleted."};
    }
    if (!within(kOperatorDelay, change) || was_accepted(change)) return kUnlinked;
    if (change.type == Change::Type::kCreated) {
      if (own_.size() > 1 || is_foreign()) return kUnlinked;
      return {kNeverWorked, "Its status has reported nothing but failures since its creation."};
    }
    for (const ObjectKey& input : inputs_) {
      if (change.object == finding_.subject && adds_broken_reference(reader_, change, input))
        return {kBrokenReference, "This change names an object that was missing or had a problem."};
    }
    Linked best = kUnlinked;
    for (const inquiry::FieldChange& field : change.fields)
      best = std::ranges::max(best, link_of(change, field), {}, &Linked::first);
    return best;
  }

  Linked link_of(const Change& change, const inquiry::FieldChange& field) const {
    std::string name(last_name_of(field.path));
    // The errors of connections are full of numbers.
    if (field.after &&
        naming_of(finding_.message, bare_text(*field.after), name) != Naming::kNone &&
        (field.after->is_string() || !is_foreign()))
      return {kValueNamed, "The operator's message has the value that this change set."};
    if (!within(kPromptDelay, change)) return kUnlinked;
    if (change.object.kind->confidential && symptom_ == Symptom::kRejected)
      return {kFits, "Credentials were refused within a minute of this change of its Secret."};
    if (is_foreign()) return kUnlinked;
    if (!mentions(finding_.message, is_distinctive(name) ? name : field.path)) return kUnlinked;
    return {kFieldNamed, "The operator's message names the field, and came within a minute."};
  }

  // Whether the message is about a peer or a machine.
  bool is_foreign() const { return symptom_ != Symptom::kOther; }

  // Whether the operator reported success for the subject's change. For a creation, any status
  // without a failure counts.
  bool was_accepted(const Change& change) const {
    constexpr uint32_t kMaxReports = 32;
    if (change.object != finding_.subject) return false;
    bool created = change.type == Change::Type::kCreated;
    for (const kit::EventView& event : reader_.versions(change.object, kMaxReports, true)) {
      if (event.revision().value() <= change.revision) return false;
      Object version = event.object().value_or(Object());
      boost::json::object status = section_of(version, "status");
      if (status.empty() || diagnosis::may_have_finding(version)) continue;
      if (created || std::ranges::any_of(array_in(status, "conditions"), [&](const auto& c) {
            return text_in(c, "type") == "Ready" && text_in(c, "status") == "True" &&
                   number_in(c, "observedGeneration") == version.generation();
          }))
        return true;
    }
    return created;
  }

  Reader& reader_;
  const diagnosis::Finding& finding_;
  Symptom symptom_;
  std::vector<ObjectKey> inputs_;
  std::vector<Change> own_;
};

// Returns the change of the owner that an operator's write carries out: the one whose value it
// has, or else the one just before it, unless somebody else made one then too.
std::optional<Change> request_behind(Reader& reader, const ObjectKey& owner, const Change& write) {
  std::vector<Change> edits = edits_in_force(
      reader, owner, [&](const Change& edit) { return edit.revision < write.revision; });
  auto drop_older = [&](int64_t delay) {
    std::erase_if(edits, [&](const Change& edit) {
      return edit.type == Change::Type::kDeleted || write.time_ns - edit.time_ns > delay;
    });
  };
  drop_older(kOperatorDelay);
  std::string before, after;
  for (const inquiry::FieldChange& field : write.fields) {
    before += boost::json::serialize(field.before.value_or(nullptr)) + " ";
    after += boost::json::serialize(field.after.value_or(nullptr)) + " ";
  }
  for (const Change& edit : edits) {
    for (const inquiry::FieldChange& field : edit.fields) {
      if (has_new_value(after, field) && !has_new_value(before, field)) return edit;
    }
  }
  // An operator creates the parts of a new object one after the other.
  if (edits.size() != 1 || edits[0].type != Change::Type::kCreated)
    drop_older(kReportSeconds * kSecond);
  if (edits.empty() ||
      std::ranges::count(edits, edits[0].author, &Change::author) != std::ssize(edits))
    return {};
  return edits[0];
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
  auto own = edits_before(reader, finding, finding.subject);
  for (const ObjectKey& input : named_by(reader, finding.subject)) {
    // The certificate in a Secret expires because its operator fails, not the other way round.
    if (input == asked || input.kind->confidential) continue;
    if (std::ranges::any_of(
            own, [&](const Change& edit) { return adds_broken_reference(reader, edit, input); }))
      continue;
    auto root = reader.diagnose(input, false);
    if (root && root->start <= finding.start + kReportSeconds) return root;
  }
  return below;
}

Repair find_custom_cause(Reader& reader, const Case& problem, Explanation* out) {
  out->checked.push_back(name_in(problem.finding.subject, out->subject.ns));
  for (const ObjectKey& input : named_by(reader, problem.finding.subject))
    out->checked.push_back(name_in(input, out->subject.ns));
  auto changes = CustomCase(reader, problem).weigh_all();
  for (const auto& one : changes) list_unblamed({one.second}, out);
  if (changes.empty() || changes.begin()->first == CustomCase::kNone) {
    out->evidence = "Nothing links the operator's message to a recorded change.";
    if (!changes.empty() && out->others.empty() && !reader.lacks_rights())
      out->certainty = Certainty::kNoChange;
    return {};
  }
  const auto& [link, cause] = *changes.begin();
  if (size_t rivals = changes.count(link); rivals > 1) {
    out->evidence =
        fmt::format("The evidence doesn't separate {} changes, so none is blamed.", rivals);
    return {};
  }
  convict(cause, Certainty::kInferred, cause.evidence, out);
  std::vector<Change> all = changes_of(reader, cause.object);
  if (cause.object != problem.finding.subject && !all.empty() &&
      all.front().revision > cause.revision) {
    out->notes.push_back(fmt::format("Then {}; the next try may succeed.",
                                     short_text(all.front(), out->subject.ns, reader.now_ns())));
  }
  return repair_of(*out->cause);
}

void blame_custom_owner(Reader& reader, Explanation* out, Repair* repair) {
  for (size_t level = 0; level < kMaxOwnerLevels && out->cause && !out->reversal; ++level) {
    Change write = *out->cause;
    auto owner = first_owner_of(last_version_of(reader, write.object), reader.kinds());
    if (!owner || !diagnosis::is_custom(*owner->kind)) return;
    auto asked = request_behind(reader, *owner, write);
    if (!asked) return;
    // An operator may have a person's credentials. It is who has created the object.
    std::vector<Change> own = changes_of(reader, write.object);
    auto created = std::ranges::find(own, Change::Type::kCreated, &Change::type);
    if (write.by_person && (created == own.end() || created->author != write.author)) return;
    // The operator has answered that change before.
    if (asked->type == Change::Type::kCreated && write.type != Change::Type::kCreated) return;
    out->notes.insert(out->notes.begin(),
                      fmt::format("Then {}.", short_text(write, out->subject.ns, reader.now_ns())));
    out->cause = *std::move(asked);
    out->evidence = fmt::format("The operator's write followed this change. About that write: {}",
                                out->evidence);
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
