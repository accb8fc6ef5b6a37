// CertificateSigningRequest: what is requested and by whom stays as it was created; decisions are
// made through the subresource approval.
#include "services/store/kinds/certificates.h"

#include <algorithm>
#include <array>

#include "schemas/bus/envelope_generated.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "services/common/host/pki/pki.h"
#include "services/store/kinds/checked.h"
#include "services/store/kinds/kinds.h"
#include "services/store/kinds/meta.h"

namespace kubus::store::kinds {
namespace {

constexpr int64_t kMinSeconds = 600;

constexpr std::array<std::string_view, 23> kUsages = {"any",
                                                      "cert sign",
                                                      "client auth",
                                                      "code signing",
                                                      "content commitment",
                                                      "crl sign",
                                                      "data encipherment",
                                                      "decipher only",
                                                      "digital signature",
                                                      "email protection",
                                                      "encipher only",
                                                      "ipsec end system",
                                                      "ipsec tunnel",
                                                      "ipsec user",
                                                      "key agreement",
                                                      "key encipherment",
                                                      "microsoft sgc",
                                                      "netscape sgc",
                                                      "ocsp signing",
                                                      "s/mime",
                                                      "server auth",
                                                      "signing",
                                                      "timestamping"};

bool decides(const json::value& condition) {
  std::string_view type = text_in(object_of(condition), "type");
  return type == "Approved" || type == "Denied";
}

// Returns the conditions of `from` that decide, and the others of `rest`.
json::array combined(const json::object& from, const json::object& rest) {
  json::array out;
  for (const json::value& c : array_in(object_in(from, "status"), "conditions")) {
    if (decides(c)) out.push_back(c);
  }
  for (const json::value& c : array_in(object_in(rest, "status"), "conditions")) {
    if (!decides(c)) out.push_back(c);
  }
  return out;
}

void set_creator(const Context& ctx, json::object& spec) {
  for (const char* key : {"username", "uid", "groups", "extra"}) spec.erase(key);
  if (ctx.identity == nullptr) {
    spec["username"] = ctx.actor;
    return;
  }
  spec["username"] = kubus::text_of(ctx.identity->user());
  if (ctx.identity->uid() != nullptr) spec["uid"] = kubus::text_of(ctx.identity->uid());
  for (flatbuffers::uoffset_t i = 0; ctx.identity->groups() && i < ctx.identity->groups()->size();
       ++i)
    make_array(spec, "groups").emplace_back(kubus::text_of(ctx.identity->groups()->Get(i)));
  if (ctx.identity->extra() == nullptr) return;
  for (const wire::Extra* extra : *ctx.identity->extra()) {
    json::array& values = make_array(make_object(spec, "extra"), kubus::text_of(extra->key()));
    for (flatbuffers::uoffset_t i = 0; extra->values() && i < extra->values()->size(); ++i)
      values.emplace_back(kubus::text_of(extra->values()->Get(i)));
  }
}

class CertificateSigningRequest final : public KindBehaviour {
 public:
  std::string check_name(std::string_view name) const override { return check_path_segment(name); }
  void prepare_create(Context& ctx, json::object& object) const override {
    object.erase("status");
    set_creator(ctx, make_object(object, "spec"));
  }
  void prepare_update(Context&, const json::object& before, json::object& after) const override {
    carry(before, after, "spec");
  }
  void prepare_status(Context&, const json::object& before, json::object& after) const override {
    make_object(after, "status")["conditions"] = combined(before, after);
  }

  // Certificates for administrators are issued with the key of the CA only.
  Status admit(Context&, json::object& object) const override {
    const json::object& spec = object_in(object, "spec");
    if (text_in(spec, "signerName") != pki::kClientSigner.name) return {};
    auto request = pki::read_request(pem_in(spec));
    if (!request) return {};  // reported by validate()
    const auto& groups = request->organizations;
    if (std::find(groups.begin(), groups.end(), "system:masters") == groups.end()) return {};
    return Error(Code::kForbidden, "certificatesigningrequests.certificates.k8s.io \"" +
                                       std::string(text_in(object_in(object, "metadata"), "name")) +
                                       "\" is forbidden: " + std::string(pki::kClientSigner.name) +
                                       " signs no certificates for the group system:masters");
  }

  void validate(const json::object* before, const json::object& object,
                FieldErrors* errors) const override {
    if (before != nullptr) return;
    Checked whole(object, "", errors);
    const Checked spec = whole.at("spec");
    if (auto request = pki::read_request(pem_in(spec.value())); !request)
      spec.invalid("request", request.error().message);
    if (!spec.text("signerName").empty()) spec.match("signerName", check_signer);
    if (spec.has("expirationSeconds") && spec.number("expirationSeconds") < kMinSeconds)
      spec.invalid("expirationSeconds", "may not be less than 600");
    if (spec.size("usages") == 0) spec.required("usages");
    spec.each_text("usages", [&](std::string_view usage, size_t i) {
      if (std::find(kUsages.begin(), kUsages.end(), usage) == kUsages.end())
        errors->not_supported(spec.path("usages", i), json::value(usage),
                              {kUsages.begin(), kUsages.end()});
    });
  }

  void validate_status(const json::object& before, const json::object& after,
                       FieldErrors* errors) const override {
    bool approved = has_condition(after, "Approved"), denied = has_condition(after, "Denied");
    if (approved && denied)
      errors->invalid("status.conditions", "Denied", "a request can't be both approved and denied");
    for (const char* type : {"Approved", "Denied", "Failed"}) {
      if (has_condition(before, type) && !has_condition(after, type))
        errors->forbidden("status.conditions",
                          std::string("the condition ") + type + " can't be removed");
    }
  }
};

}  // namespace

std::string check_signer(std::string_view name) {
  size_t slash = name.find('/');
  bool good = slash != std::string_view::npos &&
              validation::check_fqdn(name.substr(0, slash)).empty() &&
              validation::check_dns1123_subdomain(name.substr(slash + 1)).empty();
  return good ? "" : "must be a domain and a name, such as example.com/serving";
}

std::string pem_in(const json::object& spec) {
  auto bytes = codec::from_base64(text_in(spec, "request"));
  return bytes ? std::string(as_text(*bytes)) : "";
}

bool has_condition(const json::object& csr, std::string_view type) {
  const json::array& all = array_in(object_in(csr, "status"), "conditions");
  return std::any_of(all.begin(), all.end(),
                     [&](const json::value& c) { return text_in(object_of(c), "type") == type; });
}

std::string signing_problem(const pki::SignerRules& rules, const json::object& spec) {
  std::vector<std::string> usages;
  for (const json::value& usage : array_in(spec, "usages")) usages.emplace_back(text_of(usage));
  return pki::signing_problem(rules, usages, pem_in(spec));
}

Status admit_approval(Context& ctx, const json::object& before, json::object& after) {
  json::object status = object_in(before, "status");
  json::array conditions = array_in(object_in(after, "status"), "conditions");
  json::value now(codec::format_time(ctx.now_unix_seconds));
  for (json::value& v : conditions) {
    json::object* c = v.if_object();
    if (c == nullptr) continue;
    default_to(*c, "status", "True");
    default_to(*c, "lastUpdateTime", now);
    default_to(*c, "lastTransitionTime", now);
  }
  status["conditions"] = std::move(conditions);
  after["status"] = std::move(status);
  return admit_whole_status(ctx, before, after);
}

KUBUS_KIND("certificates.k8s.io", CertificateSigningRequest, CertificateSigningRequest);

}  // namespace kubus::store::kinds
