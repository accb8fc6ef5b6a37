#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <boost/json/serialize.hpp>
#include <set>

#include "cli/command/prompt.h"
#include "cli/objects/changes.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/object_meta.h"
#include "services/common/kinds/admission/confined.h"
#include "services/common/kinds/pods/pods.h"
#include "services/common/kinds/settings/cluster_settings.h"

namespace kubus::cli::verb_confine {
namespace {

namespace json = boost::json;
using confinement::Rule;
using Rules = std::set<Rule>;

// In the order of confinement::kRules.
constexpr std::array<std::string_view, confinement::kRules.size()> kEffects{
    "Pods get no privileges, folders or network of a machine.",
    "It gets no port of a machine below 1024.",
    "Services and Gateways can't choose their addresses.",
    "Pods can't have the system's priorities.",
    "It can't connect to link-local addresses, or to other namespaces that don't allow it.",
    "Its Pods yield memory, disk and room to the running sites of other namespaces."};

void declare(Options* options) {
  options->list("except", "RULE", "Lift this rule, and keep the other exceptions");
  options->list("enforce", "RULE", "End the exception for this rule");
  options->flag("lift", "End the confinement");
  options->flag("yes,y", "Don't ask");
  options->flag("dry-run", "Only show the rules and what would break");
}

Result<Rules> rules_in(const Invocation& call, const char* option) {
  Rules out;
  for (const std::string& given : call.options.list(option)) {
    for (const std::string_view name : split_text(given, ',')) {
      const auto rule = confinement::rule_named(name);
      if (!rule) {
        return Error(Code::kBadRequest,
                     fmt::format("--{} takes machine, low-ports, addresses, priorities, network or "
                                 "resources, not \"{}\"",
                                 option, printable(name)));
      }
      out.insert(*rule);
    }
  }
  return out;
}

struct Order {
  Rules except, enforce;

  // Returns the labels and annotations that carry it out.
  json::object metadata_for(const Object& ns) const {
    std::vector<std::string_view> lifted;
    for (const Rule rule : confinement::kRules) {
      const bool was_lifted = confinement::is_confined(ns) && !confinement::binds(ns, rule);
      if (except.contains(rule) || (was_lifted && !enforce.contains(rule)))
        lifted.push_back(confinement::name_of(rule));
    }
    json::object out;
    make_object(out, "labels")[confinement::kLabel] = "true";
    json::value& annotation = make_object(out, "annotations")[confinement::kExcept];
    if (!lifted.empty()) annotation = fmt::format("{}", fmt::join(lifted, ","));
    return out;
  }
};

std::string patch_of(const json::object& metadata) {
  return json::serialize(json::object{{"metadata", metadata}});
}

// Returns the Namespace with only these labels and annotations.
Result<Object> namespace_with(const Object& ns, json::object metadata) {
  const schema::KindInfo& kind = ns.kind();
  metadata["name"] = ns.name();
  if (!metadata.at("annotations").at(confinement::kExcept).is_string())
    metadata.erase("annotations");
  std::vector<codec::Problem> problems;
  auto bytes = codec::from_json(kind, patch_of(metadata), &problems);
  if (!bytes) return bytes.error();
  return Object::trusted(kind, Payload::copy_of(*bytes));
}

// Returns a line for each violation. Leaves out the objects that a listed workload controls.
Result<std::string> breaking_objects(Session& session, const std::string& name,
                                     const Object& planned) {
  const auto cluster = session.get(settings::key());
  const json::object spec = cluster ? settings::spec_of(*cluster) : json::object();
  std::set<std::string, std::less<>> listed;
  std::string out;
  for (const auto& [group, resource] : confinement::kJudgedKinds) {
    const schema::KindInfo& kind = schema::builtin_kind(group, resource);
    auto page = session.list_all(kind, name, "", "");
    if (!page) return page.error();
    for (const Object& object : page->items) {
      listed.emplace(object.uid());
      const auto* owner = controller_reference(object);
      if (owner != nullptr && listed.contains(text_of(owner->uid()))) continue;
      if (resource == "pods" && pods::is_finished(object)) continue;
      const json::value fields = codec::to_value(kind, object.bytes());
      for (const auto& one : confinement::violations_of(planned, kind, fields.as_object(), spec)) {
        out += fmt::format("  {} breaks the rule {}: {}\n", display_name(kind, object.name()),
                           confinement::name_of(one.rule), confinement::describe(one));
      }
    }
  }
  return out;
}

Status show_effects(Session& session, const std::string& name, const Object& planned) {
  const auto breaking = breaking_objects(session, name, planned);
  if (!breaking) return breaking.error();
  fmt::print("Rules for namespace/{}:\n", name);
  for (size_t i = 0; i < kEffects.size(); ++i) {
    const Rule rule = confinement::kRules.at(i);
    fmt::print("  {:<11} {}\n", confinement::name_of(rule),
               confinement::binds(planned, rule) ? kEffects.at(i) : "Lifted.");
  }
  if (breaking->empty()) {
    fmt::print("No object breaks a rule. Connections and the use of resources weren't checked.\n");
  } else {
    fmt::print("These objects keep what they have, but their Pods can't be replaced:\n{}",
               *breaking);
  }
  return {};
}

Status lift_all(Session& session, const Object& ns, bool dry_run) {
  json::object metadata;
  make_object(metadata, "labels")[confinement::kLabel] = nullptr;
  make_object(metadata, "annotations")[confinement::kExcept] = nullptr;
  auto changed = change_object(session, ns.key(), [&](const Object&) -> Result<std::string> {
    return dry_run ? "" : patch_of(metadata);
  });
  if (!changed) return changed.error();
  fmt::print("namespace/{} isn't confined{}\n", ns.name(), dry_run ? " (dry run)" : "");
  return {};
}

Status confine(const Invocation& call, Session& session, const Object& ns, const Order& order) {
  const std::string name(ns.name());
  const auto planned = namespace_with(ns, order.metadata_for(ns));
  if (!planned) return planned.error();
  if (Status s = show_effects(session, name, *planned); !s) return s;
  if (call.options.flag("dry-run")) {
    fmt::print("namespace/{} not changed (dry run)\n", name);
    return {};
  }
  const bool tightens = std::ranges::any_of(confinement::kRules, [&](Rule rule) {
    return confinement::binds(*planned, rule) && !confinement::binds(ns, rule);
  });
  if (Status s = tightens ? ask_to_proceed(session, call.options, "Confine it?") : Status(); !s)
    return s;
  const bool only_shows = confinement::is_confined(ns) && order.except.empty() && !tightens;
  auto changed = change_object(session, ns.key(), [&](const Object& now) -> Result<std::string> {
    return only_shows ? "" : patch_of(order.metadata_for(now));
  });
  if (!changed) return changed.error();
  fmt::print("namespace/{} is confined\n", name);
  return {};
}

Status run(const Invocation& call) {
  if (call.words.size() != 1) return Error(Code::kBadRequest, "name one namespace");
  const auto except = rules_in(call, "except"), enforce = rules_in(call, "enforce");
  if (!except || !enforce) return (except ? enforce : except).error();
  if (call.options.flag("lift") && !(except->empty() && enforce->empty()))
    return Error(Code::kBadRequest, "--lift can't be combined with --except or --enforce");
  if (std::ranges::any_of(*except, [&](Rule rule) { return enforce->contains(rule); }))
    return Error(Code::kBadRequest, "--except and --enforce name the same rule");
  auto session = open_session(call);
  if (!session) return session.error();
  const auto ns = (*session)->get({&schema::builtin_kind("", "namespaces"), "", call.words[0]});
  if (!ns) return ns.error();
  if (call.options.flag("lift")) return lift_all(**session, *ns, call.options.flag("dry-run"));
  return confine(call, **session, *ns, {*except, *enforce});
}

}  // namespace

extern const Verb kVerb{
    .name = "confine",
    .group = VerbGroup::kObjects,
    .summary = "Keep a namespace from harming other namespaces and the machines",
    .usage = {"confine NAMESPACE [--except RULE] [--enforce RULE] [options]",
              "confine NAMESPACE --lift"},
    .details =
        "Shows the rules and the objects that break them, and asks before a rule begins to apply. "
        "The rules are machine, low-ports, addresses, priorities, network and resources. Only "
        "somebody who may change all namespaces can lift one.",
    .examples = {{"kubus confine blog --dry-run", "shows what would break"},
                 {"kubus confine blog --yes"},
                 {"kubus confine mail --except low-ports"},
                 {"kubus confine mail --enforce low-ports"},
                 {"kubus confine monitoring --lift"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_confine
