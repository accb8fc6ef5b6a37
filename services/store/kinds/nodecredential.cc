// NodeCredential: created by a machine that joins with a token, which limits how many can. The
// machine gets its certificate in the same step, and renews it by replacing spec.request.
#include <arpa/inet.h>

#include <fmt/format.h>
#include <boost/json/parse.hpp>

#include "bus/nats/tickets.h"
#include "schemas/access/v1/access_generated.h"
#include "schemas/bus/envelope_generated.h"
#include "schemas/core/v1/node_generated.h"
#include "schemas/lib/base/ip.h"
#include "schemas/lib/base/range_list.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/options/program.h"
#include "schemas/lib/token/join.h"
#include "schemas/lib/token/machine.h"
#include "services/common/host/node/pod_network/added_ranges.h"
#include "services/common/host/node/pod_network/wireguard.h"
#include "services/common/host/pki/pki.h"
#include "services/common/kinds/admission/values.h"
#include "services/store/kinds/bcrypt.h"
#include "services/store/kinds/kinds.h"

namespace kubus::store::kinds {
namespace {

constexpr int kNodeCertificateDays = 365;

const KindInfo& nodes() {
  static const KindInfo& kNodes = schema::builtin_kind("", "nodes");
  return kNodes;
}

std::string_view name_of(const json::object& object) {
  return text_in(object_in(object, "metadata"), "name");
}

json::value value_of(const Object& object) {
  return codec::to_value(object.kind(), object.bytes());
}

// Returns the token's Secret, if the caller joins with a token.
std::optional<token::JoinToken> token_of(const Context& ctx) {
  static const KindInfo& kSecrets = schema::builtin_kind("", "secrets");
  std::string id =
      ctx.identity == nullptr ? "" : token::token_of_user(kubus::text_of(ctx.identity->user()));
  if (id.empty()) return std::nullopt;
  auto secret = ctx.lookup.get({&kSecrets, "kube-system", token::secret_name_of(id)});
  return secret ? token::read_join_token(*secret) : std::nullopt;
}

// Other machines must not get a certificate for the address of a known one.
std::string owner_of_address(const Context& ctx, std::string_view address, std::string_view name) {
  for (const Object& o : ctx.lookup.all(ctx.kind)) {
    const auto* spec = o.as<access::v1::NodeCredential>()->spec();
    bool same = spec != nullptr && kubus::text_of(spec->address()) == address;
    if (same && o.name() != name) return std::string(o.name());
  }
  for (const Object& o : ctx.lookup.all(nodes())) {
    const auto* status = o.as<core::v1::Node>()->status();
    if (status == nullptr || status->addresses() == nullptr) continue;
    for (const auto* a : *status->addresses()) {
      if (kubus::text_of(a->address()) == address && o.name() != name) return std::string(o.name());
    }
  }
  return "";
}

std::optional<Object> api_endpoints(const Context& ctx) {
  return ctx.lookup.get({&schema::builtin_kind("", "endpoints"), "default", "kubernetes"});
}

// With a certificate for such an address, a machine could pose as the control plane.
bool is_address_of_cluster(const Context& ctx, std::string_view text) {
  auto address = ip::parse_address(text);
  auto services = ip::parse_range(ctx.allocator.cluster_ip_range(ip::Family::kV4));
  if (address && services && services->contains(ip::Range{*address, *address})) return true;
  if (text.starts_with("127.")) return true;
  auto api = api_endpoints(ctx);
  if (!api) return false;
  json::value endpoints = value_of(*api);
  for (const json::value& subset : array_in(endpoints.get_object(), "subsets")) {
    for (const json::value& a : array_in(object_of(subset), "addresses")) {
      if (text_in(object_of(a), "ip") == text) return true;
    }
  }
  return false;
}

std::string_view address_in_spec(const json::object& credential) {
  return text_in(object_in(credential, "spec"), "address");
}

Status check_free_address(const Context& ctx, const std::string& name, std::string_view address) {
  std::string owner = owner_of_address(ctx, address, name);
  if (!owner.empty()) return forbidden(ctx.kind, name, pod_network::kAddressOfNode + owner);
  if (is_address_of_cluster(ctx, address))
    return forbidden(ctx.kind, name, "its address is loopback, or that of the API or a Service");
  auto api = api_endpoints(ctx);
  if (!api || api->annotation(token::kFirstMachineAnnotation) != address) return {};
  return forbidden(ctx.kind, name,
                   std::string("its address is that of the first machine; if that was removed, "
                               "run `kubectl annotate endpoints kubernetes ") +
                       token::kFirstMachineAnnotation + "-`");
}

// A machine gets a certificate for the address that it names. So without an administrator it can
// only move within its own /24, as DHCP makes it do.
Status check_own_move(const Context& ctx, const json::object& before, std::string_view to) {
  std::string name(name_of(before));
  std::string_view from = address_in_spec(before);
  if (Status s = check_free_address(ctx, name, to); !s) return s;
  auto old = ip::parse_address(from);
  bool in_tunnel = old && pod_network::tunnel_range().contains(*old);
  auto api = api_endpoints(ctx);
  std::string_view api_names = api ? api->annotation(token::kApiNamesAnnotation).value_or("") : "";
  bool may_move =
      object_in(object_in(before, "metadata"), "annotations").contains(token::kMayMoveAnnotation);
  if (may_move && !in_tunnel && std::ranges::count(split_text(api_names, ','), to) == 0 &&
      to.starts_with(from.substr(0, from.rfind('.') + 1)))
    return {};
  return forbidden(
      ctx.kind, name,
      fmt::format(
          R"(an administrator must allow that address: kubus patch nodecredential {} --type merge )"
          R"(-p '{{"spec":{{"address":"{}"}}}}')",
          name, to));
}

Status check_machine_release(const json::object& credential) {
  const json::object& annotations = object_in(object_in(credential, "metadata"), "annotations");
  std::string why =
      token::check_release(text_in(annotations, token::kReleaseAnnotation), version());
  if (why.empty()) return {};
  return Error(Code::kInvalid,
               why + "; install " + version() + " on node " + std::string(name_of(credential)));
}

Status check_added_pod_ranges(const Context& ctx, const json::object& credential) {
  auto cluster = ctx.lookup.get({&schema::builtin_kind("", "namespaces"), "", "kube-system"});
  auto added = ip::parse_networks(
      cluster ? cluster->annotation(pod_network::kAddedRangesAnnotation).value_or("") : "");
  if (!added || added->empty()) return {};
  std::string name(name_of(credential));
  auto address = ip::parse_address(text_in(object_in(credential, "spec"), "address"));
  for (const ip::Range& range : *added) {
    if (address && range.contains(*address))
      return forbidden(ctx.kind, name, "its address is in the Pod range " + ip::cidr_of(range));
  }
  const json::object& annotations = object_in(object_in(credential, "metadata"), "annotations");
  if (token::is_later_release(text_in(annotations, token::kReleaseAnnotation),
                              pod_network::kLastReleaseWithOneRange))
    return {};
  return Error(Code::kInvalid,
               "the cluster has added Pod ranges, which these programs can't use; install " +
                   std::string(version()) + " on node " + name);
}

// A NodeCredential without keys gets no tickets, and its machine uses the password.
void drop_keys(json::object& credential) {
  json::value* annotations = make_object(credential, "metadata").if_contains("annotations");
  if (annotations != nullptr && annotations->is_object())
    annotations->get_object().erase(bus::kKeysAnnotation);
}

// Returns the parts of a NodeCredential that its machine can't change.
json::object fixed_for_machine(const json::object& credential) {
  json::object out = object_in(credential, "spec");
  out.erase("request");
  for (const char* field : {"labels", "annotations", "finalizers", "ownerReferences"})
    carry(object_in(credential, "metadata"), out, field);
  for (const char* key : {token::kReleaseAnnotation, token::kProgramsAnnotation})
    make_object(out, "annotations").erase(key);
  return out;
}

class NodeCredential final : public KindBehaviour {
 public:
  void prepare_create(Context&, json::object& object) const override {
    object.erase("status");
    make_object(object, "spec").erase("token");
  }
  void prepare_update(Context&, const json::object& before, json::object& after) const override {
    json::object& spec = make_object(after, "spec");
    spec.erase("token");
    if (const json::value* token = kinds::find(object_in(before, "spec"), "token"))
      spec["token"] = *token;
    // The keys derive from the password, and must end with it. Tickets also depend on `ingress`.
    const json::object& old = object_in(before, "spec");
    if (!same(old, spec, "passwordHash") || flag_in(old, "ingress") != flag_in(spec, "ingress"))
      drop_keys(after);
    after["status"] = object_in(before, "status");
  }

  Status admit(Context& ctx, json::object& object) const override {
    std::string name(name_of(object));
    if (ctx.lookup.get({&nodes(), "", name}))
      return Error(Code::kAlreadyExists, "nodes \"" + name + "\" already exists");
    if (Status s = check_free_address(ctx, name, address_in_spec(object)); !s) return s;
    if (ctx.identity == nullptr ||
        token::token_of_user(kubus::text_of(ctx.identity->user())).empty()) {
      drop_keys(object);
      return {};
    }
    std::optional<token::JoinToken> token = token_of(ctx);
    if (!token || token->expired(ctx.now_unix_seconds))
      return forbidden(ctx.kind, name, "the token has expired or was deleted");
    if (Status s = check_machine_release(object); !s) return s;
    if (Status s = check_added_pod_ranges(ctx, object); !s) return s;
    return use(ctx, *token, object);
  }

  Status admit_change(Context& ctx, const json::object& before,
                      json::object& after) const override {
    if (!ctx.actor.starts_with("kubelet:")) return {};
    bool renews = !same(object_in(before, "spec"), object_in(after, "spec"), "request");
    json::object fixed = fixed_for_machine(after);
    if (renews && address_in_spec(before) != address_in_spec(after)) {
      if (Status s = check_own_move(ctx, before, address_in_spec(after)); !s) return s;
      if (Status s = check_added_pod_ranges(ctx, after); !s) return s;
      fixed["address"] = address_in_spec(before);
    }
    if (fixed_for_machine(before) != fixed)
      return forbidden(ctx.kind, before, "a machine can change only spec.request and its release");
    if (!renews) {
      Status release = check_machine_release(after);
      return release ? check_added_pod_ranges(ctx, after) : release;
    }
    if (ctx.cluster_ca_key.empty())
      return forbidden(ctx.kind, before, "the first machine needs pki/ca.key to sign certificates");
    std::string certificate(text_in(object_in(before, "status"), "certificate"));
    if (pki::end_of(certificate) < ctx.now_unix_seconds)
      return forbidden(ctx.kind, before,
                       "its certificate has expired; the machine must join again");
    return {};
  }

  void validate(const json::object*, const json::object& object,
                FieldErrors* errors) const override {
    const json::object& spec = object_in(object, "spec");
    in_addr address{};
    std::string text(text_in(spec, "address"));
    if (inet_pton(AF_INET, text.c_str(), &address) != 1)
      errors->invalid("spec.address", json::value(text), "must be an IPv4 address");
    if (!is_bcrypt(text_in(spec, "passwordHash")))
      errors->invalid("spec.passwordHash", "<hash>", "must be a bcrypt hash");
    if (auto request = pki::read_request(std::string(text_in(spec, "request"))); !request)
      errors->invalid("spec.request", "<request>", request.error().message);
  }

  // Signs a new request with the cluster's CA, for the address only: the machine has chosen its
  // name, which could be one of the API's.
  void allocate(Context& ctx, const json::object* before, json::object& object,
                FieldErrors* errors) const override {
    const json::object& spec = object_in(object, "spec");
    bool known = before != nullptr &&
                 text_in(object_in(*before, "spec"), "request") == text_in(spec, "request");
    if (known || ctx.cluster_ca_key.empty()) return;
    std::string node(before == nullptr ? name_of(object) : name_of(*before));
    auto certificate = pki::certify({std::string(ctx.cluster_ca), std::string(ctx.cluster_ca_key)},
                                    std::string(text_in(spec, "request")),
                                    {.common_name = "system:node:" + node,
                                     .organizations = {"system:nodes"},
                                     .ip_addresses = {std::string(text_in(spec, "address"))},
                                     .server = true,
                                     .client = true,
                                     .now_unix_seconds = ctx.now_unix_seconds,
                                     .days = kNodeCertificateDays});
    if (!certificate) return errors->invalid("spec.request", "", certificate.error().message);
    make_object(object, "status")["certificate"] = *certificate;
  }

 private:
  // Records the use of the token, and returns to the machine what it needs to know.
  static Status use(Context& ctx, const token::JoinToken& token, json::object& object) {
    int64_t used = 0;
    const std::vector<Object>& all = ctx.lookup.all(ctx.kind);
    for (const Object& o : all) {
      const auto* spec = o.as<access::v1::NodeCredential>()->spec();
      used += spec != nullptr && kubus::text_of(spec->token()) == token.id ? 1 : 0;
    }
    if (all.size() < bus::kMachinesWithoutTickets || ctx.cluster_ca_key.empty()) drop_keys(object);
    if (token.nodes != 0 && used >= token.nodes) {
      return forbidden(ctx.kind, name_of(object),
                       "the token was for " + std::to_string(token.nodes) +
                           " machines, which have joined; create another one");
    }
    make_object(object, "spec")["token"] = token.id;
    boost::system::error_code code;
    json::value facts = json::parse(token.cluster, code);
    if (!code && facts.is_object()) make_object(object, "status")["cluster"] = std::move(facts);
    return {};
  }
};

}  // namespace

KUBUS_KIND("kubus.io", NodeCredential, NodeCredential);

}  // namespace kubus::store::kinds
