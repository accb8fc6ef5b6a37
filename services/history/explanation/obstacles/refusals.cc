// Routes that the Ingress agents refuse.
#include "services/history/explanation/cause/proofs.h"
#include "services/history/explanation/obstacles/stuck.h"
#include "services/history/explanation/onset/timing.h"

namespace kubus::explanation {

// The agents refuse a route as soon as they see the reason. So the cause is the last change of its
// inputs before that, if it was made just then.
Repair find_refusal_cause(Reader& reader, const Case& problem, Explanation* out) {
  constexpr int64_t kPromptSeconds = 3;
  const diagnosis::Finding& finding = problem.finding;
  bool lacks_class = finding.missing && finding.missing->kind->builtin_name() == "IngressClass";
  if (auto proven = lacks_class ? describe_class(reader, problem.workload, out) : std::nullopt)
    return *proven;
  std::vector<ObjectKey> inputs{finding.subject};
  for (const auto& one :
       references::references_of(*finding.subject.kind, json_of(problem.workload))) {
    if (mentions(finding.message, one.target.name)) inputs.push_back(one.target);
  }
  for (const auto& key : {finding.missing, finding.related}) {
    if (key) inputs.push_back(*key);
  }
  std::vector<Change> changes = changes_after(reader, inputs, 0);
  std::erase_if(changes, [&](const Change& change) {
    auto touches = [&](const auto& field) { return can_touch_requests(change.object, field); };
    if (change.type == Change::Type::kChanged && std::ranges::none_of(change.fields, touches))
      return true;
    int64_t lead = finding.start - change.time_ns / kSecond;
    return lead < 0 || lead > kPromptSeconds ||
           reader.diagnose(finding.subject, false, Revision(change.revision - 1), change.time_ns)
                   .value_or(diagnosis::Finding())
                   .reason == finding.reason;
  });
  Repair repair{.by_hand = "correct what is reported"};
  out->evidence = "No change of the route or of what it names came just before.";
  if (changes.empty()) return repair;
  const Change& last = *std::ranges::max_element(changes, {}, &Change::revision);
  auto is_rival = [&](const Change& other) {
    return other.type != Change::Type::kCreated && other.author != last.author;
  };
  if (std::ranges::any_of(changes, is_rival)) {
    out->evidence = "Several people made changes just before, so none is blamed.";
    out->others = std::move(changes);
    return repair;
  }
  out->cause = last;
  out->certainty = Certainty::kInferred;
  out->evidence = "The problem began right after it.";
  if (out->cause->type == Change::Type::kCreated) {
    out->cause->fields.clear();
  } else {
    repair.undo = Repair::Undo::kHeals;
  }
  return repair;
}

}  // namespace kubus::explanation
