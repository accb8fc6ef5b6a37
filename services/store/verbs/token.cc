// serviceaccounts/token: creates a token, bound to a Pod if the request names one. It writes
// nothing.
#include <algorithm>

#include "schemas/bus/envelope_generated.h"
#include "schemas/core/v1/pod_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/token/account.h"
#include "schemas/lib/token/token.h"
#include "services/common/kinds/admission/values.h"
#include "services/common/kinds/storage/csi.h"
#include "services/common/kinds/storage/storage.h"
#include "services/store/auth/node_restriction.h"
#include "services/store/errors/errors.h"
#include "services/store/operation/input.h"
#include "services/store/operation/kind_context.h"
#include "services/store/verbs/verbs.h"

namespace kubus::store {
namespace {

using kinds::array_in;
using kinds::object_in;
using kinds::text_in;

constexpr int64_t kDefaultSeconds = 3600, kMinSeconds = 600, kMaxSeconds = int64_t{1} << 32;

struct Bound {
  Object pod;
  std::string node;
};

Error invalid(const std::string& field, const std::string& why) {
  return Error(Code::kInvalid,
               "TokenRequest.authentication.k8s.io is invalid: " + field + ": " + why,
               {{"FieldValueInvalid", why, field}});
}

Result<int64_t> seconds_of(const json::object& spec) {
  int64_t seconds = kDefaultSeconds;
  if (kinds::has(spec, "expirationSeconds")) seconds = kinds::number_in(spec, "expirationSeconds");
  if (seconds >= kMinSeconds && seconds <= kMaxSeconds) return seconds;
  return invalid("spec.expirationSeconds", "must be from 600 to 4294967296 seconds");
}

// Returns the Pod to which the token is bound, and its node.
Result<Bound> bound_pod(Scope& s, const json::object& ref) {
  static const schema::KindInfo& kPods = schema::builtin_kind("", "pods");
  std::string_view name = text_in(ref, "name"), uid = text_in(ref, "uid");
  if (text_in(ref, "kind") != "Pod")
    return invalid("spec.boundObjectRef.kind", "tokens can be bound to a Pod only");
  Stored found = s.find(kPods, s.ns, name);
  if (!found) return not_found(kPods, name);
  Object pod = found.object(kPods);
  if (!uid.empty() && pod.uid() != uid)
    return conflict(kPods, name, "its uid differs from the request's");
  const auto* spec = pod.as<core::v1::Pod>()->spec();
  if (text_of(spec->service_account_name()) != s.name)
    return invalid("spec.boundObjectRef.name", "the Pod uses another service account");
  return Bound{pod, string_of(spec->node_name())};
}

// Whether a projected volume of the Pod has a token for the audience.
bool needs_audience(const Object& pod, std::string_view audience) {
  const json::value spec = codec::part_to_value(pod.kind(), pod.bytes(), "spec");
  for (const json::value& volume : array_in(kinds::object_of(spec), "volumes")) {
    const json::object& projected = object_in(kinds::object_of(volume), "projected");
    for (const json::value& source : array_in(projected, "sources")) {
      const json::object& wanted = object_in(kinds::object_of(source), "serviceAccountToken");
      if (text_in(wanted, "audience") == audience) return true;
    }
  }
  return false;
}

// Returns the CSI drivers of the Pod's inline volumes and claims.
std::vector<std::string> csi_drivers_of(const Scope& s, const Object& pod) {
  auto find = [&](std::string_view resource, std::string_view ns, const std::string& name) {
    const schema::KindInfo& kind = schema::builtin_kind("", resource);
    Stored found = name.empty() ? Stored() : s.find(kind, ns, name);
    return found ? found.object(kind) : Object();
  };
  std::vector<std::string> out;
  const json::value spec = codec::part_to_value(pod.kind(), pod.bytes(), "spec");
  for (const json::value& volume : array_in(kinds::object_of(spec), "volumes"))
    out.emplace_back(text_in(object_in(kinds::object_of(volume), "csi"), "driver"));
  for (const storage::PodClaim& used : storage::claims_of(pod)) {
    if (Object claim = find("persistentvolumeclaims", pod.ns(), used.name))
      out.push_back(
          storage::csi_handle_of(find("persistentvolumes", "", storage::volume_of(claim))).driver);
  }
  std::erase(out, "");
  return out;
}

// Whether the driver of one of the Pod's volumes has the audience in its tokenRequests.
bool driver_needs_audience(const Scope& s, const Object& pod, std::string_view audience) {
  static const schema::KindInfo& kDrivers = schema::builtin_kind("storage.k8s.io", "csidrivers");
  for (const std::string& name : csi_drivers_of(s, pod)) {
    Stored driver = s.find(kDrivers, "", name);
    if (!driver) continue;
    const json::value spec =
        codec::part_to_value(kDrivers, driver.object(kDrivers).bytes(), "spec");
    for (const json::value& wanted : array_in(kinds::object_of(spec), "tokenRequests")) {
      if (text_in(kinds::object_of(wanted), "audience") == audience) return true;
    }
  }
  return false;
}

// A node gets only the tokens that the Pods on it need.
Status check_node_request(const Scope& s, const std::optional<Bound>& bound,
                          const json::array& audiences) {
  std::string_view node = s.caller.identity == nullptr ? s.env.authorizer.node_of(s.caller.actor)
                                                       : node_of_user(*s.caller.identity);
  if (node.empty()) return {};
  auto refused = [&](const std::string& why) {
    return forbidden(
        s.caller.identity == nullptr ? s.caller.actor : text_of(s.caller.identity->user()),
        {"create", s.kind->group, s.kind->resource, s.subresource, s.ns, s.name}, why);
  };
  if (!bound || bound->node != node)
    return refused("a node can request tokens for its own Pods only");
  for (const json::value& v : audiences) {
    std::string_view audience = kinds::text_of(v);
    if (audience != token::kIssuer && !needs_audience(bound->pod, audience) &&
        !driver_needs_audience(s, bound->pod, audience))
      return refused("no volume of the Pod has the audience " + in_quotes(audience));
  }
  return {};
}

json::object node_claim(const Scope& s, const std::string& name) {
  static const schema::KindInfo& kNodes = schema::builtin_kind("", "nodes");
  json::object out{{"name", name}};
  if (Stored node = s.find(kNodes, "", name)) out["uid"] = node.object(kNodes).uid();
  return out;
}

json::object claims_of(Scope& s, const Object& account, const json::array& audiences,
                       const std::optional<Bound>& bound, int64_t now, int64_t seconds) {
  json::object about{{"namespace", s.ns},
                     {"serviceaccount", {{"name", s.name}, {"uid", account.uid()}}}};
  if (bound) {
    about["pod"] = json::object{{"name", bound->pod.name()}, {"uid", bound->pod.uid()}};
    if (!bound->node.empty()) about["node"] = node_claim(s, bound->node);
  }
  return {{"aud", audiences},
          {"exp", now + seconds},
          {"iat", now},
          {"iss", token::kIssuer},
          {"jti", s.env.ports.random.uuid()},
          {"kubernetes.io", std::move(about)},
          {"nbf", now},
          {"sub", "system:serviceaccount:" + std::string(s.ns) + ":" + std::string(s.name)}};
}

}  // namespace

Status run_token(Scope& s, const json::object& request) {
  if (s.env.signer == nullptr)
    return Error(Code::kUnavailable, "no key for signing service account tokens is configured");
  Stored account = s.find(*s.kind, s.ns, s.name);
  if (!account) return not_found(*s.kind, s.name);
  const json::object& spec = object_in(request, "spec");
  if (!object_in(spec, "attestations").empty())
    return Error(Code::kBadRequest, "Kubus doesn't implement spec.attestations");
  auto seconds = seconds_of(spec);
  if (!seconds) return seconds.error();
  std::optional<Bound> bound;
  if (kinds::has(spec, "boundObjectRef")) {
    auto found = bound_pod(s, object_in(spec, "boundObjectRef"));
    if (!found) return found.error();
    bound = *std::move(found);
  }
  json::array audiences = array_in(spec, "audiences");
  if (Status st = check_node_request(s, bound, audiences); !st) return st;
  if (audiences.empty()) audiences.emplace_back(token::kIssuer);
  KindContext context(s, *s.kind, s.ns, s.name);
  int64_t now = context.now_unix_seconds;
  auto made = s.env.signer->sign(token::with_issuer(
      claims_of(s, account.object(*s.kind), audiences, bound, now, *seconds), s.env.token_issuer));
  if (!made) return made.error();
  json::object answer = request;
  json::object& out = kinds::make_object(answer, "spec");
  out["audiences"] = std::move(audiences);
  out["expirationSeconds"] = *seconds;
  answer["metadata"] = {
      {"name", s.name}, {"namespace", s.ns}, {"creationTimestamp", codec::format_time(now)}};
  answer["status"] = json::object{{"token", *std::move(made)},
                                  {"expirationTimestamp", codec::format_time(now + *seconds)}};
  auto body = body_kind(*s.kind, s.subresource);
  if (!body) return body.error();
  auto bytes = codec::from_value(**body, json::value(std::move(answer)), nullptr);
  if (!bytes) return bytes.error();
  s.out->object = Payload(*std::move(bytes));
  s.out->revision = account.revision;
  s.out->created = true;
  return {};
}

}  // namespace kubus::store
