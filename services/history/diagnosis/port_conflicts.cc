// The findings of nodes, Ingresses and Gateways whose port leads to a workload or Service.
#include <algorithm>

#include "schemas/lib/codec/codec.h"
#include "schemas/problems/v1/problems_generated.h"
#include "services/common/kinds/machine_ports/owners.h"
#include "services/common/kinds/requests/names.h"
#include "services/history/diagnosis/checks.h"
#include "services/history/diagnosis/indexes.h"

namespace kubus::diagnosis {
namespace {

// Few readers may read nodes, so the Problem itself names the holder.
Finding conflict_finding(const Object& subject, const Object& node,
                         const machine_ports::Conflict& conflict) {
  return finding_of(
      subject, Reason::kPortConflict,
      fmt::format("Port {} of node {} belongs to {}, so {} gets no connections there",
                  conflict.holder.port_text(), node.name(), conflict.holder.owner_text(),
                  subject.kind().builtin_name() == "Gateway" ? "the Gateway"
                                                             : conflict.listener.owner_text()),
      std::max(last_write_of(node), creation_of(subject)));
}

bool has_own_class(View& view, const Object& subject, const boost::json::value& spec) {
  const bool is_gateway = subject.kind().builtin_name() == "Gateway";
  const std::string name = string_in(spec, is_gateway ? "gatewayClassName" : "ingressClassName");
  const schema::KindInfo& classes =
      schema::builtin_kind(subject.kind().group, is_gateway ? "gatewayclasses" : "ingressclasses");
  const Object found =
      view.find({&classes, "", name.empty() ? requests::kOwnClass : name}).value_or(Object());
  return found && text_in(codec::part_to_value(found.kind(), found.bytes(), "spec"),
                          is_gateway ? "controllerName" : "controller") == "kubus.io/ingress";
}

}  // namespace

Verdict check_ports_of_node(const Object& node) {
  for (const machine_ports::Conflict& conflict : machine_ports::Record::of(node).conflicts()) {
    if (conflict.listener.owner != machine_ports::kIngress)
      return conflict_finding(node, node, conflict);
  }
  return {};
}

Verdict check_ports_of_site(View& view, const Object& subject) {
  auto* indexes = dynamic_cast<Indexes*>(&view);
  if (indexes == nullptr) {
    const Object problem = view.find(problem_key(subject.key())).value_or(Object());
    const auto* spec = problem ? spec_of(problem) : nullptr;
    if (spec == nullptr || text_of(spec->reason()) != name_of(Reason::kPortConflict)) return {};
    return finding_of(subject, Reason::kPortConflict, string_of(spec->impact()),
                      spec->start().value_or(0));
  }
  for (const Object& node : indexes->nodes_with_port_conflicts()) {
    const boost::json::value spec = codec::part_to_value(subject.kind(), subject.bytes(), "spec");
    if (!has_own_class(view, subject, spec)) break;
    for (const machine_ports::Conflict& conflict : machine_ports::Record::of(node).conflicts()) {
      auto has_port = [&](const boost::json::value& listener) {
        return number_in(listener, "port") == conflict.holder.port &&
               conflict.holder.protocol == "TCP";
      };
      if (subject.kind().builtin_name() == "Gateway"
              ? std::ranges::any_of(array_in(spec, "listeners"), has_port)
              : conflict.listener.owner == machine_ports::kIngress)
        return conflict_finding(subject, node, conflict);
    }
  }
  return {};
}

}  // namespace kubus::diagnosis
