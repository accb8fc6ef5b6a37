// The start and the end of a guest's certificates.
#include <algorithm>
#include <functional>

#include "schemas/lib/base/lookup.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/token/join.h"
#include "services/common/host/pki/pki.h"
#include "services/common/kinds/guests/guests.h"
#include "services/store/auth/credentials.h"
#include "services/store/auth/guests.h"
#include "services/store/auth/node_restriction.h"
#include "services/store/kinds/certificates.h"
#include "services/store/kinds/kinds.h"
#include "services/store/write/guest_identity.h"
#include "services/store/write/write.h"

namespace kubus::store {
namespace guest_certificates {
namespace {

constexpr int kDays = 365;

// Calls `write` as the store, with a draft of the object; of a new one if the key has no name.
// Admission doesn't review it.
Step write_as_store(Scope& s, const ObjectKey& key,
                    const std::function<Step(Scope&, Draft*)>& write) {
  static const Caller kStore{"store"};
  OutcomeData ignored;
  Scope inner{s.env, s.tx, kStore, s.origin, s.op, key.kind, s.dry_run, s.memory, &ignored};
  inner.ns = key.ns;
  inner.name = key.name;
  Draft draft(s.memory);
  draft.kind = key.kind;
  if (!key.name.empty()) {
    if (Step st = load(inner, &draft); !st) return st;
    draft.now = draft.old;
  }
  return write(inner, &draft);
}

Step remove_if_present(Scope& s, const ObjectKey& key) {
  const Stored stored = s.find(*key.kind, key.ns, key.name);
  if (!stored || stored.object(*key.kind).terminating()) return {};
  return write_as_store(s, key, write_removal);
}

int64_t revoked_until(const Scope& s, std::string_view user) {
  return s.env.roles.credentials().revoked(s.view()).issued_until(user);
}

// Returns why the caller can't get that certificate of the guest, or "". `guest` may be empty.
std::string wrong_with_request(const Scope& s, const Object& guest, const json::object& spec,
                               const pki::SigningRequest& request) {
  const pki::SignerRules* signer = pki::signer_rules(text_in(spec, "signerName"));
  if (!guest || signer == nullptr || !signer->for_kubelets || s.caller.identity == nullptr)
    return "a guest gets only the certificates of its own kubelet, and nobody else gets them";
  const Subject user = subject_of(*s.caller.identity);
  const bool joins = is_guest_token(user) && signer == &pki::kKubeletClientSigner &&
                     guest.field("spec.tokenId") == token::token_of_user(user.user);
  if (!joins && guest_of(s.caller.identity) != guest.name())
    return "only the guest gets its certificates, and its token only the client certificate";
  for (const std::string& host : request.hosts) {
    if (host != guest.name() && host != guest.field("spec.address"))
      return "a guest's certificate can have only its own name and address";
  }
  // The member may have joined or got its host name after the invitation.
  if (signer == &pki::kKubeletServingSigner && is_host_name_of_member(s, guest.name()))
    return "a member of the control plane has the guest's name as its host name; rename one";
  if (s.env.cluster_ca_key.empty())
    return "the control plane needs pki/ca.key to sign certificates";
  return kinds::signing_problem(*signer, spec);
}

// Takes only the key from the request, whose subject could have further names.
Result<std::string> certify(const Scope& s, const Object& guest, const json::object& spec) {
  pki::CertificateRequest names;
  names.common_name = std::string(kNodeUserPrefix).append(guest.name());
  names.organizations = {"system:nodes", std::string(guests::kGroup)};
  names.now_unix_seconds = s.tx->time_ns() / kSecond;
  names.days = kDays;
  names.issued_after = revoked_until(s, names.common_name);
  if (text_in(spec, "signerName") == pki::kKubeletServingSigner.name) {
    names.server = true;
    names.dns_names = {std::string(guest.name())};
    names.ip_addresses = {guest.field("spec.address").value_or("")};
  }
  return pki::certify({s.env.cluster_ca, s.env.cluster_ca_key}, kinds::pem_in(spec), names);
}

Step approve(Scope& s, const Draft& created, const std::string& certificate) {
  const std::string now = codec::format_time(s.tx->time_ns() / kSecond);
  auto write = [&](Scope& inner, Draft* draft) {
    json::object& status = make_object(draft->now.get_object(), "status");
    status["certificate"] = codec::base64(as_bytes(certificate));
    make_array(status, "conditions")
        .push_back(json::object{{"type", "Approved"},
                                {"status", "True"},
                                {"reason", "InvitedGuest"},
                                {"lastUpdateTime", now},
                                {"lastTransitionTime", now}});
    return write_object(inner, draft);
  };
  return write_as_store(s, {created.kind, "", std::string(created.name)}, write);
}

// A certificate from the second of the last Revocation has a later time than the clock.
Step revoke(Scope& s, std::string_view guest) {
  revocations::Revocation all{.user = std::string(kNodeUserPrefix).append(guest)};
  all.issued_until = std::max(s.tx->time_ns() / kSecond, revoked_until(s, all.user) + 1);
  return write_as_store(s, {&revocations::kind(), "", ""}, [&](Scope& inner, Draft* draft) {
    draft->now = all.object();
    return write_proposed(inner, draft);
  });
}

}  // namespace
}  // namespace guest_certificates

Step sign_for_guest(Scope& s, Draft* created) {
  if (created->kind->builtin_resource() != "certificatesigningrequests") return {};
  const json::object& spec = object_in(created->now, "spec");
  const auto request = pki::read_request(kinds::pem_in(spec));
  if (!request) return request.error();
  Object guest;
  if (request->common_name.starts_with(kNodeUserPrefix))
    guest = find_guest(request->common_name.substr(kNodeUserPrefix.size()), s.view());
  const wire::Identity* user = s.caller.identity;
  const bool by_guest =
      user != nullptr && (is_guest_token(subject_of(*user)) || !guest_of(user).empty());
  if (!guest && !by_guest && !is_among(request->organizations, guests::kGroup)) return {};
  const std::string wrong = guest_certificates::wrong_with_request(s, guest, spec, *request);
  if (!wrong.empty()) return kinds::forbidden(*created->kind, created->name, wrong);
  const auto certificate = guest_certificates::certify(s, guest, spec);
  if (!certificate) return certificate.error();
  return guest_certificates::approve(s, *created, *certificate);
}

Step end_guest(Scope& s, Draft* written) {
  using guest_certificates::remove_if_present;
  const std::string_view resource = written->kind->builtin_resource();
  if (resource != "nodes" && resource != "guestnodes") return {};
  // A restore can drop an earlier guest of this name without revoking its certificates.
  if (resource == "guestnodes" && written->type == ChangeType::kAdded)
    return guest_certificates::revoke(s, written->name);
  const bool ends = written->type == ChangeType::kDeleted ||
                    object_in(written->now, "metadata").contains("deletionTimestamp");
  if (object_in(written->old, "metadata").contains("deletionTimestamp")) return {};
  const std::string_view id = text_in(object_in(written->old, "spec"), "tokenId");
  // A replaced token ends too, or a restore would make it valid again.
  if (!id.empty() && (ends || id != text_in(object_in(written->now, "spec"), "tokenId"))) {
    const ObjectKey secret{&schema::builtin_kind("", "secrets"), "kube-system",
                           token::secret_name_of(id)};
    if (Step st = remove_if_present(s, secret); !st) return st;
  }
  if (!ends) return {};
  const std::string name(written->name);
  if (resource == "nodes") return remove_if_present(s, {&guests::kind(), "", name});
  if (Step st = guest_certificates::revoke(s, name); !st) return st;
  return remove_if_present(s, {&schema::builtin_kind("", "nodes"), "", name});
}

}  // namespace kubus::store
