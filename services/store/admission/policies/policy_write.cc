#include "services/store/admission/policies/policy_write.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/kinds/admission/values.h"
#include "services/store/admission/policies/expressions.h"
#include "services/store/admission/policies/kind_types.h"
#include "services/store/admission/policies/params.h"
#include "services/store/kinds/kinds.h"
#include "services/store/operation/side_work.h"

namespace kubus::store::policies {
namespace {

constexpr size_t kMaxCheckedKinds = 10;
constexpr size_t kMaxWarningBytes = 128 << 10;  // of a policy

struct CompileReport {
  validation::FieldErrors errors;
  json::array warnings;
};

void report_invalid(const json::object& spec, std::string_view path, CompileReport* report) {
  CompiledPolicy compiled = compile_policy(spec);
  for (const Expression* e : compiled.all()) {
    if (!e->error.empty())
      report->errors.invalid(fmt::format("{}.{}", path, e->field), json::value(e->text), e->error);
  }
}

// Returns the kinds that the rules name without wildcards.
std::vector<KindTypes> kinds_to_check(const Scope& s, const json::object& spec) {
  std::map<std::string, const schema::KindInfo*> found;
  for (const json::value& rule : array_in(object_in(spec, "matchConstraints"), "resourceRules")) {
    for (const json::value& resource : array_in(rule, "resources")) {
      for (const json::value& group : array_in(rule, "apiGroups")) {
        if (found.size() >= kMaxCheckedKinds ||
            !s.env.ports.kinds.by_resource(kinds::text_of(group), kinds::text_of(resource)))
          continue;
        for (const json::value& version : array_in(rule, "apiVersions")) {
          const schema::KindInfo* kind = s.env.ports.kinds.by_path(
              kinds::text_of(group), kinds::text_of(version), kinds::text_of(resource));
          if (kind != nullptr)
            found[fmt::format("{}/{}/{}", kind->group, kind->version, kind->kind)] = kind;
        }
      }
    }
  }
  std::vector<KindTypes> out;
  for (const auto& entry : found) out.emplace_back(s, *entry.second);
  return out;
}

json::array type_warnings(const json::object& spec, const std::vector<KindTypes>& objects,
                          const std::optional<KindTypes>& params) {
  std::map<size_t, std::pair<std::string, std::string>> by_position;
  size_t bytes = 0;
  KnownTypes types{.params = params ? params->expression_type() : nullptr};
  for (const KindTypes& object : objects) {
    types.object = object.expression_type();
    CompiledPolicy compiled = compile_policy(spec, types);
    std::vector<const Expression*> all = compiled.all();
    for (size_t i = 0; i < all.size(); ++i) {
      if (all[i]->error.empty() || (bytes += all[i]->error.size()) > kMaxWarningBytes) continue;
      auto& [field, text] = by_position[i];
      const schema::KindInfo& kind = object.version();
      field = fmt::format("spec.{}", all[i]->field);
      text += fmt::format("{}{}/{}, Kind={}: {}\n", text.empty() ? "" : "\n", kind.group,
                          kind.version, kind.kind, all[i]->compiler_error);
    }
  }
  json::array out;
  for (const auto& [position, warning] : by_position)
    out.push_back(json::object{{"fieldRef", warning.first}, {"warning", warning.second}});
  return out;
}

// `compiled` is the spec of a policy, or the list of webhooks.
SideWork::Job compile_job(const Scope& s, const json::value& compiled, bool check_types) {
  std::vector<KindTypes> objects;
  std::optional<KindTypes> params;
  if (check_types) {
    objects = kinds_to_check(s, compiled.get_object());
    if (const schema::KindInfo* kind = param_kind_of(compiled.get_object(), s.env.ports.kinds))
      params.emplace(s, *kind);
  }
  return
      [copy = std::make_shared<const json::value>(compiled, json::storage_ptr()), objects, params] {
        auto report = std::make_shared<CompileReport>();
        if (const json::array* webhooks = copy->if_array()) {
          for (size_t i = 0; i < webhooks->size(); ++i)
            report_invalid(kinds::object_of((*webhooks)[i]), fmt::format("webhooks[{}]", i),
                           report.get());
        } else {
          report_invalid(copy->get_object(), "spec", report.get());
          if (report->errors.empty())
            report->warnings = type_warnings(copy->get_object(), objects, params);
        }
        return report;
      };
}

Step check_expressions(Scope& s, Draft* draft, std::string_view field) {
  const schema::KindInfo& kind = *draft->kind;
  json::object& now = draft->now.get_object();
  const json::value& compiled = value_in(now, field);
  if (!compiled.is_structured() || compiled == value_in(draft->old, field)) return {};
  bool check_types = kind.builtin_name() == "ValidatingAdmissionPolicy";
  std::string key = fmt::format("{} {}", kind.kind, json::serialize(compiled));
  const auto* report = s.env.side->find<CompileReport>(key);
  if (report == nullptr)
    return s.env.side->defer(kind.qualified_resource(), std::move(key),
                             compile_job(s, compiled, check_types));
  const json::object& meta = object_in(now, "metadata");
  if (!report->errors.empty()) return report->errors.error(kind.kind, text_in(meta, "name"));
  if (!check_types) return {};
  int64_t generation = number_in(meta, "generation");
  json::object& status = make_object(now, "status");
  status["observedGeneration"] = generation;
  json::object& checking = status["typeChecking"].emplace_object();
  if (!report->warnings.empty()) checking["expressionWarnings"] = report->warnings;
  return {};
}

// Messages can quote the parameters, so their writer must be able to read them. An unknown kind
// needs the permission for all kinds.
Status check_readable(const Scope& s, const Draft& draft, const json::object& policy,
                      const json::object& ref) {
  const schema::KindInfo* kind = param_kind_of(policy, s.env.ports.kinds);
  Access access{s.caller.actor,
                s.caller.identity,
                ref.contains("selector") ? wire::Verb::List : wire::Verb::Get,
                kind,
                text_in(ref, "namespace"),
                text_in(ref, "name")};
  if (s.env.authorizer.authorize(access, s.view())) return {};
  return kinds::forbidden(
      *draft.kind, draft.now.get_object(),
      fmt::format("user \"{}\" must be able to read the parameters: {}", user_of(access),
                  kind
                      ? kind->qualified_resource()
                      : "objects of all kinds, because the policy or its paramKind doesn't exist"));
}

Status check_param_rights(const Scope& s, const Draft& draft) {
  const json::object &spec = object_in(draft.now, "spec"), &old = object_in(draft.old, "spec");
  if (spec.contains("paramKind") && !kinds::same(spec, old, "paramKind"))
    return check_readable(s, draft, spec, {});
  if (!spec.contains("paramRef") ||
      (kinds::same(spec, old, "paramRef") && kinds::same(spec, old, "policyName")))
    return {};
  const schema::KindInfo& kind = schema::builtin_kind(
      draft.kind->group, draft.kind->kind.starts_with("Mutating") ? "mutatingadmissionpolicies"
                                                                  : "validatingadmissionpolicies");
  Stored stored = s.find(kind, "", text_in(spec, "policyName"));
  json::value policy =
      stored ? codec::part_to_value(kind, stored.bytes.view(), "spec") : json::value();
  return check_readable(s, draft, kinds::object_of(policy), object_in(spec, "paramRef"));
}

}  // namespace
}  // namespace kubus::store::policies

namespace kubus::store {

Step check_policy_write(Scope& s, Draft* draft) {
  if (draft->kind->custom || draft->kind->group != "admissionregistration.k8s.io" ||
      !s.subresource.empty())
    return {};
  const json::array& webhooks = array_in(draft->now, "webhooks");
  if (std::ranges::any_of(
          webhooks, [](const json::value& w) { return !array_in(w, "matchConditions").empty(); }))
    return policies::check_expressions(s, draft, "webhooks");
  if (Status st = policies::check_param_rights(s, *draft); !st) return st;
  return draft->kind->kind.ends_with("Policy") ? policies::check_expressions(s, draft, "spec")
                                               : Status();
}

}  // namespace kubus::store
