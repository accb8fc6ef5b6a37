// What is behind a deletion that doesn't end.
#include <fmt/ranges.h>

#include "bus/actors.h"
#include "bus/kit/requests.h"
#include "schemas/bus/event_generated.h"
#include "services/common/kinds/storage/storage.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/explanation/cause/deletions.h"
#include "services/history/explanation/cause/proofs.h"
#include "services/history/explanation/obstacles/stuck.h"

namespace kubus::explanation {
namespace {

constexpr uint32_t kMaxRemaining = 100;

std::vector<std::string> finalizers_on(const Object& object) {
  return object ? strings_of(object.meta().finalizers()) : std::vector<std::string>();
}

// Returns an object that a namespace or a definition waits for; else the finding's own object.
Object last_in_deletion(Reader& reader, const diagnosis::Finding& finding) {
  Object whole = finding.pod ? finding.pod : reader.get(finding.subject), out;
  if (!whole) return {};
  bool is_namespace = whole.kind().builtin_resource() == "namespaces";
  if (!is_namespace && whole.kind().builtin_resource() != "customresourcedefinitions") return whole;
  std::string remaining;
  boost::json::object status = section_of(whole, "status");
  for (const auto& condition : array_in(status, "conditions"))
    remaining += text_in(condition, "message");
  for (const schema::KindInfo* kind : reader.kinds().kinds()) {
    std::string name = kind->qualified_resource();
    if (!kind->stored || !(is_namespace ? has_phrase(remaining, fmt::format(" {} has", name))
                                        : name == whole.name()))
      continue;
    for (const Object& one :
         reader.list(*kind, is_namespace ? finding.subject.name : "", "", kMaxRemaining)) {
      // The rest of a namespace waits for its Pods.
      if (!out || (finalizers_on(out).empty() && !finalizers_on(one).empty())) out = one;
    }
    if (out && out.kind().builtin_resource() == "pods") break;
  }
  return out ? out : whole;
}

// Returns the Pod that keeps a claim, or the claim that keeps a volume.
Object user_of_storage(Reader& reader, const Object& object) {
  if (object.kind().builtin_resource() == "persistentvolumes") {
    boost::json::object claim = object_in(section_of(object, "spec"), "claimRef");
    if (claim.empty()) return {};
    return reader.get({&schema::builtin_kind("", "persistentvolumeclaims"),
                       string_in(claim, "namespace"), string_in(claim, "name")});
  }
  if (object.kind().builtin_resource() != "persistentvolumeclaims") return {};
  for (const Object& pod :
       reader.list(schema::builtin_kind("", "pods"), std::string(object.ns()), "", 0)) {
    if (std::ranges::count(storage::claims_of(pod), object.name(), &storage::PodClaim::name) > 0)
      return pod;
  }
  return {};
}

// Controllers don't record that admission refuses them, so the next step is tried in a dry run.
std::string refusal_of_removal(Reader& reader, const Object& object) {
  if (reader.options().at || !reader.options().way_back ||
      (object.terminating() && finalizers_on(object).empty()))
    return "";
  wire::RequestT request =
      object.terminating()
          ? kit::merge_patch_request(object.key(), R"({"metadata":{"finalizers":null}})", {})
          : kit::delete_request(object.key(), std::nullopt, {});
  request.dry_run = true;
  auto answer = reader.source().call(std::move(request));
  if (answer) return "";
  const diagnosis::Report report = diagnosis::report_in(answer.error().message);
  return report.webhook.empty() && report.policy.empty() ? "" : answer.error().message;
}

Repair blame_deletion_policy(Reader& reader, const diagnosis::Report& report, Explanation* out) {
  constexpr const char* kGroup = "admissionregistration.k8s.io";
  ObjectKey policy{&schema::builtin_kind(kGroup, "validatingadmissionpolicies"), "", report.policy};
  ObjectKey binding{&schema::builtin_kind(kGroup, "validatingadmissionpolicybindings"), "",
                    report.binding};
  std::vector<Change> changes = touching(changes_after(reader, {policy, binding}, 0), {"spec."});
  Repair repair;
  out->evidence = fmt::format("In a dry run, {} refuses the next step.", name_in(policy, ""));
  // With edits or parameters, the record doesn't show which of them makes the policy refuse.
  if (changes.size() == 2 && !section_of(reader.get(policy), "spec").contains("paramKind") &&
      std::ranges::count(changes, Change::Type::kCreated, &Change::type) == 2) {
    Change last = std::ranges::max(changes, {}, &Change::revision);
    last.fields.clear();
    repair = convict(last, Certainty::kRecorded, out->evidence, out);
  }
  list_unblamed(changes, out);
  repair.by_hand = fmt::format("change or delete {}", name_in(binding, ""));
  return repair;
}

// Returns the change that added the object's first finalizer.
std::optional<Change> addition_of_finalizer(Reader& reader, const Object& object) {
  std::string name = finalizers_on(object).front();
  std::optional<Change> out;
  for (const kit::EventView& event : reader.versions(object.key(), kMaxRemaining, true)) {
    if (!event.object()) break;
    if (std::ranges::count(finalizers_on(*event.object()), name) == 0) return out;
    out = change_of(event);
    out->fields = {{"metadata.finalizers", {}, boost::json::value(name)}};
    if (out->type == Change::Type::kCreated) return out;
  }
  return {};
}

// Returns the workloads that ran with the service account that made a change.
std::vector<ObjectKey> workloads_behind(Reader& reader, const Change& change) {
  inquiry::Events write = reader.versions(change.object, 1, false, Revision(change.revision));
  std::vector<std::string> user = split(write.empty() ? "" : string_of(write[0]->user()), ':');
  std::vector<ObjectKey> out;
  if (user.size() != 4 || user[1] != "serviceaccount") return out;
  for (const char* resource : {"deployments", "statefulsets"}) {
    for (const Object& one : reader.list(schema::builtin_kind("apps", resource), user[2], "",
                                         kMaxRemaining, Revision(change.revision))) {
      std::string account = string_in(pod_spec_in(one), "serviceAccountName");
      if ((account.empty() ? "default" : account) == user[3]) out.push_back(one.key());
    }
  }
  return out;
}

Repair blame_finalizer(Reader& reader, const Object& object, Explanation* out) {
  out->evidence = "No controller has removed the finalizer, and the record doesn't show why.";
  auto added = addition_of_finalizer(reader, object);
  if (!added || added->by_cluster) return {};
  Repair repair;
  if (added->type == Change::Type::kCreated) {
    out->notes.push_back(fmt::format("It has had the finalizer since {} created it.",
                                     bus::shown_name(added->author)));
  } else if (added->by_person) {
    convict(*added, Certainty::kInferred,
            "This change added the finalizer, and no controller has removed it.", out);
  } else if (std::vector<ObjectKey> all = workloads_behind(reader, *added); all.size() == 1) {
    Check runs{"", "", all, [&](const Scene& scene) { return replicas_of(scene.get(all[0])) > 0; }};
    std::string fact = fmt::format("The account of {} added the finalizer.", name_in(all[0], ""));
    auto stop = repeat(reader, runs, changes_after(reader, all, added->revision)).breach;
    if (Explanation gone; stop && stop->type == Change::Type::kDeleted) {
      find_deletion(reader, all[0], &gone);
      stop = gone.cause;
    }
    if (stop)
      return convict(*stop, Certainty::kInferred, fact + " This change stopped its Pods.", out);
    out->notes.push_back(fact);
    repair.root = reader.diagnose(all[0], true);
  } else {
    out->notes.push_back(fmt::format("{} added the finalizer.", bus::shown_name(added->author)));
  }
  return repair;
}

}  // namespace

std::string obstacle_of_deletion(Reader& reader, const diagnosis::Finding& finding) {
  Object last = last_in_deletion(reader, finding);
  if (!last) return finding.message;
  std::string out = finding.message;
  if (!finding.pod && last.key() != finding.subject) {
    out = fmt::format("it waits for {}", name_in(last.key(), ""));
    if (auto names = finalizers_on(last); !names.empty())
      out += fmt::format(", which has the finalizer {}", fmt::join(names, ", "));
  }
  if (Object user = user_of_storage(reader, last))
    return fmt::format("{}; {} still uses it", out, name_in(user.key(), finding.subject.ns));
  std::string refusal = refusal_of_removal(reader, last);
  return refusal.empty() ? out : fmt::format("{}. The removal is refused: {}", out, refusal);
}

Repair find_finalizer_cause(Reader& reader, const diagnosis::Finding& finding, Explanation* out) {
  Object last = last_in_deletion(reader, finding);
  ObjectKey deleted = finding.pod ? finding.pod.key() : finding.subject;
  Repair repair;
  if (Object user = last ? user_of_storage(reader, last) : Object(); user && !user.terminating()) {
    find_deletion(reader, deleted, out);
    out->evidence = "It was deleted, but is still in use.";
    repair.by_hand = fmt::format("a deletion can't be stopped: save the data before {} is deleted",
                                 name_in(user.key(), out->subject.ns));
    return repair;
  }
  if (!finding.report.policy.empty()) {
    repair = blame_deletion_policy(reader, finding.report, out);
  } else if (!finalizers_on(last).empty() && finding.report.webhook.empty()) {
    repair = blame_finalizer(reader, last, out);
  } else if (last && last.kind().builtin_resource() == "pods") {
    std::string node = last.field("spec.nodeName").value_or("");
    if (!node.empty())
      repair.root = reader.diagnose({&schema::builtin_kind("", "nodes"), "", node}, true);
  }
  Explanation start;
  find_deletion(reader, deleted, &start);
  if (start.cause)
    out->notes.push_back(fmt::format("It has waited since {}.",
                                     short_text(*start.cause, out->subject.ns, reader.now_ns())));
  return repair;
}

}  // namespace kubus::explanation
