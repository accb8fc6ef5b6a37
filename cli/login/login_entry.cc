#include "cli/login/login_entry.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <boost/json.hpp>
#include <filesystem>
#include <tuple>
#include <utility>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/codec/yaml.h"
#include "services/common/host/os/environment.h"
#include "services/common/host/os/files.h"
#include "services/common/net/remote/kubeconfig.h"

namespace kubus::cli {
namespace {

namespace json = boost::json;

constexpr char kPluginVerb[] = "login-token";

// Refuses what couldn't be written back without a loss.
Result<json::object> read_whole_kubeconfig(const std::string& file) {
  auto invalid = [&](const std::string& what) {
    return Error(Code::kBadRequest, printable(fmt::format("kubeconfig {}: {}", file, what)));
  };
  json::object empty{{"apiVersion", "v1"}, {"kind", "Config"}};
  std::error_code ignored;
  if (!exists(file)) return empty;
  if (!std::filesystem::is_regular_file(file, ignored)) return invalid("it isn't a regular file");
  auto text = read_file(file, Code::kBadRequest);
  if (!text) return text.error();
  auto documents = codec::parse_yaml(*text);
  if (!documents) return invalid(documents.error().message);
  if (documents->empty()) return empty;
  codec::Document& only = documents->front();
  if (documents->size() > 1 || !only.value.is_object()) return invalid("it isn't one YAML object");
  if (!only.problems.empty()) return invalid("it has a key twice");
  if (std::string kind = string_in(only.value, "kind"); !kind.empty() && kind != "Config")
    return invalid("its kind is " + kind);
  for (const char* list : {"clusters", "contexts", "users"}) {
    const json::value& entries = value_in(only.value, list);
    if (!entries.is_null() && !entries.is_array())
      return invalid(fmt::format("{} isn't a list", list));
  }
  return std::move(only.value.get_object());
}

using Kubeconfigs = std::vector<std::pair<std::string, json::object>>;

// `file` is empty if no file has the entry.
remote::Context::Entry first_entry(const Kubeconfigs& all, const std::string& kind,
                                   const std::string& name) {
  for (const auto& [file, root] : all) {
    for (const json::value& entry : array_in(root, kind + "s")) {
      if (text_in(entry, "name") == name) return {value_in(entry, kind), file};
    }
  }
  return {};
}

// Returns the fields of the entry, which it creates if needed.
json::object& make_entry(json::object& root, const std::string& kind, const std::string& name) {
  json::array& list = make_array(root, kind + "s");
  for (json::value& entry : list) {
    if (text_in(entry, "name") == name) return make_object(entry.as_object(), kind);
  }
  return make_object(list.emplace_back(json::object{{"name", name}}).as_object(), kind);
}

std::string login_id_of(const json::value& user) {
  const json::array& args = array_in(value_in(user, "exec"), "args");
  bool ours = args.size() == 2 && args[0] == json::value(kPluginVerb) && args[1].is_string();
  return ours ? std::string(args[1].get_string()) : "";
}

void set_login_entry(json::object& root, const LoginEntry& e, const std::string& program,
                     const std::string& ns) {
  json::object& cluster = make_entry(root, "cluster", e.cluster);
  cluster["server"] = e.server;
  for (const char* field :
       {"certificate-authority", "certificate-authority-data", "insecure-skip-tls-verify"})
    cluster.erase(field);
  if (!e.authority_pem.empty())
    cluster["certificate-authority-data"] = codec::base64(as_bytes(e.authority_pem));
  json::array& extensions = make_array(cluster, "extensions");
  if (std::none_of(extensions.begin(), extensions.end(),
                   [](const json::value& x) { return text_in(x, "name") == "kubus"; }))
    extensions.emplace_back(
        json::object{{"name", "kubus"}, {"extension", json::object{{"login", true}}}});
  json::object& context = make_entry(root, "context", e.context);
  context["cluster"] = e.cluster;
  context["user"] = e.user;
  if (!ns.empty()) context["namespace"] = ns;
  json::object& exec = make_object(make_entry(root, "user", e.user), "exec");
  exec["apiVersion"] = "client.authentication.k8s.io/v1";
  exec["command"] = program;
  json::array& args = exec["args"].emplace_array();
  args.emplace_back(kPluginVerb);
  args.emplace_back(e.id);
  exec["interactiveMode"] = "Never";
  exec["installHint"] = "Install kubus, and run `kubus login` with this kubeconfig and context.";
  root["current-context"] = e.context;
}

// Keeps a symbolic link, the mode and the owner.
Status replace_kubeconfig(const std::string& file, const std::string& text) {
  constexpr int kModeBits = 0777;
  std::error_code failed;
  std::string real = std::filesystem::weakly_canonical(file, failed);
  if (failed) real = file;
  struct stat before = {};
  bool existed = ::stat(real.c_str(), &before) == 0;
  int mode = existed ? static_cast<int>(before.st_mode) & kModeBits : kSecretMode;
  if (Status s =
          write_atomically(real, text, {.mode = mode, .exact = true, .sync = true}, ".login");
      !s)
    return s;
  if (existed) std::ignore = ::chown(real.c_str(), before.st_uid, before.st_gid);
  return {};
}

// `kubus up` writes that file again, and `kubus ui` takes its current context for the
// administrator's.
Status check_not_administrators(const std::filesystem::path& file) {
  std::filesystem::path folder = file.parent_path();
  if (file.filename() != "kubeconfig" || !exists(folder / "config.json") || !exists(folder / "pki"))
    return {};
  return Error(Code::kBadRequest, fmt::format("{} belongs to a cluster's state directory; unset "
                                              "KUBECONFIG, or name another file with --kubeconfig",
                                              file.string()));
}

}  // namespace

std::vector<std::string> login_kubeconfigs(const std::string& given) {
  if (!given.empty()) return {given};
  std::vector<std::string> files = split(environment_value("KUBECONFIG"), ':');
  std::erase(files, "");
  if (files.empty()) files.push_back(environment_value("HOME") + "/.kube/config");
  return files;
}

Result<LoginEntry> find_login_entry(const std::vector<std::string>& files, std::string context,
                                    const std::string& server) {
  Kubeconfigs all;
  std::vector<std::string> present;
  for (const std::string& file : files) {
    if (!exists(file)) continue;
    auto root = read_whole_kubeconfig(file);
    if (!root) return root.error();
    if (context.empty()) context = string_in(*root, "current-context");
    all.emplace_back(file, *std::move(root));
    present.push_back(file);
  }
  auto found = first_entry(all, "context", context);
  bool is_new = found.file.empty();
  LoginEntry out{present.empty() ? files.front() : present.front(), context,
                 is_new ? context : string_in(found.fields, "cluster"),
                 is_new ? context : string_in(found.fields, "user"), server};
  auto cluster = first_entry(all, "cluster", out.cluster),
       user = first_entry(all, "user", out.user);
  out.id = login_id_of(user.fields);
  out.has_cluster = !is_new && !cluster.file.empty();
  if (server.empty() && (out.id.empty() || !out.has_cluster)) {
    return Error(Code::kBadRequest,
                 context.empty()
                     ? "the kubeconfig has no current context; `kubus login URL` creates one"
                     : printable(fmt::format("there is no context \"{}\" that `kubus login URL` "
                                             "has created",
                                             context)));
  }
  if (server.empty()) out.server = string_in(cluster.fields, "server");
  bool foreign_user = out.id.empty() && (!is_new || !user.file.empty());
  if (foreign_user || (!cluster.file.empty() && text_in(cluster.fields, "server") != out.server)) {
    return Error(Code::kBadRequest,
                 printable(fmt::format("the name \"{}\" belongs to another cluster or user in the "
                                       "kubeconfig; choose another with --context",
                                       context)));
  }
  // A user that is left over from a deleted context may have tokens for another cluster.
  if (cluster.file.empty() && !out.id.empty()) out.id.clear();
  if (!user.file.empty()) out.file = user.file;
  if (Status s = check_not_administrators(out.file); !s) return s.error();
  if (!out.has_cluster) return out;
  auto read = remote::read_context(present, context);
  if (!read) return read.error();
  out.authority_pem = read->authority_pem;
  return out;
}

Status write_login_entry(const LoginEntry& entry, const std::string& program,
                         const std::string& ns) {
  std::error_code ignored;
  std::filesystem::create_directories(std::filesystem::path(entry.file).parent_path(), ignored);
  // kubectl takes the same lock.
  std::string lock = entry.file + ".lock";
  int locked = ::open(lock.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, kSecretMode);
  if (locked < 0) return errno_error("cannot lock the kubeconfig with " + lock);
  ::close(locked);
  auto root = read_whole_kubeconfig(entry.file);
  if (root) set_login_entry(*root, entry, program, ns);
  Status written =
      root ? replace_kubeconfig(entry.file, codec::to_yaml(*root)) : Status(root.error());
  ::unlink(lock.c_str());
  return written;
}

}  // namespace kubus::cli
