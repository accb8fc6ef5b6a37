#include "agents/machine/rotation/dependents.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <functional>
#include <set>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/token/account.h"
#include "schemas/lib/token/join.h"
#include "schemas/lib/token/token.h"
#include "services/common/host/pki/bundles.h"
#include "services/common/kinds/guests/guests.h"

namespace kubus::machine {
namespace {

class DependentList {
 public:
  using Matches = std::function<bool(const Object&, const boost::json::value&)>;

  void add(std::string_view what, const std::vector<std::string>& names, std::string_view remedy) {
    if (names.empty()) return;
    text_ += fmt::format("\n{}:\n", what);
    for (const std::string& name : names) text_ += fmt::format("  {}\n", name);
    text_ += fmt::format("  remedy: {}\n", remedy);
  }
  void add(std::string_view what, const Result<kit::Page>& page, const Matches& matches,
           std::string_view remedy) {
    if (!page) return fail(page.error());
    std::vector<std::string> names;
    for (const Object& o : page->items) {
      if (!matches(o, codec::to_value(o.kind(), o.bytes()))) continue;
      names.push_back(fmt::format("{}{}{}", o.ns(), o.ns().empty() ? "" : "/", o.name()));
    }
    add(what, names, remedy);
  }
  void fail(const Error& error) { failure_ = error; }
  Result<std::string> text() const { return failure_ ? Result<std::string>(*failure_) : text_; }

 private:
  std::string text_;
  std::optional<Error> failure_;
};

std::string decoded_in(const boost::json::object& from, std::string_view key) {
  auto bytes = codec::from_base64(text_in(from, key));
  return bytes ? std::string(as_text(*bytes)) : "";
}

// Timestamps of this format sort by time.
bool has_ca_since_before(const boost::json::value& pod, const std::string& time) {
  std::string volumes = boost::json::serialize(array_in(object_in(pod, "spec"), "volumes"));
  if (volumes.find("\"kube-root-ca.crt\"") == std::string::npos) return false;
  for (const char* list : {"containerStatuses", "initContainerStatuses"}) {
    for (const boost::json::value& status : array_in(object_in(pod, "status"), list)) {
      std::string_view started =
          text_in(object_in(object_in(status, "state"), "running"), "startedAt");
      if (!started.empty() && started < time) return true;
    }
  }
  return false;
}

void add_users(Session& session, const std::string& since, DependentList* out) {
  auto users = session.list_all(schema::builtin_kind("kubus.io", "users"), "", "", "");
  auto with = [&since](const std::vector<std::string>& credentials) {
    return [&since, credentials](const Object&, const boost::json::value& user) {
      auto has = [&](const auto& field) {
        return !text_in(object_in(user, "spec"), field).empty();
      };
      return std::ranges::any_of(credentials, has) &&
             text_in(object_in(user, "metadata"), "creationTimestamp") < since;
    };
  };
  out->add("The kubeconfigs of these users, unless they have got the new CA", users,
           with({"tokenDigest", "expiringTokenDigest"}),
           "give them pki/ca.crt for `kubectl config set-cluster NAME --certificate-authority "
           "ca.crt --embed-certs`; their tokens stay valid");
  out->add("The files of these users of the bus, if they connect with TLS", users,
           with({"passwordHash"}),
           "set caCertificate in each file to the text of pki/ca.crt, and restart its program");
}

// A login during the rotation may still have stored only the old CA, so its time doesn't matter.
void add_logins(Session& session, const Rotation& rotation, DependentList* out) {
  auto logins = session.list_all(schema::builtin_kind("kubus.io", "logins"), "", "", "");
  if (!logins) return out->fail(logins.error());
  std::set<std::string> people;
  for (const Object& o : logins->items) {
    boost::json::value login = codec::to_value(o.kind(), o.bytes());
    people.insert(printable(text_in(object_in(login, "spec"), "user")));
  }
  out->add("The kubeconfigs of these people, if they are from `kubus login`",
           std::vector<std::string>(people.begin(), people.end()),
           "they run `kubus login` with --ca-file and a copy of pki/ca.crt, or after the drop "
           "with --ca-hash " +
               pki::key_hash(rotation.new_public));
}

void add_guests(Session& session, DependentList* out) {
  auto all = session.list_all(guests::kind(), "", "", "");
  if (!all && all.error().code == Code::kNotFound) return;  // the store of an earlier release
  out->add(
      "These guests, unless they were invited again after the rotation", all,
      [](const Object&, const boost::json::value&) { return true; },
      "repeat `kubus node invite` for each, copy the files, and restart its programs");
}

void add_for_authority(Session& session, const Rotation& rotation, DependentList* out) {
  std::string since = codec::format_time(rotation.since);
  int64_t now = session.host().ports().clock.wall_seconds();
  auto all = [&](const char* group, const char* resource) {
    return session.list_all(schema::builtin_kind(group, resource), "", "", "");
  };
  out->add("Files from before " + since + ", of which the cluster has no record",
           {"copies of the administrator's kubeconfig", "client certificates of the old CA",
            "copies of ca.crt, also in kubeconfigs, browsers and Prometheus"},
           "copy " + session.layout().kubeconfig() +
               " and pki/ca.crt again, and issue new certificates");
  add_users(session, since, out);
  add_logins(session, rotation, out);
  add_guests(session, out);
  out->add(
      "The certificates of these CertificateSigningRequests",
      all("certificates.k8s.io", "certificatesigningrequests"),
      [&](const Object&, const boost::json::value& request) {
        std::string pem = decoded_in(object_in(request, "status"), "certificate");
        return pki::is_signed_by(pem, rotation.old_public) && pki::end_of(pem) > now;
      },
      "request and approve new ones");
  out->add(
      "The commands of these tokens for nodes",
      session.list_all(schema::builtin_kind("", "secrets"), "kube-system", "",
                       "type=bootstrap.kubernetes.io/token"),
      [&](const Object& secret, const boost::json::value&) {
        auto token = token::read_join_token(secret);
        return token && !token->expired(now);
      },
      "after the drop, use --ca-hash " + pki::key_hash(rotation.new_public) +
          ", or create a new token. If a key has leaked, delete them");
  out->add(
      "These Pods, if they use the API and have read ca.crt only at their start, as most client "
      "libraries do",
      all("", "pods"),
      [&](const Object&, const boost::json::value& pod) { return has_ca_since_before(pod, since); },
      "restart those that use the API, for example with `kubus rollout restart`; their volumes "
      "have the new CA");
}

void add_for_account_key(Session& session, const Rotation& rotation, DependentList* out) {
  out->add("Credentials from before " + codec::format_time(rotation.since) +
               ", of which the cluster has no record",
           {"tokens of `kubectl create token`", "tokens that a program has read only at its start",
            "copies of sa.pub or of /openid/v1/jwks, with which others verify tokens"},
           "create new tokens, restart those programs, and copy the public keys again");
  auto old = token::Verifier::from_pem(rotation.old_public);
  int64_t now = session.host().ports().clock.wall_seconds();
  out->add(
      "Earlier copies of the tokens in these Secrets, also in the variables of Pods",
      list_token_secrets(session),
      [&](const Object& secret, const boost::json::value& value) {
        return secret.annotation(token::kPreviousToken) ||
               (old && old->verify(decoded_in(object_in(value, "data"), "token"), now));
      },
      "copy the key `token` of each again, and restart such Pods");
}

}  // namespace

Result<std::string> describe_dependents(Session& session, const Rotation& rotation,
                                        const std::vector<std::string>& absent) {
  DependentList out;
  if (rotation.key == &kAuthority) {
    add_for_authority(session, rotation, &out);
    out.add("These nodes, which aren't Ready, unless they have had the new CA", absent,
            "start them now; after the drop, copy pki/ca.crt to each by hand");
  } else {
    add_for_account_key(session, rotation, &out);
    out.add("The tokens of Pods on these nodes, which aren't Ready", absent,
            "none is needed: the Pods get new tokens when their node returns");
  }
  return out.text();
}

Result<kit::Page> list_token_secrets(Session& session) {
  return session.list_all(schema::builtin_kind("", "secrets"), "", "",
                          "type=" + std::string(token::kSecretType));
}

}  // namespace kubus::machine
