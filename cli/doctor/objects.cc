#include <fmt/format.h>

#include <algorithm>

#include "cli/doctor/checks.h"
#include "schemas/core/v1/componentstatus_generated.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/schema/registry.h"
#include "services/common/diagnosis/diagnose.h"
#include "services/common/diagnosis/source_view.h"
#include "services/common/explanation/explanation.h"

namespace kubus::cli {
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

}  // namespace

std::vector<Object> other_working_nodes(Session& session, const ClusterConfig& config) {
  constexpr size_t kMaxNodes = 16;
  auto release_of = [](const Object& node) {
    const auto* status = node.as<core::v1::Node>()->status();
    return status && status->node_info() ? string_of(status->node_info()->kubelet_version()) : "";
  };
  std::vector<Object> out;
  auto all = session.list_all(schema::builtin_kind("", "nodes"), "", "", "");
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
  options.output = options.way_back = false;
  auto all = explanation::explain_all(session, "", options);
  if (!all) return {check_components(components->items), failure(all.error())};
  Check nodes{"nodes", {}, "all work"};
  Check applications{"applications", {}, "workloads, Services, claims and certificates work"};
  for (const explanation::Explanation& problem : all->problems)
    (problem.subject.kind->builtin_resource() == "nodes" ? nodes : applications)
        .problems.push_back(finding_of(problem));
  std::vector<Check> out{check_components(components->items), nodes, applications,
                         check_deletions(all->deletions)};
  // The store of an earlier release doesn't have the kind.
  auto subscriptions =
      session.list_all(schema::builtin_kind("kubus.io", "subscriptions"), "", "", "");
  if (subscriptions && !subscriptions->items.empty())
    out.push_back(check_subscriptions(subscriptions->items));
  return out;
}

}  // namespace kubus::cli
