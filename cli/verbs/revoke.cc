#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/value.hpp>
#include <cstdio>
#include <functional>
#include <utility>

#include "agents/machine/interface/local_cluster.h"
#include "bus/kit/requests.h"
#include "cli/command/remote.h"
#include "cli/command/session.h"
#include "cli/objects/printer.h"
#include "cli/users/certificates.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/token/person.h"
#include "schemas/meta/v1/meta_generated.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/identify.h"
#include "services/common/kinds/credentials/logins.h"
#include "services/common/kinds/credentials/revocations.h"
#include "services/common/kinds/guards/guards.h"
#include "services/common/kinds/subscriptions/filter.h"

namespace kubus::cli::verb_revoke {
namespace {

using revocations::Revocation;

constexpr std::string_view kAdministrator = "kubus-admin", kNodeUser = "system:node:";

void declare(Options* options) {
  options->text("fingerprint", "SHA256", "Revoke the certificate with this fingerprint");
  options->text("user", "NAME", "Revoke all certificates that were issued so far for this name");
  options->flag("list", "Show what is revoked");
}

Result<kit::Page> stored_revocations(Session& session) {
  auto page = session.list_all(revocations::kind(), "", "", "");
  if (page || page.error().code != Code::kNotFound) return page;
  return Error(Code::kUnavailable,
               "the cluster's release can't revoke certificates; upgrade all machines of the "
               "control plane first");
}

Status list(std::vector<Object> stored) {
  if (stored.empty()) {
    std::fputs("no certificate is revoked\n", stderr);
    return {};
  }
  std::ranges::sort(stored, {}, [](const Object& one) { return one.revision().value(); });
  std::vector<std::vector<std::string>> rows{{"USER", "REVOKED", "CERTIFICATES"}};
  for (const Object& object : stored) {
    Revocation one = Revocation::of(object);
    rows.push_back({one.user.empty() ? "<unknown>" : printable(one.user),
                    codec::format_time(object.meta().creation_timestamp().value_or(0)),
                    one.fingerprint.empty()
                        ? "all issued until " + codec::format_time(one.issued_until)
                        : one.fingerprint});
  }
  std::fputs(align(rows).c_str(), stdout);
  return {};
}

// Returns the certificate of this command's connection, or of the machine's kubeconfig.
std::optional<token::Certificate> own_certificate(const Invocation& call, Session& session) {
  if (call.remote == nullptr)
    return pki::identify(read_or_empty(session.layout().pki("admin.crt")));
  const boost::json::value& user = call.remote->context.user.fields;
  if (text_in(user, "client-certificate-data").empty() &&
      text_in(user, "client-certificate").empty())
    return std::nullopt;
  auto target = remote::target_of(call.remote->context);
  return target ? pki::identify(target->certificate_pem) : std::nullopt;
}

Result<std::vector<Revocation>> named_by(const Invocation& call, Session& session) {
  if (call.options.given("user")) {
    std::string user = call.options.text("user");
    if (user.empty()) return Error(Code::kBadRequest, "--user is empty");
    return std::vector{Revocation{.user = user}};
  }
  if (call.options.given("fingerprint")) {
    auto digits = parse_fingerprint(call.options.text("fingerprint"));
    if (!digits) return digits.error();
    auto own = own_certificate(call, session);
    bool known = own && (own->fingerprint == *digits || own->twin == *digits);
    return std::vector{known ? Revocation::of(*own) : Revocation{.fingerprint = *digits}};
  }
  auto published =
      session.get({&schema::builtin_kind("", "configmaps"), "kube-system", "kube-root-ca.crt"});
  if (!published) return published.error();
  boost::json::value whole = codec::to_value(published->kind(), published->bytes());
  auto found = certificates_in_file(call.words[0], string_in(object_in(whole, "data"), "ca.crt"));
  if (!found) return found.error();
  std::vector<Revocation> out;
  for (const token::Certificate& certificate : *found) out.push_back(Revocation::of(certificate));
  return out;
}

// Returns what else has this name in the history, and keeps its access; "" if nothing is known.
std::string spared_by_name(Session& session, const std::string& name) {
  if (name == "admin")
    return fmt::format("the administrator's certificates have the name {}", kAdministrator);
  if (name.starts_with("system:serviceaccount:"))
    return "the tokens of a service account stay valid until you delete it";
  auto user = session.get({&schema::builtin_kind("kubus.io", "users"), "", name});
  if (user && token::is_person(*user)) {
    return fmt::format("the token of the User {0} stays valid; `kubus user delete {0}` ends it",
                       printable(name));
  }
  auto is_theirs = [&](const Object& login) {
    const boost::json::value spec = codec::part_to_value(login.kind(), login.bytes(), "spec");
    return text_in(spec, "user") == name;
  };
  auto known = session.list_all(logins::kind(), "", "", "");
  if (!known || std::ranges::none_of(known->items, is_theirs)) return "";
  return fmt::format("{} logs in at a provider, whose tokens stay valid; block the account there",
                     printable(name));
}

Status check_target(Session& session, const Revocation& one) {
  // The machine has a password for the bus too, with which it can get another certificate.
  if (one.user.starts_with(kNodeUser)) {
    std::string node = one.user.substr(kNodeUser.size());
    if (session.get({&schema::builtin_kind("", "nodes"), "", node})) {
      return Error(
          Code::kConflict,
          fmt::format("the node {0} is still in the cluster; first run `kubus node remove {0}`",
                      printable(node)));
    }
  }
  if (!one.fingerprint.empty()) return {};
  if (std::string spared = spared_by_name(session, one.user); !spared.empty())
    fmt::print(stderr, "Warning: {}\n", spared);
  return {};
}

// Returns the revocations as they count once the store has set their time.
revocations::List as_list(std::vector<Revocation> targets) {
  constexpr int64_t kAnyTime = int64_t{1} << 40;
  revocations::List out;
  for (Revocation& one : targets) {
    if (one.fingerprint.empty()) one.issued_until = kAnyTime;
    out.add(one);
  }
  return out;
}

// Returns why a Subscription stops although its writer isn't revoked; "" if it doesn't.
std::string revoked_chooser(Session& session, const Object& object,
                            const revocations::List& revoked) {
  const boost::json::value spec = codec::part_to_value(object.kind(), object.bytes(), "spec");
  std::string name = string_in(object_in(spec, "target"), "secretName");
  if (name.empty()) return "";
  auto secret = session.get({&schema::builtin_kind("", "secrets"), std::string(object.ns()), name});
  if (!secret) return "";
  boost::system::error_code ignored;
  const boost::json::value chooser = boost::json::parse(
      secret->annotation(subscriptions::kChosenByAnnotation).value_or(""), ignored);
  if (!chooser.is_object() || !revoked.covers_writer(chooser.get_object())) return "";
  return fmt::format("{} chose the recipient in the Secret {}", printable(text_in(chooser, "name")),
                     name);
}

// Returns a line for each Subscription and running Guard that the revocations concern.
std::string consequences(Session& session, const std::vector<Revocation>& targets) {
  revocations::List revoked = as_list(targets);
  std::string out;
  for (const char* resource : {"subscriptions", "guards", "standingguards"}) {
    auto page = session.list_all(schema::builtin_kind("kubus.io", resource), "", "", "");
    if (!page && page.error().code == Code::kNotFound) continue;  // an earlier release lacks it
    if (!page) {
      out += fmt::format("  {} can't be listed: {}\n", resource, page.error().message);
      continue;
    }
    for (const Object& object : page->items) {
      boost::json::value status = codec::part_to_value(object.kind(), object.bytes(), "status");
      const boost::json::object& writer = object_in(status, "writer");
      if (guards::has_ended(text_in(status, "state"))) continue;
      std::string name =
          fmt::format("{}/{} in {}", object.kind().singular, object.name(), object.ns());
      if (revoked.covers_writer(writer)) {
        out += fmt::format("  {} stops\n", name);
      } else if (std::string why = revoked_chooser(session, object, revoked); !why.empty()) {
        out += fmt::format("  {} stops: {}\n", name, why);
      } else if (targets.front().user.empty() && revocations::lacks_credential(writer)) {
        out +=
            fmt::format("  {} keeps running: no certificate is recorded for its writer {}\n", name,
                        printable(text_in(revocations::authenticated_part(writer), "name")));
      }
    }
  }
  return out;
}

// `cuts_us_off`: the gateway may end the connection before it passes the answer on.
Status create(const Invocation& call, Session& session, const Revocation& one, bool cuts_us_off) {
  auto request = kit::create_request(revocations::kind(), "", one.object(), {});
  if (!request) return request.error();
  auto answer = session.call(*std::move(request));
  bool again = !answer && answer.error().code == Code::kAlreadyExists;
  Status lost = cuts_us_off ? std::exchange(call.remote->failure, Status()) : Status();
  if (!answer && !again) {
    Error why = lost ? answer.error() : lost.error();
    if (!cuts_us_off || why.code != Code::kUnauthorized) return why;
  }
  std::string of = one.user.empty() ? "" : " of " + printable(one.user);
  if (one.fingerprint.empty()) {
    fmt::print("all certificates{} that were issued so far are revoked\n", of);
  } else {
    fmt::print("certificate {}{} {}\n", one.fingerprint, of,
               again ? "was revoked already" : "is revoked");
  }
  return {};
}

// Returns whether this machine's files have reached a state within a minute.
bool await_files(Session& session, const std::function<bool()>& reached) {
  constexpr int kChecks = 600;
  for (int i = 0; i < kChecks; ++i) {
    if (reached()) return true;
    if (!session.run_for(std::chrono::milliseconds(100))) break;
  }
  return false;
}

Status await_saved(Session& session) {
  auto stored = stored_revocations(session);
  if (!stored) return stored.error();
  const Layout& layout = session.layout();
  auto has_all = [&] { return has_saved_revocations(layout, stored->items); };
  if (await_files(session, has_all)) return {};
  return Error(
      Code::kTimeout,
      fmt::format("the revocation isn't in {} yet, so a restore could lose it; see {}/users.log",
                  layout.revocations(), layout.logs()));
}

// The supervisor writes it when the revocation is saved.
Status await_kubeconfig(Session& session, const token::Certificate& former) {
  const Layout& layout = session.layout();
  if (!exists(layout.pki("ca.key"))) {
    return Error(Code::kUnavailable, "a new kubeconfig needs " + layout.pki("ca.key") +
                                         "; put it back and run `kubus up --restart`");
  }
  auto is_new = [&] {
    auto now = certificates_in_file(layout.kubeconfig(), read_or_empty(layout.pki("ca.crt")));
    return now && std::ranges::count(*now, former.key_digest, &token::Certificate::key_digest) == 0;
  };
  if (!await_files(session, is_new))
    return Error(Code::kTimeout,
                 "there is no new kubeconfig yet; see " + layout.logs() + "/supervisor.log");
  fmt::print("{} has a new certificate; replace your copies of it\n", layout.kubeconfig());
  return {};
}

void advise_on_administrator(const Session& session, const Revocation& one) {
  if (one.user != kAdministrator) return;
  if (!session.is_remote() && !has_members(session.layout())) return;
  std::puts(
      one.fingerprint.empty()
          ? "each machine of the control plane writes a new kubeconfig"
          : "the machine that has this certificate writes a new kubeconfig. Other machines of the\n"
            "control plane have their own; `kubus revoke --user kubus-admin` revokes all");
}

Status revoke(const Invocation& call, Session& session, std::vector<Revocation> targets) {
  auto own = own_certificate(call, session);
  auto covers_own = [&](const Revocation& one) { return own && as_list({one}).covers(*own); };
  // This command's own certificate is refused afterwards, so it is the last, and reads come first.
  std::ranges::stable_partition(targets, std::not_fn(covers_own));
  for (const Revocation& one : targets) {
    if (Status s = check_target(session, one); !s) return s;
  }
  std::string stopped = consequences(session, targets);
  for (const Revocation& one : targets) {
    if (Status s = create(call, session, one, call.remote != nullptr && covers_own(one)); !s)
      return s;
  }
  std::fputs(stopped.c_str(), stdout);
  for (const Revocation& one : targets) advise_on_administrator(session, one);
  bool own_ends = covers_own(targets.back());
  if (own_ends && call.remote != nullptr) {
    std::puts("the kubeconfig of this command no longer works");
    return {};
  }
  // A certificate of the revocation's own second would be revoked too.
  if (targets.front().fingerprint.empty()) session.run_for(std::chrono::seconds(1));
  if (Status s = call.remote == nullptr ? await_saved(session) : Status(); !s) return s;
  return own_ends ? await_kubeconfig(session, *own) : Status();
}

Status run(const Invocation& call) {
  size_t forms = call.words.size();
  for (const char* option : {"fingerprint", "user", "list"})
    forms += call.options.given(option) ? 1 : 0;
  if (forms != 1)
    return Error(Code::kBadRequest,
                 "name one file, or use one of --fingerprint, --user and --list");
  auto session = open_session(call);
  if (!session) return session.error();
  auto stored = stored_revocations(**session);
  if (!stored) return stored.error();
  if (call.options.given("list")) return list(std::move(stored->items));
  auto targets = named_by(call, **session);
  return targets ? revoke(call, **session, *std::move(targets)) : Status(targets.error());
}

}  // namespace

extern const Verb kVerb{
    .name = "revoke",
    .group = VerbGroup::kIntegration,
    .summary = "Revoke client certificates on all machines, for good",
    .usage = {"revoke FILE", "revoke --fingerprint SHA256", "revoke --user NAME", "revoke --list"},
    .details =
        "FILE is a certificate or a kubeconfig. The certificate's requests are refused at once, "
        "and "
        "its watches, streams, Subscriptions and guards end. A machine of the control plane whose "
        "administrator's certificate is revoked writes a new kubeconfig. A revocation can't be "
        "undone. Tokens end with `kubus user delete`.",
    .examples = {{"kubus revoke leaked.yaml"},
                 {"kubus revoke --user kubus-admin", "the administrator's, of all machines"},
                 {"kubus revoke --list"}},
    .declare = declare,
    .run = run,
    .scope = VerbScope::kAnywhere,
};

}  // namespace kubus::cli::verb_revoke
