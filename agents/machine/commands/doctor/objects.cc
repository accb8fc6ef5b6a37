#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "agents/machine/commands/doctor/checks.h"
#include "bus/kit/requests.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/core/v1/componentstatus_generated.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/utf8.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/repair.h"
#include "schemas/lib/schema/registry.h"
#include "services/common/kinds/confinement/confinement.h"
#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/kept/calls.h"
#include "services/history/diagnosis/diagnose.h"
#include "services/history/diagnosis/source_view.h"
#include "services/history/explanation/explanation.h"

namespace kubus::machine::commands {
namespace {

// Returns the condition of that type, or null.
template <class Holder>
auto condition_named(const Holder* status, std::string_view type)
    -> decltype(status->conditions()->Get(0)) {
  if (status == nullptr || status->conditions() == nullptr) return nullptr;
  for (const auto* condition : *status->conditions()) {
    if (text_of(condition->type()) == type) return condition;
  }
  return nullptr;
}

Check check_components(const std::vector<Object>& components) {
  Check out{"control plane", {}, fmt::format("{} checked", components.size())};
  for (const Object& component : components) {
    const auto* healthy = condition_named(component.as<core::v1::ComponentStatus>(), "Healthy");
    if (healthy == nullptr || text_of(healthy->status()) == "True") continue;
    // The others then can't renew their Leases, and a restart doesn't help them.
    if (component.name() == "etcd-0")
      return {out.subject,
              {{string_of(healthy->error()),
                "free space on its disk; even deletes are refused until then"}}};
    out.problems.push_back(
        {fmt::format("{} doesn't work: {}", component.name(), text_of(healthy->error())),
         "read its log; `kubus up --restart`"});
  }
  return out;
}

// The report is part of support bundles, so it has no values of fields and no output.
Finding finding_of(const explanation::Explanation& problem) {
  std::string name = explanation::name_in(problem.subject, "");
  Finding out{fmt::format("{}: {}", name, problem.summary), problem.way_back.advice};
  if (!problem.message.empty()) out.what += fmt::format(": {}", problem.message);
  if (!problem.cause && !out.remedy.empty()) return out;
  out.remedy = fmt::format("`kubus why {}` shows the way back", name);
  if (!problem.cause) return out;
  out.remedy = fmt::format(
      "{} ({}); {}", explanation::short_text(*problem.cause, problem.subject.ns, problem.now_ns),
      problem.certainty == explanation::Certainty::kRecorded ? "the cause" : "the likely cause",
      out.remedy);
  return out;
}

// Deleting a namespace is no problem, but it may have been a mistake.
Check check_deletions(const std::vector<explanation::Explanation>& deletions) {
  Check out{"namespaces", {}, deletions.empty() ? "none deleted in the last hour" : ""};
  for (const explanation::Explanation& one : deletions) {
    if (!one.cause) continue;
    out.summary += fmt::format("{}{}: `kubus why {}`", out.summary.empty() ? "" : "; ",
                               explanation::short_text(*one.cause, "", one.now_ns),
                               explanation::name_in(one.subject, ""));
  }
  return out;
}

// One that doesn't deliver can't report that itself. Its error can quote the target's answer, so it
// stays out of the report.
Check check_subscriptions(const std::vector<Object>& subscriptions) {
  Check out{"subscriptions", {}, fmt::format("{} checked", subscriptions.size())};
  for (const Object& one : subscriptions) {
    std::string state = one.field("status.state").value_or("");
    if (state.empty() || state == "Active") continue;
    out.problems.push_back(
        {fmt::format("subscription/{} in {} doesn't deliver: {}", one.name(), one.ns(),
                     printable(state)),
         fmt::format("`kubus get subscription {} -n {}` shows the error", one.name(), one.ns())});
  }
  return out;
}

// Pods run without the measurement, so its absence is no problem.
Check check_calls(const std::vector<Object>& nodes) {
  size_t measuring = 0;
  std::string example;
  for (const Object& node : nodes) {
    const Status measures = kept::check_measures_calls(node);
    if (measures) ++measuring;
    if (!measures && example.empty() && node.annotation(kept::kHoursAnnotation))
      example = printable(fmt::format("; node {}: {}", node.name(), measures.error().message));
  }
  return {
      "calls", {}, fmt::format("measured on {} of {} nodes{}", measuring, nodes.size(), example)};
}

// Whether the binding gives a person or group more than the role `view`.
bool lets_people_write(const Object& binding) {
  const boost::json::value fields = codec::to_value(binding.kind(), binding.bytes());
  return text_in(object_in(fields, "roleRef"), "name") != "view" &&
         std::ranges::any_of(array_in(fields, "subjects"), [](const boost::json::value& subject) {
           return text_in(subject, "kind") != "ServiceAccount" &&
                  !text_in(subject, "name").starts_with("system:");
         });
}

// An administrator may trust these people, so this is only a warning.
Check check_confinement(Session& session) {
  Check out{"confinement", {}, "no person can write in an unconfined namespace by a RoleBinding"};
  auto bindings = session.list_all(
      schema::builtin_kind("rbac.authorization.k8s.io", "rolebindings"), "", "", "");
  auto namespaces = session.list_all(schema::builtin_kind("", "namespaces"), "", "", "");
  if (!bindings || !namespaces) return {out.subject, {}, "not checked"};
  std::set<std::string_view> with_people;
  for (const Object& binding : bindings->items) {
    if (lets_people_write(binding)) with_people.insert(binding.ns());
  }
  std::vector<std::string_view> names;
  for (const Object& ns : namespaces->items) {
    if (with_people.contains(ns.name()) && !confinement::is_confined(ns))
      names.push_back(ns.name());
  }
  if (names.empty()) return out;
  out.warnings.push_back(
      {fmt::format("people have roles in unconfined namespaces, from which they can harm the "
                   "others: {}",
                   fmt::join(names, ", ")),
       fmt::format("`kubus confine {}` shows what would break, and asks before it confines",
                   names.front())});
  return out;
}

// The API's path of an object whose name can't be typed.
std::string encoded_path(const Object& object) {
  const schema::KindInfo& kind = object.kind();
  std::string out = fmt::format("/{}/{}/", kind.group.empty() ? "api" : "apis", kind.api_version());
  if (kind.namespaced) out += fmt::format("namespaces/{}/", printable(object.ns()));
  out += kind.resource + "/";
  for (uint8_t byte : as_bytes(object.name())) {
    if (std::isalnum(byte) || byte == '-' || byte == '.') {
      out += static_cast<char>(byte);
    } else {
      append_hex("%", byte, &out, HexCase::kUpper);
    }
  }
  return out;
}

// `bytes`: an object that codec::verify() refuses.
Finding finding_of_malformed(const schema::KindInfo& kind, ByteView bytes) {
  Object object = Object::trusted(kind, Payload::copy_of(bytes));  // not read before the next check
  // Every kind's table starts with its metadata.
  if (!codec::verify_layout(kind, object.bytes()) || !object.as<core::v1::Node>()->metadata()) {
    return {fmt::format("one of the {} is damaged", kind.qualified_resource()),
            "`kubus store check` shows where"};
  }
  std::string name = fmt::format("{}/{}", kind.qualified_resource(), printable(object.name()));
  if (kind.namespaced) name += fmt::format(" -n {}", printable(object.ns()));
  if (!valid_utf8(object.name())) {
    return {fmt::format("{} has a name that isn't UTF-8", name),
            fmt::format("delete it: `kubectl delete --raw {}`", encoded_path(object))};
  }
  if (!codec::repaired(kind, object.bytes())) {
    return {fmt::format("{} can't be read, so components ignore it", name),
            fmt::format("delete it: `kubectl delete --raw {}`", encoded_path(object))};
  }
  return {fmt::format("{} has text that isn't UTF-8, which is shown as '?'", name),
          fmt::format("any update repairs it: `kubectl annotate {} repaired=yes`", name)};
}

// Reads the stored bytes: the client's lists repair or leave out such objects.
Check check_stored_objects(Session& session) {
  constexpr size_t kMaxNamed = 20;
  Check out{"objects"};
  size_t read = 0, malformed = 0;
  for (const schema::KindInfo* kind : session.kinds().kinds()) {
    if (!kind->stored || std::ranges::count(kind->verbs, "watch") == 0) continue;
    std::string token;
    do {
      wire::RequestT request = kit::request_for(wire::Verb::List, {kind, "", ""});
      request.operations[0]->continue_token = token;
      auto answer = session.call(std::move(request));
      // The store of an earlier release doesn't have all kinds.
      if (!answer && answer.error().code == Code::kNotFound) break;
      if (!answer) {
        out.problems.push_back({fmt::format("{} can't be listed: {}", kind->qualified_resource(),
                                            answer.error().message),
                                fmt::format("read {}/store.log", session.layout().logs())});
        return out;
      }
      token = string_of(answer->outcome().continue_token());
      const auto* items = answer->outcome().items();
      for (flatbuffers::uoffset_t i = 0; items && i < items->size(); ++i, ++read) {
        const auto* item = items->Get(i)->bytes();
        ByteView bytes = item ? ByteView(item->data(), item->size()) : ByteView();
        if (!codec::verify(*kind, bytes) && ++malformed <= kMaxNamed)
          out.problems.push_back(finding_of_malformed(*kind, bytes));
      }
    } while (!token.empty());
  }
  if (malformed > kMaxNamed) {
    out.problems.push_back({fmt::format("{} more objects are malformed", malformed - kMaxNamed),
                            "repair the others, and run `kubus doctor` again"});
  }
  out.summary = fmt::format("all {} can be read", read);
  return out;
}

}  // namespace

std::vector<Object> other_working_nodes(Session& session, const ClusterConfig& config) {
  constexpr size_t kMaxNodes = 16;
  auto release_of = [](const Object& node) {
    const auto* status = node.as<core::v1::Node>()->status();
    return status && status->node_info() ? string_of(status->node_info()->kubelet_version()) : "";
  };
  std::vector<Object> out;
  auto all = session.list_all(schema::builtin_kind("", "nodes"), "", guests::kOtherNodes, "");
  if (!all) return out;
  diagnosis::Moment moment;
  moment.now = session.host().ports().clock.wall_seconds();
  moment.patient = false;
  diagnosis::SourceView view(session, Revision(), moment);
  auto own = std::ranges::find(all->items, config.node, &Object::name);
  for (const Object& node : all->items) {
    bool other_release = own != all->items.end() && release_of(*own) != release_of(node);
    bool simulated = node.name().starts_with(std::string(kHollowPrefix) + "-");
    if (node.name() == config.node || other_release || simulated || diagnosis::diagnose(view, node))
      continue;
    if (out.size() < kMaxNodes) out.push_back(node);
  }
  return out;
}

std::vector<Check> check_objects(Session& session) {
  auto failure = [&](const Error& error) {
    return Check{"store",
                 {{"it doesn't list objects: " + error.message,
                   "read store.log and nats-server.log in " + session.layout().logs()}}};
  };
  auto components = session.list_all(schema::builtin_kind("", "componentstatuses"), "", "", "");
  if (!components) return {failure(components.error())};
  explanation::Options options;
  options.patient = true;
  options.way_back = false;  // the output is evidence, and stays out of the report
  auto all = explanation::explain_all(session, "", options);
  if (!all) return {check_components(components->items), failure(all.error())};
  Check nodes{"nodes", {}, "all work"};
  Check applications{"applications", {}, "workloads, Services, claims and certificates work"};
  for (const explanation::Explanation& problem : all->problems) {
    Check& check = problem.subject.kind->builtin_resource() == "nodes" ? nodes : applications;
    // These may be intended, and scripts may rely on the exit code after an upgrade.
    const bool is_mild = problem.reason == name_of(diagnosis::Reason::kHostConflict) ||
                         problem.reason == name_of(diagnosis::Reason::kPortConflict);
    (is_mild ? check.warnings : check.problems).push_back(finding_of(problem));
  }
  std::vector<Check> out{check_components(components->items),
                         nodes,
                         applications,
                         check_deletions(all->deletions),
                         check_stored_objects(session),
                         check_confinement(session)};
  if (auto listed = session.list_all(schema::builtin_kind("", "nodes"), "", "", ""))
    out.push_back(check_calls(listed->items));
  // The store of an earlier release doesn't have the kind.
  auto subscriptions =
      session.list_all(schema::builtin_kind("kubus.io", "subscriptions"), "", "", "");
  if (subscriptions && !subscriptions->items.empty())
    out.push_back(check_subscriptions(subscriptions->items));
  return out;
}

}  // namespace kubus::machine::commands
