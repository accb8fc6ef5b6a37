#include "agents/images/registry.h"

#include <algorithm>

#include "agents/images/file_answer.h"
#include "schemas/lib/base/strings.h"
#include "services/common/host/os/files.h"
#include "services/common/kinds/registry/protocol.h"
#include "services/common/kinds/registry/relay.h"

namespace kubus::images {
namespace {

constexpr const char* kNodes = "system:nodes";

http::Headers headers_of(const std::string& digest) {
  return {{"Docker-Content-Digest", digest}};
}

std::string quoted(const std::string& text) {
  std::string out = "\"";
  append_json_escaped(text, &out);
  return out + "\"";
}

std::string access_text(const http::DownloadOptions& certificates) {
  return "  capabilities = [\"pull\", \"resolve\"]\n  ca = " + quoted(certificates.ca_file) +
         "\n  client = [[" + quoted(certificates.certificate_file) + ", " +
         quoted(certificates.key_file) + "]]\n";
}

}  // namespace

std::optional<Wanted> read_wanted(const http::HttpRequest& request) {
  const auto& parts = request.segments;
  std::string registry = request.query_value("ns");
  if (parts.size() < 4 || parts[0] != "v2" || registry.empty()) return std::nullopt;
  const std::string& what = parts[parts.size() - 2];
  if (what != "manifests" && what != "blobs") return std::nullopt;
  Wanted out{.repository = registry, .reference = parts.back(), .manifest = what == "manifests"};
  for (size_t i = 1; i + 2 < parts.size(); ++i) out.repository += "/" + parts[i];
  return out;
}

void Registry::handle(const std::shared_ptr<http::Exchange>& exchange) {
  const http::HttpRequest& request = exchange->request();
  const auto& groups = request.peer.groups;
  if (std::find(groups.begin(), groups.end(), kNodes) == groups.end())
    return refuse(*exchange,
                  Error(Code::kForbidden, "only nodes of this cluster can read its images"));
  if (request.method != "GET" && request.method != "HEAD")
    return refuse(*exchange, Error(Code::kMethodNotAllowed, "this registry is read-only"));
  if (request.path == "/v2") return exchange->respond(200, "application/json", "{}");
  auto wanted = read_wanted(request);
  if (!wanted) return refuse(*exchange, Error(Code::kNotFound, "there is no " + request.path));
  bool tag = wanted->reference.find(':') == std::string::npos;
  if (tag && wanted->manifest)
    wanted->reference = catalog_.digest_of(wanted->repository + ":" + wanted->reference);
  if (std::string path = file_of(*wanted); !path.empty()) return send_file(exchange, *wanted, path);
  // Only for this node: otherwise two nodes could send each other a request for ever.
  if (request.peer.user == user_ && !wanted->reference.empty()) return fetch(exchange, *wanted);
  refuse(*exchange, refusal(Code::kNotFound, wanted->manifest ? "MANIFEST_UNKNOWN" : "BLOB_UNKNOWN",
                            "no such part of an imported image of " + wanted->repository));
}

// Nodes can read the images that were imported, but no others that this node has.
std::string Registry::file_of(const Wanted& wanted) const {
  std::string path = content_.find(wanted.reference);
  if (path.empty()) return "";
  for (const std::string& digest : catalog_.digests_in(wanted.repository)) {
    if (content_.contents_of(digest).digests.count(wanted.reference) > 0) return path;
  }
  return "";
}

void Registry::send_file(const std::shared_ptr<http::Exchange>& exchange, const Wanted& wanted,
                         const std::string& path) {
  if (!wanted.manifest)
    return answer_with_file(exchange, path, read_range(exchange->request().header("range")),
                            headers_of(wanted.reference));
  std::string text = read_or_empty(path);
  std::string type = agents::manifest_type(text);
  exchange->respond(200, type, std::move(text), headers_of(wanted.reference));
}

void Registry::fetch(const std::shared_ptr<http::Exchange>& exchange, const Wanted& wanted) {
  size_t slash = wanted.repository.find('/');
  std::string target = "/v2" + wanted.repository.substr(slash) +
                       (wanted.manifest ? "/manifests/" : "/blobs/") + wanted.reference +
                       "?ns=" + wanted.repository.substr(0, slash);
  relay(downloader_, log_, exchange,
        {.servers = catalog_.sources_of(wanted.repository),
         .target = std::move(target),
         .range = wanted.manifest ? Range() : read_range(exchange->request().header("range")),
         .manifest = wanted.manifest,
         .headers = headers_of(wanted.reference),
         .done = [this, repository = wanted.repository] { catalog_.check_soon(repository); }});
}

std::string hosts_text(const std::string& address, const http::DownloadOptions& certificates) {
  return "[host." + quoted("https://" + address) + "]\n" + access_text(certificates);
}

// containerd 1.6 rejects a file without the table "host".
std::string only_host_text(const std::string& address, const http::DownloadOptions& certificates) {
  return "server = " + quoted("https://" + address) + "\n" + access_text(certificates) + "[host]\n";
}

}  // namespace kubus::images
