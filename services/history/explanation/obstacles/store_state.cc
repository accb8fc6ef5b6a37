// Problems of the store itself, and of the settings.
#include "bus/kit/requests.h"
#include "schemas/bus/majority.h"
#include "schemas/bus/store_disk.h"
#include "schemas/lib/base/strings.h"
#include "services/common/kinds/settings/cluster_settings.h"
#include "services/history/explanation/cause/proofs.h"
#include "services/history/explanation/obstacles/stuck.h"

namespace kubus::explanation {

Repair describe_full_store(Reader& reader, const ObjectKey& ns, Explanation* out) {
  out->fault = Fault::kMachine;
  out->evidence = "The store has measured the free space on its disk.";
  for (const Change& report : touching(changes_of(reader, ns), {wire::kStoreDiskAnnotation})) {
    if (report.fields.empty()) break;
    out->since_ns = report.time_ns;
    if (!report.fields[0].before) break;
  }
  return {};
}

Repair find_setting_cause(Reader& reader, Explanation* out) {
  std::set<std::string> refused;
  for (const settings::MachineEntry& machine : settings::machines_of(reader.get(settings::key()))) {
    if (machine.state != settings::kRefused) continue;
    for (const auto& field : machine.in_force) refused.insert("spec." + std::string(field.key()));
  }
  // Later changes are held back with the harmful one, so several fields can be refused.
  std::vector<Change> suspects;
  for (Change& change : changes_of(reader, settings::key())) {
    size_t sets = 0;
    for (const inquiry::FieldChange& field : change.fields)
      sets += refused.erase(field.path.substr(0, field.path.find_first_of(".[", sizeof "spec")));
    if (sets > 0) suspects.push_back(std::move(change));
  }
  if (suspects.size() == 1)
    return convict(suspects.front(), Certainty::kRecorded, "The machine has refused nothing else.",
                   out);
  out->evidence = "The machine has refused these changes together.";
  out->others = std::move(suspects);
  return {};
}

std::optional<Explanation> missing_majority(Reader& reader, const ObjectKey& readable) {
  // `kubus doctor`, which is patient, has its own check of the members.
  if (reader.options().at || reader.options().patient) return {};
  bool lists = readable.name.empty();
  wire::RequestT request = kit::request_for(lists ? wire::Verb::List : wire::Verb::Get, readable);
  if (lists) request.operations[0]->limit = 1;
  auto answer = reader.call(std::move(request));
  auto reports_it = [](const std::string& warning) {
    return warning.starts_with(wire::kNoMajority);
  };
  if (!answer || std::ranges::none_of(strings_of(answer->outcome().warnings()), reports_it))
    return {};
  Explanation out;
  out.subject = {&schema::builtin_kind("", "namespaces"), "", "kube-system"};
  out.state = Explanation::State::kProblem;
  out.reason = "NoMajority";
  out.summary = "This member of the store is cut off, so its answers may be out of date";
  out.message = wire::kNoMajority;
  out.way_back.advice =
      "ask on another machine of the control plane; `kubus member list` shows the members";
  out.now_ns = reader.now_ns();
  return out;
}

}  // namespace kubus::explanation
