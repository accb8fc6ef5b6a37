#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <boost/json.hpp>
#include <cstdio>
#include <iterator>

#include "agents/machine/interface/local_cluster.h"
#include "agents/machine/state/passwords.h"
#include "bus/grants.h"
#include "bus/kit/requests.h"
#include "cli/command/session.h"
#include "cli/objects/printer.h"
#include "cli/objects/resources.h"
#include "cli/users/bindings.h"
#include "cli/users/person.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/table/table.h"
#include "schemas/lib/token/person.h"
#include "services/common/host/os/files.h"

namespace kubus::cli::verb_user {
namespace {

namespace json = boost::json;

void declare(Options* options) {
  options->list("role", "ROLE", "A person's role: view, edit, admin, cluster-admin or any other");
  options->list("namespace,n", "NAME", "Namespaces in which the roles apply, as in shop,blog");
  options->flag("create-namespace",
                "Also create the namespaces of -n that don't exist; with the setting "
                "confineNamespaces, they are confined");
  options->flag("all-namespaces,A",
                "The roles apply in the whole cluster, as for create without -n");
  options->list("group", "NAME",
                "A person's groups, to which roles can be bound, as in dev,oncall");
  options->text("expires", "TIME",
                "When a person's token ends: after a time such as 8h or 30d, or at one such as "
                "2027-03-01T00:00:00Z (default: never)");
  options->text("kubeconfig", "FILE",
                "New file for the person's kubeconfig (default: standard output)");
  options->text("server", "URL", "The API's address in that file (default: the cluster's own)");
  options
      ->list("may", "RIGHT",
             "watch:RESOURCE[.GROUP][/NAMESPACE[/NAME]], also get:, history:, write: and stream:; "
             "admission:NAME, provider:NAME, subscription:NAMESPACE, requests:NAMESPACE, "
             "calls:NAMESPACE; * stands for all kinds, */NAMESPACE for those in a namespace")
      .take_several();
  options->text("out", "FILE", "New file for a program's credentials (default: standard output)");
  options->flag("local", "The program runs on this machine only: open no port for other machines");
}

const schema::KindInfo& users() {
  return schema::builtin_kind("kubus.io", "users");
}

// Rights may be separate arguments or separated by commas.
Result<std::vector<std::string>> rights_of(const Invocation& call) {
  std::vector<std::string> out;
  for (const std::string& given : call.options.list("may")) {
    for (std::string& right : split(given, ',')) out.push_back(std::move(right));
  }
  if (out.empty())
    return Error(Code::kBadRequest,
                 "name a person's role with --role or groups with --group, or a program's rights "
                 "with --may; `kubus user grant` adds a role to an existing person");
  for (const std::string& text : out) {
    if (bus::parse_grant(text, call.kinds)) continue;
    if (auto grant = bus::parse_grant(text, cluster_kinds(call)); !grant) return grant.error();
  }
  return out;
}

Status send_user(Session& session, const std::string& name, const std::vector<std::string>& may,
                 const std::string& hash) {
  json::array rights;
  for (const std::string& right : may) rights.emplace_back(right);
  json::value object{{"metadata", {{"name", name}}},
                     {"spec", {{"may", rights}, {"passwordHash", hash}}}};
  auto request = kit::create_request(users(), "", object, {});
  if (!request) return request.error();
  auto answer = session.call(*std::move(request));
  return answer ? Status() : Status(answer.error());
}

Status create_program(const Invocation& call, const std::string& name) {
  std::string out = call.options.text("out");
  auto may = rights_of(call);
  if (!may) return may.error();
  if (!out.empty() && exists(out)) return Error(Code::kBadRequest, out + " exists already");
  auto session = open_machine_session(call);
  if (!session) return session.error();
  auto config = read_config((*session)->layout());
  if (!config) return config.error();
  if (call.remote != nullptr) {
    fmt::print(stderr,
               "Warning: --may ignores KUBECONFIG and creates the user in this machine's cluster; "
               "to list or delete it, add --state {}\n",
               (*session)->layout().dir);
  }
  std::string password = random_password();
  auto hash = bcrypt_hash(password);
  if (!hash) return hash.error();
  auto credentials = program_credentials(
      **session,
      {.name = name, .password = password, .may = *may, .local = call.options.flag("local")},
      &*config);
  if (!credentials) return credentials.error();
  std::string text = json::serialize(*credentials) + "\n";
  // Writes the file first: the password exists nowhere else.
  if (!out.empty()) {
    if (Status s = write_file(out, text, 0600); !s) return s;
  }
  if (Status s = send_user(**session, name, *may, *hash); !s) {
    if (!out.empty()) ::unlink(out.c_str());
    return s;
  }
  if (out.empty()) {
    std::fputs(text.c_str(), stdout);
  } else {
    std::printf("user %s created; %s is the only copy of its credentials\n", name.c_str(),
                out.c_str());
  }
  if (!await_logins((*session)->layout(), *config, *credentials))
    std::fprintf(stderr, "the cluster doesn't answer the user yet; see %s/users.log\n",
                 (*session)->layout().logs().c_str());
  return {};
}

Status create(const Invocation& call) {
  if (call.words.size() != 2) {
    return Error(Code::kBadRequest,
                 "usage: kubus user create NAME --role ROLE, or NAME --may RIGHT…");
  }
  auto given = [&](const char* option) { return call.options.given(option); };
  bool person = given("role") || given("group");
  if ((person || given("expires") || given("kubeconfig") || given("server")) &&
      (given("may") || given("out") || given("local"))) {
    return Error(Code::kBadRequest,
                 "--role, --group, --expires, --kubeconfig and --server are for a person, --may, "
                 "--out and --local for a program on the bus");
  }
  if (call.options.flag("create-namespace") &&
      (!given("role") || !given("namespace") || given("all-namespaces")))
    return Error(Code::kBadRequest, "--create-namespace needs --role and -n");
  return person ? create_person(call, call.words[1]) : create_program(call, call.words[1]);
}

Status grant(const Invocation& call) {
  auto given = [&](const char* option) { return call.options.given(option); };
  for (const char* option : {"group", "expires", "server", "may", "out", "local"}) {
    if (given(option))
      return Error(Code::kBadRequest, fmt::format("--{} is only for `kubus user create`", option));
  }
  // A forgotten -n must not grant the whole cluster.
  bool has_place = call.options.flag("all-namespaces") ? !call.options.flag("create-namespace")
                                                       : given("namespace");
  if (call.words.size() != 2 || !given("role") || !has_place)
    return Error(
        Code::kBadRequest,
        "usage: kubus user grant NAME --role ROLE, with -n NAMESPACE [--create-namespace] or -A");
  return grant_roles(call, call.words[1]);
}

// Adds the columns only if a person has groups or an expiry.
void add_limits(const std::vector<Object>& all, int64_t now,
                std::vector<std::vector<std::string>>* rows) {
  std::vector<token::Person> people;
  std::ranges::transform(all, std::back_inserter(people), token::Person::of);
  auto is_plain = [](const token::Person& p) { return p.groups.empty() && p.expires == 0; };
  if (std::ranges::all_of(people, is_plain)) return;
  rows->front().insert(rows->front().end(), {"GROUPS", "EXPIRES"});
  for (size_t i = 0; i < people.size(); ++i) {
    const token::Person& p = people[i];
    std::vector<std::string>& row = (*rows)[i + 1];
    row.push_back(p.groups.empty() ? "<none>" : fmt::format("{}", fmt::join(p.groups, ",")));
    row.push_back(p.expires == 0 ? "never" : codec::format_time(p.expires));
    if (p.expired(now)) row.back() += " (expired)";
  }
}

Status list(const Invocation& call) {
  auto session = open_session(call);
  if (!session) return session.error();
  auto page = (*session)->list_all(users(), "", "", "");
  if (!page) return page.error();
  if (page->items.empty()) {
    std::fprintf(stderr, "there are no external users\n");
    return {};
  }
  auto bindings = all_bindings(**session);
  if (!bindings) return bindings.error();
  table::RowBuilder builder((*session)->host().ports().clock.wall_seconds());
  std::vector<std::vector<std::string>> rows{{"NAME", "MAY", "AGE", "ROLES"}};
  for (const Object& user : page->items) {
    std::vector<std::string>& row = rows.emplace_back();
    for (const json::value& cell : builder.cells(user))
      row.emplace_back(cell.is_string() ? cell.get_string().c_str() : "<none>");
    std::string roles = token::is_person(user) ? roles_text(bindings_of(*bindings, row[0])) : "";
    row.push_back(roles.empty() ? "<none>" : roles);
  }
  add_limits(page->items, (*session)->host().ports().clock.wall_seconds(), &rows);
  std::fputs(align(rows).c_str(), stdout);
  return {};
}

Status remove(const Invocation& call) {
  if (call.words.size() < 2) return Error(Code::kBadRequest, "usage: kubus user delete NAME…");
  auto session = open_session(call);
  if (!session) return session.error();
  for (size_t i = 1; i < call.words.size(); ++i) {
    auto user = (*session)->get({&users(), "", call.words[i]});
    if (user && token::is_person(*user)) {
      if (Status s = delete_person(**session, *user); !s) return s;
      continue;
    }
    auto answer =
        (*session)->call(kit::delete_request({&users(), "", call.words[i]}, std::nullopt, {}));
    if (!answer) return answer.error();
    std::printf("user %s deleted\n", call.words[i].c_str());
  }
  return {};
}

Status run(const Invocation& call) {
  std::string what = call.words.empty() ? "" : call.words[0];
  if (what == "create") return create(call);
  if (call.options.given("kubeconfig")) {
    return Error(Code::kBadRequest,
                 "--kubeconfig names the file that `kubus user create` writes; choose the cluster "
                 "with KUBECONFIG or --context");
  }
  if (what == "grant") return grant(call);
  if (what == "list") return list(call);
  if (what == "delete") return remove(call);
  return Error(Code::kBadRequest, "usage: kubus user create, grant, list or delete");
}

}  // namespace

extern const Verb kVerb{
    .name = "user",
    .group = VerbGroup::kIntegration,
    .summary = "Give people and programs access to the cluster",
    .usage = {"user create NAME --role ROLE [-n NAMESPACE] [--expires TIME] [--kubeconfig FILE]",
              "user create NAME --group GROUP [--expires TIME] [--kubeconfig FILE]",
              "user create NAME --may RIGHT… [--out FILE] [--local]",
              "user grant NAME --role ROLE -n NAMESPACE|-A", "user list", "user delete NAME…"},
    .examples =
        {{"kubus user create ann --role edit -n shop --kubeconfig ann.yaml"},
         {"kubus user create ci --role edit -n blog --create-namespace --kubeconfig ci.yaml"},
         {"kubus user grant ann --role edit -n blog --create-namespace"},
         {"kubus user create bob --role view -A --kubeconfig bob.yaml"},
         {"kubus user create eve --group oncall --expires 30d --kubeconfig eve.yaml"},
         {"kubus user create dashboard --may watch:pods watch:deployments/shop --out "
          "dashboard.json"},
         {"kubus user create guard --may admission:images --out guard.json"},
         {"kubus user create labeller --may watch:pods/shop,write:pods/shop --out "
          "labeller.json"},
         {"kubus user delete dashboard"}},
    .declare = declare,
    .run = run,
    .scope = VerbScope::kAnywhere,
    .subcommands =
        {{"create", "Create a person with a token, or a program on the bus",
          "role namespace create-namespace all-namespaces group expires kubeconfig server may out "
          "local",
          "With `--role` or `--group`, the user is a person with a token for `kubus` and "
          "`kubectl`. With `--may`, it is a program on the bus, whose credentials work from any "
          "machine, with TLS: the first such user opens the port for other machines."},
         {"grant", "Give a person further roles; the token stays",
          "role namespace create-namespace all-namespaces"},
         {"list", "List the users"},
         {"delete", "End the access of users at once, with their open connections", "",
          "A person is also removed from all role bindings."}},
};

}  // namespace kubus::cli::verb_user
