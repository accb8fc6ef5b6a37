#include "services/store/write/signers.h"

#include "schemas/lib/codec/scalars.h"
#include "services/common/kinds/admission/values.h"
#include "services/store/auth/node_restriction.h"
#include "services/store/auth/pod_certificates.h"
#include "services/store/errors/errors.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store {
namespace {

// Labels count, because Pods select bundles by them.
Status check_attester(const Scope& s, const Draft& draft) {
  const json::object& spec = object_in(draft.now, "spec");
  const bool is_same =
      spec == object_in(draft.old, "spec") &&
      kinds::same(object_in(draft.old, "metadata"), object_in(draft.now, "metadata"), "labels");
  if (is_same || text_in(spec, "signerName").empty()) return {};
  return check_signer_right(s, "attest", text_in(spec, "signerName"));
}

Status check_requesting_node(Scope& s, const Draft& draft) {
  std::string_view node = s.env.authorizer.node_of(s.caller.actor);
  if (s.caller.identity != nullptr) node = node_of_user(*s.caller.identity);
  if (node.empty()) return {};
  const std::string why =
      refusal_of_pod_certificate(node, draft.ns, object_in(draft.now, "spec"), s.view());
  if (why.empty()) return {};
  return kinds::forbidden(*draft.kind, draft.name, why);
}

Status check_signers_answer(const Scope& s, const Draft& draft) {
  constexpr int64_t kMaxSkewSeconds = 300;
  const json::object& status = object_in(draft.now, "status");
  if (status == object_in(draft.old, "status")) return {};
  const auto start = codec::parse_time(text_in(status, "notBefore"));
  if (!start || std::abs(*start - s.env.ports.clock.wall_seconds()) < kMaxSkewSeconds)
    return check_signer_right(s, "sign", text_in(object_in(draft.now, "spec"), "signerName"));
  validation::FieldErrors errors;
  errors.invalid("status.notBefore", status.at("notBefore"), "must be within 5 minutes of now");
  return errors.error(draft.kind->kind, draft.name);
}

}  // namespace

Status check_signer_right(const Scope& s, std::string_view verb, std::string_view signer) {
  if (s.caller.identity == nullptr) return {};
  const std::string domain = std::string(signer.substr(0, signer.find('/'))) + "/*";
  const Subject user = subject_of(*s.caller.identity);
  Attributes access{verb, "certificates.k8s.io", "signers", "", "", domain};
  if (s.env.roles.allows(user, access, s.view())) return {};
  access.name = signer;
  if (s.env.roles.allows(user, access, s.view())) return {};
  return forbidden(user.user, access);
}

Step check_signers(Scope& s, Draft* draft) {
  const std::string_view resource = draft->kind->builtin_resource();
  if (resource == "clustertrustbundles") return check_attester(s, *draft);
  if (resource != "podcertificaterequests") return {};
  if (draft->before) return check_signers_answer(s, *draft);
  return check_requesting_node(s, *draft);
}

}  // namespace kubus::store
