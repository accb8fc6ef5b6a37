#include "services/common/net/remote/kubeconfig.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <map>

#include "schemas/lib/base/json_fields.h"
#include "schemas/lib/base/printable.h"
#include "schemas/lib/base/strings.h"
#include "schemas/lib/codec/scalars.h"
#include "schemas/lib/codec/yaml.h"
#include "services/common/host/os/files.h"
#include "services/common/host/pki/pki.h"
#include "services/common/net/remote/frames.h"
#include "services/common/net/url/url.h"

namespace kubus::remote {
namespace {

using Entries = std::map<std::string, Context::Entry>;

struct Merged {
  std::string current;
  Entries contexts, clusters, users;
};

Error fault_in(const std::string& file, const std::string& what) {
  return {Code::kBadRequest, printable(fmt::format("kubeconfig {}: {}", file, what))};
}

Status merge_file(const std::string& file, Merged* out) {
  auto text = read_file(file, Code::kBadRequest);
  if (!text) return text.error();
  auto documents = codec::parse_yaml(*text);
  if (!documents) return fault_in(file, documents.error().message);
  if (documents->empty()) return {};
  const boost::json::value& root = documents->front().value;
  if (out->current.empty()) out->current = string_in(root, "current-context");
  for (auto [field, to] :
       {std::pair{"context", &out->contexts}, {"cluster", &out->clusters}, {"user", &out->users}}) {
    for (const boost::json::value& entry : array_in(root, fmt::format("{}s", field)))
      to->emplace(string_in(entry, "name"), Context::Entry{value_in(entry, field), file});
  }
  return {};
}

Result<Context::Entry> entry_named(const Entries& entries, const char* what,
                                   const std::string& name, const std::string& file) {
  if (auto found = entries.find(name); found != entries.end()) return found->second;
  std::vector<std::string> names;
  for (const auto& [known, entry] : entries) names.push_back(known);
  std::string others = names.empty() ? "" : fmt::format("; it has {}", fmt::join(names, ", "));
  return fault_in(file, fmt::format("there is no {} \"{}\"{}", what, name, others));
}

// Returns the content of the file that a field names; "" without the field.
Result<std::string> file_content(const Context::Entry& entry, const std::string& field) {
  std::string path = string_in(entry.fields, field);
  if (path.empty()) return std::string();
  auto text = read_file((std::filesystem::path(entry.file).parent_path() / path).string());
  if (!text) return fault_in(entry.file, fmt::format("{}: {}", field, text.error().message));
  return text;
}

// Returns FIELD-data, else the content of the file FIELD.
Result<std::string> pem_of(const Context::Entry& entry, const std::string& field) {
  std::string_view data = text_in(entry.fields, field + "-data");
  if (data.empty()) return file_content(entry, field);
  auto bytes = codec::from_base64(data);
  if (!bytes) return fault_in(entry.file, field + "-data isn't base64");
  return std::string(as_text(*bytes));
}

// Whoever has changed `server`, as for a tunnel, doesn't want the others.
std::vector<std::string> other_servers_of(const Context& context) {
  std::vector<std::string> out;
  for (const boost::json::value& entry : array_in(context.cluster.fields, "extensions")) {
    if (text_in(entry, "name") != "kubus") continue;
    for (const boost::json::value& url : array_in(object_in(entry, "extension"), "servers")) {
      if (url.is_string()) out.emplace_back(url.get_string());
    }
  }
  if (std::erase(out, context.server) == 0) out.clear();
  return out;
}

Status set_server(const Context& context, http::WebSocketTarget* out) {
  std::string_view text = context.server;
  auto url = targets::parse_url(text, targets::UrlBytes::kAny);
  if (!url || !url->tls || printable(text) != text || text.find_first_of(" @?") != text.npos)
    return fault_in(context.cluster.file,
                    fmt::format("server must be https://HOST[:PORT], not \"{}\"", text));
  while (url->target.ends_with('/')) url->target.pop_back();
  out->host = url->host;
  out->port = url->port;
  out->path = fmt::format("{}{}", url->target, kPath);
  return {};
}

bool has_field(const Context::Entry& entry, const char* field) {
  return !object_in(entry.fields, field).empty() || !text_in(entry.fields, field).empty();
}

bool uses_plugin(const Context::Entry& user) {
  for (const char* field :
       {"token", "tokenFile", "client-certificate", "client-certificate-data"}) {
    if (has_field(user, field)) return false;
  }
  return has_field(user, "exec");
}

Status check_supported(const Context& context) {
  if (has_field(context.cluster, "proxy-url"))
    return fault_in(context.cluster.file, "kubus doesn't support proxy-url");
  for (const char* field : {"auth-provider", "username", "as-user-extra"}) {
    if (!has_field(context.user, field)) continue;
    return fault_in(context.user.file,
                    fmt::format("the user of context \"{}\" has \"{}\", which kubus doesn't "
                                "support; use a token, a client certificate or an exec plugin",
                                context.name, field));
  }
  return {};
}

Status check_headers(const Context::Entry& user, const http::Headers& headers) {
  constexpr size_t kMaxHeaderBytes = 32 << 10;
  for (const auto& [name, value] : headers) {
    if (printable(value) != value || value.size() > kMaxHeaderBytes)
      return fault_in(user.file, "a token or a name has control characters or is too long");
  }
  return {};
}

Status set_headers(const Context::Entry& user, http::Headers* out) {
  auto token = file_content(user, "tokenFile");
  if (!token) return token.error();
  if (token->empty()) *token = string_in(user.fields, "token");
  token->erase(token->find_last_not_of(" \t\r\n") + 1);
  if (!token->empty()) out->emplace_back("Authorization", fmt::format("Bearer {}", *token));
  for (auto [field, header] :
       {std::pair{"as", "Impersonate-User"}, {"as-uid", "Impersonate-Uid"}}) {
    if (!text_in(user.fields, field).empty())
      out->emplace_back(header, string_in(user.fields, field));
  }
  for (const boost::json::value& group : array_in(user.fields, "as-groups"))
    out->emplace_back("Impersonate-Group", group.is_string() ? group.get_string().c_str() : "");
  return check_headers(user, *out);
}

}  // namespace

std::vector<std::string> kubeconfig_files(const std::string& list) {
  std::vector<std::string> files = split(list, ':');
  std::erase_if(files, [](const std::string& file) { return file.empty() || !exists(file); });
  return files;
}

Result<Context> read_context(const std::vector<std::string>& files, const std::string& name) {
  Merged all;
  for (const std::string& file : files) {
    if (Status s = merge_file(file, &all); !s) return s.error();
  }
  std::string list = fmt::format("{}", fmt::join(files, ":"));
  Context out;
  out.name = name.empty() ? all.current : name;
  if (out.name.empty()) return fault_in(list, "current-context isn't set; name one with --context");
  auto context = entry_named(all.contexts, "context", out.name, list);
  if (!context) return context.error();
  out.ns = string_in(context->fields, "namespace");
  auto cluster = entry_named(all.clusters, "cluster", string_in(context->fields, "cluster"), list);
  if (!cluster) return cluster.error();
  out.cluster = *std::move(cluster);
  auto user = entry_named(all.users, "user", string_in(context->fields, "user"), list);
  if (!user) return user.error();
  out.user = *std::move(user);
  if (uses_plugin(out.user)) out.plugin = std::make_shared<ExecPlugin>();
  out.server = string_in(out.cluster.fields, "server");
  out.other_servers = other_servers_of(out);
  auto authority = pem_of(out.cluster, "certificate-authority");
  if (!authority) return authority.error();
  out.authority_pem = *std::move(authority);
  out.is_kubus = pki::common_name_of(out.authority_pem).starts_with("kubus-") ||
                 std::ranges::any_of(array_in(out.cluster.fields, "extensions"),
                                     [](const auto& e) { return text_in(e, "name") == "kubus"; });
  return out;
}

std::vector<std::string> context_names(const std::vector<std::string>& files) {
  Merged all;
  for (const std::string& file : files) (void)merge_file(file, &all);
  std::vector<std::string> out;
  for (const auto& [name, entry] : all.contexts) out.push_back(printable(name));
  return out;
}

Result<http::WebSocketTarget> target_of(const Context& context) {
  http::WebSocketTarget out;
  if (Status s = check_supported(context); !s) return s.error();
  if (Status s = set_server(context, &out); !s) return s.error();
  if (Status s = set_headers(context.user, &out.headers); !s) return s.error();
  out.protocol = kProtocol;
  out.authority_pem = context.authority_pem;
  out.server_name = string_in(context.cluster.fields, "tls-server-name");
  out.verifies = !flag_in(context.cluster.fields, "insecure-skip-tls-verify");
  auto certificate = pem_of(context.user, "client-certificate");
  if (!certificate) return certificate.error();
  auto key = pem_of(context.user, "client-key");
  if (!key) return key.error();
  if (certificate->empty() != key->empty())
    return fault_in(context.user.file, "client-certificate and client-key are needed together");
  out.certificate_pem = *std::move(certificate);
  out.key_pem = *std::move(key);
  return out;
}

Result<http::WebSocketTarget> authenticated_target_of(const Context& context, int64_t now) {
  auto target = target_of(context);
  if (!target || !context.plugin) return target;
  auto given = context.plugin->credentials(context, now);
  if (!given) return given.error();
  if (!given->token.empty())
    target->headers.emplace_back("Authorization", fmt::format("Bearer {}", trimmed(given->token)));
  if (Status s = check_headers(context.user, target->headers); !s) return s.error();
  target->certificate_pem = given->certificate_pem;
  target->key_pem = given->key_pem;
  return target;
}

http::DownloadOptions download_options_of(const http::WebSocketTarget& target) {
  using Authority = http::DownloadOptions::Authority;
  constexpr uint32_t kMaxAnswerHeaderBytes = 256 << 10;  // for the warnings about a manifest
  http::DownloadOptions options;
  options.max_header_bytes = kMaxAnswerHeaderBytes;
  options.authority = target.authority_pem.empty() ? Authority::kSystem : Authority::kGiven;
  if (!target.verifies) options.authority = Authority::kAny;
  options.rereads_files = false;
  options.keeps_connection = true;
  options.ca_pem = target.authority_pem;
  options.certificate_pem = target.certificate_pem;
  options.key_pem = target.key_pem;
  return options;
}

http::ClientRequest request_to(const http::WebSocketTarget& target, const std::string& method,
                               const std::string& path) {
  std::string_view prefix = target.path;
  prefix.remove_suffix(std::string_view(kPath).size());
  http::ClientRequest out{.host = target.server_name.empty() ? target.host : target.server_name,
                          .port = target.port,
                          .message = {method, fmt::format("{}{}", prefix, path), target.headers},
                          .via_host = target.host,
                          .repeats_headers = true};
  bool ipv6 = target.host.find(':') != std::string::npos;
  std::string host = ipv6 ? fmt::format("[{}]", target.host) : target.host;
  out.message.headers.emplace_back("Host", fmt::format("{}:{}", host, target.port));
  return out;
}

}  // namespace kubus::remote
