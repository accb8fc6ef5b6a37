#include "cli/import/old_cluster.h"

#include <fmt/format.h>

#include <boost/json.hpp>

#include "schemas/lib/base/printable.h"
#include "schemas/lib/codec/codec.h"
#include "schemas/lib/options/program.h"
#include "services/common/net/http/download.h"
#include "services/common/net/reach/client.h"
#include "services/common/net/remote/kubeconfig.h"

namespace kubus::cli::moving {
namespace {

constexpr size_t kMaxPageBytes = size_t{512} << 20;
constexpr int kPageItems = 200;

struct Collection {
  std::string group, version, resource, kind;

  std::string api_version() const { return group.empty() ? version : group + "/" + version; }
  std::string name() const { return group.empty() ? resource : resource + "." + group; }
  std::string root() const { return (group.empty() ? "/api/" : "/apis/") + api_version(); }
};

class ClusterReader {
 public:
  ClusterReader(Session& session, remote::Context context)
      : session_(session), context_(std::move(context)) {}

  // Takes the user's present credentials: those of a plugin can expire during a long read.
  Status authenticate() {
    auto target =
        remote::authenticated_target_of(context_, session_.host().ports().clock.wall_seconds());
    if (!target) return target.error();
    if (!client_ || target->certificate_pem != target_.certificate_pem) {
      http::DownloadOptions options = remote::download_options_of(*target);
      options.max_silence = std::chrono::minutes(1);
      auto client = http::Downloader::create(session_.host().loop(), std::move(options));
      if (!client) return client.error();
      client_ = *std::move(client);
    }
    target_ = *std::move(target);
    return {};
  }

  Status read_builtin(std::initializer_list<std::string_view> resources) {
    for (std::string_view resource : resources) {
      const schema::KindInfo& kind = *schema::builtin_registry().by_user_word(resource);
      if (Status s = list({kind.group, kind.version, kind.resource, kind.kind}); !s) return s;
    }
    return {};
  }

  Status read_everything() {
    if (Status s = read_builtin({"customresourcedefinitions", "apiservices", "nodes"}); !s)
      return s;
    std::set<std::string> aggregated;
    for (const json::value& document : std::vector(documents_)) {
      const json::value& spec = value_in(document, "spec");
      if (!object_in(spec, "service").empty()) aggregated.insert(string_in(spec, "group"));
      // The stored version needs no conversion webhook in either cluster.
      for (const json::value& version : array_in(spec, "versions")) {
        if (!flag_in(version, "storage") || !flag_in(version, "served")) continue;
        const json::value& names = value_in(spec, "names");
        Status s = list({string_in(spec, "group"), string_in(version, "name"),
                         string_in(names, "plural"), string_in(names, "kind")});
        if (!s) return s;
      }
    }
    if (Status s = read_group("", "v1"); !s) return s;
    auto groups = get("/apis");
    if (!groups) return groups.error();
    for (const json::value& group : array_in(*groups, "groups")) {
      std::string name = string_in(group, "name");
      if (aggregated.contains(name) && !name.ends_with("metrics.k8s.io"))
        refused_["the objects of " + name] = "an aggregated API server stores them";
      if (aggregated.contains(name)) continue;
      for (const json::value& version : array_in(group, "versions")) {
        if (Status s = read_group(name, string_in(version, "version")); !s) return s;
      }
    }
    return {};
  }

  bool has_answered() const { return has_answered_; }

  Inventory take() {
    Inventory out = inventory_of(std::move(documents_), session_.kinds());
    out.refused.merge(refused_);
    out.forbidden = std::move(forbidden_);
    return out;
  }

 private:
  Result<http::ClientAnswer> fetch(const std::string& path) {
    if (Status s = context_.plugin ? authenticate() : Status(); !s) return s.error();
    http::ClientRequest request = remote::request_to(target_, "GET", path);
    request.message.headers.insert(
        request.message.headers.end(),
        {{"Accept", "application/json"}, {"User-Agent", fmt::format("kubus/{}", version())}});
    return session_.await<http::ClientAnswer>(
        [&](auto done) { client_->fetch(std::move(request), kMaxPageBytes, std::move(done)); });
  }

  Result<json::value> get(const std::string& path) {
    if (printable(path) != path || path.find(' ') != std::string::npos)
      return Error(Code::kInternal, "its API names the invalid path " + path);
    auto answer = fetch(path);
    if (answer && answer->status == 401 && context_.plugin && has_answered_) {
      context_.plugin->drop();
      answer = fetch(path);
    }
    if (!answer) return answer.error();
    has_answered_ = true;
    auto body = codec::parse_json(answer->body, nullptr);
    if (answer->status == 200 && body && body->is_object()) return body;
    if (answer->status == 401)
      return Error(Code::kUnauthorized, "the credentials are invalid, expired or revoked");
    std::string why = body ? string_in(*body, "message") : "it isn't the Kubernetes API";
    return Error(answer->status == 403 ? Code::kForbidden : Code::kUnavailable,
                 fmt::format("GET {} answers {}: {}", path, answer->status, why));
  }

  // Reads each resource once, in the first version that it is called with.
  Status list(const Collection& what) {
    if (!seen_.insert(what.name()).second) return {};
    std::string next;
    for (bool more = true; more; more = !next.empty()) {
      auto page = get(fmt::format("{}/{}?limit={}{}{}", what.root(), what.resource, kPageItems,
                                  next.empty() ? "" : "&continue=", reach::percent_encoded(next)));
      if (!page && page.error().code != Code::kForbidden) return page.error();
      if (!page) {
        forbidden_.insert(what.name());
        break;
      }
      // An answer without a list must not count as an empty one.
      if (!page->as_object().contains("items"))
        return Error(Code::kUnavailable, fmt::format("its answer for {} is no list", what.name()));
      for (json::value& item : portable::items_at(&*page, "/items")) {
        make_path(&item, {})["apiVersion"] = what.api_version();
        item.as_object()["kind"] = what.kind;
        documents_.push_back(std::move(item));
      }
      next = string_in(value_in(*page, "metadata"), "continue");
    }
    return {};
  }

  Status read_group(const std::string& group, const std::string& version) {
    Collection what{group, version, "", ""};
    auto found = get(what.root());
    if (!found) return found.error();
    for (const json::value& resource : array_in(*found, "resources")) {
      what.resource = text_in(resource, "name");
      what.kind = text_in(resource, "kind");
      const json::array& verbs = array_in(resource, "verbs");
      const auto* known = schema::builtin_registry().by_path(group, version, what.resource);
      if (std::find(verbs.begin(), verbs.end(), json::value("list")) == verbs.end() ||
          what.resource.find('/') != std::string::npos ||
          (known != nullptr && portable::describes_cluster(*known)))
        continue;
      if (Status s = list(what); !s) return s;
    }
    return {};
  }

  Session& session_;
  remote::Context context_;
  http::WebSocketTarget target_;
  std::unique_ptr<http::Downloader> client_;
  std::vector<json::value> documents_;
  std::set<std::string> seen_, forbidden_;
  std::map<std::string, std::string> refused_;
  bool has_answered_ = false;
};

}  // namespace

Result<Inventory> read_old_cluster(Session& session, OldCluster* old, Extent extent) {
  auto context = remote::read_context({old->kubeconfig}, old->context);
  if (!context) return context.error();
  old->context = context->name;
  auto failed = [&](const Error& error) {
    return Error(error.code, printable(fmt::format("can't read the old cluster at {}: {}",
                                                   context->server, error.message)));
  };
  ClusterReader reader(session, *context);
  if (Status s = reader.authenticate(); !s) return s.error();
  // Pods come last, so that those which a workload has just created are among them.
  Status read =
      extent == Extent::kEverything
          ? reader.read_everything()
          : reader.read_builtin({"namespaces", "persistentvolumeclaims", "persistentvolumes",
                                 "cronjobs", "deployments", "jobs", "statefulsets", "daemonsets",
                                 "replicasets", "replicationcontrollers", "pods"});
  if (read) return reader.take();
  const std::string& why = read.error().message;
  const auto steps = http::DownloadOptions().steps;
  old->is_unreachable =
      !reader.has_answered() && (why.starts_with(steps.resolve) || why.starts_with(steps.connect));
  return failed(read.error());
}

}  // namespace kubus::cli::moving
