#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <iostream>

#include "agents/machine/state/layout.h"
#include "cli/command/verb.h"
#include "cli/login/calls.h"
#include "cli/login/flows.h"
#include "cli/login/login_entry.h"
#include "cli/login/saved_login.h"
#include "cli/login/trust.h"
#include "cli/ui/browser.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/base/words.h"
#include "services/common/host/os/environment.h"
#include "services/common/host/os/files.h"
#include "services/common/host/os/installation.h"
#include "services/common/host/pki/ca_hash.h"
#include "services/common/net/remote/kubeconfig.h"
#include "services/common/net/url/url.h"

namespace kubus::cli::verb_login {
namespace {

using Trust = FirstContact::Trust;

void declare(Options* options) {
  constexpr int kMaxPort = 65535;
  options->text("ca-hash", "HASH",
                "Trust the certificate authority with this hash, which `kubus status` shows");
  options->text("ca-file", "FILE", "Trust the certificate authority in this file");
  options->text("issuer", "URL", "Log in at this provider, and at no other");
  options->flag("device", "Print a code to enter on another device");
  options->flag("no-open", "Print the address for a browser, and open none");
  options->number("port", "PORT", "Port on 127.0.0.1 to which the browser returns", kLoginPort)
      .range(0, kMaxPort);
  options->text("kubeconfig", "FILE", "File to write (default: $KUBECONFIG, else ~/.kube/config)");
  options->text("context", "NAME", "Name of the context (default: kubus-HOST-PORT)");
  options->text("namespace,n", "NAME", "Namespace of the context");
}

Status check_options(const Invocation& call) {
  const OptionValues& o = call.options;
  if (call.words.size() > 1) return Error(Code::kBadRequest, "usage: kubus login [URL] [options]");
  // An unset variable must not switch a check off.
  for (const char* name : {"ca-hash", "ca-file", "issuer", "kubeconfig", "context"}) {
    if (o.given(name) && o.text(name).empty())
      return Error(Code::kBadRequest, fmt::format("--{} is empty", name));
  }
  if (o.given("ca-hash") && o.given("ca-file"))
    return Error(Code::kBadRequest, "--ca-hash can't be combined with --ca-file");
  if (o.flag("device") && (o.flag("no-open") || o.given("port")))
    return Error(Code::kBadRequest, "--device can't be combined with --no-open or --port");
  if (environment_value("HOME").empty())
    return Error(Code::kBadRequest, "HOME isn't set, and the tokens of a login are kept there");
  return {};
}

// The names come from what the user has typed, never from the server.
Result<LoginEntry> entry_for(const Invocation& call, const std::vector<std::string>& files) {
  std::string context = call.options.text("context");
  if (call.words.empty()) return find_login_entry(files, context, "");
  const std::string& typed = call.words.front();
  auto url =
      targets::parse_url(typed.find("://") == std::string::npos ? "https://" + typed : typed);
  if (!url || !url->tls || url->target.find('?') != std::string::npos) {
    return Error(Code::kBadRequest,
                 printable(fmt::format("\"{}\" isn't a URL such as https://10.0.0.1:6443", typed)));
  }
  if (url->target.starts_with("/ui/")) url->target.clear();  // copied from the dashboard
  while (url->target.ends_with('/')) url->target.pop_back();
  url->host = to_lower(url->host);
  if (context.empty()) context = fmt::format("kubus-{}-{}", url->host, url->port);
  return find_login_entry(files, context, targets::origin_of(*url) + url->target);
}

// Port 443 of a cluster's machine is closed, or belongs to its Ingresses.
Error with_port_hint(const LoginEntry& entry, Error error) {
  auto url = targets::parse_url(entry.server);
  if (url && url->port == "443" && !entry.has_cluster && error.code != Code::kBadRequest)
    error.message += "\n  This address has the port 443; a cluster's API usually has 6443.";
  return error;
}

Result<login::Provider> choose_provider(const std::vector<login::Provider>& all,
                                        const std::string& given, const std::string& earlier) {
  auto found = std::ranges::find(all, given.empty() ? earlier : given, &login::Provider::issuer);
  if (found != all.end()) return *found;
  if (given.empty() && all.size() == 1) return all.front();
  std::string message = given.empty() ? "the cluster has several providers; choose one:"
                                      : "the cluster doesn't have that provider, but:";
  for (const login::Provider& provider : all) message += "\n  --issuer " + provider.issuer;
  return Error(Code::kBadRequest, message);
}

// A server can name the provider and client of another cluster, and then use the token there.
std::string warning_about(const SavedLogin& planned) {
  for (const SavedLogin& other : all_logins()) {
    bool same_cluster = other.server == planned.server ||
                        (!other.ca_hash.empty() && other.ca_hash == planned.ca_hash);
    if (same_cluster || other.provider.issuer != planned.provider.issuer ||
        other.provider.client_id != planned.provider.client_id)
      continue;
    return fmt::format(
        "Warning: {} has the same provider and client, so {} could act as you there\n",
        other.server, planned.server);
  }
  return "";
}

// Runs before the first request to the provider: a browser that is logged in there would return a
// token without any question.
Status confirm(const Invocation& call, Trust trust, const SavedLogin& planned) {
  std::cerr << fmt::format(
      "cluster    {}\nauthority  {}\nprovider   {}, client {}\n{}", printable(planned.server),
      planned.ca_hash.empty() ? "one that this system trusts" : planned.ca_hash,
      planned.provider.issuer, planned.provider.client_id, warning_about(planned));
  bool unconfirmed = trust == Trust::kUnconfirmed;
  if (trust == Trust::kGiven || (!unconfirmed && call.options.given("issuer"))) return {};
  if (::isatty(STDIN_FILENO) != 1) {
    return Error(Code::kUnauthorized,
                 unconfirmed
                     ? "nothing confirms this authority, and there is no terminal to ask\n  "
                       "Ask an administrator for the hash in `kubus status`, and add "
                       "--ca-hash HASH."
                     : "there is no terminal to confirm this provider; name it with --issuer");
  }
  std::cerr << (unconfirmed
                    ? "\nCompare the authority with the hash that `kubus status` shows on the "
                      "cluster's machine.\nIs it the same, and may this server get your "
                      "token? [y/N] "
                    : "\nMay this server get your token from that provider? [y/N] ");
  std::string answer;
  std::getline(std::cin, answer);
  answer = to_lower(trimmed(answer));
  if (answer == "y" || answer == "yes") return {};
  return Error(Code::kUnauthorized, "not confirmed; nothing was changed");
}

Result<login::Tokens> obtain_tokens(const Invocation& call, SavedLogin* planned) {
  const login::Provider& provider = planned->provider;
  auto document =
      fetch_document(login::discovery_call(provider).url, trusting(provider.authority_pem));
  if (!document) return document.error();
  boost::system::error_code ignored;
  auto endpoints = login::read_endpoints(provider, boost::json::parse(document->body, ignored));
  if (!endpoints) return endpoints.error();
  planned->endpoints = *endpoints;
  const OptionValues& o = call.options;
  BrowserFlow flow{o.flag("no-open") ? "" : Browser::program(),
                   static_cast<uint16_t>(o.number("port")), !o.given("port")};
  if (o.flag("device") && endpoints->device.empty())
    return Error(Code::kUnavailable, "the provider has no device codes; use --no-open");
  bool has_browser = !flow.program.empty() || o.flag("no-open") || o.given("port");
  if (o.flag("device") || (!has_browser && !endpoints->device.empty()))
    return log_in_with_device_code(provider, *endpoints);
  return log_in_with_browser(provider, *endpoints, flow);
}

// Returns the name and the groups that the cluster derives from the token.
Result<std::string> ask_for_identity(const LoginEntry& entry, const std::string& token) {
  constexpr int kSuccess = 2;
  auto answer =
      send_call({entry.server + "/apis/authentication.k8s.io/v1/selfsubjectreviews",
                 R"({"apiVersion":"authentication.k8s.io/v1","kind":"SelfSubjectReview"})"},
                trusting(entry.authority_pem),
                {{"Authorization", "Bearer " + token}, {"Content-Type", "application/json"}});
  if (!answer) return answer.error();
  boost::system::error_code ignored;
  boost::json::value body = boost::json::parse(answer->body, ignored);
  if (answer->status / 100 != kSuccess) {
    return Error(
        Code::kUnauthorized,
        printable(fmt::format("the cluster refuses the provider's token with status {}: {}",
                              answer->status, text_in(body, "message"))));
  }
  const boost::json::value& user = value_in(value_in(body, "status"), "userInfo");
  std::vector<std::string> groups;
  for (const boost::json::value& group : array_in(user, "groups")) {
    if (group.is_string() && group.get_string() != "system:authenticated")
      groups.emplace_back(group.get_string());
  }
  return printable(
      fmt::format("{} (groups: {})", text_in(user, "username"),
                  groups.empty() ? "none" : fmt::format("{}", fmt::join(groups, ", "))));
}

std::string command_for(const LoginEntry& entry) {
  std::error_code ignored;
  std::string file = std::filesystem::absolute(entry.file, ignored);
  bool usual = file == environment_value("HOME") + "/.kube/config";
  return fmt::format("kubus login --context {}{}", for_shell(entry.context),
                     usual ? "" : " --kubeconfig " + for_shell(file));
}

void print_result(const Invocation& call, const LoginEntry& entry, const SavedLogin& saved,
                  std::vector<std::string> files) {
  std::erase_if(files, [](const std::string& file) { return !exists(file); });
  auto current = remote::read_context(files, "");
  bool is_current = current && current->name == entry.context;
  std::cout << printable(fmt::format("{} has the {}context {}", entry.file,
                                     is_current ? "current " : "", entry.context))
            << "\n";
  if (saved.tokens.refresh.empty()) {
    std::cerr << fmt::format(
        "Warning: the provider gave no refresh token, so the login ends in {} "
        "minutes\n",
        (saved.tokens.expires - ::time(nullptr)) / 60);
  }
  bool local = !environment_value("KUBUS_STATE").empty() ||
               (environment_value("KUBECONFIG").empty() && exists(layout_of("").config()));
  if (local && !call.options.given("kubeconfig"))
    std::cout << "Here `kubus` needs --context for it: it prefers this machine's cluster.\n";
}

Status run(const Invocation& call) {
  if (Status s = check_options(call); !s) return s;
  std::vector<std::string> files = login_kubeconfigs(call.options.text("kubeconfig"));
  auto entry = entry_for(call, files);
  if (!entry) return entry.error();
  auto contact =
      contact_cluster(entry->server, {call.options.text("ca-file"), call.options.text("ca-hash"),
                                      entry->has_cluster, entry->authority_pem});
  if (!contact) return with_port_hint(*entry, contact.error());
  entry->authority_pem = contact->authority_pem;
  if (entry->id.empty()) entry->id = new_login_id();
  auto earlier = read_login(entry->id);
  if (!earlier && earlier.error().code != Code::kNotFound) return earlier.error();
  if (earlier && earlier->server != entry->server) entry->id = new_login_id();
  auto provider = choose_provider(contact->providers, call.options.text("issuer"),
                                  earlier ? earlier->provider.issuer : "");
  if (!provider) return provider.error();
  SavedLogin saved{
      entry->server, pki::ca_hash(entry->authority_pem), command_for(*entry), *provider, {}};
  bool as_before = contact->trust == Trust::kKnown && earlier && earlier->server == saved.server &&
                   earlier->provider.issuer == provider->issuer &&
                   earlier->provider.client_id == provider->client_id;
  if (Status s = as_before ? Status() : confirm(call, contact->trust, saved); !s) return s;
  auto tokens = obtain_tokens(call, &saved);
  if (!tokens) return tokens.error();
  auto identity = ask_for_identity(*entry, tokens->id);
  if (!identity) return identity.error();
  saved.take(*tokens, ::time(nullptr));
  if (Status s = save_login(entry->id, saved); !s) return s;
  Status written =
      write_login_entry(*entry, own_program_folder() + "/kubus", call.options.text("namespace"));
  if (!written) {
    if (!earlier) (void)end_login(entry->id);  // no kubeconfig leads to these tokens
    return written;
  }
  std::cout << "logged in as " << *identity << "\n";
  print_result(call, *entry, saved, files);
  return {};
}

}  // namespace

extern const Verb kVerb{
    .name = "login",
    .group = VerbGroup::kCluster,
    .summary = "Log in to a cluster with your company's account",
    .usage = {"login URL [options]", "login [options]"},
    .details =
        "Opens the cluster's provider in a browser or, without a desktop, prints a code to enter "
        "on "
        "another device. Then it adds a context to your kubeconfig and makes it the current one. "
        "kubectl and Helm use that context too, and the login renews itself for as long as the "
        "provider permits. Without URL it logs in again, to the current context or that of "
        "--context.\n\n"
        "The first login asks you to confirm the cluster's certificate authority and its provider, "
        "unless you give --ca-hash or --ca-file. The server gets your token, so log in only to "
        "addresses that you trust.\n\n"
        "The variable BROWSER names the program to open, in place of xdg-open.",
    .examples = {{"kubus login https://10.0.0.1:6443 --ca-hash sha256:…"},
                 {"kubus login https://k8s.example.com --device -n shop"},
                 {"kubus login", "again, after the login has ended"}},
    .declare = declare,
    .run = run,
};

}  // namespace kubus::cli::verb_login
