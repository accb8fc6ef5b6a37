// authorizer.group("apps").resource("deployments").check("get").allowed()
#include <fmt/format.h>

#include "schemas/lib/cel/functions.h"

namespace kubus::cel {
namespace {

constexpr std::string_view kAuthorizerName = "kubernetes.authorization.Authorizer",
                           kPathCheckName = "kubernetes.authorization.PathCheck",
                           kGroupCheckName = "kubernetes.authorization.GroupCheck",
                           kResourceCheckName = "kubernetes.authorization.ResourceCheck";

// A question as far as the expression has built it.
struct PartialQuestion : Opaque {
  PartialQuestion(std::string_view t, Authorize a, AccessQuestion q)
      : type(t), authorize(std::move(a)), question(std::move(q)) {}
  std::string_view type_name() const override { return type; }
  size_t bytes() const override { return length; }

  std::string_view type;
  Authorize authorize;
  AccessQuestion question;
  size_t length = sizeof(AccessQuestion);
};

struct Verdict : Opaque {
  explicit Verdict(AccessDecision d) : decision(std::move(d)) {}
  std::string_view type_name() const override { return "kubernetes.authorization.Decision"; }

  AccessDecision decision;
};

Value refined(const Call& c) {
  PartialQuestion next = c.opaque<PartialQuestion>();
  AccessQuestion& q = next.question;
  const std::string& part = c.node.name;
  std::string_view text = c[1].text();
  if ((part == "path" || part == "resource") && text.find_first_not_of(" \t\r\n") == text.npos)
    return Value::error(fmt::format("{} must not be empty", part));
  next.length += text.size();
  next.type = part == "path"    ? kPathCheckName
              : part == "group" ? kGroupCheckName
                                : kResourceCheckName;
  if (part == "path") q.path = text;
  if (part == "group") q.group = text;
  if (part == "resource") q.resource = text;
  if (part == "subresource") q.subresource = text;
  if (part == "namespace") q.ns = text;
  if (part == "name") q.name = text;
  if (part == "fieldSelector") q.field_selector = text;
  if (part == "labelSelector") q.label_selector = text;
  return make_opaque<PartialQuestion>(std::move(next));
}

Value as_service_account(const Call& c) {
  if (!is_dns_name(c[2].text(), true)) return Value::error("Invalid service account name");
  if (!is_dns_name(c[1].text(), false)) return Value::error("Invalid service account namespace");
  PartialQuestion next = c.opaque<PartialQuestion>();
  next.question.service_account_namespace = c[1].text();
  next.question.service_account_name = c[2].text();
  return make_opaque<PartialQuestion>(std::move(next));
}

Value decide_question(const Call& c) {
  PartialQuestion complete = c.opaque<PartialQuestion>();
  complete.question.verb = c[1].text();
  if (!c.meter.work(1000)) return {};
  return make_opaque<Verdict>(complete.authorize(complete.question));
}

Value part_of_verdict(const Call& c) {
  const AccessDecision& decision = c.opaque<Verdict>().decision;
  if (c.node.name == "allowed") return Value::of_bool(decision.allowed);
  if (c.node.name == "errored") return Value::of_bool(!decision.error.empty());
  return c[0].substring(c.node.name == "reason" ? decision.reason : decision.error);
}

}  // namespace

const TypePtr& authorizer_type() {
  static const TypePtr type = opaque_type(std::string(kAuthorizerName));
  return type;
}

const TypePtr& resource_check_type() {
  static const TypePtr type = opaque_type(std::string(kResourceCheckName));
  return type;
}

Value authorizer_value(Authorize authorize) {
  return make_opaque<PartialQuestion>(kAuthorizerName, std::move(authorize), AccessQuestion());
}

Value resource_check_value(Authorize authorize, AccessQuestion resource) {
  return make_opaque<PartialQuestion>(kResourceCheckName, std::move(authorize),
                                      std::move(resource));
}

void add_authorizer(Functions& f) {
  auto add = [&](std::string_view signature, Implementation run, Cost cost = Cost::kOne) {
    f.add_for("kubernetes:authorization:", signature, run, cost);
  };
  add("$Authorizer.serviceAccount(string,string) $Authorizer", as_service_account);
  add("$Authorizer.path(string) $PathCheck", refined);
  add("$Authorizer.group(string) $GroupCheck", refined);
  add("$GroupCheck.resource(string) $ResourceCheck", refined);
  add("$ResourceCheck.subresource(string) $ResourceCheck", refined);
  add("$ResourceCheck.namespace(string) $ResourceCheck", refined);
  add("$ResourceCheck.name(string) $ResourceCheck", refined);
  add("$ResourceCheck.fieldSelector(string) $ResourceCheck", refined, Cost::kSelector);
  add("$ResourceCheck.labelSelector(string) $ResourceCheck", refined, Cost::kSelector);
  add("$PathCheck.check(string) $Decision", decide_question, Cost::kAuthorize);
  add("$ResourceCheck.check(string) $Decision", decide_question, Cost::kAuthorize);
  add("$Decision.allowed() bool", part_of_verdict);
  add("$Decision.errored() bool", part_of_verdict);
  add("$Decision.reason() string", part_of_verdict);
  add("$Decision.error() string", part_of_verdict);
}

}  // namespace kubus::cel
