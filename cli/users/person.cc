#include "cli/users/person.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <boost/json.hpp>
#include <cstdio>

#include "agents/machine/interface/local_cluster.h"
#include "agents/machine/state/passwords.h"
#include "bus/kit/requests.h"
#include "cli/command/remote.h"
#include "cli/users/bindings.h"
#include "schemas/lib/base/duration.h"
#include "schemas/lib/base/hex.h"
#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/phrases.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/codec/yaml.h"
#include "schemas/lib/token/person.h"
#include "services/common/host/os/files.h"
#include "services/common/host/secrets/sha256.h"
#include "services/common/kinds/confinement/confinement.h"
#include "services/common/kinds/credentials/revocations.h"
#include "services/common/kinds/settings/cluster_settings.h"

namespace kubus::cli {
namespace {

namespace json = boost::json;

Result<ApiEndpoint> endpoint_of(const Invocation& call, Session& session) {
  std::string cluster = session.client().options().cluster.value();
  if (call.remote) {
    const remote::Context& own = call.remote->context;
    return ApiEndpoint{cluster, own.server, own.authority_pem, own.other_servers};
  }
  return local_endpoint(session.layout(), cluster);
}

// Most clusters are called "default", so their CA tells them apart.
std::string unique_name_of(const ApiEndpoint& api) {
  constexpr size_t kDigestBytes = 4;
  auto digest =
      secrets::sha256(as_bytes(api.authority_pem.empty() ? api.server : api.authority_pem));
  return fmt::format("kubus-{}-{}", api.cluster, to_hex({digest.data(), kDigestBytes}));
}

// The names differ for each person and cluster, so kubeconfigs can be merged.
std::string kubeconfig_of(const ApiEndpoint& api, const std::string& user, const std::string& token,
                          const std::string& ns) {
  auto named = [](const std::string& name, const char* key, json::object value) {
    return json::array(1, json::object{{"name", name}, {key, std::move(value)}});
  };
  std::string cluster_name = unique_name_of(api);
  std::string name = fmt::format("{}@{}", user, cluster_name);
  json::object cluster{{"server", api.server}};
  if (!api.authority_pem.empty())
    cluster["certificate-authority-data"] = codec::base64(as_bytes(api.authority_pem));
  json::object extension{{"cluster", api.cluster}};
  if (!api.other_servers.empty()) {
    json::array& servers = extension["servers"].emplace_array();
    servers.emplace_back(api.server);
    for (const std::string& other : api.other_servers) servers.emplace_back(other);
  }
  cluster["extensions"] = named("kubus", "extension", extension);
  json::object context{{"cluster", cluster_name}, {"user", name}};
  if (!ns.empty()) context["namespace"] = ns;
  return codec::to_yaml(json::object{{"apiVersion", "v1"},
                                     {"kind", "Config"},
                                     {"clusters", named(cluster_name, "cluster", cluster)},
                                     {"contexts", named(name, "context", context)},
                                     {"current-context", name},
                                     {"users", named(name, "user", {{"token", token}})}});
}

// Returns the different values of an option, which may be separated by commas. An empty one, as of
// an unset variable, must not be taken for all namespaces.
Result<std::vector<std::string>> distinct_values(const Invocation& call, const char* option) {
  std::vector<std::string> out;
  for (const std::string& given : call.options.list(option)) {
    for (std::string& value : split(given + ",", ',')) {
      if (value.empty()) return Error(Code::kBadRequest, fmt::format("--{} is empty", option));
      if (std::ranges::count(out, value) == 0) out.push_back(std::move(value));
    }
  }
  return out;
}

// "" stands for all namespaces.
Result<std::vector<std::string>> role_namespaces(const Invocation& call) {
  auto given = distinct_values(call, "namespace");
  if (!given || (!given->empty() && !call.options.flag("all-namespaces"))) return given;
  bool of_context = call.adds_namespace;
  if (!given->empty() && !of_context)
    return Error(Code::kBadRequest, "-n can't be combined with -A");
  return std::vector<std::string>(1);
}

// Returns the time of --expires in unix seconds; 0: never.
Result<int64_t> expiry_of(const Invocation& call, int64_t now) {
  if (!call.options.given("expires")) return int64_t{0};
  std::string text = call.options.text("expires");
  std::optional<int64_t> end = codec::parse_time(text);
  if (auto time = parse_duration(text))
    end = now + std::chrono::ceil<std::chrono::seconds>(*time).count();
  if (!end) {
    return Error(Code::kBadRequest,
                 "--expires takes a time such as 8h or 30d, or one such as 2027-03-01T00:00:00Z");
  }
  if (*end <= now) return Error(Code::kBadRequest, "--expires must be in the future");
  return *end;
}

Result<json::object> person_spec(const Invocation& call, Session& session,
                                 const std::string& token) {
  auto groups = distinct_values(call, "group");
  if (!groups) return groups.error();
  auto expires = expiry_of(call, session.host().ports().clock.wall_seconds());
  if (!expires) return expires.error();
  json::object spec;
  spec[*expires != 0 ? "expiringTokenDigest" : "tokenDigest"] = token::digest_of(token);
  if (*expires == 0 && groups->empty()) return spec;
  if (*expires != 0) spec["expires"] = codec::format_time(*expires);
  spec["groups"] = json::array(groups->begin(), groups->end());
  // An earlier store would drop these fields. They came with the kind Revocation.
  auto known = session.list_all(revocations::kind(), "", "", "metadata.name=none");
  if (known || known.error().code != Code::kNotFound) return spec;
  return Error(Code::kUnavailable,
               "the cluster's release has no --group and --expires; upgrade all machines of the "
               "control plane first");
}

// ": edit in shop; groups dev,oncall; until 2027-03-01T00:00:00Z"
std::string access_text(const std::string& roles, const json::object& spec) {
  std::string out = roles, groups;
  for (const json::value& group : array_in(spec, "groups"))
    groups.append(groups.empty() ? "groups " : ",").append(group.as_string().c_str());
  std::string end = spec.contains("expires") ? "until " + string_in(spec, "expires") : "";
  for (const std::string& part : {groups, end}) {
    if (!part.empty()) out.append(out.empty() ? "" : "; ").append(part);
  }
  return out.empty() ? "" : ": " + out;
}

Result<wire::RequestT> person_request(Session& session, const std::string& name,
                                      const json::object& spec,
                                      const std::vector<std::string>& roles,
                                      const std::vector<std::string>& namespaces) {
  json::value user{{"metadata", {{"name", name}}}, {"spec", spec}};
  auto request = kit::create_request(schema::builtin_kind("kubus.io", "users"), "", user, {});
  if (!request) return request;
  request->atomic = true;
  auto bindings = all_bindings(session);
  if (!bindings) return bindings.error();
  // `kubectl delete user` leaves the bindings, which a new person of that name must not inherit.
  for (const Object& binding : *bindings) {
    if (is_created_for(binding, name)) add_unbinding(binding, name, &*request);
  }
  for (const std::string& ns : namespaces) {
    for (const std::string& role : roles) {
      if (Status s = add_binding(session, name, role, ns, &*request); !s) return s.error();
    }
  }
  return request;
}

bool confines_new_namespaces(Session& session) {
  auto found = session.get(settings::key());
  if (!found && found.error().code != Code::kNotFound)
    fmt::print(stderr,
               "Warning: the new namespace isn't confined, because the setting "
               "confineNamespaces can't be read: {}\n",
               found.error().message);
  return found && flag_in(settings::spec_of(*found), "confineNamespaces");
}

// Puts the creation of the missing namespaces before the other operations, and returns the lines
// that report it.
Result<std::vector<std::string>> add_missing_namespaces(Session& session,
                                                        const std::vector<std::string>& names,
                                                        wire::RequestT* request) {
  const schema::KindInfo& kind = schema::builtin_kind("", "namespaces");
  std::vector<std::string> out;
  for (const std::string& name : names) {
    auto found = session.get({&kind, "", name});
    if (found) continue;
    if (found.error().code != Code::kNotFound) return found.error();
    const bool confines = confines_new_namespaces(session);
    json::object metadata{{"name", name}};
    if (confines) make_object(metadata, "labels")[confinement::kLabel] = "true";
    const json::value object{{"metadata", std::move(metadata)}};
    auto create = kit::create_request(kind, "", object, {});
    if (!create) return create.error();
    request->operations.insert(request->operations.begin(), std::move(create->operations[0]));
    out.push_back(fmt::format("namespace/{} created", name));
    if (confines)
      out.back() += fmt::format(" and confined; `kubus confine {}` shows its rules", name);
  }
  return out;
}

// Returns the error of the operation that failed, without the position in the request.
Status send_atomically(Session& session, wire::RequestT request) {
  constexpr std::string_view kFailed = phrase::kOperationFailed;
  auto answer = session.call(std::move(request));
  if (answer) return {};
  Error error = answer.error();
  if (size_t at = error.message.find(kFailed); at != std::string::npos)
    error.message.erase(0, at + kFailed.size());
  return error;
}

// Returns the command that gives an existing person these roles.
std::string grant_command(const Invocation& call, const std::string& name,
                          const std::vector<std::string>& roles,
                          const std::vector<std::string>& namespaces) {
  return fmt::format("kubus user grant {} --role {} {}{}{}", name, fmt::join(roles, ","),
                     namespaces.front().empty() ? "-A" : "-n ", fmt::join(namespaces, ","),
                     call.options.flag("create-namespace") ? " --create-namespace" : "");
}

}  // namespace

Status create_person(const Invocation& call, const std::string& name) {
  const std::string &file = call.options.text("kubeconfig"), &server = call.options.text("server");
  auto roles = distinct_values(call, "role"), namespaces = role_namespaces(call);
  if (!roles || !namespaces) return (roles ? namespaces : roles).error();
  if (!server.empty() && !server.starts_with("https://"))
    return Error(Code::kBadRequest, "--server takes a URL such as https://k8s.example.com:6443");
  const bool has_file = !file.empty() && exists(file);
  const Error about_file(Code::kBadRequest,
                         file + " exists already; --kubeconfig names the new file");
  auto session = open_session(call);
  if (!session) return has_file ? about_file : session.error();
  if (auto user = (*session)->get({&schema::builtin_kind("kubus.io", "users"), "", name});
      user && token::is_person(*user) && !roles->empty())
    return Error(has_file ? about_file.code : Code::kAlreadyExists,
                 fmt::format("user {} already exists; to add the role, run `{}`", name,
                             grant_command(call, name, *roles, *namespaces)));
  if (has_file) return about_file;
  auto api = endpoint_of(call, **session);
  if (!api) return api.error();
  if (!server.empty()) {
    api->server = server;
    api->other_servers.clear();
  }
  std::string token = token::person_token(name, random_password());
  auto spec = person_spec(call, **session, token);
  if (!spec) return spec.error();
  auto request = person_request(**session, name, *spec, *roles, *namespaces);
  if (!request) return request.error();
  auto created = call.options.flag("create-namespace")
                     ? add_missing_namespaces(**session, *namespaces, &*request)
                     : std::vector<std::string>();
  if (!created) return created.error();
  std::string text = kubeconfig_of(*api, name, token, namespaces->front());
  // Writes the file first: the token exists nowhere else.
  if (Status s = file.empty() ? Status() : write_file(file, text, kSecretMode); !s) return s;
  if (Status s = send_atomically(**session, *std::move(request)); !s) {
    if (!file.empty()) ::unlink(file.c_str());
    return s;
  }
  if (file.empty()) std::fputs(text.c_str(), stdout);
  for (const std::string& line : *created) fmt::print(file.empty() ? stderr : stdout, "{}\n", line);
  // Includes what was bound to the name before.
  auto bindings = all_bindings(**session);
  fmt::print(file.empty() ? stderr : stdout, "user {} created{}\n", name,
             access_text(bindings ? roles_text(bindings_of(*bindings, name)) : "", *spec));
  if (!file.empty()) fmt::print("{} is the only copy of the token for {}\n", file, api->server);
  return {};
}

Status grant_roles(const Invocation& call, const std::string& name) {
  auto roles = distinct_values(call, "role"), namespaces = role_namespaces(call);
  if (!roles || !namespaces) return (roles ? namespaces : roles).error();
  auto session = open_session(call);
  if (!session) return session.error();
  auto user = (*session)->get({&schema::builtin_kind("kubus.io", "users"), "", name});
  if (!user && user.error().code == Code::kNotFound)
    user.error().message += "; `kubus user create` adds a user";
  if (!user) return user.error();
  if (!token::is_person(*user))
    return Error(
        Code::kBadRequest,
        name + " is a program, which has no roles; create it again with other rights in --may");
  auto bindings = all_bindings(**session);
  if (!bindings) return bindings.error();
  const std::vector<Object> own = bindings_of(*bindings, name);
  wire::RequestT request;
  request.atomic = true;
  for (const std::string& ns : *namespaces) {
    for (const std::string& role : *roles) {
      if (binds_role(own, role, ns)) continue;
      if (Status s = add_binding(**session, name, role, ns, &request); !s) return s;
    }
  }
  auto created = call.options.flag("create-namespace")
                     ? add_missing_namespaces(**session, *namespaces, &request)
                     : std::vector<std::string>();
  if (!created) return created.error();
  if (!request.operations.empty()) {
    if (Status s = send_atomically(**session, std::move(request)); !s) return s;
  }
  for (const std::string& line : *created) fmt::print("{}\n", line);
  bindings = all_bindings(**session);
  if (!bindings) return bindings.error();
  fmt::print("user {} has the roles {}\n", name, roles_text(bindings_of(*bindings, name)));
  return {};
}

Status delete_person(Session& session, const Object& user) {
  std::string name(user.name());
  auto deletion = [&] {
    kit::WriteOptions same;
    same.uid = user.uid();
    return kit::delete_request({&user.kind(), "", name}, std::nullopt, same);
  };
  auto bindings = all_bindings(session);
  Status together = bindings ? Status() : Status(bindings.error());
  if (together) {
    std::vector<Object> own = bindings_of(*bindings, name);
    wire::RequestT request = deletion();
    request.atomic = true;
    for (const Object& binding : own) add_unbinding(binding, name, &request);
    together = send_atomically(session, std::move(request));
    if (together) {
      fmt::print("user {} deleted{}\n", name,
                 own.empty() ? "" : ", with the roles " + roles_text(own));
      return {};
    }
  }
  if (auto alone = session.call(deletion()); !alone) return alone.error();
  return Error(together.error().code, fmt::format("user {} deleted, but its bindings remain: {}",
                                                  name, together.error().message));
}

}  // namespace kubus::cli
