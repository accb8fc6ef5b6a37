// Warns a client whose write stops a Subscription. It repeats the check of a delivery before and
// after the write, so it needs no rules of its own about roles and users.
#include <fmt/format.h>

#include <algorithm>

#include "schemas/lib/base/json_fields.h"
#include "services/store/subscriptions/rights.h"
#include "services/store/write/stages.h"

namespace kubus::store {
namespace {

// These bound the work and the answer of one write.
constexpr size_t kMaxCheckedSubscriptions = 250, kMaxNamedSubscriptions = 10;

// Returns the Subscriptions that may need the object, beginning with its own namespace.
std::vector<Object> subscriptions_at_risk(const Draft& draft, const View& view) {
  std::string_view resource = draft.kind->builtin_resource();
  if (resource == "secrets") return users_of_secret(draft.ns, draft.name, view);
  if (resource != "users" && resource != "serviceaccounts" &&
      draft.kind->group != "rbac.authorization.k8s.io")
    return {};
  std::vector<Object> out = stored_objects(subscriptions::kind(), "", view);
  std::ranges::stable_partition(out, [&](const Object& one) { return one.ns() == draft.ns; });
  out.resize(std::min(out.size(), kMaxCheckedSubscriptions));
  return out;
}

Status may_get_subscription(const Scope& s, const Caller& caller, const Object& subscription) {
  Access access;
  access.actor = caller.actor;
  access.identity = caller.identity;
  access.kind = &subscriptions::kind();
  access.ns = subscription.ns();
  access.name = subscription.name();
  auto decided = authorize_delivery(access, s.env.authorizer, s.env.roles, s.view());
  return decided ? *decided : s.env.authorizer.authorize(access, s.view());
}

Status can_deliver(const Scope& s, const Object& subscription) {
  if (Status st = may_get_subscription(s, {subscriptions::kActor}, subscription); !st) return st;
  std::string name = subscription.field("spec.target.secretName").value_or("");
  if (name.empty() || s.find(schema::builtin_kind("", "secrets"), subscription.ns(), name))
    return {};
  return Error(Code::kInvalid, "it needs the Secret " + name);
}

// `before` and `now` are versions of the Subscription's Secret.
bool loses_url(const Object& subscription, const json::value& before, const json::value& now) {
  auto has_url = [](const json::value& v) { return !text_in(object_in(v, "data"), "url").empty(); };
  return has_url(before) && !has_url(now) &&
         subscription.field("spec.target.url").value_or("").empty();
}

}  // namespace

Step find_running_subscriptions(Scope& s, Draft* draft) {
  // Nobody reads the components' warnings. A collection would compile the roles for each object.
  if (!draft->before || s.caller.actor == "controllers" || s.caller.actor == "store" ||
      s.op.verb() == wire::Verb::DeleteCollection)
    return {};
  for (const Object& one : subscriptions_at_risk(*draft, s.view())) {
    if (can_deliver(s, one)) draft->subscriptions.push_back(one.key());
  }
  return {};
}

Step warn_of_stopped_subscriptions(Scope& s, Draft* draft) {
  size_t named = 0, unnamed = 0;
  for (const ObjectKey& key : draft->subscriptions) {
    Object one = s.view().find(key).object(*key.kind);
    Status runs = can_deliver(s, one);
    if (runs && loses_url(one, draft->old, draft->now))
      runs = Error(Code::kInvalid, "it needs the key url");
    if (runs) continue;
    if (named == kMaxNamedSubscriptions || !may_get_subscription(s, s.caller, one)) {
      ++unnamed;
      continue;
    }
    ++named;
    std::string text =
        fmt::format("subscription/{} in {} stops: {}", key.name, key.ns, runs.error().message);
    // The error about whoever chose the recipient has its own remedy.
    if (runs.error().code == Code::kForbidden &&
        text.find(subscriptions::kAdoptAnnotation) == std::string::npos) {
      text += fmt::format(
          "; to take it over, read its spec and run `kubectl annotate subscription {} -n {} "
          "{}=$RANDOM --overwrite`",
          key.name, key.ns, subscriptions::kAdoptAnnotation);
    }
    s.out->warnings.push_back(std::move(text));
  }
  if (unnamed > 0) {
    s.out->warnings.push_back(fmt::format("this stops {} {}Subscription{}", unnamed,
                                          named > 0 ? "more " : "", unnamed == 1 ? "" : "s"));
  }
  return {};
}

}  // namespace kubus::store
