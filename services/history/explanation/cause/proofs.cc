#include "services/history/explanation/cause/proofs.h"

#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/rollouts/progress.h"

namespace kubus::explanation {

boost::json::object section_of(const Object& object, std::string_view name) {
  if (!object) return {};
  boost::json::value part = codec::part_to_value(object.kind(), object.bytes(), name);
  return part.is_object() ? std::move(part.get_object()) : boost::json::object();
}

boost::json::object pod_spec_in(const Object& workload) {
  if (!workload) return {};
  return references::pod_spec_of(workload.kind(), json_of(workload));
}

std::vector<Object> events_matching(Reader& reader, const std::string& ns,
                                    const std::string& fields) {
  auto found = reader.list_if_permitted(schema::builtin_kind("", "events"), ns, fields);
  std::ranges::sort(found, {}, &Object::revision);
  return found;
}

std::vector<Change> touching(std::vector<Change> changes, PathParts parts) {
  for (Change& change : changes) {
    std::erase_if(change.fields, [&](const inquiry::FieldChange& field) {
      return std::ranges::none_of(parts, [&](auto part) { return has_phrase(field.path, part); });
    });
  }
  std::erase_if(changes, [](const Change& change) {
    return change.type == Change::Type::kChanged && change.fields.empty();
  });
  return changes;
}

Repair convict(Change change, Certainty certainty, std::string evidence, Explanation* out) {
  Repair repair;
  if (change.type != Change::Type::kCreated || change.object != out->subject)
    repair.undo = Repair::Undo::kHeals;
  std::erase_if(out->others,
                [&](const Change& other) { return other.revision == change.revision; });
  out->since_ns = std::max(out->since_ns, change.time_ns);
  out->cause = std::move(change);
  out->trigger = out->reversal = std::nullopt;
  out->fault = Fault::kNone;
  out->certainty = certainty;
  out->evidence = std::move(evidence);
  return repair;
}

void list_unblamed(std::vector<Change> changes, Explanation* out) {
  constexpr size_t kMaxListed = 8;
  for (Change& change : changes) {
    bool blamed = out->cause && out->cause->revision == change.revision;
    if (!blamed && !change.by_cluster && change.type != Change::Type::kCreated &&
        out->others.size() < kMaxListed)
      out->others.push_back(std::move(change));
  }
}

Repair prove(Reader& reader, const Check& check, const std::vector<Change>& changes,
             Explanation* out) {
  out->checked.push_back(check.name);
  Repetition result = repeat(reader, check, changes);
  if (!result.breach) {
    out->evidence = "No recorded change explains it.";
    return {};
  }
  Repair repair = convict(*result.breach, Certainty::kRecorded,
                          result.breach->type == Change::Type::kCreated
                              ? "It has been so since this creation."
                              : fmt::format("Without this change{}, {}.",
                                            result.heals ? "" : " and later ones", check.success),
                          out);
  return result.heals ? repair : Repair();
}

bool may_have_worked(Reader& reader, const ObjectKey& workload, const Change& change,
                     Progress progress, Revision to) {
  constexpr uint32_t kMaxStatuses = 100;
  for (const kit::EventView& event : reader.versions(workload, kMaxStatuses, true, to)) {
    if (event.revision().value() <= change.revision) return false;
    Object version = event.object().value_or(Object());
    if (!version) break;
    boost::json::object status = section_of(version, "status");
    auto success = codec::parse_time(text_in(status, "lastSuccessfulTime"));
    if (success > change.time_ns / kSecond || number_in(status, "succeeded") > 0) break;
    const rollouts::Progress pods =
        rollouts::progress_of(codec::to_value(version.kind(), version.bytes()).as_object());
    int64_t needed = progress == Progress::kOnePod ? 1 : pods.wanted;
    // Even if all old Pods are ready, this many new ones are.
    if (pods.observed && pods.ready - pods.old_pods() >= needed) break;
  }
  return true;
}

}  // namespace kubus::explanation
